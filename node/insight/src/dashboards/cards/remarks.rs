//! The notes and warnings that any type of card can have.

use super::table::Table;
use crate::dashboards::calendar::Period;
use crate::dashboards::definition::{Kind, PeriodOf};
use crate::dashboards::emails;
use crate::dashboards::filters::FilterSelection;
use crate::dashboards::plan::CardPlan;
use crate::paths::currencies::MIXED_CURRENCIES_KIND;
use sojourn_paths::report::types::WarningRow;
use sojourn_paths::{PURCHASE_ACTIVITY, Property};

const PERIOD_CUTOFF_WARNING: &str = "events outside the period are ignored, so this card and its filters see only part of some paths";

const FIRST_TIME_NOTE: &str =
    "a first time is a customer's earliest event of each activity, whatever the period and filters";

const EARLIER_NOTE: &str = "all of a customer's history counts as earlier, whatever the period and filters, except for events at the same time";

const ITEM_REVENUE_NOTE: &str =
    "shipping, tax and discounts can make an order's total differ from the sum of its items";

const UNTRACKED_WARNING: &str =
    "none of the emails was tracked, so their opens and clicks are unknown";

/// Replaces the warnings that emails lack `opened` or `clicked`, which suggest a typo, and marks a
/// number that is zero only for that reason.
fn explain_missing_tracking(table: &mut Table, plan: &CardPlan, reported: &mut Vec<WarningRow>) {
    let needs_tracking =
        |one: &WarningRow| matches!(one.name.as_deref(), Some("event.opened" | "event.clicked"));
    let is_untracked = plan.card.messages
        && reported.iter().any(|one| needs_tracking(one) && one.kind == "unknown_variable")
        && reported.iter().all(|one| one.name.as_deref() != Some(emails::SENT_ACTIVITY));
    if !is_untracked {
        return;
    }

    reported.retain(|one| !needs_tracking(one));
    table.card.warnings.push(UNTRACKED_WARNING.to_owned());
    for cell in table.cells.iter_mut().flatten() {
        cell.untracked =
            plan.card.kind == Kind::Number && cell.value.is_none_or(|value| value == 0.0);
    }
}

/// Says how purchases count. If there are none yet, that replaces the warnings about their activity
/// and fields, which suggest a typo.
fn explain_purchases(table: &mut Table, plan: &CardPlan, reported: &mut Vec<WarningRow>) {
    let Some(purchase) = &plan.card.purchase else { return };
    let notes = &mut table.card.notes;
    if purchase.once_per.is_some() {
        notes.push("each order counts once, however many signals mention it".to_owned());
    }
    if plan.reads_ledger {
        notes.push("unpaid, cancelled and test orders are left out".to_owned());
    }
    if plan.card.measures_revenue() {
        let sums_items = plan.card.summed_property().is_some_and(|one| one.is_item_property());
        let is_net = plan.reads_ledger && !sums_items;
        notes.push(format!("revenue is {} refunds", if is_net { "after" } else { "before" }));
        notes.extend(sums_items.then(|| ITEM_REVENUE_NOTE.to_owned()));
    }

    let is_unknown = |one: &WarningRow| {
        one.kind == "unknown_activity" && one.name.as_deref() == Some(PURCHASE_ACTIVITY)
    };
    if reported.iter().any(is_unknown) {
        reported.retain(|one| {
            let name = one.name.as_deref().unwrap_or_default();
            name != PURCHASE_ACTIVITY
                && !name.starts_with("event.purchase.")
                && !name.starts_with("item.")
        });
        notes.push("there have been no purchases yet".to_owned());
    }
}

