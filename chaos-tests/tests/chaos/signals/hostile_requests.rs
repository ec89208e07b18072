//! Invalid requests other than signals: execution references, page tokens and commands.

use crate::signals::hostile_cases::identifier;
use crate::signals::hostile_signals::{start_with_customer, violation};
use crate::support::{customer, ensure_healthy, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::invariants::latest;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Read;
use sojourn_client::wire as v1;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_references_page_tokens_and_commands_are_rejected_with_the_field_name() -> Result<()>
{
    let (mut server, client, channel) = start_with_customer().await?;
    let mut executions = v1::executions_client::ExecutionsClient::new(channel);
    for n in 0..5 {
        send(&client, signal("h.start", &customer(&format!("c{n}")), "start")).await?;
        send(&client, signal("h.nothing", &customer("good"), &format!("n{n}"))).await?;
    }

    let list = v1::ListExecutionsRequest { page_size: 2, ..v1::ListExecutionsRequest::default() };
    let token = executions.list(list.clone()).await?.into_inner().next_page_token;
    ensure!(!token.is_empty(), "there is a next page");
    for (name, request) in [
        (
            "a token of other filters",
            v1::ListExecutionsRequest {
                journey: "steps".into(),
                page_token: token.clone(),
                ..list.clone()
            },
        ),
        (
            "a token that is none",
            v1::ListExecutionsRequest { page_token: "\u{1f600}".into(), ..list.clone() },
        ),
        (
            "a token with a changed letter",
            v1::ListExecutionsRequest { page_token: format!("B{}", &token[1..]), ..list.clone() },
        ),
    ] {
        let status = executions.list(request).await.err().context(name)?;
        violation(&status, "page_token").context(name)?;
    }

    let page = |who: &str, token: &str| v1::TimelineRequest {
        execution: Some(v1::ExecutionRef {
            customer: Some(identifier("id", who)),
            journey: "steps".into(),
            ..v1::ExecutionRef::default()
        }),
        page_size: 2,
        page_token: token.into(),
        ..v1::TimelineRequest::default()
    };
    let own = executions.timeline(page("good", "")).await?.into_inner().next_page_token;
    ensure!(!own.is_empty() && own != token);
    let next = executions.timeline(page("good", &own)).await?.into_inner();
    ensure!(next.entries.len() == 2, "its own token works: {next:?}");
    for (name, request) in [
        ("the token of another's timeline", page("c1", &own)),
        ("the token of a list", page("good", &token)),
        ("no token", page("good", "1.x")),
    ] {
        let status = executions.timeline(request).await.err().context(name)?;
        violation(&status, "page_token").context(name)?;
    }

    let too_many = v1::ListExecutionsRequest { page_size: 1_001, ..list };
    violation(&executions.list(too_many).await.err().context("1,001")?, "page_size")?;

    for id in ["", "x", "0123-4567-1", &"f".repeat(100_000), "../../etc/passwd"] {
        let request = v1::GetExecutionRequest {
            execution: Some(v1::ExecutionRef { id: id.into(), ..v1::ExecutionRef::default() }),
            options: None,
        };
        let status = executions.get(request).await.err().context("an invalid ID")?;
        violation(&status, "execution")?;
    }

    // This ID is well formed, but no execution has it.
    let unknown = sojourn_client::ExecutionRef::Id(format!("{:016x}-{:016x}-1", 1, 2));
    let error = client.get(&unknown, Read::default()).await.err().context("an unknown id")?;
    ensure!(error.is_not_found(), "{error:?}");

    let command = v1::CommandRequest {
        execution: page("good", "").execution,
        id: "c".into(),
        actor: "ann".into(),
        reason: "because".into(),
        expected_visit: None,
    };
    for (field, request) in [
        ("id", v1::CommandRequest { id: String::new(), ..command.clone() }),
        ("actor", v1::CommandRequest { actor: "a".repeat(5_000), ..command.clone() }),
        ("reason", v1::CommandRequest { reason: String::new(), ..command.clone() }),
        ("execution", v1::CommandRequest { execution: None, ..command.clone() }),
    ] {
        let status = executions.hold(request).await.err().context(field)?;
        violation(&status, field)?;
    }
    let nowhere =
        v1::OverrideRequest { command: Some(command), to: String::new(), run_actions: false };
    violation(&executions.r#override(nowhere).await.err().context("nowhere")?, "to")?;

    let found = client.get(&latest(&customer("good"), "steps"), Read::default()).await?;
    ensure!(found.execution.is_some_and(|e| e.stage == "one" && e.visit == 1));
    ensure_healthy(&mut server).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_http_port_accepts_calls_and_the_peer_port_identifies_itself() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let addresses = server.addresses();
    let list = |port| -> Result<_> {
        let url = format!("http://{port}");
        Ok(server.cli(["journey", "list", "--server", &url])?.output()?)
    };
    let over_http = list(addresses.http)?;
    ensure!(over_http.status.success(), "{over_http:?}");
    let peer = list(addresses.peer)?;
    let error = String::from_utf8_lossy(&peer.stderr).into_owned();
    ensure!(error.contains("does not know this call") && error.contains("--listen"), "{error}");
    Ok(())
}
