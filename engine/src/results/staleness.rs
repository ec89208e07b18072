//! Finds out whether a record's results follow the current definitions.
//!
//! The sweep rewrites only the records that a change concerns, so a record without the current
//! fingerprint may still be correct. The shard remembers which definitions all of its records follow.

use crate::past::PastSignalScan;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::results::WorkspaceResults;
use sojourn_journey::customers::activity::{HistoryCollector, NO_SIGNAL_DATA_NEEDED};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::ResultDefinitions;
use sojourn_journey::customers::results::rules::PurchaseRules;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::ResultsSweep;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What a record needs before its results can be used or changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Staleness {
    Current,
    /// Its orders and goal runs are correct, but it needs a [`restamp`].
    OldFingerprint,
    /// It must be recounted from history.
    Uncounted,
}

pub(crate) fn of_record(
    context: &ShardContext,
    definitions: &ResultDefinitions,
    hash: u64,
    record: &CustomerState,
) -> Staleness {
    let customer = &*record.customer;
    if customer.needs_recount() {
        return Staleness::Uncounted;
    }
    if definitions.is_current(customer) {
        return Staleness::Current;
    }

    let state = context.state.lock();
    let results = state.results.get(&record.workspace);
    let is_swept = sweep_cursor(results, definitions).is_none_or(|next| hash < next);
    let is_concerned = || {
        !are_rules_counted(results, definitions)
            || uncounted_goals(results, definitions).any(|journey| may_have_run(customer, journey))
    };
    match &customer.results {
        _ if !is_swept && is_concerned() => Staleness::Uncounted,
        Some(_) => Staleness::OldFingerprint,
        None => Staleness::Current,
    }
}

/// Marks results that are known to be correct as following the definitions.
pub(crate) fn restamp(definitions: &ResultDefinitions, customer: &mut Arc<Customer>) {
    if let Some(results) = &mut Arc::make_mut(customer).results {
        let results = Arc::make_mut(results);
        results.fingerprint = definitions.fingerprint();
        main_currency(definitions).clone_into(&mut results.main_currency);
    }
}

fn main_currency(definitions: &ResultDefinitions) -> &str {
    definitions.purchases().main_currency().unwrap_or_default()
}

/// The sweep that makes every record follow these definitions, with its cursor at `next`.
pub(crate) fn sweep_for(definitions: &ResultDefinitions, next: Option<u64>) -> ResultsSweep {
    let goals = definitions.goal_fingerprints().map(|(journey, goal)| (journey.to_owned(), goal));
    ResultsSweep {
        rules: definitions.purchases().fingerprint(),
        main_currency: main_currency(definitions).to_owned(),
        goals: goals.collect(),
        next,
    }
}

/// The first hash that the sweep for these definitions has yet to reach; `None` if it is complete.
pub(crate) fn sweep_cursor(
    results: Option<&WorkspaceResults>,
    definitions: &ResultDefinitions,
) -> Option<u64> {
    let Some(WorkspaceResults { sweep, .. }) = results else {
        return (!definitions.is_empty()).then_some(0);
    };

    let has_goal = |(journey, goal): (&str, u64)| sweep.goals.get(journey) == Some(&goal);
    let is_same = sweep.rules == definitions.purchases().fingerprint()
        && sweep.main_currency == main_currency(definitions)
        && sweep.goals.len() == definitions.goal_fingerprints().count()
        && definitions.goal_fingerprints().all(has_goal);
    if is_same { sweep.next } else { Some(0) }
}

/// Whether every record follows the purchase rules.
pub(super) fn are_rules_counted(
    results: Option<&WorkspaceResults>,
    definitions: &ResultDefinitions,
) -> bool {
    results.map_or(0, |results| results.counted.rules) == definitions.purchases().fingerprint()
}

/// The journeys whose goal has been added, changed or removed since all records followed it.
pub(super) fn uncounted_goals<'a>(
    results: Option<&'a WorkspaceResults>,
    definitions: &'a ResultDefinitions,
) -> impl Iterator<Item = &'a str> {
    let counted = results.map(|results| &results.counted.goals);
    let changed = definitions
        .goal_fingerprints()
        .filter(move |(journey, goal)| counted.and_then(|all| all.get(*journey)) != Some(goal))
        .map(|(journey, _)| journey);
    let earlier = counted.into_iter().flat_map(BTreeMap::keys).map(String::as_str);
    changed.chain(earlier.filter(move |journey| !definitions.has_goal(journey)))
}

/// A record keeps the latest run of each journey, until it has too many.
fn may_have_run(customer: &Customer, journey: &str) -> bool {
    customer.forgotten > 0 || customer.runs.iter().any(|run| run.journey == journey)
}

/// Whether a recount could give a committed record any results. This reads no history.
pub(crate) fn may_have_results(
    context: &ShardContext,
    definitions: &ResultDefinitions,
    record: &CustomerState,
) -> Result<bool, ReadError> {
    let customer = &*record.customer;
    let mut goals = definitions.goal_fingerprints();
    if customer.results.is_some() || goals.any(|(journey, _)| may_have_run(customer, journey)) {
        return Ok(true);
    }

    let search = PurchaseSearch { rules: definitions.purchases(), is_found: false };
    let mut scan = PastSignalScan::new(search, customer, false);
    let is_complete = !scan.needs_other_records() && scan.read_trace(context, record)?;
    Ok(!is_complete || scan.collector.is_found)
}

/// Whether the sweep must have a committed record rewritten. This reads no history.
pub(crate) fn needs_decision(
    context: &ShardContext,
    definitions: &ResultDefinitions,
    hash: u64,
    record: &CustomerState,
) -> Result<bool, ReadError> {
    match of_record(context, definitions, hash, record) {
        Staleness::Current => Ok(false),
        Staleness::OldFingerprint => {
            let mut restamped = record.customer.clone();
            restamp(definitions, &mut restamped);
            Ok(restamped.purchases() != record.customer.purchases())
        }
        Staleness::Uncounted => may_have_results(context, definitions, record),
    }
}

/// Looks for any signal of a type that feeds the ledger.
struct PurchaseSearch<'a> {
    rules: &'a PurchaseRules,
    is_found: bool,
}

impl HistoryCollector for PurchaseSearch<'_> {
    fn needed_signal_types(&self) -> BTreeMap<String, Time> {
        self.rules.signal_types().map(|kind| (kind.to_owned(), NO_SIGNAL_DATA_NEEDED)).collect()
    }

    fn needs_merged_records(&self, customer: &Customer) -> bool {
        self.rules.signal_types().any(|kind| customer.may_have_merged(kind))
    }

    fn add(&mut self, _kind: &str, _time: Time, _signal: Option<&Signal>) {
        self.is_found = true;
    }
}