/// `reported` are the warnings of the card's report.
pub(super) fn add_to_table(table: &mut Table, plan: &CardPlan, mut reported: Vec<WarningRow>) {
    explain_missing_tracking(table, plan, &mut reported);
    explain_purchases(table, plan, &mut reported);
    if plan.broadcast_start.is_some() {
        reported.retain(|warning| !emails::is_expected_for_broadcast(warning));
    }
    if !plan.credit_kinds.is_empty() {
        // Orders lack the properties of emails until one has been credited.
        let is_of_email =
            |name: &str| emails::is_email_property(name) || name == emails::credited_property();
        reported.retain(|warning| !warning.name.as_deref().is_some_and(is_of_email));
    }
    let is_empty =
        table.cells.iter().flatten().all(|cell| cell.records.is_none() && cell.base.is_none());
    let card = &mut table.card;
    let filters = &plan.context.filters;
    for warning in reported {
        let is_about = |name: &str| warning.name.as_deref() == Some(name);
        // Names that the user did not write are not typos, even if the log does not have them yet.
        let is_built_in = plan.card.kind == Kind::Emails
            && (is_about(emails::SENT_ACTIVITY) || plan.card.axes().any(is_about));
        let filter = filters.iter().find(|one| is_about(&one.property.key()));
        let lacking = |whose: &str, filter: &FilterSelection| {
            format!("the filter {} needs {}, but {whose}", filter.title, filter.property)
        };
        match (warning.kind.as_str(), filter) {
            _ if is_built_in || is_about(&emails::required_email_property()) => {}
            // A card judges this by its own period.
            ("expired_history", _) => {}
            // The card's unit says that its numbers are not money.
            (MIXED_CURRENCIES_KIND, _) if !plan.unit.may_be_money() => {}
            ("carried_amount", _) => card.notes.push(warning.message),
            ("unknown_variable", Some(filter)) => {
                let whose = "this card's data source does not have it";
                card.warnings.push(lacking(whose, filter));
            }
            ("missing_property", Some(filter)) => {
                card.warnings.push(lacking(missing_property_phrase(plan.card.kind), filter));
            }
            _ => card.warnings.push(warning.message),
        }
    }
    let is_cut =
        plan.card.period_of() == PeriodOf::Events && plan.context.period != Period::default();
    if is_cut && plan.card.kind != Kind::Attribution && plan.card.needs_whole_paths() {
        card.warnings.push(PERIOD_CUTOFF_WARNING.to_owned());
    }

    // No opens or bounces is an ordinary result, not a sign of a misspelt value.
    if is_empty
        && !plan.is_email_revenue()
        && !plan.card.messages
        && !plan.card.conditions.is_empty()
    {
        card.notes.push(format!(
            "nothing was counted with {}; values must match exactly",
            plan.card.conditions.describe()
        ));
    }
    let tested = plan
        .card
        .conditions
        .properties()
        .chain(filters.iter().map(|filter| filter.property.clone()));
    for property in tested.filter(|property| plan.applies_to_purchases(&property.to_string())) {
        let reason =
            if property.is_derived_from_history() { "" } else { ", because emails do not have it" };
        card.notes.push(format!("{property} selects only purchases{reason}"));
    }
    if plan.card.properties_with_filter().contains(&Property::FirstTime) {
        card.notes.push(FIRST_TIME_NOTE.to_owned());
    }
    if plan.card.earlier_activities().next().is_some() {
        card.notes.push(EARLIER_NOTE.to_owned());
    }
    for excluded in &plan.context.exclude {
        let whole = if plan.card.stages_of.is_some() { "entries" } else { "events" };
        card.notes.push(format!("{whole} with {} are left out", excluded.describe()));
    }
    let mut properties = plan.card.properties();
    properties.extend(filters.iter().map(|filter| filter.property.clone()));
    for property in properties {
        if matches!(property, Property::Customer(_)) {
            card.notes.push(format!(
                "{property} is the customer's present value, even for earlier events"
            ));
        }
    }
}

/// Says that the events to which a card applies its filters lack a property.
fn missing_property_phrase(kind: Kind) -> &'static str {
    match kind {
        Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => "the counted events do not have it",
        Kind::Funnel | Kind::TimeToConvert => "the first step does not have it",
        Kind::Cohort => "the start event does not have it",
        Kind::Attribution => "conversions do not have it",
        Kind::Emails => "emails do not have it",
    }
}
