//! What a merge carries over: executions with their IDs, timers and tasks, receipts, messages in
//! flight and caps.

mod visits;

use crate::support::mailing::{Shop, eventually};
use crate::support::{ensure_contains, execution, publish, send, until_execution};
use anyhow::{Context, Result, ensure};
use futures::TryStreamExt;
use sojourn_chaos_tests::mail::Step;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::wire::{self, Status};
use sojourn_client::{Client, Command, ExecutionRef, Identifier, Read, Receipt, Signal};
use std::time::Duration;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Enables linking of CRM IDs, email addresses and visitor IDs, in that order of priority.
pub async fn link_identifiers(client: &Client) -> Result<()> {
    let settings = wire::IdentitySettings {
        names: ["crm", "email", "visitor"].map(str::to_owned).into(),
        ..Default::default()
    };
    client.put_identity(settings, "test").await?;
    Ok(())
}

/// Parses `name=value`.
pub fn parse_identifier(text: &str) -> Identifier {
    let (name, value) = text.split_once('=').unwrap_or_default();
    Identifier::new(name, value)
}

/// A signal with identifiers such as `visitor=v1 crm=7`.
pub fn signal(kind: &str, id: &str, identifiers: &str) -> Signal {
    let bare = Signal::with_id(kind, id).source("test");
    identifiers
        .split(' ')
        .map(parse_identifier)
        .fold(bare, |signal, i| signal.customer(&i.name, &i.value))
}

async fn send_with_identifiers(
    client: &Client,
    kind: &str,
    id: &str,
    identifiers: &str,
) -> Result<Receipt> {
    send(client, signal(kind, id, identifiers)).await
}

pub async fn execution_by_id(client: &Client, id: &str) -> Result<wire::Execution> {
    let found = client.get(&ExecutionRef::Id(id.into()), Read::default()).await?;
    found.execution.context("the response has no execution")
}

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.cart.opened }]
reentry: { mode: after_exit }
stages:
  - stage: open
    transitions:
      - { to: paid, on: shop.order.paid }
      - { to: large, when: shop.cart.total > 100 }
  - { stage: large, transitions: [{ to: paid, on: shop.order.paid }] }
  - { stage: paid, end: converted }
"#;

