//! Exports lose and repeat nothing while customers move, merge and leave memory, and while exports
//! and nodes are killed.

use crate::analytics::exports::{SHOP_JOURNEY, read_all, text};
use crate::customers::merges::{link_identifiers, signal};
use crate::support::senders::{python, run_script};
use crate::support::{publish, send};
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{ExportSelection, ExportTable};
use sojourn_client::{Client, Outcome};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

const FORMATS: [&str; 3] = ["csv", "jsonl", "parquet"];
const TABLES: [&str; 3] = ["signals", "visits", "executions"];
const CONCURRENCY: usize = 4;

/// Sends the signals of shoppers, and remembers the IDs of those that were recorded.
struct Shoppers {
    client: Client,
    recorded: Mutex<BTreeSet<String>>,
}

impl Shoppers {
    async fn send_step(&self, n: usize, step: &str, kind: &str, identifiers: &str) -> Result<()> {
        let id = format!("s{n}-{step}");
        let begun = Instant::now();
        loop {
            match self.client.send(signal(kind, &id, identifiers)).await {
                Ok(Outcome::Done(receipt)) => {
                    self.recorded.lock().extend((!receipt.no_match).then_some(id));
                    return Ok(());
                }
                failure if begun.elapsed() > HEALTHY_TIMEOUT => bail!("{id}: {failure:?}"),
                _ => tokio::time::sleep(Duration::from_millis(100)).await,
            }
        }
    }

    async fn arrive(&self, n: usize) -> Result<()> {
        let visitor = format!("visitor=v{n}");
        let crm = format!("crm=c{n}");
        self.send_step(n, "open", "shop.opened", &visitor).await?;
        if n.is_multiple_of(3) {
            self.send_step(n, "open-crm", "shop.opened", &crm).await?;
        }
        Ok(())
    }

    async fn shop(&self, n: usize) -> Result<()> {
        let visitor = format!("visitor=v{n}");
        let both = format!("visitor=v{n} crm=c{n}");
        let steps: &[&str] = match n % 5 {
            0 => &["added", "login", "paid"],
            1 => &["login", "added", "emptied"],
            2 => &["added", "emptied", "added", "paid"],
            3 => &["added", "cancelled"],
            _ => &["added", "login"],
        };
        for (at, step) in steps.iter().enumerate() {
            let identifiers = if *step == "login" { &both } else { &visitor };
            let kind = format!("shop.{step}");
            self.send_step(n, &at.to_string(), &kind, identifiers).await?;
        }
        Ok(())
    }
}

/// The arguments of one incremental export, as a nightly job would run it.
fn arguments(directory: &Path, table: &str, format: &str, night: usize) -> Vec<String> {
    let at = directory.display();
    let output = format!("--output={at}/{table}-{night}.{format}");
    let state = format!("--state={at}/{table}.{format}.state");
    vec!["export".to_owned(), table.to_owned(), output, state]
}

/// Kills the first export of a table once it has some of its rows.
async fn interrupt(cli: &Cli, directory: &Path, table: &str, format: &str) -> Result<()> {
    let file = directory.join(format!("{table}-0.{format}"));
    let journal = directory.join(format!("{table}-0.{format}.partial"));
    for _ in 0..10 {
        let mut command = cli.command(arguments(directory, table, format, 0))?;
        command.arg("--page-size=1").stderr(Stdio::null());
        let mut child = tokio::process::Command::from(command).spawn()?;
        while journal.metadata().map_or(0, |m| m.len()) < 4_000 && child.try_wait()?.is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        if child.try_wait()?.is_none() {
            child.kill().await?;
        }
        if !file.exists() {
            // A crash can also tear the last write.
            let journal = std::fs::File::options().write(true).open(&journal)?;
            return Ok(journal.set_len(journal.metadata()?.len() - 5)?);
        }
        let state = directory.join(format!("{table}.{format}.state"));
        for done in [&file, &journal, &state] {
            drop(std::fs::remove_file(done));
        }
    }
    bail!("the export of {table} always finished before it could be killed")
}

/// Runs or resumes one night's exports, and returns their summaries.
async fn run_nightly_exports(cli: &Cli, directory: &Path, night: usize) -> Result<Vec<Value>> {
    let mut summaries = Vec::new();
    for format in FORMATS {
        for table in TABLES {
            let base = arguments(directory, table, format, night);
            let args = base.iter().map(String::as_str).chain(["--page-size=100"]);
            summaries.push(cli.json(&args.collect::<Vec<_>>()).await?);
        }
    }
    Ok(summaries)
}

