//! `dev` and `serve`: run a node until it is told to stop.

use super::repair::automatic::SelfRepair;
use super::several::ChildNodes;
use super::several::{GRPC_LABEL, HTTP_LABEL, PEER_LABEL, STOPPING_MESSAGE};
use super::stop_signal::StopSignal;
use super::{DevArgs, ServeArgs, ServerExit, load_config_with};
use crate::node::Node;
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_node_runtime::config::Config;
use sojourn_node_runtime::listeners::{Listeners, rules};
use sojourn_node_runtime::logging::{print_error, print_status, print_warning};
use sojourn_node_runtime::membership::disk;
use sojourn_node_runtime::node_error::NodeError;
use sojourn_node_runtime::service_manager;
use sojourn_sdk::Client;
use std::path::{Path, PathBuf};

/// Runs `serve`.
pub async fn serve(args: ServeArgs) -> ServerExit {
    let stop = StopSignal::listen();
    let ServeArgs {
        config,
        flags,
        bootstrap,
        join,
        rejoin,
        advertise,
        name,
        zone,
        log_format: _,
        end_with_stdin,
        inbox,
        local_tracking,
        check,
    } = args;

    let config = load_config_with(config.as_deref(), &flags, |config| {
        config.email.inbox = inbox;
        config.email.local_tracking = local_tracking;
        config.cluster.bootstrap |= bootstrap;
        config.cluster.rejoin |= rejoin;
        if !join.is_empty() {
            config.cluster.bootstrap = bootstrap;
            config.cluster.join = join;
        }
        config.listen.advertise = advertise.or(config.listen.advertise.take());
        config.cluster.name = name.or(config.cluster.name.take());
        if let Some(zone) = zone {
            config.cluster.zone = zone;
        }
    });
    let config = match config {
        Ok(config) => config,
        Err(exit) => return exit,
    };

    if check {
        if let Err(error) = check_listeners(&config) {
            print_error(&error.to_string());
            return ServerExit::Usage;
        }
        return match toml::to_string_pretty(&config) {
            Ok(text) => {
                print_line(&text);
                ServerExit::Done
            }
            Err(error) => {
                print_error(&error.to_string());
                ServerExit::Bug
            }
        };
    }

    let self_repair = tokio::select! {
        self_repair = SelfRepair::run_if_needed(&config) => self_repair,
        () = stop.received() => return ServerExit::Done,
    };
    let node = match start(&config, &stop, &self_repair).await {
        Ok(node) => node,
        Err(exit) => return exit,
    };

    // Scripts parse the next two lines, so the timestamp goes in this one.
    tracing::info!(
        node = node.id,
        version = env!("CARGO_PKG_VERSION"),
        event = "node_started",
        "the node has started"
    );
    print_status(&format!("{GRPC_LABEL}{}{HTTP_LABEL}{}", node.grpc, node.http));
    print_status(&format!("node {} of cluster {}{PEER_LABEL}{}", node.id, node.cluster, node.peer));
    if let Some(public) = node.public {
        print_status(&format!("signal intake and email links on {public}"));
    }

    service_manager::notify_ready(&format!("Node {} of cluster {}", node.id, node.cluster));
    exit_if_disk_stalls(&node, &config);
    serve_until_stopped(node, &stop, end_with_stdin, Some(&config), &self_repair).await
}

/// Ends the process after `limits.disk_stall_seconds`, even during shutdown. Dropping the node
/// would wait for the write.
fn exit_if_disk_stalls(node: &Node, config: &Config) {
    let seconds = config.limits.disk_stall_seconds;
    let dir = config.data.dir.clone();
    if seconds == 0 {
        return;
    }
    let watch = node.api.membership.host.disk().clone();
    std::thread::spawn(move || {
        disk::wait_for_stall(&watch, seconds);
        // stderr may be closed, or be a file on the same disk.
        std::thread::spawn(|| {
            std::thread::sleep(std::time::Duration::from_secs(5));
            std::process::exit(ServerExit::Failed as i32);
        });
        print_error(&format!(
            "the disk of {} has stalled: a write has not finished in {seconds} s (limits.disk_stall_seconds); \
             check the disk and the kernel log, then start the node again",
            dir.display()
        ));
        std::process::exit(ServerExit::Failed as i32);
    });
}

/// Reads the certificates and applies the rules for listening beyond loopback.
fn check_listeners(config: &Config) -> Result<(), NodeError> {
    sojourn_node_runtime::bootstrap::seed_channels(config)?;
    Listeners::load(config)?;
    let mut warnings =
        rules::check_listener_security(config, rules::is_known_to_have_access_control(config))
            .map_err(NodeError::Usage)?;
    warnings.extend(rules::check_console_url(config).map_err(NodeError::Usage)?);
    for warning in warnings {
        print_warning(&warning);
    }
    Ok(())
}

