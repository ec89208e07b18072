//! Restoring to the end of the shipped log.

mod histories;
mod total_loss;

use super::bucket;
use crate::privacy::erasure::erase;
use crate::support::{customer, disk_search, ensure_contains, now, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::cli;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{STOP_TIMEOUT, Server, Setup};
use sojourn_chaos_tests::restore::restore_server_with;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Read, SecretScope};
use std::path::{Path, PathBuf};

/// How many customers a group has. They are spread over the shards.
const GROUP_SIZE: usize = 6;

/// A backup location, and the nodes that ship their log to it.
struct Location {
    _folder: tempfile::TempDir,
    place: String,
}

impl Location {
    fn new() -> Result<Location> {
        let folder = tempfile::tempdir()?;
        let place = folder.path().join("backups").display().to_string();
        Ok(Location { _folder: folder, place })
    }

    fn setup(&self) -> Setup {
        shipping_setup(&self.place)
    }

    /// Restores with these flags. Returns the groups that are there, and the command's output.
    async fn restored_groups(&self, flags: &[&str], groups: &[&str]) -> Result<(String, Value)> {
        let (server, summary) = restore_server_with(&self.place, flags, Setup::default()).await?;
        Ok((present_groups(&server, groups).await?, summary))
    }

    /// The shipped objects that follow the newest backup, oldest first.
    fn newest_objects(&self) -> Result<Vec<PathBuf>> {
        let place = Path::new(&self.place);
        let mut backups = sorted_files(place)?;
        backups.retain(|folder| folder.join("manifest.json").exists());
        let newest = backups.last().and_then(|folder| folder.file_name()).context("no backup")?;

        let mut objects = Vec::new();
        for cluster in sorted_files(&place.join("log"))? {
            for folder in sorted_files(&cluster)? {
                if folder.file_name() >= Some(newest) {
                    objects.extend(sorted_files(&folder)?);
                }
            }
        }
        objects.retain(|file| file.extension().is_some_and(|extension| extension == "log"));
        Ok(objects)
    }
}

fn shipping_setup(place: &str) -> Setup {
    Setup::default().env("SOJOURN_BACKUP__TO", place).env("SOJOURN_BACKUP__SHIP_EVERY_SECONDS", "1")
}

/// Starts a node with a journey, and returns it with the ID of its first backup.
async fn start_with_backup(setup: Setup) -> Result<(Server, String)> {
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let first = until("the first backup is made", HEALTHY_TIMEOUT, async || {
        Ok(client.cluster_status().await?.last_backup)
    })
    .await?;
    publish(&client, JOURNEY).await?;
    Ok((server, first.id))
}

fn sorted_files(folder: &Path) -> Result<Vec<PathBuf>> {
    let files = std::fs::read_dir(folder)?.map(|entry| anyhow::Ok(entry?.path()));
    let mut files = files.collect::<Result<Vec<_>>>()?;
    files.sort();
    Ok(files)
}

async fn protected_up_to(client: &Client) -> Result<i64> {
    let state = client.cluster_status().await?.continuous_backup;
    Ok(state.map_or(0, |state| state.protected_up_to))
}

/// Waits until everything that has been acknowledged so far is protected.
async fn wait_until_protected(client: &Client) -> Result<()> {
    let since = now();
    until("the log is shipped", HEALTHY_TIMEOUT, async || {
        Ok((protected_up_to(client).await? > since).then_some(()))
    })
    .await
}

/// Creates a group of customers, and waits until they are protected.
async fn add_group(server: &Server, group: &str) -> Result<()> {
    let client = server.client()?;
    for number in 0..GROUP_SIZE {
        send(&client, signal("l.tick", &customer(&format!("{group}-{number}")), "1")).await?;
    }
    wait_until_protected(&client).await
}

