//! The replicated lists of a shard: the executions of each batch, and their results.

use crate::limits;
use bytes::{Buf, BufMut, Bytes};
use prost::Message;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_proto::stored::{self, BatchListHead, BatchVerdict, batch_step::Step};
use sojourn_proto::v1::{BatchCounts, BatchOutcome, BatchReason};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The number of entries in each page except the last. This is part of the storage format, so it
/// must not change.
pub(crate) const PAGE_ENTRIES: usize = 4_096;
const ENTRY_BYTES: usize = 28;
/// The size of an entry in a compact list, which enrolments use. Such an entry is only the hash of
/// the customer's record.
const COMPACT_ENTRY_BYTES: usize = 8;
/// The most distinct reasons in one list, because each result is stored as a one-byte index into
/// them. Results with further reasons keep only their outcome.
const MAX_DISTINCT_REASONS: usize = 240;

/// A listed execution. It is stored as four big-endian numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The hash of the record that had the execution when it was listed.
    pub record: u64,
    pub execution: ExecutionId,
}

impl Entry {
    /// The entry for an audience member who is to be enrolled. They have no execution yet, so the
    /// execution ID is a placeholder that identifies their record.
    pub fn member(record: u64) -> Entry {
        let execution = ExecutionId { customer: record, slot: 0, run: 1 };
        Entry { record, execution }
    }
}

fn entry_bytes(head: &BatchListHead) -> usize {
    if head.compact { COMPACT_ENTRY_BYTES } else { ENTRY_BYTES }
}

/// The size of a list's entries and results.
pub(crate) fn list_size_bytes(head: &BatchListHead) -> usize {
    head.total as usize * (entry_bytes(head) + 1)
}

/// Encodes the entries of one page.
pub(crate) fn encode(head: &BatchListHead, entries: &[Entry]) -> Bytes {
    let mut page = Vec::with_capacity(entries.len() * entry_bytes(head));
    for entry in entries {
        page.put_u64(entry.record);
        if head.compact {
            continue;
        }
        page.put_u64(entry.execution.customer);
        page.put_u64(entry.execution.slot);
        page.put_u32(entry.execution.run);
    }
    page.into()
}

fn decode(mut bytes: &[u8]) -> Entry {
    if bytes.len() == COMPACT_ENTRY_BYTES {
        return Entry::member(bytes.get_u64());
    }
    Entry {
        record: bytes.get_u64(),
        execution: ExecutionId {
            customer: bytes.get_u64(),
            slot: bytes.get_u64(),
            run: bytes.get_u32(),
        },
    }
}

/// The executions that one batch has selected on this shard, and their results so far. Cloning does
/// not copy the entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct List {
    /// The attempt and scan that produced the list, and its total length.
    pub head: BatchListHead,
    pages: Vec<Bytes>,
    results: Bytes,
    reasons: Vec<BatchReason>,
    /// For a broadcast that goes to each address once, which records were chosen to receive it; see
    /// [`super::once::assign_addresses`].
    pub choices: Arc<BTreeSet<u64>>,
}

impl List {
    /// The number of entries, once all pages have been committed.
    pub fn total(&self) -> usize {
        self.head.total as usize
    }

    /// Whether all pages have been committed.
    pub fn is_complete(&self) -> bool {
        self.pages.iter().map(Bytes::len).sum::<usize>() == self.total() * entry_bytes(&self.head)
    }

    /// The index of the first entry without a result.
    pub fn first_pending_index(&self) -> usize {
        self.results.len()
    }

    /// The number of entries without a result.
    pub fn pending_count(&self) -> usize {
        self.total().saturating_sub(self.first_pending_index())
    }

    /// The entries, starting at an index.
    pub fn entries(&self, from: usize) -> impl Iterator<Item = Entry> {
        let size = entry_bytes(&self.head);
        let mut offset = from % PAGE_ENTRIES * size;
        self.pages
            .iter()
            .skip(from / PAGE_ENTRIES)
            .filter_map(move |page| page.get(std::mem::take(&mut offset)..))
            .flat_map(move |page| page.chunks_exact(size))
            .map(decode)
    }