/// Runs `dev`.
pub async fn dev(args: DevArgs) -> ServerExit {
    let stop = StopSignal::listen();

    let configure = |config: &mut Config| {
        config.apply_trial_settings();
        if args.open {
            config.open_to_all();
        }
    };
    let mut config = match load_config_with(None, &args.flags, configure) {
        Ok(config) => config,
        Err(exit) => return exit,
    };
    let temporary = match use_temporary_dir(&mut config, args.flags.data.as_deref()) {
        Ok(temporary) => temporary,
        Err(exit) => return exit,
    };

    let local = match LocalCluster::start(&config, args.nodes, &stop).await {
        Ok(local) => local,
        Err(exit) => return exit,
    };

    if let LocalCluster::One(node) = &local {
        eprintln!("sojourn dev: gRPC on {}, HTTP on {}", node.grpc, node.http);
    }
    if let Some(console) = local.console_url() {
        eprintln!("\nconsole: {console}\n");
    }
    eprintln!(
        "data in {}{}",
        config.data.dir.display(),
        if temporary.is_some() { " (temporary)" } else { "" }
    );

    let server = local.server_address();
    for file in &args.journeys {
        let published = tokio::select! {
            published = publish(&server, file) => published,
            () = stop.received() => break,
        };
        if let Err(why) = published {
            eprintln!("error: {}: {why}", file.display());
            local.stop().await;
            return ServerExit::Failed;
        }
    }

    let at = if server.ends_with(":7410") { String::new() } else { format!(" --server {server}") };
    let sample = write_sample_journey();
    match &sample {
        Ok((_, file)) => suggest_next_steps(&format!("{}{at}", program_name()), file),
        Err(error) => eprintln!("\nwarning: cannot write a sample journey to try: {error}"),
    }
    eprintln!("Ctrl-C stops it");

    let exit = local.serve_until_stopped(&stop).await;
    drop((temporary, sample));
    exit
}

/// Writes the tutorial's journey to a temporary directory, because an installation does not include
/// the examples.
fn write_sample_journey() -> std::io::Result<(tempfile::TempDir, PathBuf)> {
    const WELCOME_JOURNEY: &str =
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/welcome/journey.yaml"));
    let dir = tempfile::Builder::new().prefix("sojourn-").tempdir()?;
    let file = dir.path().join("welcome.yaml");
    std::fs::write(&file, WELCOME_JOURNEY)?;
    Ok((dir, file))
}

fn suggest_next_steps(command: &str, journey: &Path) {
    let journey = journey.display().to_string().replace('\'', r"'\''");
    eprintln!(
        "\nTry a sample journey in another terminal:\n  \
         {command} journey publish '{journey}'\n  \
         {command} signal send web.signup --customer email=ada@example.com --data '{{\"plan\":\"basic\"}}'\n  \
         {command} execution timeline --customer email=ada@example.com --journey welcome\n  \
         {command} execution why --customer email=ada@example.com --journey welcome\n  \
         {command} journey report welcome"
    );
}

/// One node in this process, or several in child processes.
pub(super) enum LocalCluster {
    One(Box<Node>),
    Several(ChildNodes),
}

impl LocalCluster {
    /// Starts the nodes.
    pub(super) async fn start(
        config: &Config,
        nodes: u16,
        stop: &StopSignal,
    ) -> Result<LocalCluster, ServerExit> {
        if let Err(why) = rules::check_trial_addresses(config) {
            print_error(&why);
            return Err(ServerExit::Usage);
        }

        if nodes == 1 {
            let node = start(config, stop, &SelfRepair::default()).await?;
            return Ok(LocalCluster::One(Box::new(node)));
        }
        let started = tokio::select! {
            started = ChildNodes::start(config, nodes) => started,
            () = stop.received() => return Err(ServerExit::Done),
        };
        started.map(LocalCluster::Several).map_err(|why| {
            eprintln!("error: {why}");
            ServerExit::Failed
        })
    }

    /// Where clients reach it.
    pub(super) fn server_address(&self) -> String {
        match self {
            LocalCluster::One(node) => format!("http://{}", node.grpc),
            LocalCluster::Several(several) => format!("http://{}", several.grpc),
        }
    }

    /// The host and port of the first node's HTTP listener.
    pub(super) fn http_address(&self) -> String {
        match self {
            LocalCluster::One(node) => node.http.to_string(),
            LocalCluster::Several(several) => several.http.clone(),
        }
    }

    /// The address of the web console, if this program has one.
    pub(super) fn console_url(&self) -> Option<String> {
        sojourn_console::missing().is_none().then(|| format!("http://{}/", self.http_address()))
    }

    pub(super) async fn stop(self) {
        match self {
            LocalCluster::One(node) => node.stop().await,
            LocalCluster::Several(several) => several.stop().await,
        }
    }

