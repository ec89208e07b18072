//! The values, filters, positions and permissions of `sojourn export`.

use crate::customers::merges::{link_identifiers, signal};
use crate::support::guarded::{self, GuardedCluster};
use crate::support::senders::{python, run_script};
use crate::support::{customer, ensure_contains, publish, send};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{self, ExportRow, ExportSelection, ExportTable};
use sojourn_client::{Client, Paths, Signal};

pub const SHOP_JOURNEY: &str = r#"
journey: shop
entry: [{ on: shop.opened }]
exit: [{ on: shop.cancelled, outcome: cancelled }]
stages:
  - { stage: browsing, transitions: [{ to: cart, on: shop.added }] }
  - stage: cart
    transitions:
      - { to: browsing, on: shop.emptied }
      - { to: paid, on: shop.paid }
  - { stage: paid, end: converted }
"#;

/// Reads an export through the SDK.
pub async fn read_all(client: &Client, mut cursor: String, size: u32) -> Result<Vec<ExportRow>> {
    let mut rows = Vec::new();
    while !cursor.is_empty() {
        let page = client.read_export(&cursor, size).await?;
        ensure!(page.rows.len() <= size as usize);
        rows.extend(page.rows);
        cursor = page.cursor;
    }
    Ok(rows)
}

/// The text in a column.
pub fn text(row: &ExportRow, column: usize) -> String {
    match &row.values[column].kind {
        Some(wire::value::Kind::String(text)) => text.clone(),
        other => format!("{other:?}"),
    }
}

async fn expect_exit(cli: &Cli, code: i32, line: &str) -> Result<String> {
    cli.expect_exit(code, &line.split(' ').collect::<Vec<_>>()).await
}

/// Runs a command that prints JSON Lines, and returns these fields of each line, sorted.
async fn lines(cli: &Cli, line: &str, fields: &str) -> Result<Vec<String>> {
    let output = cli.run(line.split(' ').chain(["--json"])).await?;
    ensure!(output.status.success(), "{line}: {output:?}");
    let mut rows = Vec::new();
    for row in String::from_utf8(output.stdout)?.lines() {
        let row: Value = serde_json::from_str(row)?;
        let values = fields.split(' ').map(|field| row[field].to_string());
        rows.push(values.collect::<Vec<_>>().join(" ").replace('"', ""));
    }
    rows.sort();
    Ok(rows)
}

