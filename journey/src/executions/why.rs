//! Explains what each of an execution's transitions is waiting for, which conditions are true and
//! which values are missing. It evaluates the same conditions as `decide`, without changing
//! anything.

use crate::customers::customer::Customer;
use crate::customers::early::facts_of;
use crate::customers::plan::{Instance, instance_of};
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::event::Attribution;
use crate::executions::execution::{Execution, FailedAction, Incident, Status, Timer, TimerKind};
use crate::executions::migration::pins;
use crate::executions::satisfied::is_trigger_satisfied;
use crate::language::compiled::{CompiledJourney, Stage, Transition, Trigger};
use crate::language::expr::{ConditionPart, ConditionResult, Expression, Scope};
use crate::language::wait::Wait;
use std::collections::BTreeMap;
use std::fmt::Write;
use words::{describe_rule, summary_sentence};

mod membership;
mod stay;
mod wait;
mod words;

/// Where an execution is and what could happen to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Explanation {
    pub stage: String,
    pub status: Status,
    /// The outcome, if the execution has ended with one.
    pub outcome: Option<String>,
    /// The event time at which this visit began.
    pub since: Time,
    /// The processing time at which this visit began. Deadlines count from here.
    pub decided: Time,
    pub visit: u32,
    /// The transitions, in order of precedence.
    pub ways: Vec<TransitionStatus>,
    /// The exit rules, in order.
    pub exits: Vec<TransitionStatus>,
    /// The timers that belong to no transition, such as repeats, `stalled_after` and deadlines.
    pub deadlines: Vec<Deadline>,
    /// Who put the execution on hold, and why.
    pub held: Option<Attribution>,
    /// The number of signals and due timers that are queued because of a hold.
    pub waiting: usize,
    /// The places of the pending actions.
    pub owed: Vec<String>,
    /// The failed actions, which need a manual retry or skip.
    pub failed: Vec<FailedAction>,
    /// The latest unresolved incident.
    pub incident: Option<Incident>,
    /// A one-sentence summary.
    pub text: String,
}

/// The state of a transition or an exit rule.
#[derive(Clone, Debug, PartialEq)]
pub struct TransitionStatus {
    /// The rule's place in the journey.
    pub place: String,
    /// The target stage or, for an exit rule, the outcome if it has one.
    pub to: String,
    /// Whether the transition runs actions without moving. `to` is then the current stage.
    pub stays: bool,
    pub waits_for: Vec<AwaitedTrigger>,
    /// The parts of the `when` condition, each with whether it holds now.
    pub parts: Vec<ConditionPart>,
    /// When the transition's timer fires, if it has one.
    pub opens_at: Option<Time>,
    /// The paths that `when` reads but that have no value yet, as written.
    pub missing: Vec<String>,
    /// The paths in `missing` whose values did arrive, but before the execution started.
    pub too_early: Vec<String>,
    /// Whether the trigger's `within` has passed in this visit.
    pub is_closed: bool,
    /// Whether the transition acts once per visit, and has done so.
    pub is_done: bool,
    /// A readable description.
    pub text: String,
}

/// Something that a transition is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AwaitedTrigger {
    /// A signal of this type.
    Signal {
        kind: String,
        /// The condition on the signal, as written.
        where_: Option<String>,
        /// The end of the window, if there is one. After that, the transition cannot fire in this
        /// visit.
        until: Option<Time>,
    },
    /// A period without a signal of this type.
    Absence {
        kind: String,
        /// The end of the period; `None` if it has not started, or the signal has arrived.
        until: Option<Time>,
    },
    Time {
        /// `None` if the time is not known yet, or passed without the transition being taken.
        at: Option<Time>,
        /// The duration or expression, as written.
        source: String,
    },
    /// The transition's condition.
    Condition,
    /// A manual move.
    ByHand,
}

/// A timer that belongs to no transition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deadline {
    /// The timer's place in the journey.
    pub place: String,
    pub kind: TimerKind,
    pub due: Time,
    /// The stage that the deadline moves the customer to, if any.
    pub to: Option<String>,
    /// A readable description.
    pub text: String,
}

/// Explains an execution as it is at `now`.
pub fn why(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    now: Time,
) -> Explanation {
    why_with_earlier_signals(compiled, state, customer, now, &[])
}

