//! Links the ranges of the shipped objects into one chain for each group, from their headers.
//!
//! A missing object ends only the chains that need it. A *break* ends all of them: if the cluster
//! was set back to a copy of its data, the later objects belong to another history, even for the
//! groups in which the two happen to fit together.

use super::separate_damage;
use crate::backups::archive::Archive;
use crate::backups::consent::GroupKey;
use crate::backups::manifest::Manifest;
use crate::backups::shipped::credible_time;
use crate::backups::shipped::files::{self, ShippedFile};
use crate::backups::shipped::format::{self, ShippedObject};
use crate::backups::{BackupError, MAX_CONCURRENT_FILE_REQUESTS};
use futures::StreamExt;
use sojourn_engine::backup::shipped::link_to;
use sojourn_proto::stored::{LogLink, ShippedHeader};
use std::collections::{BTreeMap, BTreeSet};

/// How many of a group's ranges are searched for a position that another node repeats.
const RECENT_RANGES: usize = 4;

/// The ranges to replay. Objects are referred to by their place in `files`.
pub(super) struct Plan {
    pub files: Vec<ShippedFile>,
    pub chains: BTreeMap<GroupKey, Chain>,
    /// Why each damaged header cannot be read.
    pub damaged: BTreeMap<usize, String>,
    /// The chains end at a break.
    pub is_interrupted: bool,
    /// The highest feature level in any header.
    pub level: u32,
}

/// One group's ranges, of which each continues the previous one.
pub(super) struct Chain {
    /// The backup's last entry.
    pub anchor: LogLink,
    pub ranges: Vec<Range>,
    /// The location has later ranges, but not those in between.
    pub has_gap: bool,
}

/// The entries of one group in one object.
#[derive(Clone, Copy)]
pub(super) struct Range {
    pub file: usize,
    /// The last object which confirms that the group ended with `last`.
    confirmed_by: usize,
    after: LogLink,
    pub last: LogLink,
    pub through: u64,
    pub complete_at: i64,
}

/// An object that does not belong to the same history as the earlier ones.
#[derive(Clone, Copy)]
struct Break {
    file: usize,
    /// The group that shows it.
    group: GroupKey,
}

/// What the headers say.
#[derive(Default)]
struct Headers {
    ranges: BTreeMap<GroupKey, Vec<Range>>,
    /// By folder and node: the furthest index that the node has stated for each group, with the
    /// time at which the group ended there.
    furthest: BTreeMap<(String, u64), BTreeMap<GroupKey, (u64, i64)>>,
    breaks: Vec<Break>,
}

/// Builds chains, and reads objects where their headers do not show how two ranges overlap.
struct Linker<'a> {
    archive: &'a Archive,
    backup: &'a str,
    files: &'a [ShippedFile],
}

/// The ID of the backup whose folder has an object.
fn folder_of(file: &ShippedFile) -> &str {
    file.name.rsplit('/').nth(1).unwrap_or_default()
}

/// The entry at which a backup ends in each group, if it records them.
fn anchors_of(backup: &Manifest) -> Option<BTreeMap<GroupKey, LogLink>> {
    let shards = (0..).map(Some).zip(&backup.shards);
    let groups = shards.chain([(None, &backup.catalog)]);
    groups.map(|(key, group)| Some((key, group.anchor()?))).collect()
}

