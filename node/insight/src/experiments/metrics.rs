//! Computes the metrics of a split from its customers' signals.

use crate::paths::{PathsService, load_assignments};
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::split::difference_to_proto;
use sojourn_journey::executions::split::Metric;
use sojourn_journey::reports::experiment::metric::MetricSample;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::{Case, Log};
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

/// The longest that a report waits for its metrics. The history goes on loading afterwards.
const METRICS_TIMEOUT: Duration = Duration::from_secs(20);
/// As in path reports, a larger amount is not a number, so that sums cannot overflow.
const MAX_AMOUNT: f64 = 1e20;
/// A metric warns if more than one in this many of a group's customers are missing. A few erasures
/// and merges are normal.
const MISSING_WARNING_DENOMINATOR: u64 = 20;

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
        groups: Vec::new(),
    }
}

/// Adds the results of the experiments' metrics, or the reason that they are unavailable, in time
/// for the call's deadline.
pub(super) async fn add_results(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    experiments: &mut [v1::Experiment],
) {
    let deadline = Instant::now() + METRICS_TIMEOUT.min(call.time_left() * 3 / 4);
    // Asking for the expressions of all splits each time lets them share one pass over the history.
    let defined = experiments.iter().flat_map(|experiment| {
        experiment
            .periods
            .iter()
            .flat_map(|period| period_metrics(journey, &experiment.split, period))
    });
    let expressions: BTreeSet<&String> =
        defined.flat_map(|metric| metric.condition.iter().chain(&metric.sum)).collect();
    let expressions: Vec<String> = expressions.into_iter().cloned().collect();

    for experiment in experiments {
        if experiment.periods.iter().all(|p| p.metrics.is_empty()) {
            continue;
        }
        let measuring =
            Box::pin(compute_period_metrics(paths, call, space, journey, experiment, &expressions));
        let error = match timeout_at(deadline, measuring).await {
            Ok(Ok(periods)) => {
                experiment.periods = periods;
                continue;
            }
            Ok(Err(status)) => status.message().to_owned(),
            Err(_) => "the history is still being read; try again shortly".to_owned(),
        };
        for period in experiment.periods.iter_mut().filter(|period| !period.metrics.is_empty()) {
            period.metrics_error.clone_from(&error);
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
    expressions: &[String],
) -> Result<Vec<v1::ExperimentPeriod>, Status> {
    let split = &experiment.split;
    let mut periods = experiment.periods.clone();
    let metrics: Vec<Vec<Metric>> = experiment
        .periods
        .iter()
        .map(|period| period_metrics(journey, split, period).to_vec())
        .collect();

    let found = load_assignments(paths, call, space, &journey.name, split, expressions).await?;
    if !found.missing_shards.is_empty() {
        return Err(Status::unavailable(
            "some shards have no owner, so their customers' history cannot be read; try again later",
        ));
    }

    let work = move || {
        for (period, metrics) in periods.iter_mut().zip(&metrics) {
            if metrics.is_empty() {
                continue;
            }
            compare_groups(&found.log, period, metrics);
            period.metrics_warning = warnings(period, found.dropped).join("; ");
        }
        Ok(periods)
    };
    paths.cache.compute_with_permit(call, work).await
}

/// The reasons not to rely on a period's metrics. `dropped` is the number of signals that the log
/// had no room for.
fn warnings(period: &v1::ExperimentPeriod, dropped: u64) -> Vec<String> {
    let mut found = Vec::new();
    let has_goals = period.groups.iter().any(|group| group.goals > 0);
    for metric in period.metrics.iter().filter(|_| has_goals) {
        if metric.groups.iter().all(|g| g.signals == g.without_amount) {
            let title = &metric.title;
            found.push(format!(
                "nothing has counted towards {title} yet, so check its `on`, `where` and `sum`"
            ));
        }
    }

    let measured = period.metrics.iter().take(1).flat_map(|m| &m.groups);
    for (group, measured) in period.groups.iter().zip(measured) {
        let missing = group.customers.saturating_sub(measured.customers);
        if missing * MISSING_WARNING_DENOMINATOR > group.customers {
            found.push(format!(
                "the metrics leave out {missing} of {} customers in {}, because of merges, erasures or expired history",
                group.customers, group.group
            ));
        }
    }

    if dropped > 0 {
        let text =
            "some customers have more signals than reports keep, so their oldest ones are missing";
        found.push(text.to_owned());
    }
    found
}

/// One group's results on one metric.
#[derive(Clone, Copy, Default)]
struct GroupTotals {
    sample: MetricSample,
    signals: u64,
    without_amount: u64,
}

fn compare_groups(log: &Log, period: &mut v1::ExperimentPeriod, metrics: &[Metric]) {
    let values: Vec<&str> = log.values().collect();
    let group_column = log.property_column("group");
    let readers: Vec<_> =
        (metrics.iter()).map(|metric| MetricReader::new(log, &values, metric)).collect();
    let mut counts = vec![vec![GroupTotals::default(); period.groups.len()]; metrics.len()];
    log.for_each_case(|case| {
        if !period.versions.contains(&case.id.version) {
            return;
        }
        let name = group_column.map(|column| values[case.value(0, column).latest() as usize]);
        let mut groups = period.groups.iter();
        if let Some(group) = groups.position(|group| Some(group.group.as_str()) == name) {
            for (reader, counts) in readers.iter().zip(&mut counts) {
                reader.add(case, &mut counts[group]);
            }
        }
    });
    for (metric, counts) in period.metrics.iter_mut().zip(&counts) {
        metric.groups = group_results(&period.groups, counts);
    }
    let behind = period.metrics.iter().filter(|metric| is_outperformed(metric, &period.winner));
    period.winner_behind_on = behind.map(|metric| metric.title.clone()).collect();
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
        let until = self
            .metric
            .within
            .as_ref()
            .map_or(i64::MAX, |(span, _)| case.times[0].saturating_add(span.0));

        let mut total = 0.0;
        for event in 1..case.times.len() {
            let text = |column: Option<usize>| {
                column
                    .map_or("", |c| self.values[case.value(event, c).uninherited_value() as usize])
            };
            if !self.is_selected[case.activities[event] as usize]
                || case.times[event] > until
                || (self.metric.condition.is_some() && text(self.condition) != "true")
            {
                continue;
            }

            counts.signals += 1;
            let amount = match self.metric.sum {
                Some(_) => sojourn_journey::data::reading::parse_finite_number(text(self.sum)),
                None => Some(1.0),
            };
            match amount.filter(|amount| amount.abs() < MAX_AMOUNT) {
                Some(amount) => total += amount,
                None => counts.without_amount += 1,
            }
        }
        counts.sample.add(total);
    }
}

fn group_results(
    groups: &[v1::ExperimentGroup],
    counts: &[GroupTotals],
) -> Vec<v1::ExperimentMetricGroup> {
    let baseline = groups.iter().position(|group| group.baseline);
    let result = |(group, own): (&v1::ExperimentGroup, &GroupTotals)| {
        let difference = baseline
            .filter(|_| !group.baseline)
            .and_then(|at| own.sample.difference(&counts[at].sample, groups.len() - 1));
        v1::ExperimentMetricGroup {
            group: group.group.clone(),
            customers: own.sample.customers(),
            signals: own.signals,
            without_amount: own.without_amount,
            total: own.sample.total(),
            mean: own.sample.mean(),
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
