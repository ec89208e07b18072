//! Faults that start and end with a healthy cluster: rolling restarts, membership changes and disk
//! damage. At most one node is damaged at a time, so no data may be lost.

use super::nemesis::{About, Nemesis, brief};
use super::plan::{Draw, Kind};
use crate::cluster::remove;
use anyhow::{Context, Result, bail};
use std::path::{Path, PathBuf};

/// The exit code of a node whose data is damaged or unsafe.
const UNSAFE: i32 = 5;

impl Nemesis {
    /// Injects a fault, and waits until the cluster is healthy again.
    pub(super) async fn heavy(&mut self, kind: Kind, draw: &Draw) -> Result<(String, String)> {
        self.whole().await.context("before it")?;
        let outcome = match kind {
            Kind::Rolling => self.rolling().await?,
            Kind::Drain => self.drain(draw).await?,
            Kind::Exchange => self.exchange(draw).await?,
            Kind::DiskFull | Kind::SyncFails => self.disk(kind, draw).await?,
            Kind::Damage => self.damage(draw).await?,
            Kind::LostDisk => self.lost_disk(draw).await?,
            Kind::Copy => self.copy(draw).await?,
            Kind::Addresses => self.addresses(draw).await?,
            Kind::Restore => self.restore().await?,
            other => bail!("{} needs no whole cluster", other.words()),
        };
        self.watch.these(&self.cluster);
        self.whole().await.context("after it")?;
        Ok(outcome)
    }

    async fn rolling(&mut self) -> Result<(String, String)> {
        let members = self.members.clone();
        for place in &members {
            self.cluster.stop(*place).await?;
            self.cluster.again(*place).await?;
            self.watch.these(&self.cluster);
            self.whole().await?;
        }
        Ok((format!("all {} nodes", members.len()), "each ended well and came back".into()))
    }

