//! Cluster operations for chaos runs: starting nodes without waiting, and finding those that have exited.

use super::{Cluster, LEAVE, WHOLE};
use crate::faults::Faults;
use crate::wait::until;
use anyhow::{Context, Result};
use sojourn_client::wire;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

impl Cluster {
    /// A node's process, to be changed.
    pub fn node_mut(&mut self, place: usize) -> &mut crate::process::Server {
        &mut self.nodes[place]
    }

    /// Gives a node that does not run other addresses, and tells it those of the nodes that run.
    ///
    /// # Errors
    /// When there are no free ports.
    pub async fn relocate(&mut self, place: usize) -> Result<()> {
        let addresses = match &mut self.links {
            Some(links) => links.proxy(place).await?,
            None => crate::process::Addresses::fixed()?,
        };
        let seeds = self.seeds_for_nodes();
        self.nodes[place].relocate(addresses, seeds);
        Ok(())
    }

    /// Starts a node again and waits for nothing: see [`Cluster::there`].
    ///
    /// # Errors
    /// When it runs already.
    pub fn begin_again(&mut self, place: usize) -> Result<()> {
        self.nodes[place].launch()?;
        self.linked(place);
        Ok(())
    }

    /// Waits until a node that was started is ready.
    ///
    /// # Errors
    /// When it ends before, or is not in time.
    pub async fn there(&mut self, place: usize) -> Result<()> {
        self.started(place).await
    }

    /// Waits until a node has verified its history files, and returns the damage that it reports.
    ///
    /// # Errors
    /// When it does not respond, or does not finish in time.
    pub async fn history_damage(&self, place: usize) -> Result<Option<String>> {
        until("the history is verified", WHOLE, async || {
            let (_, metrics) = self.node(place).http("/metrics").await?;
            Ok(metrics
                .contains("\nsojourn_history_checks_total 1\n")
                .then_some(()))
        })
        .await?;
        let mut nodes = self.status(place).await?.nodes.into_iter();
        let own = nodes.find(|node| {
            node.info
                .as_ref()
                .is_some_and(|info| info.id == self.id(place))
        });
        let damage = own.context("the node does not list itself")?.history_damage;
        Ok((!damage.is_empty()).then_some(damage))
    }

    /// Waits until other nodes own all shards.
    ///
    /// # Errors
    /// When the node keeps one.
    pub async fn owns_nothing(&self, place: usize) -> Result<()> {
        until("the node has handed over its shards", WHOLE, async || {
            let owners = self.owners().await?;
            let elsewhere = |owner: &Option<usize>| owner.is_some_and(|owner| owner != place);
            Ok(owners.iter().all(elsewhere).then_some(()))
        })
        .await
    }

    /// Whether a node's process, which was started, goes on.
    pub fn lives(&mut self, place: usize) -> bool {
        self.nodes[place].lives()
    }

    /// Waits until a node has ended by itself.
    ///
    /// # Errors
    /// When it goes on.
    pub async fn ended(&mut self, place: usize) -> Result<ExitStatus> {
        self.nodes[place].ended(LEAVE).await
    }

    /// Whether a node that was just started serves (`None`), or has ended by itself (how).
    ///
    /// # Errors
    /// When it does neither in time.
    pub async fn serves_or_ended(&mut self, place: usize) -> Result<Option<ExitStatus>> {
        let node = &mut self.nodes[place];
        until("it serves or ends", LEAVE * 2, async || {
            if !node.lives() {
                return Ok(Some(Some(node.ended(Duration::ZERO).await?)));
            }
            let ready = matches!(node.http("/ready").await, Ok((200, _)));
            Ok(ready.then_some(None))
        })
        .await
        .with_context(|| format!("its output:\n{}", self.nodes[place].stderr()))
    }

    /// How long the standard error of a node is by now, in bytes.
    pub fn stderr_length(&self, place: usize) -> u64 {
        let file = std::fs::metadata(self.nodes[place].stderr_file());
        file.map_or(0, |file| file.len())
    }

    /// What a node that has ended wrote since then: its line for the operator, or all of it when there is none.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub async fn last_error(&self, place: usize, since: u64) -> Result<String> {
        let file = self.nodes[place].stderr_file();
        let mut all = String::new();
        // its output is read by another thread, which may not have come to the end
        let error = until("its last error", Duration::from_secs(3), async || {
            let bytes = std::fs::read(&file)?;
            let from = usize::try_from(since)?.min(bytes.len());
            all = String::from_utf8_lossy(&bytes[from..]).into_owned();
            let error = all.lines().rfind(|line| line.starts_with("error: "));
            Ok(error.map(str::to_owned))
        });
        Ok(error.await.unwrap_or(all))
    }

    /// What may be made to fail in a node.
    ///
    /// # Errors
    /// When the cluster was set up without.
    pub fn faults(&self, place: usize) -> Result<&Faults> {
        self.nodes[place].faults()
    }

    /// Has a node that gave everything away take its part again, and waits until it has.
    ///
    /// # Errors
    /// As [`Cluster::apply`] and [`Cluster::done`].
    pub async fn activate(&self, place: usize) -> Result<()> {
        let wish = wire::Wish {
            wish: Some(wire::wish::Wish::Activate(self.id(place))),
        };
        let change = self.apply(vec![wish]).await?;
        self.done(&change).await
    }

    /// Leaves all folders where they are when this is dropped: evidence. Returns where.
    pub fn keep(&mut self) -> Vec<PathBuf> {
        self.nodes.iter_mut().map(|node| node.keep()).collect()
    }
}
