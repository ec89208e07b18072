//! Generates journeys from observed paths: a [`Draft`] follows the most frequent paths to a goal,
//! and a [`Nudge`] emails the customers who stop at one step.
//!
//! `triggers` translates steps back into signals, `routes` chooses the paths, `write` and `yaml`
//! produce the text, and `replay` tests it on real customers.

mod nudge;
mod replay;
mod routes;
mod triggers;
mod write;
mod yaml;

pub use nudge::Nudge;
pub use replay::ReplayResult;

use crate::definition::Definition;
use crate::log::Log;
use crate::query::Query;
use crate::report::{self, ReportError};
use routes::Routes;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use triggers::StepTriggers;
use write::DraftWriter;

/// The events that a journey is generated from.
#[derive(Clone, Copy)]
pub struct DraftSource<'a> {
    /// The signals, named by type, before the definition and the query's filters are applied.
    pub signals: &'a Log,
    pub definition: Option<&'a Definition>,
    /// The query, with the definition's defaults.
    pub query: &'a Query,
}

/// Selects the paths that a draft follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PathSelection {
    /// Up to this many of the most frequent paths.
    Top(usize),
    /// These sequences of activities. Any that no customer took is ignored.
    Listed(Vec<Vec<String>>),
}

/// The order in which a drafted journey takes its signals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignalOrder {
    /// By event time, like the paths themselves. The journey gets `reorder_within`.
    EventTime,
    /// As they arrive, for a cluster whose feature level does not allow that key.
    Arrival,
}

/// Why no journey could be generated.
#[derive(Debug, thiserror::Error)]
pub enum DraftError {
    #[error(transparent)]
    Query(#[from] ReportError),
    #[error("no customer took these paths")]
    NoPaths,
    #[error("cannot generate a journey from these paths: {0}")]
    Unsuitable(String),
}

/// A journey generated from observed paths.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    /// The journey's YAML.
    pub text: String,
    /// The number of paths that the journey follows.
    pub paths: usize,
    /// The number of customers who took those paths.
    pub customers: u64,
    /// The number of customers that the query selects.
    pub all_customers: u64,
    pub replay: ReplayResult,
    /// Where the journey may not behave as the paths suggest.
    pub warnings: Vec<String>,
}

impl Draft {
    /// Generates a journey called `name`, which converts on the query's goals from every stage.
    ///
    /// # Errors
    /// The query is invalid, nobody took the paths, or a journey cannot express them.
    pub fn new(
        source: DraftSource<'_>,
        name: &str,
        along: &PathSelection,
        order: SignalOrder,
    ) -> Result<Draft, DraftError> {
        let paths = ObservedPaths::new(source)?;
        let routes = Routes::choose(&paths, along).ok_or(DraftError::NoPaths)?;
        let writer = DraftWriter::new(&paths, &routes, name, order);
        let text = writer.to_yaml(&paths.triggers);
        compile(&text)?;

        let recorded = source.definition.map(replay::with_recorded_conditions);
        let replayable = DraftSource { definition: recorded.as_ref(), ..source };
        let triggers = StepTriggers::new(replayable, &paths.by_activity)?;
        let journey = compile(&writer.to_yaml(&triggers))?;
        let replay = replay::replay_sample(&paths, &routes, &writer.stages, journey);

        Ok(Draft {
            text,
            paths: routes.chosen.len(),
            customers: routes.customers(),
            all_customers: paths.selected.case_count() as u64,
            replay,
            warnings: paths.warnings(&routes.steps),
        })
    }
}

/// A source's paths as reports show them, and the signals behind their steps.
struct ObservedPaths<'a> {
    source: DraftSource<'a>,
    /// Every path, before its steps are named by a property.
    by_activity: Log,
    /// Every path.
    all: Log,
    /// The paths and steps that the query selects.
    selected: Log,
    triggers: StepTriggers,
    goals: Vec<String>,
}

impl<'a> ObservedPaths<'a> {
    fn new(source: DraftSource<'a>) -> Result<ObservedPaths<'a>, DraftError> {
        let DraftSource { signals, definition, query } = source;
        let by_activity = match definition {
            Some(definition) => definition.for_query(query, "cases").to_path_log(signals),
            None => signals.clone(),
        };
        let by_activity = report::first_times::apply(&by_activity, query).unwrap_or(by_activity);
        let triggers = StepTriggers::new(source, &by_activity)?;
        let all = report::step_names::apply(&by_activity, query);
        let all = all.unwrap_or_else(|| by_activity.clone());
        let selected = report::apply_filters(&all, query)?.unwrap_or_else(|| all.clone());

        let is_goal = report::named_activity_mask(&all, &query.goals);
        let goals = triggers.steps().filter(|step| match all.find_activity(step) {
            Some(activity) => is_goal[activity as usize],
            None => query.goals.contains(step),
        });
        let goals = goals.cloned().collect();
        Ok(ObservedPaths { source, by_activity, all, selected, triggers, goals })
    }

    fn is_goal(&self, step: &str) -> bool {
        self.goals.iter().any(|goal| goal == step)
    }

    /// A step's name for people, which is the title of its signal type if that has one.
    fn title<'s>(&'s self, step: &'s str) -> &'s str {
        let signals = self.source.signals;
        let titled = signals.aliases().find(|(_, activity)| signals.name(*activity) == step);
        titled.map_or(step, |(title, _)| title)
    }

    /// The warnings for a journey that uses these steps.
    fn warnings(&self, steps: &[&str]) -> Vec<String> {
        let query = self.source.query;
        let of_query = report::warnings(&self.all, query);
        let mut warnings = Vec::from_iter(of_query.into_iter().map(|warning| warning.message));

        let is_filtered = self.selected.case_count() < self.all.case_count();
        if is_filtered || !query.exclude.is_empty() || query.lifecycle.is_some() {
            warnings.push(
                "the filters do not carry over to the journey; add conditions to limit who enters"
                    .to_owned(),
            );
        }

        let stages = self.source.definition.into_iter().flat_map(|definition| &definition.stages);
        let used = stages.filter(|stage| steps.contains(&stage.stage.as_str()));
        warnings.extend(used.flat_map(triggers::translation_warnings));
        warnings
    }
}

fn compile(text: &str) -> Result<CompiledJourney, DraftError> {
    let checked = Journey::compile(text, &CompileContext::default()).map_err(|problems| {
        DraftError::Unsuitable(problems.first().map(ToString::to_string).unwrap_or_default())
    })?;
    Ok(checked.compiled)
}
