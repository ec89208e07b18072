//! Everything in an encrypted backup location except its manifests needs the key.

use crate::customers::merges::signal;
use crate::privacy::erasure::{erase, until_receipt};
use crate::support::{ensure_contains, send};
use anyhow::{Result, ensure};
use flate2::read::GzDecoder;
use serde_json::json;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::path::Path;

/// The files in a location's directories, other than manifests, each with whether it is in the age
/// format.
fn files(place: &str) -> Result<Vec<(String, bool)>> {
    let mut found = Vec::new();
    for dir in std::fs::read_dir(place)? {
        for file in std::fs::read_dir(dir?.path())? {
            let path = file?.path();
            let name = path.strip_prefix(place)?.display().to_string();
            // A file that is being written has a # in its name.
            if !name.ends_with("manifest.json") && !name.contains('#') {
                let is_encrypted = std::fs::read(&path)?.starts_with(b"age-encryption.org/v1\n");
                found.push((name, is_encrypted));
            }
        }
    }
    Ok(found)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encrypted_backup_is_restored_only_with_its_key() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let [place, key, other, both, data] = ["backups", "key", "other", "both", "restored"]
        .map(|name| server.scratch().join(name).display().to_string());
    for name in ["ann", "bo", "cy", "di"] {
        let one = signal("shop.signup", name, &format!("email={name}@example.org"));
        send(&client, one.attributes(&json!({ "name": name }))?).await?;
    }
    cli.expect_exit(0, &["backup", "keygen", &key]).await?;
    cli.expect_exit(0, &["backup", "keygen", &other]).await?;
    ensure_contains(&cli.expect_exit(2, &["backup", "keygen", &key]).await?, "exists")?;

    let now = ["backup", "now", "--to", place.as_str()];
    let with = |key| [&now[..], &["--key-file", key]].concat();
    ensure_contains(&cli.expect_exit(2, &with(&both)).await?, "cannot read the key file")?;
    ensure!(!Path::new(&place).exists());
    erase(&cli, "email=ann@example.org").await?;
    let plain = cli.json(&now).await?;
    let plain = plain["id"].as_str().unwrap_or_default();
    cli.expect_exit(0, &["backup", "check", plain, "--to", &place, "--key-file", &key]).await?;
    let encrypted = cli.json(&with(&key)).await?;
    ensure!(encrypted["full"] == true && encrypted["encrypted_for"].is_string(), "{encrypted}");
    ensure_contains(&cli.expect_exit(2, &now).await?, "no key was given")?;
    ensure_contains(&cli.expect_exit(2, &with(&other)).await?, "does not have the matching key")?;
    let listed = cli.json(&["backup", "list", "--to", &place]).await?;
    ensure!(listed.as_array().is_some_and(|all| all.len() == 2), "{listed}");

    // The node has no key file, so it encrypts later erasures and opt-outs with the newest backup's
    // public key.
    let receipt = erase(&cli, "email=bo@example.org").await?;
    let is_recorded = |r: &serde_json::Value| r["backup_locations"][0]["recorded_at"].is_string();
    until_receipt(&cli, &receipt, is_recorded).await?;
    cli.expect_exit(0, &["customer", "unsubscribe", "email=cy@example.org"]).await?;
    let has_log = async || {
        let is_log =
            |(name, is_encrypted): &(String, bool)| name.starts_with("consent/") && *is_encrypted;
        Ok(files(&place)?.iter().any(is_log).then_some(()))
    };
    until("the consent log is encrypted", HEALTHY_TIMEOUT, has_log).await?;
    server.stop().await?;
    let found = files(&place)?;
    ensure!(found.iter().filter(|(name, _)| name.starts_with("erasures/")).count() == 2);
    let is_as_expected =
        |(name, is_encrypted): &(String, bool)| *is_encrypted != name.starts_with(plain);
    ensure!(found.iter().all(is_as_expected), "{found:?}");

    let restore = ["restore", place.as_str(), "--data", data.as_str()];
    for (flags, words) in [
        (&[][..], "no key was given"),
        (&["--key-file", other.as_str()][..], "does not have the matching key"),
        // Even the unencrypted backup needs the key. Bo's later erasure is encrypted, and restoring
        // without it would bring him back.
        (&["--at", plain][..], "is encrypted"),
    ] {
        ensure_contains(&cli.expect_exit(2, &[&restore[..], flags].concat()).await?, words)?;
        ensure!(!Path::new(&data).exists(), "{flags:?}");
    }

    // After a new key is added at the top of the key file, earlier backups can still be decrypted.
    std::fs::write(&both, [std::fs::read(&other)?, std::fs::read(&key)?].concat())?;
    let copy = Server::new(Setup::default())?;
    let into = copy.data().display().to_string();
    let summary = cli.json(&["restore", &place, "--data", &into, "--key-file", &both]).await?;
    ensure!(summary["consent_gaps"] == json!([]), "{summary}");
    let copy = started(copy).await?;
    let cli = copy.commands();
    cli.expect_exit(1, &["customer", "show", "email=bo@example.org"]).await?;
    ensure_contains(
        &cli.expect_exit(0, &["customer", "show", "email=di@example.org"]).await?,
        "di",
    )?;
    ensure_contains(&cli.expect_exit(0, &["suppression", "list"]).await?, "cy@example.org")
}

/// Release 0.3.0 made the key, a full backup with Ann, Bo and Cy, and an incremental one with Di.
/// It then erased Bo and unsubscribed Cy, so the location has every kind of encrypted file. One of
/// them spans two of age's chunks.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_an_earlier_release_encrypted_is_restored_with_its_key_file() -> Result<()> {
    let server = Server::new(Setup::default())?;
    let files = tempfile::tempdir()?;
    let fixture =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/0.3.0/encrypted-backup.tar.gz");
    tar::Archive::new(GzDecoder::new(std::fs::File::open(fixture)?)).unpack(&files)?;
    let [place, key] =
        ["backups", "backup.key"].map(|name| files.path().join(name).display().to_string());
    let cli = server.commands();
    let data = server.data().display().to_string();
    let restore = ["restore", &place, "--data", &data, "--key-file", &key];
    ensure_contains(&cli.expect_exit(2, &restore[..4]).await?, "no key was given")?;
    let summary = cli.json(&restore).await?;
    ensure!(summary["consent_gaps"] == json!([]), "{summary}");
    ensure!(summary["feature_level"] == sojourn_journey::feature::OLDEST_LEVEL, "{summary}");

    let server = started(server).await?;
    let cli = server.commands();
    for (name, code) in [("ann", 0), ("bo", 1), ("cy", 0), ("di", 0)] {
        let customer = format!("email={name}@example.org");
        cli.expect_exit(code, &["customer", "show", &customer]).await?;
    }
    let suppressed = cli.expect_exit(0, &["suppression", "list"]).await?;
    ensure_contains(&suppressed, "cy@example.org")
}

async fn started(mut server: Server) -> Result<Server> {
    server.launch()?;
    server.wait_until_listening().await?;
    Ok(server)
}
