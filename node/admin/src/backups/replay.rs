//! Reads the shipped log that continues a backup, and works out up to when it is complete.
//!
//! `plan` links the objects' ranges into one chain for each group. This module then reads the
//! objects in order, and offers each entry to the restore, a few objects at a time.

mod plan;

use super::BackupError::{self, Damaged};
use super::archive::Archive;
use super::consent::{GroupKey, GroupLogIndexes};
use super::manifest::Manifest;
use super::shipped::credible_time;
use super::shipped::format::ShippedObject;
use super::timestamp;
use futures::StreamExt;
use plan::{Chain, Plan};
use sojourn_cluster::MachineEntry;
use sojourn_engine::backup::replay::Offered;
use sojourn_node_runtime::health::format_numbered_list;
use sojourn_proto::stored::ConsentSpan;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How many objects are downloaded at the same time.
const CONCURRENT_OBJECT_READS: usize = 8;

/// The part of the shipped log that continues one backup.
pub struct ShippedLog<'a> {
    archive: &'a Archive,
    backup_at: i64,
    plan: Plan,
}

/// Where a replay ended.
pub struct LogEnd {
    /// How many objects had entries to apply.
    pub objects: usize,
    /// The highest feature level that any object was written at.
    pub(super) level: u32,
    /// The changes that are missing because of a gap in the log. Empty if the log is intact.
    pub gaps: Vec<String>,
    groups: BTreeMap<GroupKey, GroupEnd>,
}

/// How far a group has been replayed.
#[derive(Clone, Copy)]
struct GroupEnd {
    /// The index of the last entry that was applied.
    index: u64,
    /// The group's log has no other change up to this index.
    through: u64,
    /// The group has everything that it acknowledged before this time.
    complete_at: i64,
}

/// A group's progress along its chain.
struct Cursor<'a> {
    chain: &'a Chain,
    /// The time of the backup, which a wrong clock may have put in the future.
    backup_at: i64,
    /// The number of the chain's current range.
    range: usize,
    /// The entries of that range that have been read, but not applied.
    entries: VecDeque<MachineEntry>,
    end: GroupEnd,
    /// If the next entry waits for another group: the time at which it was decided.
    waits_since: Option<i64>,
    /// The current range's object is damaged.
    is_cut_off: bool,
}

