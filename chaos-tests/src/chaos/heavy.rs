//! Faults that start and end with a healthy cluster: rolling restarts, membership changes and disk
//! damage. At most one node is damaged at a time, so no data may be lost.

use super::nemesis::{Nemesis, ViolationKind, error_without_logs};
use super::plan::{FaultKind, FaultParameters};
use crate::cluster::remove;
use anyhow::{Context, Result, bail};
use std::path::{Path, PathBuf};

/// The exit code of a node whose data is damaged or unsafe.
const UNSAFE_DATA_EXIT_CODE: i32 = 5;

impl Nemesis {
    /// Injects a fault, and waits until the cluster is healthy again.
    pub(super) async fn inject_heavy_fault(
        &mut self,
        kind: FaultKind,
        draw: &FaultParameters,
    ) -> Result<(String, String)> {
        self.wait_until_healthy().await.context("before it")?;
        let outcome = match kind {
            FaultKind::Rolling => self.rolling_restart().await?,
            FaultKind::Drain => self.drain(draw).await?,
            FaultKind::Exchange => self.exchange_node(draw).await?,
            FaultKind::DiskFull | FaultKind::SyncFails => {
                self.inject_disk_fault(kind, draw).await?
            }
            FaultKind::Damage => self.inject_file_damage(draw).await?,
            FaultKind::LostDisk => self.bootstrap_on_lost_disk(draw).await?,
            FaultKind::Copy => self.start_copy_of_node(draw).await?,
            FaultKind::Addresses => self.change_addresses(draw).await?,
            FaultKind::Restore => self.restore().await?,
            other => bail!("{} needs no whole cluster", other.description()),
        };
        self.watch.track_running_nodes(&self.cluster);
        self.wait_until_healthy().await.context("after it")?;
        Ok(outcome)
    }

    async fn rolling_restart(&mut self) -> Result<(String, String)> {
        let members = self.members.clone();
        for place in &members {
            self.cluster.stop(*place).await?;
            self.cluster.restart(*place).await?;
            self.watch.track_running_nodes(&self.cluster);
            self.wait_until_healthy().await?;
        }
        Ok((format!("all {} nodes", members.len()), "each ended well and came back".into()))
    }

