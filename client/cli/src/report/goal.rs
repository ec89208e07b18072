//! The part of a server's report that is about a signal goal.

use crate::show;
use crate::table::{Align, Table};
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

fn revenue_text(revenue: &[Revenue]) -> String {
    let one = |r: &Revenue| format!("{:.2} {}", r.amount, printable(&r.currency)).trim().to_owned();
    match revenue {
        [] => "none".to_owned(),
        all => Vec::from_iter(all.iter().map(one)).join(", "),
    }
}

pub(super) fn results_text(results: &GetGoalResponse) -> String {
    let goal = results.goal.clone().unwrap_or_default();
    let has_amount = !goal.amount.is_empty();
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
    if has_amount {
        lines.push(format!("revenue before refunds: {}", revenue_text(&results.revenue)));
    }
    if results.without_amount > 0 {
        lines.push(format!(
            "warning: some signals have no numeric amount and add nothing ({})",
            show::count(results.without_amount)
        ));
    }
    lines.extend(results.warnings.iter().map(|warning| format!("warning: {warning}")));

    if !results.emails.is_empty() {
        lines.push(format!("\n{}", emails_table(results, has_amount)));
        lines.push(format!(
            "each conversion counts for its customer's last email, if that was at most {} earlier",
            results.email_window
        ));
    }
    lines.join("\n")
}

fn emails_table(results: &GetGoalResponse, has_amount: bool) -> Table {
    let mut columns =
        vec![("email", Align::Left), ("stage", Align::Left), ("conversions", Align::Right)];
    columns.extend(has_amount.then_some(("revenue", Align::Right)));

    let mut table = Table::new(&columns);
    for email in &results.emails {
        let mut cells =
            vec![printable(&email.label), email.stage.clone(), show::count(email.conversions)];
        cells.extend(has_amount.then(|| revenue_text(&email.revenue)));
        table.row(cells);
    }
    table
}
