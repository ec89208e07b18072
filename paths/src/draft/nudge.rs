//! Generates a journey that emails the customers who stop at a step, apart from a holdout.
//!
//! `further` finds the steps that end it, `repeats` decides whether its goal can be reached again,
//! `write` produces its text, and `replay` counts whom it would have emailed.

mod further;
mod repeats;
mod replay;
mod write;

pub use replay::NudgeReplay;

use super::replay::definition_with_precomputed_conditions;
use super::triggers::StepTriggers;
use super::yaml::{DAY_MICROS, HOUR_MICROS, SECOND_MICROS, round_up_duration};
use super::{DraftError, DraftSource, ObservedPaths, compile};
use crate::log::Log;
use crate::report::Warning;
use crate::report::durations::Durations;
use std::collections::BTreeSet;
use write::{AddressCheck, NudgeWriter};

/// The journey waits until this share of those who continue have done so.
const WAIT_BEFORE_EMAIL_PERCENTILE: u64 = 80;
/// The shortest wait, which gives delayed signals time to arrive.
const MIN_WAIT_MICROS: i64 = HOUR_MICROS;
/// The experiment counts goals for as long as this share of the real ones took.
const CONVERSION_WINDOW_PERCENTILE: u64 = 95;
const MIN_CONVERSION_WINDOW_MICROS: i64 = 7 * DAY_MICROS;
const MAX_LINK_BYTES: usize = 2_000;

/// A journey that acts on a drop-off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nudge {
    /// The journey's YAML.
    pub text: String,
    /// How long the journey waits before it sends the email.
    pub wait_seconds: u64,
    /// The number of paths that continued after the step.
    pub continued: u64,
    /// How many of them did so within the wait.
    pub continued_in_time: u64,
    /// The titles of the steps that end the journey, in their order.
    pub later_steps: Vec<String>,
    /// The expression for the goal's revenue, if the journey measures it.
    pub amount: Option<String>,
    pub replay: NudgeReplay,
    /// Where the journey may not behave as the paths suggest.
    pub warnings: Vec<String>,
    /// The warnings about the query, with their kinds. `warnings` includes their messages.
    pub query_warnings: Vec<Warning>,
}

/// What a nudge sends and measures.
#[derive(Clone, Copy, Debug, Default)]
pub struct NudgeOptions<'a> {
    /// The email's template. Without one, the journey has a short text of its own.
    pub template: Option<&'a str>,
    /// The URL that the short text leads back to.
    pub link: Option<&'a str>,
    /// The expression for the revenue of a goal's signal. It replaces `revenue_rules`.
    pub amount: Option<&'a str>,
    /// The signals that earn revenue. The first rule that covers the goal's types applies.
    pub revenue_rules: &'a [RevenueRule],
}

/// How some signal types earn revenue. The fields are the keys of a journey's goal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RevenueRule {
    pub on: Vec<String>,
    pub condition: Option<String>,
    pub amount: String,
    pub currency: Option<String>,
    pub once_per: Option<String>,
}

/// What the paths say about a nudge's steps and timing.
struct NudgePlan<'a> {
    name: &'a str,
    step: &'a str,
    /// The steps other than goals that end the nudge.
    further: Vec<&'a str>,
    /// Whether customers reach the goal only once, so that they never need the nudge afterwards.
    is_goal_final: bool,
    wait_micros: i64,
    /// How long an attempt to reach the goal can take, including the wait.
    deadline_micros: i64,
}

impl Nudge {
    /// The share of the customers who stop that get no email.
    pub const HOLDOUT_PERCENT: u32 = 20;

    /// Like [`Self::with_options`], with only a template.
    ///
    /// # Errors
    /// The query is invalid, or the step is unknown, is a goal or leads nowhere.
    pub fn new(
        source: DraftSource<'_>,
        name: &str,
        step: &str,
        template: Option<&str>,
    ) -> Result<Nudge, DraftError> {
        Nudge::with_options(source, name, step, NudgeOptions { template, ..Default::default() })
    }

