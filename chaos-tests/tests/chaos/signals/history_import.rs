//! `signal import --history` rebuilds state without acting on the past, and an ordinary import
//! stops before it does.

use crate::support::{
    customer, ensure_contains, execution, now, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use sojourn_chaos_tests::cli::{Cli, output};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, History, Signal};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

const TRIAL_JOURNEY: &str = r#"
journey: trial
entry: [{ on: web.signup }]
stages:
  - stage: trial
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Welcome, text: Hello } }]
    transitions:
      - { to: paid, on: shop.paid }
      - { to: lapsed, after: 7d }
  - stage: lapsed
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Lapsed, text: Hello } }]
    transitions:
      - { to: paid, on: shop.paid }
      - { to: dormant, after: 20d }
  - stage: dormant
    enter: [{ task: { to: sales, title: Call them } }]
    transitions: [{ to: paid, on: shop.paid }]
  - stage: paid
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Thanks, text: Hello } }]
    end: converted
"#;

const MAPPING: &str = "--id id --time time --type type --customer id=who";
const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400 * SECOND;
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

fn with_relay(relay: &MailRelay) -> Setup {
    Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org")
}

async fn start() -> Result<(Server, MailRelay, Client)> {
    let relay = MailRelay::listen(0).await?;
    let server = Server::start(with_relay(&relay).with_faults()).await?;
    let client = server.client()?;
    publish(&client, TRIAL_JOURNEY).await?;
    Ok((server, relay, client))
}

/// Writes rows of (time, type, customer), and returns the file's path.
fn write(folder: &Path, name: &str, rows: &[(i64, &str, impl AsRef<str>)]) -> Result<String> {
    let mut text = "id,time,type,who,note\n".to_owned();
    for (n, (time, kind, who)) in rows.iter().enumerate() {
        let time = Timestamp::from_microsecond(*time)?;
        let note = "x".repeat(if *kind == "shop.oversized" { 300_000 } else { 0 });
        text += &format!("{name}-{n},{time},{kind},{},{note}\n", who.as_ref());
    }
    let path = folder.join(name);
    std::fs::write(&path, text)?;
    Ok(path.display().to_string())
}

fn import<'a>(args: &[&'a str]) -> Vec<&'a str> {
    ["signal", "import"].into_iter().chain(args.iter().copied()).chain(MAPPING.split(' ')).collect()
}

