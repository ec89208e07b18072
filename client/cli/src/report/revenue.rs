//! Formats revenue, for `revenue show` and for a journey's report.

use super::goal::printable;
use crate::table::{Align, Table};
use crate::{json, show};
use serde_json::{Map, Value, json};
use sojourn_proto::v1::{
    CurrencyResults, GetResultsResponse, GoalEmail, JourneyResults, OrderTotal, ResultsPeriod,
    ResultsProgress,
};

/// Selects one part of a currency's results.
pub(crate) type Part = fn(&CurrencyResults) -> Option<OrderTotal>;

/// The parts of credited revenue, each with its heading.
pub(crate) const CREDITED_PARTS: [(&str, Part); 3] = [
    ("after a click or open", |one| one.engaged),
    ("recovered", |one| one.recovered),
    ("after an email was only sent", |one| one.sent_only),
];

/// An amount with its currency, such as `12.50 EUR`.
pub(crate) fn amount_text(amount: f64, currency: &str) -> String {
    format!("{amount:.2} {}", printable(currency)).trim().to_owned()
}

/// One part's amount in each currency in which it has orders.
pub(crate) fn amounts_text(revenue: &[CurrencyResults], part: Part) -> String {
    let amounts = revenue.iter().filter_map(|one| {
        let total = part(one).filter(|total| total.orders > 0)?;
        Some(amount_text(total.amount, &one.currency))
    });
    let amounts = Vec::from_iter(amounts);
    if amounts.is_empty() { "none".to_owned() } else { amounts.join(", ") }
}

pub(crate) fn count_orders(revenue: &[CurrencyResults], part: Part) -> u64 {
    revenue.iter().filter_map(part).map(|total| total.orders).sum()
}

/// Says why there are no figures yet.
pub(crate) fn progress_text(progress: ResultsProgress) -> String {
    if progress.awaits_upgrade {
        return "revenue is counted once you run `sojourn cluster upgrade --finish`".to_owned();
    }
    format!(
        "revenue is being counted ({:.0}% done); try again shortly",
        (progress.share * 100.0).floor()
    )
}

/// What one journey or broadcast earned, in all and by email.
pub(crate) fn journey_text(results: &JourneyResults) -> String {
    if results.untracked {
        return "revenue: not tracked".to_owned();
    }

    let revenue = &results.revenue;
    let mut lines = vec![format!("revenue: {}", amounts_text(revenue, |one| one.credited))];
    for (heading, part) in CREDITED_PARTS {
        if count_orders(revenue, part) > 0 {
            lines.push(format!("  {heading}: {}", amounts_text(revenue, part)));
        }
    }

    let mut table = Table::new(&[
        ("email", Align::Left),
        ("stage", Align::Left),
        ("orders", Align::Right),
        ("revenue", Align::Right),
    ]);
    for one in &results.emails {
        let email = one.email.clone().unwrap_or_default();
        table.row([
            printable(&email.label),
            email.stage,
            show::count(count_orders(&one.revenue, |one| one.credited)),
            amounts_text(&one.revenue, |one| one.credited),
        ]);
    }
    if !table.is_empty() {
        lines.push(format!("\n{table}"));
    }
    lines.join("\n")
}

pub(crate) fn email_json(email: &GoalEmail) -> Value {
    json!({ "place": email.place, "stage": email.stage, "label": email.label })
}

fn revenue_json(revenue: &[CurrencyResults]) -> Value {
    let total = |total: Option<OrderTotal>| {
        let OrderTotal { orders, amount, without_amount } = total.unwrap_or_default();
        json!({ "orders": orders, "amount": amount, "without_amount": without_amount })
    };
    let currency = |one: &CurrencyResults| {
        json!({
            "currency": one.currency, "total": total(one.total),
            "credited": total(one.credited), "uncredited": total(one.uncredited),
            "engaged": total(one.engaged), "recovered": total(one.recovered),
            "sent_only": total(one.sent_only),
        })
    };
    revenue.iter().map(currency).collect()
}

pub(crate) fn journey_json(results: &JourneyResults) -> Value {
    let emails = results.emails.iter().map(|one| {
        json!({ "email": one.email.as_ref().map(email_json), "revenue": revenue_json(&one.revenue) })
    });
    let goal = results.goal.map(|goal| {
        json!({
            "executions": goal.executions, "reached": goal.reached, "rate": goal.rate,
            "reached_before_message": goal.reached_before_message, "pending": goal.pending,
            "reached_in_period": goal.reached_in_period,
        })
    });
    json!({
        "revenue": revenue_json(&results.revenue), "emails": emails.collect::<Value>(),
        "goal": goal, "untracked": results.untracked,
    })
}

fn period_json(period: &ResultsPeriod) -> Value {
    let named = |(name, results): (&String, &JourneyResults)| (name.clone(), journey_json(results));
    json!({
        "from": json::time_to_json(period.from), "to": json::time_to_json(period.to),
        "revenue": revenue_json(&period.revenue),
        "journeys": Map::from_iter(period.journeys.iter().map(named)),
        "broadcasts": Map::from_iter(period.broadcasts.iter().map(named)),
    })
}

pub(crate) fn results_json(results: &GetResultsResponse) -> Value {
    let progress = results.progress.map(
        |progress| json!({ "share": progress.share, "awaits_upgrade": progress.awaits_upgrade }),
    );
    let links = results.links.as_ref().map(|counted| {
        let links = counted.links.iter().map(|one| json!({ "url": one.url, "clicks": one.clicks }));
        json!({ "links": links.collect::<Value>(), "other_clicks": counted.other_clicks })
    });
    json!({
        "progress": progress, "counts_purchases": results.counts_purchases,
        "main_currency": results.main_currency,
        "current": results.current.as_ref().map(period_json),
        "previous": results.previous.as_ref().map(period_json),
        "complete_since": json::time_to_json(Some(results.complete_since)),
        "links": links, "missing_shards": results.missing_shards,
    })
}
