//! Computes the results of a period whose goal is a signal. Like metrics, they come from history
//! and count per customer. The goal's revenue becomes a metric for each currency. It is that of
//! the customers' orders after refunds, whatever email earned them, because a holdout gets none.

use super::metrics::{self, GroupTotals, HISTORY_MARGIN_MICROS};
use crate::paths::{
    GoalSource, PathsService, Purchase, expiry_warning, fold_goal_log, for_each_goal_case,
};
use crate::{goals, results};
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::split::group_to_proto;
use sojourn_journey::executions::split::Split;
use sojourn_journey::reports::experiment;
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_journey::reports::tally::SplitTally;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::Log;
use sojourn_proto::v1;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// The most currencies whose revenue a period compares.
const MAX_REVENUE_METRICS: usize = 8;

const UNCOUNTED_ORDERS_WARNING: &str =
    "orders are still being counted, so cancellations and refunds may be missing";

/// The goal of a period, if that is a signal: that of its last version.
pub(super) fn period_goal<'a>(
    journey: &'a JourneyView,
    period: &v1::ExperimentPeriod,
) -> Option<&'a SignalGoal> {
    goals::signal_goal(journey, *period.versions.last()?)
}

/// Fills in the period's goals, winner and revenue, if its goal is a signal.
pub(super) async fn add_results(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    split: &str,
    period: &mut v1::ExperimentPeriod,
) -> Result<(), Status> {
    let first = period.versions.first().and_then(|number| journey.versions.get(number));
    let split = first.and_then(|version| version.compiled.as_deref().ok()?.split(split));
    let Some((goal, split)) = period_goal(journey, period).zip(split) else {
        return Ok(());
    };

    let totals = PeriodGoals {
        split: split.name.clone(),
        versions: period.versions.clone(),
        counts: SplitTally::default(),
        revenue: BTreeMap::new(),
    };
    let rules = paths.catalog.newest_view().workspace_or_empty(space).purchase_rules.clone();
    let source = GoalSource::new(&journey.name, goal, &rules);
    let lacks_orders =
        source.reads_orders() && results::counting_progress(paths, space, "").await?.is_some();

    let published_at = goals::first_publication(journey);
    let since = published_at.saturating_sub(HISTORY_MARGIN_MICROS);
    let add = PeriodGoals::add_slice;
    let totals = fold_goal_log(paths, call, space, (source, since), totals, add).await?;

    let mut warnings = totals.write_to(period, goal, split);
    warnings.extend(goals::discard_warning(paths, space, journey, goal));
    warnings.extend(expiry_warning(paths, space, published_at, false));
    warnings.extend(lacks_orders.then(|| UNCOUNTED_ORDERS_WARNING.to_owned()));
    metrics::assess_winner(period, warnings);
    Ok(())
}

/// What a period's customers have contributed so far.
struct PeriodGoals {
    split: String,
    versions: Vec<u32>,
    counts: SplitTally,
    /// By currency and group. Only the customers who have a signal in that currency are included.
    revenue: BTreeMap<String, BTreeMap<String, GroupTotals>>,
}

impl PeriodGoals {
    fn add_slice(&mut self, log: &Log) {
        for_each_goal_case(log, |assigned, purchases| {
            if assigned.split == self.split && self.versions.contains(&assigned.version) {
                self.add_customer(assigned.group, purchases);
            }
        });
    }

    fn add_customer(&mut self, group: &str, purchases: &[Purchase<'_>]) {
        let counts = self.counts.groups.entry(group.to_owned()).or_default();
        counts.customers += 1;
        counts.goals += u64::from(!purchases.is_empty());

        for currency in BTreeSet::from_iter(purchases.iter().map(|purchase| purchase.currency)) {
            let own = purchases.iter().filter(|purchase| purchase.currency == currency);
            let groups = self.revenue.entry(currency.to_owned()).or_default();
            let totals = groups.entry(group.to_owned()).or_default();
            totals.add_customer(own.map(|purchase| purchase.amount));
        }
    }

    /// Replaces the period's groups and winner, and adds its revenue. Returns any warnings.
    fn write_to(
        self,
        period: &mut v1::ExperimentPeriod,
        goal: &SignalGoal,
        split: &Split,
    ) -> Vec<String> {
        let (groups, winner) = experiment::compare(split, &self.counts);
        let groups = Vec::from_iter(groups.into_iter().map(group_to_proto));
        let measured = groups.iter().map(|group| group.customers);
        let mut warnings = metrics::missing_customers_warnings("results", &period.groups, measured);
        period.groups = groups;
        period.winner = winner.unwrap_or_default();
        period.goals_unavailable = false;
        if goal.amount.is_none() {
            return warnings;
        }

        let mut revenue = Vec::from_iter(
            self.revenue
                .into_iter()
                .map(|(currency, totals)| revenue_metric(goal, currency, totals, &period.groups)),
        );
        let signals = |metric: &v1::ExperimentMetric| -> u64 {
            metric.groups.iter().map(|group| group.signals).sum()
        };
        revenue.sort_by_key(|metric| Reverse(signals(metric)));
        if revenue.len() > MAX_REVENUE_METRICS {
            revenue.truncate(MAX_REVENUE_METRICS);
            warnings.push(format!(
                "only the revenue in the {MAX_REVENUE_METRICS} most common currencies is compared"
            ));
        }
        revenue.append(&mut period.metrics);
        period.metrics = revenue;
        warnings
    }
}

fn revenue_metric(
    goal: &SignalGoal,
    currency: String,
    mut by_group: BTreeMap<String, GroupTotals>,
    groups: &[v1::ExperimentGroup],
) -> v1::ExperimentMetric {
    let totals = Vec::from_iter(groups.iter().map(|group| {
        let mut totals = by_group.remove(&group.group).unwrap_or_default();
        totals.fill_up_to(group.customers);
        totals
    }));
    let title = match currency.as_str() {
        "" => "Goal revenue".to_owned(),
        currency => format!("Goal revenue ({currency})"),
    };
    v1::ExperimentMetric {
        title,
        within: goal.within.as_ref().map(|(_, text)| text.clone()).unwrap_or_default(),
        lower_is_better: false,
        groups: metrics::group_results(groups, &totals),
        currency,
    }
}
