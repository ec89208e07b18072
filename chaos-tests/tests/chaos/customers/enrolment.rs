//! Enrolling the people in a file.

use crate::support::mailing::with_relay;
use crate::support::{ensure_contains, publish, send};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::{Client, Deactivation, Identifier, Read, Signal, wire};

/// In this journey, a duplicate invitation would move an enrolled customer and email them again,
/// which makes it visible.
const WEBINAR_JOURNEY: &str = r#"
journey: webinar
entry: [{ on: webinar.invited, when: customer.country != "XX" }]
instance_key: signal.data.webinar
reentry: { mode: after_exit }
variables: { starts: { type: time, from: signal.data.starts } }
stages:
  - stage: invited
    enter: [{ email: { to: "{{ customer.email }}", subject: Join us, text: Hello } }]
    transitions:
      - { to: invited, on: webinar.invited }
      - { to: done, on: webinar.attended }
  - { stage: done, end: converted }
"#;

const PEOPLE: &str = "Email,Name,Country\n\
                      ann@example.org,Ann,US\n\
                      bo@example.org,Bo,US\n\
                      cy@example.org,Cy,US\n\
                      di@example.org,Di,XX\n\
                      ed,Ed,US\n";

fn signal_for(kind: &str, name: &str) -> Signal {
    Signal::new(kind).customer("email", format!("{name}@example.org"))
}

/// The numbers enrolled, contacted and already enrolled, and the rejected lines.
async fn enrol(cli: &Cli, file: &str, webinar: &str, flags: &[&str]) -> Result<Value> {
    let data = json!({ "webinar": webinar }).to_string();
    let args = ["customer", "enrol", "webinar", file, "--data", &data];
    let out = cli.json(&[&args[..], flags].concat()).await?;
    let rejected = out["rejected"].as_array().into_iter().flatten();
    let lines = Vec::from_iter(rejected.map(|row| &row["line"]));
    Ok(json!([out["enrolled"], out["contacted"], out["already_enrolled"], lines]))
}

