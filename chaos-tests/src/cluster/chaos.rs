//! Cluster operations for chaos runs: starting nodes without waiting, and finding those that have
//! exited.

use super::{Cluster, HEALTHY_TIMEOUT, LEAVE_TIMEOUT};
use crate::faults::Faults;
use crate::wait::until;
use anyhow::{Context, Result};
use sojourn_client::wire;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

impl Cluster {
    pub fn node_mut(&mut self, place: usize) -> &mut crate::process::Server {
        &mut self.nodes[place]
    }

    /// Gives a stopped node new addresses, and the running nodes as its seeds.
    pub async fn relocate(&mut self, place: usize) -> Result<()> {
        let addresses = match &mut self.links {
            Some(links) => links.proxy(place).await?,
            None => crate::process::Addresses::fixed()?,
        };
        let seeds = self.seeds_for_nodes();
        self.nodes[place].relocate(addresses, seeds);
        Ok(())
    }

    /// Restarts a node without waiting. [`Cluster::wait_until_ready`] waits until it is ready.
    pub fn relaunch(&mut self, place: usize) -> Result<()> {
        self.nodes[place].launch()?;
        self.register_with_links(place);
        Ok(())
    }

    /// Waits until a launched node is ready.
    pub async fn wait_until_ready(&mut self, place: usize) -> Result<()> {
        self.wait_until_started(place).await
    }

    /// Waits until a node has verified its history files, and returns the damage that it reports.
    pub async fn history_damage(&self, place: usize) -> Result<Option<String>> {
        until("the history is verified", HEALTHY_TIMEOUT, async || {
            let (_, metrics) = self.node(place).http("/metrics").await?;
            Ok(metrics.contains("\nsojourn_history_checks_total 1\n").then_some(()))
        })
        .await?;
        let own = self
            .status(place)
            .await?
            .nodes
            .into_iter()
            .find(|node| node.info.as_ref().is_some_and(|info| info.id == self.id(place)));
        let damage = own.context("the node does not list itself")?.history_damage;
        Ok((!damage.is_empty()).then_some(damage))
    }

    /// Waits until every shard has its preferred owner, after which no handover is due.
    pub async fn wait_for_preferred_owners(&self, timeout: Duration) -> Result<()> {
        until("all shards are at home", timeout, async || {
            let Ok(status) = self.any_status().await else {
                return Ok(None);
            };
            let at_home = status.shards.iter().all(|s| s.layout.first() == Some(&s.owner));
            Ok(at_home.then_some(()))
        })
        .await
    }

    /// Waits until other nodes own all shards.
    pub async fn wait_until_owns_nothing(&self, place: usize) -> Result<()> {
        until("the node has handed over its shards", HEALTHY_TIMEOUT, async || {
            let owners = self.owners().await?;
            let elsewhere = |owner: &Option<usize>| owner.is_some_and(|owner| owner != place);
            Ok(owners.iter().all(elsewhere).then_some(()))
        })
        .await
    }

    /// Whether a node's process is still alive.
    pub fn is_alive(&mut self, place: usize) -> bool {
        self.nodes[place].is_alive()
    }

    /// Waits for a node to exit on its own.
    pub async fn wait_for_exit(&mut self, place: usize) -> Result<ExitStatus> {
        self.nodes[place].wait_for_exit(LEAVE_TIMEOUT).await
    }

    /// Waits until a launched node is ready or exits. Returns the exit status if it exits.
    pub async fn wait_until_ready_or_exited(&mut self, place: usize) -> Result<Option<ExitStatus>> {
        let node = &mut self.nodes[place];
        until("it serves or ends", LEAVE_TIMEOUT * 2, async || {
            if !node.is_alive() {
                return Ok(Some(Some(node.wait_for_exit(Duration::ZERO).await?)));
            }
            let ready = matches!(node.http("/ready").await, Ok((200, _)));
            Ok(ready.then_some(None))
        })
        .await
        .with_context(|| format!("its output:\n{}", self.nodes[place].stderr()))
    }

    /// The current length of a node's stderr, in bytes.
    pub fn stderr_length(&self, place: usize) -> u64 {
        let file = std::fs::metadata(self.nodes[place].stderr_file());
        file.map_or(0, |file| file.len())
    }

    /// Returns the last `error:` line after byte `since` of a node's stderr, or all of that output
    /// if there is no such line.
    pub async fn last_error(&self, place: usize, since: u64) -> Result<String> {
        let file = self.nodes[place].stderr_file();
        let mut all = String::new();
        // Another thread copies the output, and may not have finished.
        let error = until("its last error", Duration::from_secs(3), async || {
            let bytes = std::fs::read(&file)?;
            let from = usize::try_from(since)?.min(bytes.len());
            all = String::from_utf8_lossy(&bytes[from..]).into_owned();
            let error = all.lines().rfind(|line| line.starts_with("error: "));
            Ok(error.map(str::to_owned))
        });
        Ok(error.await.unwrap_or(all))
    }

    /// A node's fault injector. Fails unless the setup enables faults.
    pub fn faults(&self, place: usize) -> Result<&Faults> {
        self.nodes[place].faults()
    }

    /// Reactivates a drained node, and waits for the change to finish.
    pub async fn activate(&self, place: usize) -> Result<()> {
        let wish = wire::Wish { wish: Some(wire::wish::Wish::Activate(self.id(place))) };
        let change = self.apply(vec![wish]).await?;
        self.wait_for_change(&change).await
    }

    /// Keeps the nodes' directories for debugging, and returns their paths.
    pub fn keep_directories(&mut self) -> Vec<PathBuf> {
        self.nodes.iter_mut().map(|node| node.keep_directory()).collect()
    }
}
