//! Service accounts, tokens and profiles on one node.

use crate::support::guarded::{GuardedCluster, http, new_token};
use crate::support::{customer, ensure_contains, execution, publish, send, signal};
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Code, Command, Error, ExecutionRef, Outcome, Read, Signal, wire};
use tonic::Request;

const ORDER_JOURNEY: &str = r#"
journey: order
entry: [{ on: o.placed }]
stages:
  - stage: open
    enter:
      - task: { to: sales, title: Call }
      - call: { to: score }
    transitions: [{ to: paid, on: o.paid }]
  - { stage: paid, end: converted }
"#;

/// The error of a signal that must not be accepted.
async fn rejection(client: &Client, signal: Signal) -> Result<Error> {
    match client.send(signal).await {
        Err(error) | Ok(Outcome::Refused(error)) => Ok(error),
        Ok(other) => bail!("expected a refusal, found {other:?}"),
    }
}

/// Sends a signal with a token that has just become invalid, and returns the error. The server
/// closes the token's stream, so the client may report an unknown outcome. The caller must
/// therefore check that the signal was not accepted.
async fn error_after_invalidation(client: &Client, signal: Signal) -> Result<Error> {
    match client.send(signal).await {
        Err(error) | Ok(Outcome::Refused(error) | Outcome::Unknown(error)) => Ok(error),
        Ok(Outcome::Done(receipt)) => bail!("expected a refusal, found {receipt:?}"),
    }
}

/// Splits a command line that has no quotes.
fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

