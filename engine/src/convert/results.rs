//! Converts a customer's orders and goal runs, which are stored as columns.

mod columns;
mod folded;
mod orders;
mod runs;
#[cfg(test)]
mod tests;

use super::{Unreadable, require_field};
use columns::Tables;
use sojourn_journey::customers::results::{CreditRule, CustomerResults, ResultsChange};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;

/// A rule's stored number, which is never 0.
pub(crate) fn credit_rule_to_number(rule: CreditRule) -> u32 {
    match rule {
        CreditRule::Goal => 1,
        CreditRule::Click => 2,
        CreditRule::Open => 3,
        CreditRule::Sent => 4,
    }
}

pub(crate) fn credit_rule_from_number(number: u32) -> Option<CreditRule> {
    match number {
        1 => Some(CreditRule::Goal),
        2 => Some(CreditRule::Click),
        3 => Some(CreditRule::Open),
        4 => Some(CreditRule::Sent),
        _ => None,
    }
}

pub fn results_to_proto(results: &CustomerResults) -> stored::CustomerResults {
    let mut tables = Tables::default();
    let orders = orders::to_columns(&results.orders, &mut tables);
    let runs = runs::to_columns(&results.runs, &mut tables);
    stored::CustomerResults {
        fingerprint: results.fingerprint,
        needs_recount: results.needs_recount,
        main_currency: results.main_currency.clone(),
        last_goal_signal_at: results.last_goal_signal_at.map(|time| time.0),
        names: tables.names,
        hashes: tables.hashes,
        orders: (!results.orders.is_empty()).then_some(orders),
        runs: (!results.runs.is_empty()).then_some(runs),
        folded: folded::to_proto(&results.folded),
        folded_keys: results.folded_keys.as_slice().to_vec(),
    }
}

/// # Errors
/// The columns do not fit together.
pub fn results_from_proto(stored: stored::CustomerResults) -> Result<CustomerResults, Unreadable> {
    let tables = Tables { names: stored.names, hashes: stored.hashes };
    let orders = orders::from_columns(stored.orders.unwrap_or_default(), &tables);
    let runs = runs::from_columns(stored.runs.unwrap_or_default(), &tables);
    let folded = folded::from_proto(stored.folded.unwrap_or_default());
    Ok(CustomerResults {
        fingerprint: stored.fingerprint,
        needs_recount: stored.needs_recount,
        main_currency: stored.main_currency,
        last_goal_signal_at: stored.last_goal_signal_at.map(Time),
        orders: require_field(orders, "a customer's orders")?,
        runs: require_field(runs, "a customer's goal runs")?,
        folded: require_field(folded, "the totals of a customer's older orders")?,
        folded_keys: stored.folded_keys.into_iter().collect(),
    })
}

pub fn results_change_to_proto(change: &ResultsChange) -> stored::ResultsChange {
    stored::ResultsChange {
        changed: change.changed.as_ref().map(results_to_proto),
        replaces_folded: change.replaces_folded,
        removed_orders: change.removed_orders.clone(),
        removed_runs: change.removed_runs.iter().map(ToString::to_string).collect(),
        removed_keys: change.removed_keys.clone(),
    }
}

/// # Errors
/// The columns do not fit together, or an execution ID is not valid.
pub fn results_change_from_proto(
    stored: stored::ResultsChange,
) -> Result<ResultsChange, Unreadable> {
    let removed_runs = stored.removed_runs.iter().map(|id| id.parse().ok()).collect();
    Ok(ResultsChange {
        changed: stored.changed.map(results_from_proto).transpose()?,
        replaces_folded: stored.replaces_folded,
        removed_orders: stored.removed_orders,
        removed_runs: require_field(removed_runs, "the ID of a goal run")?,
        removed_keys: stored.removed_keys,
    })
}
