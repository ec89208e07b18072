//! Adds up the cases of a goal's log.

use crate::paths::{GoalSubject, Purchase, for_each_goal_case};
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{GoalResult, SignalGoal, period_end};
use sojourn_node_journeys::journeys::messages::reported_message;
use sojourn_paths::Log;
use sojourn_proto::v1;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The most currencies in one list. More can only come from a field that is not a currency.
const MAX_CURRENCIES: usize = 200;
/// Amounts are added as whole millionths, so that the sum does not depend on their order.
const MILLIONTHS: f64 = 1e6;

/// Purchases, and their amounts by currency.
#[derive(Default)]
pub(super) struct Earnings {
    purchases: u64,
    /// The number of amounts and their sum in millionths.
    by_currency: BTreeMap<String, (u64, i128)>,
}

impl Earnings {
    pub fn add(&mut self, purchases: &[Purchase<'_>]) {
        for purchase in purchases {
            self.purchases += 1;
            if let Some(amount) = purchase.amount {
                let (count, sum) =
                    self.by_currency.entry(purchase.currency.to_owned()).or_default();
                *count += 1;
                *sum = sum.saturating_add((amount * MILLIONTHS).round() as i128);
            }
        }
    }

    fn merge(&mut self, other: Earnings) {
        self.purchases += other.purchases;
        for (currency, (their_count, their_sum)) in other.by_currency {
            let (count, sum) = self.by_currency.entry(currency).or_default();
            *count += their_count;
            *sum = sum.saturating_add(their_sum);
        }
    }

    fn without_amount(&self) -> u64 {
        self.purchases - self.by_currency.values().map(|(count, _)| count).sum::<u64>()
    }

    pub fn into_revenue(self) -> Vec<v1::Revenue> {
        let each = self.by_currency.into_iter().map(|(currency, (signals, sum))| v1::Revenue {
            currency,
            amount: sum as f64 / MILLIONTHS,
            signals,
        });
        let mut revenue = Vec::from_iter(each);
        revenue.sort_by_key(|one| Reverse(one.signals));
        revenue.truncate(MAX_CURRENCIES);
        revenue
    }
}

pub(super) struct GoalTotals {
    goal: SignalGoal,
    /// The only version that counts, unless it is 0.
    version: u32,
    now: Time,
    counts: v1::GetGoalResponse,
    earnings: Earnings,
    /// By the version that sent the email, and its place there.
    emails: BTreeMap<(u32, String), Earnings>,
}

impl GoalTotals {
    pub fn new(goal: &SignalGoal, version: u32, now: Time) -> GoalTotals {
        GoalTotals {
            goal: goal.clone(),
            version,
            now,
            counts: v1::GetGoalResponse::default(),
            earnings: Earnings::default(),
            emails: BTreeMap::new(),
        }
    }

    pub fn add_slice(&mut self, log: &Log) {
        for_each_goal_case(log, |version, subject, purchases| match subject {
            _ if ![0, version].contains(&self.version) => {}
            GoalSubject::Execution(result, start) => {
                self.add_execution(result, start);
                self.earnings.add(purchases);
            }
            GoalSubject::Email(place) => {
                self.emails.entry((version, place.to_owned())).or_default().add(purchases);
            }
            GoalSubject::Assignment { .. } => {}
        });
    }

    fn add_execution(&mut self, result: GoalResult, start: Option<Time>) {
        self.counts.executions += 1;
        match result {
            GoalResult::InTime => self.counts.reached += 1,
            GoalResult::BeforeMessage => self.counts.reached_before_message += 1,
            GoalResult::Late | GoalResult::NotReached => {
                let end = start.map(|start| period_end(self.goal.within.as_ref(), start));
                let is_open = end.is_some_and(|end| self.now <= end);
                self.counts.pending += u64::from(is_open);
            }
        }
    }

    pub fn into_response(self, journey: &JourneyView) -> v1::GetGoalResponse {
        let mut response = self.counts;
        if response.executions > 0 {
            response.rate = Some(response.reached as f64 / response.executions as f64);
        }
        if self.goal.amount.is_some() {
            response.without_amount = self.earnings.without_amount();
        }
        if self.earnings.by_currency.len() > MAX_CURRENCIES {
            response.warnings.push(format!(
                "only the {MAX_CURRENCIES} most common currencies are listed; check the goal's `currency`"
            ));
        }
        response.revenue = self.earnings.into_revenue();

        let mut by_message: BTreeMap<_, Earnings> = BTreeMap::new();
        for ((version, place), earnings) in self.emails {
            if let Some(message) = reported_message(journey, self.version, version, &place) {
                by_message.entry(message).or_default().merge(earnings);
            }
        }
        let emails = by_message.into_iter().map(|(message, earnings)| v1::EmailRevenue {
            place: message.place,
            stage: message.stage,
            label: message.label,
            conversions: earnings.purchases,
            revenue: earnings.into_revenue(),
        });
        response.emails = emails.collect();
        response
    }
}
