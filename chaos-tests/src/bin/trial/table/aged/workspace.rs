//! Fills and ages a data directory, through interfaces that release 0.3.0 has too.

use super::{company, send};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::mishaps::copy_folder;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::{binary, cli};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// While the workspace is filled, idle customers are evicted after this many seconds instead of a
/// week.
const IDLE_SECONDS: u64 = 10;
/// The minimum rate at which a shard checks customers for eviction.
const CHECKED_PER_SECOND: u64 = 1_000;
/// The time allowed for the last checkpoint.
const STOP_TIMEOUT: Duration = Duration::from_secs(300);

/// An aged data directory, and the build that runs on it.
pub(super) struct Workspace {
    setup: Setup,
    folder: PathBuf,
}

impl Workspace {
    /// Creates the directory, unless an earlier run has left it.
    pub async fn open(setup: Setup, folder: PathBuf, customers: u64) -> Result<Workspace> {
        if !folder.exists() {
            // An interrupted run must not leave a directory that looks complete.
            let partial = folder.with_extension("partial");
            std::fs::create_dir_all(&partial)?;
            eprintln!("Filling and ageing {}", folder.display());
            let server = Box::pin(fill(&setup, customers)).await?;
            copy_folder(&server.data(), &partial)?;
            std::fs::rename(&partial, &folder)?;
        }
        Ok(Workspace { setup, folder })
    }

    /// Returns a stopped server with a copy of the data.
    pub fn copy(&self) -> Result<Server> {
        let server = Server::new(self.setup.clone())?;
        copy_folder(&self.folder, &server.data())?;
        // Otherwise, the server's first sync would wait for the copy to be written.
        Command::new("sync").arg("-f").arg(server.data()).status()?;
        Ok(server)
    }
}

/// Returns a stopped server whose idle customers have been evicted.
async fn fill(setup: &Setup, customers: u64) -> Result<Server> {
    let window = IDLE_SECONDS.to_string();
    let mut server = Server::new(setup.clone().env("SOJOURN_LIMITS__DEDUP_SECONDS", &window))?;
    install_demo(setup, &server.data()).await?;
    server.restart().await?;
    // A node computes saved dashboards when it starts, which would hide the cost of their first
    // load.
    server.commands().expect_exit(0, &["dashboard", "delete", "sales"]).await?;
    let signals: f64 = send(&server, company::history(customers)).await?.iter().sum();
    eprintln!("Imported {signals} signals; waiting for idle customers to be evicted");
    let sweep = 2 * IDLE_SECONDS + customers / u64::from(setup.shards) / CHECKED_PER_SECOND;
    loop {
        let before = evicted_record_count(&server).await?;
        tokio::time::sleep(Duration::from_secs(sweep)).await;
        // Timers keep ending a few executions, so the number never quite settles.
        if evicted_record_count(&server).await? - before <= customers as f64 / 5_000.0 {
            break;
        }
    }
    server.terminate()?;
    ensure!(server.wait_for_exit(STOP_TIMEOUT).await?.success(), "{}", server.stderr());
    Ok(server)
}

/// Creates a data directory with the definitions of a build's own demo.
async fn install_demo(setup: &Setup, data: &Path) -> Result<()> {
    let mut demo = match &setup.binary {
        Some(other) => Command::new(other),
        None => Command::new(binary::sojourn()?),
    };
    demo.args(["demo", "--once", "--customers", "0", "--data"])
        .arg(data)
        .args(["--shards", &setup.shards.to_string()])
        .envs(setup.env.iter().cloned());
    for flag in ["--listen", "--http", "--peer"] {
        demo.args([flag, "127.0.0.1:0"]);
    }
    let output = cli::output(demo).await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "the demo failed: {errors}");
    Ok(())
}

/// The number of records that are not in memory.
pub(super) async fn evicted_record_count(server: &Server) -> Result<f64> {
    let (_, metrics) = server.http("/metrics").await?;
    let values = metrics
        .lines()
        .filter(|line| line.starts_with("sojourn_customers_evicted"))
        .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok());
    values.reduce(|a, b| a + b).context("the metrics lack the number of evicted customers")
}
