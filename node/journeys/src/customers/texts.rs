//! Indexes the text and the audiences of customers, so that a search or a list of members unpacks
//! only those that can match.

use crate::index::Block;
use memchr::memmem::{self, Finder};
use sojourn_engine::history::stream_index::workspace_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::queries::scan::{self, RecordDetail};
use sojourn_engine::shard::replica::customer::{Bucket, CustomerState};
use sojourn_formats::fold;
use sojourn_journey::customers::audience::AudienceKey;
use sojourn_journey::customers::customer::Customer;
use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

/// If a customer's values are longer than this, the index keeps only the words that have an `@`.
const MAX_INDEXED_BYTES: usize = 2 << 10;

/// A customer's row before it is added to a block.
pub(crate) struct TextEntry {
    workspace: u64,
    identifiers: String,
    /// A line for each value of an identifier or attribute, in folded form.
    values: String,
    fingerprints: String,
    audiences: String,
    is_abridged: bool,
}

impl TextEntry {
    pub fn new(workspace: &str, customer: &Customer) -> TextEntry {
        let own = customer.identifiers.iter().map(|one| fold(&one.value));
        let attributes = customer.attributes.values().map(|one| fold(&one.value.to_text()));
        let mut values = Vec::from_iter(own.chain(attributes)).join("\n");
        let is_abridged = values.len() > MAX_INDEXED_BYTES;
        if is_abridged {
            values = Vec::from_iter(addresses(&values)).join("\n");
        }
        let identifiers = identifiers_text(customer);
        let all = address_fingerprints(identifiers.as_bytes())
            .chain(address_fingerprints(values.as_bytes()));
        let fingerprints = BTreeSet::from_iter(all).into_iter().collect();
        let entries = customer.audiences.entries().iter();
        TextEntry {
            workspace: workspace_hash(workspace.as_bytes()),
            identifiers,
            values,
            fingerprints,
            audiences: entries.map(|entry| audience_symbol(entry.key)).collect(),
            is_abridged,
        }
    }
}

/// The four-byte character that stands for an audience. Two audiences rarely share one, which only
/// makes a list read the members of both.
pub(crate) fn audience_symbol(key: AudienceKey) -> char {
    char::from_u32(0x1_0000 + key.0 % 0x10_0000).unwrap_or(char::MAX)
}