async fn token_from(guarded: &GuardedCluster, by: &str, command: &str) -> Result<String> {
    let created = guarded.json(by, &words(command)).await?;
    Ok(created["token"].as_str().context("no token")?.to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_application_sends_only_its_own_sources_and_only_while_it_is_enabled() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let root = guarded.root.as_str();
    let ann = customer("ann");
    publish(&guarded.admin()?, ORDER_JOURNEY).await?;
    let create = words("account create shop --profile application --source shop,till");
    guarded.expect_exit(root, 0, &create).await?;
    let token = token_from(&guarded, root, "token new shop").await?;
    let shop = guarded.client(&token)?;
    let from = |source: &str, id: &str| signal("o.placed", &ann, id).source(source);
    send(&shop, from("shop", "1")).await?;
    let error = rejection(&shop, from("crm", "2")).await?;
    ensure!(error.cause() == "source_not_allowed", "{error:?}");
    execution(&shop, &ann, "order").await?;

    let narrow = "token new shop --source till --permission signals.send";
    let till = guarded.client(&token_from(&guarded, root, narrow).await?)?;
    send(&till, from("till", "3")).await?;
    rejection(&till, from("shop", "4")).await?;
    let error = execution(&till, &ann, "order").await.err();
    ensure_contains(&error.context("it was read")?.to_string(), "this token is restricted")?;
    for wider in ["--source crm", "--permission journeys.read", "--only-workspace acme"] {
        let command = format!("token new shop {wider}");
        ensure_contains(
            &guarded.expect_exit(root, 1, &words(&command)).await?,
            "service account shop",
        )?;
    }

    guarded.expect_exit(root, 0, &words("account disable shop")).await?;
    ensure_contains(
        error_after_invalidation(&shop, from("shop", "5")).await?.message(),
        "is disabled",
    )?;
    guarded.expect_exit(root, 0, &words("account enable shop")).await?;
    ensure!(!send(&shop, from("shop", "5")).await?.duplicate);

    until("the use is recorded", HEALTHY_TIMEOUT, async || {
        let tokens = guarded.admin()?.tokens(Some("shop")).await?;
        Ok(tokens.iter().all(|t| t.last_used_at.is_some()).then_some(()))
    })
    .await?;
    let listed = guarded.expect_exit(root, 0, &words("token list --json")).await?;
    ensure!(listed.contains(&token[..16]) && !listed.contains(&token[16..]));
    guarded.expect_exit(root, 0, &words("account delete shop")).await?;
    ensure!(error_after_invalidation(&shop, from("shop", "6")).await?.is_unauthenticated());
    ensure!(!send(&guarded.admin()?, from("shop", "6")).await?.duplicate);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sender_can_import_history_but_cannot_read_customers() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let root = guarded.root.as_str();
    publish(&guarded.admin()?, ORDER_JOURNEY).await?;
    guarded
        .expect_exit(root, 0, &words("account create shop --profile sender --source shop"))
        .await?;
    let token = token_from(&guarded, root, "token new shop").await?;
    let file = guarded.server().scratch().join("orders.csv");
    std::fs::write(&file, "id,type,time\nann,o.placed,2020-01-01T00:00:00Z\n")?;
    let mut import =
        words("signal import --history --source shop --customer id=id --type type --time time");
    import.push(file.to_str().context("the path is not UTF-8")?);
    guarded.expect_exit(&token, 0, &import).await?;
    execution(&guarded.admin()?, &customer("ann"), "order").await?;

    let text = guarded.expect_exit(&token, 1, &words("customer show id=ann")).await?;
    ensure_contains(&text, "executions.read")?;
    let elsewhere = guarded.client(&token)?.with_workspace("acme").identity().await;
    ensure!(elsewhere.is_err_and(|error| error.cause() == "no_workspace"));
    let typo = words("account create typo --cluster --profile acne:viewer");
    ensure_contains(&guarded.expect_exit(root, 1, &typo).await?, "does not exist")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cloud_events_get_the_workspace_and_source_of_their_token() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let acme = guarded.admin()?.with_workspace("acme");
    publish(&acme, ORDER_JOURNEY).await?;
    let shop = new_token(&acme, "shop", "sender").await?;
    let crm = new_token(&acme, "crm", "sender").await?;
    let headers = [("content-type", "application/cloudevents+json")];
    for (token, source, duplicate) in
        [(&shop, "web", false), (&shop, "web", true), (&shop, "app", false), (&crm, "web", false)]
    {
        let event = serde_json::json!({
            "specversion": "1.0", "id": "1", "source": source, "type": "o.placed", "customer": "id=ann",
        });
        let body = event.to_string();
        let (status, text) = http(guarded.server(), "POST /events", token, &headers, &body).await?;
        ensure!(status == 200, "{text}");
        ensure_contains(&text, &format!("\"duplicate\":{duplicate}"))?;
    }
    execution(&acme, &customer("ann"), "order").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_can_grant_or_revoke_permissions_beyond_their_own() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let root = guarded.root.as_str();
    let permissions = ["members.read", "members.write", "signals.send"];
    let clerk = guarded.token_with("default", &permissions).await?;
    let boss = new_token(&guarded.admin()?, "boss", "admin").await?;

    guarded.expect_exit(&clerk, 0, &words("account create shop --profile sender")).await?;
    guarded.expect_exit(&clerk, 0, &words("profile put mine --permission signals.send")).await?;
    for command in [
        "account create spy --profile viewer",
        "account update shop --profile admin",
        "account update boss --profile sender",
        "account disable boss",
        "account delete boss",
        "token new boss",
        &format!("token rotate {}", &boss[..16]),
        &format!("token revoke {}", &boss[..16]),
        "profile put mine --permission signals.send,executions.read",
    ] {
        let text = guarded.expect_exit(&clerk, 1, &words(command)).await?;
        ensure_contains(&text, "exceeds your own")?;
    }

    for (command, refusal) in [
        ("account create spy --profile super_admin", "workspace.delete"),
        ("account create spy --profile acme:admin", "cannot have access to acme"),
        ("account create spy --profile admin --cluster", "lacks the permission"),
        ("account list --workspace acme", "does not exist, or you do not have access"),
        ("account list --workspace nowhere", "does not exist, or you do not have access"),
        (&format!("token revoke {}", &root[..16]), "there is no token"),
        ("profile put mine --permission cluster.read", "cluster-wide profile"),
        ("profile put admin --permission signals.send", "built-in"),
        ("profile put mine --permission everything", "there is no permission"),
    ] {
        ensure_contains(&guarded.expect_exit(&boss, 1, &words(command)).await?, refusal)?;
    }

    guarded.expect_exit(&boss, 0, &words("account update shop --profile mine")).await?;
    ensure_contains(
        &guarded.expect_exit(&boss, 1, &words("profile delete mine")).await?,
        "shop still has",
    )?;

    for command in ["delete root", "disable root", "update root --profile operator"] {
        let command = format!("account {command} --cluster");
        let text = guarded.expect_exit(root, 1, &words(&command)).await?;
        ensure_contains(&text, "last super administrator")?;
    }

    let successor = guarded.token("*", "super_admin").await?;
    guarded.expect_exit(&successor, 0, &words("account delete root --cluster")).await?;
    ensure_contains(&guarded.expect_exit(root, 1, &["whoami"]).await?, "revoked")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_expires_with_its_streams_and_rotation_never_extends_it() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let root = guarded.root.as_str();
    new_token(&guarded.admin()?, "reader", "viewer").await?;
    let old = token_from(&guarded, root, "token new reader --expires 1h").await?;
    let expires = guarded.client(&old)?.who_am_i().await?.expires_at;
    let rotate = format!("token rotate {} --expires never", &old[..16]);
    let new = token_from(&guarded, root, &rotate).await?;
    ensure!(expires.is_some() && guarded.client(&old)?.who_am_i().await?.expires_at == expires);
    ensure!(guarded.client(&new)?.who_am_i().await?.expires_at.is_none());
    ensure_contains(
        &guarded.expect_exit(root, 1, &words(&rotate)).await?,
        "already been replaced",
    )?;

    let mut service =
        wire::executions_client::ExecutionsClient::connect(guarded.server().url()).await?;
    let mut request = Request::new(wire::WatchRequest::default());
    request.metadata_mut().insert("authorization", format!("Bearer {new}").parse()?);
    let watch = service.watch(request).await?.into_inner();
    let rotate = format!("token rotate {} --overlap 2s", &new[..16]);
    token_from(&guarded, root, &rotate).await?;
    let ended = tokio::time::timeout(HEALTHY_TIMEOUT, watch.try_collect::<Vec<_>>()).await?;
    ensure_contains(ended.err().context("no error")?.message(), "expired")?;
    ensure_contains(&guarded.expect_exit(&new, 1, &["whoami"]).await?, "sojourn token rotate")?;
    ensure_contains(&guarded.expect_exit(&old[..50], 1, &["whoami"]).await?, "incomplete")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_and_page_tokens_of_one_workspace_find_nothing_in_another() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let ann = customer("ann");
    let acme = guarded.admin()?.with_workspace("acme");
    let outsider = guarded.token("default", "admin").await?;
    let other = guarded.client(&outsider)?;
    publish(&acme, ORDER_JOURNEY).await?;
    publish(&other, ORDER_JOURNEY).await?;
    for name in ["ann", "bob", "cat"] {
        send(&acme, signal("o.placed", &customer(name), "placed")).await?;
    }
    let id = execution(&acme, &ann, "order").await?.id;
    let task = until("a task exists", HEALTHY_TIMEOUT, async || {
        Ok(acme.tasks("", "", 10).await?.tasks.pop())
    })
    .await?
    .id;

    let by_id = ExecutionRef::Id(id.clone());
    let command = Command::new("eve", "curious");
    let timeline = Box::pin(other.timeline(by_id.clone(), Read::default())).next().await;
    for (what, error) in [
        ("get", other.get(&by_id, Read::default()).await.err()),
        ("why", other.why(&by_id, Read::default()).await.err()),
        ("timeline", timeline.context("no result")?.err()),
        ("hold", other.hold(&by_id, &command).await.err()),
        ("claim", other.claim_task(&task, "eve", &command).await.err()),
        ("receipt", other.receipt(&ann, "story", "placed").await.err()),
    ] {
        ensure!(error.as_ref().map(Error::code) == Some(Code::NotFound), "{what}: {error:?}");
    }
    ensure!(other.tasks("", "", 10).await?.tasks.is_empty());

    let channel =
        tonic::transport::Endpoint::from_shared(guarded.server().url())?.connect().await?;
    let with = |token: &str| {
        let header: tonic::metadata::AsciiMetadataValue = format!("Bearer {token}").parse()?;
        anyhow::Ok(move |mut request: Request<()>| {
            request.metadata_mut().insert("authorization", header.clone());
            Ok::<_, tonic::Status>(request)
        })
    };
    let executions = wire::executions_client::ExecutionsClient::with_interceptor;
    let mut request = wire::ListExecutionsRequest {
        workspace: "acme".into(),
        page_size: 1,
        ..Default::default()
    };
    let first = executions(channel.clone(), with(&guarded.root)?).list(request.clone()).await?;
    request.page_token = first.into_inner().next_page_token;
    request.workspace = String::new();
    ensure!(!request.page_token.is_empty());
    let next = executions(channel.clone(), with(&outsider)?).list(request).await;
    ensure_contains(next.err().context("the page token was accepted")?.message(), "page_token")?;

    let workers = wire::workers_client::WorkersClient::with_interceptor;
    let mut take = wire::TakeCallsRequest { names: vec!["score".into()], ..Default::default() };
    let mut foreign = workers(channel.clone(), with(&outsider)?);
    ensure!(foreign.take(take.clone()).await?.into_inner().calls.is_empty());
    take.workspace = "acme".into();
    take.wait_ms = 4_000;
    let taken = workers(channel, with(&guarded.root)?).take(take).await?;
    let result = wire::CallResult {
        id: taken.into_inner().calls.pop().context("no call")?.id,
        what: Some(wire::call_result::What::Done(Default::default())),
    };
    let settle = wire::SettleCallRequest { result: Some(result), ..Default::default() };
    ensure!(!foreign.settle(settle).await?.into_inner().accepted);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn previewing_a_template_for_a_customer_needs_permission_to_read_customers() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let developer = guarded.token("default", "developer").await?;
    let mut service =
        wire::templates_client::TemplatesClient::connect(guarded.server().url()).await?;
    for (execution, denied) in [("", false), ("any", true)] {
        let mut request = Request::new(wire::PreviewTemplateRequest {
            text: "Subject: Hello\n\nHello".into(),
            execution: execution.into(),
            ..Default::default()
        });
        let header = format!("Bearer {developer}").parse()?;
        request.metadata_mut().insert("authorization", header);
        match service.preview(request).await {
            Ok(_) => ensure!(!denied),
            Err(status) => {
                ensure!(denied && status.message().contains("executions.read"), "{status}")
            }
        }
    }
    Ok(())
}
