//! Computes the metrics of a split from its customers' signals.

use super::signal_goal;
use crate::paths::{
    AssignmentSource, PathsService, load_assignments, missing_shards_error, run_resumable,
};
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::split::difference_to_proto;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::split::Metric;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::reports::experiment::metric::MetricSample;
use sojourn_journey::reports::goal::{parse_amount, period_end};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::{Case, Log};
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// How long before a version's publication history is read, since the nodes' clocks differ.
pub(super) const HISTORY_MARGIN_MICROS: i64 = 86_400_000_000;
/// The longest that a report waits for its metrics. The history goes on loading afterwards.
const METRICS_TIMEOUT: Duration = Duration::from_secs(20);
const STILL_READING_ERROR: &str = "the history is still being read; try again shortly";
/// A metric warns if more than one in this many of a group's customers are missing. A few erasures
/// and merges are normal.
const MISSING_CUSTOMERS_WARNING_DIVISOR: u64 = 20;

/// The metrics of a period: those of its last version.
pub(super) fn period_metrics<'a>(
    journey: &'a JourneyView,
    split: &str,
    period: &v1::ExperimentPeriod,
) -> &'a [Metric] {
    let split = period
        .versions
        .last()
        .and_then(|v| journey.versions.get(v))
        .and_then(|version| version.compiled.as_deref().ok()?.split(split));
    split.map_or(&[], |split| &split.metrics)
}

/// A metric without its results.
pub(super) fn without_results(metric: &Metric) -> v1::ExperimentMetric {
    let within = metric.within.as_ref();
    v1::ExperimentMetric {
        title: metric.title.clone(),
        within: within.map(|(_, text)| text.clone()).unwrap_or_default(),
        lower_is_better: metric.lower_is_better,
        ..Default::default()
    }
}

/// Adds the results of the experiments' metrics and signal goals, or the reason that they are
/// unavailable, in time for the call's deadline.
///
/// # Errors
/// They are still being computed, and the request has an ID, so its sender will try again.
pub(super) async fn add_results(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: Arc<JourneyView>,
    experiments: &mut Vec<v1::Experiment>,
) -> Result<(), Status> {
    let call = call.with_timeout(METRICS_TIMEOUT.min(call.time_left() * 3 / 4));
    let splits = Vec::from_iter(experiments.iter().map(|experiment| &experiment.split));
    let request = format!("{} {splits:?}", journey.name).into_bytes();

    let workspace = space.to_owned();
    let mut measured = experiments.clone();
    let measuring = run_resumable(paths, &call, space, request, move |paths| {
        Box::pin(async move {
            compute_all_metrics(&paths, &call, &workspace, &journey, &mut measured).await;
            compute_signal_goals(&paths, &call, &workspace, &journey, &mut measured).await;
            Ok(measured)
        })
    });

    match measuring.await {
        Ok(measured) => *experiments = measured,
        Err(status) if call.request_id.is_some() && errors::is_preparing(&status) => {
            return Err(status);
        }
        Err(status) => {
            for experiment in experiments {
                set_metrics_error(experiment, status.message());
            }
        }
    }
    Ok(())
}

fn set_metrics_error(experiment: &mut v1::Experiment, error: &str) {
    let periods = experiment.periods.iter_mut();
    for period in periods.filter(|period| period.goals_unavailable || !period.metrics.is_empty()) {
        error.clone_into(&mut period.metrics_error);
    }
}

/// What the metrics of a request read. Asking for all of it for each split lets them share one pass
/// over the history.
struct MetricInputs {
    types: Vec<String>,
    expressions: Vec<String>,
    /// No customer had been assigned yet at this time.
    since: i64,
}

