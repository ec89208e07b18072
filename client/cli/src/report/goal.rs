//! The part of a server's report that is about a signal goal.

use crate::show;
use serde_json::{Value, json};
use sojourn_proto::v1::{GetGoalResponse, Revenue, SignalGoal};

/// The most characters of a subject or a currency that are shown.
const MAX_LABEL_CHARS: usize = 40;

/// A goal in words, such as `order.placed within 7d`.
pub(crate) fn describe_goal(goal: &SignalGoal) -> String {
    let mut text = goal.on.join(" or ");
    for (word, value) in [("where", &goal.condition), ("within", &goal.within)] {
        if !value.is_empty() {
            text += &format!(" {word} {value}");
        }
    }
    text
}

pub(crate) fn definition_json(goal: &SignalGoal) -> Value {
    let optional = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    json!({
        "on": goal.on, "where": optional(&goal.condition), "within": optional(&goal.within),
        "amount": optional(&goal.amount), "once_per": optional(&goal.once_per),
        "same_instance": goal.same_instance,
    })
}

fn revenue_json(revenue: &[Revenue]) -> Value {
    let one =
        |r: &Revenue| json!({ "currency": r.currency, "amount": r.amount, "signals": r.signals });
    revenue.iter().map(one).collect()
}

pub(super) fn results_json(results: &GetGoalResponse) -> Value {
    let emails = results.emails.iter().map(|email| {
        json!({
            "place": email.place, "stage": email.stage, "label": email.label,
            "conversions": email.conversions, "revenue": revenue_json(&email.revenue),
        })
    });
    json!({
        "definition": results.goal.as_ref().map(definition_json),
        "executions": results.executions, "reached": results.reached, "rate": results.rate,
        "reached_before_message": results.reached_before_message, "pending": results.pending,
        "revenue": revenue_json(&results.revenue), "without_amount": results.without_amount,
        "emails": emails.collect::<Value>(), "email_window": results.email_window,
        "warnings": results.warnings,
    })
}

pub(crate) fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MAX_LABEL_CHARS).collect()
}

pub(super) fn results_text(results: &GetGoalResponse) -> String {
    let goal = results.goal.clone().unwrap_or_default();
    let rate = results.rate.map(|rate| format!(" ({:.1}%)", rate * 100.0)).unwrap_or_default();
    let mut summary = format!(
        "{} of {} converted{rate}",
        show::count(results.reached),
        show::count(results.executions)
    );
    if results.pending > 0 {
        summary += &format!(", {} still open", show::count(results.pending));
    }

    let mut lines = vec![format!("goal: {}", describe_goal(&goal)), summary];
    if results.reached_before_message > 0 {
        lines.push(format!(
            "{} reached the goal before the first message, which does not count",
            show::count(results.reached_before_message)
        ));
    }
    if results.without_amount > 0 {
        lines.push(format!(
            "warning: some orders have no numeric total and add nothing ({})",
            show::count(results.without_amount)
        ));
    }
    lines.extend(results.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.join("\n")
}
