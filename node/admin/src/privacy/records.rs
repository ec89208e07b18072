//! Finds all records of a customer by following their links, and erases them.

use super::peer;
use crate::privacy::service::PrivacyService;
use futures::future::try_join_all;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::address::{hashed_address, is_hashed};
use sojourn_engine::catalog::consent::outlasts_erasure;
use sojourn_engine::catalog::erasures::find_unhashed_suppressions;
use sojourn_engine::catalog::topics::{REASON_JOINED, REASON_LEFT, choice_key};
use sojourn_engine::linking::JitteredBackoff;
use sojourn_engine::record_id::RecordId;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::router::merging_status;
use sojourn_proto::cluster::{RecordInspection, erasure_request::Step};
use sojourn_proto::stored::{EraseRecord, Erasure, ErasureChange, RecordEmails};
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

const MAX_RETRY_DELAY: Duration = Duration::from_millis(100);
const CONCURRENT_INSPECTIONS: usize = 16;

/// Inspected records, by ID.
pub(super) type InspectedRecords = BTreeMap<String, RecordInspection>;

pub(super) async fn inspect(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    id: String,
) -> Result<RecordInspection, Status> {
    let answer = peer::run_step(api, call, workspace, Step::Inspect(id)).await?;
    Ok(answer.inspection.unwrap_or_default())
}

/// Inspects some records and all that are linked with them, at a moment when no merge or unlink is
/// changing them. The links of a record that was erased at `at` or later belong to a new customer,
/// and are not followed.
pub(super) async fn inspect_with_linked(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    start: &[String],
    at: i64,
) -> Result<InspectedRecords, Status> {
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    let mut before = Vec::new();
    loop {
        let mut found = InspectedRecords::new();
        let mut next = BTreeSet::from_iter(start.to_vec());
        while !next.is_empty() {
            let ids: Vec<String> = next.iter().take(CONCURRENT_INSPECTIONS).cloned().collect();
            let asked: Vec<_> =
                ids.iter().map(|id| inspect(api, call, workspace, id.clone())).collect();
            let records = try_join_all(asked).await?;
            for (id, record) in ids.into_iter().zip(records) {
                if record.erased_at < at {
                    next.extend(record.linked.iter().cloned());
                    next.extend(Some(record.pointer.clone()).filter(|to| !to.is_empty()));
                }
                found.insert(id, record);
            }
            next.retain(|id| !found.contains_key(id));
        }

        let due = || found.iter().filter(|(_, record)| record.erased_at < at);
        let is_owned = |id: &String| found.values().any(|owner| owner.linked.contains(id));
        // A pointer that nobody owns was read during an unlink, unless nothing changes.
        let agrees = due().all(|(id, record)| record.pointer.is_empty() || is_owned(id));
        let revisions: Vec<u64> = found.values().map(|record| record.revision).collect();
        if !due().any(|(_, record)| record.busy) && (agrees || revisions == before) {
            return Ok(found);
        }

        before = revisions;
        pauses.wait().await;
        if Instant::now() + MAX_RETRY_DELAY >= call.until {
            return Err(merging_status());
        }
    }
}

fn extend_sorted_unique(list: &mut Vec<String>, more: &[String]) {
    list.extend_from_slice(more);
    list.sort();
    list.dedup();
}

/// The hashes of an address, and of each spelling of it that the suppression list has.
pub(super) fn address_hashes(state: &CatalogState, workspace: &str, address: &str) -> Vec<String> {
    let forms = state
        .suppressions_of(workspace, address)
        .into_iter()
        .map(|entry| entry.address)
        .chain(state.normalize_for_suppression(workspace, address))
        .chain([address.to_owned()]);
    let hash =
        |form: String| if is_hashed(&form) { form } else { hashed_address(workspace, &form) };
    forms.map(hash).collect()
}

/// A record, followed by the records that it points to.
fn pointer_chain<'a>(found: &'a InspectedRecords, id: &str) -> Vec<&'a RecordInspection> {
    let records = std::iter::successors(found.get(id), |record| found.get(&record.pointer));
    records.take(found.len()).collect()
}

