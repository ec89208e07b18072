//! The parts of an emails card. Each is a pivot table of the `messages` source, which
//! docs/reference/sending-rules.md describes.

use super::definition::{Card, Kind, Metric, PeriodOf};
use super::plan::CardPlan;
use crate::paths::{CREDITED_FIELD, CREDITED_FOR_RESPONSE, CREDITED_FOR_SENDING};
use sojourn_engine::clock;
use sojourn_node_runtime::context::ApiContext;
use sojourn_paths::report::types::WarningRow;

pub(super) const SENT_ACTIVITY: &str = "email.sent";
pub(super) const FAILED_ACTIVITY: &str = "email.failed";
pub(super) const OPENED_ACTIVITY: &str = "email.opened";
pub(super) const CLICKED_ACTIVITY: &str = "email.clicked";
pub(super) const ACTIVITIES: [&str; 4] =
    [SENT_ACTIVITY, FAILED_ACTIVITY, OPENED_ACTIVITY, CLICKED_ACTIVITY];
const BROADCAST_PROPERTY: &str = "event.broadcast";
/// How far a shard's clock may be behind the one that dated a broadcast.
const BROADCAST_CLOCK_MARGIN_MICROS: i64 = 86_400_000_000;
/// The properties that say which email an event is about.
pub(super) const IDENTIFYING_PROPERTIES: [&str; 6] = [
    "event.journey",
    "event.stage",
    BROADCAST_PROPERTY,
    "event.message",
    "event.full_name",
    "event.template",
];
/// The time after an email in which a purchase counts, if the ledger does not know the purchase.
const DEFAULT_PURCHASE_WINDOW: &str = "7d";

/// Each rate's heading, the property that is 1 for the emails that it counts, and the activities
/// that it is a share of. An email can bounce when it is offered to the relay, or after it has been
/// sent.
pub(super) const RATE_COLUMNS: [(&str, &str, &[&str]); 4] = [
    ("Open rate", "event.opened", &[SENT_ACTIVITY]),
    ("Click rate", "event.clicked", &[SENT_ACTIVITY]),
    ("Bounce rate", "event.bounced", &[SENT_ACTIVITY, FAILED_ACTIVITY]),
    ("Unsubscribe rate", "event.unsubscribed", &[SENT_ACTIVITY]),
];

/// The position of the column with the revenue, which follows `Sent`, the rates and `Conversions`.
pub(super) const REVENUE_COLUMN: usize = RATE_COLUMNS.len() + 2;

/// A plan for each of [`RATE_COLUMNS`] and, if the card has a `variable`, for the number and the
/// sum of the purchases. With the stored credit, the last is for the revenue after sending only.
pub(super) fn column_plans(plan: &CardPlan) -> Vec<CardPlan> {
    let card = &plan.card;
    let by = match card.by.as_deref() {
        None | Some("message") => "event.full_name",
        Some("journey") => "event.journey",
        Some(unit) => unit,
    };
    let events = Card {
        by: Some(by.to_owned()),
        metric: Some(Metric::Events),
        variable: None,
        window: Some(purchase_window(card).to_owned()),
        ..card.clone()
    };

    let rates = RATE_COLUMNS.iter().map(|(_, outcome, activities)| {
        plan.with_card(Card {
            split: Some((*outcome).to_owned()),
            activities: activities.iter().map(|name| (*name).to_owned()).collect(),
            ..events.clone()
        })
    });
    let mut parts: Vec<CardPlan> = rates.collect();

    if card.variable.is_some() {
        // Both have the same configuration, so their report is computed once.
        for metric in [Metric::Events, Metric::Sum] {
            let mut part = plan.with_card(Card {
                metric: Some(metric),
                variable: card.variable.clone(),
                ..events.clone()
            });
            if plan.uses_stored_credit {
                part.credit_kinds = &[CREDITED_FOR_RESPONSE, CREDITED_FOR_SENDING];
                part.card.period_of = Some(PeriodOf::Counted);
            } else {
                part.credits_last_email = true;
            }
            parts.push(part);
        }
    }
    if let Some(revenue) = parts.last().filter(|_| plan.uses_stored_credit) {
        let mut sent_only = revenue.clone();
        sent_only.credit_kinds = &[CREDITED_FOR_SENDING];
        parts.push(sent_only);
    }
    parts
}

/// The number of [`column_plans`], without the one that only the stored credit adds.
pub(super) fn report_count(card: &Card) -> usize {
    RATE_COLUMNS.len() + 2 * usize::from(card.variable.is_some())
}

pub(super) fn purchase_window(card: &Card) -> &str {
    card.window.as_deref().unwrap_or(DEFAULT_PURCHASE_WINDOW)
}

/// Whether a property describes an email rather than a purchase.
pub(super) fn is_email_property(name: &str) -> bool {
    IDENTIFYING_PROPERTIES.contains(&name) || name == "event.class" || is_outcome_property(name)
}

/// Whether a property says what became of an email.
pub(super) fn is_outcome_property(name: &str) -> bool {
    RATE_COLUMNS.iter().any(|(_, outcome, _)| *outcome == name) || name == "event.complained"
}

/// The property that marks the orders that an email has earned.
pub(super) fn credited_property() -> String {
    format!("event.{CREDITED_FIELD}")
}

/// The property that marks required emails, which earn no credit for a purchase.
pub(super) fn required_email_property() -> String {
    format!("event.{}", crate::paths::REQUIRED_EMAIL_FIELD)
}

/// If a card selects the emails of one broadcast, a time before which nothing happened to them.
pub(super) fn broadcast_start(api: &ApiContext, workspace: &str, card: &Card) -> Option<i64> {
    let reads_emails = card.messages || card.kind == Kind::Emails;
    let name = card.conditions.0.get(BROADCAST_PROPERTY).filter(|_| reads_emails)?.as_str()?;
    let state = api.catalog.state();
    let broadcast = state.broadcasts.get(workspace, name)?;

    // If the clock was set back while it was being sent, some emails predate its creation.
    let is_in_order = broadcast.created_at <= broadcast.ended_at.unwrap_or(clock::wall().0);
    is_in_order.then(|| broadcast.created_at.saturating_sub(BROADCAST_CLOCK_MARGIN_MICROS))
}

/// Whether a warning on a card about one broadcast only means that there is nothing to count yet,
/// such as before the first click. The names are Sojourn's own, so they are not typos.
pub(super) fn is_expected_for_broadcast(warning: &WarningRow) -> bool {
    match warning.name.as_deref() {
        Some(BROADCAST_PROPERTY) => true,
        Some("event.url") => warning.kind == "unknown_variable",
        Some(name) => warning.kind == "unknown_activity" && ACTIVITIES.contains(&name),
        None => false,
    }
}
