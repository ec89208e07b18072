//! Generates a journey that emails the customers who stop at a step, apart from a holdout.
//!
//! Nobody who continued may get the email. Transitions and catching up see the signals that are
//! dated after the step. For those with the same time or none, and for imported ones, the journey
//! also asks whether they have `happened`, both at entry and before it sends.

use super::triggers::{Trigger, any_happened_condition, signal_type};
use super::yaml::{
    DAY_MICROS, HOUR_MICROS, SECOND_MICROS, TIMEOUT_STAGE, quote_if_needed, round_up_duration,
};
use super::{DraftError, DraftSource, ObservedPaths, compile};
use crate::filter;
use crate::log::Log;
use crate::report::durations::Durations;
use crate::report::{QueryScope, ReportError, Warning};
use sojourn_journey::data::time::Span;
use std::collections::{BTreeMap, BTreeSet};

/// The journey waits until this share of those who continue have done so.
const WAIT_BEFORE_EMAIL_PERCENTILE: u64 = 80;
/// The shortest wait, which gives delayed signals time to arrive.
const MIN_WAIT_MICROS: i64 = HOUR_MICROS;
/// The experiment counts goals for as long as this share of the real ones took.
const CONVERSION_WINDOW_PERCENTILE: u64 = 95;
const MIN_CONVERSION_WINDOW_MICROS: i64 = 7 * DAY_MICROS;
/// A step that is reported later than this starts no nudge.
const MAX_ENTRY_SIGNAL_AGE_MICROS: i64 = 2 * DAY_MICROS;
/// A type that more of the customers send shortly before the step does not prove that they continued.
const USUALLY_PRECEDING_THRESHOLD_PERCENT: u64 = 20;

/// Keeps a condition within the size limit of expressions.
const MAX_TYPES_PER_CONDITION: usize = 20;

/// Signals that follow from any campaign, the nudge included, and so show no progress.
const CAMPAIGN_SIGNAL_TYPES: [&str; 4] =
    ["audience.enrolled", "email.sent", "email.opened", "email.clicked"];

const DEFAULT_EMAIL_YAML: &str = r#"subject: "Can we help?", text: "You can pick up where you left off at any time. If something got in the way, just reply to this email.\n\nUnsubscribe (unsubscribe:)""#;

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
    /// The titles of the steps that count as continuing.
    pub later_steps: Vec<String>,
    /// Where the journey may not behave as the paths suggest.
    pub warnings: Vec<String>,
    /// The warnings about the query, with their kinds. `warnings` includes their messages.
    pub query_warnings: Vec<Warning>,
}

impl Nudge {
    /// The share of the customers who stop that get no email.
    pub const HOLDOUT_PERCENT: u32 = 20;

