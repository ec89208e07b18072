//! The sums of the orders and goal runs in one workspace's records.

use super::series::{Series, add_to_cell};
use sojourn_journey::customers::results::{CreditRule, EmailStep, GoalRow, ResultSums, RevenueRow};
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::tally::hourly::{HOUR, KEPT_HOURS};
use std::collections::BTreeMap;
use std::ops::AddAssign;

const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const DAY: i64 = 24 * HOUR;

/// What a sum of orders has in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RevenueKey {
    /// The email that earned the orders, and why; `None` for uncredited ones.
    pub credit: Option<(EmailStep, CreditRule)>,
    /// Empty if the orders name none, and so are in the main currency.
    pub currency: String,
}

/// A sum of paid orders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Revenue {
    pub orders: i64,
    /// The orders whose total is unknown.
    pub without_amount: i64,
    /// In millionths, after refunds.
    pub amount: i128,
}

impl AddAssign for Revenue {
    fn add_assign(&mut self, other: Revenue) {
        self.orders += other.orders;
        self.without_amount += other.without_amount;
        self.amount += other.amount;
    }
}

/// Counts of executions. They belong to the hour of their entry, apart from `conversions`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GoalCounts {
    pub executions: i64,
    pub reached: i64,
    pub before_message: i64,
    /// The executions without a result, whether or not their period has ended.
    pub open: i64,
    /// The same executions as `reached`, in the hour of the goal's signal.
    pub conversions: i64,
}

impl AddAssign for GoalCounts {
    fn add_assign(&mut self, other: GoalCounts) {
        self.executions += other.executions;
        self.reached += other.reached;
        self.before_message += other.before_message;
        self.open += other.open;
        self.conversions += other.conversions;
    }
}

/// The goal runs that started in one version of a journey.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GoalSums {
    pub counts: Series<GoalCounts>,
    /// The open runs by [`rounded_period_end`].
    pub(super) period_ends: BTreeMap<i64, i64>,
}

impl GoalSums {
    /// The executions that can still reach the goal.
    pub fn pending(&self, now: Time) -> u64 {
        let unfinished = self.period_ends.range(now.0.div_euclid(SECOND) + 1..);
        u64::try_from(unfinished.map(|(_, runs)| runs).sum::<i64>()).unwrap_or(0)
    }

    fn is_empty(&self) -> bool {
        self.counts.is_empty() && self.period_ends.is_empty()
    }
}

/// The end of a goal's period in seconds since 1970. It is rounded up to the hour, or more finely
/// for a period under a day, so that the number of distinct ends stays small.
fn rounded_period_end(entered_at: Option<Time>, until: Time) -> i64 {
    let period = entered_at.map_or(DAY, |entry| until.0.saturating_sub(entry.0));
    let unit = match period {
        ..HOUR => SECOND,
        HOUR..DAY => MINUTE,
        DAY.. => HOUR,
    };
    (until.0.div_euclid(unit) + 1) * (unit / SECOND)
}

/// The sums of one workspace's records on a shard. Their size depends on the workspace's emails and
/// currencies, but not on its customers or its age.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorkspaceSums {
    pub revenue: BTreeMap<RevenueKey, Series<Revenue>>,
    /// By journey and version.
    pub goals: BTreeMap<(String, u32), GoalSums>,
    /// The day of the latest change, in days since 1970. It decides which hours are kept.
    pub(super) day: i64,
    /// Whether a wrong clock has dropped hours too early.
    pub(super) lacks_hours: bool,
}

impl WorkspaceSums {
    /// The start of the oldest hour that is kept.
    pub fn hours_kept_since(&self) -> Time {
        Time(self.first_kept_hour() * HOUR)
    }

    /// Sums without any records, which keep the same hours as these.
    pub(super) fn emptied(&self) -> WorkspaceSums {
        WorkspaceSums { day: self.day, lacks_hours: self.lacks_hours, ..WorkspaceSums::default() }
    }

    /// Whether both have the same sums, as far as they are complete.
    pub(super) fn agrees_with(&self, other: &WorkspaceSums) -> bool {
        if !self.lacks_hours {
            return self == other;
        }
        let totals = |sums: &WorkspaceSums| {
            let mut totals = sums.clone();
            totals.drop_before(i64::MAX, i64::MAX);
            totals
        };
        totals(self) == totals(other)
    }

    /// Drops the hours and the ended periods that are too old at `now`.
    pub(super) fn advance_to(&mut self, now: Time) {
        let today = now.0.div_euclid(DAY);
        if today > self.day {
            self.day = today;
            self.drop_before(self.first_kept_hour(), self.first_kept_period_end());
        }
    }

    /// Keeps the hours up to `now` again, after a wrong clock has been repaired.
    pub(super) fn rewind_to(&mut self, now: Time) {
        let today = now.0.div_euclid(DAY);
        if today < self.day {
            self.day = today;
            self.lacks_hours = true;
        }
    }

    fn drop_before(&mut self, hour: i64, period_end: i64) {
        self.revenue.retain(|_, series| {
            series.drop_hours_before(hour);
            !series.is_empty()
        });
        self.goals.retain(|_, sums| {
            sums.counts.drop_hours_before(hour);
            sums.period_ends = sums.period_ends.split_off(&period_end);
            !sums.is_empty()
        });
    }