const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: web.seen }]
stages:
  - { stage: anonymous, transitions: [{ to: known, when: 'customer.plan == "gold"' }] }
  - stage: known
    enter: [{ task: { to: sales, title: "Call {{ customer.id }}", await: call } }]
    transitions: [{ to: called, when: 'action.call.status == "done"' }]
  - { stage: called, transitions: [{ to: over, after: 2s }] }
  - { stage: over, end: done }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn executions_keep_their_ids_and_continue_across_a_chain_of_merges() -> Result<()> {
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, WELCOME_JOURNEY).await?;
    // Linking is still off, so this signal is stored under its first identifier only.
    let first =
        send_with_identifiers(&client, "web.seen", "1", "visitor=v1 email=ada@example.com").await?;
    let id = first.parts[0].execution.clone();
    link_identifiers(&client).await?;
    let gold = serde_json::json!({ "plan": "gold" });
    send(&client, signal("crm.changed", "2", "email=ada@example.com").attributes(&gold)?).await?;
    send_with_identifiers(&client, "web.login", "3", "visitor=v1 email=ada@example.com").await?;
    ensure!(
        execution_by_id(&client, &id).await?.stage == "known",
        "the merge tries conditions again"
    );
    let reference = ExecutionRef::Id(id.clone());
    let hold = Command::new("ann", "check");
    client.hold(&reference, &hold).await?;
    send_with_identifiers(&client, "crm.changed", "4", "crm=7 email=ada@example.com").await?;

    // The state is rebuilt from history alone.
    server.kill()?;
    std::fs::remove_dir_all(server.data().join("checkpoints"))?;
    server.restart().await?;
    let again =
        send_with_identifiers(&client, "web.seen", "1", "visitor=v1 email=ada@example.com").await?;
    ensure!(again.duplicate && again.parts[0].execution == id, "{again:?}");
    let repeated = client.hold(&reference, &hold).await?;
    let held = repeated.execution.context("an execution")?;
    ensure!(repeated.duplicate && held.status() == Status::Held && held.id == id, "{held:?}");
    ensure!(held.customer.is_some_and(|key| key.name == "crm"));
    client.resume(&reference, &Command::new("ann", "checked")).await?;

    let tasks = cli.expect_exit(0, &["task", "list"]).await?;
    ensure_contains(&tasks, "Call v1")?;
    let task = format!("{id}.{}", held.owed[0].number);
    cli.expect_exit(0, &["task", "complete", &task]).await?;
    for identifier in ["visitor=v1", "email=ada@example.com", "crm=7"] {
        let is_over = |e: &wire::Execution| e.stage == "over";
        let ended =
            until_execution(&client, &parse_identifier(identifier), "welcome", "is over", is_over)
                .await?;
        ensure!(ended.id == id && ended.run == 1, "{ended:?}");
    }
    ensure!(execution_by_id(&client, &id).await?.stage == "over");
    visits::filters_follow_merges(&server).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn merging_two_executions_in_one_stage_keeps_the_older_with_the_newer_facts() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CART_JOURNEY).await?;
    link_identifiers(&client).await?;
    // The older run is on the surviving side in the first round, and on the merged side in the
    // second.
    for (older, later) in [("crm=1", "visitor=a"), ("visitor=b", "crm=2")] {
        let open = async |identifier: &str, id: &str, total: u32| {
            let data = serde_json::json!({ "total": total });
            let opened = signal("shop.cart.opened", id, identifier).data(&data)?;
            anyhow::Ok(send(&client, opened).await?.parts[0].execution.clone())
        };
        let continues = open(older, "1", 10).await?;
        let ends = open(later, "2", 50).await?;
        send_with_identifiers(&client, "web.login", "3", &format!("{older} {later}")).await?;
        let ended = execution_by_id(&client, &ends).await?;
        ensure!(ended.status() == Status::Stopped && ended.outcome() == "merged", "{ended:?}");
        let cart = execution(&client, &parse_identifier(later), "cart").await?;
        ensure!(cart.id == continues && cart.status() == Status::Active, "{cart:?}");
        ensure_contains(&format!("{:?}", cart.facts["shop.cart.total"].value), "50")?;

        let paid = send_with_identifiers(&client, "shop.order.paid", "4", later).await?;
        ensure!(paid.parts.len() == 1 && paid.parts[0].execution == continues, "{paid:?}");
        ensure!(execution(&client, &parse_identifier(older), "cart").await?.id == continues);
        let next = open(later, "5", 10).await?;
        ensure!(next != continues && next != ends, "an ID was used again: {next}");
        ensure!(execution_by_id(&client, &ends).await?.outcome() == "merged");
    }
    let report = server.commands().json(&["journey", "report", "cart"]).await?;
    let open = report["stages"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|stage| stage["stage"] == "open")
        .context("a stage")?;
    ensure!(open["here"] == 2, "{report}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unlinked_identifier_keeps_its_opt_out_and_never_reuses_an_id() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CART_JOURNEY).await?;
    link_identifiers(&client).await?;
    let opened =
        send_with_identifiers(&client, "shop.cart.opened", "1", "email=a@example.com visitor=v")
            .await?;
    let cart = opened.parts[0].execution.clone();
    send_with_identifiers(&client, "email.unsubscribed", "2", "crm=7 email=a@example.com").await?;
    let address = parse_identifier("email=a@example.com");
    let command = Command::new("ann", "reassigned");
    for _ in 0..2 {
        client.unlink(&address, &command).await?;
    }
    let separated = client.customer(&parse_identifier("visitor=v"), Read::default()).await?;
    ensure!(separated.identifiers[0].name == "email" && separated.runs.is_empty(), "{separated:?}");
    ensure!(separated.attributes.contains_key("unsubscribed"), "{separated:?}");
    ensure!(execution_by_id(&client, &cart).await?.customer.is_some_and(|key| key.name == "crm"));

    let both =
        send_with_identifiers(&client, "crm.changed", "3", "crm=7 email=a@example.com").await?;
    ensure_contains(&both.notes.join("\n"), "was unlinked")?;
    let reopened = send_with_identifiers(&client, "shop.cart.opened", "4", "visitor=v").await?;
    let own = reopened.parts[0].execution.clone();
    ensure!(own != cart);
    client.merge(&address, &parse_identifier("crm=7"), &Command::new("ann", "a mistake")).await?;
    ensure!(execution(&client, &parse_identifier("visitor=v"), "cart").await?.id == cart);
    ensure!(execution_by_id(&client, &own).await?.outcome() == "merged");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pipelined_signals_keep_their_order_through_merges() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    publish(&server.client()?, CART_JOURNEY).await?;
    link_identifiers(&server.client()?).await?;

    let identifier =
        |name: &str| wire::Identifier { name: name.into(), value: "ada@example.com".into() };
    let signals = (0..150).map(|number| {
        let linked = match number {
            20 => Some("email"),
            90 => Some("crm"),
            _ => None,
        };
        wire::Signal {
            id: number.to_string(),
            source: "test".into(),
            r#type: "shop.cart.opened".into(),
            identifiers: ["visitor"].into_iter().chain(linked).map(identifier).collect(),
            ..Default::default()
        }
    });

    let mut request = tonic::Request::new(wire::SendBatchRequest {
        signals: signals.collect(),
        ..Default::default()
    });
    request.set_timeout(WAIT_TIMEOUT);
    let mut plain = wire::signals_client::SignalsClient::connect(server.url()).await?;
    let mut decided = Vec::new();
    for item in plain.send_batch(request).await?.into_inner().results {
        let Some(wire::item_result::Result::Receipt(receipt)) = item.result else {
            anyhow::bail!("expected a receipt: {item:?}");
        };
        decided.push((receipt.at, receipt.customer.context("a customer")?.name));
    }

    ensure!(decided.is_sorted_by_key(|(at, _)| *at), "{decided:?}");
    let keys = [19, 20, 89, 90, 149].map(|number| decided[number].1.as_str());
    ensure!(keys == ["visitor", "email", "email", "crm", "crm"], "{keys:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn history_from_before_a_merge_expires_with_the_customer() -> Result<()> {
    let setup = Setup { shards: 1, ..Setup::default() };
    // Retention sees only customers whose eviction a checkpoint has written to disk.
    let setup = setup.many_checkpoints().env("SOJOURN_LIMITS__DEDUP_SECONDS", "1");
    let server = Server::start(setup.env("SOJOURN_RETENTION__ENDED", "3s")).await?;
    let client = server.client()?;
    publish(&client, CART_JOURNEY).await?;
    link_identifiers(&client).await?;

    let signals = async |identifier: &str| {
        let timeline =
            client.timeline(ExecutionRef::Customer(parse_identifier(identifier)), Read::default());
        let entries: Vec<_> = timeline.try_collect().await?;
        let causes = entries.into_iter().filter_map(|entry| entry.cause?.cause);
        anyhow::Ok(causes.filter(|cause| matches!(cause, Cause::Signal(_))).count())
    };
    let expired = async |identifier: &str| {
        let is_empty = async || Ok((signals(identifier).await? == 0).then_some(()));
        until("the history expires", WAIT_TIMEOUT, is_empty).await
    };

    send_with_identifiers(&client, "shop.cart.opened", "1", "visitor=stays").await?;
    send_with_identifiers(&client, "web.login", "2", "visitor=stays crm=1").await?;

    // These customers become idle after `visitor=stays`. Once their history has expired, retention
    // has had the chance to delete that visitor's too, which it must not do.
    for other in ["visitor=a", "visitor=b"] {
        send_with_identifiers(&client, "shop.cart.opened", "1", other).await?;
        send_with_identifiers(&client, "shop.order.paid", "2", other).await?;
        expired(other).await?;
    }
    ensure!(signals("crm=1").await? == 2);

    send_with_identifiers(&client, "shop.order.paid", "3", "crm=1").await?;
    expired("crm=1").await
}

const OFFER_JOURNEY: &str = r#"
journey: offer
entry: [{ on: shop.offer }]
reentry: { mode: concurrent }
stages:
  - stage: offered
    enter: [{ email: { to: "{{ customer.email }}", subject: "{{ signal.id }}", text: x } }]
    transitions: [{ to: over, after: 30d }]
  - { stage: over, end: over }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_merge_sends_nothing_twice_and_keeps_the_caps() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    let address = "email=ada@example.org";
    publish(client, OFFER_JOURNEY).await?;
    link_identifiers(client).await?;
    let policy = shop.server.scratch().join("contact.yaml");
    std::fs::write(&policy, "caps: [{ of: email, at_most: 2, within: 1d }]")?;
    shop.run(&["contact", "put", &policy.display().to_string()]).await?;
    let settled = async |id: &str| {
        let is_settled =
            async || Ok(execution_by_id(client, id).await?.owed.is_empty().then_some(()));
        until("the email is settled", WAIT_TIMEOUT, is_settled).await
    };
    let offer = async |id: &str, identifiers: &str| {
        let receipt = send_with_identifiers(client, "shop.offer", id, identifiers).await?;
        let started = receipt.parts.last().context("an execution")?;
        anyhow::Ok(started.execution.clone())
    };
    settled(&offer("before", address).await?).await?;

    // The relay has the second message, but has not accepted it yet.
    shop.relay.stall(Some(Step::End));
    let in_flight = offer("during", address).await?;
    eventually("the message is in transfer", || shop.relay.stalled() == 1).await?;
    let capped = offer("after", &format!("crm=7 {address}")).await?;
    settled(&capped).await?;
    shop.relay.stall(None);
    settled(&in_flight).await?;
    settled(&offer("later", "crm=7").await?).await?;
    let subjects = shop.subjects("ada@example.org");
    ensure!(subjects == ["before", "during"], "{subjects:?}");
    Ok(())
}
