//! Data that only an earlier release writes, recorded for the tests that read it.
//!
//! Each test starts with the steps that made its folder in `fixtures/0.6.0/older-levels`. They ran
//! on 0.6.0, which stays at the level of an earlier release's folder if it opens one. To record one
//! again, run its test with `SOJOURN_KEEP=older-levels` and 0.6.0 in `SOJOURN_BIN`.

use super::fixtures::{fixtures_dir, pack, unpack};
use anyhow::{Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_journey::feature::OLDEST_LEVEL;
use std::fs;
use std::path::{Path, PathBuf};

const FOLDER: &str = "older-levels";
/// The file in an archive that holds what its test must remember, such as a hook's URL.
const NOTES_FILE: &str = "notes.json";
/// When a server with [`Setup::with_faults`] is recorded, so that its timers are still ahead.
const RECORDED_AT: &str = "2060-01-10T12:00:00Z";
/// When such a recording is opened.
const OPENED_AT: &str = "2060-01-10T12:30:00Z";

/// Whether the test should record its folder instead of checking it.
pub fn is_wanted() -> bool {
    std::env::var("SOJOURN_KEEP").is_ok_and(|name| name == FOLDER)
}

/// Starts a recording, on the folder of `release`.
pub async fn start(release: &str, setup: Setup) -> Result<Server> {
    let archive = fixtures_dir().join(release).join("data.tar.gz");
    let mut server = unpacked(&archive, setup, RECORDED_AT)?;
    server.restart().await?;

    let status = server.commands().json(&["cluster", "status"]).await?;
    let is_old = status["feature_level"].as_u64() < Some(OLDEST_LEVEL.into());
    ensure!(is_old, "this binary has raised the level; set SOJOURN_BIN to 0.6.0");
    Ok(server)
}

/// Starts a recording on an empty folder, which is at the level of 0.6.0.
pub async fn start_empty(setup: Setup) -> Result<Server> {
    let mut server = Server::new(setup)?;
    set_clock(&server, RECORDED_AT)?;
    server.restart().await?;

    let status = server.commands().json(&["cluster", "status"]).await?;
    ensure!(status["feature_level"] == OLDEST_LEVEL, "set SOJOURN_BIN to 0.6.0");
    Ok(server)
}

pub async fn save(name: &str, mut server: Server, notes: Value) -> Result<()> {
    server.stop().await?;
    fs::write(server.data().join(NOTES_FILE), notes.to_string())?;
    pack(&server.data(), &archive(name))
}

/// Starts this version on a recording, and returns it with the notes.
pub async fn open(name: &str, setup: Setup) -> Result<(Server, Value)> {
    let mut server = unpacked(&archive(name), setup, OPENED_AT)?;
    fs::remove_file(server.data().join(NOTES_FILE))?;
    server.restart().await?;
    Ok((server, notes(name)?))
}

pub fn notes(name: &str) -> Result<Value> {
    let folder = tempfile::tempdir()?;
    unpack(&archive(name), folder.path())?;
    Ok(serde_json::from_slice(&fs::read(folder.path().join(NOTES_FILE))?)?)
}

/// A recorded URL, with the address that the server has now.
pub fn current_url(server: &Server, recorded: &str) -> String {
    let path = recorded.splitn(4, '/').last().unwrap_or_default();
    format!("http://{}/{path}", server.http_address())
}

fn archive(name: &str) -> PathBuf {
    fixtures_dir().join("0.6.0").join(FOLDER).join(format!("{name}.tar.gz"))
}

fn unpacked(archive: &Path, setup: Setup, time: &str) -> Result<Server> {
    let server = Server::new(setup)?;
    unpack(archive, &server.data())?;
    set_clock(&server, time)?;
    Ok(server)
}

fn set_clock(server: &Server, time: &str) -> Result<()> {
    let Ok(faults) = server.faults() else { return Ok(()) };
    faults.skip_to(time.parse::<jiff::Timestamp>()?.as_microsecond())
}
