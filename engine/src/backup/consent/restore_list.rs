//! Brings a backup's suppression list up to date with the consent log and the erasures that
//! followed it.
//!
//! The log's changes come in any order and may be repeated. An entry stays unless a removal is
//! later both in the catalog's log and by the clock, because a cluster that was rolled back to disk
//! snapshots reuses log indexes.

use super::ConsentLogs;
use crate::catalog::address::HASHED_ADDRESS_PREFIX;
use crate::catalog::consent::addresses_of;
use crate::catalog::consent::list_changes::address_hash;
use crate::catalog::erasures::{Erasures, find_unhashed_suppressions};
use crate::catalog::suppressions::Suppressions;
use crate::catalog::topics::{REASON_JOINED, is_customer_choice};
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::machine::ShardMachine;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_proto::stored::{ConsentSpan, Erasure, LoggedSuppression, SuppressionChange};
use sojourn_proto::v1::Suppression;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A change that is this many microseconds older than a backup may still be missing from it, as
/// nodes' clocks differ.
const CLOCK_MARGIN_MICROS: i64 = 5_000_000;

/// An entry's workspace, address hash, reason and topic.
type SuppressionKey<'a> = (&'a str, u128, i32, &'a str);

fn key_of<'a>(workspace: &'a str, entry: &'a LoggedSuppression) -> SuppressionKey<'a> {
    let hash = u128::from(entry.high) << 64 | u128::from(entry.low);
    (workspace, hash, entry.reason, entry.topic.as_str())
}

fn hashed_form(hash: u128) -> String {
    format!("{HASHED_ADDRESS_PREFIX}{hash:032x}")
}

/// The catalog log index and time at which a suppression was added or removed.
#[derive(Clone, Copy)]
struct ChangeStamp {
    index: u64,
    at: i64,
}

fn has_later_change(stamps: Option<&Vec<ChangeStamp>>, listed: ChangeStamp) -> bool {
    stamps.into_iter().flatten().any(|stamp| stamp.index > listed.index && stamp.at >= listed.at)
}

/// The removals from the suppression list in one cluster's consent log.
#[derive(Default)]
struct Removals<'a> {
    entries: HashMap<SuppressionKey<'a>, Vec<ChangeStamp>>,
    /// When each workspace's whole list was cleared or replaced by a snapshot. The empty name
    /// stands for all workspaces.
    lists: HashMap<&'a str, Vec<ChangeStamp>>,
}

impl<'a> Removals<'a> {
    fn from_log(log: &'a [ConsentSpan]) -> Removals<'a> {
        let mut removals = Removals::default();
        for change in log.iter().flat_map(|span| &span.list) {
            let workspace = change.workspace.as_str();
            let index = change.index;
            let at = change.at;
            let stamp = ChangeStamp { index, at };
            if change.replaces {
                removals.lists.entry(workspace).or_default().push(stamp);
            }
            for entry in &change.removed {
                let key = key_of(workspace, entry);
                removals.entries.entry(key).or_default().push(stamp);
            }
        }
        removals
    }

    fn was_list_replaced(&self, workspace: &str, listed: ChangeStamp) -> bool {
        has_later_change(self.lists.get(workspace), listed)
            || has_later_change(self.lists.get(""), listed)
    }

    fn remove(&self, key: SuppressionKey<'a>, listed: ChangeStamp) -> bool {
        has_later_change(self.entries.get(&key), listed) || self.was_list_replaced(key.0, listed)
    }

    /// Whether an entry was explicitly removed at or after `at`. Use this for entries from other
    /// clusters or from erasures: their absence from a snapshot of this cluster's list does not
    /// mean that they were removed.
    fn was_removed_since(&self, key: SuppressionKey<'a>, at: i64) -> bool {
        has_later_change(self.entries.get(&key), ChangeStamp { index: 0, at })
    }
}

/// The entries that a cluster added and did not remove again, each with its own time and the stamp
/// of its change.
fn for_each_remaining_entry<'a>(
    log: &'a [ConsentSpan],
    removals: &Removals<'a>,
    mut each: impl FnMut(SuppressionKey<'a>, i64, ChangeStamp),
) {
    for change in log.iter().flat_map(|span| &span.list) {
        let index = change.index;
        let at = change.at;
        for entry in &change.listed {
            let key = key_of(&change.workspace, entry);
            // For an entry in a snapshot, compare removals with the time at which the entry was
            // added. A lagging replica can take its snapshot after a removal and still include the
            // entry.
            let since = if change.replaces { entry.at } else { at };
            if !removals.remove(key, ChangeStamp { index, at: since }) {
                each(key, entry.at, ChangeStamp { index, at });
            }
        }
    }
}

/// The entries that were added after the backup and are still in force, with their times.
fn additions_since_backup<'a>(
    logs: &'a ConsentLogs,
    removals: &Removals<'a>,
    position: u64,
    erasures: &'a [Erasure],
) -> BTreeMap<SuppressionKey<'a>, i64> {
    let deleted: HashMap<&str, i64> = erasures
        .iter()
        .filter(|e| e.pseudonym.is_empty())
        .map(|e| (e.workspace.as_str(), e.at))
        .collect();

    let mut added = BTreeMap::new();
    let mut add = |key: SuppressionKey<'a>, at: i64, changed_at: i64| {
        if deleted.get(key.0).is_none_or(|until| *until < changed_at) {
            let known = added.entry(key).or_insert(at);
            *known = at.max(*known);
        }
    };

    for_each_remaining_entry(&logs.own, removals, |key, at, change| {
        if change.index > position || change.at >= logs.backup_at - CLOCK_MARGIN_MICROS {
            add(key, at, change.at);
        }
    });

    for log in &logs.related {
        for_each_remaining_entry(log, &Removals::from_log(log), |key, at, change| {
            // Ignore subscriptions from a related cluster, which may be only a test restore.
            if key.2 != REASON_JOINED
                && change.at >= logs.backup_at
                && !removals.was_removed_since(key, change.at)
            {
                add(key, at, change.at);
            }
        });
    }

    for erasure in erasures {
        let workspace = erasure.workspace.as_str();
        for entry in &erasure.suppressions {
            let key = (
                workspace,
                address_hash(workspace, &entry.address),
                entry.reason,
                entry.topic.as_str(),
            );
            if !removals.was_removed_since(key, erasure.removed_at.max(erasure.at)) {
                add(key, entry.at, erasure.at);
            }
        }
    }
    added
}

