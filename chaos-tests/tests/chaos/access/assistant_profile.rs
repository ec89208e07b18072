//! The limits of the `assistant` profile, and custom profiles of the same name.

use super::permissions::{refusal, rpcs};
use crate::compatibility::recordings;
use crate::support::guarded::{GuardedCluster, connect, new_token};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use prost::Message;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::Client;
use sojourn_proto::v1::{self, import_options::Kind};
use std::collections::BTreeSet;
use tonic::transport::Endpoint;

const JOURNEY: &str = "journey: welcome
entry: [{ on: shop.joined }]
stages:
  - { stage: new, transitions: [{ to: thanked, on: shop.paid }] }
  - stage: thanked
    enter: [{ email: { to: ada@example.org, template: thanks, required: true } }]
    end: converted
";

const TESTS: &str = "tests:
  - test: a buyer is thanked
    customer: { id: ada }
    steps: [{ signal: shop.joined }, { signal: shop.paid, expect: { actions: [email] } }]
";

/// The RPCs that admit an assistant, apart from public ones and those called Get, List or Watch.
/// Add one only if it cannot send a message or change anything live.
const ADMITTED_RPCS: &[&str] = &[
    // The only write.
    "Journeys/PutDraft",
    // Reads and dry runs.
    "Access/WhoAmI",
    "Dashboards/Run",
    "Endpoints/Preview",
    "Experiments/AddEmailVersion",
    "Journeys/PlanPublish",
    "Journeys/Report",
    "Journeys/Try",
    "Journeys/Validate",
    "Paths/Report",
    "Paths/Reports",
    "Templates/Preview",
    // These check the permission to change each definition.
    "Workspaces/RecordApplied",
    "Workspaces/Rehearse",
    // These check the permissions of the import's kind, and the test tries every kind.
    "Imports/Cancel",
    "Imports/Create",
    "Imports/Preview",
    "Imports/Review",
    "Imports/Start",
    "Imports/Upload",
    // These concern the caller's own login, which a service account does not have.
    "Logins/DisableCodes",
    "Logins/EnableCodes",
    "Logins/RenewRecoveryCodes",
    "Members/AnswerInvitation",
    "People/ChangePassword",
    "People/CreateLoginCode",
    "People/EndSession",
    "People/Logout",
    "People/UpdateSelf",
];

fn draft_request(text: &str, expected_revision: u64) -> v1::PutDraftRequest {
    v1::PutDraftRequest {
        journey: "welcome".to_owned(),
        text: text.to_owned(),
        expected_revision,
        ..Default::default()
    }
}

