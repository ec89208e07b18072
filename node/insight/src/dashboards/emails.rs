//! The parts of an emails card. Each is a pivot table of the `messages` source, which
//! docs/reference/sending-rules.md describes.

use super::definition::{Card, Metric};
use super::plan::CardPlan;
use sojourn_journey::data::time::Span;

pub(super) const SENT_ACTIVITY: &str = "email.sent";
pub(super) const FAILED_ACTIVITY: &str = "email.failed";
pub(super) const OPENED_ACTIVITY: &str = "email.opened";
pub(super) const CLICKED_ACTIVITY: &str = "email.clicked";
/// The properties that say which email an event is about.
pub(super) const IDENTIFYING_PROPERTIES: [&str; 6] = [
    "event.journey",
    "event.stage",
    "event.broadcast",
    "event.message",
    "event.full_name",
    "event.template",
];
/// The default time after an email in which a purchase counts.
pub(crate) const DEFAULT_PURCHASE_WINDOW: &str = "7d";
pub(crate) const DEFAULT_PURCHASE_WINDOW_SPAN: Span = Span::from_seconds(7 * 86_400);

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
/// sum of the purchases.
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
            part.credits_last_email = true;
            parts.push(part);
        }
    }
    parts
}

/// The number of [`column_plans`].
pub(super) fn report_count(card: &Card) -> usize {
    RATE_COLUMNS.len() + 2 * usize::from(card.variable.is_some())
}

pub(super) fn purchase_window(card: &Card) -> &str {
    card.window.as_deref().unwrap_or(DEFAULT_PURCHASE_WINDOW)
}

/// Whether a property describes an email rather than a purchase.
pub(super) fn is_email_property(name: &str) -> bool {
    IDENTIFYING_PROPERTIES.contains(&name)
        || RATE_COLUMNS.iter().any(|(_, outcome, _)| *outcome == name)
        || ["event.class", "event.complained"].contains(&name)
}

/// The property that marks required emails, which earn no credit for a purchase.
pub(super) fn required_email_property() -> String {
    format!("event.{}", crate::paths::REQUIRED_EMAIL_FIELD)
}