    /// Serves until Ctrl-C, SIGTERM, or a failure that it cannot survive.
    pub(super) async fn serve_until_stopped(self, stop: &StopSignal) -> ServerExit {
        match self {
            LocalCluster::One(node) => {
                serve_until_stopped(*node, stop, false, None, &SelfRepair::default()).await
            }
            LocalCluster::Several(mut several) => {
                several.report_exits_until(stop.received()).await;
                eprintln!("{STOPPING_MESSAGE}");
                several.stop().await;
                ServerExit::Done
            }
        }
    }
}

/// Waits until the standard input has ended.
async fn wait_for_stdin_eof() {
    let (end, ended) = tokio::sync::oneshot::channel();
    // The thread is detached, because the read may block forever.
    std::thread::spawn(move || {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = end.send(());
    });
    let _ = ended.await;
}

/// A temporary data folder, unless one was named.
pub(super) fn use_temporary_dir(
    config: &mut Config,
    named: Option<&Path>,
) -> Result<Option<tempfile::TempDir>, ServerExit> {
    if named.is_some() {
        return Ok(None);
    }
    match tempfile::Builder::new().prefix("sojourn-").tempdir() {
        Ok(dir) => {
            config.data.dir = dir.path().join("data");
            Ok(Some(dir))
        }
        Err(error) => {
            eprintln!(
                "error: cannot create a temporary directory: {error}; specify one with --data DIR"
            );
            Err(ServerExit::Failed)
        }
    }
}

async fn publish(server: &str, file: &Path) -> Result<(), String> {
    let text = sojourn_formats::read_text(file).map_err(|e| e.to_string())?;
    let client = client(server).await?;
    let published = client.publish(&text, "dev").await.map_err(|e| e.to_string())?;
    eprintln!("published {} version {}", published.journey, published.version);
    Ok(())
}

/// A client, through the public API.
pub(super) async fn client(server: &str) -> Result<Client, String> {
    // A token in the environment belongs to another cluster, and this one would reject it.
    Client::builder(server).no_token().connect().await.map_err(|e| e.to_string())
}

/// Starts a node, or says why not.
async fn start(
    config: &Config,
    stop: &StopSignal,
    self_repair: &SelfRepair,
) -> Result<Node, ServerExit> {
    let started = tokio::select! {
        started = Node::start(config) => started,
        // Stopping here is safe: nothing has been acknowledged, and the next start redoes any
        // partial work.
        () = stop.received() => {
            print_status("stopped during startup");
            return Err(ServerExit::Done);
        }
    };
    started.map_err(|error| {
        super::rejoin::restart_if_removed(config, &error);
        print_error(&describe_error_chain(&error));
        super::repair::respond_to_damage(config, &error, self_repair);
        exit_code_for(&error, Some(config))
    })
}

fn exit_code_for(error: &NodeError, config: Option<&Config>) -> ServerExit {
    let removed_code = config.map(|config| config.cluster.removed_exit_code);
    if matches!(error, NodeError::Usage(_)) {
        ServerExit::Usage
    } else if error.is_data_error()
        || (error.is_removal() && removed_code == Some(ServerExit::Data as u8))
    {
        ServerExit::Data
    } else {
        ServerExit::Failed
    }
}

/// Serves until Ctrl-C, SIGTERM, or a failure that the node cannot survive.
async fn serve_until_stopped(
    node: Node,
    stop: &StopSignal,
    end_with_stdin: bool,
    config: Option<&Config>,
    self_repair: &SelfRepair,
) -> ServerExit {
    tokio::select! {
        error = node.wait_for_failure() => {
            if let Some(config) = config {
                super::rejoin::restart_if_removed(config, &error);
            }
            print_error(&describe_error_chain(&error));
            if let Some(config) = config {
                super::repair::respond_to_damage(config, &error, self_repair);
            }
            // nothing more may be written or acknowledged
            return exit_code_for(&error, config);
        }
        () = self_repair.wait_for_history_damage(&node) => {
            node.stop().await;
            self_repair.restart_if_allowed();
            return ServerExit::Data;
        }
        () = stop.received() => {}
        () = wait_for_stdin_eof(), if end_with_stdin => {}
    }

    print_status(STOPPING_MESSAGE);
    service_manager::notify_stopping();
    tracing::info!("handing over shards and stopping");
    node.stop().await;
    tracing::info!(event = "node_stopped", "the node has stopped");
    ServerExit::Done
}

/// The name by which this program was invoked, for commands that the user runs from the same
/// directory.
pub(super) fn program_name() -> String {
    std::env::args().next().unwrap_or_else(|| "sojourn".to_owned())
}

/// Prints to stdout, ignoring a closed pipe.
pub(super) fn print_line(text: &str) {
    use std::io::Write;
    let _ = writeln!(std::io::stdout(), "{text}");
}