/// Names the groups of which a server has any customers. An incomplete one has a question mark.
async fn present_groups(server: &Server, groups: &[&str]) -> Result<String> {
    let client = server.client()?;
    let mut present = Vec::new();
    for group in groups {
        let mut found = 0;
        for number in 0..GROUP_SIZE {
            match client.customer(&customer(&format!("{group}-{number}")), Read::default()).await {
                Ok(_) => found += 1,
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error.into()),
            }
        }
        match found {
            0 => {}
            GROUP_SIZE => present.push((*group).to_owned()),
            _ => present.push(format!("{group}?")),
        }
    }
    Ok(present.join(" "))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_replays_the_log_unless_it_is_given_a_backup() -> Result<()> {
    const GROUPS: &[&str] = &["early", "late"];
    let location = Location::new()?;
    let place = location.place.as_str();
    let (mut server, first) = start_with_backup(location.setup()).await?;
    let cli = server.commands();
    add_group(&server, "early").await?;
    let second = cli.json(&["backup", "now", "--to", place]).await?;
    let second = second["id"].as_str().context("the backup's ID")?;
    add_group(&server, "late").await?;
    server.terminate()?;
    server.wait_for_exit(STOP_TIMEOUT).await?;

    let (found, summary) = location.restored_groups(&[], GROUPS).await?;
    ensure!(found == "early late" && summary["lacks"][0].is_null(), "{found}: {summary}");
    let (found, summary) = location.restored_groups(&["--at", second], GROUPS).await?;
    ensure!(found == "early" && summary["log"].is_null(), "{found}: {summary}");
    let check = ["backup", "check", "--from", place];
    ensure_contains(&cli.expect_exit(0, &check).await?, "its log is intact up to")?;

    let manifest = Path::new(place).join(second).join("manifest.json");
    let intact = std::fs::read(&manifest)?;
    std::fs::write(&manifest, "damaged")?;
    let data = server.scratch().join("new").display().to_string();
    let restore = ["restore", place, "--data", &data];
    ensure_contains(&cli.expect_exit(5, &restore).await?, &format!("--at {first} --replay-log"))?;
    let (found, _) = location.restored_groups(&["--at", &first, "--replay-log"], GROUPS).await?;
    assert_eq!(found, "early late");
    std::fs::write(&manifest, intact)?;

    let objects = location.newest_objects()?;
    std::fs::write(&objects[0], "damaged")?;
    let name = objects[0].file_name().context("a name")?.to_string_lossy();
    ensure_contains(&cli.expect_exit(5, &check).await?, &name)?;
    ensure_contains(&cli.expect_exit(3, &restore).await?, &name)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_restore_keeps_later_definitions_and_names_the_secrets_key() -> Result<()> {
    let location = Location::new()?;
    let (mut server, _) = start_with_backup(location.setup()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let key = client.create_secrets_key("test").await?;
    client.set_secret(SecretScope::Workspace, "stripe", "sk_test", "test").await?;
    let key_id = client.rekey_secrets("test").await?.key_id;
    cli.expect_exit(0, &["endpoint", "put", "shop", "--url", "http://127.0.0.1:9/"]).await?;
    wait_until_protected(&client).await?;
    server.kill()?;

    let mut restored = Server::new(Setup::default())?;
    let data = restored.data().display().to_string();
    let screen = cli.expect_exit(0, &["restore", &location.place, "--data", &data]).await?;
    ensure_contains(&screen, &format!("need the secrets key {key_id},"))?;
    ensure!(!screen.contains("--review-changes") && !screen.contains("set back"), "{screen}");

    restored.launch()?;
    restored.wait_until_listening().await?;
    let cli = restored.commands();
    let status = cli.expect_exit(1, &["cluster", "status"]).await?;
    ensure!(!status.contains("--review-changes"), "{status}");
    ensure_contains(&status, "cannot use stored secrets")?;
    ensure_contains(&cli.expect_exit(0, &["endpoint", "list"]).await?, "shop")?;

    // Follow the advice.
    std::fs::copy(key, restored.data().join("secrets.key"))?;
    until("the node has the key", HEALTHY_TIMEOUT, async || {
        let status = cli.expect_exit(1, &["cluster", "status"]).await?;
        Ok((!status.contains("stored secrets")).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_encrypted_log_is_restored_from_a_bucket() -> Result<()> {
    const PLACE: &str = "s3://ours/shop";
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("http://{}", listener.local_addr()?);
    let store = axum::Router::new().fallback(bucket::serve).with_state(bucket::Objects::default());
    tokio::spawn(async { axum::serve(listener, store).await });

    let mut restored = Server::new(Setup::default())?;
    let key = restored.scratch().join("backup.key").display().to_string();
    restored.commands().expect_exit(0, &["backup", "keygen", &key]).await?;
    let variables = [
        ("AWS_ACCESS_KEY_ID", "ann"),
        ("AWS_SECRET_ACCESS_KEY", "secret"),
        ("AWS_ENDPOINT_URL", endpoint.as_str()),
        ("AWS_METADATA_ENDPOINT", endpoint.as_str()),
        ("SOJOURN_BACKUP__KEY_FILE", key.as_str()),
    ];

    let setup = shipping_setup(PLACE);
    let setup = variables.iter().fold(setup, |setup, (name, value)| setup.env(name, value));
    let (mut lost, _) = start_with_backup(setup).await?;
    add_group(&lost, "late").await?;
    lost.kill()?;

    let data = restored.data().display().to_string();
    let mut restore = restored.cli(["--json", "restore", PLACE, "--data", &data])?;
    restore.env_clear().envs(variables);
    let summary = cli::json(&cli::output(restore).await?)?;
    ensure!(summary["log"].is_object() && summary["lacks"][0].is_null(), "{summary}");

    restored.launch()?;
    restored.wait_until_listening().await?;
    assert_eq!(present_groups(&restored, &["late"]).await?, "late");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_customer_who_was_erased_between_backups_is_in_no_restored_file() -> Result<()> {
    let location = Location::new()?;
    let (mut server, _) = start_with_backup(location.setup()).await?;
    let client = server.client()?;
    for name in ["quillfeather", "marrowgate"] {
        send(&client, signal("l.tick", &customer(name), "1")).await?;
    }
    wait_until_protected(&client).await?;
    erase(&server.commands(), "id=quillfeather").await?;
    wait_until_protected(&client).await?;
    server.kill()?;

    let data = server.scratch().join("new");
    let restore = ["restore", &location.place, "--data", &data.display().to_string()];
    server.commands().expect_exit(0, &restore).await?;
    let erased = disk_search::search(&data, &["quillfeather"], &[])?.places;
    let kept = disk_search::search(&data, &["marrowgate"], &[])?.places;
    ensure!(erased.is_empty() && !kept.is_empty(), "erased: {erased:?}, kept: {kept:?}");
    Ok(())
}