impl Plan {
    /// Returns `None` if no log continues the backup.
    pub(super) async fn read(
        archive: &Archive,
        backup: &Manifest,
    ) -> Result<Option<Plan>, BackupError> {
        let Some(anchors) = anchors_of(backup) else {
            return Ok(None);
        };
        let files = files::list_after(archive, &backup.cluster, &backup.id).await?;
        if files.is_empty() {
            return Ok(None);
        }

        let mut headers = Headers::default();
        let mut damaged = BTreeMap::new();
        let mut level = 0;
        let mut reads = futures::stream::iter(0..files.len())
            .map(async |file| (file, format::read_header(archive, &files[file].name).await))
            .buffered(MAX_CONCURRENT_FILE_REQUESTS);
        while let Some((file, header)) = reads.next().await {
            match separate_damage(header)? {
                Ok(header) if header.cluster == backup.cluster => {
                    level = level.max(header.level);
                    headers.add(file, folder_of(&files[file]), &header);
                }
                Ok(_) => {}
                Err(why) => _ = damaged.insert(file, why),
            }
        }
        drop(reads);

        let linker = Linker { archive, backup: &backup.id, files: &files };
        let (chains, is_interrupted) = linker.link_first_history(headers, &anchors).await?;
        Ok(Some(Plan { files, chains, damaged, is_interrupted, level }))
    }

    /// The objects that hold entries of any chain.
    pub(super) fn files_with_entries(&self) -> BTreeSet<usize> {
        let ranges = self.chains.values().flat_map(|chain| &chain.ranges);
        ranges.filter(|range| range.after != range.last).map(|range| range.file).collect()
    }
}

impl Headers {
    fn add(&mut self, file: usize, folder: &str, header: &ShippedHeader) {
        self.check_for_setback(file, folder, header);

        for shipped in &header.ranges {
            let (Some(after), Some(last)) = (shipped.after, shipped.last) else {
                continue;
            };
            let through = shipped.through;
            let complete_at = credible_time(shipped.complete_at);
            let confirmed_by = file;
            let ranges = self.ranges.entry(shipped.shard).or_default();

            // Every object states every group's position, and only the latest time matters.
            let mut recent = ranges.iter_mut().rev().take(RECENT_RANGES);
            match recent.find(|known| after == last && known.last == last) {
                Some(known) if complete_at > 0 => {
                    known.confirmed_by = file;
                    known.through = known.through.max(through);
                    known.complete_at = known.complete_at.max(complete_at);
                }
                Some(_) => {}
                None => {
                    ranges.push(Range { file, confirmed_by, after, last, through, complete_at })
                }
            }
        }
    }

    /// Notes a break if a node is behind its earlier objects in one group, and ahead in another.
    /// That cannot happen within one history, in whatever order the objects were written. It shows
    /// two histories that changed different groups, whose links would fit together.
    fn check_for_setback(&mut self, file: usize, folder: &str, header: &ShippedHeader) {
        let furthest = self.furthest.entry((folder.to_owned(), header.node)).or_default();
        let mut behind = None;
        let mut is_ahead = false;

        // Any other range may end before its group's log did.
        for range in header.ranges.iter().filter(|range| range.complete_at > 0) {
            let index = range.last.map_or(0, |last| last.index);
            let stated = (index, range.complete_at);
            let known = furthest.entry(range.shard).or_insert(stated);
            // A restarted node may state an old position of another node's group, with its time.
            if index < known.0 && range.complete_at > known.1 {
                behind = Some(range.shard);
            }
            is_ahead |= index > known.0;
            *known = stated.max(*known);
        }

        if let Some(group) = behind.filter(|_| is_ahead) {
            self.breaks.push(Break { file, group });
        }
    }
}

impl Chain {
    /// The last entry of the chain.
    fn tip(&self) -> LogLink {
        self.ranges.last().map_or(self.anchor, |range| range.last)
    }

    /// How many objects there are up to the last one that confirms the chain's end.
    fn confirming_files(&self) -> usize {
        let tip = self.tip();
        let at_tip = self.ranges.iter().rev().take_while(|range| range.last == tip);
        at_tip.map(|range| range.confirmed_by + 1).max().unwrap_or(0)
    }
}

