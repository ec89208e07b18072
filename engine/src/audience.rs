//! Reads audiences on a shard's owner: counts, members, and customers' memberships under the
//! current definitions.
//!
//! The rules are in [`sojourn_journey::customers::audience`]. `actors::customer` decides the
//! changes, [`crate::shard::replica::audiences`] counts them, and `owner` re-evaluates records when
//! a definition changes or time affects their memberships.

use crate::catalog::subscriptions::SubscriptionInputs;
use crate::past::PastSignalScan;
use crate::results::with_current_results;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::queries::scan::{self, RecordDetail};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::{AudienceKey, Audiences, TallyBackfill};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// One shard's share of a workspace's audiences.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardSummary {
    /// The number of members of each audience that has any.
    pub members: BTreeMap<AudienceKey, u64>,
    /// An audience is ready on this shard if its revision is no higher than this.
    pub computed: u64,
    /// How many audience entry, exit and date triggers were dropped because they would have fired
    /// too late.
    pub dropped: u64,
    /// When such a trigger was last dropped.
    pub dropped_at: Option<Time>,
}

/// Summarises a workspace's audiences on a shard.
pub fn summary(context: &ShardContext, workspace: &str) -> ShardSummary {
    let audiences = context.view().workspace_or_empty(workspace).audiences.clone();
    let state = context.state.lock();
    let Some(stored) = state.audiences.0.get(workspace) else {
        return ShardSummary::default();
    };
    let members = stored.members.iter();
    ShardSummary {
        members: members.map(|(key, count)| (AudienceKey(*key), *count)).collect(),
        computed: if audiences.is_upgraded_at(stored.computed) { stored.computed } else { 0 },
        dropped: stored.dropped,
        dropped_at: (stored.dropped > 0).then_some(Time(stored.dropped_at)),
    }
}

/// Whether every member of an audience has an entry for it in their stored record. Someone who will
/// join with time has one in advance, but a new revision of this audience or a change of
/// subscriptions reaches the records only in the background.
pub fn has_entry_for_every_member(
    context: &ShardContext,
    workspace: &str,
    audiences: &Audiences,
    name: &str,
) -> bool {
    let Some(saved) = audiences.get(name) else { return false };
    let computed = context.state.lock().audiences.0.get(workspace).map_or(0, |one| one.computed);
    audiences.is_computed_at(saved, computed)
        && (saved.audience.when.topics().is_empty() || are_subscriptions_checked(context))
}

/// Whether every record has the subscriptions that the catalog now gives it.
pub(crate) fn are_subscriptions_checked(context: &ShardContext) -> bool {
    let Some(inputs) = SubscriptionInputs::read(&context.view()) else { return false };
    let checked = context.checked_subscriptions.lock();
    checked.as_ref().is_some_and(|earlier| inputs.is_unchanged_since(earlier))
}

/// Visits the customers of all workspaces, including evicted ones, in up to `buckets` buckets from
/// the hash `from` on. Returns the hash at which to continue, or `None` at the end of the shard.
/// Blocks.
pub(crate) fn scan_all_customers(
    context: &ShardContext,
    from: u64,
    buckets: usize,
    visit: &mut dyn FnMut(u64, &CustomerState) -> Result<(), ReadError>,
) -> Result<Option<u64>, ReadError> {
    scan_records(context, from, buckets, &mut |hash, record| match record.pointer() {
        None => visit(hash, record),
        Some(_) => Ok(()),
    })
}

/// Like [`scan_all_customers`], including the records that have been merged into another.
pub(crate) fn scan_records(
    context: &ShardContext,
    from: u64,
    buckets: usize,
    visit: &mut dyn FnMut(u64, &CustomerState) -> Result<(), ReadError>,
) -> Result<Option<u64>, ReadError> {
    let (_, next) = scan::copy_slots(context, from..=u64::MAX, buckets);
    let last = next.map_or(u64::MAX, |next| next.saturating_sub(1));
    for found in scan::buckets(context, from..=last, RecordDetail::Whole) {
        let (hash, bucket) = found?;
        for record in bucket.iter() {
            if !record.is_tombstone() {
                visit(hash, record)?;
            }
        }
    }
    Ok(next)
}

/// A committed record's customer with its memberships recomputed for `audiences`. Stores nothing,
/// and blocks.
///
/// # Errors
/// The customer's history cannot be read.
pub fn with_current_memberships(
    context: &ShardContext,
    audiences: &Audiences,
    hash: u64,
    record: &CustomerState,
    now: Time,
) -> Result<Customer, ReadError> {
    let mut customer = if audiences.reads_purchases() {
        Arc::unwrap_or_clone(with_current_results(context, hash, record)?)
    } else {
        Customer::clone(&record.customer)
    };
    let mut reading = PastSignalScan::for_audiences(context, audiences, record);
    if !audiences.is_empty() && !audiences.is_current(&customer) {
        reading.read_all(context, hash, record)?;
    }
    audiences.catch_up(&mut customer, reading.into_backfill(context, record), now);
    Ok(customer)
}

/// Reads a committed record's history into `fill`, which collects the signals that audiences need.
/// Blocks.
///
/// # Errors
/// The customer's history cannot be read.
pub fn fill_from_history(
    context: &ShardContext,
    fill: TallyBackfill,
    hash: u64,
    record: &CustomerState,
) -> Result<TallyBackfill, ReadError> {
    let mut reading = PastSignalScan::for_backfill(context, fill, record);
    reading.read_all(context, hash, record)?;
    Ok(reading.into_backfill(context, record))
}