    async fn drain(&mut self, draw: &Draw) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        self.cluster.drain(place).await?;
        self.cluster.whole(self.members.len() - 1).await?;
        self.cluster.activate(place).await?;
        self.whole().await?;
        Ok((self.named(place), "gave all away, and took its part again".into()))
    }

    async fn joins(&mut self) -> Result<usize> {
        let place = self.cluster.add().await?;
        self.members.insert(place);
        self.auditor.also(&self.cluster.node(place).url())?;
        self.watch.these(&self.cluster);
        self.whole().await?;
        Ok(place)
    }

    /// Removes a node. One time in three, another node is killed during the removal.
    async fn leaves(&mut self, draw: &Draw) -> Result<(usize, String)> {
        let old = self.pick(draw.who)?;
        let change = self.cluster.apply(vec![remove(self.cluster.id(old))]).await?;
        let mut meanwhile = String::new();
        if draw.how.is_multiple_of(3) {
            let other = self.pick(draw.other)?;
            self.cluster.kill(other)?;
            meanwhile = format!("; {} killed in the middle", self.named(other));
            tokio::time::sleep(draw.lasts / 3).await;
            self.cluster.begin_again(other)?;
            self.cluster.there(other).await?;
        }
        self.cluster.done(&change).await?;
        self.cluster.gone(old).await?;
        self.members.remove(&old);
        self.watch.these(&self.cluster);
        self.whole().await?;
        Ok((old, meanwhile))
    }

    async fn exchange(&mut self, draw: &Draw) -> Result<(String, String)> {
        let (new, old, meanwhile, order) = if draw.how.is_multiple_of(2) {
            let new = self.joins().await?;
            // Prevents the new node from being chosen to leave.
            self.hit_too(new);
            let (old, meanwhile) = self.leaves(draw).await?;
            (new, old, meanwhile, "then")
        } else {
            let (old, meanwhile) = self.leaves(draw).await?;
            (self.joins().await?, old, meanwhile, "after")
        };
        Ok((
            format!("{} joins, {order} {} leaves{meanwhile}", self.named(new), self.named(old)),
            "whole".into(),
        ))
    }

    /// Fills a node's disk or makes its fsyncs fail. The node must exit and say why.
    async fn disk(&mut self, kind: Kind, draw: &Draw) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        let since = self.cluster.stderr_length(place);
        let faults = self.cluster.faults(place)?;
        let (what, says): (String, &[&str]) = if kind == Kind::DiskFull {
            let room = draw.how % (64 << 10);
            faults.room(Some(room))?;
            (format!("{}, {room} bytes left", self.named(place)), &["the disk is full"])
        } else {
            faults.sync_fails(true)?;
            // A failure in the Raft log mentions "sync", whereas one in the history store has only
            // the OS error text.
            (self.named(place), &["sync", "Input/output error"])
        };

        let ended = self.cluster.ended(place).await;
        let faults = self.cluster.faults(place)?;
        faults.room(None)?;
        faults.sync_fails(false)?;
        let came = match ended {
            Ok(status) => {
                let words = self.cluster.last_error(place, since).await?;
                if status.code() != Some(UNSAFE) || !says.iter().any(|w| words.contains(w)) {
                    let node = self.named(place);
                    let text = format!(
                        "{}: {node} ended with {status} and does not say any of {says:?}: {words}",
                        kind.words()
                    );
                    self.finds(About::Liveness, text);
                }
                format!("ended with {status}: {words}")
            }
            Err(error) => {
                let text =
                    format!("{}: {} goes on: {}", kind.words(), self.named(place), brief(&error));
                self.finds(About::Liveness, text);
                self.cluster.kill(place)?;
                "went on, and was killed".into()
            }
        };

        let since = self.cluster.stderr_length(place);
        self.cluster.begin_again(place)?;
        if let Some(status) = self.cluster.serves_or_ended(place).await? {
            let words = self.cluster.last_error(place, since).await?;
            let text = format!(
                "{}: {what}, {came}; started again, it ended with {status}: {words}",
                kind.words()
            );
            self.finds(About::Liveness, text);
            return self.replace(place, what, "did not come back, and was replaced").await;
        }
        self.cluster.there(place).await?;
        Ok((what, came))
    }

    /// Damages a file. The node must refuse to start and say why, report the damage and hand over
    /// its shards, or recover fully.
    async fn damage(&mut self, draw: &Draw) -> Result<(String, String)> {
        let place = self.pick(draw.who)?;
        if draw.how.is_multiple_of(2) {
            self.cluster.stop(place).await?;
        } else {
            self.cluster.kill(place)?;
        }

        let data = self.cluster.node(place).data();
        let damaged = damage(&data, draw)?;
        let what = format!("{}: {damaged}", self.named(place));

        let since = self.cluster.stderr_length(place);
        self.cluster.begin_again(place)?;
        let ended = match self.cluster.serves_or_ended(place).await? {
            Some(status) => Some(status),
            None => {
                self.cluster.there(place).await?;
                self.watch.these(&self.cluster);
                let whole = self.whole().await;
                if self.cluster.lives(place) {
                    if let Err(error) = whole {
                        // The node neither refused to start nor recovered.
                        let error = brief(&error);
                        self.finds(
                            About::Liveness,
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
                        Err(error) if self.cluster.lives(place) => return Err(error),
                        // A compaction has reached the damage in the meantime, and stopped the
                        // node.
                        Err(_) => {}
                    }
                }
                Some(self.cluster.ended(place).await?)
            }
        };

        let words = self.cluster.last_error(place, since).await?;
        let code = ended.and_then(|status| status.code());
        let names = words.contains(&data.display().to_string());
        if !words.starts_with("error: ") || code.is_none_or(|code| code == 0) || !names {
            let text =
                format!("damaged file: {what}: it ended with {code:?} and no clear words: {words}");
            self.finds(About::Liveness, text);
        }
        let came = format!("refused, and was replaced: {words}");
        self.replace(place, what, &came).await
    }

    /// The damage that a node reports once it has verified its history. Such a node must hand over
    /// its shards.
    async fn reported_damage(&self, place: usize) -> Result<Option<String>> {
        let found = self.cluster.history_damage(place).await?;
        if found.is_some() {
            self.cluster.owns_nothing(place).await?;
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
        self.cluster.begin_again(place)?;
        self.cluster.there(place).await?;
        self.watch.these(&self.cluster);
        let change = self.cluster.apply(vec![remove(old)]).await?;
        self.cluster.done(&change).await?;
        self.whole().await?;
        Ok((what, format!("{came}; now {}", self.named(place))))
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
fn damage(data: &Path, draw: &Draw) -> Result<String> {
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

            let draw = Draw {
                who: 0,
                other: draw % 3,
                how: draw.wrapping_mul(2_654_435_761),
                lasts: Duration::ZERO,
            };
            let outcome = damage(folder.path(), &draw)?;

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