async fn runs(client: &Client, name: &str) -> Result<Vec<wire::CustomerRun>> {
    let who = Identifier::new("email", format!("{name}@example.org"));
    Ok(client.customer(&who, Read::default()).await?.runs)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_enrols_each_person_once_however_often_it_is_used() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let cluster = Cluster::start(2, with_relay(Setup::default(), &relay.url())).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    publish(&client, WEBINAR_JOURNEY).await?;
    send(&client, signal_for("email.unsubscribed", "bo")).await?;
    cli.expect_exit(0, &["suppression", "add", "cy@example.org"]).await?;
    let path = cluster.node(0).scratch().join("people.csv");
    let file = &path.display().to_string();
    std::fs::write(&path, PEOPLE)?;

    let first = json!([3, 1, 0, [5, 6]]);
    ensure!(enrol(&cli, file, "may", &["--dry-run"]).await? == first);
    let unconfirmed = cli.expect_exit(2, &["customer", "enrol", "webinar", file]).await?;
    ensure_contains(&unconfirmed, "3 to enrol, of whom 1 will be contacted")?;
    ensure!(runs(&client, "bo").await?.is_empty());
    ensure!(enrol(&cli, file, "may", &["--yes"]).await? == first);

    // Nobody is enrolled twice, even if the file is reformatted or a new journey version changes
    // the signals' IDs.
    let nobody = json!([0, 0, 3, [5, 6]]);
    std::fs::write(&path, PEOPLE.replace(',', ";").replace("ann@", "ANN@"))?;
    publish(&client, &WEBINAR_JOURNEY.replace("Join us", "Come")).await?;
    ensure!(enrol(&cli, file, "may", &["--yes"]).await? == nobody);
    send(&client, signal_for("webinar.attended", "ann")).await?;
    ensure!(enrol(&cli, file, "may", &["--yes"]).await? == nobody);
    let invitations =
        wire::ListRecentSignalsRequest { r#type: "invited".to_owned(), ..Default::default() };
    let sent = client.recent_signals(invitations).await?.signals;
    let receipts = sent.into_iter().filter_map(|sent| sent.receipt);
    ensure!(receipts.filter(|receipt| !receipt.duplicate).count() <= 3);
    ensure!(runs(&client, "ann").await?.iter().all(|run| run.ended_at.is_some()));

    // Customers who have finished the journey re-enter only with `--again`, and only once.
    let again = ["--yes", "--again"];
    ensure!(enrol(&cli, file, "may", &again).await? == json!([1, 1, 2, [5, 6]]));
    send(&client, signal_for("webinar.attended", "ann")).await?;
    ensure!(enrol(&cli, file, "may", &again).await? == nobody);

    ensure!(enrol(&cli, file, "june", &["--yes"]).await? == first);
    ensure!(runs(&client, "bo").await?.len() == 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_journeys_and_unusable_input_are_reported_before_anything_is_sent() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, WEBINAR_JOURNEY).await?;
    publish(&client, &WEBINAR_JOURNEY.replace("journey: webinar", "journey: echo")).await?;
    let path = server.scratch().join("people.csv");
    let file = &path.display().to_string();
    std::fs::write(&path, PEOPLE)?;
    let command = ["customer", "enrol", "webinar", file, "--dry-run"];
    ensure!(cli.json(&command).await?["other_journeys"] == json!({ "echo": 3 }));
    for (code, flags, expected) in [
        (2, ["--column", "email=ignore"], "choose the column"),
        (2, ["--column", "name=attribute:country"], "both imported as"),
        (1, ["--type", "webinar.attended"], "entry signals: webinar.invited"),
    ] {
        ensure_contains(&cli.expect_exit(code, &[&command[..], &flags].concat()).await?, expected)?;
    }
    std::fs::write(&path, "email,country,starts\nann@example.org,US,05/03/2027 10:00")?;
    let text = cli.expect_exit(1, &command).await?;
    ensure_contains(&text, "looks like dates")?;
    ensure_contains(&text, "the journey would fail")?;
    ensure_contains(&text, "the journey reads the field \"webinar\"")?;
    let dated = ["--column", "starts=data::day-first", "--time-zone", "UTC"];
    let dated = [&command[..], &dated].concat();
    ensure_contains(&cli.expect_exit(0, &dated).await?, "1 to enrol")?;
    std::fs::write(&path, vec![b'a'; (8 << 20) + 1])?;
    ensure_contains(&cli.expect_exit(1, &command).await?, "first row is longer than 2 MiB")?;
    ensure!(client.list_customers("", 0, "").await?.customers.is_empty());

    // A journey that drops signals does not react, although its `idle` trigger counts them.
    let quiet = "journey: quiet
entry: [{ on: app.opened }]
stages:
  - { stage: active, transitions: [{ to: gone, idle: webinar.invited, for: 14d }] }
  - { stage: gone, end: lost }";
    publish(&client, quiet).await?;
    send(&client, signal_for("app.opened", "ann")).await?;
    std::fs::write(&path, PEOPLE)?;
    ensure!(cli.json(&command).await?["other_journeys"] == json!({ "echo": 3, "quiet": 1 }));
    client.deactivate("quiet", Deactivation::Drop, "test").await?;
    ensure!(cli.json(&command).await?["other_journeys"] == json!({ "echo": 3 }));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_person_who_is_known_under_another_key_is_neither_enrolled_nor_listed_twice() -> Result<()>
{
    let relay = MailRelay::listen(0).await?;
    let cluster = Cluster::start(2, with_relay(Setup::default(), &relay.url())).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    publish(&client, WEBINAR_JOURNEY).await?;
    cli.expect_exit(0, &["identity", "put", "crm_id", "email"]).await?;
    for name in ["ann", "bo", "cy"] {
        let invited = Signal::new("webinar.invited")
            .customer("crm_id", name)
            .customer("email", format!("{name}@example.org"))
            .attributes(&json!({ "country": "US" }))?
            .data(&json!({ "webinar": "may" }))?;
        send(&client, invited).await?;
    }
    let path = cluster.node(0).scratch().join("people.csv");
    let file = &path.display().to_string();
    std::fs::write(&path, PEOPLE)?;
    ensure!(enrol(&cli, file, "may", &["--yes"]).await? == json!([0, 0, 3, [5, 6]]));
    ensure!(enrol(&cli, file, "june", &["--yes"]).await? == json!([3, 3, 0, [5, 6]]));
    ensure!(enrol(&cli, file, "june", &["--yes"]).await? == json!([0, 0, 3, [5, 6]]));
    ensure!(client.list_customers("", 0, "").await?.customers.len() == 3);
    Ok(())
}