impl MetricInputs {
    fn new(journey: &JourneyView, experiments: &[v1::Experiment]) -> MetricInputs {
        let mut splits = BTreeSet::new();
        let mut types = BTreeSet::new();
        let mut expressions = BTreeSet::new();
        for v1::Experiment { split, periods } in experiments {
            for metric in periods.iter().flat_map(|period| period_metrics(journey, split, period)) {
                splits.insert(split.as_str());
                types.extend(metric.on.iter().cloned());
                expressions.extend(metric.condition.iter().chain(&metric.sum).cloned());
            }
        }

        MetricInputs {
            types: Vec::from_iter(types),
            expressions: Vec::from_iter(expressions),
            since: first_publication_of_any(journey, &splits).saturating_sub(HISTORY_MARGIN_MICROS),
        }
    }
}

/// When the journey first had one of these splits. An unreadable version may have had them.
fn first_publication_of_any(journey: &JourneyView, splits: &BTreeSet<&str>) -> i64 {
    let has_split =
        |compiled: &CompiledJourney| splits.iter().any(|name| compiled.split(name).is_some());
    let versions = journey.versions.values();
    let with_split =
        versions.filter(|version| version.compiled.as_deref().ok().is_none_or(has_split));
    with_split.map(|version| version.at).min().unwrap_or(i64::MIN)
}

async fn compute_all_metrics(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    experiments: &mut [v1::Experiment],
) {
    let inputs = MetricInputs::new(journey, experiments);
    for experiment in experiments {
        if experiment.periods.iter().all(|p| p.metrics.is_empty()) {
            continue;
        }
        let measuring =
            Box::pin(compute_period_metrics(paths, call, space, journey, experiment, &inputs));
        let measured = paths.progress.timeout_unless_long_running(call.until, measuring).await;
        match measured {
            Some(Ok(periods)) => experiment.periods = periods,
            Some(Err(status)) => set_metrics_error(experiment, status.message()),
            None => set_metrics_error(experiment, STILL_READING_ERROR),
        }
    }
}

async fn compute_signal_goals(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    experiments: &mut [v1::Experiment],
) {
    for v1::Experiment { split, periods } in experiments {
        for period in periods.iter_mut().filter(|period| period.goals_unavailable) {
            // Without its metrics, a period could recommend a winner that they would rule out.
            if !period.metrics_error.is_empty() {
                continue;
            }
            let counting =
                Box::pin(signal_goal::add_results(paths, call, space, journey, split, period));
            let counted = paths.progress.timeout_unless_long_running(call.until, counting).await;
            match counted {
                Some(Ok(())) => {}
                Some(Err(status)) => status.message().clone_into(&mut period.metrics_error),
                None => STILL_READING_ERROR.clone_into(&mut period.metrics_error),
            }
        }
    }
}

/// Returns the experiment's periods with the results of their metrics.
async fn compute_period_metrics(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    experiment: &v1::Experiment,
    inputs: &MetricInputs,
) -> Result<Vec<v1::ExperimentPeriod>, Status> {
    let split = &experiment.split;
    let mut periods = Vec::new();
    for period in &experiment.periods {
        periods.push(PeriodTotals::new(period, period_metrics(journey, split, period)));
    }

    let source = AssignmentSource {
        journey: journey.name.clone(),
        split: split.clone(),
        types: inputs.types.clone(),
    };
    let found =
        load_assignments(paths, call, space, (source, inputs.since), &inputs.expressions).await?;
    if !found.missing_shards.is_empty() {
        return Err(missing_shards_error());
    }

    let counting = found.fold(paths, call, periods, |periods, slice| {
        periods.iter_mut().for_each(|period| period.add_slice(slice));
    });
    let periods = counting.await?;
    let compare = move || Ok(periods.into_iter().map(PeriodTotals::into_results).collect());
    paths.compute_with_permit(call, compare).await
}

