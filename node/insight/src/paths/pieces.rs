//! Keeps the traces of individual records while a workspace links identifiers. When a record changes, only the records
//! connected to it are joined again.

use prost::Message;
use sojourn_journey::identifier::ExecutionId;
use sojourn_paths::{Step, packed, steps_with};
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The unjoined traces of a workspace.
#[derive(Default)]
pub(super) struct Pieces {
    /// One numbering for the types of all shards, from 1.
    types: Vec<String>,
    numbers: HashMap<String, u32>,
    /// An encoded `ShardTraces` per hash.
    records: HashMap<u64, Box<[u8]>>,
    /// Both directions of every link and adoption seen so far. One that no longer holds only causes extra work.
    connections: BTreeSet<(u64, u64)>,
    encoded_bytes: usize,
}

impl Pieces {
    /// Estimates the memory that the pieces occupy.
    pub fn bytes(&self) -> usize {
        self.encoded_bytes + 48 * self.records.len() + 32 * self.connections.len()
    }

    /// Removes the `superseded` records and adds those in `pages`. Returns the hashes of all affected
    /// records, and their traces.
    pub fn update(
        &mut self,
        superseded: Vec<u64>,
        pages: Vec<v1::ShardTraces>,
        with_start: bool,
    ) -> (BTreeSet<u64>, v1::ShardTraces) {
        let mut pending = superseded;
        for hash in &pending {
            self.encoded_bytes -= self.records.remove(hash).map_or(0, |bytes| bytes.len());
        }
        for page in pages {
            for (hash, record) in self.split(page, with_start) {
                let encoded: Box<[u8]> = record.encode_to_vec().into();
                self.encoded_bytes += encoded.len();
                self.encoded_bytes -= self
                    .records
                    .insert(hash, encoded)
                    .map_or(0, |old| old.len());
                pending.push(hash);
            }
        }
        let mut affected = BTreeSet::new();
        while let Some(hash) = pending.pop() {
            if affected.insert(hash) {
                let connected = self.connections.range((hash, 0)..=(hash, u64::MAX));
                pending.extend(connected.map(|(_, other)| *other));
            }
        }
        let mut traces = v1::ShardTraces {
            types: self.types.clone(),
            ..Default::default()
        };
        for encoded in affected.iter().filter_map(|hash| self.records.get(hash)) {
            traces.merge(&encoded[..]).expect("encoded above");
        }
        (affected, traces)
    }

    /// The hashes of all records.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        self.records.keys().copied()
    }

    /// Splits a page by hash, renumbers its types, and notes which records are connected.
    fn split(&mut self, page: v1::ShardTraces, with_start: bool) -> BTreeMap<u64, v1::ShardTraces> {
        let named = page.types.into_iter().map(|name| self.number(name));
        let numbers: Vec<u32> = std::iter::once(0).chain(named).collect();
        let mut records: BTreeMap<u64, v1::ShardTraces> = BTreeMap::new();
        for mut trace in page.customers {
            let steps = steps_with(&trace.trace, with_start).map(|step| Step {
                activity: numbers.get(step.activity as usize).copied().unwrap_or(0),
                ..step
            });
            trace.trace = packed(steps, with_start).into();
            if let Ok(id) = trace.execution.parse::<ExecutionId>() {
                self.connect(trace.hash, id.customer);
            }
            records.entry(trace.hash).or_default().customers.push(trace);
        }
        for signals in page.signals {
            records
                .entry(signals.hash)
                .or_default()
                .signals
                .push(signals);
        }
        for links in page.linked {
            for other in &links.linked {
                self.connect(links.hash, *other);
            }
            records.entry(links.hash).or_default().linked.push(links);
        }
        records
    }

    fn number(&mut self, name: String) -> u32 {
        *self.numbers.entry(name).or_insert_with_key(|name| {
            self.types.push(name.clone());
            self.types.len() as u32
        })
    }

    fn connect(&mut self, a: u64, b: u64) {
        if a != b {
            self.connections.extend([(a, b), (b, a)]);
        }
    }
}