    /// Generates a journey called `name`. Without a `template`, it has a short email of its own.
    /// Its experiment counts the query's goals, or any later step if there are none.
    ///
    /// # Errors
    /// The query is invalid, or the step is unknown, is a goal or leads nowhere.
    pub fn new(
        source: DraftSource<'_>,
        name: &str,
        step: &str,
        template: Option<&str>,
    ) -> Result<Nudge, DraftError> {
        let paths = ObservedPaths::new(source)?;
        let refuse = |why: &str| DraftError::Unsuitable(format!("{step:?} {why}"));
        let steps = &paths.selected_steps;
        let found = steps.find_activity(step).map(|found| steps.name(found));
        let found = found.filter(|step| paths.triggers.has_triggers_for(step));
        let step = found.ok_or_else(|| refuse("is not a step that a journey can start at"))?;
        if paths.is_goal(step) {
            return Err(refuse("is the goal; choose an earlier step"));
        }
        if paths.goals.is_empty() && !source.query.goals.is_empty() {
            return Err(DraftError::Unsuitable("no signal leads to the goal".to_owned()));
        }
        let later = later_steps(&paths, step)?;
        if later.is_empty() {
            return Err(refuse("is never followed by another step; choose a goal"));
        }

        let scope = source.scope(&paths.selected);
        let waits_to_continue =
            || wait_times_after_step(scope.log, step, |next| later.contains(next));
        let waits_to_convert =
            || wait_times_after_step(scope.log, step, |next| paths.is_goal(next));
        let [mut waits, mut to_goal] = scope
            .fold("waits", || [waits_to_continue(), waits_to_convert()].map(Durations::from))?;
        let measurement =
            percentile(&mut to_goal, CONVERSION_WINDOW_PERCENTILE).map_or(0, round_up_duration);
        // A wait of zero comes from dates without a time of day, and says only "the same day".
        let usual_wait =
            percentile(&mut waits, WAIT_BEFORE_EMAIL_PERCENTILE).filter(|micros| *micros > 0);
        let wait = usual_wait.map_or(DAY_MICROS, round_up_duration).max(MIN_WAIT_MICROS);

        let count_in_time = || waits_to_continue().iter().filter(|taken| **taken < wait).count();
        let continued_in_time = scope.fold("continued in time", count_in_time);
        let writer = NudgeWriter::new(&paths, step, &later, wait)?;
        let text = writer.to_yaml(name, template, measurement);
        compile(&text)?;

        let mut warnings = paths.warnings(&Vec::from_iter(later.iter().copied().chain([step])));
        warnings.extend(writer.ambiguous_order_warning());
        if paths.goals.is_empty() {
            warnings.push("there is no goal, so any later step counts as a conversion".to_owned());
        }
        Ok(Nudge {
            text,
            wait_seconds: (wait / SECOND_MICROS).unsigned_abs(),
            continued: waits.count(),
            continued_in_time: continued_in_time? as u64,
            later_steps: later.iter().map(|step| paths.title(step).to_owned()).collect(),
            warnings,
            query_warnings: paths.query_warnings.clone(),
        })
    }
}

struct NudgeWriter<'a> {
    paths: &'a ObservedPaths<'a>,
    step: &'a str,
    wait_micros: i64,
    entries: Vec<Trigger>,
    goals: Vec<Trigger>,
    continuations: Vec<Trigger>,
    /// The types of the continuations that also lead up to the step, so that only their times tell
    /// whether the customer continued.
    ambiguous_types: BTreeSet<String>,
}

impl<'a> NudgeWriter<'a> {
    fn new(
        paths: &'a ObservedPaths<'a>,
        step: &'a str,
        later: &BTreeSet<&str>,
        wait_micros: i64,
    ) -> Result<NudgeWriter<'a>, ReportError> {
        let entries = paths.triggers.triggers_to_reach(step);
        let continuations = paths.triggers.triggers_to_leave(step, later);
        let goals = Vec::from_iter(
            paths.goals.iter().flat_map(|goal| paths.triggers.triggers_to_reach(goal)),
        );