/// Checks a period's winner against its metrics, and adds these reasons not to rely on them to its
/// own. A signal goal is counted after the metrics, and then has the period assessed again.
pub(super) fn assess_winner(period: &mut v1::ExperimentPeriod, warnings: Vec<String>) {
    let behind = period.metrics.iter().filter(|metric| is_outperformed(metric, &period.winner));
    period.winner_behind_on = behind.map(|metric| metric.title.clone()).collect();

    let mut found = Vec::new();
    let has_goals = period.groups.iter().any(|group| group.goals > 0);
    for metric in period.metrics.iter().filter(|_| has_goals) {
        if metric.groups.iter().all(|g| g.signals == g.without_amount) {
            let title = &metric.title;
            found.push(format!(
                "nothing has counted towards {title} yet, so check its signal types, condition and amount"
            ));
        }
    }
    found.extend(warnings);
    if !period.metrics_warning.is_empty() {
        found.push(std::mem::take(&mut period.metrics_warning));
    }
    period.metrics_warning = found.join("; ");
}

/// Warns about each group of whose customers too few were `measured`. `figures` names what lacks
/// them.
pub(super) fn missing_customers_warnings(
    figures: &str,
    groups: &[v1::ExperimentGroup],
    measured: impl Iterator<Item = u64>,
) -> Vec<String> {
    let mut found = Vec::new();
    for (group, measured) in groups.iter().zip(measured) {
        let missing = group.customers.saturating_sub(measured);
        if missing * MISSING_CUSTOMERS_WARNING_DIVISOR > group.customers {
            found.push(format!(
                "the {figures} leave out {missing} of {} customers in {}, because of merges, erasures or expired history",
                group.customers, group.group
            ));
        }
    }
    found
}

/// One group's results on one metric.
#[derive(Clone, Default)]
pub(super) struct GroupTotals {
    /// The number of customers with each amount, by its bits. Rounding then does not depend on the
    /// order in which customers are read.
    customers_by_amount: BTreeMap<u64, u64>,
    signals: u64,
    without_amount: u64,
}

impl GroupTotals {
    /// Adds a customer, given the amount of each of their signals.
    pub(super) fn add_customer(&mut self, amounts: impl Iterator<Item = Option<f64>>) {
        let mut total = 0.0;
        for amount in amounts {
            self.signals += 1;
            match amount {
                Some(amount) => total += amount,
                None => self.without_amount += 1,
            }
        }
        *self.customers_by_amount.entry(f64::to_bits(total)).or_default() += 1;
    }

    /// Adds customers without a signal, until the group has this many.
    pub(super) fn fill_up_to(&mut self, customers: u64) {
        let added: u64 = self.customers_by_amount.values().sum();
        *self.customers_by_amount.entry(f64::to_bits(0.0)).or_default() +=
            customers.saturating_sub(added);
    }

    fn sample(&self) -> MetricSample {
        let mut sample = MetricSample::default();
        for (bits, customers) in &self.customers_by_amount {
            (0..*customers).for_each(|_| sample.add(f64::from_bits(*bits)));
        }
        sample
    }
}

/// A period, and what its customers have contributed to its metrics so far.
struct PeriodTotals {
    period: v1::ExperimentPeriod,
    metrics: Vec<Metric>,
    /// By metric, and then by group.
    totals: Vec<Vec<GroupTotals>>,
}

impl PeriodTotals {
    fn new(period: &v1::ExperimentPeriod, metrics: &[Metric]) -> PeriodTotals {
        let totals = vec![vec![GroupTotals::default(); period.groups.len()]; metrics.len()];
        PeriodTotals { period: period.clone(), metrics: metrics.to_vec(), totals }
    }

    fn add_slice(&mut self, log: &Log) {
        let values: Vec<&str> = log.values().collect();
        let group_column = log.property_column("group");
        let readers: Vec<_> =
            self.metrics.iter().map(|metric| MetricReader::new(log, &values, metric)).collect();
        log.for_each_case(|case| {
            if !self.period.versions.contains(&case.id.version) {
                return;
            }
            let name = group_column.map(|column| values[case.value(0, column).latest() as usize]);
            let mut groups = self.period.groups.iter();
            if let Some(group) = groups.position(|group| Some(group.group.as_str()) == name) {
                for (reader, totals) in readers.iter().zip(&mut self.totals) {
                    reader.add(case, &mut totals[group]);
                }
            }
        });
    }

