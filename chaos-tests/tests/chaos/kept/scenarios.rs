//! Everything that a feature level added to the stored formats opens in later releases. `level_N/` has a scenario that
//! stores it, and a release keeps the data directory, backup, `--json` output and metric names in `kept/RELEASE/level-N`.

use super::steps::{Runner, TIMEOUT};
use super::{folder, pack};
use anyhow::{Context, Result, ensure};
use flate2::read::GzDecoder;
use serde_json::{Value, json};
use sojourn_chaos_tests::cli;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restored;
use sojourn_engine::backup::{hash_text, import};
use sojourn_engine::catalog::CatalogDecoder;
use sojourn_journey::feature::NEWEST_LEVEL;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PASSWORD: &str = "violet-harbour-lantern-42";

/// Fields that must remain, but whose values change over time or after a restore.
const VOLATILE: [&str; 12] = [
    "broadcast list/note",
    "broadcast list/state",
    "stream list/lag_ms",
    "stream list/last_gap",
    "workspace show acme/resets_at",
    "dashboard list/schedule/deliveries",
    "dashboard list/schedule/last_at",
    "dashboard list/schedule/next_at",
    "customer erasures/completed_at",
    "customer erasures/nodes/purged_at",
    "customer erasures/state",
    "customer erasures/todo",
];

/// The settings of a scenario's servers, whose key for stored secrets is written to `scratch`.
fn setup(scratch: &Path) -> Result<Setup> {
    let key = scratch.join("secrets.key");
    fs::write(&key, "A".repeat(43) + "=")?;
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
    Ok(Setup::default()
        .env("SOJOURN_SECRETS__KEY_FILE", &key.display().to_string())
        .env("SOJOURN_CLUSTER__NAME", "kept")
        // Audit rows must outlive the record.
        .env("SOJOURN_AUDIT__KEEP_DAYS", "36500"))
}

/// Appends the items that lists have gained since level 8 to a query's recorded answer.
fn add_later_items(query: &str, answer: &mut Value) {
    if query.ends_with("alert settings")
        && let Some(Value::Array(rules)) = answer.pointer_mut("/0/default_rules")
    {
        for kind in ["ceiling", "late"] {
            if rules.iter().all(|rule| rule["kind"] != kind) {
                rules.push(json!({
                    "kind": kind, "subject": "", "threshold": 1, "period_seconds": null, "disabled": false,
                }));
            }
        }
    }
}

/// Lists the values in `then` that are missing from `now` or have changed. Objects may gain fields.
fn differences(path: &str, then: &Value, now: &Value) -> Vec<String> {
    match (then, now) {
        _ if then == now || VOLATILE.contains(&path) => Vec::new(),
        (Value::Object(then), Value::Object(now)) => then
            .iter()
            .flat_map(|(key, then)| match now.get(key) {
                Some(now) => differences(&format!("{path}/{key}"), then, now),
                None => vec![format!("{path}/{key} is missing")],
            })
            .collect(),
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => then
            .iter()
            .zip(now)
            .flat_map(|(then, now)| differences(path, then, now))
            .collect(),
        _ => vec![format!("{path} was {then} and is now {now}")],
    }
}

