//! Reads a shard's traces in pages while signals continue to arrive.
//!
//! A reader walks the customers in hash order, a batch at a time, and also rereads those that the journal lists as
//! changed. Once both are exhausted in the same batch, its copy is exact at that log position. It can later continue
//! from its cursor, and then reads only the changes.

use super::customer::{Slot, chain_of_packed, messages};
use super::read::{ReadError, Replica};
use super::read_marked::{Asked, drop_repeats, mark};
use super::read_stages::{StagePaths, stages};
use super::remembered::Names;
use crate::convert::Unreadable;
use crate::convert::value::{identifier_from, identifier_to};
use crate::limits::TRACE_PAGE_BYTES;
use bytes::Bytes;
use prost::Message;
use sojourn_journey::identifier::customer_hash;
use sojourn_paths::{Step, packed, steps, steps_with};
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, HashSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Instant;

/// The number of unread customers, and also of changes, to take under one lock.
const BATCH: usize = 512;

/// Reads one page of traces, which ends when it is full or at `until`. Without `until`, reads all of them. This blocks
/// while it reads from disk.
///
/// # Errors
/// A customer cannot be read.
pub fn traces(
    replica: &impl Replica,
    stage_paths: &StagePaths,
    request: &v1::TracesRequest,
    until: Option<Instant>,
) -> Result<v1::ShardTraces, ReadError> {
    let shard = u32::from(replica.shard());
    let paging = request.paging.as_ref();
    let mut page = v1::TracePage {
        cursor: paging.and_then(|paging| paging.cursors.get(&shard).copied()),
        ..Default::default()
    };
    let mut reader = Reader {
        replica,
        stage_paths,
        request,
        with_links: paging.is_some_and(|paging| paging.links),
        asked: Asked::read(request)?,
        types: Vec::new(),
        names: Names::default(),
    };
    let mut records: BTreeMap<u64, Record> = BTreeMap::new();
    let mut bytes = 0;
    let last_batch = loop {
        let mut batch = reader.take_batch(page.cursor);
        if batch.restarted {
            records.clear();
            page.replaced.clear();
            page.first = true;
        }
        for hash in &batch.changed {
            records.remove(hash);
        }
        page.replaced.append(&mut batch.changed);
        (page.cursor, page.last) = (Some(batch.cursor), batch.is_last);
        for taken in std::mem::take(&mut batch.slots) {
            if until.is_some() && bytes >= TRACE_PAGE_BYTES {
                (page.cursor, page.last) = (Some(taken.before), false);
                break;
            }
            match reader.read(&taken, batch.applied) {
                Ok(record) if record.is_empty() => {}
                Ok(record) => {
                    bytes += record.encoded_len();
                    records.insert(taken.hash, record);
                }
                // The customer has returned to memory since, so the journal lists them for a later batch.
                Err(ReadError::Lost { .. }) if reader.has_returned(&taken) => page.last = false,
                Err(error) => return Err(error),
            }
        }
        let is_full = |until| bytes >= TRACE_PAGE_BYTES || Instant::now() >= until;
        if page.last || until.is_some_and(is_full) {
            break batch;
        }
    };
    let mut found = v1::ShardTraces {
        position: Some(v1::Position {
            shard,
            index: last_batch.applied,
        }),
        dropped: last_batch.dropped,
        page: until.map(|_| page),
        ..Default::default()
    };
    for record in records.into_values() {
        found.customers.extend(record.customers);
        found.signals.extend(record.signals);
        found.linked.extend(record.linked);
    }
    let with_start = match (request.journey.is_empty(), reader.asked) {
        (true, Some(asked)) => {
            found.types = reader.names.names;
            asked.with_start()
        }
        (true, None) => {
            found.types = reader.types;
            false
        }
        (false, _) => {
            (found.types, found.dropped) = (stage_paths.names(), 0);
            false
        }
    };
    hide_unused(&mut found, with_start);
    Ok(found)
}

/// Blanks the names that these traces don't use, because they may belong to other workspaces.
fn hide_unused(found: &mut v1::ShardTraces, with_start: bool) {
    let mut used = vec![false; found.types.len() + 1];
    for customer in &found.customers {
        for step in steps_with(&customer.trace, with_start) {
            if let Some(used) = used.get_mut(step.activity as usize) {
                *used = true;
            }
        }
    }
    for (name, used) in found.types.iter_mut().zip(&used[1..]) {
        if !used {
            name.clear();
        }
    }
}

