//! Runs customers' recorded signals through a draft, and compares the result with their paths.

use super::routes::{ChosenRoutes, route_of};
use super::triggers::signal_type;
use super::yaml::TIMEOUT_STAGE;
use super::{DraftSource, ObservedPaths};
use crate::definition::{CONDITION_SEPARATOR, Definition};
use crate::log::Case;
use crate::property::Property;
use crate::report::ReportError;
use crate::report::merge::merge_fields;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::testing::replay::{AnonymousSignal, stage_visits};
use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The most paths that are replayed to check routes, and the most to check conversions. Each
/// slice may add one.
const MAX_PATHS_PER_SAMPLE: u64 = 5_000;

/// The result of replaying even samples of customers through a draft.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplayResult {
    /// The number of replayed customers who took the draft's paths.
    pub customers: u64,
    /// How many of them visited exactly the stages that correspond to their path.
    pub same: u64,
    /// How many of them timed out and ended in the `stopped` stage.
    pub stopped: u64,
    /// The number of replayed paths that reached a goal, by any route.
    pub conversions: u64,
    /// How many of those convert in the journey too.
    pub kept_conversions: u64,
    /// How many do not, because no step before their goal starts the journey.
    pub conversions_without_entry: u64,
    /// The replayed paths that convert in the journey, although they reached no goal.
    pub extra_conversions: u64,
}
merge_fields!(ReplayResult {
    customers,
    same,
    stopped,
    conversions,
    kept_conversions,
    conversions_without_entry,
    extra_conversions
});

/// A path to replay, and what to expect of it.
struct SampledPath<'a> {
    times: RangeInclusive<i64>,
    /// Its route, if it is in the sample of routes.
    route: Option<Vec<&'a str>>,
    is_conversion: bool,
    is_in_conversion_sample: bool,
    enters_before_goal: bool,
}

/// A log records which conditions a signal met, but not the data that they read. This returns a
/// definition whose conditions read those results from [`recorded_signals`].
pub(super) fn definition_with_precomputed_conditions(definition: &Definition) -> Definition {
    let mut recorded = definition.clone();
    for (index, stage) in recorded.stages.iter_mut().enumerate() {
        if let Some(condition) = &mut stage.where_ {
            *condition = format!("has(signal.data.meets_condition_{index})");
        }
    }
    recorded
}

pub(super) fn replay_sample(
    paths: &ObservedPaths<'_>,
    routes: &ChosenRoutes<'_>,
    stages: &BTreeMap<&str, String>,
    journey: CompiledJourney,
) -> Result<ReplayResult, ReportError> {
    let scope = paths.source.scope(&paths.selected);
    let conversions = scope.fold("conversions", || {
        let mut conversions = 0_u64;
        scope.for_each_case(|case| {
            conversions += u64::from(last_goal_position(paths, case).is_some())
        });
        conversions
    })?;
    scope.fold("replay", || {
        replay(paths, &sample_paths(paths, routes, conversions), stages, journey)
    })
}

/// The position of a selected path's last goal.
fn last_goal_position(paths: &ObservedPaths<'_>, case: &Case<'_>) -> Option<usize> {
    case.activities.iter().rposition(|step| paths.is_goal(paths.selected.name(*step)))
}

