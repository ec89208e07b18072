//! A shop that runs on 0.6.0 with no options set is upgraded during its quiet hours. The check names
//! what will change, and afterwards its customers get the emails that its owner would expect.

use crate::compatibility::recordings;
use crate::consent::restores::backup;
use crate::support::mailing::{eventually, with_relay};
use crate::support::mock_api::Files;
use crate::support::{ensure_contains, execution, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use jiff::Timestamp;
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Identifier};

const CART_JOURNEY: &str = r#"
journey: cart
identify_by: [email]
entry: [{ on: cart.filled }]
stages:
  - stage: waiting
    transitions: [{ to: bought, on: order.paid }, { to: reminded, after: 20m }]
  - { stage: bought, end: converted }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", subject: Your cart, text: "Unsubscribe (unsubscribe:)" } }]
    end: reminded
"#;
const WELCOME_JOURNEY: &str = r#"
journey: welcome
identify_by: [email]
entry: [{ on: account.created }]
stages:
  - stage: welcomed
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: "Unsubscribe (unsubscribe:)" } }]
    end: done
"#;
const NEWS: &str = "Subject: News\n\nHalf price. [Unsubscribe](unsubscribe:)\n";

fn shopper(name: &str) -> Result<Identifier> {
    format!("email={name}@example.org").parse().map_err(anyhow::Error::msg)
}

/// A time on the day of the recording.
fn at(clock: &str) -> Result<Timestamp> {
    Ok(format!("2060-01-10T{clock}:00Z").parse()?)
}

fn skip_to(server: &Server, clock: &str) -> Result<()> {
    server.faults()?.skip_to(at(clock)?.as_microsecond())
}

async fn report(client: &Client, name: &str, kind: &str, clock: &str) -> Result<()> {
    let id = format!("{name}-{kind}-{clock}");
    send(client, signal(kind, &shopper(name)?, &id).time(at(clock)?)).await.map(drop)
}

async fn until_reminder_waits(client: &Client, name: &str) -> Result<()> {
    until_execution(client, &shopper(name)?, "cart", "has a waiting reminder", |run| {
        run.stage == "reminded" && run.owed.iter().any(|action| action.next.is_some())
    })
    .await
    .map(drop)
}

async fn broadcast(server: &Server, code: i32, name: &str, time: &str) -> Result<String> {
    let files = Files::new()?;
    let email = files.write("news.md", NEWS)?;
    let line = format!("broadcast send {name} --everyone --email {email} --at-most 10 --at {time}");
    server.commands().expect_exit(code, &Vec::from_iter(line.split(' '))).await
}

/// Leaves Ann's reminder and Bo's welcome waiting, three carts open and a newsletter scheduled.
async fn record(setup: Setup) -> Result<()> {
    let server = recordings::start_empty(setup).await?;
    let client = server.client()?;
    client.put_contact_policy("quiet: [{ of: email, from: '11:00', to: '14:00' }]", "test").await?;
    publish(&client, CART_JOURNEY).await?;
    publish(&client, WELCOME_JOURNEY).await?;

    report(&client, "ann", "cart.filled", "12:00").await?;
    skip_to(&server, "12:21")?;
    until_reminder_waits(&client, "ann").await?;

    report(&client, "bo", "account.created", "12:20").await?;
    report(&client, "cy", "cart.filled", "12:20").await?;
    report(&client, "di", "cart.filled", "12:20").await?;
    // Ed's payment overtakes his cart, and 0.6.0 leaves him waiting.
    report(&client, "ed", "account.created", "12:18").await?;
    report(&client, "ed", "order.paid", "12:20").await?;
    report(&client, "ed", "cart.filled", "12:19").await?;

    broadcast(&server, 0, "news", "2060-01-10T15:00").await?;
    recordings::save("defaults", server, Value::Null).await
}

/// Each change that the check reports, with the names of what it affects.
fn affected(report: &Value) -> Value {
    let corrections = report["impact"]["corrections"].as_array().into_iter().flatten();
    let named = corrections.map(|correction| {
        let all = correction["affected"].as_array().into_iter().flatten();
        json!([correction["name"], Vec::from_iter(all.map(|one| &one["name"]))])
    });
    named.collect()
}

