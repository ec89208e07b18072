//! A live journey that this build cannot compile, such as one that a later version has published.

use super::support::*;
use sojourn_client::Outcome;
use sojourn_cluster::{GroupId, Host, HostConfig, Role};
use sojourn_engine::catalog::{Catalog, CatalogMachine};
use sojourn_engine::history::Store;
use sojourn_proto::stored::{PublishVersion, catalog_change::Change};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const WELCOME: &str = "journey: welcome
entry: [{ on: web.signup }]
stages: [{ stage: waiting, transitions: [{ to: done, on: web.login }] }, { stage: done, end: done }]
";

/// Publishes `text` as the journey `welcome` in the catalog of a stopped node, without compiling
/// it.
async fn publish_unchecked(dir: &Path, text: String) {
    let history = Store::open(&dir.join("history")).expect("history opens");
    let machine = Arc::new(CatalogMachine::new(Arc::new(history)));
    let host = Host::open(HostConfig { dir: dir.to_owned(), node: 1, ..HostConfig::default() })
        .await
        .expect("the log opens");
    let group =
        host.join_group(GroupId::CATALOG, machine.clone(), 0).await.expect("the catalog opens");
    let mut role = group.role();
    let owned = role.wait_for(|role| matches!(role, Role::Owner { .. }));
    drop(owned.await.expect("the only node owns the catalog"));
    let publish = Change::Publish(PublishVersion {
        workspace: "default".into(),
        journey: "welcome".into(),
        version: 1,
        text,
        ..Default::default()
    });
    let catalog = Catalog::new(machine, group, "");
    let changed = catalog.change_cluster("test", WAIT_TIMEOUT, |_| Ok(Some(publish)));
    changed.await.expect("the catalog is changed");
    host.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_are_not_dropped_while_a_live_journey_cannot_be_compiled() {
    let folder = tempfile::tempdir().expect("a folder");
    Server::expect_start(folder.path(), NO_CHECKPOINTS).await.stop();
    // The stores are closed only when the tasks of their runtime are gone.
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let dir = folder.path().to_owned();
    let text = format!("{WELCOME}later_key: true\n");
    let published =
        tokio::task::spawn_blocking(move || runtime.block_on(publish_unchecked(&dir, text)));
    published.await.expect("it is published");
    let server = Server::expect_start(folder.path(), NO_CHECKPOINTS).await;
    let client = &server.client;

    let impatient = client.with_deadline(Duration::from_secs(3));
    let outcome = impatient.send(signal("web.signup", "ada", 0)).await;
    let (Err(error) | Ok(Outcome::Refused(error))) = outcome else {
        panic!("expected a refusal: {outcome:?}");
    };
    assert!(error.is_retryable(), "{error}");
    assert!(error.message().contains("journey welcome"), "{error}");
    let status = client.cluster_status().await.expect("a status");
    let mut problems = status.problems.iter();
    assert!(problems.any(|problem| problem.text.contains("journey welcome")), "{status:?}");

    // Once a readable version is live, the same signal has its effect.
    client.publish(WELCOME, "test").await.expect("publishes");
    let outcome = client.send(signal("web.signup", "ada", 0)).await;
    let Ok(Outcome::Done(receipt)) = outcome else {
        panic!("expected a receipt: {outcome:?}");
    };
    assert_eq!(receipt.word(), "started");
}
