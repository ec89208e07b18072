//! Sliced reports with a restore, a hold, a schedule and an erasure.

use super::{
    SPILLED_TABLES_METRIC, current_sales, patient_client, pay, record_sales, revenue_and_buyers,
    sales_request_with_id, with_little_memory,
};
use crate::customers::merges::{parse_identifier, signal};
use crate::support::mailing::{Shop, eventually};
use crate::support::{ensure_contains, publish, send, until_execution};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::dashboards_client::DashboardsClient;
use sojourn_client::wire::{DashboardSchedule, RunDashboardRequest};
use sojourn_client::{Client, Command, Signal};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(120);

const ORDER_JOURNEY: &str = "
journey: order
entry: [{ on: shop.paid }]
stages:
  - { stage: open, transitions: [{ to: shipped, on: shop.shipped }] }
  - { stage: shipped, end: converted }
";

async fn run(server: &Server, command: &str) -> Result<()> {
    server.commands().expect_exit(0, &Vec::from_iter(command.split(' '))).await.map(drop)
}

async fn count_shipped_orders(client: &Client) -> Result<Option<f64>> {
    let text = "{ dashboard: orders, cards: [
        { title: Shipped, type: number, metric: events, stages_of: order, activities: shipped }] }";
    let request = RunDashboardRequest { text: text.to_owned(), ..Default::default() };
    Ok(client.run_dashboard(request).await?.cards[0].rows[0].cells[0].value)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_sliced_report_counts_a_held_executions_move_once_it_is_resumed() -> Result<()> {
    let server = Server::start(with_little_memory()).await?;
    let client = patient_client(&server)?;
    publish(&client, ORDER_JOURNEY).await?;
    record_sales(&client).await?;

    let target = "--customer crm=c0 --journey order --reason test";
    run(&server, &format!("execution hold {target}")).await?;
    for buyer in ["crm=c0", "crm=c1"] {
        send(&client, signal("shop.shipped", &format!("shipped-{buyer}"), buyer)).await?;
    }
    assert_eq!(count_shipped_orders(&client).await?, Some(1.0));

    run(&server, &format!("execution resume {target}")).await?;
    let buyer = parse_identifier("crm=c0");
    until_execution(&client, &buyer, "order", "ships", |order| order.stage == "shipped").await?;
    assert_eq!(count_shipped_orders(&client).await?, Some(2.0));
    ensure!(server.gauge(SPILLED_TABLES_METRIC).await? > 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_sliced_report_counts_each_payment_once_when_it_is_resent_during_a_restores_hold()
-> Result<()> {
    let mut server = Server::start(with_little_memory()).await?;
    let client = patient_client(&server)?;
    publish(&client, ORDER_JOURNEY).await?;
    record_sales(&client).await?;
    assert_eq!(current_sales(&client).await?, (210.0, 30.0));

    let backups = server.scratch().join("backups").display().to_string();
    server.commands().expect_exit(0, &["backup", "now", "--to", &backups]).await?;
    pay(&client, "crm=late".to_owned(), 5).await?;
    server.kill()?;

    let (restored, _) = restore_server(&backups, with_little_memory()).await?;
    run(&restored, "cluster begin-restored --hold").await?;
    restored.wait_until_ready().await?;
    let client = patient_client(&restored)?;
    assert_eq!(current_sales(&client).await?, (210.0, 30.0));

    pay(&client, "crm=c0".to_owned(), 7).await?;
    pay(&client, "crm=late".to_owned(), 5).await?;
    assert_eq!(current_sales(&client).await?, (215.0, 31.0));
    ensure!(restored.gauge(SPILLED_TABLES_METRIC).await? > 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_scheduled_email_has_the_current_figures_of_a_sliced_dashboard() -> Result<()> {
    let shop = Shop::open(with_little_memory().with_faults()).await?;
    let client = patient_client(&shop.server)?;
    record_sales(&client).await?;
    let due = Timestamp::now() + SignedDuration::from_mins(30);
    let schedule = DashboardSchedule {
        to: vec!["ann@example.org".to_owned()],
        every: "day".to_owned(),
        at: due.strftime("%H:%M").to_string(),
        ..Default::default()
    };
    client.schedule_dashboard("sales", Some(schedule), "test").await?;
    ensure_contains(&shop.run(&["dashboard", "run", "sales"]).await?, "210")?;

    pay(&client, "crm=late".to_owned(), 7_567).await?;
    shop.server.faults()?.skip(Duration::from_mins(31))?;
    eventually("the report arrives", || !shop.relay.received().is_empty()).await?;
    ensure!(shop.server.gauge(SPILLED_TABLES_METRIC).await? > 0);
    ensure_contains(&shop.relay.received()[0].part("text/plain"), "7,777")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_resumed_report_leaves_out_a_customer_who_was_erased_after_its_pass_started() -> Result<()>
{
    let server = Server::start(with_little_memory()).await?;
    let client = patient_client(&server)?;
    record_sales(&client).await?;
    for batch in 0..40 {
        let payments = (0..50).map(|person| pay(&client, format!("crm=b{batch}-{person}"), 1));
        try_join_all(payments).await?;
    }
    assert_eq!(current_sales(&client).await?, (2_210.0, 2_030.0));

    let service = DashboardsClient::connect(server.url()).await?;
    let attempt = async |timeout: Duration| {
        let mut request = sales_request_with_id()?;
        request.set_timeout(timeout);
        anyhow::Ok(service.clone().run(request).await)
    };
    let is_in_pass = |progress: &str| progress.contains("in pass") && !progress.contains("(0%");
    // A pass can take milliseconds or seconds, depending on the machine and the build.
    let mut timeouts = [10, 30, 100].map(Duration::from_millis);
    until("a pass is in progress", TIMEOUT, async || {
        // Without a new payment, a cached result would answer the attempt, and no pass would start.
        let free_order = Signal::new("shop.paid").customer("crm", "c1");
        send(&client, free_order.data(&json!({ "total": 0 }))?).await?;

        timeouts.rotate_right(1);
        let unfinished = attempt(timeouts[0]).await?.err();
        Ok(unfinished.filter(|status| is_in_pass(status.message())))
    })
    .await?;

    let command = Command::new("ann", "test");
    client.erase_customer(&parse_identifier("crm=c0"), &command, Default::default()).await?;
    let finished = async || Ok(attempt(Duration::from_secs(60)).await?.ok());
    let result = until("the report finishes", TIMEOUT, finished).await?;
    assert_eq!(revenue_and_buyers(result.get_ref())?, (2_203.0, 2_029.0));
    Ok(())
}