fn received(relay: &MailRelay) -> Vec<String> {
    let emails = relay.received().into_iter();
    let mut lines = Vec::from_iter(emails.map(|mail| {
        format!("{}: {}", mail.to.trim_end_matches("@example.org"), mail.header("Subject"))
    }));
    lines.sort();
    lines
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgraded_shop_sends_what_its_owner_expects() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = with_relay(Setup::default().with_faults(), &relay.url())
        .env("SOJOURN_LISTEN__PUBLIC_URL", "https://journeys.example.org");
    if recordings::is_wanted() {
        return record(setup).await;
    }
    let (mut server, _) = recordings::open("defaults", setup).await?;
    let client = server.client()?;
    let cli = server.commands();

    let check = until("the checks pass", HEALTHY_TIMEOUT, async || {
        let output = cli.run(["cluster", "upgrade", "--check", "--json"]).await?;
        Ok(output.status.success().then_some(output.stdout))
    });
    let check: Value = serde_json::from_slice(&check.await?)?;
    let expected = json!([
        ["broadcast_consent", ["default"]],
        ["one_per_address", ["default"]],
        ["answered_messages", ["cart"]],
        ["catching_up", ["cart"]],
    ]);
    ensure!(affected(&check) == expected && check["impact"]["unchecked"] == json!([]), "{check}");

    cli.expect_exit(0, &["cluster", "upgrade", "--finish"]).await?;
    let refusal = broadcast(&server, 1, "more", "2060-01-10T16:00").await?;
    ensure_contains(&refusal, "record-consent")?;

    // The upgrade has moved nobody, so Ed's shop reports his payment again.
    ensure!(execution(&client, &shopper("ed")?, "cart").await?.stage == "waiting");
    report(&client, "ed", "order.paid", "12:29").await?;
    // Di pays in time, and Flo's payment overtakes her cart.
    report(&client, "di", "order.paid", "12:29").await?;
    report(&client, "flo", "order.paid", "12:29").await?;
    report(&client, "flo", "cart.filled", "12:28").await?;

    // Cy pays while her reminder waits for the quiet hours to end.
    skip_to(&server, "12:50")?;
    until_reminder_waits(&client, "cy").await?;
    report(&client, "cy", "order.paid", "12:49").await?;
    ensure!(received(&relay).is_empty(), "{:?}", received(&relay));

    // The newsletter was scheduled for everyone, so it still goes to everyone.
    let expected = [
        "ann: News",
        "ann: Your cart",
        "bo: News",
        "bo: Welcome",
        "cy: News",
        "di: News",
        "ed: News",
        "ed: Welcome",
        "flo: News",
    ];
    skip_to(&server, "15:01")?;
    eventually("the emails arrive", || relay.received().len() >= expected.len()).await?;
    until_execution(&client, &shopper("cy")?, "cart", "is settled", |run| run.owed.is_empty())
        .await?;

    // A stopping node waits for the emails in flight.
    server.stop().await?;
    ensure!(received(&relay) == expected, "{:?}", received(&relay));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_backup_from_before_the_upgrade_holds_its_overdue_reminders() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = || with_relay(Setup::default().with_faults(), &relay.url());
    let (mut lost, _) = recordings::open("defaults", setup()).await?;
    let place = lost.scratch().join("backups").display().to_string();
    backup(&lost, &place).await?;
    lost.kill()?;

    // Cy's, Di's and Ed's reminders fall due in the gap.
    let (server, _) = restore_server(&place, setup()).await?;
    let client = server.client()?;
    skip_to(&server, "12:50")?;
    let begun = server.commands().expect_exit(0, &["cluster", "begin-restored"]).await?;
    ensure_contains(&begun, "wait for `sojourn cluster release`: 3")?;
    ensure!(client.cluster_status().await?.feature_level == 12);

    report(&client, "cy", "order.paid", "12:35").await?;
    server.commands().expect_exit(0, &["cluster", "release"]).await?;
    until_reminder_waits(&client, "di").await?;
    ensure!(execution(&client, &shopper("cy")?, "cart").await?.stage == "bought");
    Ok(())
}