    fn first_kept_hour(&self) -> i64 {
        self.day * 24 - KEPT_HOURS
    }

    fn first_kept_period_end(&self) -> i64 {
        (self.day - 1) * (DAY / SECOND)
    }

    /// The hour of a time, unless that hour is no longer kept.
    fn kept_hour(&self, time: Option<Time>) -> Option<i64> {
        time.map(|time| time.0.div_euclid(HOUR)).filter(|hour| *hour >= self.first_kept_hour())
    }
}

impl ResultSums for WorkspaceSums {
    fn add_revenue(&mut self, row: RevenueRow<'_>, sign: i64) {
        let key = RevenueKey {
            credit: row.credit.map(|(email, rule)| (email.clone(), rule)),
            currency: row.currency.to_owned(),
        };
        let change = Revenue {
            orders: sign * row.orders.cast_signed(),
            without_amount: sign * row.without_amount.cast_signed(),
            amount: i128::from(sign) * row.amount,
        };

        let hour = self.kept_hour(row.placed_at);
        let series = self.revenue.entry(key.clone()).or_default();
        series.add(hour, change);
        if series.is_empty() {
            self.revenue.remove(&key);
        }
    }

    fn add_goal_runs(&mut self, row: GoalRow<'_>, sign: i64) {
        let reached = sign * row.reached.cast_signed();
        let entries = GoalCounts {
            executions: sign * row.executions.cast_signed(),
            reached,
            before_message: sign * row.before_message.cast_signed(),
            open: sign * i64::from(row.open_until.is_some()),
            conversions: 0,
        };
        let conversions = GoalCounts { conversions: reached, ..GoalCounts::default() };

        let entry_hour = self.kept_hour(row.entered_at);
        let conversion_hour = self.kept_hour(row.reached_at);
        let period_end = row.open_until.map(|until| rounded_period_end(row.entered_at, until));
        let period_end = period_end.filter(|end| *end >= self.first_kept_period_end());

        let key = (row.journey.to_owned(), row.version);
        let sums = self.goals.entry(key.clone()).or_default();
        sums.counts.add(entry_hour, entries);
        sums.counts.add(conversion_hour, conversions);
        if let Some(end) = period_end {
            add_to_cell(&mut sums.period_ends, end, sign);
        }
        if sums.is_empty() {
            self.goals.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 20_000 * DAY;

    fn order(placed_at: i64, amount: i128) -> RevenueRow<'static> {
        let placed_at = Some(Time(placed_at));
        RevenueRow {
            credit: None,
            currency: "EUR",
            placed_at,
            orders: 1,
            without_amount: 0,
            amount,
        }
    }

    fn open_run(entered_at: i64, until: i64) -> GoalRow<'static> {
        GoalRow {
            journey: "cart",
            version: 1,
            entered_at: Some(Time(entered_at)),
            executions: 1,
            reached: 0,
            before_message: 0,
            reached_at: None,
            open_until: Some(Time(until)),
        }
    }

    #[test]
    fn an_old_order_leaves_the_hours_but_can_still_be_refunded() {
        let mut sums = WorkspaceSums::default();
        sums.advance_to(Time(START));
        sums.add_revenue(order(START, 50), 1);

        sums.advance_to(Time(START + 183 * DAY));
        assert_eq!(sums.hours_kept_since(), Time(START));
        assert_eq!(sums.revenue.values().flat_map(Series::hours).count(), 1);

        sums.advance_to(Time(START + 184 * DAY));
        sums.add_revenue(order(START, 50), -1);
        sums.add_revenue(order(START, 30), 1);
        let series = sums.revenue.values().next().unwrap();
        assert_eq!(series.total(), Revenue { orders: 1, without_amount: 0, amount: 30 });
        assert_eq!(series.hours().count(), 0);
    }

    #[test]
    fn a_run_is_pending_until_its_period_ends() {
        for (period, rounding) in [(5 * SECOND, SECOND), (2 * HOUR, MINUTE), (7 * DAY, HOUR)] {
            let entry = START + 123_456;
            let mut sums = WorkspaceSums::default();
            sums.add_goal_runs(open_run(entry, entry + period), 1);
            sums.add_goal_runs(open_run(entry, i64::MAX), 1);

            let goal = sums.goals.values().next().unwrap();
            assert_eq!(goal.pending(Time(entry + period)), 2);
            assert_eq!(goal.pending(Time(entry + period + rounding)), 1);
        }
    }

    #[test]
    fn hours_are_kept_again_after_a_wrong_clock_is_repaired() {
        let mut sums = WorkspaceSums::default();
        sums.add_revenue(order(START, 50), 1);
        sums.advance_to(Time(START + 3_650 * DAY));
        sums.rewind_to(Time(START + DAY));
        sums.add_revenue(order(START + DAY, 7), 1);

        let series = sums.revenue.values().next().unwrap();
        assert_eq!(series.during(Time(START + DAY), Time(i64::MAX)).amount, 7);

        let mut recounted = sums.emptied();
        recounted.add_revenue(order(START, 50), 1);
        assert!(!sums.agrees_with(&recounted));
        recounted.add_revenue(order(START + DAY, 7), 1);
        assert!(sums.agrees_with(&recounted));
    }
}
