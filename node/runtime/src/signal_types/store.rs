//! The catalogue's entries. Merging keeps the newest of each, and at a limit the least recently
//! seen make room: first their examples of whole signals, and then the entries themselves.

use super::describe::NULL_KIND;
use crate::limits;
use prost::Message;
use sojourn_engine::erasure::matcher::has_address;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, BTreeSet};

/// How long a list counts as incomplete after something was dropped from it, in microseconds.
const INCOMPLETE_PERIOD_MICROS: i64 = 7 * 86_400 * 1_000_000;

pub(super) struct Store {
    workspaces: BTreeMap<String, Workspace>,
    /// Increases with every change. It starts at the time of the process's start, so it also
    /// increases across restarts.
    revision: i64,
    /// Increases when a type or field is added or removed.
    layout: u64,
    /// No entry was last seen before this time.
    oldest: i64,
    /// By workspace: examples up to this time are dropped, also when another node still has them.
    forgotten: BTreeMap<String, i64>,
    bytes: usize,
}

#[derive(Default)]
struct Workspace {
    types: BTreeMap<String, Entry>,
    overflowed_at: i64,
    last_seen: i64,
    bytes: usize,
}

#[derive(Default)]
struct Entry {
    /// Its lists of fields are sorted by path.
    seen: v1::SignalType,
    overflowed_at: i64,
    revision: i64,
}

impl Store {
    pub fn new(started: i64) -> Store {
        Store {
            workspaces: BTreeMap::new(),
            revision: started,
            layout: 0,
            oldest: i64::MAX,
            forgotten: BTreeMap::new(),
            bytes: 0,
        }
    }

    pub fn revision(&self) -> i64 {
        self.revision
    }

    pub fn layout_revision(&self) -> u64 {
        self.layout
    }

    pub fn workspaces(&self) -> Vec<String> {
        self.workspaces.keys().cloned().collect()
    }

    pub fn last_seen(&self, space: &str, kind: &str) -> Option<i64> {
        self.workspaces.get(space)?.types.get(kind)?.seen.last_seen
    }

    pub fn has_arrived_live(&self, space: &str, kind: &str) -> bool {
        let entry = self.workspaces.get(space).and_then(|workspace| workspace.types.get(kind));
        entry.is_some_and(|entry| !entry.seen.only_imported)
    }

    pub fn has_seen_identifier(&self, space: &str, name: &str) -> bool {
        let entries = self.workspaces.get(space).into_iter().flat_map(|w| w.types.values());
        entries.flat_map(|entry| &entry.seen.identifiers).any(|field| field.path == name)
    }

    /// The types of which a signal has been discarded, and when that last happened.
    pub fn discarded_types(&self, space: &str) -> Vec<(String, i64)> {
        self.workspaces
            .get(space)
            .into_iter()
            .flat_map(|w| &w.types)
            .filter_map(|(kind, entry)| Some((kind.clone(), entry.seen.last_discarded?)))
            .collect()
    }

    pub fn merge(&mut self, other: stored::SeenSignals) {
        for theirs in other.workspaces {
            for seen in theirs.types {
                self.add(&theirs.workspace, seen);
            }
            if let Some(ours) = self.workspaces.get_mut(&theirs.workspace) {
                ours.overflowed_at = ours.overflowed_at.max(theirs.overflowed_at);
            }
        }
    }