impl Linker<'_> {
    /// Links the chains of the history that continued the backup first. Also returns whether a
    /// break ends them.
    async fn link_first_history(
        &self,
        mut headers: Headers,
        anchors: &BTreeMap<GroupKey, LogLink>,
    ) -> Result<(BTreeMap<GroupKey, Chain>, bool), BackupError> {
        for ranges in headers.ranges.values_mut() {
            ranges.sort_by_key(|range| (range.after.index, range.last.index, range.file));
        }

        let mut breaks = std::mem::take(&mut headers.breaks);
        let mut limit = breaks.iter().map(|found| found.file).min().unwrap_or(self.files.len());
        loop {
            let mut chains = BTreeMap::new();
            let mut next_limit = limit;
            for (&group, &anchor) in anchors {
                let ranges = headers.ranges.get(&group).into_iter().flatten();
                let ranges = Vec::from_iter(ranges.filter(|range| range.file < limit).copied());
                let mut chain = Chain { anchor, ranges: Vec::new(), has_gap: false };
                if let Some(file) = self.link(group, &mut chain, &ranges).await? {
                    next_limit = next_limit.min(file);
                    breaks.push(Break { file, group });
                }
                chains.insert(group, chain);
            }

            // Other nodes may have shipped the second history before the break showed. Only the
            // objects up to the end of a broken chain are certain to be of the first.
            if next_limit == limit {
                let broken = breaks.iter().filter_map(|found| chains.get(&found.group));
                next_limit = broken.map(Chain::confirming_files).max().unwrap_or(limit).min(limit);
            }
            if next_limit == limit {
                return Ok((chains, !breaks.is_empty()));
            }
            limit = next_limit;
        }
    }

    /// Extends a chain with ranges that are sorted by their starts. If it finds a break, returns
    /// the object.
    async fn link(
        &self,
        group: GroupKey,
        chain: &mut Chain,
        ranges: &[Range],
    ) -> Result<Option<usize>, BackupError> {
        for range in ranges {
            let tip = chain.tip();
            if range.after == tip || range.last == tip {
                chain.ranges.push(*range);
                continue;
            }
            if range.last.index < chain.anchor.index {
                continue;
            }

            if range.after.index > tip.index {
                // After a cold copy, as after a long outage, the log resumes from a new backup.
                let last_file = chain.ranges.last().map(|last| &self.files[last.file]);
                let folder = last_file.map_or(self.backup, folder_of);
                chain.has_gap = true;
                return Ok((folder_of(&self.files[range.file]) > folder).then_some(range.file));
            }

            // The range overlaps the chain, so the one that goes further must have the other's end.
            let extends = range.last.index > tip.index;
            let covering = chain.ranges.partition_point(|own| own.last.index < range.last.index);
            let rival = chain.ranges.get(covering).or(chain.ranges.last()).copied();
            let agrees = match rival {
                _ if extends => self.has_entry(group, range, tip).await?,
                _ if range.last == chain.anchor => Some(true),
                Some(own) => self.has_entry(group, &own, range.last).await?,
                None => Some(false),
            };

            match agrees {
                Some(true) if extends => chain.ranges.push(*range),
                Some(false) => return Ok(Some(range.file.max(rival.map_or(0, |own| own.file)))),
                // The range may still be the only one to show that the log went further.
                None if extends => chain.has_gap = true,
                Some(true) | None => {}
            }
        }

        chain.has_gap &= ranges.iter().any(|range| range.last.index > chain.tip().index);
        Ok(None)
    }

    /// Whether a range has this entry; `None` if its object is damaged.
    async fn has_entry(
        &self,
        group: GroupKey,
        range: &Range,
        link: LogLink,
    ) -> Result<Option<bool>, BackupError> {
        if !(range.after.index + 1..range.last.index).contains(&link.index) {
            return Ok(Some(range.after == link || range.last == link));
        }
        let object = ShippedObject::read(self.archive, &self.files[range.file].name).await;
        let entries = separate_damage(object.and_then(|object| object.entries(group)))?;
        Ok(entries.ok().map(|entries| entries.iter().any(|entry| link_to(entry) == link)))
    }
}