    /// Generates a journey called `name`. Its experiment counts the query's goals, or any further
    /// step if there are none.
    ///
    /// # Errors
    /// The query or an option is invalid, or the step is unknown, is a goal or leads nowhere.
    pub fn with_options(
        source: DraftSource<'_>,
        name: &str,
        step: &str,
        options: NudgeOptions<'_>,
    ) -> Result<Nudge, DraftError> {
        if options.link.is_some_and(|link| !Nudge::is_valid_link(link)) {
            let why = "the link must be a web address without spaces, starting with https://";
            return Err(DraftError::Unsuitable(why.to_owned()));
        }
        let paths = ObservedPaths::new(source)?;
        let step = find_step(&paths, step)?;
        let further = further::further_steps(&paths, step)?;
        let goals = paths.goals.iter().map(String::as_str);
        let later = Vec::from_iter(further.iter().copied().chain(goals));
        if later.is_empty() {
            let why = format!("{step:?} is never followed by a further step; choose a goal");
            return Err(DraftError::Unsuitable(why));
        }

        let scope = source.scope(&paths.selected);
        let is_later = BTreeSet::from_iter(later.iter().copied());
        let waits_to_continue =
            || wait_times_after_step(scope.log, step, |next| is_later.contains(next));
        let waits_to_convert =
            || wait_times_after_step(scope.log, step, |next| paths.is_goal(next));
        let customers = scope.fold("customers", || replay::count_customers(scope.log, step));
        let is_goal_final = repeats::is_goal_final(&paths, step);
        let [mut waits, mut to_goal] = scope
            .fold("waits", || [waits_to_continue(), waits_to_convert()].map(Durations::from))?;

        // A wait of zero comes from dates without a time of day, and says only "the same day".
        let usual_wait =
            percentile(&mut waits, WAIT_BEFORE_EMAIL_PERCENTILE).filter(|micros| *micros > 0);
        let wait_micros = usual_wait.map_or(DAY_MICROS, round_up_duration).max(MIN_WAIT_MICROS);
        let measurement =
            percentile(&mut to_goal, CONVERSION_WINDOW_PERCENTILE).map_or(0, round_up_duration);
        let deadline_micros = wait_micros + measurement.max(MIN_CONVERSION_WINDOW_MICROS);
        let is_goal_final = is_goal_final?;
        let plan = NudgePlan { name, step, further, is_goal_final, wait_micros, deadline_micros };

        let count_in_time =
            || waits_to_continue().iter().filter(|taken| **taken < wait_micros).count();
        let continued_in_time = scope.fold("continued in time", count_in_time);

        let title = paths.title(step);
        let writer = NudgeWriter::new(&plan, &paths.goals, &paths.triggers, options);
        let text = writer.to_yaml(title, AddressCheck::Required);
        compile(&text)?;

        let recorded = source.definition.map(definition_with_precomputed_conditions);
        let replayable = DraftSource { definition: recorded.as_ref(), ..source };
        let triggers = StepTriggers::new(replayable, &paths.names)?;
        let replay_writer = NudgeWriter::new(&plan, &paths.goals, &triggers, options);
        let journey = compile(&replay_writer.to_yaml(title, AddressCheck::Skipped))?;
        let replay = replay::replay_sample(&paths, &plan, customers?, journey)?;

        let mut warnings = paths.warnings(&Vec::from_iter(later.iter().copied().chain([step])));
        warnings.extend(writer.warnings());
        Ok(Nudge {
            text,
            wait_seconds: (wait_micros / SECOND_MICROS).unsigned_abs(),
            continued: waits.count(),
            continued_in_time: continued_in_time? as u64,
            later_steps: later.iter().map(|step| paths.title(step).to_owned()).collect(),
            amount: writer.revenue().map(|rule| rule.amount),
            replay,
            warnings,
            query_warnings: paths.query_warnings.clone(),
        })
    }

    /// Whether an email can link to this address.
    pub fn is_valid_link(link: &str) -> bool {
        let rest = link.strip_prefix("https://").or_else(|| link.strip_prefix("http://"));
        rest.is_some_and(|rest| rest.starts_with(char::is_alphanumeric))
            && link.len() <= MAX_LINK_BYTES
            && !link.contains(|c: char| c.is_whitespace() || c.is_control())
    }
}

/// The step's name in the paths, if a nudge can start there.
fn find_step<'a>(paths: &'a ObservedPaths<'_>, step: &str) -> Result<&'a str, DraftError> {
    let refuse = |why: &str| DraftError::Unsuitable(format!("{step:?} {why}"));
    let steps = &paths.selected_steps;
    let found = steps.find_activity(step).map(|found| steps.name(found));
    let found = found.filter(|step| paths.triggers.has_triggers_for(step));
    let found = found.ok_or_else(|| refuse("is not a step that a journey can start at"))?;
    if paths.is_goal(found) {
        return Err(refuse("is the goal; choose an earlier step"));
    }
    if paths.goals.is_empty() && !paths.source.query.goals.is_empty() {
        return Err(DraftError::Unsuitable("no signal leads to the goal".to_owned()));
    }
    Ok(found)
}

/// How long each path took from first reaching `step` to a later step that `is_awaited`.
fn wait_times_after_step(log: &Log, step: &str, is_awaited: impl Fn(&str) -> bool) -> Vec<i64> {
    let mut waits = Vec::new();
    log.for_each_case(|case| {
        let mut events = case.activities.iter().map(|activity| log.name(*activity)).zip(case.times);
        if let Some((_, from)) = events.find(|(name, _)| *name == step)
            && let Some((_, to)) = events.find(|(name, _)| is_awaited(name))
        {
            waits.push(to - from);
        }
    });
    waits
}

fn percentile(waits: &mut Durations, percent: u64) -> Option<i64> {
    let rank = (waits.count() * percent).div_ceil(100);
    Some(waits.at_rank(rank.checked_sub(1)?))
}