        let entry_types = trigger_signal_types(&entries);
        let goal_types = trigger_signal_types(&goals);
        let period = wait_micros + MAX_ENTRY_SIGNAL_AGE_MICROS;
        let signals = paths.source.scope(paths.source.signals);
        let preceding = usually_preceding_types(signals, &entry_types, period)?;
        let ambiguous = trigger_signal_types(&continuations).into_iter().filter(|kind| {
            entry_types.contains(kind) || preceding.contains(*kind) && !goal_types.contains(kind)
        });
        let ambiguous_types = ambiguous.map(str::to_owned).collect();
        Ok(NudgeWriter { paths, step, wait_micros, entries, goals, continuations, ambiguous_types })
    }

    fn to_yaml(&self, name: &str, template: Option<&str>, measurement_micros: i64) -> String {
        let deadline =
            Span(self.wait_micros + measurement_micros.max(MIN_CONVERSION_WINDOW_MICROS));
        let title = format!("Nudge after {}", self.paths.title(self.step));

        let mut lines = vec![
            format!("journey: {}", quote_if_needed(name)),
            format!("title: {}", quote_if_needed(&title)),
            "reorder_within: 7d".to_owned(),
            "reentry: { mode: after_exit, wait: 30d }".to_owned(),
            "goal: { stage: converted }".to_owned(),
            format!("deadline: {{ after: {deadline}, move: {TIMEOUT_STAGE} }}"),
            "entry: # not if the signal is old".to_owned(),
        ];
        lines.extend(self.entries.iter().map(|entry| Self::entry_rule(entry.clone())));
        lines.push("stages:".to_owned());
        lines.extend(self.waiting_stages());
        lines.extend(self.experiment_stages(template));
        lines.extend([
            "  - { stage: converted, end: converted }".to_owned(),
            "  - { stage: continued, end: neutral }".to_owned(),
            "  - { stage: no_address, title: No email address, end: neutral }".to_owned(),
            format!("  - {{ stage: {TIMEOUT_STAGE}, end: {TIMEOUT_STAGE} }}"),
        ]);
        lines.join("\n") + "\n"
    }

    fn entry_rule(mut entry: Trigger) -> String {
        let age = Span(MAX_ENTRY_SIGNAL_AGE_MICROS);
        // The builder shows a condition of this form as "in the last 2 days".
        let time = "timestamp(signal.time)";
        entry.when.push(format!("({time} + duration(\"{age}\") > now && {time} <= now)"));
        format!("  - {{ {} }}", entry.to_yaml())
    }

    fn waiting_stages(&self) -> Vec<String> {
        let mut lines = vec![stage_header_lines("waiting", "Wait for the next step")];
        lines.extend(self.goal_and_continuation_transitions(Some("continued")));
        lines.extend(self.already_continued_transitions(MAX_ENTRY_SIGNAL_AGE_MICROS));
        lines.push(format!("      - {{ to: checking, after: {} }}", Span(self.wait_micros)));

        lines.push(stage_header_lines("checking", "Check before sending"));
        lines.push("    transitions:".to_owned());
        lines.extend(
            self.already_continued_transitions(self.wait_micros + MAX_ENTRY_SIGNAL_AGE_MICROS),
        );
        lines.push("      - { to: choosing, when: has(customer.email) }".to_owned());
        lines.push("      - { to: no_address, otherwise: true }".to_owned());
        lines
    }

    /// Both groups have until the journey's deadline to convert. Leaving `nudged` withdraws an email
    /// that is still waiting to be sent.
    fn experiment_stages(&self, template: Option<&str>) -> Vec<String> {
        let holdout = Nudge::HOLDOUT_PERCENT;
        let content = match template {
            Some(template) => format!("template: {}", quote_if_needed(template)),
            None => DEFAULT_EMAIL_YAML.to_owned(),
        };
        let recipient = r#"to: "{{ customer.email }}""#;

        let mut lines = vec![
            stage_header_lines("choosing", "Email or holdout"),
            "    split:\n      name: nudge\n      groups:".to_owned(),
            format!("        - {{ group: email, share: {}, to: nudged }}", 100 - holdout),
            format!(
                "        - {{ group: holdout, share: {holdout}, to: watching, holdout: true }}"
            ),
            stage_header_lines("nudged", "Send the nudge"),
            format!("    enter:\n      - email: {{ {recipient}, {content}, only_in_stage: true }}"),
        ];
        let without_goal = self.goals.is_empty().then_some("converted");
        lines.extend(self.goal_and_continuation_transitions(without_goal.or(Some("watching"))));
        lines.push(stage_header_lines("watching", "Wait for the goal"));
        lines.extend(self.goal_and_continuation_transitions(without_goal));
        lines
    }

    /// A stage's transitions on the goals and, if it has a stage for them, on the other later steps.
    fn goal_and_continuation_transitions(&self, after_continuing: Option<&str>) -> Vec<String> {
        let mut lines = vec!["    transitions:".to_owned()];
        lines.extend(self.goals.iter().map(|goal| goal.to_transition_line("converted")));
        let Some(stage) = after_continuing else {
            return lines;
        };

        for mut trigger in self.continuations.iter().cloned() {
            let is_alike = |goal: &&Trigger| goal.when.is_empty() && goal.where_ == trigger.where_;
            let converting = trigger_signal_types(self.goals.iter().filter(is_alike));
            trigger.types.retain(|kind| !converting.contains(kind.as_str()));
            if !trigger.types.is_empty() {
                lines.push(trigger.to_transition_line(stage));
            }
        }
        lines
    }

    /// The transitions that end the journey if an unambiguous continuation has happened lately.
    fn already_continued_transitions(&self, within_micros: i64) -> Vec<String> {
        let mut types = trigger_signal_types(&self.continuations);
        types.retain(|kind| !self.ambiguous_types.contains(*kind));
        let to_transition = |types: &[&str]| {
            let condition = any_happened_condition(types, Some(within_micros));
            format!("      - {{ to: continued, when: {} }}", quote_if_needed(&condition))
        };
        Vec::from_iter(types).chunks(MAX_TYPES_PER_CONDITION).map(to_transition).collect()
    }

    fn ambiguous_order_warning(&self) -> Option<String> {
        let types = Vec::from_iter(self.ambiguous_types.iter().map(String::as_str)).join(", ");
        (!types.is_empty()).then(|| {
            format!(
                "some signals can come before or after this step ({types}), so send them live and \
                 with exact times, or the journey cannot tell who continued"
            )
        })
    }
}

