//! Emails and signals to an account's members. `journey/tests/rules/actions/emails_to_members.rs`
//! has the rules, and `customers/account_lists/seeded.rs` adds merges, failovers and a restore.

use super::sending::current_quiet_hours;
use crate::compatibility::upgrade::start_on_fixture;
use crate::privacy::erasure::{erase, is_complete, until_receipt};
use crate::support::mailing::{Shop, eventually};
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::invariants::latest;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{
    Execution, GetDailyCountsRequest, ListMessagesRequest, MessageCounts, MessageRecord,
    MessageStatus,
};
use sojourn_client::{Command, Identifier, Signal};
use std::time::Duration;

const TRIAL_JOURNEY: &str = r#"
journey: trial
goal: { on: app.invoice.paid, within: 30d, amount: signal.data.total }
entry: [{ on: app.trial.ending }]
exit: [{ on: app.plan.bought, outcome: converted }]
variables:
  ends: { type: time, from: signal.data.ends }
stages:
  - stage: ending
    enter:
      - email:
          to: { members: [admin] }
          template: ending
          calendar: { title: Trial ends, starts: "{{ vars.ends }}", lasts: 1h }
    transitions: [{ to: ending, on: app.trial.extended }, { to: lost, after: 30d }]
  - { stage: lost, end: lost }
"#;

const ENGLISH_TEMPLATE: &str = "Subject: {{ customer.name }}, {{ account.name }} has until \
    {{ vars.ends | date: '%d %B' }}\nLanguage: en\n\n[Plans](https://example.org/plans)\n\n[Unsubscribe](unsubscribe:)\n";
const GERMAN_TEMPLATE: &str = "Subject: {{ customer.name }}, {{ account.name }} hat bis \
    {{ vars.ends | date: '%d. %B' }} Zeit\n\n[Abmelden](unsubscribe:)\n";

fn account(id: &str) -> Identifier {
    Identifier::new("account_id", id)
}

async fn open_shop(setup: Setup) -> Result<Shop> {
    let setup = setup
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost/")
        .env("SOJOURN_EMAIL__TRACKING", "true");
    let shop = Shop::open(setup).await?;
    shop.client.put_template("ending", ENGLISH_TEMPLATE, None, "test").await?;
    shop.client.put_template("ending.de", GERMAN_TEMPLATE, None, "test").await?;
    publish(&shop.client, TRIAL_JOURNEY).await?;
    Ok(shop)
}

/// Makes someone a member, and waits until the account lists them.
async fn join(shop: &Shop, who: &str, (id, role): (&str, &str), language: &str) -> Result<()> {
    let address = format!("{who}@example.org");
    let attributes = json!({ "name": who, "email": address, "language": language });
    let joining = signal("app.joined", &customer(who), id).attributes(&attributes)?;
    send(&shop.client, joining.member_with_role(id, role)).await?;

    until(&format!("{id} lists {who}"), HEALTHY_TIMEOUT, async || {
        let list = shop.client.account_members(&account(id), &[]).await.unwrap_or_default();
        Ok(list.members.iter().any(|member| member.email == address).then_some(()))
    })
    .await
}

fn trial_signal(kind: &str, id: &str) -> Result<Signal> {
    let data = json!({ "ends": "2031-03-10T12:00:00Z" });
    Ok(signal(kind, &account(id), kind).data(&data)?.attributes(&json!({ "name": id }))?)
}

async fn records(shop: &Shop, who: &Identifier) -> Result<Vec<MessageRecord>> {
    let request = ListMessagesRequest { customer: Some(who.wire()), ..Default::default() };
    Ok(shop.client.messages(request).await?.messages)
}

async fn until_record(shop: &Shop, who: &str, status: MessageStatus) -> Result<MessageRecord> {
    until(&format!("the email to {who} is {status:?}"), HEALTHY_TIMEOUT, async || {
        let all = records(shop, &customer(who)).await?;
        Ok(all.into_iter().find(|record| record.status() == status))
    })
    .await
}

/// Waits until a member's email is put off for a reason with these words.
async fn until_deferred(shop: &Shop, who: &str, words: &str) -> Result<()> {
    until_record(shop, who, MessageStatus::Waiting).await?;
    until(&format!("the email to {who} waits for {words}"), HEALTHY_TIMEOUT, async || {
        Ok(shop.timeline(who, "members.trial").await?.contains(words).then_some(()))
    })
    .await
}