/// The entries of an address, readable or hashed.
fn entries_of(list: &Suppressions, workspace: &str, hash: u128) -> Vec<Suppression> {
    let hashed = hashed_form(hash);
    let readable = list.plain_entries_for_hash(workspace, &hashed);
    list.for_exact_address(workspace, &hashed).chain(readable).collect()
}

fn apply_list_change(
    list: &mut Suppressions,
    space: &str,
    remove: Vec<Suppression>,
    add: Vec<Suppression>,
) {
    if !remove.is_empty() || !add.is_empty() {
        let workspace = space.to_owned();
        list.apply_change(SuppressionChange { workspace, add, remove });
    }
}

/// Updates the list of a backup whose catalog is at `position`. `erasures` are those that the
/// backup lacks, oldest first.
pub fn apply(
    list: &mut Suppressions,
    position: u64,
    logs: &ConsentLogs,
    erasures: &[Erasure],
) -> UnresolvedHashes {
    for whole in erasures.iter().filter(|e| e.pseudonym.is_empty()) {
        list.clear(&whole.workspace);
    }

    let workspaces: Vec<String> = list.workspaces().map(str::to_owned).collect();
    let removals = Removals::from_log(&logs.own);
    let added = additions_since_backup(logs, &removals, position, erasures);
    let in_backup = |at| ChangeStamp { index: position, at };
    let is_gone = |workspace: &str, entry: &Suppression| {
        let key = (
            workspace,
            address_hash(workspace, &entry.address),
            entry.reason,
            entry.topic.as_str(),
        );
        removals.remove(key, in_backup(entry.at)) && !added.contains_key(&key)
    };

    for workspace in &workspaces {
        if removals.was_list_replaced(workspace, in_backup(i64::MIN)) {
            let all = list.starting_at(workspace, Default::default());
            let gone = all.filter(|entry| is_gone(workspace, entry)).collect();
            apply_list_change(list, workspace, gone, Vec::new());
        }
    }
    for &(workspace, hash, ..) in removals.entries.keys() {
        let mut gone = entries_of(list, workspace, hash);
        gone.retain(|entry| is_gone(workspace, entry));
        apply_list_change(list, workspace, gone, Vec::new());
    }

    let mut unnamed = UnresolvedHashes::default();
    for (&(workspace, hash, reason, topic), &at) in &added {
        let known = entries_of(list, workspace, hash);
        if known.is_empty() && !is_customer_choice(reason) {
            unnamed.0.insert(hash);
        }
        let entry = match known.iter().find(|entry| entry.reason == reason && entry.topic == topic)
        {
            Some(entry) if entry.at >= at => continue,
            Some(entry) => entry.clone(),
            None => Suppression {
                address: known.first().map_or_else(|| hashed_form(hash), |e| e.address.clone()),
                reason,
                topic: topic.to_owned(),
                ..Suppression::default()
            },
        };
        apply_list_change(list, workspace, Vec::new(), vec![Suppression { at, ..entry }]);
    }

    for erasure in erasures {
        let addresses = erasure.addresses.iter().map(String::as_str).collect();
        let found = find_unhashed_suppressions(&erasure.workspace, list, &addresses);
        let (readable, hashed) = found.into_iter().unzip();
        apply_list_change(list, &erasure.workspace, readable, hashed);
    }
    unnamed
}

/// The hashes of suppressed addresses that a restore has added without knowing the addresses
/// themselves.
#[derive(Default)]
pub struct UnresolvedHashes(BTreeSet<u128>);

