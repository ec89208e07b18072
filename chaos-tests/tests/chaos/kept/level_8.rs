//! Everything that feature level 8 added to the stored formats opens in later releases. A release keeps its data
//! directory, backup, `--json` output and metric names in `kept/RELEASE/level-8`.
//!
//! The `.steps` files in `level_8/` list CLI commands, one per line, with arguments separated by spaces. The output of
//! `COMMAND => TEXT` must contain the text, and `until COMMAND => TEXT` repeats the command until it does.

use super::{folder, pack};
use anyhow::{Context, Result, ensure};
use flate2::read::GzDecoder;
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::{self, Cli};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restored;
use sojourn_chaos_tests::wait::until;
use sojourn_engine::backup::{hash_text, import};
use sojourn_engine::catalog::CatalogDecoder;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The subfolder of a release's record.
const RECORD: &str = "level-8";
const PASSWORD: &str = "violet-harbour-lantern-42";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Fields that must remain, but whose values change over time or after a restore.
const VOLATILE: [&str; 8] = [
    "workspace show acme/resets_at",
    "dashboard list/schedule/deliveries",
    "dashboard list/schedule/last_at",
    "dashboard list/schedule/next_at",
    "customer erasures/completed_at",
    "customer erasures/nodes/purged_at",
    "customer erasures/state",
    "customer erasures/todo",
];

fn scenario() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/chaos/kept/level_8")
}

fn setup() -> Setup {
    Setup::default()
        .env("SOJOURN_CLUSTER__NAME", "kept")
        // Audit rows must outlive the record.
        .env("SOJOURN_AUDIT__KEEP_DAYS", "36500")
}

fn steps(name: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(scenario().join(name))?;
    let lines = text
        .lines()
        .filter(|l| !l.is_empty() && !l.starts_with('#'));
    Ok(lines.map(str::to_owned).collect())
}

/// Builds a command that prints JSON and saves any credentials in the server's scratch folder.
fn command(server: &Server, cli: &Cli, line: &str) -> Result<Command> {
    let mut command = cli.command(["--json"].into_iter().chain(line.split(' ')))?;
    command
        .current_dir(scenario())
        .env("XDG_CONFIG_HOME", server.scratch());
    Ok(command)
}

/// Builds a command for the admin socket, which works whether or not access control is enabled.
fn admin_command(server: &Server, line: &str) -> Result<Command> {
    let socket = server.data().join("admin.sock");
    command(server, &Cli::of(format!("unix:{}", socket.display())), line)
}

/// Runs a command that must succeed, and returns the JSON values that it prints as an array.
async fn run(command: Command) -> Result<Value> {
    let description = format!("{command:?}");
    let output = cli::output(command).await?;
    ensure!(output.status.success(), "{description}: {output:?}");
    let values = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    Ok(values.collect::<Result<Vec<Value>, _>>()?.into())
}

async fn admin(server: &Server, line: &str) -> Result<Value> {
    run(admin_command(server, line)?).await
}

/// Runs a command whose last argument is a path.
async fn admin_with_path(server: &Server, line: &str, path: &Path) -> Result<Value> {
    let mut command = admin_command(server, line)?;
    command.arg(path);
    run(command).await
}

/// Runs a command and returns one string from its output.
async fn admin_text(server: &Server, line: &str, pointer: &str) -> Result<String> {
    let output = admin(server, line).await?;
    let text = output.pointer(pointer).and_then(Value::as_str);
    let text = text.with_context(|| format!("`{line}` printed no {pointer}: {output}"))?;
    Ok(text.to_owned())
}

/// Runs a command that reads the password from stdin.
async fn run_with_password(server: &Server, mut command: Command) -> Result<Value> {
    let file = server.scratch().join("password");
    fs::write(&file, format!("{PASSWORD}\n"))?;
    command.stdin(File::open(file)?);
    run(command).await
}

async fn run_step(server: &Server, step: &str) -> Result<()> {
    let (line, expected) = step.split_once(" => ").unwrap_or((step, ""));
    let attempt = async |line: &str| {
        let output = admin(server, line).await?.to_string();
        ensure!(output.contains(expected), "`{step}` printed {output}");
        Ok(())
    };
    let Some(line) = line.strip_prefix("until ") else {
        return attempt(line).await;
    };
    let mut last = String::new();
    let waited = until(step, TIMEOUT, async || {
        Ok(attempt(line).await.map_err(|e| last = e.to_string()).ok())
    })
    .await;
    waited.context(last)
}