/// Checks that DuckDB computes this report from the files of each format, and finds each of these
/// signals once.
async fn check_duckdb_reproduces(
    directory: &Path,
    report: &Value,
    signals: &BTreeSet<String>,
) -> Result<()> {
    let list = |of: &Value, name: &str| of[name].as_array().cloned().unwrap_or_default();
    let fields = |of: &Value, name: &str, fields: &[&str]| -> BTreeSet<String> {
        list(of, name)
            .into_iter()
            .filter(|row| row["entered"] != 0 && row["count"] != 0)
            .map(|row| Value::from_iter(fields.iter().map(|f| row[*f].clone())).to_string())
            .collect()
    };

    for format in FORMATS {
        let script = python("read_export.py").context("no Python")?;
        let request = json!({ "directory": directory, "format": format });
        let found = run_script(script, request).await?;

        let context = format!("{format}: DuckDB computed {found}, but the report is {report}");
        ensure!(found["repeated"] == 0, "{context}");
        ensure!(found["signals"] == json!(signals), "{signals:?}; {context}");
        for total in ["started", "active", "moves", "overrides"] {
            ensure!(found[total] == report[total], "{total}; {context}");
        }
        for (name, names) in [
            ("stages", &["stage", "here", "entered", "completed"][..]),
            ("flows", &["from", "to", "count"][..]),
            ("outcomes", &["status", "outcome", "stage", "count"][..]),
        ] {
            let expected = fields(report, name, names);
            let is_equal = !expected.is_empty() && fields(&found, name, names) == expected;
            ensure!(is_equal, "{name}; {context}");
        }

        for stage in list(&found, "stages") {
            let expected =
                list(report, "stages").into_iter().find(|s| s["stage"] == stage["stage"]);
            let mean = |stage: &Value| stage["mean_seconds"].as_f64().unwrap_or_default();
            let difference = mean(&stage) - mean(&expected.unwrap_or_default());
            ensure!(difference.abs() < 1e-4, "{stage}; {context}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn duckdb_reproduces_the_report_from_exports_that_were_killed_and_resumed() -> Result<()> {
    if python("read_export.py").is_none() {
        return Ok(());
    }
    let setup = Setup::default().many_checkpoints();
    let mut cluster = Cluster::start(3, setup.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")).await?;
    let cli = cluster.commands();
    let scratch = tempfile::tempdir()?;
    let directory = scratch.path();
    let shoppers = Shoppers { client: cluster.client()?, recorded: Mutex::default() };
    publish(&shoppers.client, SHOP_JOURNEY).await?;
    link_identifiers(&shoppers.client).await?;
    let finished = scaled(30);
    let arrived = scaled(60);
    let first = stream::iter(0..arrived).map(async |n| {
        shoppers.arrive(n).await?;
        if n < finished { shoppers.shop(n).await } else { Ok(()) }
    });
    first.buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
    let stop = "execution stop --journey shop --customer visitor=v1 --outcome lost --reason test";
    cli.expect_exit(0, &stop.split(' ').collect::<Vec<_>>()).await?;
    until("customers are evicted", HEALTHY_TIMEOUT, async || {
        let (_, metrics) = cluster.node(0).http("/metrics").await?;
        let evicted =
            metrics.lines().find_map(|line| line.strip_prefix("sojourn_customers_evicted "));
        Ok(evicted.filter(|count| *count != "0").map(drop))
    })
    .await?;
    let report = cli.json(&["journey", "report", "shop"]).await?;
    let signals = shoppers.recorded.lock().clone();
    for format in FORMATS {
        for table in TABLES {
            interrupt(&cli, directory, table, format).await?;
        }
    }

    let is_done = AtomicBool::new(false);
    let later = (finished..).take_while(|n| *n < arrived || !is_done.load(Relaxed));
    let traffic = stream::iter(later).map(async |n| {
        if n >= arrived {
            shoppers.arrive(n).await?;
        }
        // A steady pace keeps the exports small, however slow the machine is.
        tokio::time::sleep(Duration::from_millis(100)).await;
        shoppers.shop(n).await
    });
    let nights = async {
        let victim = cluster.busiest().await?;
        cluster.kill(victim)?;
        for summary in run_nightly_exports(&cli, directory, 0).await? {
            let resumed = summary["resumed_rows"].as_u64();
            ensure!(resumed > Some(0), "{summary}");
        }
        cluster.restart(victim).await?;
        check_duckdb_reproduces(directory, &report, &signals).await?;
        run_nightly_exports(&cli, directory, 1).await?;
        is_done.store(true, Relaxed);
        anyhow::Ok(())
    };
    tokio::try_join!(traffic.buffer_unordered(scaled(1)).try_collect::<()>(), nights)?;
    run_nightly_exports(&cli, directory, 2).await?;
    let report = cli.json(&["journey", "report", "shop"]).await?;
    let signals = shoppers.recorded.lock().clone();
    check_duckdb_reproduces(directory, &report, &signals).await?;
    for table in TABLES {
        let args = arguments(directory, table, "csv", 3);
        let summary = cli.json(&args.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        ensure!(summary["rows"] == 0, "nothing has changed: {summary}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_export_that_starts_during_merges_has_each_execution_once() -> Result<()> {
    let server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let count = scaled(40);
    publish(&client, SHOP_JOURNEY).await?;
    link_identifiers(&client).await?;
    let mut ids = Vec::new();
    for n in 0..count {
        let receipt = send(&client, signal("shop.opened", "1", &format!("visitor=v{n}"))).await?;
        ids.push(receipt.parts[0].execution.clone());
    }
    ids.sort();

    let is_done = AtomicBool::new(false);
    let merges = async {
        let chains = stream::iter(0..count).map(async |n| {
            let email = format!("email=e{n}@example.com");
            send(&client, signal("shop.login", "2", &format!("visitor=v{n} {email}"))).await?;
            send(&client, signal("shop.login", "3", &format!("{email} crm=c{n}"))).await?;
            anyhow::Ok(())
        });
        chains.buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
        is_done.store(true, Relaxed);
        anyhow::Ok(())
    };
    let starts = async {
        let mut cursors = Vec::new();
        while !is_done.load(Relaxed) && cursors.len() < 24 {
            let table = [ExportTable::Executions, ExportTable::Visits][cursors.len() % 2].into();
            let selection = ExportSelection { table, ..Default::default() };
            cursors.push(client.start_export(selection, None).await?.cursor);
        }
        anyhow::Ok(cursors)
    };
    let ((), cursors) = tokio::try_join!(merges, starts)?;
    ensure!(!cursors.is_empty());
    for cursor in cursors {
        let rows = read_all(&client, cursor, 25).await?;
        let mut found: Vec<String> = rows.iter().map(|row| text(row, 0)).collect();
        found.sort();
        ensure!(found == ids, "{} of {count}: {found:?}", found.len());
    }
    Ok(())
}