async fn until_counts(
    shop: &Shop,
    journey: &str,
    is_expected: impl Fn(&MessageCounts) -> bool,
) -> Result<()> {
    let mut last = None;
    let waited = until("the journey has the counts", HEALTHY_TIMEOUT, async || {
        last = shop.client.report(journey, None).await?.messages.pop();
        Ok(last.as_ref().is_some_and(&is_expected).then_some(()))
    })
    .await;
    waited.with_context(|| format!("the last counts: {last:?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_keeps_only_the_accounts_values_that_the_email_reads() -> Result<()> {
    let shop = open_shop(Setup::default()).await?;
    join(&shop, "ann", ("acme", "admin"), "en").await?;
    shop.run(&["sending", "pause", "--reason", "test"]).await?;
    let attributes = json!({ "name": "Acme", "note": "Offer no discount" });
    send(&shop.client, trial_signal("app.trial.ending", "acme")?.attributes(&attributes)?).await?;
    until_record(&shop, "ann", MessageStatus::Waiting).await?;

    // The waiting email shows what the member's record has.
    let probe =
        "Subject: {{ account.name }}: {{ account.note | default: 'no note' }}\n\n(unsubscribe:)";
    shop.client.put_template("ending", probe, None, "test").await?;
    shop.run(&["sending", "resume"]).await?;
    assert_eq!(until_record(&shop, "ann", MessageStatus::Sent).await?.subject, "Acme: no note");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_reader_shows_the_values_that_a_member_got_before_the_upgrade() -> Result<()> {
    let server = start_on_fixture("0.6.0").await?;
    let client = server.client()?;
    let shop = Shop { server, relay: MailRelay::listen(0).await?, client };
    shop.client.put_template("ending", ENGLISH_TEMPLATE, None, "test").await?;
    let with_note = "variables:\n  note: { from: customer.note }\n";
    let journey = TRIAL_JOURNEY.replace("journey: trial", "journey: team");
    publish(&shop.client, &journey.replace("variables:\n", with_note)).await?;
    join(&shop, "vera", ("initech", "admin"), "en").await?;

    let attributes = json!({ "name": "Initech", "note": "Offer no discount" });
    send(&shop.client, trial_signal("app.trial.ending", "initech")?.attributes(&attributes)?)
        .await?;
    until("the member has the email", HEALTHY_TIMEOUT, async || {
        Ok(records(&shop, &customer("vera")).await?.pop())
    })
    .await?;

    for command in [
        "customer export id=vera",
        "execution timeline --customer id=vera --json",
        "execution show --customer id=vera --journey members.team --json",
        "execution timeline --customer id=vera --journey members.team --json",
        "export signals --type customer.member_email",
        "export executions",
    ] {
        let shown = shop.run(&Vec::from_iter(command.split(' '))).await?;
        ensure!(shown.contains("vera") || shown.contains("members.team"), "{command}: {shown}");
        // An exported table has the account's own rows too.
        let is_table = command.starts_with("export");
        let mut lines = shown.lines().filter(|line| !is_table || line.contains("vera"));
        ensure!(!lines.any(|line| line.contains("no discount")), "{command}: {shown}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_member_gets_their_own_email_and_the_sending_action_counts_it() -> Result<()> {
    let shop = open_shop(Setup::default()).await?;
    join(&shop, "ann", ("acme", "admin"), "en").await?;
    join(&shop, "bo", ("acme", "Admin"), "de").await?;
    join(&shop, "cy", ("acme", "viewer"), "en").await?;
    join(&shop, "di", ("acme", "admin"), "en").await?;
    send(&shop.client, signal("email.unsubscribed", &customer("di"), "1")).await?;

    send(&shop.client, trial_signal("app.trial.ending", "acme")?).await?;
    let record = until_record(&shop, "ann", MessageStatus::Sent).await?;
    until_record(&shop, "bo", MessageStatus::Sent).await?;
    ensure_contains(
        &until_record(&shop, "di", MessageStatus::Skipped).await?.reason,
        "unsubscribed",
    )?;

    ensure!(shop.relay.count() == 2);
    assert_eq!(shop.subjects("ann@example.org"), ["ann, acme has until 10 March"]);
    let german = until_record(&shop, "bo", MessageStatus::Sent).await?;
    assert_eq!(german.subject, "bo, acme hat bis 10. März Zeit");
    assert_eq!((&*record.journey, &*record.place), ("trial", "stage/ending/enter/0"));
    ensure!(records(&shop, &account("acme")).await?.is_empty());

    let mail = shop.relay.received().into_iter().find(|mail| mail.to == "ann@example.org");
    let html = mail.context("Ann's email")?.part("text/html");
    let token = html.split("/mail/c/").nth(1).and_then(|rest| rest.split('"').next());
    let link = format!("/mail/c/{}", token.context("a tracked link")?);
    http::get(shop.server.http_address(), &link).await?;
    until_counts(&shop, "trial", |c| (c.sent, c.opened, c.clicked, c.skipped) == (2, 1, 1, 1))
        .await?;

    // Only the account has entered a journey.
    let days = shop.client.daily_counts(GetDailyCountsRequest::default()).await?;
    let period = days.current.context("the current period")?;
    assert_eq!(Vec::from_iter(period.journeys.keys()), ["trial"]);
    let daily = &period.journeys["trial"];
    assert_eq!((daily.entered, daily.sent, daily.clicked), (1, 2, 1));

    let preview =
        shop.run(&["template", "preview", "ending", "--customer", "account_id=acme"]).await?;
    ensure_contains(&preview, "acme has until 10 March")?;

    ensure!(!shop.run(&["signal", "types"]).await?.contains("member_email"));

    // A signal could otherwise send a member an email that the account never decided on.
    let forged = signal("customer.member_email", &customer("ann"), "1").source("account-members");
    ensure!(send(&shop.client, forged).await.is_err());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn discarding_a_journeys_messages_includes_its_emails_to_members() -> Result<()> {
    let shop = open_shop(Setup::default()).await?;
    join(&shop, "ann", ("acme", "admin"), "en").await?;
    shop.run(&["sending", "pause"]).await?;
    send(&shop.client, trial_signal("app.trial.ending", "acme")?).await?;
    until_record(&shop, "ann", MessageStatus::Waiting).await?;

    let status = shop.run(&["sending", "status"]).await?;
    ensure!(status.contains("trial") && !status.contains("members.trial"), "{status}");
    let discarded = shop.run(&["sending", "discard", "--journey", "trial", "--yes"]).await?;
    ensure_contains(&discarded, "discarded: 1")?;

    shop.run(&["sending", "resume"]).await?;
    until_record(&shop, "ann", MessageStatus::Skipped).await?;
    ensure!(shop.relay.count() == 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_waiting_email_follows_what_happens_to_the_account_and_the_member() -> Result<()> {
    let shop = open_shop(Setup::default().with_faults()).await?;
    shop.client.put_contact_policy(&current_quiet_hours("email")?, "test").await?;
    for name in ["waits", "pays", "held", "erased", "leaves"] {
        join(&shop, name, (name, "admin"), "en").await?;
        send(&shop.client, trial_signal("app.trial.ending", name)?).await?;
        until_deferred(&shop, name, "quiet").await?;
    }

    let held = latest(&account("held"), "trial");
    shop.client.hold(&held, &Command::new("test", "a dispute")).await?;
    send(&shop.client, trial_signal("app.plan.bought", "pays")?).await?;
    let cli = shop.server.commands();
    until_receipt(&cli, &erase(&cli, "account_id=erased").await?, is_complete).await?;
    let mut leaving = signal("app.left", &customer("leaves"), "1").member_of("leaves");
    leaving.wire.member_of[0].left = true;
    send(&shop.client, leaving).await?;

    shop.server.faults()?.skip(Duration::from_secs(3_600))?;
    until_record(&shop, "waits", MessageStatus::Sent).await?;
    for (who, why) in [("pays", "the account has exited"), ("leaves", "has left the account")] {
        ensure_contains(&until_record(&shop, who, MessageStatus::Skipped).await?.reason, why)?;
    }
    until_record(&shop, "erased", MessageStatus::Skipped).await?;
    until_deferred(&shop, "held", "on hold").await?;
    ensure!(shop.relay.count() == 1);

    shop.client.resume(&held, &Command::new("test", "settled")).await?;
    shop.server.faults()?.skip(Duration::from_secs(900))?;
    until_counts(&shop, "trial", |counts| (counts.sent, counts.skipped) == (2, 3)).await?;
    ensure!(shop.subjects("held@example.org").len() == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_account_without_the_role_is_skipped_and_a_later_email_updates_the_invitation()
-> Result<()> {
    let shop = open_shop(Setup::default()).await?;
    join(&shop, "cy", ("acme", "viewer"), "en").await?;
    send(&shop.client, trial_signal("app.trial.ending", "acme")?).await?;
    until_counts(&shop, "trial", |c| (c.sent, c.skipped, c.skipped_no_members) == (0, 1, 1))
        .await?;
    let timeline = ["execution", "timeline", "--customer", "account_id=acme", "--journey", "trial"];
    ensure_contains(&shop.run(&timeline).await?, "the account has no members with the role admin")?;

    join(&shop, "ann", ("acme", "admin"), "en").await?;
    for number in 1..=2 {
        send(&shop.client, signal("app.trial.extended", &account("acme"), &number.to_string()))
            .await?;
        eventually("the email arrives", || shop.relay.count() == number).await?;
    }

    let field = |email: usize, name: &str| {
        let calendar = shop.relay.received()[email].part("text/calendar");
        calendar.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default().to_owned()
    };
    ensure!(!field(0, "UID:").is_empty() && field(0, "UID:") == field(1, "UID:"));
    ensure!(field(0, "SEQUENCE:").parse::<u64>()? < field(1, "SEQUENCE:").parse::<u64>()?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn only_an_account_whose_members_were_emailed_converts() -> Result<()> {
    let shop = open_shop(Setup::default()).await?;
    join(&shop, "ann", ("acme", "admin"), "en").await?;
    join(&shop, "cy", ("globex", "viewer"), "en").await?;
    for (id, total) in [("acme", 49), ("globex", 900)] {
        send(&shop.client, trial_signal("app.trial.ending", id)?).await?;
        let is_settled = |run: &Execution| run.owed.is_empty();
        until_execution(&shop.client, &account(id), "trial", "has settled", is_settled).await?;
        let payment = signal("app.invoice.paid", &account(id), "paid");
        send(&shop.client, payment.data(&json!({ "total": total }))?).await?;
    }

    let found = shop.client.goal("trial", None).await?;
    ensure!((found.executions, found.reached) == (2, 1), "{found:?}");
    ensure!(found.revenue.is_empty(), "only a goal about the same record earns it: {found:?}");
    let conversions = shop.run(&["journey", "report", "trial", "--conversions"]).await?;
    ensure!(conversions.contains("49.00") && !conversions.contains("900.00"), "{conversions}");
    let report = shop.run(&["journey", "report", "trial"]).await?;
    ensure_contains(&report, "1 reached the goal before the first message")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_persons_signal_reaches_their_accounts_and_an_accounts_signal_its_members() -> Result<()>
{
    let shop = Shop::open(Setup::default()).await?;
    for (name, on, action) in [
        ("activity", "app.used", "{ type: team.used, to: accounts }"),
        (
            "team",
            "team.used",
            "{ type: team.active, to: { members: [admin] }, attributes: { news: 'team {{ customer.id }}' } }",
        ),
    ] {
        let stages = format!("[{{ stage: one, end: done, enter: [{{ signal: {action} }}] }}]");
        let text = format!("journey: {name}\nentry: [{{ on: {on} }}]\nstages: {stages}");
        publish(&shop.client, &text).await?;
    }
    join(&shop, "ann", ("acme", "viewer"), "en").await?;
    join(&shop, "ann", ("globex", "viewer"), "en").await?;
    join(&shop, "bo", ("acme", "admin"), "en").await?;
    join(&shop, "cy", ("globex", "admin"), "en").await?;

    shop.send_with_attributes("app.used", "ann", json!({})).await?;
    ensure_contains(&shop.wait_until_settled("ann", "activity").await?, "sent to 2 accounts")?;
    for id in ["acme", "globex"] {
        let is_done = |run: &Execution| run.owed.is_empty();
        until_execution(&shop.client, &account(id), "team", "has sent its signal", is_done).await?;
    }
    until_counts(&shop, "team", |counts| counts.kind == "signal" && counts.sent == 2).await?;

    for (who, teams) in [("ann", [false, false]), ("bo", [true, false]), ("cy", [false, true])] {
        let shown = shop.run(&["customer", "show", &format!("id={who}")]).await?;
        ensure!(["team acme", "team globex"].map(|team| shown.contains(team)) == teams, "{shown}");
    }
    Ok(())
}
