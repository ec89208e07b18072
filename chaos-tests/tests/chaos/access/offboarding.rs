//! Taking away a person's access, and inviting someone who belongs to another workspace.

use crate::access::people::{
    PASSWORD, WAIT_TIMEOUT, accept, anonymous, credentials, invitation, join, refusal_cause,
};
use crate::support::guarded::{self, GuardedCluster};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::PersonalSettings;

const ADA: &str = "ada@example.com";

/// Runs a command that must succeed, and returns its JSON output, or null if it has none.
pub async fn command(guarded: &GuardedCluster, token: &str, line: &str) -> Result<Value> {
    let args: Vec<_> = line.split(' ').chain(["--json"]).collect();
    let output = guarded::run(&guarded.cluster.commands(), token, &args).await?;
    if output.status.success() && output.stdout.is_empty() {
        return Ok(Value::Null);
    }
    sojourn_chaos_tests::cli::json(&output)
}

/// The text of the cluster's audit rows that match some flags.
pub async fn trail(guarded: &GuardedCluster, flags: &str) -> Result<String> {
    let line = format!("audit list --all {flags}");
    let args: Vec<_> = line.split(' ').collect();
    guarded.expect_exit(&guarded.root, 0, &args).await
}

#[tokio::test]
async fn a_removed_person_loses_all_access_but_stays_named_in_the_audit_trail() -> Result<()> {
    // With two nodes, some requests are forwarded and some tasks are on the other node.
    let guarded = GuardedCluster::start_with(2, Setup::default()).await?;
    let root = guarded.root.as_str();
    let admin = guarded.admin()?;
    let as_root = async |line: &str| command(&guarded, root, line).await;
    let dashboard = guarded.server().scratch().join("sales.yaml");
    std::fs::write(&dashboard, "dashboard: sales\ntitle: Sales\n")?;
    as_root(&format!("dashboard put {}", dashboard.display())).await?;
    as_root("dashboard schedule sales --to Ada@example.com,cy@example.com --every month").await?;
    as_root("alert recipient add --email ada@example.com").await?;
    as_root("journey publish chaos-tests/tests/chaos/access/audit/sale.yaml").await?;
    as_root("signal send s.asked --customer id=1").await?;

    let invited = admin.invite(invitation("default", ADA, "admin")).await?;
    let session = accept(&guarded, &invited.link).await?;
    let as_ada = async |line: &str| command(&guarded, &session, line).await;
    let task =
        until("a task", WAIT_TIMEOUT, async || Ok(admin.tasks("", "", 1).await?.tasks.pop()))
            .await?;
    as_ada(&format!("task claim {}", task.id)).await?;
    as_ada("account create deploy --profile admin").await?;
    let first = as_ada("token new deploy --expires never").await?;
    let first = first["token"].as_str().context("no token")?;
    // A token created with one of Ada's tokens is also attributed to her.
    let second = command(&guarded, first, "token new deploy").await?;
    let unrelated = as_root("token new deploy").await?;
    let listed = guarded.expect_exit(root, 0, &["token", "list"]).await?;
    assert!(listed.contains(ADA), "{listed}");
    let ada = guarded.client(&session)?;
    let hers = ada.invite(invitation("default", "eve@example.com", "admin")).await?;
    let other = admin.invite(invitation("default", "bo@example.com", "admin")).await?;

    // Once Ada is demoted, the admin invitation that she issued must stop working, or she could use
    // it to regain access.
    admin.grant_person("default", ADA, "standard").await?;
    assert!(accept(&guarded, &hers.link).await.is_err());
    admin.grant_person("default", ADA, "admin").await?;

    let preview = as_root("user remove ada@example.com --revoke-tokens --dry-run").await?;
    ada.current_person().await?;
    let mut removed = as_root("user remove ada@example.com --revoke-tokens").await?;
    assert_eq!(removed["reports"], json!([{ "workspace": "default", "dashboard": "sales" }]));
    assert_eq!(removed["alerts"], json!([{ "workspace": "default" }]));
    assert_eq!(
        removed["invitations"],
        json!([{ "workspace": "default", "email": "eve@example.com" }])
    );
    assert_eq!(
        removed["tasks"],
        json!([{ "workspace": "default", "id": task.id, "title": task.title }])
    );
    removed["dry_run"] = true.into();
    assert_eq!(removed, preview);

    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    for (token, outcome) in [
        (Some(first), "invalid_credentials"),
        (second["token"].as_str(), "invalid_credentials"),
        (unrelated["token"].as_str(), "not refused"),
    ] {
        let client = guarded.client(token.context("no token")?)?;
        assert_eq!(refusal_cause(client.who_am_i().await), outcome);
    }
    assert!(accept(&guarded, &hers.link).await.is_err());
    accept(&guarded, &other.link).await?;
    assert_eq!(admin.people("default").await?.len(), 1);
    let schedules = as_root("dashboard list").await?.to_string();
    assert!(schedules.contains("cy@") && !schedules.contains("Ada@"), "{schedules}");
    let alerts = as_root("alert settings").await?;
    assert_eq!(alerts["recipients"], json!([]));

    // Searching by Ada's address finds the audit rows of both her removed account and her new one.
    join(&guarded, "default", ADA, "standard").await?;
    as_root("account delete deploy").await?;
    let rows = trail(&guarded, "--actor ada@example.com").await?;
    assert!(rows.contains("Tasks.Claim") && !rows.contains("former"), "{rows}");
    let logins =
        rows.lines().filter(|row| row.contains("People.AcceptInvitation") && row.contains("sjp_"));
    assert_eq!(logins.count(), 2, "{rows}");
    assert!(trail(&guarded, "--actor deploy").await?.contains("Access.CreateToken"));
    assert!(trail(&guarded, "--object ada@example.com").await?.contains("People.Remove"));

    // The console calls `WhoAmI` before it shows the login page, so that refusal must not clutter
    // the audit trail.
    let visitor = sojourn_client::Client::builder(guarded.server().url());
    let asked = visitor.no_token().connect_lazy()?.who_am_i().await;
    assert_eq!(refusal_cause(asked), "no_credentials");
    let refusals = trail(&guarded, "--operation WhoAmI").await?;
    assert!(!refusals.contains("no credentials"), "{refusals}");
    Ok(())
}

