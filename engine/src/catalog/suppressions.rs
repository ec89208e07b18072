//! The suppression list: addresses that a workspace must not contact.

use super::address::{hashed_address, is_hashed};
use super::packed::{Entry, PackedMap, unpack};
use super::topics::is_customer_choice;
use super::wire::{self, EncodedPieces};
use prost::Message;
use sojourn_proto::stored::{CatalogSuppressions, SuppressionChange};
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// A suppression's address, reason code and topic, which is also the list's sort order.
pub type EntryKey = (String, i32, String);

/// The bytes of a key between its address and its topic: a zero, and the reason.
const KEY_SUFFIX_BYTES: usize = 5;

/// The key that identifies an entry.
pub fn entry_key(entry: &Suppression) -> EntryKey {
    (entry.address.clone(), entry.reason, entry.topic.clone())
}

/// The suppression lists of all workspaces. Cloning is cheap. Empty lists are removed, so that the
/// state is the same after a round trip through a checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Suppressions {
    lists: Arc<BTreeMap<String, WorkspaceSuppressions>>,
    consent_version: ConsentVersion,
    /// Unlike `consent_version`, this also changes with the entries that only block an address.
    version_with_blocks: ConsentVersion,
}

/// Identifies a state of the entries that [can affect consent](can_affect_consent). Each default
/// value is a new version. `==` ignores the version, so that lists compare by their entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ConsentVersion(Arc<()>);

impl ConsentVersion {
    pub(crate) fn is_same_as(&self, other: &ConsentVersion) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// Whether adding or removing an entry can change anyone's consent state or topics. A bounce, a
/// complaint or a manual entry only blocks its address.
fn can_affect_consent(entry: &Suppression) -> bool {
    use SuppressionReason::{Complaint, HardBounce, Manual};
    !entry.topic.is_empty() || !matches!(entry.reason(), HardBounce | Complaint | Manual)
}

#[derive(Clone, Debug, Default, PartialEq)]
struct WorkspaceSuppressions {
    /// Maps an [`EntryKey`] to the entry's other fields.
    entries: PackedMap,
    /// An index of the readable entries: the [`fingerprint`] of the hashed address, then the
    /// entry's key. Erasures need it because they know only hashes.
    by_hash: PackedMap,
    /// The size of the entries in the stored catalog.
    stored_bytes: usize,
    /// The number of entries that are listed under an address and have a topic.
    with_topic: usize,
    /// The number of [customers' choices](is_customer_choice).
    choices: usize,
}

/// Encodes an [`EntryKey`] as bytes with the same sort order. A zero byte ends the address, so any
/// zero within it is escaped.
fn encode_entry_key(address: &str, reason: i32, topic: &str) -> Vec<u8> {
    let address = address.replace('\x01', "\x01b").replace('\0', "\x01a");
    [address.as_bytes(), &[0], &reason.to_be_bytes(), topic.as_bytes()].concat()
}

fn split_key(key: &[u8]) -> (Cow<'_, str>, i32, &[u8]) {
    let (address, suffix) = key.split_at(key.iter().take_while(|byte| **byte != 0).count());
    let reason = i32::from_be_bytes([suffix[1], suffix[2], suffix[3], suffix[4]]);
    let mut address = String::from_utf8_lossy(address);
    if address.contains('\x01') {
        address = address.replace("\x01a", "\0").replace("\x01b", "\x01").into();
    }
    (address, reason, &suffix[KEY_SUFFIX_BYTES..])
}

fn decode_entry((key, value): Entry<'_>) -> Suppression {
    let (address, reason, topic) = split_key(key);
    Suppression {
        address: address.into_owned(),
        reason,
        topic: String::from_utf8_lossy(topic).into_owned(),
        ..unpack(value)
    }
}

fn fingerprint(hashed: &str) -> [u8; 4] {
    (xxhash_rust::xxh3::xxh3_64(hashed.as_bytes()) as u32).to_be_bytes()
}

fn index_key(workspace: &str, address: &str, key: &[u8]) -> Option<Vec<u8>> {
    let hashed = (!is_hashed(address)).then(|| hashed_address(workspace, address))?;
    Some([&fingerprint(&hashed)[..], key].concat())
}

fn stored_len(entry: &Suppression) -> usize {
    wire::field_len(wire::LIST_ENTRY_FIELD, entry.encoded_len())
}

impl WorkspaceSuppressions {
    fn insert(&mut self, workspace: &str, mut entry: Suppression) {
        self.stored_bytes += stored_len(&entry);
        let address = std::mem::take(&mut entry.address);
        let reason = std::mem::take(&mut entry.reason);
        let topic = std::mem::take(&mut entry.topic);
        let key = encode_entry_key(&address, reason, &topic);
        if let Some(old) = self.entries.insert(&key, &entry.encode_to_vec()) {
            self.stored_bytes -= stored_len(&decode_entry((&key, &old)));
            return;
        }
        self.with_topic += usize::from(!topic.is_empty() && !is_customer_choice(reason));
        self.choices += usize::from(is_customer_choice(reason));
        if let Some(indexed) = index_key(workspace, &address, &key) {
            self.by_hash.insert(&indexed, &[]);
        }
    }

