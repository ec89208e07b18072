//! Indexes the text of customers, so that a search unpacks only those that can match.

use crate::index::Block;
use memchr::memmem::Finder;
use sojourn_engine::history::stream_index::workspace_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::{Bucket, CustomerState};
use sojourn_engine::shard::read::ReadError;
use sojourn_engine::shard::scan::{self, Detail};
use sojourn_formats::fold;
use sojourn_journey::customer::Customer;
use std::cell::OnceCell;
use std::ops::{Range, RangeInclusive};

/// If a customer's values are longer than this, the index keeps only the words that have an `@`.
const INDEXED_BYTES: usize = 2 << 10;

/// A customer's row before it is added to a block.
pub(crate) struct Entry {
    workspace: u64,
    /// The [`identifiers`], a carriage return, and a line for each value of an identifier or attribute, in folded form.
    text: String,
    is_abridged: bool,
}

impl Entry {
    pub fn new(workspace: &str, customer: &Customer) -> Entry {
        let own = customer.identifiers.iter().map(|one| fold(&one.value));
        let attributes = customer
            .attributes
            .values()
            .map(|one| fold(&one.value.to_text()));
        let mut values = Vec::from_iter(own.chain(attributes)).join("\n");
        let is_abridged = values.len() > INDEXED_BYTES;
        if is_abridged {
            values = Vec::from_iter(addresses(&values)).join("\n");
        }
        Entry {
            workspace: workspace_hash(workspace.as_bytes()),
            text: identifiers(customer) + "\r" + values.as_str() + "\n",
            is_abridged,
        }
    }
}

/// The key, so that these texts sort by it, and then a line for each identifier. Identifiers have no control characters.
pub(super) fn identifiers(customer: &Customer) -> String {
    let mut text = format!("{}\t{}", customer.key.value, customer.key.name);
    for one in &customer.identifiers {
        text.extend(["\n", &one.name, "=", &one.value.to_lowercase()]);
    }
    text
}

/// The words of a text that have an `@`. Even an abridged row has all of these.
pub(super) fn addresses(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || c == '"');
    words.filter(|word| word.contains('@'))
}

/// Hashes the bytes around each `@`. A text has every fingerprint that a part of it has.
fn fingerprints(text: &[u8]) -> impl Iterator<Item = u32> {
    let around =
        memchr::memchr_iter(b'@', text).filter_map(move |at| text.get(at.checked_sub(5)?..at + 5));
    around.map(|bytes| xxhash_rust::xxh3::xxh3_64(bytes) as u32)
}

/// The texts of consecutive customers. They share one buffer, so that a single pass searches all of them.
#[derive(Default)]
pub(crate) struct TextBlock {
    hashes: Vec<u64>,
    workspaces: Vec<u64>,
    abridged: Vec<bool>,
    buffer: String,
    /// Where each row ends in the buffer.
    ends: Vec<u32>,
    /// Lets a search for an email address skip the buffer. Every bounce that a provider reports causes one.
    fingerprints: OnceCell<Box<[u32]>>,
}

impl TextBlock {
    fn start(&self, row: usize) -> u32 {
        row.checked_sub(1).map_or(0, |before| self.ends[before])
    }