    pub fn add(&mut self, space: &str, new: stored::SeenType) {
        let Some(mut seen) = new.seen else { return };
        // An address that is used as a key is a customer's data. Older files and nodes may still
        // list it.
        for fields in field_lists(&mut seen) {
            fields.retain(|field| !has_address(&field.path));
        }
        if let Some(until) = self.forgotten.get(space) {
            drop_examples(&mut seen, *until);
        }
        let at = seen.last_seen();
        let fields = [&seen.data, &seen.item_fields, &seen.identifiers, &seen.attributes];
        let times = fields.into_iter().flatten().map(|field| field.last_seen);
        self.oldest = times.fold(self.oldest.min(at), i64::min);

        let workspace = self.workspaces.entry(space.to_owned()).or_default();
        let entry = workspace.types.entry(seen.r#type.clone()).or_default();
        let bytes = entry.bytes();
        let names = entry.name_count();
        if entry.merge(seen, new.overflowed_at) {
            self.revision += 1;
            entry.revision = self.revision;
        }
        self.layout += u64::from(entry.name_count() != names);
        self.bytes -= workspace.bytes;
        workspace.bytes = workspace.bytes - bytes + entry.bytes();
        workspace.last_seen = workspace.last_seen.max(at);
        workspace.make_room();
        self.bytes += workspace.bytes;
        self.make_room();
    }

    fn make_room(&mut self) {
        if self.bytes > limits::MAX_TOTAL_CATALOGUE_BYTES {
            let mut workspaces = Vec::from_iter(self.workspaces.values_mut());
            workspaces.sort_by_key(|workspace| workspace.last_seen);
            for workspace in workspaces {
                let excess = self.bytes.saturating_sub(limits::MAX_TOTAL_CATALOGUE_BYTES);
                self.bytes -= workspace.drop_oldest_examples(excess);
            }
        }

        while self.bytes > limits::MAX_TOTAL_CATALOGUE_BYTES {
            let oldest = self.workspaces.iter().min_by_key(|(_, w)| w.last_seen);
            let name = oldest.map(|(name, _)| name.clone());
            let Some(dropped) = name.and_then(|name| self.workspaces.remove(&name)) else {
                return;
            };
            self.bytes -= dropped.bytes;
        }
    }

    pub fn forget_examples(&mut self, space: &str, until: i64) {
        let forgotten = self.forgotten.entry(space.to_owned()).or_default();
        if until <= *forgotten {
            return;
        }
        *forgotten = until;
        self.revision += 1;
        if let Some(workspace) = self.workspaces.get_mut(space) {
            for entry in workspace.types.values_mut() {
                drop_examples(&mut entry.seen, until);
            }
            workspace.bytes = workspace.types.values().map(Entry::bytes).sum();
        }
        self.bytes = self.workspaces.values().map(|w| w.bytes).sum();
    }

    pub fn remove_fields(&mut self, space: &str, paths: &BTreeSet<String>) {
        if let Some(workspace) = self.workspaces.get_mut(space) {
            for Entry { seen, .. } in workspace.types.values_mut() {
                seen.data.retain(|field| !paths.contains(&field.path));
                seen.item_fields.retain(|field| !paths.contains(&field.path));
                seen.attributes.retain(|field| !paths.contains(&field.path));
            }
            workspace.bytes = workspace.types.values().map(Entry::bytes).sum();
        }
        self.bytes = self.workspaces.values().map(|w| w.bytes).sum();
        self.revision += 1;
        self.layout += 1;
    }

    /// Removes the types and fields that were last seen before a time.
    pub fn expire(&mut self, before: i64) {
        if self.oldest >= before {
            return;
        }

        let mut oldest = i64::MAX;
        let mut removed = false;
        let mut keep = |at: i64| {
            removed |= at < before;
            if at >= before {
                oldest = oldest.min(at);
            }
            at >= before
        };

        for workspace in self.workspaces.values_mut() {
            workspace.types.retain(|_, e| keep(e.seen.last_seen()));
            for entry in workspace.types.values_mut() {
                for fields in field_lists(&mut entry.seen) {
                    fields.retain(|field| keep(field.last_seen));
                }
            }
            workspace.bytes = workspace.types.values().map(Entry::bytes).sum();
        }

        self.workspaces.retain(|_, w| !w.types.is_empty());
        self.bytes = self.workspaces.values().map(|w| w.bytes).sum();
        self.oldest = oldest;
        self.revision += i64::from(removed);
        self.layout += u64::from(removed);
    }

    pub fn changes_since(&self, since: i64) -> stored::SeenSignals {
        // A later revision is from an earlier process whose clock was ahead.
        let since = if since > self.revision { 0 } else { since };
        let workspaces = self.workspaces.iter().filter_map(|(name, workspace)| {
            let types: Vec<_> = workspace
                .types
                .values()
                .filter(|e| e.revision > since)
                .map(|entry| stored::SeenType {
                    seen: Some(entry.seen.clone()),
                    overflowed_at: entry.overflowed_at,
                })
                .collect();
            (!types.is_empty()).then(|| stored::SeenWorkspace {
                workspace: name.clone(),
                types,
                overflowed_at: workspace.overflowed_at,
            })
        });
        stored::SeenSignals { workspaces: workspaces.collect(), revision: self.revision }
    }

    pub fn list(&self, space: &str, now: i64) -> v1::ListSignalTypesResponse {
        let Some(workspace) = self.workspaces.get(space) else {
            return v1::ListSignalTypesResponse::default();
        };
        let is_recent = |at: i64| at > now - INCOMPLETE_PERIOD_MICROS;
        let types: Vec<_> = workspace
            .types
            .values()
            .map(|entry| v1::SignalType {
                incomplete: is_recent(entry.overflowed_at),
                ..entry.seen.clone()
            })
            .collect();
        v1::ListSignalTypesResponse {
            identifiers: newest_fields(types.iter().flat_map(|seen| &seen.identifiers)),
            attributes: newest_fields(types.iter().flat_map(|seen| &seen.attributes)),
            types,
            incomplete: is_recent(workspace.overflowed_at),
            missing_nodes: Vec::new(),
        }
    }
}

impl Workspace {
    /// Drops examples of whole signals until `wanted` bytes are free. Returns the bytes freed.
    fn drop_oldest_examples(&mut self, wanted: usize) -> usize {
        let mut freed = 0;
        while freed < wanted {
            let with_examples = self.types.values_mut().filter(|e| !e.seen.example.is_empty());
            let Some(oldest) = with_examples.min_by_key(|e| e.seen.last_seen) else {
                break;
            };
            let before = oldest.bytes();
            drop_whole_example(&mut oldest.seen);
            freed += before - oldest.bytes();
        }
        self.bytes -= freed;
        freed
    }

