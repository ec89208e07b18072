//! Reports name no customers to someone who may not view them.

use super::{schedule_due_soon, wait_for_deliveries};
use crate::access::people::invitation;
use crate::support::guarded::GuardedCluster;
use crate::support::mailing::with_relay;
use crate::support::{ensure_contains, send};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{InviteRequest, Profile, RunDashboardRequest};
use sojourn_client::{Client, Code, Paths, Signal};

const ADDRESS: &str = "ann@example.org";
const DASHBOARD: &str = "
dashboard: buyers
cards:
  - { title: Plans, type: bar, metric: events, by: event.plan }
  - { title: Buyers, type: bar, metric: events, by: event.buyer }
";

async fn record_purchase(admin: &Client) -> Result<()> {
    admin.publish_paths("{ paths: shop, touchpoints: paid }", "", "").await?;
    let data = json!({ "plan": "pro", "buyer": ADDRESS, "member": "m-17", "name": "Ann", "email": ADDRESS });
    let paid = Signal::new("paid").customer("email", ADDRESS).customer("member", "m-17");
    send(admin, paid.data(&data)?).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_developer_gets_figures_but_no_customers() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let admin = guarded.admin()?;
    record_purchase(&admin).await?;
    let token = guarded.token("default", "developer").await?;
    let developer = guarded.client(&token)?;

    for (report, config) in [
        ("cases", "{}"),
        ("summary,journeys", "{}"),
        ("pivot", r#"{ "pivot": { "rows": "event.buyer" } }"#),
        ("pivot", r#"{ "pivot": { "rows": "activity", "columns": "event.member" } }"#),
        ("pivot", r#"{ "pivot": { "rows": "event.name" } }"#),
        ("activities", r#"{ "step_name": "event.buyer" }"#),
        ("funnel", r#"{ "funnel": { "steps": ["paid", "paid"], "by": "event.buyer" } }"#),
    ] {
        admin.path_report(report, config, Paths::All).await?;
        let error = developer.path_report(report, config, Paths::All).await.err();
        let error = error.with_context(|| format!("{report} {config} was allowed"))?;
        ensure!(error.code() == Code::Denied, "{error}");
        ensure_contains(error.message(), "executions.read")?;
    }
    ensure_contains(
        &guarded.expect_exit(&token, 1, &["path", "customers"]).await?,
        "executions.read",
    )?;

    let by_plan = r#"{ "pivot": { "rows": "event.plan" } }"#;
    ensure_contains(&admin.path_report("all", by_plan, Paths::All).await?.report, ADDRESS)?;
    let all = developer.path_report("all", by_plan, Paths::All).await?.report;
    ensure!(all.contains("\"pro\"") && !all.contains(ADDRESS), "{all}");

    // Neither a run of their own nor an administrator's last result shows the buyers.
    admin.put_dashboard(DASHBOARD, None, "test").await?;
    let run = RunDashboardRequest { text: DASHBOARD.to_owned(), ..Default::default() };
    let last = RunDashboardRequest { last_result: true, ..run.clone() };
    ensure_contains(&format!("{:?}", admin.run_dashboard(run.clone()).await?), ADDRESS)?;
    ensure!(developer.run_dashboard(last).await.is_err_and(|error| error.is_not_found()));
    let cards = developer.run_dashboard(run).await?.cards;
    ensure!(cards[0].error.is_empty() && cards[1].rows.is_empty(), "{cards:?}");
    ensure_contains(&cards[1].error, "executions.read")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_scheduled_report_names_customers_only_to_those_who_may_view_them() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let guarded = GuardedCluster::start_with(1, with_relay(Setup::default(), &relay.url())).await?;
    let admin = guarded.admin()?;
    record_purchase(&admin).await?;
    admin.put_dashboard(DASHBOARD, None, "test").await?;

    let permissions = ["reports.read", "paths.read"].map(str::to_owned).into();
    let figures = Profile { name: "figures".to_owned(), permissions, ..Profile::default() };
    admin.put_profile(figures, "test").await?;
    let [kim, lee] = ["kim@x.example", "lee@x.example"];
    for (email, profile) in [(kim, "viewer"), (lee, "figures")] {
        let request = InviteRequest { link_only: true, ..invitation("default", email, profile) };
        admin.invite(request).await?;
    }
    admin.schedule_dashboard("buyers", Some(schedule_due_soon(&[kim, lee])), "").await?;
    wait_for_deliveries(&admin, "buyers", |one| one.sent).await?;

    let received = relay.received();
    ensure!(received.len() == 2, "{received:?}");
    for mail in received {
        let text = mail.part("text/plain");
        ensure!(text.contains("pro") && text.contains(ADDRESS) == (mail.to == kim), "{text}");
    }
    Ok(())
}