async fn run_steps(server: &Server, name: &str) -> Result<()> {
    for step in steps(name)? {
        run_step(server, &step).await?;
    }
    Ok(())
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
async fn secure(server: &Server) -> Result<String> {
    let invite = "user invite kim@example.org --cluster --profile super_admin --link";
    let code = server.scratch().join("invitation");
    fs::write(&code, admin_text(server, invite, "/0/link").await?)?;
    let accept = "user accept --name Kim --code-file";
    let mut accept = command(server, &server.commands(), accept)?;
    accept.arg(code);
    run_with_password(server, accept).await?;
    let token = "token new monitoring --cluster --expires never";
    let token = admin_text(server, token, "/0/token").await?;
    admin(server, "access enable --yes").await?;
    Ok(token)
}

async fn write_record(record: &Path) -> Result<()> {
    fs::create_dir_all(record)?;
    let mut server = Server::start(setup()).await?;
    run_steps(&server, "checkpoint.steps").await?;
    let task = admin_text(&server, "task list", "/0/0/id").await?;
    admin(&server, &format!("task claim {task} --to kim")).await?;
    let token = secure(&server).await?;
    fs::write(record.join("token.txt"), &token)?;

    // A clean stop writes a checkpoint.
    server.stop().await?;
    server.again().await?;
    run_steps(&server, "log.steps").await?;
    let mut answers = String::new();
    for query in steps("queries.steps")? {
        let answer = admin(&server, &query).await?;
        answers += &serde_json::to_string(&(query, answer))?;
        answers.push('\n');
    }
    fs::write(record.join("answers.jsonl"), answers)?;
    admin_with_path(
        &server,
        "audit export --output",
        &record.join("audit.jsonl"),
    )
    .await?;
    server.kill()?;
    // A killed node leaves its socket behind, which an archive cannot hold.
    fs::remove_file(server.data().join("admin.sock"))?;
    pack(&server.data(), &record.join("data.tar.gz"))?;

    server.again().await?;
    let metrics = metric_names(&server, &token).await?;
    fs::write(record.join("metrics.txt"), metrics.join("\n") + "\n")?;
    let backups = server.scratch().join("backups");
    admin_with_path(&server, "backup now --to", &backups).await?;
    // A running node keeps replacing the files of its consent log.
    server.stop().await?;
    pack(&backups, &record.join("backup.tar.gz"))
}

/// Checks that a server has everything in the record, and that its journeys continue.
async fn check_server(server: &Server, record: &Path) -> Result<()> {
    let mut changed = Vec::new();
    for line in fs::read_to_string(record.join("answers.jsonl"))?.lines() {
        let (query, mut then): (String, Value) = serde_json::from_str(line)?;
        add_later_items(&query, &mut then);
        changed.extend(differences(&query, &then, &admin(server, &query).await?));
    }
    ensure!(changed.is_empty(), "{changed:#?}");
    admin_with_path(server, "audit verify --online", &record.join("audit.jsonl")).await?;

    let anonymous = cli::output(command(server, &server.commands(), "journey list")?).await?;
    ensure!(anonymous.status.code() == Some(1), "{anonymous:?}");
    let login = command(server, &server.commands(), "login kim@example.org")?;
    run_with_password(server, login).await?;

    run_steps(server, "continue.steps").await?;
    let task = admin_text(server, "task list", "/0/0/id").await?;
    admin(server, &format!("task complete {task} --result won")).await?;
    let won = r#"execution show --customer id=ada --journey lead => "stage":"won""#;
    run_step(server, won).await?;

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

async fn check_record(record: &Path) -> Result<()> {
    let mut server = Server::new(setup())?;
    unpack(&record.join("data.tar.gz"), &server.data())?;
    server.again().await?;
    let opened = check_server(&server, record).await;
    opened.context("the data directory")?;
    server.crash().await?;
    server.kill()?;

    let backups = server.scratch().join("backups");
    unpack(&record.join("backup.tar.gz"), &backups)?;
    check_catalog_encoding(&backups)?;
    let (copy, _) = restored(&backups.display().to_string(), setup()).await?;
    run_step(&copy, "until cluster begin-restored").await?;
    copy.ready().await?;
    let opened = check_server(&copy, record).await;
    opened.context("the restored backup")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_earlier_versions_wrote_is_read() -> Result<()> {
    let mut records = 0;
    for release in fs::read_dir(folder())? {
        let record = release?.path().join(RECORD);
        if record.exists() {
            records += 1;
            let checked = check_record(&record).await;
            checked.with_context(|| record.display().to_string())?;
        }
    }
    ensure!(records > 0, "no level 8 record in {}", folder().display());
    Ok(())
}

/// With `SOJOURN_KEEP=NAME`, the record is saved for later releases.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_this_version_writes_is_read() -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let record = match std::env::var("SOJOURN_KEEP") {
        Ok(name) => folder().join(name).join(RECORD),
        Err(_) => scratch.path().to_owned(),
    };
    write_record(&record).await?;
    check_record(&record).await
}
