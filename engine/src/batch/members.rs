//! Finds the members of an audience on one shard, for the batches that enrol them.
//!
//! The scan is not a snapshot, and merges continue during it. Someone who is listed under two
//! records still enters once, because a merge also combines the records' notes of which batches
//! have processed them ([`super::mark`]).

use super::recipients::{RecipientVerdict, Recipients};
use super::selection::BATCH_SIGNAL_SOURCE;
use crate::audience;
use crate::convert::value::identifier_to_proto;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::queries::scan::{self, HashRanges, RecordDetail};
use crate::shard::replica::batch_list::Entry;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::AudienceKey;
use sojourn_journey::customers::broadcast::ENROLLED_SIGNAL_TYPE;
use sojourn_journey::customers::list_signal::AUDIENCE_FIELD;
use sojourn_journey::customers::plan::Enrolment;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use tokio::time::Instant;

/// How many customer hashes are scanned between deadline checks.
const CUSTOMERS_PER_PAGE: usize = 1_024;
/// Like [`CUSTOMERS_PER_PAGE`], for a resend, which also reads each member's history.
const RESEND_CUSTOMERS_PER_PAGE: usize = 64;

/// An audience's number of members on this shard; `None` until the shard has computed `revision`.
pub fn count(context: &ShardContext, workspace: &str, name: &str, revision: u64) -> Option<u64> {
    let summary = audience::summary(context, workspace);
    let members = summary.members.get(&AudienceKey::from_name(name)).copied();
    (summary.computed >= revision).then(|| members.unwrap_or(0))
}

/// The highest revision among the audiences that `recipients` includes or excludes; 0 if no such
/// audience exists.
///
/// # Errors
/// The shard is still computing the members of one of these audiences.
pub(crate) fn computed_audience_revision(
    context: &ShardContext,
    workspace: &str,
    recipients: Recipients<'_>,
) -> Result<u64, String> {
    if recipients.awaits_orders(context, workspace) {
        return Err("the customers' orders are still being counted".to_owned());
    }

    let view = context.view();
    let mut newest = 0;
    for name in recipients.audiences() {
        if let Some(saved) = view.workspace_or_empty(workspace).audiences.get(name) {
            if count(context, workspace, name, saved.revision).is_none() {
                return Err(format!("audience {name} is still being computed"));
            }
            newest = saved.revision.max(newest);
        }
    }
    Ok(newest)
}

/// Visits the customers in `ranges`, evicted ones too, with the hashes of their records. It starts
/// at the hash `from`, and reads at least one page. If it has not finished by `until`, it returns
/// the hash at which to continue. This blocks.
///
/// # Errors
/// A record cannot be read.
pub fn visit_customers(
    context: &ShardContext,
    (workspace, recipients): (&str, Recipients<'_>),
    ranges: &HashRanges,
    mut from: u64,
    until: Instant,
    mut visit: impl FnMut(u64, &CustomerState, RecipientVerdict) -> Result<(), ReadError>,
) -> Result<Option<u64>, String> {
    let size = if recipients.is_resend() { RESEND_CUSTOMERS_PER_PAGE } else { CUSTOMERS_PER_PAGE };
    loop {
        let now = context.env.clock.now();
        let (page, next) = next_page(context, ranges, from, size);
        let mut buckets =
            page.into_iter().flat_map(|range| scan::buckets(context, range, RecordDetail::Whole));
        let visited = buckets.try_for_each(|found| -> Result<(), ReadError> {
            let (hash, bucket) = found?;
            for record in bucket.iter().filter(|record| record.workspace == workspace) {
                if record.pointer().is_none() && !record.is_tombstone() {
                    visit(hash, record, recipients.evaluate_customer(context, hash, record, now)?)?;
                }
            }
            Ok(())
        });
        visited.map_err(|error| error.to_string())?;

        match next {
            Some(next) if Instant::now() < until => from = next,
            next => return Ok(next),
        }
    }
}

/// The ranges that hold the next `room` buckets, and the hash at which to continue after them.
fn next_page(
    context: &ShardContext,
    ranges: &HashRanges,
    from: u64,
    mut room: usize,
) -> (Vec<RangeInclusive<u64>>, Option<u64>) {
    let mut page = Vec::new();
    for range in ranges.between(from, u64::MAX) {
        let (slots, next) = scan::copy_slots(context, range.clone(), room);
        room -= slots.len();
        if let Some(next) = next {
            page.extend(slots.last().map(|_| *range.start()..=next - 1));
            return (page, Some(next));
        }
        page.push(range);
    }
    (page, None)
}

/// Lists the members for a batch, continuing where its last attempt stopped. This blocks.
///
/// # Errors
/// The list is not complete by `until`, or the audience is not ready.
pub(crate) fn list(
    context: &ShardContext,
    batch: u64,
    (workspace, recipients): (&str, Recipients<'_>),
    until: Instant,
) -> Result<Vec<Entry>, String> {
    let revision = computed_audience_revision(context, workspace, recipients)?;
    let scan = |from: u64, found: &mut Vec<u64>| {
        let add = |record: u64, _: &CustomerState, choice: RecipientVerdict| {
            found.extend(choice.is_listed.then_some(record));
            Ok(())
        };
        visit_customers(context, (workspace, recipients), &HashRanges::all(), from, until, add)
    };
    let records = context
        .listings
        .advance(batch, revision, scan)?
        .ok_or("its members are still being listed")?;
    if computed_audience_revision(context, workspace, recipients)? != revision {
        return Err(format!("{} was edited during the listing", recipients.name()));
    }
    Ok(records.into_iter().map(Entry::member).collect())
}

/// The fields that an enrolment gives every member's entry signal.
pub fn shared_data(enrol: &v1::batch_operation::Enrol) -> BTreeMap<String, Value> {
    let json = Some(enrol.data.as_bytes()).filter(|json| !json.is_empty());
    match json.map(Value::from_json) {
        Some(Ok(Value::Map(fields))) => fields,
        _ => BTreeMap::new(),
    }
}

/// The signal that starts a member's execution. Their other executions don't receive it. `due` is
/// the time of a broadcast's email.
pub fn entry_signal(
    batch: u64,
    enrolment: Enrolment<'_>,
    key: &Identifier,
    due: Option<Time>,
) -> v1::Signal {
    let mut data = enrolment.data.clone();
    data.entry(AUDIENCE_FIELD.to_owned())
        .or_insert_with(|| Value::String(enrolment.audience.to_owned()));
    if let Some(due) = due {
        data.insert("send_at".to_owned(), Value::String(due.to_string()));
    }
    v1::Signal {
        id: format!("batch/{batch}"),
        source: BATCH_SIGNAL_SOURCE.to_owned(),
        r#type: ENROLLED_SIGNAL_TYPE.to_owned(),
        identifiers: vec![identifier_to_proto(key)],
        data: Value::Map(data).to_json().into(),
        ..v1::Signal::default()
    }
}
