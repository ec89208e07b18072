//! Imported logs stay apart, even if they share activities and customers.

use crate::compatibility::upgrade::{finish_upgrade, start_on_fixture};
use crate::support::{ensure_contains, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{EventLogRequest, WorkspaceSettings};
use sojourn_client::{Client, Paths, Signal};

async fn import(server: &Server, log: &str, rows: &str) -> Result<()> {
    let file = server.scratch().join("log.csv");
    std::fs::write(&file, format!("user,step,time\n{rows}"))?;
    let file = file.display().to_string();
    let flags = "--history --customer user=user --type step --time time --time-zone UTC";
    let command = ["signal", "import", &file, "--paths", log].into_iter().chain(flags.split(' '));
    server.commands().expect_exit(0, &Vec::from_iter(command)).await.map(drop)
}

async fn orders(client: &Client, paths: Paths<'_>) -> Result<Value> {
    let report: Value =
        serde_json::from_str(&client.path_report("activities", "", paths).await?.report)?;
    Ok(report["Order placed"].clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_log_counts_its_own_rows_and_live_signals_but_no_other_logs() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    import(&server, "shop", "1,Order placed,2026-03-01\n2,Order placed,2026-03-02").await?;
    import(&server, "app", "1,Order placed,2026-03-05").await?;
    import(&server, "shop", "2,Order placed,2026-03-02\n2,Order placed,2026-04-01").await?;
    ensure!(orders(&client, Paths::Of("shop")).await? == json!({ "cases": 2, "events": 3 }));
    ensure!(orders(&client, Paths::Of("app")).await? == json!({ "cases": 1, "events": 1 }));

    send(&client, Signal::new("Order_placed").customer("user", "3")).await?;
    ensure!(orders(&client, Paths::Of("app")).await? == json!({ "cases": 2, "events": 2 }));
    let own = Paths::OfText("{ paths: own, touchpoints: Order_placed, logs: [app] }");
    ensure!(orders(&client, own).await? == json!({ "cases": 1, "events": 1 }));
    ensure!(orders(&client, Paths::All).await? == json!({ "cases": 3, "events": 5 }));

    // An export finds the activity by the name in the files.
    let file = server.scratch().join("orders.csv");
    let output = file.display().to_string();
    let export = ["export", "signals", "--type", "order placed", "--output", &output];
    server.commands().expect_exit(0, &export).await?;
    ensure!(std::fs::read_to_string(file)?.matches("Order_placed").count() == 5);
    Ok(())
}

fn upload() -> EventLogRequest {
    EventLogRequest {
        file: "user,step,time\n1,paid,2026-11-01".into(),
        propose: true,
        definition: "uploaded".to_owned(),
        ..EventLogRequest::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upload_reads_local_times_in_the_workspaces_zone() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    ensure!(client.get_workspace("default").await?.is_new);
    let time_zone = Some("Asia/Tokyo".to_owned());
    let settings = WorkspaceSettings { time_zone, ..WorkspaceSettings::default() };
    client.update_workspace("default", settings, "test").await?;
    ensure!(!client.get_workspace("default").await?.is_new);

    let preview = client.preview_event_log(upload()).await?;
    let midnight: jiff::Timestamp = "2026-11-01T00:00:00+09:00".parse()?;
    let first = preview.first_events.first().with_context(|| format!("{preview:?}"))?;
    ensure!(first.time == Some(midnight.as_microsecond()), "{preview:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn logs_are_separate_once_the_upgrade_is_finished() -> Result<()> {
    let server = start_on_fixture("0.6.0").await?;
    let client = server.client()?;
    import(&server, "imported", "1,Order placed,2026-03-01").await?;
    ensure!(!client.path_definition("imported").await?.text.contains("logs"));
    client
        .publish_paths(&client.preview_event_log(upload()).await?.definition_text, "", "")
        .await?;

    let refused = client.publish_paths("{ paths: own, touchpoints: a, logs: [own] }", "", "").await;
    ensure_contains(refused.err().context("it was published")?.message(), "upgrade --finish")?;

    finish_upgrade(&server.commands()).await?;
    import(&server, "newer", "2,Order placed,2026-03-01").await?;
    ensure!(orders(&client, Paths::Of("imported")).await? == json!({ "cases": 1, "events": 1 }));
    Ok(())
}