fn stage_header_lines(stage: &str, title: &str) -> String {
    format!("  - stage: {stage}\n    title: {title}")
}

fn trigger_signal_types<'a>(triggers: impl IntoIterator<Item = &'a Trigger>) -> BTreeSet<&'a str> {
    triggers.into_iter().flat_map(|trigger| &trigger.types).map(String::as_str).collect()
}

/// The goals, the definition's later stages, and every visible step that anyone took after `step`.
/// A campaign's signals count only if they are a goal, or `step` is one of them.
fn later_steps<'a>(
    paths: &'a ObservedPaths<'_>,
    step: &str,
) -> Result<BTreeSet<&'a str>, ReportError> {
    let stages = paths.source.definition.into_iter().flat_map(|definition| &definition.stages);
    let stages = stages.map(|stage| stage.stage.as_str());
    let mut later: BTreeSet<&str> = stages.skip_while(|stage| *stage != step).collect();
    later.extend(paths.goals.iter().map(String::as_str));

    let scope = paths.source.scope(&paths.all);
    let taken = scope.fold("later steps", || visible_steps_taken_since(scope, step))?;
    let log = &paths.all_steps;
    later.extend(log.names().iter().map(|name| &**name).filter(|name| taken.contains(*name)));

    let is_campaign = |step: &str| {
        let mut activities =
            CAMPAIGN_SIGNAL_TYPES.iter().filter_map(|kind| log.find_activity(kind));
        activities.any(|activity| log.name(activity) == step)
    };
    later.retain(|next| !is_campaign(next) || is_campaign(step) || paths.is_goal(next));
    later.remove(step);
    Ok(later)
}

/// The visible steps that anyone took from `step` onwards.
fn visible_steps_taken_since(scope: QueryScope<'_>, step: &str) -> BTreeSet<String> {
    let log = scope.log;
    let is_visible = filter::visible_activities(log, scope.query);
    let mut taken = BTreeSet::new();
    log.for_each_case(|case| {
        let visible = case.activities.iter().filter(|activity| is_visible[**activity as usize]);
        taken.extend(visible.map(|activity| log.name(*activity)).skip_while(|name| *name != step));
    });
    taken.into_iter().map(str::to_owned).collect()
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

/// The types that many customers sent in the period before their last entry signal.
fn usually_preceding_types(
    signals: QueryScope<'_>,
    entry_types: &BTreeSet<&str>,
    period_micros: i64,
) -> Result<BTreeSet<String>, ReportError> {
    let count = || count_preceding_types(signals.log, entry_types, period_micros);
    let (customers, mut counts) = signals.fold("preceding types", count)?;
    counts.retain(|_, count| *count * 100 > customers * USUALLY_PRECEDING_THRESHOLD_PERCENT);
    Ok(counts.into_keys().collect())
}

/// Counts the customers with an entry signal, and those who sent each type before it.
fn count_preceding_types(
    signals: &Log,
    entry_types: &BTreeSet<&str>,
    period_micros: i64,
) -> (u64, BTreeMap<String, u64>) {
    let mut customers = 0;
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    signals.for_each_case(|case| {
        let kind = |event: usize| signal_type(signals.name(case.activities[event]));
        let Some(entry) = (0..case.times.len()).rfind(|event| entry_types.contains(kind(*event)))
        else {
            return;
        };
        customers += 1;
        let first = case.times.partition_point(|time| *time < case.times[entry] - period_micros);
        for preceding in BTreeSet::from_iter((first..entry).map(kind)) {
            *counts.entry(preceding).or_default() += 1;
        }
    });
    (customers, counts.into_iter().map(|(kind, count)| (kind.to_owned(), count)).collect())
}
