//! Predicts the effect of importing one customer, by planning the signal that the import would
//! send.

use crate::customers::contact::statement::SignalWithConsentStatement;
use crate::customers::customer::Customer;
use crate::customers::plan::{Catalog, plan_with_consent};
use crate::data::member_of::account_key;
use crate::data::signal::Identifier;
use crate::data::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What an import's signal would do.
#[derive(Debug)]
pub struct ImportEffect {
    /// The customer record as it would be after the import.
    pub customer: Arc<Customer>,
    /// Whether the import would create the record or change one of its values.
    pub changes: bool,
    /// The attributes, identifiers and accounts for which the record has no room.
    pub left_out: Vec<String>,
    /// Warnings about the row's memberships, as the signal's receipt would have them.
    pub membership_remarks: Vec<String>,
    /// The future journey entries that the import would schedule or reschedule, as (journey, time).
    /// They come from date rules and time-dependent audiences.
    pub date_entries: Vec<(String, Time)>,
    /// The journeys that the customer is in, and that may react to the new values.
    pub running_journeys: BTreeSet<String>,
}

/// Predicts the effect of an import's signal. The memberships in `record` must be up to date.
pub fn predict_effect(
    catalog: &dyn Catalog,
    record: Option<&Arc<Customer>>,
    key: &Identifier,
    signal: SignalWithConsentStatement<'_>,
    now: Time,
) -> ImportEffect {
    let mut plan = plan_with_consent(catalog, record, key, signal, now);
    // Recording the time of the import does not count as changing the customer.
    plan.change.activity.signals.clear();
    let before = record.map(|record| record.audiences.clone()).unwrap_or_default();
    let date_entries =
        catalog.audiences().newly_scheduled_entries(catalog, &before, &plan.customer);

    let lost_accounts = signal.0.member_of.iter().filter(|stated| {
        let entry = plan.customer.membership_entry(&stated.account_id);
        !stated.left && !entry.is_some_and(|entry| entry.left || entry.is_current())
    });
    let mut left_out = plan.change.left_out.clone();
    left_out.extend(lost_accounts.map(|stated| account_key(&stated.account_id).to_string()));

    ImportEffect {
        changes: plan.change.consent.is_some()
            || record.is_some_and(|record| has_other_accounts(record, &plan.customer))
            || record.is_none_or(|record| plan.change.is_visible_to_expressions(record)),
        left_out,
        membership_remarks: record
            .map(|record| record.membership_update(signal.0, now).remarks)
            .unwrap_or_default(),
        date_entries,
        running_journeys: plan.touched.into_iter().map(|run| run.journey).collect(),
        customer: plan.customer,
    }
}

/// Whether two records differ in their accounts or roles.
fn has_other_accounts(before: &Customer, after: &Customer) -> bool {
    let before = before.accounts().map(|known| (&known.account_id, &known.role));
    !before.eq(after.accounts().map(|known| (&known.account_id, &known.role)))
}
