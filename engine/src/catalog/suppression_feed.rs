//! The latest changes to the suppression list, kept for each event stream that asks for them. An
//! address need not belong to a customer, so no shard's history has these changes.

use super::address::{hashed_address, is_hashed};
use super::event_streams::EventStreams;
use super::event_streams::events::{encode_suppression_event, wants_suppression};
use super::hook_data::erasure_cutoff;
use super::packed::{PackedMap, unpack};
use super::suppressions::Suppressions;
use super::topics::is_customer_choice;
use crate::limits::STREAM_RETENTION;
use prost::Message;
use sojourn_proto::stored::{CatalogEventStream, Erasure, StreamedSuppression, SuppressionChange};
use sojourn_proto::v1::{StreamChange, StreamPosition, Suppression};
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64;

/// The most changes that are kept for one stream. Replicas must agree on this number.
const MAX_CHANGES_PER_STREAM: u64 = 100_000;

/// The changes of all streams. A key has the workspace, stream and number, and ends with the
/// fingerprint of the hashed address, so that an erasure need not decode the values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SuppressionFeed(PackedMap);

fn stream_key_prefix(workspace: &str, stream: &str) -> Vec<u8> {
    format!("{workspace}\0{stream}\0").into_bytes()
}

fn fingerprint(hashed: &str) -> [u8; 8] {
    xxh3_64(hashed.as_bytes()).to_be_bytes()
}

fn key(change: &StreamedSuppression) -> Vec<u8> {
    let hashed =
        change.entry.as_ref().map(|entry| hashed_address(&change.workspace, &entry.address));
    let mut key = stream_key_prefix(&change.workspace, &change.stream);
    key.extend(change.number.to_be_bytes());
    key.extend(fingerprint(&hashed.unwrap_or_default()));
    key
}

impl SuppressionFeed {
    pub fn from_stored(changes: &[StreamedSuppression]) -> SuppressionFeed {
        let mut feed = SuppressionFeed::default();
        changes.iter().for_each(|change| feed.put(change));
        feed
    }

    pub fn to_stored(&self) -> Vec<StreamedSuppression> {
        self.0.iter_snapshot(|(_, value)| unpack(value)).collect()
    }

    fn put(&mut self, change: &StreamedSuppression) {
        self.0.insert(&key(change), &change.encode_to_vec());
    }