async fn send_signal_at(client: &Client, who: &str, kind: &str, time: &str) -> Result<()> {
    let signal = crate::support::signal(kind, &customer(who), time);
    send(client, signal.time(time.parse()?)).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_format_keeps_identifiers_and_data_as_they_are() -> Result<()> {
    if python("read_export.py").is_none() {
        return Ok(());
    }

    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, SHOP_JOURNEY).await?;
    let names = ["+15550100", "-Nx4_a", "007", "1e5", "=1+1", "a,\"b\"; ü"];
    let data = json!({ "note": "two\nlines", "amount": 12.5 });
    for name in names {
        let signal = Signal::new("shop.opened").customer("id", name);
        send(&client, signal.data(&data)?).await?;
    }

    for format in ["csv", "jsonl", "parquet", "xlsx"] {
        let file = format!("{}/signals.{format}", server.scratch().display());
        expect_exit(&cli, 0, &format!("export signals --exact -o {file}")).await?;
        let Some(script) = python("read_export.py") else {
            break;
        };
        let rows = run_script(script, json!({ "rows": file })).await?;
        let mut found = Vec::new();
        for row in rows.as_array().into_iter().flatten() {
            let parsed: Value = match row["data"].as_str() {
                Some(text) => serde_json::from_str(text)?,
                None => row["data"].clone(),
            };
            ensure!(parsed == data && row["imported"] == false, "{row}");
            found.extend(row["customer"].as_str());
        }
        found.sort_unstable();
        ensure!(found == names, "{format}: {found:?}");
    }

    let guarded = expect_exit(&cli, 0, "export signals").await?;
    for part in [r#","=""=1+1""","#, ",+15550100,", "(1 in all)", "--exact"] {
        ensure_contains(&guarded, part)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_command_accepts_every_form_of_time() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, SHOP_JOURNEY).await?;
    let file = format!("{}/shop.yaml", server.scratch().display());
    std::fs::write(&file, SHOP_JOURNEY)?;
    let opened = "signal send shop.opened --customer";
    expect_exit(&cli, 0, &format!("{opened} id=ann --time 2026-03-01T09:00")).await?;
    expect_exit(&cli, 0, &format!("{opened} id=bo --time 1h")).await?;

    let replay = format!("journey replay {file}");
    for (time, customers) in [
        ("2026-03-01", 2),
        ("2026-03-01T09:00", 2),
        ("2026-03-01T10:00", 1),
        ("2026-03-01T10:00:00+02:00", 2),
        ("7d", 1),
    ] {
        let rows = lines(&cli, &format!("export executions --since {time}"), "customer").await?;
        ensure!(rows.len() == customers, "export {time}: {rows:?}");
        for command in [replay.as_str(), "path customers"] {
            let line = format!("{command} --since {time}");
            let found = cli.json(&line.split(' ').collect::<Vec<_>>()).await?;
            ensure!(found["customers"] == customers, "{line}: {found}");
        }
        for (flag, count) in [("--since", 1), ("--until", 0)] {
            let audit = ["audit", "list", "--operation", "publish", flag, time];
            let rows = cli.json(&audit).await?;
            ensure!(rows.as_array().map(Vec::len) == Some(count), "{flag} {time}: {rows}");
        }
        expect_exit(&cli, 0, &format!("path overview --since {time}")).await?;
        expect_exit(&cli, 0, &format!("execution weekly --at {time}")).await?;
    }
    for (command, code) in
        [("audit list", 2), (replay.as_str(), 2), ("export signals", 2), ("path overview", 1)]
    {
        let error = expect_exit(&cli, code, &format!("{command} --since soon")).await?;
        ensure_contains(&error, "is not a valid time; expected a date")?;
    }

    // `--since 7d` resolves to a different time in each run, but repeating the command must not
    // send the signals again.
    for _ in 0..2 {
        expect_exit(&cli, 0, "path signal shop.added --since 7d --yes").await?;
    }
    ensure!(lines(&cli, "export signals --type shop.added", "customer").await? == ["bo"]);
    let again = expect_exit(&cli, 0, "path signal shop.added --since 7d --yes").await?;
    ensure_contains(&again, "duplicate")?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_select_rows_and_a_position_continues_only_the_same_export() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, SHOP_JOURNEY).await?;
    publish(&client, &SHOP_JOURNEY.replace("shop", "kiosk")).await?;
    send_signal_at(&client, "ann", "shop.opened", "2026-02-28T23:00:00Z").await?;
    send_signal_at(&client, "ann", "shop.added", "2026-03-01T01:00:00Z").await?;
    send_signal_at(&client, "bo", "kiosk.opened", "2026-03-02T00:00:00Z").await?;
    expect_exit(&cli, 0, "workspace create other").await?;
    let other = client.with_workspace("other");
    publish(&other, SHOP_JOURNEY).await?;
    send_signal_at(&other, "cy", "shop.opened", "2026-03-02T00:00:00Z").await?;

    let visits = "customer stage state duration_s next_stage left_by";
    let found = lines(&cli, "export visits --journey shop", visits).await?;
    let expected = ["ann browsing left 7200.0 cart signal", "ann cart current null null null"];
    ensure!(found == expected, "{found:?}");
    for (line, expected) in [
        ("export signals", "ann ann bo"),
        ("export signals --type shop.*", "ann ann"),
        ("export signals --type shop.added,kiosk.opened", "ann bo"),
        ("export signals --journey kiosk", "bo"),
        ("export signals --since 2026-03-01 --until 2026-03-02", "ann"),
        ("export executions --since 2026-03-01", "bo"),
        ("export executions --since 2026-03-01 --time-zone Asia/Tokyo", "ann bo"),
        ("export executions --workspace other", "cy"),
    ] {
        let found = lines(&cli, line, "customer").await?.join(" ");
        ensure!(found == expected, "{line}: {found}");
    }
    for (period, expected) in [
        ("--started 2026-02-28", "shop"),
        ("--started 2026-02-01..2026-03-02", "kiosk shop"),
        ("--entered ..2026-03-02T00:00:00Z", "shop"),
        ("--ended 7d", ""),
        ("--due 7d", ""),
    ] {
        let found = lines(&cli, &format!("execution list {period}"), "journey").await?;
        ensure!(found.join(" ") == expected, "{period}: {found:?}");
    }

    let at = server.scratch().display();
    let nightly = format!("export visits --since 2026-01-01 --state {at}/state");
    expect_exit(&cli, 0, &format!("{nightly} -o {at}/first.csv")).await?;
    send_signal_at(&client, "bo", "kiosk.paid", "2026-03-03T00:00:00Z").await?;
    send_signal_at(&client, "ann", "shop.paid", "2026-03-01T01:01:00Z").await?;
    for (line, code, reason) in [
        (format!("{nightly} -o {at}/first.csv"), 1, "--overwrite"),
        (format!("{nightly} --journey shop"), 1, "other journeys"),
        (format!("{nightly} --workspace other"), 1, "another workspace"),
        (nightly.replace("2026-01-01", "2025-01-01"), 1, "this period"),
        (nightly.replace("visits", "signals"), 1, "another table"),
        ("export visits --after pos_AAAAAA".into(), 1, "earlier export"),
        ("export visits --journey shpo".into(), 1, "no journey shpo"),
        ("export visits --type shop.paid".into(), 1, "only signals"),
        ("export visits --since yesterday".into(), 2, "not a valid time"),
        (format!("export visits -o {at}/visits.txt"), 2, "--format"),
    ] {
        ensure_contains(&expect_exit(&cli, code, &line).await?, reason)?;
    }
    let found = lines(&cli, &nightly, visits).await?;
    let expected = ["ann cart left 60.0 paid signal", "ann paid final null null null"];
    ensure!(found == expected, "{found:?}");
    ensure!(lines(&cli, &nightly, visits).await?.is_empty());

    link_identifiers(&client).await?;
    send(&client, signal("shop.opened", "1", "visitor=v1")).await?;
    send(&client, signal("shop.login", "2", "visitor=v1 crm=c1")).await?;
    let found = lines(&cli, "export merges", "change customer into_customer").await?;
    ensure!(found == ["linked v1 c1"], "{found:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_visit_continues_across_a_migration_and_a_split_is_a_visit() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, SHOP_JOURNEY).await?;
    send_signal_at(&client, "ann", "shop.opened", "2026-03-01T00:00:00Z").await?;
    send_signal_at(&client, "ann", "shop.added", "2026-03-01T00:01:00Z").await?;
    let nightly = format!("export visits --state {}/state", server.scratch().display());
    let fields = "visit version stage state duration_s left_by";
    ensure!(lines(&cli, &nightly, fields).await?.len() == 2);

    let split = "  - stage: choose
    split:
      name: offer
      groups: [{ group: a, share: 50, to: paid }, { group: b, share: 50, to: paid }]
";
    let second = SHOP_JOURNEY.replace("cart", "basket").replace("to: paid", "to: choose") + split;
    publish(&client, &second).await?;
    let request = json!({
        "command": {
            "execution": { "journey": "shop", "customer": { "name": "id", "value": "ann" } },
            "id": "1", "actor": "test", "reason": "a new name",
        },
        "migration": { "fromVersion": 1, "toVersion": 2, "stages": { "cart": "basket" } },
    });
    let path = "POST /api/v1/executions/migrate";
    let body = request.to_string();
    let headers = [("content-type", "application/json")];
    let (status, response) = guarded::http(&server, path, "", &headers, &body).await?;
    ensure!(status == 200, "{response}");
    let found = lines(&cli, &nightly, fields).await?;
    ensure!(found == ["2 2 basket current null null"], "{found:?}");

    send_signal_at(&client, "ann", "shop.paid", "2026-03-01T00:03:00Z").await?;
    let found = lines(&cli, "export visits", fields).await?;
    let expected = [
        "1 1 browsing left 60.0 signal",
        "2 2 basket left 120.0 signal",
        "3 2 choose left 0.0 split",
        "4 2 paid final null null",
    ];
    ensure!(found == expected, "{found:?}");
    let found = lines(&cli, "export executions", "experiments").await?;
    ensure!(found == ["{offer:a}"] || found == ["{offer:b}"], "{found:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_path_list_exported_in_parts_contains_each_path_once() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, SHOP_JOURNEY).await?;
    let mut names: Vec<String> = (0..30).map(|n| format!("c{n}")).collect();
    for name in &names {
        send_signal_at(&client, name, "shop.opened", "2026-03-01T00:00:00Z").await?;
    }
    let mut found = Vec::new();
    for part in 0..3 {
        let config = json!({ "cases_part": [part, 3] }).to_string();
        let paths = Paths::Stages { journey: "shop", version: 0 };
        let report = client.path_report("cases", &config, paths).await?.report;
        let report: Value = serde_json::from_str(&report)?;
        let cases = report["cases"].as_array().cloned().unwrap_or_default();
        ensure!(report["total"] == 30 && !cases.is_empty(), "{report}");
        found.extend(cases.iter().filter_map(|c| c["case"].as_str().map(str::to_owned)));
    }
    found.sort();
    names.sort();
    ensure!(found == names, "{found:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_needs_a_permission_and_is_audited() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let admin = guarded.admin()?;
    publish(&admin, SHOP_JOURNEY).await?;
    send_signal_at(&admin, "ann", "shop.opened", "2026-03-01T00:00:00Z").await?;
    let args = ["export", "visits", "--journey", "shop"];
    let developer = guarded.token("default", "developer").await?;
    ensure_contains(&guarded.expect_exit(&developer, 1, &args).await?, "executions.read")?;
    let viewer = guarded.token("default", "viewer").await?;
    ensure_contains(&guarded.expect_exit(&viewer, 0, &args).await?, ",ann,")?;

    // Knowing an export's cursor must not give another workspace access to it.
    let selection = ExportSelection { table: ExportTable::Signals.into(), ..Default::default() };
    let cursor = admin.start_export(selection, None).await?.cursor;
    guarded.workspace("other").await?;
    let stranger = guarded.client(&guarded.token("other", "viewer").await?)?;
    for workspace in ["default", "other"] {
        let stranger = stranger.with_workspace(workspace);
        ensure!(stranger.read_export(&cursor, 0).await.is_err());
    }

    let rows = admin.audit(wire::ListAuditRequest::default()).await?.rows;
    let has = |operation: &str, outcome: &str, object: &str, detail: &str| {
        rows.iter().any(|row| {
            (row.operation.as_str(), row.outcome.as_str()) == (operation, outcome)
                && row.object == object
                && row.detail.contains(detail)
        })
    };
    ensure!(has("Exports.Start", "ok", "visits", "full; journeys shop"), "{rows:#?}");
    ensure!(has("Exports.Start", "denied", "", ""), "{rows:#?}");
    ensure!(has("Exports.Read", "ok", "", ""), "{rows:#?}");
    Ok(())
}
