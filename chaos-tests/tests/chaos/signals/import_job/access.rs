//! An import has its starter's permissions, and shows its rows only to those who may see them.

use super::{Api, MANY_ROWS, contact_list, customers, has_upload, refusal, set_quota};
use crate::access::people::{accept, invitation};
use crate::support::ensure_contains;
use crate::support::guarded::GuardedCluster;
use anyhow::{Result, ensure};
use sojourn_proto::v1::ImportJobState;

const IMPORTING: &[&str] = &["executions.read", "executions.act", "signals.send"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_stops_when_its_token_is_revoked() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let cli = guarded.cluster.commands().with_token(guarded.root.clone());
    let root = Api::new(guarded.server(), &guarded.root)?;
    let token = guarded.token_with("default", IMPORTING).await?;
    let starter = Api::new(guarded.server(), &token)?;
    set_quota(&cli, "1").await?;
    let id = starter.upload(customers(), &contact_list(MANY_ROWS)).await?;
    starter.start_until_held(&id).await?;

    cli.expect_exit(0, &["token", "revoke", &token[..16]]).await?;
    set_quota(&cli, "0").await?;
    let job = root.until_state(&id, ImportJobState::Failed).await?;
    ensure!(
        job.error.as_ref().is_some_and(|error| error.cause == "invalid_credentials"),
        "{job:?}"
    );
    ensure!(job.actor.starts_with("custom-"), "{job:?}");
    ensure!(root.customer_count().await? < MANY_ROWS);
    ensure!(!has_upload(guarded.server(), &id));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_import_stops_when_its_starter_loses_a_permission() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let cli = guarded.cluster.commands().with_token(guarded.root.clone());
    let invited =
        guarded.admin()?.invite(invitation("default", "ada@example.org", "admin")).await?;
    let ada = Api::new(guarded.server(), &accept(&guarded, &invited.link).await?)?;
    set_quota(&cli, "1").await?;
    let id = ada.upload(customers(), &contact_list(MANY_ROWS)).await?;
    ada.start_until_held(&id).await?;

    cli.expect_exit(0, &["user", "grant", "ada@example.org", "--profile", "viewer"]).await?;
    set_quota(&cli, "0").await?;
    let stopped = ada.until_state(&id, ImportJobState::Failed).await?;
    ensure_contains(&stopped.error.unwrap_or_default().message, "lacks the permission")?;
    ensure!(ada.customer_count().await? < MANY_ROWS);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_its_creator_continues_an_import_and_its_rows_are_a_download() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let server = guarded.server();
    let creator = Api::new(server, &guarded.token_with("default", IMPORTING).await?)?;
    let colleague = Api::new(server, &guarded.token_with("default", IMPORTING).await?)?;
    let viewer = Api::new(server, &guarded.token_with("default", &["executions.read"]).await?)?;
    let sender = Api::new(server, &guarded.token("default", "sender").await?)?;
    ensure_contains(&refusal(sender.create(customers()).await), "lacks the permission")?;
    let id = creator.upload(customers(), "email,plan\nann@example.org,pro\n,gold\n").await?;
    creator.review(&id).await?;

    ensure_contains(&refusal(colleague.start(&id).await), "created this import")?;
    ensure_contains(&refusal(viewer.cancel(&id).await), "executions.act")?;
    ensure_contains(&refusal(sender.get(&id).await), "executions.read")?;
    ensure_contains(&refusal(sender.rejected_file(&id).await), "executions.read")?;
    ensure!(sender.list().await?.imports.is_empty() && viewer.list().await?.imports.len() == 1);
    ensure_contains(&viewer.rejected_file(&id).await?, "gold")?;

    let restrict = ["customer", "downloads", "restrict"];
    guarded.expect_exit(&guarded.root, 0, &restrict).await?;
    ensure_contains(&refusal(viewer.rejected_file(&id).await), "customers.download")?;
    let seen = viewer.get(&id).await?;
    ensure!(seen.summary.is_some() && seen.options.is_none() && !seen.has_rows, "{seen:?}");
    ensure_contains(&creator.rejected_file(&id).await?, "gold")?;

    ensure!(colleague.cancel(&id).await?.state() == ImportJobState::Cancelled);
    Ok(())
}