    /// A stream's changes with a sequence number greater than `number`, in order.
    pub fn changes_after<'a>(
        &'a self,
        workspace: &str,
        stream: &str,
        number: u64,
    ) -> impl Iterator<Item = StreamedSuppression> + use<'a> {
        let prefix = stream_key_prefix(workspace, stream);
        let entries = self.0.ascending(&[&prefix[..], &(number + 1).to_be_bytes()].concat());
        entries.take_while(move |(key, _)| key.starts_with(&prefix)).map(|(_, value)| unpack(value))
    }

    /// Records a change before it is applied to `list`. Renewing an entry is not reported.
    pub(super) fn record_change(
        &mut self,
        streams: &EventStreams,
        list: &Suppressions,
        change: &SuppressionChange,
        at: i64,
    ) {
        let workspace = change.workspace.as_str();
        let is_new = |entry: &&Suppression| {
            let mut listed = list.for_exact_address(workspace, &entry.address);
            !listed.any(|old| old.reason == entry.reason && old.topic == entry.topic)
        };

        for stream in streams.in_workspace(workspace) {
            let wants =
                |removed| stream.settings.as_ref().is_some_and(|s| wants_suppression(s, removed));
            let removed = change.remove.iter().filter(|_| wants(true)).map(|entry| (entry, true));
            let added = change
                .add
                .iter()
                .filter(|_| wants(false))
                .filter(is_new)
                .map(|entry| (entry, false));
            for (entry, removed) in removed.chain(added) {
                if !is_customer_choice(entry.reason) && !is_hashed(&entry.address) {
                    self.push(stream, entry, removed, at);
                }
            }
        }
    }

    fn push(&mut self, stream: &CatalogEventStream, entry: &Suppression, removed: bool, at: i64) {
        let number = self.last(&stream.workspace, &stream.name).map_or(0, |last| last.number) + 1;
        self.remove_while(&stream.workspace, &stream.name, |old| {
            old.number + MAX_CHANGES_PER_STREAM <= number
        });
        self.put(&StreamedSuppression {
            workspace: stream.workspace.clone(),
            stream: stream.name.clone(),
            number,
            at,
            removed,
            entry: Some(Suppression { actor: String::new(), note: String::new(), ..entry.clone() }),
        });
    }

    fn last(&self, workspace: &str, stream: &str) -> Option<StreamedSuppression> {
        let prefix = stream_key_prefix(workspace, stream);
        let (key, value) = self.0.descending(&[&prefix[..], &[0xff]].concat()).next()?;
        key.starts_with(&prefix).then(|| unpack(value))
    }

    /// Removes a stream's changes that are older than `STREAM_RETENTION`. If that leaves none, the
    /// newest stays without its address, so that sequence numbers don't restart.
    pub(super) fn expire(&mut self, workspace: &str, stream: &str, now: i64) {
        let last = self.last(workspace, stream);
        self.remove_while(workspace, stream, |old| old.at < now - STREAM_RETENTION.0);
        if let Some(last) = last.filter(|_| self.last(workspace, stream).is_none()) {
            self.put(&StreamedSuppression { entry: None, ..last });
        }
    }

    /// The changes that are kept for a [hashed address](hashed_address).
    pub fn find_by_address(&self, workspace: &str, hashed: &str) -> Vec<StreamedSuppression> {
        let start = format!("{workspace}\0").into_bytes();
        let end = fingerprint(hashed);
        self.0
            .ascending(&start)
            .take_while(|(key, _)| key.starts_with(&start))
            .filter(|(key, _)| key.ends_with(&end))
            .map(|(_, value)| unpack(value))
            .collect()
    }

    /// Removes a stream's oldest changes.
    pub(super) fn remove_while(
        &mut self,
        workspace: &str,
        stream: &str,
        is_old: impl Fn(&StreamedSuppression) -> bool,
    ) {
        for old in Vec::from_iter(self.changes_after(workspace, stream, 0).take_while(is_old)) {
            self.0.remove(&key(&old));
        }
    }

    /// Removes the addresses that erasures cover. The numbers stay, so that a stream sees no gap.
    pub fn erase(&mut self, erasures: &[&Erasure]) {
        if self.0.len() == 0 || erasures.is_empty() {
            return;
        }
        let mut by_address = HashMap::new();
        for erasure in erasures {
            by_address
                .extend(erasure.addresses.iter().map(|hashed| (fingerprint(hashed), *erasure)));
        }
        let of_everyone =
            Vec::from_iter(erasures.iter().filter(|erasure| erasure.pseudonym.is_empty()));
        let before = self.0.clone();
        for (key, value) in before.ascending(&[]) {
            let own = key.last_chunk::<8>().and_then(|address| by_address.get(address));
            for erasure in own.into_iter().chain(of_everyone.iter().copied()) {
                let change: StreamedSuppression = unpack(value);
                if change.workspace == erasure.workspace
                    && (erasure.inactive_before.is_some() || change.at <= erasure_cutoff(erasure))
                {
                    self.0.remove(key);
                    self.put(&StreamedSuppression { entry: None, ..change });
                }
            }
        }
    }

    /// Up to `limit` of a stream's changes after a number. A range of changes that is no longer
    /// kept appears as two placeholders marked as expired.
    pub fn page(&self, stream: &CatalogEventStream, after: u64, limit: usize) -> Vec<StreamChange> {
        let bare = |index, at| StreamChange {
            position: Some(StreamPosition { index, customer: 0 }),
            at,
            ..StreamChange::default()
        };
        let mut page = Vec::new();
        for change in self.changes_after(&stream.workspace, &stream.name, after).take(limit) {
            if page.is_empty() && change.number > after + 1 {
                let since = stream.progress.as_ref().map_or(0, |p| p.complete_until).min(change.at);
                page.extend(
                    [since, change.at]
                        .map(|at| StreamChange { expired: true, ..bare(change.number - 1, at) }),
                );
            }
            let is_wanted =
                stream.settings.as_ref().is_some_and(|s| wants_suppression(s, change.removed));
            page.push(StreamChange {
                events: Vec::from_iter(encode_suppression_event(&change).filter(|_| is_wanted)),
                erased: change.entry.is_none(),
                ..bare(change.number, change.at)
            });
        }
        page
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_changes_show_as_a_gap_and_an_erasure_removes_the_address_from_the_feed() {
        let stream = CatalogEventStream {
            workspace: "shop".into(),
            name: "crm".into(),
            ..Default::default()
        };
        let mut feed = SuppressionFeed::default();
        for (address, at) in
            [("old@x", 1), ("ann@x", STREAM_RETENTION.0 + 2), ("bo@x", STREAM_RETENTION.0 + 3)]
        {
            feed.push(
                &stream,
                &Suppression { address: address.into(), ..Default::default() },
                false,
                at,
            );
        }

        feed.expire("shop", "crm", STREAM_RETENTION.0 + 3);
        feed.erase(&[&Erasure {
            workspace: "shop".into(),
            pseudonym: "p".into(),
            addresses: vec![hashed_address("shop", "ann@x")],
            ..Default::default()
        }]);

        let stored = feed.to_stored();
        assert_eq!(SuppressionFeed::from_stored(&stored), feed);
        assert_eq!(
            Vec::from_iter(stored.into_iter().filter_map(|one| Some(one.entry?.address))),
            ["bo@x"]
        );

        let flags = |after| {
            Vec::from_iter(feed.page(&stream, after, 9).iter().map(|one| (one.expired, one.erased)))
        };
        assert_eq!(flags(1), [(false, true), (false, false)]);
        assert_eq!(flags(0)[0], (true, false));

        let kept = |feed: &SuppressionFeed| {
            feed.find_by_address("shop", &hashed_address("shop", "bo@x")).len()
        };
        assert_eq!(kept(&feed), 1);
        feed.expire("shop", "crm", 3 * STREAM_RETENTION.0);
        assert_eq!((kept(&feed), feed.last("shop", "crm").map(|last| last.number)), (0, Some(3)));
    }
}