    /// The outcome of the entry at an index, and the reason for it.
    pub fn result(&self, index: usize) -> (BatchOutcome, &str) {
        let number = self.results.get(index);
        match number.and_then(|number| self.reasons.get(usize::from(*number))) {
            Some(found) => (found.outcome(), &found.reason),
            None => (BatchOutcome::Pending, ""),
        }
    }

    /// The index of the first entry whose record hash is at least `record`. The scan produces
    /// entries in hash order, so this is a binary search.
    fn seek(&self, record: u64) -> usize {
        let is_before = |bytes: &[u8]| decode(bytes).record < record;
        let page = self.pages.partition_point(|page| {
            let mut entries = page.chunks_exact(entry_bytes(&self.head));
            entries.next_back().is_some_and(is_before)
        });
        let within = self.pages.get(page).map_or(0, |page| {
            if self.head.compact {
                page.as_chunks::<COMPACT_ENTRY_BYTES>().0.partition_point(|bytes| is_before(bytes))
            } else {
                page.as_chunks::<ENTRY_BYTES>().0.partition_point(|bytes| is_before(bytes))
            }
        });
        page * PAGE_ENTRIES + within
    }

    /// Whether a record has an entry.
    pub fn has_record(&self, record: u64) -> bool {
        let next = self.entries(self.seek(record)).next();
        next.is_some_and(|entry| entry.record == record)
    }

    /// Whether an entry is listed, and the operation was applied to it.
    pub fn is_done(&self, wanted: Entry) -> bool {
        let from = self.seek(wanted.record);
        (from..)
            .zip(self.entries(from))
            .take_while(|(_, entry)| entry.record == wanted.record)
            .any(|(index, entry)| entry == wanted && self.result(index).0 == BatchOutcome::Done)
    }

    fn add_page(&mut self, page: stored::BatchPage) {
        let head = page.head.unwrap_or_default();
        if page.number == 0 && head.attempt > self.head.attempt {
            *self = List { head, ..List::default() };
        }
        if head == self.head && page.number == self.pages.len() as u64 {
            // Copy the page, because a slice would keep the log entry's whole buffer alive.
            self.pages.push(Bytes::copy_from_slice(&page.entries));
        }
    }

    fn add_results(&mut self, new: stored::BatchResults) {
        if new.attempt != self.head.attempt || new.from != self.first_pending_index() as u64 {
            return;
        }
        let mut results = self.results.to_vec();
        for verdict in new.verdicts.into_iter().take(self.pending_count()) {
            results.push(self.add_to_verdict_count(verdict, 1));
        }
        let rest = self.total().saturating_sub(results.len());
        if new.cancel_rest && rest > 0 {
            let cancelled =
                BatchVerdict { outcome: BatchOutcome::Cancelled.into(), ..Default::default() };
            let number = self.add_to_verdict_count(cancelled, rest as u64);
            results.resize(self.total(), number);
        }
        self.results = results.into();
    }

    /// Adds `count` results to the total for a verdict, and returns the verdict's index in
    /// `reasons`.
    fn add_to_verdict_count(&mut self, mut verdict: BatchVerdict, count: u64) -> u8 {
        let find = |reasons: &[BatchReason], verdict: &BatchVerdict| {
            reasons.iter().position(|r| r.outcome == verdict.outcome && r.reason == verdict.reason)
        };
        if self.reasons.len() >= MAX_DISTINCT_REASONS && find(&self.reasons, &verdict).is_none() {
            verdict = BatchVerdict { outcome: verdict.outcome, ..Default::default() };
        }
        let index = find(&self.reasons, &verdict).unwrap_or(self.reasons.len());
        if index == self.reasons.len() {
            self.reasons.push(BatchReason {
                outcome: verdict.outcome,
                reason: verdict.reason,
                skip_code: verdict.skip_code,
                count: 0,
            });
        }
        self.reasons[index].count += count;
        index as u8
    }
}

/// A shard's lists, by batch number.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BatchLists(BTreeMap<u64, List>);

impl BatchLists {
    pub fn get(&self, batch: u64) -> Option<&List> {
        self.0.get(&batch)
    }

