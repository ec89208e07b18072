//! Logins through npm's `oidc-provider`. Each begins on one node and finishes on another, as behind
//! a load balancer.

use crate::access::people::{code, invitation, service};
use crate::support::guarded::GuardedCluster;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::{binary, http};
use sojourn_client::wire::{BeginLoginRequest, FinishLoginRequest, LoginResponse};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

const REDIRECT_URL: &str = "https://sojourn.example/login/callback/corp";

struct Provider {
    issuer: String,
    _process: Child,
}

impl Provider {
    /// Returns `None` if the console's development dependencies are not installed.
    async fn start() -> Result<Option<Provider>> {
        let console = binary::workspace().join("console");
        if !console.join("node_modules/oidc-provider").exists() {
            skipped("run `npm ci` in console/ to install oidc-provider");
            return Ok(None);
        }
        let mut process = Command::new("node")
            .arg(console.join("test/access/provider.mjs"))
            .arg(REDIRECT_URL)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // Node would make a shared stderr non-blocking, and the test harness then fails to
            // print a long report.
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let mut errors = process.stderr.take().context("no stderr")?;
        tokio::spawn(async move { tokio::io::copy(&mut errors, &mut tokio::io::stderr()).await });
        let mut lines = BufReader::new(process.stdout.as_mut().context("no output")?).lines();
        let issuer = lines.next_line().await?.context("the provider did not start")?;
        Ok(Some(Provider { issuer, _process: process }))
    }

    /// Logs in at the provider with these claims, and returns what the browser would then send to
    /// Sojourn.
    async fn authorize(
        &self,
        guarded: &GuardedCluster,
        claims: Value,
    ) -> Result<FinishLoginRequest> {
        http::post(&format!("{}/test/account", self.issuer), &[], &claims.to_string()).await?;
        let begin = BeginLoginRequest { provider: "corp".to_owned() };
        let begun = service(guarded.cluster.node(0))?
            .begin_login(with_long_timeout(begin))
            .await?
            .into_inner();
        let back = http::post(&format!("{}/test/visit", self.issuer), &[], &begun.url).await?.body;
        let query = back.strip_prefix(&format!("{REDIRECT_URL}?")).with_context(|| back.clone())?;
        let parameter = |name: &str| {
            let value = query.split('&').find_map(|pair| pair.strip_prefix(name));
            value.map(str::to_owned).with_context(|| back.clone())
        };
        Ok(FinishLoginRequest {
            provider: "corp".to_owned(),
            secret: begun.secret,
            code: parameter("code=")?,
            state: parameter("state=")?,
            ..Default::default()
        })
    }

    async fn login(&self, guarded: &GuardedCluster, claims: Value) -> Result<LoginResponse> {
        finish(guarded, self.authorize(guarded, claims).await?).await
    }
}

fn with_long_timeout<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(Duration::from_secs(30));
    request
}

async fn finish(guarded: &GuardedCluster, request: FinishLoginRequest) -> Result<LoginResponse> {
    let finished = service(guarded.cluster.node(1))?.finish_login(with_long_timeout(request)).await;
    Ok(finished?.into_inner())
}

#[track_caller]
fn assert_refused(login: Result<LoginResponse>, why: &str) {
    let error = login.err().map(|error| format!("{error:#}"));
    assert!(error.as_ref().is_some_and(|text| text.contains(why)), "{error:?}");
}

/// A person's ID, address and grants.
fn summary(session: &LoginResponse) -> (u64, String, Vec<String>) {
    let person = session.person.clone().unwrap_or_default();
    let grants = person.grants.iter().map(|g| format!("{} in {}", g.profile, g.workspace));
    (person.id, person.email.clone(), grants.collect())
}

