//! Converts the stored form of a shard's results.

use super::series::Series;
use super::sums::{GoalCounts, GoalSums, Revenue, RevenueKey, WorkspaceSums};
use super::{LinkClicks, WorkspaceResults};
use crate::convert::results::{credit_rule_from_number, credit_rule_to_number};
use crate::convert::{Unreadable, require_field};
use sojourn_journey::customers::results::EmailStep;
use sojourn_proto::stored;

/// A sum that is stored as `N` numbers.
trait Cell<const N: usize>: Copy + Default {
    fn to_numbers(self) -> [i64; N];
    fn from_numbers(numbers: [i64; N]) -> Self;
}

impl Cell<4> for Revenue {
    fn to_numbers(self) -> [i64; 4] {
        let low = self.amount as i64;
        let high = ((self.amount - i128::from(low)) >> 64) as i64;
        [self.orders, self.without_amount, low, high]
    }

    fn from_numbers([orders, without_amount, low, high]: [i64; 4]) -> Revenue {
        Revenue { orders, without_amount, amount: (i128::from(high) << 64) + i128::from(low) }
    }
}

impl Cell<5> for GoalCounts {
    fn to_numbers(self) -> [i64; 5] {
        [self.executions, self.reached, self.before_message, self.open, self.conversions]
    }

    fn from_numbers(numbers: [i64; 5]) -> GoalCounts {
        let [executions, reached, before_message, open, conversions] = numbers;
        GoalCounts { executions, reached, before_message, open, conversions }
    }
}

fn series_to_proto<const N: usize, T: Cell<N>>(series: &Series<T>) -> stored::SumSeries {
    let mut previous = 0;
    let steps = series.hours.keys().map(|hour| hour - std::mem::replace(&mut previous, *hour));
    stored::SumSeries {
        total: series.total.to_numbers().to_vec(),
        hours: steps.collect(),
        cells: series.hours.values().flat_map(|cell| cell.to_numbers()).collect(),
    }
}

fn series_from_proto<const N: usize, T: Cell<N>>(stored: stored::SumSeries) -> Series<T> {
    let mut hour: i64 = 0;
    let hours = stored.hours.iter().map(|step| {
        hour = hour.saturating_add(*step);
        hour
    });
    let cells = stored.cells.as_chunks::<N>().0.iter().map(|cell| T::from_numbers(*cell));
    Series {
        total: stored
            .total
            .first_chunk::<N>()
            .map(|cell| T::from_numbers(*cell))
            .unwrap_or_default(),
        hours: hours.zip(cells).collect(),
    }
}

fn revenue_to_proto((key, series): (&RevenueKey, &Series<Revenue>)) -> stored::RevenueSums {
    let mut stored = stored::RevenueSums {
        currency: key.currency.clone(),
        sums: Some(series_to_proto(series)),
        ..stored::RevenueSums::default()
    };
    if let Some((email, rule)) = &key.credit {
        stored.journey.clone_from(&email.journey);
        stored.version = email.version;
        stored.place.clone_from(&email.place);
        stored.rule = credit_rule_to_number(*rule);
    }
    stored
}

fn revenue_from_proto(
    stored: stored::RevenueSums,
) -> Result<(RevenueKey, Series<Revenue>), Unreadable> {
    let stored::RevenueSums { journey, version, place, rule, currency, sums } = stored;
    let credit = if journey.is_empty() {
        None
    } else {
        let rule = require_field(credit_rule_from_number(rule), "the rule of a credit")?;
        Some((EmailStep { journey, version, place }, rule))
    };
    Ok((RevenueKey { credit, currency }, series_from_proto(sums.unwrap_or_default())))
}

fn goal_to_proto(((journey, version), sums): (&(String, u32), &GoalSums)) -> stored::GoalSums {
    stored::GoalSums {
        journey: journey.clone(),
        version: *version,
        counts: Some(series_to_proto(&sums.counts)),
        period_ends: sums.period_ends.clone(),
    }
}

fn goal_from_proto(stored: stored::GoalSums) -> ((String, u32), GoalSums) {
    let counts = series_from_proto(stored.counts.unwrap_or_default());
    ((stored.journey, stored.version), GoalSums { counts, period_ends: stored.period_ends })
}

pub(super) fn to_proto(results: &WorkspaceResults) -> stored::ShardResults {
    let links = results.links.iter().map(|(broadcast, clicks)| stored::LinkClickCounts {
        broadcast: broadcast.clone(),
        links: clicks.links.clone(),
        other: clicks.other,
    });
    stored::ShardResults {
        day: results.sums.day,
        lacks_hours: results.sums.lacks_hours,
        revenue: results.sums.revenue.iter().map(revenue_to_proto).collect(),
        goals: results.sums.goals.iter().map(goal_to_proto).collect(),
        links: links.collect(),
        sweep: Some(results.sweep.clone()),
        counted: Some(results.counted.clone()),
    }
}

pub(super) fn from_proto(stored: stored::ShardResults) -> Result<WorkspaceResults, Unreadable> {
    let sums = WorkspaceSums {
        revenue: stored.revenue.into_iter().map(revenue_from_proto).collect::<Result<_, _>>()?,
        goals: stored.goals.into_iter().map(goal_from_proto).collect(),
        day: stored.day,
        lacks_hours: stored.lacks_hours,
    };
    let links = stored
        .links
        .into_iter()
        .map(|counts| (counts.broadcast, LinkClicks { links: counts.links, other: counts.other }));
    Ok(WorkspaceResults {
        sums,
        links: links.collect(),
        sweep: stored.sweep.unwrap_or_default(),
        counted: stored.counted.unwrap_or_default(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_beyond_64_bits_is_stored_exactly() {
        let large = i128::from(i64::MAX);
        for amount in [0, 19_990_000, -1, large, large + 1, 1_000 * large, -1_000 * large] {
            let mut series = Series::default();
            series.add(Some(490_000), Revenue { orders: 3, without_amount: 1, amount });
            series.add(Some(490_024), Revenue { orders: 1, without_amount: 0, amount: 5 });
            assert_eq!(series_from_proto::<4, Revenue>(series_to_proto(&series)), series);
        }
    }
}