    fn make_room(&mut self) {
        let excess = self.bytes.saturating_sub(limits::MAX_CATALOGUE_BYTES_PER_WORKSPACE);
        self.drop_oldest_examples(excess);

        while self.types.len() > limits::MAX_CATALOGUE_TYPES
            || self.bytes > limits::MAX_CATALOGUE_BYTES_PER_WORKSPACE
        {
            let oldest = self.types.iter().min_by_key(|(_, e)| e.seen.last_seen);
            let name = oldest.map(|(name, _)| name.clone());
            let Some(dropped) = name.and_then(|name| self.types.remove(&name)) else {
                return;
            };
            self.bytes -= dropped.bytes();
            self.overflowed_at = self.last_seen;
        }
    }
}

impl Entry {
    fn bytes(&self) -> usize {
        self.seen.encoded_len()
    }

    fn name_count(&self) -> usize {
        usize::from(self.seen.last_discarded.is_some())
            + self.seen.data.len()
            + self.seen.item_fields.len()
            + self.seen.identifiers.len()
            + self.seen.attributes.len()
    }

    /// Returns whether anything changed.
    fn merge(&mut self, mut new: v1::SignalType, overflowed_at: i64) -> bool {
        let mut changed =
            overflowed_at > self.overflowed_at || new.last_discarded > self.seen.last_discarded;
        self.seen.last_discarded = self.seen.last_discarded.max(new.last_discarded);
        self.overflowed_at = self.overflowed_at.max(overflowed_at);

        let had_no_live_signal = self.seen.last_seen.is_none() || self.seen.only_imported;
        let only_imported = had_no_live_signal && new.only_imported;
        changed |= only_imported != self.seen.only_imported;
        self.seen.only_imported = only_imported;

        for (ours, theirs) in field_lists(&mut self.seen).into_iter().zip(field_lists(&mut new)) {
            for field in theirs.drain(..) {
                let at = field.last_seen;
                match ours.binary_search_by(|known| known.path.cmp(&field.path)) {
                    Ok(index) if example_priority(&field) > example_priority(&ours[index]) => {
                        ours[index] = field
                    }
                    Ok(_) => continue,
                    Err(index) => ours.insert(index, field),
                }
                changed = true;
                if ours.len() > limits::MAX_CATALOGUE_FIELDS_PER_TYPE {
                    let oldest = (0..ours.len()).min_by_key(|index| ours[*index].last_seen);
                    ours.remove(oldest.unwrap_or(0));
                    self.overflowed_at = self.overflowed_at.max(at);
                }
            }
        }

        if new.last_seen > self.seen.last_seen {
            self.seen.r#type = new.r#type;
            self.seen.last_seen = new.last_seen;
            self.seen.source = new.source;
            self.seen.customer_key = new.customer_key;
            self.seen.example = new.example;
            self.seen.example_shortened = new.example_shortened;
            changed = true;
        }
        changed
    }
}

fn drop_examples(seen: &mut v1::SignalType, until: i64) {
    if seen.last_seen() <= until {
        drop_whole_example(seen);
    }
    let fields = field_lists(seen).into_iter().flatten();
    for field in fields.filter(|field| field.last_seen <= until) {
        field.example.clear();
    }
}

fn drop_whole_example(seen: &mut v1::SignalType) {
    seen.example = String::new();
    seen.example_shortened = false;
}

fn field_lists(seen: &mut v1::SignalType) -> [&mut Vec<v1::SignalField>; 4] {
    [&mut seen.data, &mut seen.item_fields, &mut seen.identifiers, &mut seen.attributes]
}

/// A value says more about a field than a later null does.
fn example_priority(field: &v1::SignalField) -> (bool, i64) {
    (field.kind != NULL_KIND, field.last_seen)
}

fn newest_fields<'a>(fields: impl Iterator<Item = &'a v1::SignalField>) -> Vec<v1::SignalField> {
    let mut newest: BTreeMap<&str, &v1::SignalField> = BTreeMap::new();
    for field in fields {
        let known = newest.entry(&field.path).or_insert(field);
        if example_priority(field) > example_priority(known) {
            *known = field;
        }
    }
    newest.into_values().cloned().collect()
}