async fn metric_names(server: &Server, token: &str) -> Result<Vec<String>> {
    let mut stream = TcpStream::connect(server.http_address()).await?;
    let request = format!(
        "GET /metrics HTTP/1.0\r\nhost: localhost\r\nauthorization: Bearer {token}\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    tokio::time::timeout(TIMEOUT, stream.read_to_string(&mut response)).await??;
    let types = response.lines().filter_map(|l| l.strip_prefix("# TYPE "));
    let mut names: Vec<String> = types.map(str::to_owned).collect();
    ensure!(!names.is_empty(), "no metrics in {response}");
    names.sort();
    Ok(names)
}

/// Creates a person with a password, enables access control and returns a token that can read metrics.
async fn secure(on: Runner<'_>) -> Result<String> {
    let server = on.server;
    let invite = "user invite kim@example.org --cluster --profile super_admin --link";
    let code = server.scratch().join("invitation");
    fs::write(&code, on.admin_text(invite, "/0/link").await?)?;
    let accept = "user accept --name Kim --code-file";
    let mut accept = on.command(&server.commands(), accept)?;
    accept.arg(code);
    on.with_input(accept, PASSWORD).await?;
    let token = "token new monitoring --cluster --expires never";
    let token = on.admin_text(token, "/0/token").await?;
    on.admin("access enable --yes").await?;
    Ok(token)
}

async fn write_record(record: &Path, level: u32) -> Result<()> {
    fs::create_dir_all(record)?;
    let scratch = tempfile::tempdir()?;
    let mut server = Server::start(setup(scratch.path())?).await?;
    let on = Runner {
        server: &server,
        level,
    };
    on.steps("checkpoint.steps").await?;
    let task = on.admin_text("task list", "/0/0/id").await?;
    on.admin(&format!("task claim {task} --to kim")).await?;
    let token = secure(on).await?;
    fs::write(record.join("token.txt"), &token)?;

    // A clean stop writes a checkpoint.
    server.stop().await?;
    server.again().await?;
    let on = Runner {
        server: &server,
        level,
    };
    on.steps("log.steps").await?;
    let mut answers = String::new();
    for query in on.lines("queries.steps")? {
        let answer = on.admin(&query).await?;
        answers += &serde_json::to_string(&(query, answer))?;
        answers.push('\n');
    }
    fs::write(record.join("answers.jsonl"), answers)?;
    on.admin_with_path("audit export --output", &record.join("audit.jsonl"))
        .await?;
    server.kill()?;
    // A killed node leaves its socket behind, which an archive cannot hold.
    fs::remove_file(server.data().join("admin.sock"))?;
    pack(&server.data(), &record.join("data.tar.gz"))?;

    server.again().await?;
    let metrics = metric_names(&server, &token).await?;
    fs::write(record.join("metrics.txt"), metrics.join("\n") + "\n")?;
    let backups = server.scratch().join("backups");
    let on = Runner {
        server: &server,
        level,
    };
    on.admin_with_path("backup now --to", &backups).await?;
    // A running node keeps replacing the files of its consent log.
    server.stop().await?;
    pack(&backups, &record.join("backup.tar.gz"))
}

/// Checks that a server has everything in the record, and that its journeys continue.
async fn check_server(server: &Server, record: &Path, level: u32) -> Result<()> {
    let on = Runner { server, level };
    let mut changed = Vec::new();
    for line in fs::read_to_string(record.join("answers.jsonl"))?.lines() {
        let (query, mut then): (String, Value) = serde_json::from_str(line)?;
        add_later_items(&query, &mut then);
        changed.extend(differences(&query, &then, &on.admin(&query).await?));
    }
    ensure!(changed.is_empty(), "{changed:#?}");
    on.admin_with_path("audit verify --online", &record.join("audit.jsonl"))
        .await?;

    let anonymous = cli::output(on.command(&server.commands(), "journey list")?).await?;
    ensure!(anonymous.status.code() == Some(1), "{anonymous:?}");
    let login = on.command(&server.commands(), "login kim@example.org")?;
    on.with_input(login, PASSWORD).await?;

    on.steps("continue.steps").await?;
    let task = on.admin_text("task list", "/0/0/id").await?;
    on.admin(&format!("task complete {task} --result won"))
        .await?;
    let won = r#"execution show --customer id=ada --journey lead => "stage":"won""#;
    on.step(won).await?;

    let token = fs::read_to_string(record.join("token.txt"))?;
    let now = metric_names(server, &token).await?;
    let then = fs::read_to_string(record.join("metrics.txt"))?;
    let gone: Vec<&str> = then
        .lines()
        .filter(|name| !now.iter().any(|n| n == name))
        .collect();
    ensure!(gone.is_empty(), "missing metrics: {gone:#?}");
    Ok(())
}

fn unpack(archive: &Path, folder: &Path) -> Result<()> {
    Ok(tar::Archive::new(GzDecoder::new(File::open(archive)?)).unpack(folder)?)
}

/// Checks that this version encodes a backup's catalog exactly as the release that made it did.
fn check_catalog_encoding(backups: &Path) -> Result<()> {
    let mut folders = fs::read_dir(backups)?.flatten();
    let manifest = folders.find_map(|folder| fs::read(folder.path().join("manifest.json")).ok());
    let manifest: Value = serde_json::from_slice(&manifest.context("a manifest")?)?;
    let (catalog, mut decoder) = (&manifest["catalog"], CatalogDecoder::default());
    for object in catalog["state"].as_array().context("objects")? {
        let pages = fs::read(backups.join(object["name"].as_str().context("a name")?))?;
        import::take_catalog_pages(&mut decoder, &pages).map_err(anyhow::Error::msg)?;
    }
    let hash = hash_text(decoder.finish().map_err(anyhow::Error::msg)?.hash());
    ensure!(catalog["hash"] == hash, "the catalog now has hash {hash}");
    Ok(())
}

async fn check_record(record: &Path, level: u32) -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let mut server = Server::new(setup(scratch.path())?)?;
    unpack(&record.join("data.tar.gz"), &server.data())?;
    server.again().await?;
    let opened = check_server(&server, record, level).await;
    opened.context("the data directory")?;
    server.crash().await?;
    server.kill()?;

    let backups = server.scratch().join("backups");
    unpack(&record.join("backup.tar.gz"), &backups)?;
    check_catalog_encoding(&backups)?;
    let (copy, _) = restored(&backups.display().to_string(), setup(scratch.path())?).await?;
    let on = Runner {
        server: &copy,
        level,
    };
    on.step("until cluster begin-restored").await?;
    copy.ready().await?;
    let opened = check_server(&copy, record, level).await;
    opened.context("the restored backup")
}

/// Checks every release's record of a level.
async fn check_releases(level: u32) -> Result<()> {
    let mut records = 0;
    for release in fs::read_dir(folder())? {
        let record = release?.path().join(format!("level-{level}"));
        if record.exists() {
            records += 1;
            let checked = check_record(&record, level).await;
            checked.with_context(|| record.display().to_string())?;
        }
    }
    ensure!(records > 0, "no release has a record of level {level}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_level_8_wrote_is_read() -> Result<()> {
    check_releases(8).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_level_9_wrote_is_read() -> Result<()> {
    check_releases(9).await
}

/// Writes a record and checks it. With `SOJOURN_KEEP=NAME`, that of the newest level is saved for later releases.
async fn write_and_check(level: u32) -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let record = match std::env::var("SOJOURN_KEEP") {
        Ok(name) if level == NEWEST_LEVEL => folder().join(name).join(format!("level-{level}")),
        _ => scratch.path().to_owned(),
    };
    write_record(&record, level).await?;
    check_record(&record, level).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_this_version_writes_for_level_8_is_read() -> Result<()> {
    write_and_check(8).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_this_version_writes_for_level_9_is_read() -> Result<()> {
    write_and_check(9).await
}
