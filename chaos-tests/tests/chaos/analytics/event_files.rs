//! Event logs in the files that analysts have: their formats, their activity names, and importing
//! them again.

use crate::support::ensure_contains;
use crate::support::senders::{python, run_script};
use anyhow::{Result, ensure};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_client::wire::{EventLogMapping, EventLogRequest};
use tempfile::TempDir;

const COLUMNS: [&str; 8] =
    ["--customer", "user=user", "--type", "step", "--time", "time", "--time-zone", "UTC"];

/// A customer, an activity and a minute.
type Event<'a> = (&'a str, &'a str, usize);

fn write(dir: &TempDir, name: &str, text: &str) -> Result<String> {
    let path = dir.path().join(name);
    std::fs::write(&path, text)?;
    Ok(path.display().to_string())
}

fn write_log(dir: &TempDir, name: &str, events: &[Event<'_>]) -> Result<String> {
    let mut table =
        csv::WriterBuilder::new().quote_style(csv::QuoteStyle::Always).from_writer(Vec::new());
    table.write_record(["user", "step", "time"])?;
    for (user, step, minute) in events {
        table.write_record([
            *user,
            *step,
            &format!("2026-03-01 {:02}:{:02}", minute / 60, minute % 60),
        ])?;
    }
    write(dir, name, std::str::from_utf8(&table.into_inner()?)?)
}

/// Imports a file under the definition `log`, and returns the summary.
async fn import(cli: &Cli, workspace: &str, file: &str, flags: &[&str]) -> Result<Value> {
    let command =
        ["--workspace", workspace, "signal", "import", file, "--paths", "log", "--no-resume"];
    cli.json(&[&command[..], flags].concat()).await
}

async fn report(cli: &Cli, name: &str, args: &[&str]) -> Result<Value> {
    cli.json(&[&["path", "report", "--report", name], args].concat()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_format_gives_the_same_events() -> Result<()> {
    let Some(script) = python("event_files.py") else {
        return Ok(());
    };
    let dir = TempDir::new()?;
    let input =
        json!({ "sojourn": binary::sojourn()?.display().to_string(), "folder": dir.path() });
    let checked = run_script(script, input).await?;
    ensure!(checked["files"] == 14, "{checked}");
    Ok(())
}

/// Generates activity names in any script, including many that differ only in accents or
/// punctuation.
fn activity() -> impl Strategy<Value = String> {
    let name = prop_oneof![
        "\\PC{1,12}",
        "Pro[+*!]?",
        "(Créer|Creer|Crèer)",
        "a ?[<>=&] ?1",
        "(customer|signal|now)(\\.x)?",
        "[ßø/注文заказ]{1,3}",
        "[a-z]{130}",
    ];
    // Exclude names that the CSV reader would treat as an empty cell or a spreadsheet formula.
    name.prop_filter("a plain cell", |name| {
        !name.trim().is_empty() && !name.contains("\\N") && !name.contains('"')
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn server_and_file_reports_match_for_any_activity_names() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    let dir = TempDir::new()?;
    let logs = (
        prop::collection::vec((0..4_usize, activity(), 0..20_usize), 2..40),
        0..3,
        any::<prop::sample::Index>(),
    );
    let mut runner = TestRunner::deterministic();

    for case in 0..scaled(12) {
        let (rows, order, cut) =
            logs.new_tree(&mut runner).map_err(|e| anyhow::anyhow!("{e}"))?.current();
        let users = ["ann", "007", "Zoë", "x y"];
        let mut events: Vec<Event<'_>> = rows
            .iter()
            .map(|(user, step, minute)| (users[*user], step.as_str(), *minute))
            .collect();
        let mut parts = Vec::new();
        match order {
            0 => {}
            1 => events.sort_by_key(|event| std::cmp::Reverse(event.2)),
            // Split the log into two imports, so that an activity in the second may collide with a
            // similar name from the first.
            _ => {
                events.iter_mut().enumerate().for_each(|(minute, event)| event.2 = minute);
                let (first, second) = events.split_at(1 + cut.index(events.len() - 1));
                parts = vec![
                    write_log(&dir, "first.csv", first)?,
                    write_log(&dir, "second.csv", second)?,
                ];
            }
        }

        let file = write_log(&dir, "log.csv", &events)?;
        let workspace = format!("case-{case}");
        // Importing the whole file after its parts must add nothing.
        for part in parts.iter().chain([&file]) {
            let summary = import(&cli, &workspace, part, &COLUMNS).await?;
            ensure!(
                summary["failed"] == 0 && summary["content_differs"] == 0,
                "{summary} for {events:?}"
            );
        }

        let expected = report(&cli, "all", &[&[file.as_str()], &COLUMNS[..]].concat()).await?;
        for source in [&[][..], &["--definition", "log"]] {
            let found =
                report(&cli, "all", &[&["--workspace", workspace.as_str()], source].concat())
                    .await?;
            for (name, expected) in expected.as_object().into_iter().flatten() {
                ensure!(
                    found[name] == *expected,
                    "{name} of {source:?}: {} instead of {expected} for {events:?}",
                    found[name]
                );
            }
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_keep_the_types_and_ids_that_release_0_1_0_gave_them() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    let dir = TempDir::new()?;
    let client = server.client()?;

    let released = [
        ("Create Fine", "Create_Fine", "row-145e15249a8c7031e996e913"),
        ("Créer l'amende", "Creer_l_amende", "row-894a79d3966d03845933b1b9"),
        ("Amount > 1000", "Amount_1000", "row-2eed2712ae5f08261cf7047a"),
    ];
    let definition = "paths: log\ntouchpoints: [\"Amount_1000\", \"Create_Fine\", \"Creer_l_amende\"]\nends: { after: never }\n";
    client.publish_paths(definition, "", "").await?;
    client
        .put_titles(released.map(|(title, kind, _)| (kind.to_owned(), title.to_owned())), true, "")
        .await?;
    for (_, kind, id) in released {
        let signal =
            sojourn_client::Signal::with_id(kind, id).source("import").customer("user", "ann");
        crate::support::send(&client, signal.time("2026-03-01T00:00:00Z".parse()?)).await?;
    }

    let mut events = vec![("ann", "Amount < 1000", 0)];
    events.extend(released.map(|(title, ..)| ("ann", title, 0)));
    let summary = import(&cli, "default", &write_log(&dir, "log.csv", &events)?, &COLUMNS).await?;
    ensure!(summary["fates"]["duplicate"] == 3 && summary["content_differs"] == 0, "{summary}");
    ensure!(summary["kept_for_paths"] == 1, "{summary}");

    let activities = report(&cli, "activities", &["--definition", "log"]).await?;
    ensure!(events.iter().all(|event| activities[event.1]["events"] == 1), "{activities}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_with_the_newest_row_first_are_imported_correctly() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    let dir = TempDir::new()?;
    let rows = "user,ordered,paid\n1,2026-03-03,2026-03-03\n1,2026-03-02,2026-03-02\n1,2026-03-01,2026-03-01\n";
    let file = write(&dir, "orders.csv", rows)?;
    let flags = "--customer user=user --stage-column ordered --stage-column paid --time-zone UTC";
    let flags: Vec<&str> = flags.split(' ').collect();
    import(&cli, "default", &file, &flags).await?;
    let report = ["path", "report", "--report", "start_activities"];
    let of_file = [&report[..], &[file.as_str()], &flags].concat();
    for args in [&report[..], &of_file] {
        let starts = cli.json(args).await?;
        ensure!(starts == serde_json::json!({ "ordered": 1 }), "{args:?}: {starts}");
    }
    an_order_keeps_its_first_row(&cli, &dir).await
}

async fn an_order_keeps_its_first_row(cli: &Cli, dir: &TempDir) -> Result<()> {
    let rows = "user,step,time,order\n1,paid,2026-03-03,c\n1,item,2026-03-03,c\n1,paid,2026-03-02,b\n\
                1,item,2026-03-02,b\n1,paid,2026-03-01,a\n";
    let file = write(dir, "items.csv", rows)?;
    let flags = [&COLUMNS[..], &["--id", "order"]].concat();
    let expected = json!({ "paid": 1 });
    let of_file = [&[file.as_str()], &flags[..]].concat();
    ensure!(report(cli, "end_activities", &of_file).await? == expected);
    let exported =
        cli.expect_exit(0, &[&["path", "export", "--to", "csv"], &of_file[..]].concat()).await?;
    ensure!(exported.matches(",paid,").count() == 3 && !exported.contains(",item,"), "{exported}");
    for (workspace, mode) in [("live", "--yes"), ("history", "--history")] {
        let summary = import(cli, workspace, &file, &[&flags[..], &[mode]].concat()).await?;
        ensure!(summary["fates"]["duplicate"] == 2, "{summary}");
        let ends = report(cli, "end_activities", &["--workspace", workspace]).await?;
        ensure!(ends == expected, "{workspace}: {ends}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_later_export_of_deals_adds_only_the_stages_reached_since() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    let dir = TempDir::new()?;
    let header = "Record ID,Amount,Date entered New,Date entered Won\n";
    let flags =
        ["--customer", "deal=Record ID", "--stage-column", "Date entered *", "--time-zone", "UTC"];
    let march = write(&dir, "march.csv", &format!("{header}1,100,2026-03-01,\n"))?;
    let april = format!("{header}2,5,2026-04-02,\n1,250,2026-03-01,2026-04-01\n");
    import(&cli, "default", &march, &flags).await?;
    let summary = import(&cli, "default", &write(&dir, "april.csv", &april)?, &flags).await?;
    ensure!(summary["rows"] == 3 && summary["fates"]["duplicate"] == 1, "{summary}");
    let ends = report(&cli, "end_activities", &["--definition", "log"]).await?;
    ensure!(ends == json!({ "New": 1, "Won": 1 }), "{ends}");

    // A definition that someone has edited is left alone.
    server.client()?.publish_paths("paths: log\ntouchpoints: New\n", "", "").await?;
    let april = write(&dir, "april.csv", &april)?;
    let again = [&["signal", "import", april.as_str(), "--paths", "log"], &flags[..]].concat();
    ensure_contains(&cli.expect_exit(1, &again).await?, "does not include the signal type Won")?;

    let request = EventLogRequest {
        file: std::fs::read(april)?.into(),
        mapping: Some(EventLogMapping {
            time_zone: "UTC".to_owned(),
            ..EventLogMapping::default()
        }),
        propose: true,
        definition: "deals".to_owned(),
        ..EventLogRequest::default()
    };
    let preview = server.client()?.preview_event_log(request).await?;
    ensure!(
        (preview.events, preview.customers) == (3, 2) && preview.types == ["New", "Won"],
        "{preview:?}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_for_paths_without_valid_rows_says_why_they_failed() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    let dir = TempDir::new()?;
    let file = write(&dir, "orders.csv", "user,time\nann,02/03/2026 09:15\n")?;
    let import = [
        "signal",
        "import",
        file.as_str(),
        "--paths",
        "shop",
        "--customer",
        "user=user",
        "--time",
        "time",
    ];

    for (flags, reason) in [
        ("--type-const paid --time-zone UTC", "--date-order"),
        ("--type-const paid --date-order day", "--time-zone"),
        (
            "--type-const paid! --date-order day --time-zone UTC --history",
            "the type is \"paid!\": expected",
        ),
    ] {
        let command = Vec::from_iter(import.into_iter().chain(flags.split(' ')));
        ensure_contains(&cli.expect_exit(1, &command).await?, reason)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_values_are_reported_by_cause_and_can_be_named() -> Result<()> {
    let cli = Cli::new("http://127.0.0.1:1");
    let dir = TempDir::new()?;
    let rows = "user,step,time,amount\nNA,a,2026031409,n/a\nNULL,a,202603140900,NaN\n(not set),a,20260314090000,1\n\
                ,a,2026-03-14,1\n1.23457E+17,a,2026-03-14,1\n1.5E+20,a,2026-03-14,1\n";
    let file = write(&dir, "log.csv", rows)?;
    let command = ["path", "export", file.as_str(), "--to", "csv", "--data", "amount:number"];
    let command = [&command[..], &COLUMNS[..]].concat();
    let text = cli.expect_exit(0, &command).await?;
    ensure!(text.matches("2026-03-14T09:00:00Z").count() == 3, "{text}");
    ensure_contains(&text, "2 rows have the customer (not set) or NULL")?;
    ensure_contains(&text, "1 event is left out, the first on line 5: column user: it is empty")?;
    ensure_contains(
        &text,
        "2 events are left out, the first on line 6: column user: \"1.23457E+17\"",
    )?;
    let text =
        cli.expect_exit(0, &[&command[..], &["--missing", "NULL,(not set)"]].concat()).await?;
    ensure_contains(&text, "3 events are left out, the first on line 3")?;
    ensure!(text.contains("NA,a,") && !text.contains("NULL"), "{text}");
    Ok(())
}