fn replay(
    paths: &ObservedPaths<'_>,
    sample: &HashMap<(String, u64), Vec<SampledPath<'_>>>,
    stages: &BTreeMap<&str, String>,
    journey: CompiledJourney,
) -> ReplayResult {
    let journey = Arc::new(journey);
    let values = Vec::from_iter(paths.source.signals.values());
    let goal_stages = Vec::from_iter(paths.goals.iter().map(|goal| &stages[goal.as_str()]));

    let mut result = ReplayResult::default();
    paths.source.signals.for_each_case(|customer| {
        let Some(sampled) = sample.get(&(customer.id.name.to_owned(), customer.id.key)) else {
            return;
        };
        let mut signals = recorded_signals(paths.source, customer, &values);
        signals.retain(|signal| {
            journey.uses_signal_type(signal.kind) || journey.happened.contains(signal.kind)
        });
        let visits = stage_visits(&journey, signals);

        for path in sampled {
            let during = visits.iter().filter(|(_, time)| path.times.contains(&time.0));
            let mut visited = Vec::from_iter(during.map(|(stage, _)| stage));
            let goal = visited.iter().position(|stage| goal_stages.contains(stage));
            visited.truncate(goal.map_or(usize::MAX, |index| index + 1));

            if let Some(route) = &path.route {
                let expected = Vec::from_iter(route.iter().map(|step| &stages[*step]));
                result.customers += 1;
                result.same += u64::from(visited == expected);
                result.stopped +=
                    u64::from(visited.last().is_some_and(|last| *last == TIMEOUT_STAGE));
            }
            if path.is_in_conversion_sample {
                result.conversions += 1;
                result.kept_conversions += u64::from(goal.is_some());
                result.conversions_without_entry +=
                    u64::from(goal.is_none() && !path.enters_before_goal);
            }
            result.extra_conversions += u64::from(goal.is_some() && !path.is_conversion);
        }
    });
    result
}

/// The paths to replay, by their customer's name and key.
fn sample_paths<'a>(
    paths: &'a ObservedPaths<'_>,
    routes: &ChosenRoutes<'_>,
    conversions: u64,
) -> HashMap<(String, u64), Vec<SampledPath<'a>>> {
    let log = &paths.selected;
    let mut samples_route = even_sampler(routes.customer_count());
    let mut samples_conversion = even_sampler(conversions);
    let mut sample: HashMap<_, Vec<_>> = HashMap::new();
    log.for_each_case(|case| {
        let route = route_of(paths, log, case.activities);
        let is_followed = routes.chosen.iter().any(|(chosen, _)| *chosen == route);
        let goal = last_goal_position(paths, case);
        let before_goal = &case.activities[..goal.unwrap_or_default()];
        let path = SampledPath {
            times: case.times[0]..=case.last_seen,
            route: (is_followed && samples_route()).then_some(route),
            is_conversion: goal.is_some(),
            is_in_conversion_sample: goal.is_some() && samples_conversion(),
            enters_before_goal: before_goal
                .iter()
                .any(|step| routes.any_starts_at(log.name(*step))),
        };
        if path.route.is_some() || path.is_in_conversion_sample {
            sample.entry((case.id.name.to_owned(), case.id.key)).or_default().push(path);
        }
    });
    sample
}

/// Returns a function that says, for each of `total` paths in turn, whether to replay it.
pub(super) fn even_sampler(total: u64) -> impl FnMut() -> bool {
    let mut positions = (0..total.div_ceil(MAX_PATHS_PER_SAMPLE)).cycle();
    move || positions.next() == Some(0)
}

/// A customer's signals in the query's period, with the data that a draft's conditions read.
pub(super) fn recorded_signals<'a>(
    source: DraftSource<'a>,
    customer: &Case<'_>,
    values: &[&str],
) -> Vec<AnonymousSignal<'a>> {
    let DraftSource { signals, query, .. } = source;
    let period = query.during.to_micros_range(&query.zone());
    let naming_column = query.step_name.as_ref().and_then(|by| signals.property_column(&by.key()));

    let to_signal = |event: usize| {
        let activity = signals.name(customer.activities[event]);
        let mut data = BTreeMap::new();
        if let (Some(Property::Event(field)), Some(column)) = (&query.step_name, naming_column) {
            let value = customer.value(event, column).uninherited_value();
            data = signal_data_with_field(field, values[value as usize]);
        }
        for index in activity.split(CONDITION_SEPARATOR).skip(1) {
            data.insert(format!("meets_condition_{index}"), Value::Bool(true));
        }
        AnonymousSignal { kind: signal_type(activity), micros: customer.times[event], data }
    };
    let events = 0..customer.times.len();
    events.filter(|event| period.contains(&customer.times[*event])).map(to_signal).collect()
}

fn signal_data_with_field(field: &str, text: &str) -> BTreeMap<String, Value> {
    let (key, value) = match field.split_once('.') {
        Some((key, inner)) => (key, Value::Map(signal_data_with_field(inner, text))),
        None => (field, Value::String(text.to_owned())),
    };
    BTreeMap::from([(key.to_owned(), value)])
}