    async fn drain(&mut self, draw: &FaultParameters) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        self.cluster.drain(place).await?;
        self.cluster.wait_until_healthy(self.members.len() - 1).await?;
        self.cluster.activate(place).await?;
        self.wait_until_healthy().await?;
        Ok((self.node_label(place), "gave all away, and took its part again".into()))
    }

    async fn add_node(&mut self) -> Result<usize> {
        let place = self.cluster.add().await?;
        self.members.insert(place);
        self.auditor.add_node(&self.cluster.node(place).url())?;
        self.watch.track_running_nodes(&self.cluster);
        self.wait_until_healthy().await?;
        Ok(place)
    }

    /// Removes a node. One time in three, another node is killed during the removal.
    async fn remove_node(&mut self, draw: &FaultParameters) -> Result<(usize, String)> {
        let old = self.pick(draw.who)?;
        let change = self.cluster.apply(vec![remove(self.cluster.id(old))]).await?;
        let mut meanwhile = String::new();
        if draw.how.is_multiple_of(3) {
            let other = self.pick(draw.other)?;
            self.cluster.kill(other)?;
            meanwhile = format!("; {} killed in the middle", self.node_label(other));
            tokio::time::sleep(draw.lasts / 3).await;
            self.cluster.relaunch(other)?;
            self.cluster.wait_until_ready(other).await?;
        }
        self.cluster.wait_for_change(&change).await?;
        self.cluster.wait_for_removed_node_exit(old).await?;
        self.members.remove(&old);
        self.watch.track_running_nodes(&self.cluster);
        self.wait_until_healthy().await?;
        Ok((old, meanwhile))
    }

    async fn exchange_node(&mut self, draw: &FaultParameters) -> Result<(String, String)> {
        let (new, old, meanwhile, order) = if draw.how.is_multiple_of(2) {
            let new = self.add_node().await?;
            // Prevents the new node from being chosen to leave.
            self.mark_targeted(new);
            let (old, meanwhile) = self.remove_node(draw).await?;
            (new, old, meanwhile, "then")
        } else {
            let (old, meanwhile) = self.remove_node(draw).await?;
            (self.add_node().await?, old, meanwhile, "after")
        };
        Ok((
            format!(
                "{} joins, {order} {} leaves{meanwhile}",
                self.node_label(new),
                self.node_label(old)
            ),
            "whole".into(),
        ))
    }

    /// Fills a node's disk or makes its fsyncs fail. The node must exit and say why.
    async fn inject_disk_fault(
        &mut self,
        kind: FaultKind,
        draw: &FaultParameters,
    ) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        let since = self.cluster.stderr_length(place);
        let faults = self.cluster.faults(place)?;
        let (what, says): (String, &[&str]) = if kind == FaultKind::DiskFull {
            let room = draw.how % (64 << 10);
            faults.limit_disk_space(Some(room))?;
            (format!("{}, {room} bytes left", self.node_label(place)), &["the disk is full"])
        } else {
            faults.set_sync_failure(true)?;
            // A failure in the Raft log mentions "sync", whereas one in the history store has only
            // the OS error text.
            (self.node_label(place), &["sync", "Input/output error"])
        };

        let ended = self.cluster.wait_for_exit(place).await;
        let faults = self.cluster.faults(place)?;
        faults.limit_disk_space(None)?;
        faults.set_sync_failure(false)?;
        let came = match ended {
            Ok(status) => {
                let words = self.cluster.last_error(place, since).await?;
                if status.code() != Some(UNSAFE_DATA_EXIT_CODE)
                    || !says.iter().any(|w| words.contains(w))
                {
                    let node = self.node_label(place);
                    let text = format!(
                        "{}: {node} ended with {status} and does not say any of {says:?}: {words}",
                        kind.description()
                    );
                    self.record_violation(ViolationKind::Liveness, text);
                }
                format!("ended with {status}: {words}")
            }
            Err(error) => {
                let text = format!(
                    "{}: {} goes on: {}",
                    kind.description(),
                    self.node_label(place),
                    error_without_logs(&error)
                );
                self.record_violation(ViolationKind::Liveness, text);
                self.cluster.kill(place)?;
                "went on, and was killed".into()
            }
        };

        let since = self.cluster.stderr_length(place);
        self.cluster.relaunch(place)?;
        if let Some(status) = self.cluster.wait_until_ready_or_exited(place).await? {
            let words = self.cluster.last_error(place, since).await?;
            let text = format!(
                "{}: {what}, {came}; started again, it ended with {status}: {words}",
                kind.description()
            );
            self.record_violation(ViolationKind::Liveness, text);
            return self.replace(place, what, "did not come back, and was replaced").await;
        }
        self.cluster.wait_until_ready(place).await?;
        Ok((what, came))
    }

    /// Damages a file. The node must refuse to start and say why, report the damage and hand over
    /// its shards, or recover fully.
    async fn inject_file_damage(&mut self, draw: &FaultParameters) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        if draw.how.is_multiple_of(2) {
            self.cluster.stop(place).await?;
        } else {
            self.cluster.kill(place)?;
        }

        let data = self.cluster.node(place).data();
        let damaged = damage_random_file(&data, draw)?;
        let what = format!("{}: {damaged}", self.node_label(place));

        let since = self.cluster.stderr_length(place);
        self.cluster.relaunch(place)?;
        let ended = match self.cluster.wait_until_ready_or_exited(place).await? {
            Some(status) => Some(status),
            None => {
                self.cluster.wait_until_ready(place).await?;
                self.watch.track_running_nodes(&self.cluster);
                let whole = self.wait_until_healthy().await;
                if self.cluster.is_alive(place) {
                    if let Err(error) = whole {
                        // The node neither refused to start nor recovered.
                        let error = error_without_logs(&error);
                        self.record_violation(
                            ViolationKind::Liveness,
                            format!("damaged file: {what}: it serves, and: {error}"),
                        );
                        self.cluster.kill(place)?;
                        return self.replace(place, what, "was not whole, and was replaced").await;
                    }
                    self.cluster.verify().await?;
                    match self.reported_damage(place).await {
                        Ok(None) => return Ok((what, "came up right".into())),
                        Ok(Some(found)) => {
                            self.cluster.kill(place)?;
                            let came = format!("reported it, and was replaced: {found}");
                            return self.replace(place, what, &came).await;
                        }
                        Err(error) if self.cluster.is_alive(place) => return Err(error),
                        // A compaction has reached the damage in the meantime, and stopped the
                        // node.
                        Err(_) => {}
                    }
                }
                Some(self.cluster.wait_for_exit(place).await?)
            }
        };

        let words = self.cluster.last_error(place, since).await?;
        let code = ended.and_then(|status| status.code());
        let names = words.contains(&data.display().to_string());
        if !words.starts_with("error: ") || code.is_none_or(|code| code == 0) || !names {
            let text =
                format!("damaged file: {what}: it ended with {code:?} and no clear words: {words}");
            self.record_violation(ViolationKind::Liveness, text);
        }
        let came = format!("refused, and was replaced: {words}");
        self.replace(place, what, &came).await
    }

    /// The damage that a node reports once it has verified its history. Such a node must hand over
    /// its shards.
    async fn reported_damage(&self, place: usize) -> Result<Option<String>> {
        let found = self.cluster.history_damage(place).await?;
        if found.is_some() {
            self.cluster.wait_until_owns_nothing(place).await?;
        }
        Ok(found)
    }

    /// Replaces a permanently lost node with an empty one.
    pub(super) async fn replace(
        &mut self,
        place: usize,
        what: String,
        came: &str,
    ) -> Result<(String, String)> {
        let old = self.cluster.id(place);
        self.cluster.lose_disk(place)?;
        self.cluster.relaunch(place)?;
        self.cluster.wait_until_ready(place).await?;
        self.watch.track_running_nodes(&self.cluster);
        let change = self.cluster.apply(vec![remove(old)]).await?;
        self.cluster.wait_for_change(&change).await?;
        self.wait_until_healthy().await?;
        Ok((what, format!("{came}; now {}", self.node_label(place))))
    }
}