#[tokio::test]
async fn another_workspace_gains_nothing_until_its_invitation_is_accepted() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("other").await?;
    let root = guarded.admin()?;
    let home = guarded.client(&guarded.token("default", "admin").await?)?;
    let neighbour = guarded.client(&guarded.token("other", "admin").await?)?;
    let ada = join(&guarded, "default", ADA, "standard").await?;
    let settings = PersonalSettings {
        name: "Ada".to_owned(),
        phone: "+31 20 123".to_owned(),
        ..Default::default()
    };
    ada.update_personal_settings(settings).await?;

    let invite = || neighbour.invite(invitation("other", ADA, "developer"));
    let invited = invite().await?;
    let shown = invited.person.context("no person")?;
    assert!(invited.needs_acceptance && invited.link.ends_with("/login/join"));
    assert_eq!((shown.id, shown.last_login_at), (0, None));
    assert_eq!(shown.settings, Some(PersonalSettings::default()));
    assert_eq!(neighbour.people("other").await?, [shown]);
    assert_eq!(refusal_cause(neighbour.person("other", ADA).await), "no_person");
    assert_eq!(refusal_cause(neighbour.disable_person("other", ADA, false).await), "no_person");

    // While the invitation is pending, the administrator of Ada's original workspace can still
    // manage her account.
    let login = async || {
        anonymous(&guarded)?.login(credentials(ADA, PASSWORD)).await.map_err(anyhow::Error::from)
    };
    assert_eq!(home.sessions_of("default", ADA).await?.len(), 1);
    let disabled = home.disable_person("default", ADA, false).await?;
    assert_eq!(disabled.person.context("no person")?.status, "disabled");
    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    let refused = anonymous(&guarded)?.login(credentials(ADA, PASSWORD)).await;
    assert_eq!(refusal_cause(refused), "account_disabled");
    home.enable_person("default", ADA).await?;
    let ada = guarded.client(&login().await?.token)?;
    assert_eq!(home.end_sessions_of("default", ADA, None).await?.ended, 1);
    assert_eq!(refusal_cause(ada.current_person().await), "session_ended");
    let ada = guarded.client(&login().await?.token)?;

    let answer = |accept: bool| ada.answer_workspace_invitation("other", accept);
    neighbour.remove_person("other", ADA, false).await?;
    assert_eq!(refusal_cause(answer(true).await), "unknown_invitation");
    invite().await?;
    assert_eq!(answer(false).await?.grants.len(), 1);
    assert!(neighbour.people("other").await?.is_empty());
    invite().await?;
    assert_eq!(ada.workspace_invitations().await?[0].profile, "developer");
    assert_eq!(answer(true).await?.grants.len(), 2);
    assert!(trail(&guarded, "--operation Members.AnswerInvitation").await?.contains("developer"));
    assert_eq!(refusal_cause(neighbour.disable_person("other", ADA, false).await), "escalation");

    let removed = neighbour.remove_person("other", ADA, false).await?;
    assert!(removed.has_other_access && removed.remaining_workspaces.is_empty());
    root.grant_person("other", ADA, "standard").await?;
    let removed = root.remove_person("other", ADA, false).await?;
    assert_eq!(removed.remaining_workspaces, ["default"]);
    Ok(())
}
