//! Restores as operators meet them: after a rehearsal, and onto a new volume.

use crate::support::{customer, execution, publish, says, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restored;

async fn backup(server: &Server, place: &str) -> Result<Value> {
    let args = ["backup", "now", "--to", place];
    server.commands().json(&args).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rehearsal_is_not_taken_for_production() -> Result<()> {
    let production = Server::start(Setup::default()).await?;
    let (client, cli) = (production.client()?, production.commands());
    let place = production.scratch().join("backups").display().to_string();
    publish(&client, JOURNEY).await?;
    backup(&production, &place).await?;
    let (drill, _) = restored(&place, Setup::default()).await?;
    drill.client()?.cluster_begin_restored("test").await?;
    send(&client, signal("l.tick", &customer("ann"), "1")).await?;
    let real = backup(&production, &place).await?;
    let rehearsed = backup(&drill, &place).await?;
    let [real_id, drill_id] = [&real, &rehearsed].map(|made| made["cluster"].as_str());
    let (real_id, drill_id) = real_id.zip(drill_id).context("cluster IDs")?;

    let mut new = Server::new(Setup::default())?;
    let data = new.data().display().to_string();
    let restore = ["restore", &place, "--data", &data];
    let question = cli.ends(2, &restore).await?;
    for words in ["--cluster", real_id, drill_id, "was restored from backup"] {
        says(&question, words)?;
    }
    let with = |flags: &[&'static str]| [&restore[..], flags].concat();
    says(&cli.ends(2, &with(&["--cluster", "other"])).await?, real_id)?;
    let check = ["backup", "check", "--from", &place, "--cluster", real_id];
    ensure!(cli.json(&check).await?["id"] == real["id"]);

    let chosen = [&restore[..], &["--cluster", &real_id[..8]]].concat();
    cli.ends(0, &chosen).await?;
    new.launch()?;
    new.listening().await?;
    ensure!(
        execution(&new.client()?, &customer("ann"), "load")
            .await?
            .stage
            == "here"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_ext4_volume_counts_as_empty() -> Result<()> {
    let mut server = Server::new(Setup::default())?;
    std::fs::create_dir_all(server.data().join("lost+found"))?;
    server.launch()?;
    server.listening().await?;
    server.ready().await?;
    let place = server.scratch().join("backups").display().to_string();
    backup(&server, &place).await?;

    let volume = server.scratch().join("volume");
    std::fs::create_dir_all(volume.join("lost+found"))?;
    let restore = ["restore", &place, "--data", &volume.display().to_string()];
    server.commands().ends(0, &restore).await?;
    ensure!(volume.join("FORMAT").exists() && volume.join("lost+found").exists());
    Ok(())
}