#[tokio::test]
async fn accounts_follow_email_and_group_changes_at_the_identity_provider() -> Result<()> {
    let Some(provider) = Provider::start().await? else {
        return Ok(());
    };
    let guarded =
        GuardedCluster::start_with(2, Setup::default().env("CORP_SECRET", "s3cret")).await?;
    guarded.workspace("other").await?;
    let root = guarded.admin()?;
    let put = async |exit: i32, more: &str| {
        let command = format!(
            "provider put corp --issuer {} --client-id sojourn --scope groups --redirect-url {REDIRECT_URL} {more}",
            provider.issuer
        );
        guarded.expect_exit(&guarded.root, exit, &command.split(' ').collect::<Vec<_>>()).await
    };
    assert!(put(1, "--secret-env MISSING").await?.contains("MISSING is not set"));
    assert!(put(1, "--rule groups=it:*:super_admin").await?.contains("permissions of admin"));
    let rules = "--rule groups=marketing:default:standard --rule groups=leads:default:admin --rule realm.roles=dev:other:developer";
    assert!(!put(0, &format!("--secret-env CORP_SECRET {rules}")).await?.contains("s3cret"));

    let ada = |email: &str, groups: &[&str]| json!({ "sub": "u1", "email": email, "name": "Ada", "groups": groups });
    assert_refused(provider.login(&guarded, ada("ada@example.com", &["sales"])).await, "no access");
    assert!(root.people("*").await?.is_empty());
    let first = provider.login(&guarded, ada("ada@example.com", &["marketing"])).await?;
    let (id, email, grants) = summary(&first);
    assert_eq!(
        (email.as_str(), grants),
        ("ada@example.com", vec!["standard in default".to_owned()])
    );
    let session = guarded.client(&first.token)?;
    assert!(session.views().await.is_ok() && session.people("default").await.is_err());

    let mut promoted = ada("lovelace@example.com", &["marketing", "leads"]);
    promoted["realm"] = json!({ "roles": ["dev"] });
    let (same, email, grants) = summary(&provider.login(&guarded, promoted).await?);
    assert_eq!((same, email.as_str()), (id, "lovelace@example.com"));
    assert_eq!(grants, ["admin in default", "developer in other"]);
    assert_eq!(session.people("default").await?.len(), 1);

    // A matching or unverified email address is not enough to get into an account.
    let impostor = json!({ "sub": "u2", "email": "lovelace@example.com", "groups": ["marketing"] });
    assert_refused(provider.login(&guarded, impostor).await, "already has an account");
    let unverified = json!({ "sub": "u2", "email": "ceo@example.com", "email_verified": false, "groups": ["leads"] });
    assert_refused(provider.login(&guarded, unverified).await, "verified email");

    // A code works once, and only in the browser that asked for it.
    let claims = || ada("lovelace@example.com", &["marketing"]);
    let own = provider.authorize(&guarded, claims()).await?;
    let foreign = provider.authorize(&guarded, claims()).await?;
    let forged = FinishLoginRequest { secret: own.secret.clone(), ..foreign.clone() };
    assert_refused(finish(&guarded, forged).await, "not started in this browser");
    let injected = FinishLoginRequest { code: foreign.code, ..own.clone() };
    assert_refused(finish(&guarded, injected).await, "did not confirm");
    finish(&guarded, own.clone()).await?;
    assert_refused(finish(&guarded, own).await, "did not confirm");

    assert_refused(provider.login(&guarded, ada("lovelace@example.com", &[])).await, "no access");
    assert!(session.current_person().await.is_err());

    // An invitation can grant `super_admin`, which the provider's group rules cannot. Later logins
    // must keep that grant.
    let invited = root.invite(invitation("*", "kim@example.com", "super_admin")).await?;
    let kim = json!({ "sub": "u3", "email": "kim@example.com" });
    let request = provider.authorize(&guarded, kim.clone()).await?;
    finish(&guarded, FinishLoginRequest { invitation: code(&invited.link), ..request }).await?;
    let kim = provider.login(&guarded, kim).await?;
    assert_eq!(summary(&kim).2, ["super_admin in *"]);

    root.delete_login_provider("corp").await?;
    assert!(guarded.client(&kim.token)?.current_person().await.is_err());
    Ok(())
}
