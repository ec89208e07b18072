//! The rows of a workspace's records, as their shards sent them, and which records belong together.

use super::spill_file::{SpillDirectory, SpillFile};
use sojourn_engine::hashing::HashMap;
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

/// The rows of one hash.
pub(super) struct Record {
    pub bytes: Box<[u8]>,
    /// The index in [`Records::names`] of each name on its page.
    pub names: Arc<[u32]>,
    /// Whether the rows belong to a single customer key, as they do unless hashes collide.
    pub has_one_key: bool,
}

impl Record {
    pub fn rows(&self) -> Rows<'_> {
        Rows(&self.bytes)
    }

    /// Converts a name in these rows to its index in [`Records::names`].
    fn name_index(&self, number: u32) -> usize {
        self.names.get(number as usize).map_or(0, |at| *at as usize)
    }

    fn mappings(&self) -> impl Iterator<Item = StageMapping> {
        let mut current = 0;
        self.rows().filter_map(move |row| match row {
            Row::Execution { journey, .. } => {
                current = self.name_index(journey);
                None
            }
            Row::Mapped { version, from, to } => Some(StageMapping {
                journey: current,
                version,
                from: self.name_index(from),
                to: self.name_index(to),
            }),
            _ => None,
        })
    }
}

/// A migration mapped one stage to another. The names are indexes in [`Records::names`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StageMapping {
    pub journey: usize,
    pub version: u32,
    pub from: usize,
    pub to: usize,
}

/// All records of a table.
pub(super) struct Records {
    /// The records that are in memory. A spilled table has none between refreshes.
    pub all: HashMap<u64, Record>,
    pub spilled: Option<SpillFile>,
    /// Signal types, journeys and stages. The first stands for the types that had no number.
    pub names: Vec<String>,
    numbers: HashMap<String, u32>,
    /// Each with the number of rows that have it.
    pub mappings: BTreeMap<StageMapping, usize>,
    /// Both directions of every link and adoption seen so far. One that no longer holds only causes
    /// extra work.
    connections: BTreeSet<(u64, u64)>,
    row_bytes: usize,
}

impl Default for Records {
    fn default() -> Records {
        Records {
            all: HashMap::default(),
            spilled: None,
            names: vec!["(other types)".to_owned()],
            numbers: HashMap::default(),
            mappings: BTreeMap::new(),
            connections: BTreeSet::new(),
            row_bytes: 0,
        }
    }
}

impl Records {
    /// Estimates the memory that the records occupy.
    pub fn memory_bytes(&self) -> usize {
        self.row_bytes
            + size_of::<(u64, Record)>() * self.all.capacity()
            + 28 * self.connections.len()
            + self.spilled.as_ref().map_or(0, SpillFile::memory_bytes)
    }

    /// Copies the names and mappings, which a slice needs to interpret its records.
    pub fn clone_without_rows(&self) -> Records {
        Records { names: self.names.clone(), mappings: self.mappings.clone(), ..Records::default() }
    }

    /// The hashes of all records, in memory or on disk.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        let spilled = self.spilled.iter().flat_map(|file| file.locations.keys());
        self.all.keys().chain(spilled).copied()
    }

    /// Moves the records that are in memory to disk. This blocks, and an error loses records.
    pub fn spill(&mut self, directory: &SpillDirectory) -> io::Result<()> {
        let file = match &mut self.spilled {
            Some(file) => file,
            none => none.insert(SpillFile::create(directory)?),
        };
        let mut records = Vec::from_iter(std::mem::take(&mut self.all));
        self.row_bytes = 0;
        // This keeps each page's records together, so that they share their list of names.
        records.sort_unstable_by_key(|(hash, _)| *hash);
        file.append(records.into_iter().map(Ok))?;
        if file.is_mostly_obsolete() {
            file.compact()?;
        }
        Ok(())
    }

    /// Removes a record, wherever it is. This blocks.
    pub fn remove(&mut self, hash: u64) -> io::Result<()> {
        if let Some(record) = self.all.remove(&hash) {
            self.row_bytes -= record.bytes.len();
            self.subtract_mappings(&record);
        } else if let Some(file) = &mut self.spilled
            && let Some(location) = file.remove(hash)
            && !self.mappings.is_empty()
        {
            let record = file.reader.read(location)?;
            self.subtract_mappings(&record);
        }
        Ok(())
    }

    fn subtract_mappings(&mut self, record: &Record) {
        for mapping in record.mappings() {
            if self.mappings.get_mut(&mapping).is_some_and(|count| {
                *count -= 1;
                *count == 0
            }) {
                self.mappings.remove(&mapping);
            }
        }
    }

    /// Adds or replaces the records on a page.
    pub fn add(&mut self, names: Vec<String>, page: v1::TablePage) -> io::Result<()> {
        let numbers = names.into_iter().map(|name| self.intern_name(name));
        let names: Arc<[u32]> = std::iter::once(0).chain(numbers).collect();
        for (hash, bytes) in page.hashes.into_iter().zip(page.rows) {
            self.remove(hash)?;
            self.row_bytes += bytes.len();
            // Rows that share a page's buffer are copied, so that an erased customer's rows don't
            // outlive their record.
            let mut record =
                Record { bytes: Vec::from(bytes).into(), names: names.clone(), has_one_key: false };
            self.index_record(hash, &mut record);
            self.all.insert(hash, record);
        }
        Ok(())
    }

    fn intern_name(&mut self, name: String) -> u32 {
        *self.numbers.entry(name).or_insert_with_key(|name| {
            self.names.push(name.clone());
            self.names.len() as u32 - 1
        })
    }

    fn index_record(&mut self, hash: u64, record: &mut Record) {
        let mut has_mappings = false;
        let mut keys = 0;
        for row in record.rows() {
            has_mappings |= matches!(row, Row::Mapped { .. });
            keys += usize::from(matches!(row, Row::Customer { .. }));
            let other = match row {
                Row::Linked(other) => other,
                Row::Execution { id, .. } => id.customer,
                _ => continue,
            };
            if other != hash {
                self.connections.extend([(hash, other), (other, hash)]);
            }
        }
        record.has_one_key = keys == 1;
        if has_mappings {
            for mapping in record.mappings() {
                *self.mappings.entry(mapping).or_default() += 1;
            }
        }
    }

    /// Returns these hashes and all that are connected to them.
    pub fn connected_hashes(&self, mut pending: Vec<u64>) -> BTreeSet<u64> {
        let mut found = BTreeSet::new();
        while let Some(hash) = pending.pop() {
            if found.insert(hash) {
                let connected = self.connections.range((hash, 0)..=(hash, u64::MAX));
                pending.extend(connected.map(|(_, other)| *other));
            }
        }
        found
    }

    /// Drops the connections between records that are gone. Update the logs first, because that
    /// needs them.
    pub fn prune_stale_connections(&mut self) {
        let exists = |hash: u64| {
            self.all.contains_key(&hash)
                || self.spilled.as_ref().is_some_and(|file| file.locations.contains_key(&hash))
        };
        self.connections.retain(|&(a, b)| exists(a) || exists(b));
    }
}