/// Lists the files under a directory recursively, sorted and without lock files.
fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder)? {
            let entry = entry?;
            let kind = entry.file_type()?;
            if kind.is_dir() {
                folders.push(entry.path());
            } else if kind.is_file() && !entry.file_name().to_string_lossy().contains("lock") {
                found.push(entry.path());
            }
        }
    }
    found.sort();
    Ok(found)
}

/// Damages one file, and returns a description of the damage.
fn damage_random_file(data: &Path, draw: &FaultParameters) -> Result<String> {
    let files = files(data)?;
    // Choose the store first, so that one with many small files does not crowd out the others.
    let kind = |path: &PathBuf| {
        path.strip_prefix(data)
            .ok()
            .and_then(|p| p.components().next())
            .map(|c| c.as_os_str().to_owned())
    };
    let mut kinds: Vec<_> = files.iter().map(kind).collect();
    kinds.dedup();
    let chosen = kinds.get(draw.other as usize % kinds.len().max(1)).cloned();
    let of_kind: Vec<&PathBuf> = files.iter().filter(|p| Some(kind(p)) == chosen).collect();
    let spread = draw.how / 8;
    let path = *of_kind
        .get(spread as usize % of_kind.len().max(1))
        .context("there is no file to damage")?;

    let mut bytes = std::fs::read(path)?;
    let place = (spread as usize).checked_rem(bytes.len()).unwrap_or_default();
    let how = match (draw.how / 2) % 4 {
        _ if bytes.is_empty() => None,
        // Tiny files are not truncated, because a prefix of an ID could be another valid ID.
        0 if bytes.len() > 64 => {
            bytes.truncate(place);
            Some(format!("cut to {place} bytes"))
        }
        1 => None,
        2 if bytes.len() > 8_192 => {
            let end = (place + 4_096).min(bytes.len());
            bytes[place..end].fill(0);
            Some(format!("zeros from byte {place} to {end}"))
        }
        _ => {
            bytes[place] ^= 0xff;
            Some(format!("byte {place} turned over"))
        }
    };

    let shown = path.strip_prefix(data).unwrap_or(path).display().to_string();
    let Some(how) = how else {
        std::fs::remove_file(path)?;
        return Ok(format!("{shown} is gone"));
    };
    std::fs::write(path, bytes)?;
    Ok(format!("{shown}: {how}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn damage_changes_exactly_one_file_and_never_the_lock() -> Result<()> {
        let whole = [("node-id", 2), ("lock", 1), ("log/1.raftlog", 10_000), ("history/x/2", 100)];
        for draw in 0..200_u32 {
            let folder = tempfile::tempdir()?;
            for (name, size) in whole {
                let path = folder.path().join(name);
                std::fs::create_dir_all(path.parent().context("a folder")?)?;
                std::fs::write(path, vec![7; size])?;
            }

            let draw = FaultParameters {
                who: 0,
                other: draw % 3,
                how: draw.wrapping_mul(2_654_435_761),
                lasts: Duration::ZERO,
            };
            let outcome = damage_random_file(folder.path(), &draw)?;

            let differ: Vec<&str> = whole
                .iter()
                .filter(|(name, size)| {
                    std::fs::read(folder.path().join(name)).ok() != Some(vec![7; *size])
                })
                .map(|(name, _)| *name)
                .collect();
            assert!(differ.len() == 1 && outcome.starts_with(differ[0]), "{outcome}: {differ:?}");
            assert_ne!(differ[0], "lock");
        }
        Ok(())
    }
}