/// The slots that were taken under one lock.
struct Batch {
    applied: u64,
    dropped: u64,
    cursor: v1::TraceCursor,
    /// The previous cursor was missing or invalid.
    restarted: bool,
    is_last: bool,
    changed: Vec<u64>,
    slots: Vec<Taken>,
}

struct Taken {
    hash: u64,
    slot: Slot,
    /// Evicted customers that have not reached the history store yet.
    waiting: Option<Arc<[u8]>>,
    /// Where to continue if the page is full before this slot.
    before: v1::TraceCursor,
}

/// Everything that was read for one hash.
#[derive(Default)]
struct Record {
    customers: Vec<v1::CustomerTrace>,
    signals: Vec<v1::CustomerTrace>,
    linked: Vec<v1::LinkedRecords>,
}

impl Record {
    fn is_empty(&self) -> bool {
        self.customers.is_empty() && self.signals.is_empty() && self.linked.is_empty()
    }

    fn encoded_len(&self) -> usize {
        let traces = self.customers.iter().chain(&self.signals);
        let linked = self.linked.iter().map(Message::encoded_len);
        traces.map(Message::encoded_len).chain(linked).sum()
    }
}

struct Reader<'a, R> {
    replica: &'a R,
    stage_paths: &'a StagePaths,
    request: &'a v1::TracesRequest,
    with_links: bool,
    asked: Option<Asked>,
    /// The shard's types, as of the last batch.
    types: Vec<String>,
    /// The types of traces that were rebuilt from history.
    names: Names,
}