    fn remove(&mut self, workspace: &str, entry: &Suppression) {
        let key = encode_entry_key(&entry.address, entry.reason, &entry.topic);
        if let Some(old) = self.entries.remove(&key) {
            self.with_topic -=
                usize::from(!entry.topic.is_empty() && !is_customer_choice(entry.reason));
            self.choices -= usize::from(is_customer_choice(entry.reason));
            self.stored_bytes -= stored_len(&decode_entry((&key, &old)));
            if let Some(indexed) = index_key(workspace, &entry.address, &key) {
                self.by_hash.remove(&indexed);
            }
        }
    }
}

impl Suppressions {
    fn list(&self, workspace: &str) -> &WorkspaceSuppressions {
        static EMPTY: LazyLock<WorkspaceSuppressions> =
            LazyLock::new(WorkspaceSuppressions::default);
        self.lists.get(workspace).unwrap_or(&EMPTY)
    }

    /// A workspace's entries in order, starting at `from`.
    pub fn starting_at<'a>(
        &'a self,
        workspace: &str,
        from: EntryKey,
    ) -> impl Iterator<Item = Suppression> + use<'a> {
        self.search(workspace, from, 0, "")
    }

    /// The entries from `from` on whose address contains `text` and whose reason is `reason`,
    /// unless that is 0. A search with few matches reads the whole list, so run it where blocking
    /// is allowed.
    pub fn search<'a>(
        &'a self,
        workspace: &str,
        from: EntryKey,
        reason: i32,
        text: &'a str,
    ) -> impl Iterator<Item = Suppression> + use<'a> {
        let from = encode_entry_key(&from.0, from.1.max(0), &from.2);
        let entries = self.list(workspace).entries.ascending(&from);
        let matching = entries.filter(move |(key, _)| {
            let (address, listed, _) = split_key(key);
            (reason == 0 || listed == reason) && address.contains(text)
        });
        matching.map(decode_entry)
    }

    /// The entries that are listed under exactly this text.
    pub fn for_exact_address<'a>(
        &'a self,
        workspace: &str,
        form: &str,
    ) -> impl Iterator<Item = Suppression> + use<'a> {
        let first = encode_entry_key(form, 0, "");
        let entries = self.list(workspace).entries.ascending(&first);
        entries
            .take_while(move |(key, _)| key.starts_with(&first[..=first.len() - KEY_SUFFIX_BYTES]))
            .map(decode_entry)
    }

    /// The entries of one normalised address, including those that an erasure has hashed.
    pub fn for_address<'a>(
        &'a self,
        workspace: &str,
        address: &str,
    ) -> impl Iterator<Item = Suppression> + use<'a> {
        let hashed = self.for_exact_address(workspace, &hashed_address(workspace, address));
        self.for_exact_address(workspace, address).chain(hashed)
    }

    /// The entries that are stored with a plain address whose [hash](hashed_address) is `hashed`.
    pub fn plain_entries_for_hash(
        &self,
        workspace: &str,
        hashed: &str,
    ) -> impl Iterator<Item = Suppression> {
        let list = self.list(workspace);
        let prefix = fingerprint(hashed);
        let keys = list.by_hash.ascending(&prefix);
        keys.map_while(move |(key, _)| key.strip_prefix(&prefix))
            .filter_map(move |key| Some(decode_entry((key, list.entries.get(key)?))))
            .filter(move |entry| hashed_address(workspace, &entry.address) == hashed)
    }

    /// The number of entries in a workspace.
    pub fn count(&self, workspace: &str) -> usize {
        self.list(workspace).entries.len()
    }

    /// The number of entries that are for addresses, and not [customers'
    /// choices](is_customer_choice).
    pub fn count_for_addresses(&self, workspace: &str) -> usize {
        self.count(workspace) - self.list(workspace).choices
    }

    /// Whether any entry that is listed under an address has a topic.
    pub fn has_topics(&self, workspace: &str) -> bool {
        self.list(workspace).with_topic > 0
    }

    /// A version that changes with any entry that [can affect consent](can_affect_consent).
    pub(crate) fn consent_version(&self) -> ConsentVersion {
        self.consent_version.clone()
    }

    pub(crate) fn version_with_blocks(&self) -> ConsentVersion {
        self.version_with_blocks.clone()
    }

    /// The number of entries in all workspaces.
    pub fn total(&self) -> usize {
        self.lists.values().map(|list| list.entries.len()).sum()
    }

    /// The workspaces that have entries.
    pub fn workspaces(&self) -> impl Iterator<Item = &str> {
        self.lists.keys().map(String::as_str)
    }

    /// Removes all entries of a workspace.
    pub fn clear(&mut self, workspace: &str) {
        self.consent_version = ConsentVersion::default();
        self.version_with_blocks = ConsentVersion::default();
        Arc::make_mut(&mut self.lists).remove(workspace);
    }

    /// Removes entries, and then adds or replaces others.
    pub fn apply_change(&mut self, change: SuppressionChange) {
        self.version_with_blocks = ConsentVersion::default();
        if change.add.iter().chain(&change.remove).any(can_affect_consent) {
            self.consent_version = ConsentVersion::default();
        }

        let lists = Arc::make_mut(&mut self.lists);
        let workspace = change.workspace;
        let list = lists.entry(workspace.clone()).or_default();
        for entry in &change.remove {
            list.remove(&workspace, entry);
        }
        for entry in change.add {
            list.insert(&workspace, entry);
        }
        if list.entries.len() == 0 {
            lists.remove(&workspace);
        }
    }

    /// The size of all entries in the stored catalog.
    pub(super) fn stored_bytes(&self) -> usize {
        self.lists.values().map(|list| list.stored_bytes).sum()
    }

    /// Encodes the field `suppressions` of the stored catalog.
    pub(super) fn encode(self) -> EncodedPieces {
        let lists = Arc::unwrap_or_clone(self.lists).into_iter();
        Box::new(lists.flat_map(|(workspace, list)| {
            let entries = Vec::new();
            let name = CatalogSuppressions { workspace, entries }.encode_to_vec();
            let header =
                wire::encode_header(wire::SUPPRESSIONS_FIELD, name.len() + list.stored_bytes);
            let entries = list.entries.iter_snapshot(|entry| {
                wire::encode_field(wire::LIST_ENTRY_FIELD, &decode_entry(entry).encode_to_vec())
            });
            [header, name].into_iter().chain(entries)
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(address: &str, reason: i32) -> Suppression {
        Suppression { address: address.into(), reason, ..Suppression::default() }
    }

    fn change(workspace: &str, add: &[Suppression], remove: &[Suppression]) -> SuppressionChange {
        SuppressionChange {
            workspace: workspace.into(),
            add: add.to_vec(),
            remove: remove.to_vec(),
        }
    }

    #[test]
    fn suppressions_are_found_by_position_address_search_text_and_hash() {
        let all = [("a@x", 1), ("ann@x", 1), ("ann@x", 2), ("ann@x.y", 1), ("bo@x", 1)]
            .map(|(address, reason)| entry(address, reason));
        let mut list = Suppressions::default();
        list.apply_change(change("shop", &all[2..], &[]));
        list.apply_change(change("shop", &all[..3], &[]));
        assert_eq!(list.total(), 5);
        let rest = list.starting_at("shop", ("ann@x".into(), 2, String::new()));
        assert_eq!(Vec::from_iter(rest), all[2..]);
        assert_eq!(Vec::from_iter(list.for_address("shop", "ann@x")), all[1..3]);
        assert_eq!(list.for_address("bank", "ann@x").count(), 0);
        let found = list.search("shop", EntryKey::default(), 2, "nn@");
        assert_eq!(Vec::from_iter(found), all[2..3]);
        let hashed = hashed_address("shop", "ann@x");
        assert_eq!(Vec::from_iter(list.plain_entries_for_hash("shop", &hashed)), all[1..3]);
        list.apply_change(change("shop", &[entry(&hashed, 1)], &all[1..2]));
        assert_eq!(Vec::from_iter(list.plain_entries_for_hash("shop", &hashed)), all[2..3]);
        assert_eq!(list.for_address("shop", "ann@x").count(), 2);
    }

    #[test]
    fn the_consent_version_changes_with_every_entry_except_a_block() {
        use crate::catalog::topics::{REASON_JOINED, REASON_LEFT};
        use SuppressionReason::{Complaint, HardBounce, Manual, Unsubscribed};

        let listed = |reason: SuppressionReason| entry("ann@x", reason.into());
        let cases = [
            (vec![listed(HardBounce), listed(Complaint), listed(Manual)], true),
            (vec![listed(HardBounce), listed(Unsubscribed)], false),
            (vec![Suppression { topic: "news".into(), ..listed(Manual) }], false),
            (vec![entry("ann@x", REASON_LEFT)], false),
            (vec![entry("ann@x", REASON_JOINED)], false),
        ];
        let mut list = Suppressions::default();
        for (entries, is_kept) in cases {
            for step in [change("shop", &entries, &[]), change("shop", &[], &entries)] {
                let before = list.consent_version();
                list.apply_change(step);
                assert_eq!(list.consent_version().is_same_as(&before), is_kept, "{entries:?}");
            }
        }

        let before = list.consent_version();
        list.clear("shop");
        assert!(!list.consent_version().is_same_as(&before));
        assert_eq!(list, Suppressions::default());
    }

    #[test]
    fn control_characters_neither_reorder_nor_hide_suppressions() {
        let all = ["+1", "+1\0\0\0\0\0@x", "+1\x01a@x", "+1\x02@x"].map(|text| entry(text, 1));
        let mut list = Suppressions::default();
        list.apply_change(change("shop", &all, &[]));
        assert_eq!(Vec::from_iter(list.for_address("shop", "+1")), all[..1]);
        assert!(list.starting_at("shop", EntryKey::default()).eq(all));
    }
}
