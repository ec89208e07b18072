//! A team member who is disabled or removed receives nothing more, and actions addressed to them
//! raise an incident.

use crate::access::offboarding::command;
use crate::access::people::{WAIT_TIMEOUT, accept, invitation};
use crate::support::guarded::GuardedCluster;
use crate::support::mailing::with_relay;
use crate::support::mock_api::MockApi;
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;

const ADA: &str = "ada@example.com";
const LEAD_JOURNEY: &str = r#"
journey: lead
owner: Ada <Ada@example.com>
entry: [{ on: lead.created }]
stages:
  - stage: new
    enter:
      - task: { title: Call them }
      - email: { to: owner, subject: New lead, text: x }
      - email: { to: "{{ customer.manager_email }}", subject: New lead, text: x }
      - email: { to: sales@example.com, subject: New lead, text: x }
      - webhook: { to: mailer, body: { to: "{{ customer.manager_email }}" } }
    transitions: [{ to: won, on: lead.won }]
  - { stage: won, end: won }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn emails_tasks_and_reports_stop_when_a_colleague_leaves() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let guarded = GuardedCluster::start_with(1, with_relay(Setup::default(), &relay.url())).await?;
    let root = guarded.root.as_str();
    let admin = guarded.admin()?;
    let run = async |line: &str| command(&guarded, root, line).await;
    let join = async || {
        let mut request = invitation("default", ADA, "standard");
        request.link_only = true;
        accept(&guarded, &admin.invite(request).await?.link).await
    };
    let api = MockApi::start(|_| (200, json!({}))).await?;
    run(&format!("endpoint put mailer --url {}", api.url)).await?;
    admin.put_contact_policy("channels: [mailer]", "test").await?;
    let dashboard = guarded.server().scratch().join("sales.yaml");
    std::fs::write(&dashboard, "dashboard: sales\ntitle: Sales\n")?;
    run(&format!("dashboard put {}", dashboard.display())).await?;
    run("dashboard schedule sales --to ada@home.example --every month").await?;
    publish(&admin, LEAD_JOURNEY).await?;
    guarded.workspace("other").await?;
    join().await?;
    admin.grant_person("other", ADA, "standard").await?;
    // Removing a person from another workspace has no effect on this one.
    admin.invite(invitation("other", "sales@example.com", "standard")).await?;
    admin.remove_person("other", "sales@example.com", false).await?;

    let hers = || relay.received().iter().filter(|mail| mail.to.eq_ignore_ascii_case(ADA)).count();
    let lead = async |name: &str, is_sent: bool| {
        let who = customer(name);
        let before = hers();
        let created = signal("lead.created", &who, name)
            .attributes(&json!({ "manager_email": ADA, "email": "lead@example.org" }))?;
        send(&admin, created).await?;
        let expected = if is_sent { (1, 0) } else { (0, 4) };
        let settled = until_execution(&admin, &who, "lead", "has settled", |e| {
            (e.owed.len(), e.failed.len()) == expected
        })
        .await?;
        let report = ["dashboard", "send", "sales", "--to", ADA];
        guarded.expect_exit(root, i32::from(!is_sent), &report).await?;
        ensure!(hers() - before == 3 * usize::from(is_sent), "{name}");
        Ok(settled)
    };
    lead("member", true).await?;
    admin.disable_person("default", ADA, false).await?;
    lead("disabled", false).await?;
    admin.enable_person("default", ADA).await?;
    let removed = run("user remove ada@example.com").await?;
    ensure!(removed["journeys"] == json!([{ "workspace": "default", "journey": "lead" }]));
    ensure!(removed["external_reports"][0]["to"] == "ada@home.example");
    lead("removed", false).await?;
    admin.remove_person("other", ADA, true).await?;
    let deleted = lead("deleted", false).await?;
    ensure_contains(&format!("{:?}", deleted.incident), "no longer a member")?;

    // Ada's existing task stays open, and retrying the failed task opens it, so both can be
    // reassigned.
    send(
        &admin,
        signal("lead.created", &customer("member"), "again").attributes(&json!({ "size": 1 }))?,
    )
    .await?;
    let task = deleted.failed.iter().map(|action| action.number).min().unwrap_or(0);
    run(&format!("execution retry --customer id=deleted --journey lead {task} --reason reassign"))
        .await?;
    until("two tasks are open", WAIT_TIMEOUT, async || {
        Ok((admin.tasks("", "", 10).await?.tasks.len() == 2).then_some(()))
    })
    .await?;
    join().await?;
    lead("returned", true).await.map(drop)
}