impl<R: Replica> Reader<'_, R> {
    fn take_batch(&mut self, cursor: Option<v1::TraceCursor>) -> Batch {
        let workspace = &self.request.workspace;
        let mut state = self.replica.state().lock();
        let journal = state.journals.open(workspace);
        let resumed = cursor.filter(|c| c.journal == journal.id).and_then(|c| {
            let changed: Vec<(u64, u64)> = (c.changes..)
                .zip(journal.after(c.changes)?.take(BATCH))
                .collect();
            let changes = c.changes + changed.len() as u64;
            Some((v1::TraceCursor { changes, ..c }, changed))
        });
        let restarted = resumed.is_none();
        let start = v1::TraceCursor {
            journal: journal.id,
            changes: journal.end(),
            next: Some(0),
        };
        let (mut cursor, mut changed) = resumed.unwrap_or((start, Vec::new()));
        let has_all_changes = cursor.changes == journal.end();
        let mut seen = HashSet::new();
        changed
            .retain(|(_, hash)| cursor.next.is_none_or(|next| *hash < next) && seen.insert(*hash));
        let take = |hash: u64, slot: &Slot, before| Taken {
            hash,
            slot: slot.clone(),
            waiting: match slot {
                Slot::Evicted(..) => state.waiting.evicted_of(hash),
                Slot::Awake(_) | Slot::Packed(_) => None,
            },
            before,
        };
        let present = changed.iter().filter_map(|&(changes, hash)| {
            let before = v1::TraceCursor { changes, ..cursor };
            Some(take(hash, state.buckets.get(&hash)?, before))
        });
        let mut slots: Vec<Taken> = present.collect();
        if let Some(next) = cursor.next {
            let mut unread = state.buckets.iter_from(Bound::Included(next));
            slots.extend(unread.by_ref().take(BATCH).map(|(&hash, slot)| {
                let next = Some(hash);
                take(hash, slot, v1::TraceCursor { next, ..cursor })
            }));
            cursor.next = unread.next().map(|(hash, _)| *hash);
        }
        // Types are only ever appended, but a restart may mean a different state.
        if restarted {
            self.types.clear();
        }
        let added = state.traces.types().iter().skip(self.types.len());
        self.types.extend(added.cloned());
        Batch {
            applied: state.applied,
            dropped: state.traces.dropped(workspace),
            cursor,
            restarted,
            is_last: has_all_changes && cursor.next.is_none(),
            changed: changed.into_iter().map(|(_, hash)| hash).collect(),
            slots,
        }
    }

    fn has_returned(&self, taken: &Taken) -> bool {
        let state = self.replica.state().lock();
        match (&taken.slot, state.buckets.get(&taken.hash)) {
            (Slot::Evicted(then, _), Some(Slot::Evicted(now, _))) => then != now,
            (then, _) => matches!(then, Slot::Evicted(..)),
        }
    }

    fn read(&mut self, taken: &Taken, applied: u64) -> Result<Record, ReadError> {
        let mut record = Record::default();
        if !self.read_stored(taken, &mut record)? {
            return Ok(record);
        }
        record.customers.retain(|c| !c.trace.is_empty());
        let is_stages = !self.request.journey.is_empty();
        let signals = match is_stages {
            true => {
                let (paths, slot) = (self.stage_paths, (taken.hash, &taken.slot));
                let executions = stages(self.replica, paths, self.request, slot, applied)?;
                let signals = std::mem::replace(&mut record.customers, executions);
                // Variables matter only for customers with an execution, which may be at another of their records.
                if self.asked.is_some() && (self.with_links || !record.customers.is_empty()) {
                    record.signals = signals;
                }
                &mut record.signals
            }
            false => &mut record.customers,
        };
        let Some(asked) = &self.asked else {
            return Ok(record);
        };
        for customer in signals {
            let name = |step: &Step| self.types.get((step.activity as usize).wrapping_sub(1));
            let is_asked = |step: Step| name(&step).is_some_and(|kind| asked.about(kind));
            if asked.with_start() || steps(&customer.trace).any(is_asked) {
                let of = (self.request.workspace.as_str(), asked);
                mark(self.replica, of, applied, &mut self.names, customer)?;
                // When records are joined, another one may change a value between two repeats.
                if !self.with_links {
                    drop_repeats(&mut customer.changes);
                }
            } else {
                let renumbered = steps(&customer.trace).map(|step| Step {
                    activity: name(&step).map_or(0, |kind| self.names.number(kind)),
                    ..step
                });
                customer.trace = packed(renumbered, false).into();
            }
            if is_stages {
                customer.trace = Bytes::new();
            }
        }
        record.signals.retain(|c| !c.changes.is_empty());
        Ok(record)
    }

    /// Adds the traces and links in the records of a hash. Returns whether the hash has a customer in the workspace.
    fn read_stored(&self, taken: &Taken, to: &mut Record) -> Result<bool, ReadError> {
        let (hash, workspace) = (taken.hash, &self.request.workspace);
        let mut add = |key: v1::Identifier, trace: Bytes, linked: Vec<u64>| {
            if !linked.is_empty() {
                let key = Some(key.clone());
                to.linked.push(v1::LinkedRecords { key, hash, linked });
            }
            to.customers.reserve_exact(1);
            to.customers.push(v1::CustomerTrace {
                customer: key.value,
                identifier: key.name,
                hash,
                path: 1,
                trace,
                ..Default::default()
            });
        };
        let evicted;
        let packed: &[u8] = match &taken.slot {
            Slot::Awake(bucket) => {
                for one in bucket.iter().filter(|c| c.workspace == *workspace) {
                    let linked = one.customer.owned().skip(1).filter(|_| self.with_links);
                    add(
                        identifier_to(&one.customer.key),
                        Bytes::copy_from_slice(one.trace.bytes()),
                        linked.map(|i| customer_hash(workspace, i)).collect(),
                    );
                }
                return Ok(!to.customers.is_empty());
            }
            Slot::Packed(packed) => packed,
            Slot::Evicted(chain, _) => {
                let stored = match &taken.waiting {
                    Some(packed) => Some(Bytes::copy_from_slice(packed)),
                    None => self.replica.history().evicted(self.replica.shard(), hash)?,
                };
                evicted = stored.ok_or(ReadError::Lost { hash })?;
                if chain_of_packed(&evicted)? != *chain {
                    return Err(ReadError::Lost { hash });
                }
                &evicted
            }
        };
        let mut rest = messages(packed);
        while !rest.is_empty() {
            let one = stored::CustomerTrace::decode_length_delimited(&mut rest);
            let one = one.map_err(|e| Unreadable {
                what: "the trace of a packed customer",
                why: e.to_string(),
            })?;
            if one.workspace == *workspace {
                let links = one.links.filter(|_| self.with_links).unwrap_or_default();
                let linked = links.linked.into_iter().filter_map(|link| link.identifier);
                let linked = linked.map(|i| customer_hash(workspace, &identifier_from(i)));
                add(one.key.unwrap_or_default(), one.trace, linked.collect());
            }
        }
        Ok(!to.customers.is_empty())
    }
}
