//! Converts the totals of a customer's oldest orders and runs.

use super::{credit_rule_from_number, credit_rule_to_number};
use sojourn_journey::customers::results::{EmailStep, Folded, FoldedRevenue, FoldedRuns};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{FoldedResults, folded_results};

/// In place of a rule's number.
const UNCREDITED: u32 = 0;

pub(super) fn to_proto(folded: &Folded) -> Option<FoldedResults> {
    let revenue = folded.revenue.iter().map(|((credit, currency), sum)| {
        let email = credit.as_ref().map(|(email, _)| email.clone()).unwrap_or_default();
        folded_results::Revenue {
            rule: credit.as_ref().map_or(UNCREDITED, |(_, rule)| credit_rule_to_number(*rule)),
            journey: email.journey,
            version: email.version,
            place: email.place,
            currency: currency.clone(),
            orders: sum.orders,
            without_amount: sum.without_amount,
            amount_low: sum.amount as u64,
            amount_high: (sum.amount >> 64) as i64,
        }
    });
    let runs = folded.runs.iter().map(|((journey, version), sum)| folded_results::Runs {
        journey: journey.clone(),
        version: *version,
        executions: sum.executions,
        reached: sum.reached,
        before_message: sum.before_message,
    });
    (*folded != Folded::default()).then(|| FoldedResults {
        revenue: revenue.collect(),
        first_order_at: folded.first_order_at.map(|time| time.0),
        last_order_at: folded.last_order_at.map(|time| time.0),
        runs: runs.collect(),
        last_entry_at: folded.last_entry_at.map(|time| time.0),
    })
}

/// Returns `None` if a rule is unknown.
pub(super) fn from_proto(stored: FoldedResults) -> Option<Folded> {
    let revenue = stored.revenue.into_iter().map(|row| {
        let email = EmailStep { journey: row.journey, version: row.version, place: row.place };
        let credit = match row.rule {
            UNCREDITED => None,
            number => Some((email, credit_rule_from_number(number)?)),
        };
        let amount = (i128::from(row.amount_high) << 64) | i128::from(row.amount_low);
        let sum = FoldedRevenue { orders: row.orders, without_amount: row.without_amount, amount };
        Some(((credit, row.currency), sum))
    });
    let runs = stored.runs.into_iter().map(|row| {
        let folded_results::Runs { journey, version, executions, reached, before_message } = row;
        ((journey, version), FoldedRuns { executions, reached, before_message })
    });
    Some(Folded {
        revenue: revenue.collect::<Option<_>>()?,
        first_order_at: stored.first_order_at.map(Time),
        last_order_at: stored.last_order_at.map(Time),
        runs: runs.collect(),
        last_entry_at: stored.last_entry_at.map(Time),
    })
}