    /// Visits the number, identifiers and values of each of a workspace's rows in which a match begins.
    pub fn search<'a>(
        &'a self,
        workspace: u64,
        needle: &Finder<'_>,
        mut visit: impl FnMut(usize, &'a str, &'a str),
    ) {
        let bytes = self.buffer.as_bytes();
        let known = || {
            self.fingerprints
                .get_or_init(|| fingerprints(bytes).collect())
        };
        if !fingerprints(needle.needle()).all(|one| known().contains(&one)) {
            return;
        }
        let (mut row, mut from) = (0, 0);
        while from < bytes.len()
            && let Some(found) = needle.find(&bytes[from..])
        {
            while self.ends[row] as usize <= from + found {
                row += 1;
            }
            from = self.ends[row] as usize;
            if self.workspaces[row] == workspace
                && let Some((identifiers, values)) =
                    self.buffer[self.start(row) as usize..from].split_once('\r')
            {
                visit(row, identifiers, values);
            }
        }
    }

    /// The hashes of a workspace's abridged rows.
    pub fn abridged(&self, workspace: u64) -> impl Iterator<Item = u64> {
        let rows = (0..self.hashes.len())
            .filter(move |row| self.abridged[*row] && self.workspaces[*row] == workspace);
        rows.map(move |row| self.hashes[row])
    }

    pub fn is_abridged(&self, row: usize) -> bool {
        self.abridged[row]
    }

    /// Whether no other row has this row's hash.
    pub fn is_alone(&self, row: usize) -> bool {
        let hash = self.hashes[row];
        (row == 0 || self.hashes[row - 1] != hash) && self.hashes.get(row + 1) != Some(&hash)
    }
}

impl Block for TextBlock {
    type Entry = Entry;
    type Shared = ();

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn bytes(&self) -> usize {
        self.buffer.len() + self.hashes.len() * size_of::<(u64, u64, bool, u32)>()
    }

    fn add(&mut self, hash: u64, entry: Entry, _: &mut ()) {
        self.hashes.push(hash);
        self.workspaces.push(entry.workspace);
        self.abridged.push(entry.is_abridged);
        self.buffer.push_str(&entry.text);
        self.ends.push(self.buffer.len() as u32);
    }

    fn copy_rows(&mut self, from: &TextBlock, rows: Range<usize>) {
        let (start, end) = (from.start(rows.start), from.start(rows.end));
        let offset = self.buffer.len() as u32;
        self.hashes.extend_from_slice(&from.hashes[rows.clone()]);
        self.workspaces
            .extend_from_slice(&from.workspaces[rows.clone()]);
        self.abridged
            .extend_from_slice(&from.abridged[rows.clone()]);
        self.buffer
            .push_str(&from.buffer[start as usize..end as usize]);
        let ends = from.ends[rows].iter();
        self.ends.extend(ends.map(|end| end - start + offset));
    }
}

/// Reads the rows of a range of hashes.
pub(crate) fn read(
    shard: &Shard,
    hashes: RangeInclusive<u64>,
    to: &mut Vec<(u64, Entry)>,
) -> Result<(), ReadError> {
    for found in scan::buckets(shard, hashes, Detail::Profile) {
        let (hash, bucket) = found?;
        let all = bucket.iter().filter(|state| is_customer(state));
        to.extend(all.map(|state| (hash, Entry::new(&state.workspace, &state.customer))));
    }
    Ok(())
}

/// A workspace's customers in a bucket.
pub(crate) fn of<'a>(
    bucket: &'a Bucket,
    workspace: &'a str,
) -> impl Iterator<Item = &'a CustomerState> {
    bucket
        .iter()
        .filter(move |state| state.workspace == workspace && is_customer(state))
}

/// Whether a record has been neither merged into another nor erased.
pub(crate) fn is_customer(state: &CustomerState) -> bool {
    state.pointer().is_none() && !state.is_tombstone()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::signal::Identifier;

    #[test]
    fn every_part_of_an_address_finds_it_in_its_own_workspace() {
        let (address, mut block) = ("ada.lovelace@example.org", TextBlock::default());
        let customer = Customer::new(Identifier::new("email", address).unwrap());
        block.add(1, Entry::new("other", &customer), &mut ());
        block.add(2, Entry::new("shop", &customer), &mut ());
        for end in 0..=address.len() {
            for start in 0..=end {
                let (needle, mut rows) = (Finder::new(&address[start..end]), Vec::new());
                block.search(workspace_hash(b"shop"), &needle, |row, _, _| rows.push(row));
                assert_eq!(rows, [1], "{start}..{end}");
            }
        }
    }
}