    /// All lists, with their batch numbers.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &List)> {
        self.0.iter().map(|(batch, list)| (*batch, list))
    }

    /// The progress of each complete list.
    pub fn progress(&self) -> Vec<stored::BatchProgress> {
        self.iter()
            .filter(|(_, list)| list.is_complete())
            .map(|(batch, list)| stored::BatchProgress {
                batch,
                attempt: list.head.attempt,
                pending: list.pending_count() as u64,
                reasons: list.reasons.clone(),
            })
            .collect()
    }

    /// Applies a committed step.
    pub(crate) fn apply(&mut self, stored::BatchStep { batch, step }: stored::BatchStep) {
        match (step, self.0.get_mut(&batch)) {
            (Some(Step::Page(page)), _) => self.0.entry(batch).or_default().add_page(page),
            (Some(Step::Results(results)), Some(list)) => list.add_results(results),
            (Some(Step::Duplicates(more)), Some(list)) if more.attempt == list.head.attempt => {
                Arc::make_mut(&mut list.choices).extend(more.records);
            }
            (Some(Step::Drop(_)), _) => drop(self.0.remove(&batch)),
            (Some(Step::Results(_)), None) | (Some(Step::Duplicates(_)) | None, _) => {}
        }
    }

    /// Passes the canonical bytes of the lists to a hasher. Adds nothing if the shard has no lists.
    pub(crate) fn hash_into(&self, mut update: impl FnMut(&[u8])) {
        for list in self.to_stored() {
            update(&list.encode_to_vec());
        }
    }

    pub(crate) fn to_stored(&self) -> Vec<stored::BatchList> {
        let lists = self.iter().map(|(batch, list)| stored::BatchList {
            batch,
            head: Some(list.head),
            pages: list.pages.clone(),
            results: list.results.clone(),
            duplicates: list.choices.iter().copied().collect(),
            reasons: list.reasons.clone(),
        });
        lists.collect()
    }

    pub(crate) fn from_stored(lists: Vec<stored::BatchList>) -> BatchLists {
        let lists = lists.into_iter().map(|stored| {
            let list = List {
                head: stored.head.unwrap_or_default(),
                pages: stored.pages,
                results: stored.results,
                choices: Arc::new(stored.duplicates.into_iter().collect()),
                reasons: stored.reasons,
            };
            (stored.batch, list)
        });
        BatchLists(lists.collect())
    }
}

