//! Imports loan applications into a server or a cluster, and compares the results with the
//! [oracle](crate::oracle).

use crate::cli::{Cli, json, output};
use crate::data::{Log, Row, synthetic};
use crate::invariants::{applied_at_most_once, journey_snapshot, stages, timeline};
use crate::oracle::ExpectedResults;
use crate::scale::scaled;
use crate::wait::until_promptly;
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt};
use rand::RngExt;
use sojourn_client::wire::Status;
use sojourn_client::{Client, Identifier};
use std::collections::{BTreeMap, HashSet};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

const JOURNEY: &str = include_str!("../../examples/loan/journey.yaml");
/// The mapping from rows to signals.
pub const MAPPING_FILE: &str = "examples/loan/map.toml";
/// The path definition of the example.
const PATHS: &str = "examples/loan/paths.yaml";
/// The signal source that the mapping sets.
const SOURCE: &str = "bank";
/// The seed of the synthetic log.
const SEED: u64 = 2012;
/// Longer than any import takes on a slow machine.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(400);
/// How many customers are read concurrently.
const CONCURRENT_READERS: usize = 16;

/// A temporary file of applications, with its expected results.
pub struct LoanSample {
    pub rows: Vec<Row>,
    /// The file that is imported.
    pub file: PathBuf,
    /// The oracle's results.
    pub expected: ExpectedResults,
    _folder: tempfile::TempDir,
}

impl LoanSample {
    /// Samples one in every `parts` of the bank's applications. Fails if the loan file is missing.
    pub fn from_bank_log(parts: u64) -> Result<LoanSample> {
        LoanSample::from_log(Log::sample_loan_file(parts)?)
    }

    /// A fixed set of synthetic applications, of about six rows each. `SOJOURN_LOAD` multiplies
    /// their number.
    pub fn synthetic(applications: u32) -> Result<LoanSample> {
        LoanSample::from_log(synthetic::log(SEED, scaled(applications as usize) as u32))
    }

    /// Writes the log to a temporary file, and computes its expected results.
    pub fn from_log(log: Log) -> Result<LoanSample> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("part.csv");
        log.write(&file)?;
        Ok(LoanSample {
            expected: ExpectedResults::from_rows(&log.rows)?,
            rows: log.rows,
            file,
            _folder: folder,
        })
    }

    /// Picks a random row in the first two thirds of the file.
    pub fn random_row(&self, chance: &mut rand::rngs::StdRng) -> u64 {
        chance.random_range(50..self.rows.len() as u64 * 2 / 3)
    }
}

/// Writes the loan journey with `reorder_within: off`. The oracle takes rows in file order, and
/// catching up would hide a fault that reorders them.
pub fn write_journey() -> Result<tempfile::NamedTempFile> {
    let mut file = tempfile::Builder::new().suffix(".yaml").tempfile()?;
    for line in JOURNEY.lines().filter(|line| !line.starts_with("reorder_within:")) {
        writeln!(file, "{line}")?;
    }
    writeln!(file, "reorder_within: off")?;
    Ok(file)
}

