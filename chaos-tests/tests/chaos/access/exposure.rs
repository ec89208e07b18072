//! The rules for listening beyond loopback, tested in a network namespace that has an address of
//! its own.

use crate::access::tls::JOURNEY;
use crate::support::certificates::{Authority, command_succeeds, expect_exit, text};
use crate::support::ensure_contains;
use anyhow::{Context, Result};
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cli::output;
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::wait::until;
use std::fs::File;
use std::process::{Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;
use tokio::io::AsyncReadExt as _;
use tokio::process::Child;

/// An address that is reserved for documentation, and exists only in the namespace.
const HOST: &str = "192.0.2.1";
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const SOCKET: &str = "--server unix:data/admin.sock";

/// A network namespace with a working directory.
struct Machine {
    holder: Child,
    directory: TempDir,
}

impl Machine {
    async fn create() -> Result<Option<Machine>> {
        if !command_succeeds("command -v curl && unshare --map-root-user --net ip link set lo up") {
            skipped("it needs curl, iproute2 and user namespaces");
            return Ok(None);
        }
        let script =
            format!("ip link set lo up && ip addr add {HOST}/32 dev lo && echo && exec cat");
        let mut holder = tokio::process::Command::new("unshare")
            .args(["--map-root-user", "--net", "sh", "-c", &script])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        holder.stdout.as_mut().context("no pipe")?.read_u8().await?;
        let directory = tempfile::tempdir()?;
        Ok(Some(Machine { holder, directory }))
    }

    /// Returns a shell command in the namespace, where `sojourn` is the binary under test.
    fn shell(&self, line: &str) -> Result<Command> {
        let holder = self.holder.id().context("the namespace is gone")?;
        let programs = binary::sojourn()?.parent().context("no directory")?;
        let path = format!("{}:{}", programs.display(), std::env::var("PATH")?);
        let mut command = Command::new("nsenter");
        command.args(["--user", "--net", "--preserve-credentials", "--target"]);
        command.args([&holder.to_string(), "sh", "-c", line]);
        command.current_dir(self.directory.path()).env("PATH", path);
        command.env("XDG_CONFIG_HOME", self.directory.path());
        command.env("SOJOURN_LIMITS__DISK_FREE_MIN", "1048576");
        command.stdin(Stdio::null());
        Ok(command)
    }

    async fn exits(&self, code: i32, line: &str) -> Result<String> {
        expect_exit(code, self.shell(line)?).await
    }

    fn write(&self, name: &str, contents: &str) -> Result<()> {
        Ok(std::fs::write(self.directory.path().join(name), contents)?)
    }

    /// Starts a server, and returns it with what it printed up to the text `started`.
    async fn start(&self, arguments: &str, started: &str) -> Result<(Child, String)> {
        let log = self.directory.path().join("log");
        let mut command = self.shell(&format!("exec sojourn {arguments}"))?;
        command.stderr(File::create(&log)?);
        let mut command = tokio::process::Command::from(command);
        let server = command.kill_on_drop(true).spawn()?;
        let printed = until("the server starts", WAIT_TIMEOUT, async || {
            let printed = std::fs::read_to_string(&log)?;
            anyhow::ensure!(!printed.contains("error: "), "{printed}");
            Ok(printed.contains(started).then_some(printed))
        });
        Ok((server, printed.await?))
    }
}

#[tokio::test]
async fn an_exposed_cluster_warns_until_access_control_is_enabled_and_then_requires_tls()
-> Result<()> {
    let Some(machine) = Machine::create().await? else {
        return Ok(());
    };
    let addresses = format!("--listen {HOST}:7410 --http {HOST}:7411 --peer {HOST}:7412");
    let serve = format!("serve --bootstrap --shards 2 --data data {addresses}");
    let findings = ["set listen.tls", "set listen.peer_tls"];
    for check in ["", "--check"] {
        let refusal = machine.exits(2, &format!("sojourn {serve} {check}")).await?;
        ensure_contains(&refusal, findings[0]).and(ensure_contains(&refusal, findings[1]))?;
    }

    machine.write("open.toml", "access.open = true\n")?;
    let open = format!("{serve} --config open.toml");
    let checked = output(machine.shell(&format!("sojourn {open} --check"))?).await?;
    assert!(checked.status.success());
    let (mut node, log) = machine.start(&open, "for other nodes on").await?;
    for finding in findings {
        ensure_contains(&String::from_utf8_lossy(&checked.stderr), finding)?;
        ensure_contains(&log, finding)?;
    }
    let curl = format!("curl -fsS --noproxy '*' http://{HOST}:7411/metrics");
    let metrics = machine.exits(0, &curl).await?;
    ensure_contains(&metrics, "\nsojourn_open_to_all 1")?;

    let list = format!("sojourn --server http://{HOST}:7410 journey list");
    machine.exits(0, &list).await?;
    let with_token = format!("SOJOURN_TOKEN=sjs_wrong {list}");
    ensure_contains(&machine.exits(2, &with_token).await?, "not encrypted")?;
    let allowed = format!("SOJOURN_ALLOW_PLAIN=1 {with_token}");
    ensure_contains(&machine.exits(1, &allowed).await?, "came from SOJOURN_TOKEN")?;
    let enable = format!("sojourn {SOCKET} --deadline 30s access enable >&2");
    ensure_contains(&machine.exits(1, &enable).await?, findings[0])?;
    node.kill().await?;

    let ca = Authority::new("example")?;
    let files = ca.issue(HOST)?;
    let identity = format!("cert = {:?}, key = {:?}", files.cert, files.key);
    let peer_tls = format!("listen.peer_tls = {{ {identity}, ca = {:?} }}\n", ca.pem());
    machine.write("peers.toml", &format!("access.open = true\n{peer_tls}"))?;
    let tls = format!("access.open = true\n{peer_tls}listen.tls = {{ {identity} }}\n");
    machine.write("tls.toml", &tls)?;
    let secured = format!("{serve} --config tls.toml");
    let (mut node, log) = machine.start(&secured, "for other nodes on").await?;
    assert!(!log.contains("without TLS"), "{log}");
    machine.exits(0, &enable).await?;
    until("the first administrator's code exists", WAIT_TIMEOUT, async || {
        let exist = "test -s data/first-administrator -a -e data/rules";
        Ok(machine.exits(0, exist).await.ok())
    })
    .await?;

    let ca = text(&ca.pem());
    let sojourn = format!("SOJOURN_CA={ca} sojourn --server https://{HOST}:7410 --deadline 30s");
    machine.write("welcome.yaml", JOURNEY)?;
    machine.write("password", "lantern-gravel-orchid-91\n")?;
    let publish = format!("{sojourn} journey publish welcome.yaml");
    let accept =
        "user accept --code-file data/first-administrator --email ada@example.org --name Ada";
    machine.exits(0, &format!("{sojourn} {accept} < password")).await?;
    machine.exits(0, &format!("{sojourn} logout")).await?;
    ensure_contains(&machine.exits(1, &publish).await?, "sojourn login")?;
    let login = format!("{sojourn} login ada@example.org < password");
    machine.exits(0, &login).await?;
    machine.exits(0, &publish).await?;

    let join = format!(
        "sojourn serve --config peers.toml --data second --join {HOST}:7412 --listen {HOST}:0 --http {HOST}:0 --peer {HOST}:0"
    );
    ensure_contains(&machine.exits(1, &join).await?, findings[0])?;
    let nodes = machine.exits(0, &format!("{sojourn} --json cluster status")).await?;
    let status: serde_json::Value = serde_json::from_str(&nodes)?;
    assert_eq!(status["nodes"].as_array().map(Vec::len), Some(1));
    node.kill().await?;
    ensure_contains(&machine.exits(2, &format!("sojourn {serve}")).await?, findings[0])
}

#[tokio::test]
async fn dev_refuses_a_non_loopback_address_unless_access_is_explicitly_open() -> Result<()> {
    let Some(machine) = Machine::create().await? else {
        return Ok(());
    };
    let dev = format!("dev --shards 1 --data data --listen {HOST}:7410");
    for nodes in [1, 3] {
        let refusal = machine.exits(2, &format!("sojourn {dev} --nodes {nodes}")).await?;
        ensure_contains(&refusal, "--open")?;
    }

    let (mut node, _) = machine.start(&format!("{dev} --open"), "Ctrl-C").await?;
    machine.exits(0, &format!("sojourn --server http://{HOST}:7410 journey list")).await?;
    Ok(node.kill().await?)
}