/// Adds up the results of several lists, and returns the counts and the most frequent reasons.
pub fn summarise<'a>(
    reasons: impl IntoIterator<Item = &'a BatchReason>,
) -> (BatchCounts, Vec<BatchReason>) {
    let mut counts = BatchCounts::default();
    let mut totals: BTreeMap<(i32, &str), BatchReason> = BTreeMap::new();
    for one in reasons {
        match one.outcome() {
            BatchOutcome::Done => counts.done += one.count,
            BatchOutcome::Skipped => counts.skipped += one.count,
            BatchOutcome::Refused => counts.refused += one.count,
            BatchOutcome::Cancelled => counts.cancelled += one.count,
            BatchOutcome::Pending | BatchOutcome::Unspecified => {}
        }
        if !one.reason.is_empty() {
            let key = (one.outcome, one.reason.as_str());
            let total =
                totals.entry(key).or_insert_with(|| BatchReason { count: 0, ..one.clone() });
            total.count += one.count;
            // Lists created before level 12 store the same reason without its code.
            total.skip_code = total.skip_code.max(one.skip_code);
        }
    }
    let mut frequent = Vec::from_iter(totals.into_values());
    frequent.sort_by_key(|one| Reverse(one.count));
    frequent.truncate(limits::BATCH_REASONS_SHOWN);
    (counts, frequent)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(n: usize) -> Entry {
        let customer = n as u64;
        let slot = 7;
        let run = 1;
        Entry { record: customer + 1, execution: ExecutionId { customer, slot, run } }
    }

    fn apply(lists: &mut BatchLists, step: Step) {
        let step = Some(step);
        lists.apply(stored::BatchStep { batch: 1, step });
    }

    fn pages(attempt: u64, scan: u64, total: usize) -> Vec<Step> {
        let head =
            BatchListHead { attempt, scan, merge_steps: 0, compact: false, total: total as u64 };
        let entries: Vec<Entry> = (0..total).map(entry).collect();
        let page = |(number, entries)| {
            Step::Page(stored::BatchPage {
                head: Some(head),
                number,
                entries: encode(&head, entries),
            })
        };
        (0..).zip(entries.chunks(PAGE_ENTRIES)).map(page).collect()
    }

    #[test]
    fn a_batch_list_accepts_only_the_first_scan_of_the_latest_listing_attempt() {
        let mut lists = BatchLists::default();
        let old = pages(1, 1, 5_000);
        let new = pages(2, 2, 4_100);
        let twin = pages(2, 3, 4_200);
        for step in [&old[0], &new[0], &twin[0], &old[1], &twin[1], &old[0]] {
            apply(&mut lists, step.clone());
        }
        assert!(lists.progress().is_empty());
        apply(&mut lists, new[1].clone());
        apply(&mut lists, new[1].clone());
        let list = lists.get(1).unwrap();
        assert!(list.is_complete());
        assert!(list.entries(4_095).eq((4_095..4_100).map(entry)));
    }

    #[test]
    fn finished_entries_of_a_batch_list_are_found_on_any_page() {
        let mut lists = BatchLists::default();
        for page in pages(1, 1, 9_000) {
            apply(&mut lists, page);
        }
        let verdict = |n: usize| BatchVerdict {
            outcome: [BatchOutcome::Done, BatchOutcome::Done, BatchOutcome::Skipped][n % 3].into(),
            ..Default::default()
        };
        let results = stored::BatchResults {
            attempt: 1,
            verdicts: (0..8_500).map(verdict).collect(),
            ..Default::default()
        };
        apply(&mut lists, Step::Results(results));
        let list = lists.get(1).unwrap();
        for n in 0..9_010 {
            assert_eq!(list.is_done(entry(n)), n < 8_500 && n % 3 != 2, "{n}");
        }
        let execution = entry(1).execution;
        assert!(!list.is_done(Entry { execution, ..entry(0) }));
    }

    #[test]
    fn a_compact_batch_list_holds_millions_of_members_and_their_address_assignments() {
        let head =
            BatchListHead { attempt: 2, total: 2_500_000, compact: true, ..Default::default() };
        assert!(list_size_bytes(&head) <= limits::MAX_BATCH_LIST_BYTES_PER_SHARD);
        let members = Vec::from_iter((0..head.total).map(|n| Entry::member(2 * n)));
        let mut lists = BatchLists::default();
        for (number, page) in (0..).zip(members.chunks(PAGE_ENTRIES)) {
            let entries = encode(&head, page);
            let head = Some(head);
            apply(&mut lists, Step::Page(stored::BatchPage { head, number, entries }));
        }
        for (attempt, records) in [(1, vec![2]), (2, vec![4, 8]), (2, vec![8])] {
            apply(&mut lists, Step::Duplicates(stored::BatchDuplicates { attempt, records }));
        }
        let lists = BatchLists::from_stored(lists.to_stored());
        let list = lists.get(1).unwrap();
        assert!(list.is_complete() && list.choices.iter().eq(&[4, 8]));
        assert!(list.entries(2_490_000).eq(members[2_490_000..].iter().copied()));
        for record in [0, 1, 8_190, 8_191, 8_192, 4_999_998, 5_000_000] {
            assert_eq!(list.has_record(record), record % 2 == 0 && record < 5_000_000);
        }
    }

    #[test]
    fn repeated_batch_results_count_once_and_excess_reasons_are_dropped() {
        let mut lists = BatchLists::default();
        apply(&mut lists, pages(1, 1, 1_000).remove(0));
        let refused = |n| BatchVerdict {
            outcome: BatchOutcome::Refused.into(),
            reason: format!("reason {n}"),
            ..Default::default()
        };
        let results = |from, verdicts, cancel_rest| {
            Step::Results(stored::BatchResults { attempt: 1, from, verdicts, cancel_rest })
        };
        let first = results(0, (0..300).map(refused).collect(), false);
        apply(&mut lists, first.clone());
        apply(&mut lists, first);
        apply(&mut lists, results(300, vec![refused(0)], true));
        let lists = BatchLists::from_stored(lists.to_stored());
        let list = lists.get(1).unwrap();
        assert_eq!(list.result(299), (BatchOutcome::Refused, ""));
        assert_eq!(list.result(300), (BatchOutcome::Refused, "reason 0"));
        let (counts, reasons) = summarise(&list.reasons);
        assert_eq!((counts.refused, counts.cancelled), (301, 699));
        assert_eq!(reasons[0].count, 2);
    }
}
