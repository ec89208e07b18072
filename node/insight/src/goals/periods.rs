//! Adds up the goals of all of a workspace's journeys, by the periods in which their signals
//! occurred.

use super::totals::Earnings;
use crate::paths::{GoalSubject, Purchase, for_each_goal_case};
use sojourn_journey::reports::goal::GoalResult;
use sojourn_paths::Log;
use sojourn_proto::v1;
use std::collections::{BTreeMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

struct PeriodTotals {
    span: v1::GoalSpan,
    /// The executions that reached each journey's goal, and its earnings.
    journeys: BTreeMap<String, (u64, Earnings)>,
    /// The earnings of all journeys, in which each purchase counts once.
    distinct: Earnings,
}

pub(super) struct GoalPeriods {
    periods: Vec<PeriodTotals>,
    /// The journey whose log is being added.
    journey: String,
    /// The [`fingerprints`] of its purchases, and of those of the journeys before it.
    own_purchases: HashSet<u64>,
    earlier_purchases: HashSet<u64>,
}

/// The marks by which another journey's goal can be seen to count the same purchase. It either
/// counts the same signal, or another signal about the same order, whose total may have been edited.
/// A purchase without an amount never hides one that has an amount.
fn fingerprints(purchase: &Purchase<'_>) -> Vec<u64> {
    let amount = purchase.amount.map(f64::to_bits);
    let mut all = vec![hash_of(&(purchase.customer, purchase.time, amount))];
    if !purchase.record.is_empty() {
        all.push(hash_of(&(purchase.customer, purchase.record, amount.is_some())));
    }
    all
}

fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl GoalPeriods {
    pub fn new(spans: &[v1::GoalSpan]) -> GoalPeriods {
        let periods = spans.iter().map(|span| PeriodTotals {
            span: *span,
            journeys: BTreeMap::new(),
            distinct: Earnings::default(),
        });
        GoalPeriods {
            periods: periods.collect(),
            journey: String::new(),
            own_purchases: HashSet::new(),
            earlier_purchases: HashSet::new(),
        }
    }

    /// Says whose log the next slices belong to.
    pub fn start_journey(&mut self, name: &str) {
        name.clone_into(&mut self.journey);
        self.earlier_purchases.extend(self.own_purchases.drain());
    }

    pub fn add_slice(&mut self, log: &Log) {
        for_each_goal_case(log, |_, subject, purchases| {
            if let GoalSubject::Execution(result, _) = subject {
                for (position, purchase) in purchases.iter().enumerate() {
                    self.add_purchase(purchase, position == 0 && result == GoalResult::InTime);
                }
            }
        });
    }

    fn add_purchase(&mut self, purchase: &Purchase<'_>, reaches_goal: bool) {
        let covers = |span: &v1::GoalSpan| (span.from..span.to).contains(&purchase.time);
        if !self.periods.iter().any(|period| covers(&period.span)) {
            return;
        }

        let marks = fingerprints(purchase);
        let is_new = !marks.iter().any(|mark| self.earlier_purchases.contains(mark));
        self.own_purchases.extend(marks);

        for period in self.periods.iter_mut().filter(|period| covers(&period.span)) {
            let (reached, earnings) = period.journeys.entry(self.journey.clone()).or_default();
            *reached += u64::from(reaches_goal);
            earnings.add(&[*purchase]);
            if is_new {
                period.distinct.add(&[*purchase]);
            }
        }
    }

    pub fn into_periods(self) -> Vec<v1::GoalPeriod> {
        let to_proto = |period: PeriodTotals| {
            let journeys = period.journeys.into_iter().map(|(name, (reached, earnings))| {
                (name, v1::GoalFigures { reached, revenue: earnings.into_revenue() })
            });
            v1::GoalPeriod { journeys: journeys.collect(), revenue: period.distinct.into_revenue() }
        };
        self.periods.into_iter().map(to_proto).collect()
    }
}