impl UnresolvedHashes {
    /// Replaces hashed entries with the readable addresses found among a shard's customers. Erased
    /// customers' addresses stay hashed. Blocks.
    ///
    /// # Errors
    /// A customer cannot be read.
    pub fn resolve_from_shard(
        &mut self,
        machine: &ShardMachine,
        list: &mut Suppressions,
        erasures: &Erasures,
    ) -> Result<(), ReadError> {
        let hashes = machine.state.lock().buckets.hashes();
        for customer in hashes {
            if self.0.is_empty() {
                break;
            }
            for record in read::bucket(machine, customer)?.0.iter() {
                let workspace = &record.workspace;
                let names = ADDRESS_NAMES.into_iter();
                for address in names.flat_map(|name| addresses_of(&record.customer, name)) {
                    let hash = address_hash(workspace, &address);
                    if self.0.remove(&hash)
                        && erasures.find_by_address(&hashed_form(hash)).next().is_none()
                    {
                        let hashed = entries_of(list, workspace, hash);
                        let mut named = hashed.clone();
                        named.iter_mut().for_each(|e| e.address.clone_from(&address));
                        apply_list_change(list, workspace, hashed, named);
                    }
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::address::{hashed_address, is_hashed};
    use crate::catalog::consent::list_changes::{ListJournal, record_change, snapshot};
    use sojourn_proto::stored::{CatalogChange, LoggedListChange, catalog_change::Change};

    const POSITION: u64 = 10;

    fn entry(address: &str) -> Suppression {
        Suppression { address: address.to_owned(), reason: 1, at: 1, ..Default::default() }
    }

    fn list_of(entries: Vec<Suppression>) -> Suppressions {
        let mut list = Suppressions::default();
        apply_list_change(&mut list, "shop", Vec::new(), entries);
        list
    }

    /// Steps are a log index, a time, and `+` to add Ann, `-` to remove her, or a snapshot with
    /// (`S`) or without (`s`) her.
    fn log(steps: &[(u64, i64, char)]) -> Vec<ConsentSpan> {
        let changes = |&(index, at, what): &(u64, i64, char)| -> Vec<LoggedListChange> {
            let ann = |wanted| Vec::from_iter((what == wanted).then(|| entry("ann@x")));
            if what.is_alphabetic() {
                return snapshot(&list_of(ann('S')), index, at);
            }
            let change = Some(Change::Suppressions(SuppressionChange {
                workspace: "shop".into(),
                add: ann('+'),
                remove: ann('-'),
            }));
            let mut journal = ListJournal::starting_after(0);
            record_change(&mut journal, index, &CatalogChange { at, change, ..Default::default() });
            journal.entries_after(0).unwrap()
        };
        let list = steps.iter().flat_map(changes).collect();
        vec![ConsentSpan { list, ..Default::default() }]
    }

    #[test]
    fn a_restored_suppression_is_lifted_only_by_a_later_removal_in_the_same_cluster() {
        type Steps = &'static [(u64, i64, char)];
        let rows: [(bool, Steps, Steps, bool); 11] = [
            (false, &[(12, 22, '-'), (11, 21, '+')], &[], false),
            (true, &[(12, 22, '+'), (11, 21, '-')], &[], true),
            (true, &[(9, 19, '-')], &[], true),
            (true, &[(11, 21, 's')], &[], false),
            (true, &[(11, 21, 'S')], &[], true),
            (true, &[(11, 25, 'S'), (12, 22, '-')], &[], false),
            // The cluster was rolled back after the removal, so the later addition has a lower log
            // index.
            (true, &[(15, 21, '-'), (11, 30, '+')], &[], true),
            (true, &[], &[(11, 21, '-'), (12, 22, 's')], true),
            (false, &[(12, 22, 's')], &[(11, 21, '+')], true),
            (false, &[(12, 22, '-')], &[(11, 21, '+')], false),
            (false, &[], &[(11, 21, '+'), (12, 22, '-')], false),
        ];
        for (in_backup, own, related, expected) in rows {
            let mut list = list_of(Vec::from_iter(in_backup.then(|| entry("ann@x"))));
            let logs = ConsentLogs { backup_at: 20, own: log(own), related: vec![log(related)] };
            apply(&mut list, POSITION, &logs, &[]);
            let listed = list.for_address("shop", "ann@x").count();
            assert_eq!(listed, usize::from(expected), "{own:?} {related:?}");
        }
    }

    /// `SOJOURN_ERASURES=500000` runs this at the size of ten million customers.
    #[test]
    fn restoring_many_erasures_hashes_only_the_erased_addresses() {
        let count = std::env::var("SOJOURN_ERASURES").map_or(2_000, |n| n.parse().unwrap());
        let address = |n: usize| format!("{n}@example.org");
        let mut list = list_of((0..count * 4).map(|n| entry(&address(n))).collect());
        let erasures = (0..count).map(|n| {
            let hashed = hashed_address("shop", &address(n * 4));
            Erasure {
                workspace: "shop".into(),
                pseudonym: n.to_string(),
                suppressions: vec![entry(&hashed)],
                addresses: vec![hashed],
                ..Default::default()
            }
        });
        apply(&mut list, POSITION, &ConsentLogs::default(), &Vec::from_iter(erasures));
        let all = list.starting_at("shop", Default::default());
        assert_eq!(all.filter(|e| is_hashed(&e.address)).count(), count);
        assert_eq!(list.count("shop"), count * 4);
    }
}