/// Publishes the loan journey, which is then live on every shard.
pub async fn publish(cli: &Cli) -> Result<()> {
    let file = write_journey()?;
    let path = file.path().display().to_string();
    let output = cli.run(["journey", "publish", path.as_str()]).await?;
    ensure!(output.status.success(), "publish: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// Builds the command that imports the rows in file order.
pub fn import(cli: &Cli, file: &Path, patience: &str) -> Result<Command> {
    let mut command = cli.command(["--json", "signal", "import"])?;
    command
        .arg(file)
        .args(["--map", MAPPING_FILE, "--patience", patience])
        .args(["--order", "file"]);
    Ok(command)
}

/// Imports a whole file without resuming, and returns the summary.
pub async fn import_whole(cli: &Cli, file: &Path) -> Result<serde_json::Value> {
    let mut command = import(cli, file, "60s")?;
    command.arg("--no-resume");
    json(&output(command).await?)
}

/// Checks an import summary against the oracle. `of` is `fates`, or `first_fates`, in which a
/// duplicate counts as its original outcome.
pub fn check_fates(
    summary: &serde_json::Value,
    of: &str,
    expected: &ExpectedResults,
) -> Result<()> {
    ensure!(summary["failed"] == 0, "rows failed: {}", summary["failures"]);
    let table = match of {
        "fates" => &expected.fates,
        "first_fates" => &expected.first_fates,
        _ => bail!("a summary has no {of}"),
    };
    let counts = summary[of].as_object().context("a summary has counts")?;
    for (fate, count) in counts {
        let want = table.get(fate).copied().unwrap_or_default();
        ensure!(*count == want, "{of}: {fate} is {count}, the table gives {want}");
    }
    let sum: u64 = counts.values().filter_map(serde_json::Value::as_u64).sum();
    ensure!(
        summary["rows"] == sum && sum == expected.rows.len() as u64,
        "the receipts add up to {sum}, the rows to {}, the file has {}",
        summary["rows"],
        expected.rows.len()
    );
    Ok(())
}

/// Checks the summary of a repeated import: every row that matched a customer is a duplicate with
/// its original outcome.
pub fn check_repeated_import(
    summary: &serde_json::Value,
    expected: &ExpectedResults,
) -> Result<()> {
    let kept = expected.rows.len() as u64 - expected.rows_with_fate("no_match");
    ensure!(
        summary["fates"]["duplicate"] == kept,
        "not all {kept} are duplicates: {}",
        summary["fates"]
    );
    check_fates(summary, "first_fates", expected)
}

/// Checks a report against the oracle. Counts must be exact, means within 1 ms and medians within
/// 1%.
pub fn check_report(report: &serde_json::Value, expected: &ExpectedResults) -> Result<()> {
    ensure!(report["journey"] == "loan", "the report is of {}", report["journey"]);
    ensure!(
        report["started"] == expected.rows_with_fate("started"),
        "started: {}",
        report["started"]
    );
    ensure!(report["moves"] == expected.rows_with_fate("moved"), "moves: {}", report["moves"]);
    let ended: u64 = expected.outcomes.values().sum();
    ensure!(
        report["active"] == expected.applications.len() as u64 - ended,
        "active: {}",
        report["active"]
    );
    ensure!(report["incidents"] == 0 && report["overrides"] == 0, "{report}");

    check_stages(report, expected)?;

    let outcomes = report["outcomes"].as_array().context("a report has outcomes")?;
    ensure!(outcomes.len() == expected.outcomes.len(), "outcomes: {outcomes:?}");
    for ((outcome, stage), count) in &expected.outcomes {
        let found = outcomes.iter().any(|o| {
            o["status"] == "completed"
                && o["outcome"] == *outcome
                && o["stage"] == *stage
                && o["count"] == *count
        });
        ensure!(found, "{count} ended {outcome} in {stage}: {outcomes:?}");
    }

    let flows = report["flows"].as_array().context("a report has flows")?;
    for ((from, to), count) in &expected.flows {
        let found =
            flows.iter().any(|f| f["from"] == *from && f["to"] == *to && f["count"] == *count);
        ensure!(found, "{count} moved from {from} to {to}: {flows:?}");
    }
    Ok(())
}

/// Compares each stage's counts and durations with the oracle's.
fn check_stages(report: &serde_json::Value, expected: &ExpectedResults) -> Result<()> {
    let stages = report["stages"].as_array().context("a report has stages")?;
    let mut names: Vec<&str> = stages.iter().filter_map(|s| s["stage"].as_str()).collect();
    names.sort_unstable();
    ensure!(names == ExpectedResults::stages(), "the stages are {names:?}");
    for stage in stages {
        let name = stage["stage"].as_str().unwrap_or_default();
        let count = |map: &std::collections::BTreeMap<String, u64>| {
            map.get(name).copied().unwrap_or_default()
        };
        let completed = expected.stays.get(name).map_or(0, Vec::len);
        ensure!(
            stage["here"] == count(&expected.here)
                && stage["entered"] == count(&expected.entered)
                && stage["completed"] == completed,
            "stage {name} is {stage}, the table gives {} here, {} entered, {completed} completed",
            count(&expected.here),
            count(&expected.entered)
        );

        let Some((low, high)) = expected.median(name) else {
            ensure!(stage["mean_seconds"].is_null(), "no customer left {name}: {stage}");
            continue;
        };
        let mean = stage["mean_seconds"].as_f64().context("a mean")?;
        let median = stage["median_seconds"].as_f64().context("a median")?;
        let exact = expected.mean(name).context("a mean")?;
        ensure!((mean - exact).abs() <= 0.001, "{name}: mean {mean}, the table gives {exact}");
        ensure!(
            median >= low * 0.99 && median <= high * 1.01,
            "{name}: median {median}, the table gives {low} to {high}"
        );
    }
    Ok(())
}

pub async fn report(cli: &Cli) -> Result<serde_json::Value> {
    json(&cli.run(["--json", "journey", "report", "loan"]).await?)
}

/// Checks that the server's path reports equal those computed offline from the file. Applications
/// that predate the log are left out, because no journey or path definition makes the server store
/// them.
pub async fn check_paths(cli: &Cli, file: &Path) -> Result<()> {
    let text = std::fs::read_to_string(file)?;
    let application = |row: &str| row.split(',').nth(2).unwrap_or_default().to_owned();
    let begun: HashSet<String> =
        text.lines().filter(|row| row.contains("A_SUBMITTED")).map(application).collect();
    let mut known = tempfile::NamedTempFile::with_suffix(".csv")?;
    for (number, row) in text.lines().enumerate() {
        if number == 0 || begun.contains(&application(row)) {
            writeln!(known, "{row}")?;
        }
    }

    // Compare both without and with the path definition, whose stages filter on signal data and
    // combine several signals.
    for flags in [&[][..], &["--definition", PATHS]] {
        let asked = [&["path", "report"][..], flags].concat();
        let mut offline = cli.command(&asked)?;
        offline.args(["--map", MAPPING_FILE]).arg(known.path());
        let expected = json(&output(offline).await?)?;
        let found = json(&cli.run(&asked).await?)?;
        let expected = expected.as_object().context("reports by name")?;
        for (name, report) in expected {
            ensure!(
                found[name] == *report,
                "with {flags:?} the report {name} of the server is {}, of the file {report}",
                found[name]
            );
        }
        ensure!(found.as_object().map(serde_json::Map::len) == Some(expected.len()));
    }
    Ok(())
}

/// Checks the journey's stage paths against the oracle.
pub async fn check_stage_paths(cli: &Cli, expected: &ExpectedResults) -> Result<()> {
    let found = json(&cli.run(["path", "report", "--stages-of", "loan"]).await?)?;
    let counted = |report: &serde_json::Value| -> BTreeMap<String, u64> {
        let rows = report.as_object().into_iter().flatten().map(|(name, value)| {
            let count = value.as_u64().or_else(|| value["events"].as_u64());
            (name.clone(), count.unwrap_or_default())
        });
        rows.collect()
    };
    for (report, wanted) in [("activities", &expected.entered), ("end_activities", &expected.here)]
    {
        let got = counted(&found[report]);
        ensure!(got == *wanted, "{report}: {got:?}, the table gives {wanted:?}");
    }

    let edges = found["dfg"].as_array().context("a list of edges")?;
    let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().to_owned();
    let flows: BTreeMap<(String, String), u64> = edges
        .iter()
        .map(|edge| {
            ((text(&edge["from"]), text(&edge["to"])), edge["n"].as_u64().unwrap_or_default())
        })
        .collect();
    ensure!(
        flows == expected.flows,
        "the moves are {flows:?}, the table gives {:?}",
        expected.flows
    );

    for (stage, stays) in expected.path_stays() {
        let sum: i64 = stays.iter().sum();
        let dwell = &found["dwell_until_next"][stage];
        let near = dwell["sum"].as_f64().is_some_and(|s| (s - sum as f64 / 1e6).abs() < 1.0);
        ensure!(dwell["n"] == stays.len() && near, "in {stage}: {dwell}, the table gives {sum} µs");
    }

    // Filtering executions by transition must agree too.
    let went = |from: &str, to: &str| {
        expected
            .applications
            .values()
            .filter(|stays| stays.windows(2).any(|two| two[0].0 == from && two[1].0 == to))
            .count()
    };
    if let Some(((from, to), _)) = expected.flows.iter().max_by_key(|(_, times)| **times) {
        let moved = format!("{from}:{to}");
        let counted = json(&cli.run(["execution", "count", "--moved", &moved]).await?)?;
        ensure!(
            counted == went(from, to),
            "{counted} moved from {from} to {to}, the table gives {}",
            went(from, to)
        );
    }
    Ok(())
}

/// Checks the number of executions in each stage against the oracle, and a sample of timelines.
/// `every` is the sampling interval.
pub async fn check_executions(
    client: &Client,
    expected: &ExpectedResults,
    every: usize,
) -> Result<()> {
    let found = journey_snapshot(client, "loan").await?;
    ensure!(
        found.executions.len() == expected.applications.len(),
        "{} executions, the table gives {}",
        found.executions.len(),
        expected.applications.len()
    );

    let some = expected.applications.iter().step_by(every);
    let customers: Vec<Identifier> = futures::stream::iter(some)
        .map(|(application, stays)| async move {
            let who = Identifier::new("application_id", application);
            let entries = timeline(client, &who, "loan").await?;
            let want: Vec<&str> = stays.iter().map(|(stage, _)| stage.as_str()).collect();
            let got = stages(&entries);
            ensure!(got == want, "{who} went {got:?}, the table gives {want:?}");
            applied_at_most_once(client, std::slice::from_ref(&who)).await?;
            Ok(who)
        })
        .buffer_unordered(CONCURRENT_READERS)
        .try_collect()
        .await?;
    ensure!(!customers.is_empty(), "no customer was looked at");

    for (stage, count) in &expected.here {
        let there = found.executions.iter().filter(|e| e.1 == *stage).count();
        ensure!(there as u64 == *count, "{there} are listed in {stage}, the table gives {count}");
    }
    let ended: u64 = expected.outcomes.values().sum();
    let done = found.executions.iter().filter(|e| e.3 == Status::Completed);
    ensure!(done.count() as u64 == ended, "{ended} have ended");
    Ok(())
}

/// Checks that a sample of rows still have receipts with the expected outcomes. `every` is the
/// sampling interval.
pub async fn check_receipts(client: &Client, part: &LoanSample, every: usize) -> Result<()> {
    let rows = part.rows.iter().zip(&part.expected.rows).step_by(every);
    futures::stream::iter(rows)
        .map(|(row, fate)| async move {
            if *fate == "no_match" {
                // A signal that matches no customer is not stored, so its receipt cannot be
                // fetched.
                return Ok(());
            }
            let who = Identifier::new("application_id", &row.application);
            let kept = client
                .receipt(&who, SOURCE, &row.event)
                .await
                .with_context(|| format!("the receipt of {} of {who}", row.event))?;
            let word = kept.first_word();
            ensure!(
                word == *fate,
                "{} of {who} is {word} by its receipt, the table gives {fate}",
                row.event
            );
            Ok(())
        })
        .buffer_unordered(CONCURRENT_READERS)
        .try_collect()
        .await
}

/// A background import, which is killed when dropped.
pub struct RunningImport(tokio::process::Child);

impl RunningImport {
    pub fn start(mut command: Command) -> Result<RunningImport> {
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut command = tokio::process::Command::from(command);
        Ok(RunningImport(command.kill_on_drop(true).spawn()?))
    }

    /// Waits until `given` reports this many receipts. Fails if the import ends first.
    pub async fn wait_for_receipts(
        &mut self,
        receipts: u64,
        given: impl AsyncFn() -> Result<u64>,
    ) -> Result<()> {
        until_promptly(&format!("{receipts} receipts"), IMPORT_TIMEOUT, async || {
            let given = given().await?;
            if let Some(status) = self.0.try_wait()? {
                bail!("the import ended with {status} after {given} receipts");
            }
            Ok((given >= receipts).then_some(()))
        })
        .await
    }

    /// Fails if the import has already ended.
    pub fn ensure_running(&mut self) -> Result<()> {
        match self.0.try_wait()? {
            None => Ok(()),
            Some(status) => bail!("the import has ended with {status}: there are too few rows"),
        }
    }

    /// Waits for the import to finish.
    pub async fn output(self) -> Result<Output> {
        Ok(tokio::time::timeout(IMPORT_TIMEOUT, self.0.wait_with_output()).await??)
    }
}