/// Like [`why`], but also reports the missing facts that arrived too early, given the customer's
/// signals from before the execution started, oldest first.
pub fn why_with_earlier_signals(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    now: Time,
    before: &[Signal],
) -> Explanation {
    let asking = Explainer {
        compiled,
        state,
        early: facts_before_start(compiled, state, customer, before),
        scope: Scope::for_execution(customer, state, now),
    };
    let stage = compiled.by_name.get(&state.visit.stage).and_then(|n| compiled.stages.get(*n));
    let mut explanation = Explanation {
        stage: state.visit.stage.clone(),
        status: state.status,
        outcome: state.outcome.clone(),
        since: state.visit.began.occurred,
        decided: state.visit.began.at,
        visit: state.visit.number,
        ways: Vec::new(),
        exits: Vec::new(),
        deadlines: Vec::new(),
        held: state.hold.clone(),
        waiting: state.waiting.len() + state.timers.iter().filter(|t| t.waits).count(),
        owed: state.owed.iter().map(|o| o.action.place.clone()).collect(),
        failed: state.failures().cloned().collect(),
        incident: state.incident.clone(),
        text: String::new(),
    };

    if !state.is_ended() {
        explanation.ways = stage.map_or(Vec::new(), |s| {
            s.transitions.iter().map(|t| asking.explain_transition(t)).collect()
        });
        explanation.exits = compiled.exit.iter().map(|e| asking.explain_exit(e)).collect();
        explanation.deadlines = asking.deadlines(stage);
    }

    explanation.text = summary_sentence(&explanation, state);
    if let Some(stage) = stage.filter(|_| !state.is_ended()) {
        asking.explain_unscheduled_reminders(stage, &mut explanation.text);
    }
    explanation
}

/// The missing facts that arrived before the execution started, each with its latest time.
fn facts_before_start(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    before: &[Signal],
) -> BTreeMap<String, Time> {
    let mut early = BTreeMap::new();
    for signal in before {
        let time = signal.time.unwrap_or(state.started.occurred);
        let mine = match instance_of(compiled, customer, signal, time) {
            Instance::Known(instance) => instance == state.instance,
            Instance::Unknown => true,
            Instance::Invalid(_) => false,
        };
        let facts = facts_of(signal, compiled.facts.paths.iter()).filter(|_| mine);
        for (path, _) in facts.filter(|(path, _)| !state.facts.contains_key(path)) {
            let newest = early.entry(path).or_insert(time);
            *newest = time.max(*newest);
        }
    }
    early
}

/// The `when` of a transition or an exit rule.
#[derive(Clone, Copy, Default)]
struct Guard<'a> {
    when: Option<&'a Expression>,
    /// Whether an arriving signal is in scope when the condition is evaluated.
    sees_signal: bool,
}

impl Guard<'_> {
    fn from_transition(transition: &Transition) -> Guard<'_> {
        Guard {
            when: transition.when.as_ref(),
            sees_signal: matches!(
                transition.trigger,
                Trigger::Any(_) | Trigger::All { .. } | Trigger::Sequence { .. }
            ),
        }
    }
}

struct Explainer<'a> {
    compiled: &'a CompiledJourney,
    state: &'a Execution,
    early: BTreeMap<String, Time>,
    scope: Scope<'a>,
}

