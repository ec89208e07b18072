//! Lost disks, copied data directories, new addresses and restores, in a healthy cluster under
//! load.

use super::nemesis::Nemesis;
use super::plan::FaultParameters;
use crate::process::Setup;
use crate::process::mishaps::copy_folder;
use crate::restore::{check_hashes_match, restore_server};
use anyhow::Result;

impl Nemesis {
    /// Starts a node with an empty data directory and `--bootstrap`, which must be refused.
    pub(super) async fn bootstrap_on_lost_disk(
        &mut self,
        draw: &FaultParameters,
    ) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        self.cluster.kill(place)?;
        self.cluster.node_mut(place).lose_disk(Vec::new())?;
        self.cluster.relaunch(place)?;
        self.cluster.node_mut(place).expect_start_refused("a second cluster").await?;
        self.replace(place, self.node_label(place), "refused, and joined again").await
    }

    /// Starts a copy of a node, first alongside the original and then instead of it. Both must be
    /// refused.
    pub(super) async fn start_copy_of_node(
        &mut self,
        draw: &FaultParameters,
    ) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        self.cluster.kill(place)?;
        let mut copy = self.cluster.node(place).copy()?;
        self.cluster.restart(place).await?;
        self.wait_until_healthy().await?;
        copy.expect_start_refused("copy").await?;
        self.cluster.kill(place)?;
        let original = self.cluster.node(place).copy()?;
        let data = self.cluster.node(place).data();
        copy_folder(&copy.data(), &data)?;
        self.cluster.relaunch(place)?;
        self.cluster.node_mut(place).expect_start_refused("older copy").await?;
        copy_folder(&original.data(), &data)?;
        self.cluster.restart(place).await?;
        Ok((self.node_label(place), "refused both times".into()))
    }

    /// Restarts two nodes at new addresses.
    pub(super) async fn change_addresses(
        &mut self,
        draw: &FaultParameters,
    ) -> Result<(String, String)> {
        let places =
            std::collections::BTreeSet::from([self.pick(draw.who)?, self.pick(draw.other)?]);
        for place in &places {
            self.cluster.kill(*place)?;
        }
        for place in &places {
            self.cluster.relocate(*place).await?;
            self.cluster.relaunch(*place)?;
        }
        for place in &places {
            self.cluster.wait_until_ready(*place).await?;
            self.auditor.add_node(&self.cluster.node(*place).url())?;
        }
        let named: Vec<String> = places.iter().map(|place| self.node_label(*place)).collect();
        Ok((named.join(", "), "found again".into()))
    }

    /// Takes an incremental backup, restores it into a suspended cluster and compares the hashes.
    pub(super) async fn restore(&mut self) -> Result<(String, String)> {
        let place = self.cluster.node(0).scratch().join("backups").display().to_string();
        let backup = self.cluster.commands().json(&["backup", "now", "--to", &place]).await?;
        let (server, _) = restore_server(&place, Setup::default()).await?;
        check_hashes_match(&server, &backup).await?;
        Ok((
            format!("{} bytes, {} new", backup["bytes"], backup["new_bytes"]),
            "all hashes equal".into(),
        ))
    }
}