/// Adds to an erasure what must be known after its records are gone.
pub(super) fn copy_into_erasure(
    erasure: &mut Erasure,
    found: &InspectedRecords,
    state: &CatalogState,
) {
    let at = erasure.at;
    for (id, record) in found {
        if !erasure.records.contains(id) {
            erasure.records.push(id.clone());
            erasure.executions += record.executions;
            erasure.signals += record.signals;
        }
        if record.erased_at >= at {
            continue;
        }

        erasure.was_unlinked |= record.was_unlinked;
        extend_sorted_unique(&mut erasure.addresses, &record.addresses);
        extend_sorted_unique(&mut erasure.destinations, &record.destinations);
        let spellings: Vec<String> = record
            .readable
            .iter()
            .flat_map(|address| address_hashes(state, &erasure.workspace, address))
            .collect();
        extend_sorted_unique(&mut erasure.addresses, &spellings);

        // A merged record keeps its history, but consent is on the record that it points to.
        let customer = pointer_chain(found, id).pop().unwrap_or(record);
        add_email_hashes(erasure, id, &customer.emails);

        let has_opted_out = customer.opted_out_at != 0 || !customer.opted_out.is_empty();
        let choice = if has_opted_out {
            Some((REASON_LEFT, customer.opted_out_at))
        } else {
            customer.consented_at.map(|at| (REASON_JOINED, at))
        };
        if let Some((id, (reason, at))) = RecordId::parse(id).zip(choice)
            && (has_opted_out
                || state.must_preserve_consent(&erasure.workspace, id, &customer.emails))
        {
            let entry = state.entry_outlasting_erasure(&erasure.workspace, id, reason, at);
            upsert_suppression(&mut erasure.suppressions, entry);
        }

        if !has_opted_out {
            continue;
        }
        for address in record.opted_out.iter().chain(&record.addresses) {
            let entry = Suppression {
                address: address.clone(),
                reason: SuppressionReason::Unsubscribed.into(),
                at: customer.opted_out_at,
                ..Suppression::default()
            };
            upsert_suppression(&mut erasure.suppressions, entry);
        }
    }
}

fn add_email_hashes(erasure: &mut Erasure, record: &str, hashes: &[String]) {
    match erasure.emails.iter_mut().find(|known| known.record == record) {
        Some(known) => extend_sorted_unique(&mut known.hashes, hashes),
        None => {
            erasure.emails.push(RecordEmails { record: record.to_owned(), hashes: hashes.to_vec() })
        }
    }
}

pub(super) fn upsert_suppression(entries: &mut Vec<Suppression>, entry: Suppression) {
    let same = |known: &&mut Suppression| {
        known.address == entry.address && known.reason == entry.reason && known.topic == entry.topic
    };
    match entries.iter_mut().find(same) {
        Some(known) => known.at = known.at.max(entry.at),
        None => entries.push(entry),
    }
}

/// The change that replaces the customer's suppression entries with hashed ones, which the erasure
/// also keeps.
pub(super) fn hash_suppressions_change(
    erasure: &mut Erasure,
    state: &CatalogState,
) -> ErasureChange {
    let workspace = erasure.workspace.as_str();
    let addresses: BTreeSet<&str> = erasure.addresses.iter().map(String::as_str).collect();
    let readable = find_unhashed_suppressions(workspace, &state.suppressions, &addresses);
    let (mut lift, mut hashed): (Vec<_>, Vec<_>) = readable.into_iter().unzip();

    // The customer's subscriptions end. The topics that they left stay closed to every address that
    // they had.
    let records = erasure.records.iter().filter_map(|id| RecordId::parse(id));
    for choice in records
        .flat_map(|id| state.suppressions.for_exact_address(workspace, &choice_key(workspace, id)))
    {
        if outlasts_erasure(&choice) {
            hashed.push(choice);
            continue;
        }
        if choice.reason == REASON_JOINED {
            lift.push(choice);
            continue;
        }
        hashed.extend(addresses.iter().map(|address| Suppression {
            address: (*address).to_owned(),
            reason: SuppressionReason::Unsubscribed.into(),
            at: choice.at,
            topic: choice.topic.clone(),
            ..Suppression::default()
        }));
    }

    // An earlier erasure of the same address may have left a later entry.
    let earlier = addresses
        .iter()
        .flat_map(|address| state.suppressions.for_exact_address(workspace, address));
    for entry in hashed.into_iter().chain(earlier) {
        upsert_suppression(&mut erasure.suppressions, entry);
    }
    ErasureChange {
        workspace: workspace.to_owned(),
        suppress: erasure.suppressions.clone(),
        lift,
        ..Default::default()
    }
}

/// The records that are still to be erased, each before the one that it points to, so that no
/// pointer is left dangling.
pub(super) fn records_left_to_erase(found: &InspectedRecords, at: i64) -> Vec<&String> {
    // A record that has been erased and linked again goes once more if the record that it points to
    // does.
    let is_due = |id: &&String| pointer_chain(found, id).iter().any(|record| record.erased_at < at);
    let mut due: Vec<&String> = found.keys().filter(is_due).collect();
    due.sort_by_cached_key(|id| Reverse(pointer_chain(found, id).len()));
    due
}

/// Erases the records that are due, and stops at the first that has changed since it was inspected.
pub(super) async fn erase(
    api: &PrivacyService,
    erasure: &Erasure,
    found: &InspectedRecords,
) -> Result<(), Status> {
    for id in records_left_to_erase(found, erasure.at) {
        let passed =
            found.values().flat_map(|record| &record.passed).filter(|signal| signal.record == *id);
        let step = Step::Erase(EraseRecord {
            record: id.clone(),
            at: erasure.at,
            revision: found.get(id).map(|record| record.revision),
            receipts: passed.map(|signal| signal.hash.clone()).collect(),
            ..Default::default()
        });
        let answer =
            peer::run_step(api, &CallContext::internal(), &erasure.workspace, step).await?;
        if !answer.erased {
            return Err(merging_status());
        }
    }
    Ok(())
}