async fn describe_live_state(admin: &Client) -> Result<String> {
    let journey = admin.journey("welcome", None).await?.text;
    let report = admin.report("welcome", None).await?;
    let templates = admin.templates().await?;
    let applied = admin.applied().await?;
    Ok(format!(
        "{journey} {} started, {} active {templates:?} {applied:?}",
        report.started, report.active
    ))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_rpc_lets_an_assistant_send_a_message_or_change_anything_live() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org");
    let guarded = GuardedCluster::start_with(1, setup).await?;
    guarded.workspace("acme").await?;
    let admin = guarded.admin()?.with_workspace("acme");
    admin.put_template("thanks", "Subject: Thanks\n\nHello", None, "test").await?;
    publish(&admin, JOURNEY).await?;
    send(&admin, signal("shop.joined", &customer("ada"), "1")).await?;
    let before = describe_live_state(&admin).await?;

    // The access check precedes validation, so an RPC that refuses this request refuses them all.
    let token = guarded.token("acme", "assistant").await?;
    let channel = Endpoint::from_shared(guarded.server().url())?.connect().await?;
    let rpcs = rpcs()?;
    let mut admitted = BTreeSet::new();
    for rpc in &rpcs {
        let is_read = ["/Get", "/List", "/Watch"].iter().any(|verb| rpc.path.contains(verb));
        if refusal(&channel, rpc, &token).await?.is_none() && !is_read && rpc.rule != "Public" {
            admitted.insert(rpc.path.trim_start_matches("/sojourn.v1."));
        }
    }
    let expected = BTreeSet::from_iter(ADMITTED_RPCS.iter().copied());
    ensure!(admitted == expected, "{:?}", Vec::from_iter(admitted.symmetric_difference(&expected)));

    let assistant = guarded.client(&token)?.with_workspace("acme");
    for kind in [
        Kind::Customers(Default::default()),
        Kind::Enrolment(Default::default()),
        Kind::Suppressions(Default::default()),
        Kind::EventLog(Default::default()),
        Kind::Signals(Default::default()),
    ] {
        let created = assistant.create_import(v1::ImportOptions { kind: Some(kind) }, "").await;
        ensure_contains(&format!("{created:?}"), "lacks the permission")?;
    }

    let edited = JOURNEY.replace("converted", "neutral");
    ensure!(assistant.try_journey(&edited, TESTS).await?.passed);
    ensure!(assistant.plan_publish(&edited).await?.valid);
    assistant.record_applied([("journey/welcome".to_owned(), "0".repeat(32))], "").await?;
    let request = v1::PublishRequest {
        workspace: "acme".to_owned(),
        text: edited.clone(),
        ..Default::default()
    };
    let step = v1::RehearsalStep {
        method: "/sojourn.v1.Journeys/Publish".to_owned(),
        request: request.encode_to_vec().into(),
    };
    ensure_contains(
        &format!("{:?}", assistant.rehearse("acme", vec![step]).await),
        "journeys.publish",
    )?;
    ensure!(assistant.put_draft(draft_request(&edited, 0)).await?.saved);
    guarded
        .expect_exit(&token, 0, &["template", "preview", "thanks", "--workspace", "acme"])
        .await?;
    let send_test = ["template", "test", "thanks", "--to", "me@example.org", "--workspace", "acme"];
    ensure_contains(&guarded.expect_exit(&token, 1, &send_test).await?, "journeys.draft")?;
    ensure!(describe_live_state(&admin).await? == before);
    ensure!(relay.received().is_empty(), "{:?}", relay.received());

    let developer = guarded.token("acme", "developer").await?;
    guarded.expect_exit(&developer, 0, &send_test).await?;
    ensure!(relay.received().len() == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_assistant_cannot_replace_someone_elses_draft_even_with_its_revision() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let admin = guarded.admin()?;
    let assistant = guarded.client(&guarded.token("default", "assistant").await?)?;

    let mut revision = 0;
    for (author, text) in [(&assistant, "first"), (&assistant, "second"), (&admin, "reviewed")] {
        let response = author.put_draft(draft_request(text, revision)).await?;
        ensure!(response.saved, "{text}");
        revision = response.draft.context("no draft")?.revision;
    }

    let request =
        v1::PutDraftRequest { actor: "root".to_owned(), ..draft_request("third", revision) };
    let error = assistant.put_draft(request).await.err().context("the draft was replaced")?;
    ensure_contains(&error.to_string(), "someone else last saved")?;
    ensure!(admin.draft("welcome").await?.context("no draft")?.text == "reviewed");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_custom_profile_named_assistant_from_level_10_overrides_the_built_in_one() -> Result<()> {
    if recordings::is_wanted() {
        let server = recordings::start("0.4.0", Setup::default()).await?;
        let put = ["profile", "put", "assistant", "--permission", "executions.read"];
        server.commands().expect_exit(0, &put).await?;
        return recordings::save("assistant", server, serde_json::Value::Null).await;
    }
    let (server, _) = recordings::open("assistant", Setup::default()).await?;
    let cli = server.commands();
    let run =
        async |code, line: &str| cli.expect_exit(code, &Vec::from_iter(line.split(' '))).await;
    let permissions_of = async |token: &str| -> Result<Vec<String>> {
        Ok(connect(&server.url(), token)?.who_am_i().await?.workspaces.remove(0).permissions)
    };

    let clerk = new_token(&server.client()?, "clerk", "assistant").await?;
    ensure!(permissions_of(&clerk).await? == ["executions.read"]);
    ensure!(!run(0, "profile list").await?.contains("AI assistant"));
    run(0, "profile put assistant --permission journeys.draft").await?;
    ensure!(permissions_of(&clerk).await? == ["journeys.draft"]);
    ensure_contains(&run(1, "profile delete assistant").await?, "clerk still has")?;

    // Deleting the custom profile uncovers the built-in one.
    run(0, "account update clerk --profile viewer").await?;
    run(0, "profile delete assistant").await?;
    ensure_contains(&run(0, "profile list").await?, "AI assistant")?;
    run(0, "account create writer --profile assistant").await?;
    let redefine = "profile put assistant --permission journeys.publish";
    ensure_contains(&run(1, redefine).await?, "writer has the built-in profile")?;
    let invite = "user invite ada@example.org --profile assistant --link";
    ensure_contains(&run(1, invite).await?, "only for service accounts")
}
