//! Reads a shard's results: the sums of revenue and goals, the clicks on links, and the records
//! behind them.
//!
//! The rules are in [`sojourn_journey::customers::results`]. `actors::customer` decides the changes,
//! [`crate::shard::replica::results`] adds them up, and the owner's sweep recounts the records that
//! [`staleness`] finds after the definitions have changed.

pub(crate) mod facts;
pub(crate) mod links;
pub(crate) mod scan;
pub(crate) mod staleness;

pub use crate::shard::replica::results::{
    GoalCounts, GoalSums, LinkClicks, MAX_COUNTED_LINKS, Revenue, RevenueKey, Series, WorkspaceSums,
};
pub use links::counts_links;

use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{ReadError, Replica};
use crate::shard::queries::scan::{RecordDetail, buckets, copy_slots};
use crate::shard::replica::customer::CustomerState;
use scan::FactScan;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{CustomerResults, ResultDefinitions};
use staleness::Staleness;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How many buckets a check of the sums reads at a time.
const BUCKETS_PER_PAGE: usize = 1_024;

/// Reads a workspace's sums. `read` runs under the shard's lock, so it must be quick.
pub fn with_sums<T>(
    context: &ShardContext,
    workspace: &str,
    read: impl FnOnce(&WorkspaceSums) -> T,
) -> T {
    match context.state.lock().results.get(workspace) {
        Some(results) => read(&results.sums),
        None => read(&WorkspaceSums::default()),
    }
}

/// The clicks on the links of a broadcast, if it [counts them](counts_links).
pub fn link_clicks(context: &ShardContext, workspace: &str, broadcast: &str) -> LinkClicks {
    let state = context.state.lock();
    let clicks = state.results.get(workspace).and_then(|results| results.links.get(broadcast));
    clicks.cloned().unwrap_or_default()
}

/// How far a shard's sums follow a workspace's definitions.
#[derive(Clone, Debug, PartialEq)]
pub struct Progress {
    /// Whether every record follows the purchase rules.
    pub is_revenue_counted: bool,
    /// The journeys whose goal some records may not follow yet.
    pub uncounted_goals: BTreeSet<String>,
    /// The share of the records that follow all of the definitions, from 0 to 1.
    pub share: f64,
}

/// How far the sweep for these definitions has come.
pub fn progress(
    context: &ShardContext,
    workspace: &str,
    definitions: &ResultDefinitions,
) -> Progress {
    let state = context.state.lock();
    let results = state.results.get(workspace);
    let is_revenue_counted = staleness::are_rules_counted(results, definitions);
    // A goal on purchases reads the ledger, so new rules can change any goal's results.
    let uncounted_goals = if is_revenue_counted {
        staleness::uncounted_goals(results, definitions).map(str::to_owned).collect()
    } else {
        definitions.goal_fingerprints().map(|(journey, _)| journey.to_owned()).collect()
    };

    // Hashes are evenly spread, so the cursor's position among them is the share of the records.
    let share = match (staleness::sweep_cursor(results, definitions), state.buckets.hash_range()) {
        (Some(next), Some((first, last))) => {
            (next.saturating_sub(first) as f64 / (last - first).max(1) as f64).min(1.0)
        }
        _ => 1.0,
    };
    Progress { is_revenue_counted, uncounted_goals, share }
}

/// Visits a workspace's customers who have results, including evicted ones, in up to `limit`
/// buckets from the hash `from` on. Returns the hash at which to continue, or `None` at the end of
/// the shard. Blocks.
///
/// # Errors
/// A record cannot be read.
pub fn visit_customers(
    context: &ShardContext,
    workspace: &str,
    from: u64,
    limit: usize,
    visit: &mut dyn FnMut(&Customer, &CustomerResults),
) -> Result<Option<u64>, ReadError> {
    visit_records(context, from, limit, |record| {
        if record.workspace == workspace
            && let Some(results) = &record.customer.results
        {
            visit(&record.customer, results);
        }
    })
}

/// Adds up a shard's records again, and returns the workspaces whose stored sums differ. Blocks.
///
/// # Errors
/// A record cannot be read.
pub fn find_wrong_sums(replica: &impl Replica) -> Result<Vec<String>, ReadError> {
    let Some(check) = replica.state().lock().results.begin_check() else {
        return Ok(Vec::new());
    };
    let mut next = Some(0);
    while let Some(from) = next {
        let mut page = BTreeMap::new();
        next = visit_records(replica, from, BUCKETS_PER_PAGE, |record| {
            if let Some(results) = &record.customer.results {
                page.insert(record.id(), (record.workspace.clone(), Some(results.clone())));
            }
        })?;

        // Take the shard's lock first, so that a decision which the page shows has been noted too.
        drop(replica.state().lock());
        check.lock().add_page(page, next);
    }
    Ok(check.lock().differing_workspaces())
}

fn visit_records(
    replica: &impl Replica,
    from: u64,
    limit: usize,
    mut visit: impl FnMut(&CustomerState),
) -> Result<Option<u64>, ReadError> {
    let (_, next) = copy_slots(replica, from..=u64::MAX, limit);
    let last = next.map_or(u64::MAX, |next| next.saturating_sub(1));
    for found in buckets(replica, from..=last, RecordDetail::Profile) {
        found?.1.iter().for_each(&mut visit);
    }
    Ok(next)
}

/// A committed record's customer with results that follow the current definitions, even if the
/// sweep has yet to reach them. Stores nothing, and blocks.
///
/// # Errors
/// The customer's history cannot be read.
pub fn with_current_results(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
) -> Result<Arc<Customer>, ReadError> {
    let view = context.view();
    let workspace = view.workspace_or_empty(&record.workspace);
    let definitions = &workspace.results;
    let mut customer = record.customer.clone();
    match staleness::of_record(context, definitions, hash, record) {
        Staleness::Current => {}
        Staleness::OldFingerprint => staleness::restamp(definitions, &mut customer),
        Staleness::Uncounted => {
            if staleness::may_have_results(context, definitions, record)? {
                let mut scan = FactScan::for_recount(definitions, &customer);
                scan.read_all(context, hash, record)?;
                scan.recount(workspace, &mut customer);
            }
        }
    }
    Ok(customer)
}