impl<'a> ShippedLog<'a> {
    /// Reads the headers of the objects after a backup. Returns `None` if there are no objects, or
    /// if the backup is from before the log was shipped.
    pub async fn find(
        archive: &'a Archive,
        backup: &Manifest,
    ) -> Result<Option<ShippedLog<'a>>, BackupError> {
        let backup_at = backup.at.as_microsecond();
        let plan = Plan::read(archive, backup).await?;
        Ok(plan.map(|plan| ShippedLog { archive, backup_at, plan }))
    }

    /// Reads and checks every entry, without applying any.
    pub async fn verify(&self) -> Result<LogEnd, BackupError> {
        self.replay(|_, _| Ok(Offered::Applied)).await
    }

    /// Offers each group's entries in order. An entry that has to wait is offered again whenever
    /// another group has advanced.
    pub(super) async fn replay(
        &self,
        mut offer: impl FnMut(GroupKey, &MachineEntry) -> Result<Offered, String>,
    ) -> Result<LogEnd, BackupError> {
        let chains = self.plan.chains.iter();
        let mut cursors: BTreeMap<GroupKey, Cursor<'_>> =
            chains.map(|(group, chain)| (*group, Cursor::new(chain, self.backup_at))).collect();
        let mut damaged = self.plan.damaged.clone();

        let needed = self.plan.files_with_entries();
        let mut objects = futures::stream::iter(needed.iter().copied())
            .map(async |file| (file, self.read_object(file).await))
            .buffered(CONCURRENT_OBJECT_READS);

        let mut current = None;
        loop {
            // A last round takes the ranges that only confirm a group's position.
            let next = objects.next().await;
            let is_last = next.is_none();
            let read_up_to = next.as_ref().map_or(usize::MAX, |(file, _)| *file);
            if let Some((file, object)) = next {
                current = object?.ok().map(|object| (file, object));
            }

            let mut has_advanced = true;
            while has_advanced {
                has_advanced = false;
                for (group, cursor) in &mut cursors {
                    while let Some(file) = cursor.next_file().filter(|file| *file <= read_up_to) {
                        if cursor.needs_entries() {
                            match self.read_entries(file, current.as_ref(), *group).await? {
                                Ok(entries) => cursor.take_entries(entries),
                                Err(why) => {
                                    damaged.insert(file, why);
                                    cursor.is_cut_off = true;
                                    break;
                                }
                            }
                        }
                        has_advanced |= cursor.offer_entries(|entry| offer(*group, entry))?;
                        if cursor.waits_since.is_some() {
                            break;
                        }
                    }
                }
            }

            if is_last {
                return Ok(self.describe_end(&cursors, &damaged, needed.len()));
            }
        }
    }

    /// Reads an object. The inner error says how it is damaged.
    async fn read_object(&self, file: usize) -> Result<Result<ShippedObject, String>, BackupError> {
        separate_damage(ShippedObject::read(self.archive, &self.plan.files[file].name).await)
    }

    /// Reads a group's entries from an object. That is normally the `current` one, unless the group
    /// has had to wait for another.
    async fn read_entries(
        &self,
        file: usize,
        current: Option<&(usize, ShippedObject)>,
        group: GroupKey,
    ) -> Result<Result<Vec<MachineEntry>, String>, BackupError> {
        if let Some((_, object)) = current.filter(|(number, _)| *number == file) {
            return separate_damage(object.entries(group));
        }
        match self.read_object(file).await? {
            Ok(object) => separate_damage(object.entries(group)),
            Err(why) => Ok(Err(why)),
        }
    }

    fn describe_end(
        &self,
        cursors: &BTreeMap<GroupKey, Cursor<'_>>,
        damaged: &BTreeMap<usize, String>,
        objects: usize,
    ) -> LogEnd {
        let groups: BTreeMap<GroupKey, GroupEnd> =
            cursors.iter().map(|(group, cursor)| (*group, cursor.final_end())).collect();
        let describe = |has_ended: &dyn Fn(&Cursor<'_>) -> bool, why: &str| {
            let ended = cursors.iter().filter(|(_, cursor)| has_ended(cursor));
            let ended = BTreeSet::from_iter(ended.map(|(group, _)| *group));
            let since = timestamp(ended.iter().map(|group| groups[group].complete_at).min()?);
            Some(format!("the changes in {} since {since:.0}, because {why}", name_groups(&ended)))
        };

        let mut gaps = Vec::new();
        if self.plan.is_interrupted {
            let since = timestamp(groups.values().map(|end| end.complete_at).min().unwrap_or(0));
            gaps.push(format!(
                "the changes since {since:.0}, because the log was interrupted or the cluster was \
                 set back to a copy of its data; only a later backup can have them"
            ));
        } else {
            let is_missing = |cursor: &Cursor<'_>| cursor.is_at_end() && cursor.chain.has_gap;
            gaps.extend(describe(&is_missing, "part of the log is missing or unreadable"));
        }
        gaps.extend(describe(&|cursor| cursor.is_cut_off, "part of the log is damaged"));
        gaps.extend(damaged.values().next().map(|first| match damaged.len() {
            1 => format!("the content of a damaged log object: {first}"),
            count => format!("the content of {count} damaged log objects, including: {first}"),
        }));

        // Without a gap, only the last moments of the log can wait for another group.
        if !gaps.is_empty() {
            let why = "they depend on a missing merge or definition";
            gaps.extend(describe(&|cursor| cursor.waits_since.is_some(), why));
        }
        LogEnd { objects, level: self.plan.level, gaps, groups }
    }
}

/// Separates damage, at which a replay stops, from the errors that make it fail.
fn separate_damage<T>(result: Result<T, BackupError>) -> Result<Result<T, String>, BackupError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(Damaged(why)) => Ok(Err(why)),
        Err(error) => Err(error),
    }
}

fn name_groups(groups: &BTreeSet<GroupKey>) -> String {
    let shards = Vec::from_iter(groups.iter().flatten());
    let catalog = groups.contains(&None).then(|| "the catalog".to_owned());
    let shards = (!shards.is_empty()).then(|| format_numbered_list("shard", &shards));
    Vec::from_iter(catalog.into_iter().chain(shards)).join(" and ")
}