    fn into_results(self) -> v1::ExperimentPeriod {
        let mut period = self.period;
        if self.metrics.is_empty() {
            return period;
        }
        for (metric, totals) in period.metrics.iter_mut().zip(&self.totals) {
            metric.groups = group_results(&period.groups, totals);
        }

        let mut warnings = Vec::new();
        // A signal goal has the same customers, and warns about the missing ones itself.
        if period.signal_goal.is_none() {
            let groups = period.metrics.iter().take(1).flat_map(|metric| &metric.groups);
            let measured = groups.map(|group| group.customers);
            warnings = missing_customers_warnings("metrics", &period.groups, measured);
        }
        assess_winner(&mut period, warnings);
        period
    }
}

/// Reads one metric from the cases of a log.
struct MetricReader<'a> {
    metric: &'a Metric,
    /// The texts of the log's values.
    values: &'a [&'a str],
    /// By activity.
    is_selected: Vec<bool>,
    condition: Option<usize>,
    sum: Option<usize>,
}

impl<'a> MetricReader<'a> {
    fn new(log: &Log, values: &'a [&'a str], metric: &'a Metric) -> MetricReader<'a> {
        let column = |source: &Option<String>| log.property_column(source.as_ref()?);
        let is_selected = |name: &str| metric.on.iter().any(|kind| kind == name);
        MetricReader {
            metric,
            values,
            is_selected: log.names().iter().map(|name| is_selected(name)).collect(),
            condition: column(&metric.condition),
            sum: column(&metric.sum),
        }
    }

    /// Adds one customer, whose first event is their assignment.
    fn add(&self, case: &Case<'_>, counts: &mut GroupTotals) {
        let until = period_end(self.metric.within.as_ref(), Time(case.times[0])).0;
        let text = |event: usize, column: Option<usize>| {
            column.map_or("", |c| self.values[case.value(event, c).uninherited_value() as usize])
        };
        let selected = (1..case.times.len()).filter(|&event| {
            self.is_selected[case.activities[event] as usize]
                && case.times[event] <= until
                && (self.metric.condition.is_none() || text(event, self.condition) == "true")
        });
        counts.add_customer(selected.map(|event| match self.metric.sum {
            Some(_) => parse_amount(text(event, self.sum)),
            None => Some(1.0),
        }));
    }
}

pub(super) fn group_results(
    groups: &[v1::ExperimentGroup],
    counts: &[GroupTotals],
) -> Vec<v1::ExperimentMetricGroup> {
    let baseline = groups.iter().position(|group| group.baseline);
    let baseline = baseline.map(|index| counts[index].sample());
    let result = |(group, own): (&v1::ExperimentGroup, &GroupTotals)| {
        let sample = own.sample();
        let difference = baseline
            .filter(|_| !group.baseline)
            .and_then(|baseline| sample.difference(&baseline, groups.len() - 1));
        v1::ExperimentMetricGroup {
            group: group.group.clone(),
            customers: sample.customers(),
            signals: own.signals,
            without_amount: own.without_amount,
            total: sample.total(),
            mean: sample.mean(),
            difference: difference.map(difference_to_proto),
        }
    };
    groups.iter().zip(counts).map(result).collect()
}

/// Whether another group has a better mean. The gap need not be significant: amounts vary so much
/// that a real loss takes far longer to prove than a gain in the goal.
fn is_outperformed(metric: &v1::ExperimentMetric, winner: &str) -> bool {
    let own = metric.groups.iter().find(|group| group.group == winner);
    let mut means = metric.groups.iter().filter_map(|group| group.mean);
    own.and_then(|own| own.mean).is_some_and(|own| {
        if metric.lower_is_better {
            means.any(|other| other < own)
        } else {
            means.any(|other| other > own)
        }
    })
}