/// The key, so that these texts sort by it, and then a line for each identifier. Identifiers have
/// no control characters.
pub(super) fn identifiers_text(customer: &Customer) -> String {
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
fn address_fingerprints(text: &[u8]) -> impl Iterator<Item = String> {
    memchr::memchr_iter(b'@', text)
        .filter_map(move |at| text.get(at.checked_sub(5)?..at + 5))
        .map(|bytes| format!("{:x}", xxhash_rust::xxh3::xxh3_64(bytes) as u32))
}

/// One text per row. They share a buffer, so that a single pass searches all of them.
#[derive(Default)]
struct Column {
    /// Each text is followed by a line break, so that no row is empty.
    buffer: String,
    /// Where each row ends in the buffer.
    ends: Vec<u32>,
}

impl Column {
    fn row_offset(&self, row: usize) -> u32 {
        row.checked_sub(1).map_or(0, |before| self.ends[before])
    }

    fn bytes(&self) -> usize {
        self.buffer.len() + size_of_val(self.ends.as_slice())
    }

    fn add(&mut self, text: &str) {
        self.buffer.extend([text, "\n"]);
        self.ends.push(self.buffer.len() as u32);
    }

    fn copy_rows(&mut self, from: &Column, rows: Range<usize>) {
        let start = from.row_offset(rows.start);
        let end = from.row_offset(rows.end);
        let offset = self.buffer.len() as u32;
        self.buffer.push_str(&from.buffer[start as usize..end as usize]);
        let ends = from.ends[rows].iter();
        self.ends.extend(ends.map(|end| end - start + offset));
    }
}

/// The text that a search reads.
#[derive(Clone, Copy)]
pub(crate) enum SearchColumn {
    /// The result of [`identifiers`].
    Identifiers,
    /// The folded values of identifiers and attributes.
    Values,
    /// An [`audience_symbol`] for each audience that the customer is in, has just left or will join.
    Audiences,
}

/// The texts of consecutive customers.
#[derive(Default)]
pub(crate) struct TextBlock {
    hashes: Vec<u64>,
    workspaces: Vec<u64>,
    abridged: Vec<bool>,
    identifiers: Column,
    values: Column,
    audiences: Column,
    /// Lets a search for an email address skip the block. Every bounce that a provider reports
    /// causes such a search.
    fingerprints: Column,
}

impl TextBlock {
    /// Visits the number and text of each of a workspace's rows in which a match begins.
    pub fn search<'a>(
        &'a self,
        workspace: u64,
        searched: SearchColumn,
        needle: &Finder<'_>,
        mut visit: impl FnMut(usize, &'a str),
    ) {
        let known = self.fingerprints.buffer.as_bytes();
        if address_fingerprints(needle.needle())
            .any(|one| memmem::find(known, one.as_bytes()).is_none())
        {
            return;
        }

        let column = match searched {
            SearchColumn::Identifiers => &self.identifiers,
            SearchColumn::Values => &self.values,
            SearchColumn::Audiences => &self.audiences,
        };
        let bytes = column.buffer.as_bytes();
        let mut row = 0;
        let mut from = 0;
        while from < bytes.len()
            && let Some(found) = needle.find(&bytes[from..])
        {
            while column.ends[row] as usize <= from + found {
                row += 1;
            }
            from = column.ends[row] as usize;
            if self.workspaces[row] == workspace {
                visit(row, &column.buffer[column.row_offset(row) as usize..from - 1]);
            }
        }
    }

    /// The hashes of a workspace's abridged rows.
    pub fn hashes_of_abridged_rows(&self, workspace: u64) -> impl Iterator<Item = u64> {
        (0..self.hashes.len())
            .filter(move |row| self.abridged[*row] && self.workspaces[*row] == workspace)
            .map(move |row| self.hashes[row])
    }

    pub fn is_abridged(&self, row: usize) -> bool {
        self.abridged[row]
    }

    /// Whether no other row has this row's hash.
    pub fn has_unique_hash(&self, row: usize) -> bool {
        let hash = self.hashes[row];
        (row == 0 || self.hashes[row - 1] != hash) && self.hashes.get(row + 1) != Some(&hash)
    }
}

impl Block for TextBlock {
    type Entry = TextEntry;
    type Shared = ();

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn bytes(&self) -> usize {
        let columns = [&self.identifiers, &self.values, &self.audiences, &self.fingerprints];
        let texts: usize = columns.into_iter().map(Column::bytes).sum();
        texts + self.hashes.len() * (size_of::<(u64, u64)>() + size_of::<bool>())
    }

    fn add(&mut self, hash: u64, entry: TextEntry, _: &mut ()) {
        self.hashes.push(hash);
        self.workspaces.push(entry.workspace);
        self.abridged.push(entry.is_abridged);
        self.identifiers.add(&entry.identifiers);
        self.values.add(&entry.values);
        self.audiences.add(&entry.audiences);
        self.fingerprints.add(&entry.fingerprints);
    }

    fn copy_rows(&mut self, from: &TextBlock, rows: Range<usize>) {
        self.hashes.extend_from_slice(&from.hashes[rows.clone()]);
        self.workspaces.extend_from_slice(&from.workspaces[rows.clone()]);
        self.abridged.extend_from_slice(&from.abridged[rows.clone()]);
        self.identifiers.copy_rows(&from.identifiers, rows.clone());
        self.values.copy_rows(&from.values, rows.clone());
        self.audiences.copy_rows(&from.audiences, rows.clone());
        self.fingerprints.copy_rows(&from.fingerprints, rows);
    }
}

/// Reads the rows of a range of hashes.
pub(crate) fn read_rows(
    shard: &Shard,
    hashes: RangeInclusive<u64>,
    to: &mut Vec<(u64, TextEntry)>,
) -> Result<(), ReadError> {
    for found in scan::buckets(shard, hashes, RecordDetail::Profile) {
        let (hash, bucket) = found?;
        let all = bucket.iter().filter(|state| is_live_customer(state));
        to.extend(all.map(|state| (hash, TextEntry::new(&state.workspace, &state.customer))));
    }
    Ok(())
}

/// A workspace's customers in a bucket.
pub(crate) fn customers_in_bucket<'a>(
    bucket: &'a Bucket,
    workspace: &'a str,
) -> impl Iterator<Item = &'a CustomerState> {
    bucket.iter().filter(move |state| state.workspace == workspace && is_live_customer(state))
}

/// Whether a record has been neither merged into another nor erased.
pub(crate) fn is_live_customer(state: &CustomerState) -> bool {
    state.pointer().is_none() && !state.is_tombstone()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::data::signal::Identifier;

    #[test]
    fn a_search_for_part_of_an_email_address_matches_only_in_its_workspace() {
        let address = "ada.lovelace@example.org";
        let mut block = TextBlock::default();
        let customer = Customer::new(Identifier::new("email", address).unwrap());
        block.add(1, TextEntry::new("other", &customer), &mut ());
        block.add(2, TextEntry::new("shop", &customer), &mut ());
        for end in 0..=address.len() {
            for start in 0..=end {
                for searched in [SearchColumn::Identifiers, SearchColumn::Values] {
                    let needle = Finder::new(&address[start..end]);
                    let mut rows = Vec::new();
                    block.search(workspace_hash(b"shop"), searched, &needle, |row, _| {
                        rows.push(row)
                    });
                    assert_eq!(rows, [1], "{start}..{end}");
                }
            }
        }
    }
}