impl<'a> Cursor<'a> {
    fn new(chain: &'a Chain, backup_at: i64) -> Cursor<'a> {
        let index = chain.anchor.index;
        Cursor {
            chain,
            backup_at,
            range: 0,
            entries: VecDeque::new(),
            end: GroupEnd { index, through: index, complete_at: credible_time(backup_at) },
            waits_since: None,
            is_cut_off: false,
        }
    }

    fn is_at_end(&self) -> bool {
        self.range == self.chain.ranges.len()
    }

    /// The object that holds the current range, unless the group has ended.
    fn next_file(&self) -> Option<usize> {
        let range = self.chain.ranges.get(self.range).filter(|_| !self.is_cut_off)?;
        Some(range.file)
    }

    fn needs_entries(&self) -> bool {
        self.entries.is_empty() && self.chain.ranges[self.range].last.index > self.end.index
    }

    /// Takes the current range's entries, of which the first may repeat those of another range.
    fn take_entries(&mut self, mut entries: Vec<MachineEntry>) {
        entries.retain(|entry| entry.at.index > self.end.index);
        self.entries = entries.into();
    }

    /// Offers the rest of the current range, and moves to the next unless an entry has to wait.
    /// Returns whether any entry was applied.
    fn offer_entries(
        &mut self,
        mut offer: impl FnMut(&MachineEntry) -> Result<Offered, String>,
    ) -> Result<bool, BackupError> {
        let start = self.end.index;
        while let Some(entry) = self.entries.front() {
            let index = entry.at.index;
            let unusable = |why: String| Damaged(format!("the log cannot be replayed: {why}"));
            if let Offered::Waits { decided_at } = offer(entry).map_err(unusable)? {
                self.waits_since = Some(decided_at);
                return Ok(self.end.index > start);
            }
            self.end = GroupEnd { index, through: index, ..self.end };
            self.entries.pop_front();
        }

        let range = &self.chain.ranges[self.range];
        self.end.through = self.end.through.max(range.through);
        // Later entries with an earlier time show that the clock has been set back.
        let has_advanced = self.end.index > start;
        if range.complete_at > self.end.complete_at || (has_advanced && range.complete_at > 0) {
            self.end.complete_at = range.complete_at.max(credible_time(self.backup_at));
        }
        self.waits_since = None;
        self.range += 1;
        Ok(has_advanced)
    }

    /// An entry that still waits was acknowledged after it was decided, and so were all later ones.
    fn final_end(&self) -> GroupEnd {
        let complete_at = self.end.complete_at.max(self.waits_since.map_or(0, credible_time));
        let complete_at = if complete_at > 0 { complete_at } else { self.backup_at };
        GroupEnd { complete_at, ..self.end }
    }
}

impl LogEnd {
    /// Everything that was acknowledged before this time has been replayed.
    pub fn complete_at(&self) -> i64 {
        self.groups.values().map(|end| end.complete_at).min().unwrap_or(0)
    }

    /// The index of each group's last replayed entry.
    pub(super) fn indexes(&self) -> GroupLogIndexes {
        self.groups.iter().map(|(group, end)| (*group, end.index)).collect()
    }

    /// Compares the end of the log with the consent log, which notes each group's position even
    /// while nothing is shipped. A group that stayed where its log ends is complete for longer.
    /// Returns a description of the groups that went further.
    pub fn compare_with_consent_log(&mut self, spans: &[ConsentSpan]) -> Option<String> {
        let mut ahead = BTreeSet::new();
        let mut last_seen_at = 0;
        for span in spans {
            let Some(end) = self.groups.get_mut(&span.shard) else {
                continue;
            };
            if credible_time(span.current_at) <= end.complete_at {
                continue;
            }

            if span.up_to > end.through {
                ahead.insert(span.shard);
                last_seen_at = last_seen_at.max(span.current_at);
            } else if span.up_to >= end.index && self.gaps.is_empty() {
                end.complete_at = span.current_at;
            }
        }

        let since = ahead.iter().map(|group| self.groups[group].complete_at).min()?;
        let until = timestamp(last_seen_at.max(since));
        let since = timestamp(since);
        Some(format!(
            "the changes in {} since {since:.0}; the cluster ran until at least {until:.0}",
            name_groups(&ahead)
        ))
    }
}

#[cfg(test)]
mod tests;