/// Waits until the relay has the expected messages, each written as `customer subject`, and checks
/// that it has no others.
async fn expect_mail(relay: &MailRelay, expected: &[&str]) -> Result<()> {
    let found = until("the messages arrive", WAIT_TIMEOUT, async || {
        let mut got: Vec<String> = relay
            .received()
            .into_iter()
            .map(|mail| {
                format!("{} {}", mail.to.replace("@example.org", ""), mail.header("Subject"))
            })
            .collect();
        got.sort();
        let complete = expected.iter().all(|mail| got.iter().any(|got| got == mail));
        Ok(complete.then_some(got))
    })
    .await?;
    ensure!(found == expected, "the relay got {found:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn imported_history_rebuilds_state_without_sending_past_emails() -> Result<()> {
    let (mut server, relay, client) = start().await?;
    send(&client, signal("web.signup", &customer("live"), "live")).await?;
    let live =
        until_execution(&client, &customer("live"), "trial", "is welcomed", |e| e.owed.is_empty())
            .await?;
    let old = now() - 900 * DAY;
    let soon = now() + 600 * SECOND;
    let signups = [
        (old, "web.signup", "quick"),
        (old, "web.signup", "slow"),
        (old, "web.signup", "never"),
        (old, "web.signup", "refused"),
        (old, "web.signup", "left"),
        (old, "web.signup", "live"),
        (soon - 7 * DAY, "web.signup", "recent"),
    ];
    let later = [
        (old + 9 * DAY, "shop.paid", "slow"),
        (old + 6 * DAY, "shop.paid", "quick"),
        (old + DAY, "shop.paid", "live"),
        (old + DAY, "email.unsubscribed", "left"),
        (old + DAY, "shop.oversized", "refused"),
    ];
    let signups = write(server.scratch(), "signups.csv", &signups)?;
    let later = write(server.scratch(), "later.csv", &later)?;
    // One row fails, hence the exit code.
    let said = server.commands().expect_exit(1, &import(&["--history", &later, &signups])).await?;
    ensure!(!said.contains("more than a day old"), "{said}");

    // The state is final once the command returns, and the log gives the same state again.
    for restart in [false, true] {
        if restart {
            server.kill_and_restart().await?;
        }
        for (who, stage, visit, since) in [
            ("quick", "paid", 2, 6),
            ("slow", "paid", 3, 9),
            ("never", "dormant", 3, 27),
            ("refused", "dormant", 3, 27),
        ] {
            let e = execution(&client, &customer(who), "trial").await?;
            let found = (e.stage.as_str(), e.visit, e.entered_at, e.owed.len());
            ensure!(found == (stage, visit, old + since * DAY, 0), "{who}: {e:?}");
        }
        let e = execution(&client, &customer("live"), "trial").await?;
        ensure!(e.stage == "trial" && e.timers == live.timers, "{e:?}");
    }
    let timeline = ["execution", "timeline", "--customer", "id=never"];
    ensure_contains(&server.commands().expect_exit(0, &timeline).await?, "history import")?;

    for who in ["never", "left"] {
        send(&client, signal("shop.paid", &customer(who), "today")).await?;
    }
    until_execution(&client, &customer("left"), "trial", "owes nothing", |e| e.owed.is_empty())
        .await?;
    server.faults()?.skip_to(soon - 6 * SECOND)?;
    expect_mail(&relay, &["live Welcome", "never Thanks", "recent Lapsed"]).await?;
    let recent = execution(&client, &customer("recent"), "trial").await?;
    ensure!(recent.entered_at >= soon, "{recent:?}");
    Ok(())
}

fn row(kind: &str, who: &str, time: i64, place: History) -> Result<Signal> {
    let signal = signal(kind, &customer(who), kind);
    Ok(signal.time(Timestamp::from_microsecond(time)?).history(place))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unfinished_and_held_history_survives_a_kill() -> Result<()> {
    let (mut server, relay, client) = start().await?;
    let old = now() - 900 * DAY;
    for who in ["continued", "held", "returned"] {
        send(&client, row("web.signup", who, old, History::More)?).await?;
    }
    let held = execution(&client, &customer("held"), "trial").await?.id;
    server.commands().expect_exit(0, &["execution", "hold", &held, "--reason", "test"]).await?;
    send(&client, row("shop.paid", "held", old + 8 * DAY, History::Last)?).await?;
    server.kill_and_restart().await?;

    // Once this live email has arrived, the scheduler has run, and would have sent any emails that
    // the import wrongly caused.
    send(&client, signal("shop.paid", &customer("returned"), "today")).await?;
    expect_mail(&relay, &["returned Thanks"]).await?;
    let returned = execution(&client, &customer("returned"), "trial").await?;
    ensure!(returned.visit == 4, "{returned:?}");

    send(&client, row("shop.paid", "continued", old + DAY, History::Last)?).await?;
    server.commands().expect_exit(0, &["execution", "resume", &held, "--reason", "test"]).await?;
    for (who, visit, days) in [("continued", 2, 1), ("held", 3, 8)] {
        let e =
            until_execution(&client, &customer(who), "trial", "has paid", |e| e.stage == "paid")
                .await?;
        ensure!((e.visit, e.entered_at, e.owed.len()) == (visit, old + days * DAY, 0), "{e:?}");
    }
    expect_mail(&relay, &["returned Thanks"]).await
}

/// Starts an import, and returns once the cluster has answered `receipts` more signals.
async fn start_import(
    cluster: &Cluster,
    args: &[&str],
    receipts: u64,
) -> Result<std::process::Child> {
    let wanted = cluster.receipts().await? + receipts;
    let mut command = cluster.commands().command(args)?;
    let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    until("the import is in progress", WAIT_TIMEOUT, async || {
        Ok((cluster.receipts().await? >= wanted).then_some(()))
    })
    .await?;
    Ok(child)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_import_equals_the_simulation_although_an_owner_and_the_importer_are_killed()
-> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let mut cluster = Cluster::start(3, with_relay(&relay)).await?;
    let client = cluster.client()?;
    publish(&client, TRIAL_JOURNEY).await?;
    let folder = tempfile::tempdir()?;
    let old = now() - 900 * DAY;
    let mut rows = Vec::new();
    for n in 0..600 {
        rows.push((old + n * DAY, "web.signup", format!("c{n}")));
        rows.push((old + (n + 1) * DAY, "web.visit", format!("c{n}")));
        if n % 3 > 0 {
            rows.push((old + (n + 2 + n % 40) * DAY, "shop.paid", format!("c{n}")));
        }
    }
    let file = write(folder.path(), "rows.csv", &rows)?;
    let args = import(&["--history", "--patience", "60s", &file]);

    let mut child = start_import(&cluster, &args, 200).await?;
    let owner = cluster.busiest().await?;
    cluster.kill(owner)?;
    child.kill()?;
    child.wait()?;
    cluster.commands().expect_exit(0, &args).await?;
    cluster.restart(owner).await?;
    cluster.wait_until_healthy(3).await?;
    cluster.verify().await?;

    let journey = folder.path().join("trial.yaml");
    std::fs::write(&journey, TRIAL_JOURNEY)?;
    let journey = journey.display().to_string();
    let until = Timestamp::now().to_string();
    let simulate = ["simulate", &journey, "--input", &file, "--until", &until];
    let simulate: Vec<&str> = simulate.into_iter().chain(MAPPING.split(' ')).collect();
    let expected = cluster.commands().json(&simulate).await?;
    let found = cluster.commands().json(&["journey", "report", "trial"]).await?;
    let expected = stages(&expected["reports"][0])?;
    let found = stages(&found)?;
    ensure!(found == expected, "imported {found:?}, simulated {expected:?}");

    send(&client, signal("web.signup", &customer("new"), "new")).await?;
    expect_mail(&relay, &["new Welcome"]).await
}

/// The exact metrics of each stage of a report.
fn stages(report: &serde_json::Value) -> Result<Vec<String>> {
    let mut metrics = Vec::new();
    for stage in report["stages"].as_array().with_context(|| format!("no stages in {report}"))? {
        for key in ["stage", "here", "entered", "completed", "mean_seconds"] {
            let value = stage.get(key).with_context(|| format!("no {key} in {stage}"))?;
            metrics.push(format!("{key}: {value}"));
        }
    }
    Ok(metrics)
}

/// Runs a command on a pseudo-terminal, with `script` from util-linux, and types `answer`.
async fn on_terminal(cli: &Cli, args: &[&str], answer: &str) -> Result<(Option<i32>, String)> {
    let command = cli.command(args)?;
    let words: Vec<String> = std::iter::once(command.get_program())
        .chain(command.get_args())
        .map(|word| format!("'{}'", word.display()))
        .collect();
    let (input, mut keys) = std::io::pipe()?;
    keys.write_all(answer.as_bytes())?;
    let mut script = Command::new("script");
    script.args(["-qec", &words.join(" "), "/dev/null"]).stdin(input);
    let ran = output(script).await?;
    Ok((ran.status.code(), String::from_utf8_lossy(&ran.stdout).into_owned()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_rows_that_would_act_get_a_prompt_or_stop_a_script() -> Result<()> {
    const WARNING: &str = "can trigger actions now in journey trial (email, task)";
    let (server, relay, _client) = start().await?;
    let cli = server.commands();
    let old = now() - 900 * DAY;
    let file = |who: &str, time, kind: &str| {
        write(server.scratch(), &format!("{who}.csv"), &[(time, kind, who)])
    };

    for (who, answer, code) in [("declined", "\n", 1), ("accepted", "y\n", 0)] {
        let (exit, said) =
            on_terminal(&cli, &import(&[&file(who, old, "web.signup")?]), answer).await?;
        ensure_contains(&said, WARNING)?;
        ensure_contains(&said, "[y/N]")?;
        ensure!(exit == Some(code), "{exit:?}: {said}");
    }
    let (exit, said) =
        on_terminal(&cli, &import(&["--yes", &file("forced", old, "web.signup")?]), "").await?;
    ensure!(exit == Some(0) && !said.contains(WARNING), "{exit:?}: {said}");

    let said = cli.expect_exit(2, &import(&[&file("script", old, "web.signup")?])).await?;
    ensure_contains(&said, "warning: 1 row is more than a day old")?;
    ensure_contains(&said, WARNING)?;
    ensure_contains(&said, "use --history")?;
    let mut piped = cli.command(import(&["-", "--format", "csv"]))?;
    piped.stdin(std::fs::File::open(file("piped", old, "web.signup")?)?);
    let stopped = output(piped).await?;
    ensure!(stopped.status.code() == Some(2));
    ensure_contains(&String::from_utf8_lossy(&stopped.stderr), WARNING)?;

    for (who, time, kind) in [("fresh", now() - DAY / 2, "web.signup"), ("idle", old, "app.opened")]
    {
        let said = cli.expect_exit(0, &import(&[&file(who, time, kind)?])).await?;
        ensure!(!said.contains("more than a day old"), "{said}");
    }
    expect_mail(&relay, &["accepted Welcome", "forced Welcome", "fresh Welcome"]).await
}
