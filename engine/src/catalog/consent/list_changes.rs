//! Describes changes to the suppression list without their addresses, actors and notes.

use crate::catalog::address::{HASHED_ADDRESS_PREFIX, hashed_address};
use crate::catalog::suppressions::Suppressions;
use crate::journal::Journal;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{CatalogChange, LoggedListChange, LoggedSuppression};
use sojourn_proto::v1::Suppression;

/// How many added or removed entries the catalog's journal holds.
const MAX_JOURNAL_ENTRIES: usize = 200_000;
/// The fixed memory overhead of one journalled change, as an equivalent number of list entries.
const CHANGE_OVERHEAD_ENTRIES: usize = 5;

/// The latest changes to the suppression list.
pub type ListJournal = Journal<LoggedListChange, MAX_JOURNAL_ENTRIES>;

/// The hash of an address, whether it is listed in readable or in hashed form.
pub(crate) fn address_hash(workspace: &str, address: &str) -> u128 {
    let parse =
        |text: &str| u128::from_str_radix(text.strip_prefix(HASHED_ADDRESS_PREFIX)?, 16).ok();
    let hash = parse(address).or_else(|| parse(&hashed_address(workspace, address)));
    hash.unwrap_or_default()
}

fn to_log_entry(workspace: &str, entry: &Suppression) -> LoggedSuppression {
    let hash = address_hash(workspace, &entry.address);
    LoggedSuppression {
        high: (hash >> 64) as u64,
        low: hash as u64,
        reason: entry.reason,
        at: entry.at,
        topic: entry.topic.clone(),
    }
}

/// Adds a catalog change to the journal if it affects the suppression list.
pub(crate) fn record_change(journal: &mut ListJournal, index: u64, change: &CatalogChange) {
    let (workspace, listed, removed, replaces) = match &change.change {
        Some(Change::Suppressions(c)) => (&c.workspace, &c.add, &c.remove, false),
        Some(Change::Erasure(c)) => (&c.workspace, &c.suppress, &c.lift, c.lift_all),
        _ => return,
    };
    let entries = listed.len() + removed.len();
    if entries > 0 || replaces {
        let change = LoggedListChange {
            index,
            at: change.at,
            workspace: workspace.clone(),
            replaces,
            listed: listed.iter().map(|e| to_log_entry(workspace, e)).collect(),
            removed: removed.iter().map(|e| to_log_entry(workspace, e)).collect(),
        };
        journal.push(index, entries + CHANGE_OVERHEAD_ENTRIES, change);
    }
}

/// Describes the whole suppression list as changes, for when the journal does not go back far
/// enough. `list` must reflect the catalog's log up to `index`. Blocks.
pub fn snapshot(list: &Suppressions, index: u64, at: i64) -> Vec<LoggedListChange> {
    let changes = list.workspaces().chain([""]).map(|workspace| {
        let entries = list.starting_at(workspace, Default::default());
        LoggedListChange {
            index,
            at,
            workspace: workspace.to_owned(),
            replaces: true,
            listed: entries.map(|entry| to_log_entry(workspace, &entry)).collect(),
            removed: Vec::new(),
        }
    });
    changes.collect()
}