impl Explainer<'_> {
    fn explain_transition(&self, transition: &Transition) -> TransitionStatus {
        let waits_for = self.waits_for(transition);
        let Some(to) = transition.to else {
            return self.explain_stay_transition(transition, waits_for);
        };

        let to = self.compiled.stages.get(to).map_or_else(String::new, |s| s.name.clone());
        let lead = format!("to `{to}`");
        let mut way = self.describe(
            &transition.place,
            to,
            lead,
            waits_for,
            Guard::from_transition(transition),
        );

        if way.opens_at.is_some() && pins::has_kept_due_time(self.state, &transition.place) {
            way.text.push_str("; this time was kept from an earlier version");
        }
        self.explain_wait(transition, &mut way);
        if transition.otherwise {
            way.text.push_str(": otherwise, once no date or result of this stage is pending");
        }

        let seen = self.state.patterns.get(&transition.place);
        if let Trigger::Any(kinds) = &transition.trigger
            && let Some(early) = seen.and_then(|s| s.first())
        {
            let kind = kinds.get(early.step as usize).map_or("", String::as_str);
            let _ = write!(
                way.text,
                "; `{kind}` came too early, at {}: it triggers this transition only while the condition is true",
                early.at
            );
        }
        way
    }

    fn explain_exit(&self, exit: &crate::language::compiled::Exit) -> TransitionStatus {
        let where_ = exit.where_.as_ref().map(|w| w.source.clone());
        let mut waits_for: Vec<AwaitedTrigger> = exit
            .on
            .iter()
            .map(|kind| AwaitedTrigger::Signal {
                kind: kind.clone(),
                where_: where_.clone(),
                until: None,
            })
            .collect();
        if waits_for.is_empty() {
            waits_for.push(AwaitedTrigger::Condition);
        }
        let lead =
            exit.outcome.as_ref().map_or("exit".to_owned(), |o| format!("exit with outcome `{o}`"));
        self.describe(
            &exit.place,
            exit.outcome.clone().unwrap_or_default(),
            lead,
            waits_for,
            Guard { when: exit.when.as_ref(), sees_signal: true },
        )
    }

    fn describe(
        &self,
        place: &str,
        to: String,
        lead: String,
        waits_for: Vec<AwaitedTrigger>,
        Guard { when, sees_signal }: Guard<'_>,
    ) -> TransitionStatus {
        let mut parts =
            when.map_or(Vec::new(), |w| w.evaluate_parts(&self.compiled.base, &self.scope));
        if sees_signal {
            parts.iter_mut().for_each(ConditionPart::defer_to_signal);
        }

        let mut missing: Vec<String> = Vec::new();
        for part in &parts {
            if let ConditionResult::Unknown { missing: paths } = &part.state {
                for path in paths {
                    if !missing.contains(path) {
                        missing.push(path.clone());
                    }
                }
            }
        }
        let opens_at = waits_for.iter().find_map(|w| match w {
            AwaitedTrigger::Absence { until, .. } => *until,
            AwaitedTrigger::Time { at, .. } => *at,
            AwaitedTrigger::Signal { .. } | AwaitedTrigger::Condition | AwaitedTrigger::ByHand => {
                None
            }
        });

        let mut text = describe_rule(&lead, &waits_for, &parts, self.scope.now, &self.early);
        for remark in
            waits_for.iter().filter_map(|awaited| self.explain_awaited_membership_change(awaited))
        {
            let _ = write!(text, "; {remark}");
        }
        let mut too_early = missing.clone();
        too_early.retain(|path| self.early.contains_key(path));
        if !too_early.is_empty() {
            let _ = write!(text, "; {}", self.compiled.describe_lookback());
        }

        TransitionStatus {
            place: place.to_owned(),
            to,
            stays: false,
            is_closed: window_closed_at(&waits_for, self.scope.now).is_some(),
            is_done: false,
            too_early,
            waits_for,
            parts,
            opens_at,
            missing,
            text,
        }
    }

    fn waits_for(&self, transition: &Transition) -> Vec<AwaitedTrigger> {
        let place = &transition.place;
        let where_ = transition.where_.as_ref().map(|w| w.source.clone());
        let signal = |kind: &String, until| AwaitedTrigger::Signal {
            kind: kind.clone(),
            where_: where_.clone(),
            until,
        };
        let entry = |(n, kind): (usize, &String), until| AwaitedTrigger::Signal {
            kind: kind.clone(),
            where_: match (&where_, transition.trigger.filter(n)) {
                (Some(shared), Some(own)) => Some(format!("({shared}) && ({})", own.source)),
                (None, Some(own)) => Some(own.source.clone()),
                (shared, None) => shared.clone(),
            },
            until,
        };

        let seen = self.state.patterns.get(place);
        let saw = |step: usize| seen.is_some_and(|s| s.iter().any(|s| s.step as usize == step));
        // An `all` or `sequence` trigger that has all its signals waits only for `when`. If `when`
        // needs a signal to be true, it waits for another matching signal instead.
        let whole = |again: &[String]| match &transition.when {
            Some(when) if when.never_holds_without("signal") => {
                again.iter().map(|k| signal(k, None)).collect()
            }
            _ => vec![AwaitedTrigger::Condition],
        };

        if transition.trigger.is_timed()
            && transition.when.is_some()
            && is_trigger_satisfied(transition, self.state, &self.compiled.base, &self.scope)
        {
            return vec![AwaitedTrigger::Condition];
        }
        match &transition.trigger {
            Trigger::Any(kinds) => kinds.iter().map(|k| signal(k, None)).collect(),
            Trigger::All { kinds, within, .. } => {
                let until = self.window_end(within.as_ref());
                let open: Vec<AwaitedTrigger> = kinds
                    .iter()
                    .enumerate()
                    .filter(|(n, _)| !saw(*n))
                    .map(|step| entry(step, until))
                    .collect();
                if open.is_empty() {
                    return whole(kinds);
                }
                open
            }
            Trigger::Sequence { kinds, within, .. } => {
                let until = self.window_end(within.as_ref());
                let open: Vec<AwaitedTrigger> = kinds
                    .iter()
                    .enumerate()
                    .skip(seen.map_or(0, Vec::len))
                    .map(|step| entry(step, until))
                    .collect();
                if open.is_empty() {
                    return whole(&kinds[kinds.len().saturating_sub(1)..]);
                }
                open
            }
            Trigger::Absent { kind, after, .. } => {
                let until = self.timer(place).map(|t| t.due);
                after
                    .iter()
                    .filter(|_| until.is_none())
                    .map(|k| signal(k, None))
                    .chain([AwaitedTrigger::Absence { kind: kind.clone(), until }])
                    .collect()
            }
            Trigger::Idle { kinds, .. } => {
                let until = self.timer(place).map(|t| t.due);
                kinds.iter().cloned().map(|kind| AwaitedTrigger::Absence { kind, until }).collect()
            }
            Trigger::After(wait) => {
                vec![AwaitedTrigger::Time {
                    at: self.timer(place).map(|t| t.due),
                    source: wait.source.clone(),
                }]
            }
            Trigger::At(expression) => {
                vec![AwaitedTrigger::Time {
                    at: self.timer(place).map(|t| t.due),
                    source: expression.source.clone(),
                }]
            }
            Trigger::Condition => vec![AwaitedTrigger::Condition],
            Trigger::ByHand => vec![AwaitedTrigger::ByHand],
        }
    }

    fn window_end(&self, within: Option<&Wait>) -> Option<Time> {
        within?.due(self.state.visit.began.at, &self.compiled.base, &self.scope).ok()
    }

    fn timer(&self, place: &str) -> Option<&Timer> {
        self.state.timers.iter().find(|t| t.visit == self.state.visit.number && t.place == place)
    }

    fn deadlines(&self, stage: Option<&Stage>) -> Vec<Deadline> {
        let mut found = Vec::new();
        for timer in &self.state.timers {
            let own = stage.map_or(&[][..], |s| &s.deadlines);
            let deadline = match timer.kind {
                TimerKind::StageDeadline => own.iter().find(|d| d.place == timer.place),
                TimerKind::JourneyDeadline => {
                    self.compiled.deadlines.iter().find(|d| d.place == timer.place)
                }
                TimerKind::Repeat | TimerKind::Reminder | TimerKind::Stalled => None,
                TimerKind::Absent | TimerKind::Delay => continue,
            };
            let to = deadline
                .and_then(|d| d.to)
                .and_then(|n| self.compiled.stages.get(n))
                .map(|s| s.name.clone());

            let does = match (timer.kind, &to) {
                (TimerKind::StageDeadline | TimerKind::JourneyDeadline, Some(to)) => {
                    format!("moves to `{to}`")
                }
                (TimerKind::JourneyDeadline, None) => "the journey expires".to_owned(),
                (TimerKind::StageDeadline, None) => "becomes overdue".to_owned(),
                (TimerKind::Repeat, _) => format!("repeats its actions, round {}", timer.round),
                (TimerKind::Reminder, _) => stay::describe_reminder_timer(stage, timer),
                _ => "is flagged stalled".to_owned(),
            };
            let text = format!("at {}: {does}", timer.due);
            found.push(Deadline {
                place: timer.place.clone(),
                kind: timer.kind,
                due: timer.due,
                to,
                text,
            });
        }

        found.sort_by_key(|d| d.due);
        found
    }
}

/// When the `within` window of an `all` or `sequence` trigger closed; `None` if it has none or is
/// still open.
pub(crate) fn window_closed_at(waits_for: &[AwaitedTrigger], now: Time) -> Option<Time> {
    waits_for.iter().find_map(|w| match w {
        AwaitedTrigger::Signal { until, .. } => until.filter(|until| *until < now),
        AwaitedTrigger::Absence { .. }
        | AwaitedTrigger::Time { .. }
        | AwaitedTrigger::Condition
        | AwaitedTrigger::ByHand => None,
    })
}
