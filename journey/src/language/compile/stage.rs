//! Compiles stages and their transitions.

use super::{JourneyCompiler, MAX_LIST_ITEMS, MAX_TRANSITIONS, items_or_empty};
use crate::feature::Feature;
use crate::language::compiled::{Repeat, Stage, Transition, Trigger};
use crate::language::definition::{self, Span};
use crate::language::place::{Part, Place};
use crate::problem::{Code, shorten};
use std::collections::BTreeSet;

impl JourneyCompiler<'_> {
    pub(super) fn compile_stage(&mut self, stage: &definition::Stage) -> Option<Stage> {
        let name = stage.stage.text.clone();
        let enter = self.compile_actions(Part::Enter.place_in(&*name), stage.enter.as_ref());
        let leave = self.compile_actions(Part::Leave.place_in(&*name), stage.leave.as_ref());
        let repeats = self.compile_repeats(stage);
        let reminders = self.compile_reminders(stage);
        let stalled_after = self.optional_wait(stage.stalled_after.as_ref());
        let deadlines = self.compile_deadlines(Some(&name), stage.deadline.as_ref());

        let ways = items_or_empty(stage.transitions.as_ref());
        self.check_limit(ways.len(), MAX_TRANSITIONS, "transitions", &stage.place);
        let transitions: Vec<_> = ways
            .iter()
            .enumerate()
            .map(|(i, way)| self.compile_transition(Part::Transition(i).place_in(&*name), way))
            .collect();
        for extra in ways.iter().filter(|way| way.otherwise == Some(true)).skip(1) {
            let message = "a stage can have only one `otherwise`";
            self.problems.error(&extra.place, message);
        }

        let split = self.compile_split(stage);
        if stage.end.is_some() {
            self.check_end_stage_keys(stage);
        }
        let application = stage.application.as_ref().map(|a| a.text.trim().to_owned());
        if application.is_some() {
            self.uses.ownership = true;
        }

        Some(Stage {
            application: application.unwrap_or_default(),
            title: stage.title.as_ref().map_or_else(|| name.clone(), |title| title.text.clone()),
            name,
            description: stage.description.as_ref().map(|d| d.text.clone()).unwrap_or_default(),
            end: stage.end.as_ref().map(|end| end.text.clone()),
            enter: enter?,
            leave: leave?,
            repeats: repeats?,
            reminders: reminders?,
            stalled_after: stalled_after?,
            deadlines: deadlines?,
            transitions: transitions.into_iter().collect::<Option<_>>()?,
            split: split?,
        })
    }

    /// Rejects keys that make no sense in an end stage, where an execution never waits.
    fn check_end_stage_keys(&mut self, stage: &definition::Stage) {
        let present = [
            ("transitions", stage.transitions.as_ref().is_some_and(|t| !t.is_empty())),
            ("leave", stage.leave.as_ref().is_some_and(|l| !l.is_empty())),
            ("repeat", stage.repeat.is_some()),
            ("remind", stage.remind.is_some()),
            ("deadline", stage.deadline.is_some()),
            ("stalled_after", stage.stalled_after.is_some()),
        ];
        for (key, _) in present.iter().filter(|(_, present)| *present) {
            self.problems.error(
                &stage.place,
                format!(
                    "the stage `{}` ends the journey, so it cannot have `{key}`",
                    stage.stage.text
                ),
            );
        }
    }

    fn compile_repeats(&mut self, stage: &definition::Stage) -> Option<Vec<Repeat>> {
        let list = definition::items(stage.repeat.as_ref());
        if let Some(one_too_many) = list.get(MAX_LIST_ITEMS) {
            self.check_limit(list.len(), MAX_LIST_ITEMS, "repeats", &one_too_many.place);
        }

        let repeats: Vec<_> = list
            .iter()
            .enumerate()
            .map(|(i, repeat)| {
                let place = Part::Repeat(i).place_in(&*stage.stage.text);
                let every = self.repeat_interval(&repeat.every);
                let actions = self.compile_actions(place, Some(&repeat.actions));
                let when = self.compile_condition(repeat.when.as_ref());

                Some(Repeat {
                    place: place.to_string(),
                    every: every?,
                    at_most: repeat.at_most.as_ref().map(|n| n.number),
                    when: when?,
                    actions: actions?,
                })
            })
            .collect();
        repeats.into_iter().collect()
    }

    fn compile_transition(
        &mut self,
        place: Place<'_>,
        way: &definition::Transition,
    ) -> Option<Transition> {
        let to = match &way.to {
            Some(to) => self.stage_named(to).map(Some),
            None => self.check_stay_transition(way).then_some(None),
        };
        let trigger = self.compile_trigger(way);
        let skips_past = self.parse_if_past(way);
        let continues_untracked = self.parse_if_untracked(way);
        let date_options = self.date_options(way);
        let where_ = self.compile_condition(way.where_.as_ref());
        let when = self.compile_condition(way.when.as_ref());
        let keep: Vec<_> = way
            .keep
            .as_ref()
            .map_or(&[][..], |pairs| pairs.0.as_slice())
            .iter()
            .map(|(name, value)| Some((name.text.clone(), self.compile_expression(value)?)))
            .collect();
        self.check_limit(keep.len(), MAX_LIST_ITEMS, "kept values", &way.place);

        self.staying = way.to.is_none();
        let actions = self.compile_actions(place, way.actions.as_ref());
        self.staying = false;

        let trigger = trigger?;
        self.check_where_has_signal(way, &trigger);
        if matches!((to, &trigger), (Some(None), Trigger::ByHand)) {
            self.problems.with_code(Code::MissingKey("to when")).error_with_help(
                &way.place,
                "a transition without `to` needs a trigger or `when`",
                "add `on`, or use `enter` for actions that run when the visit starts",
            );
            return None;
        }

        let when = when?;
        if matches!(trigger, Trigger::Condition)
            && let Some(when) = &when
            && when.reads_builtin("now")
        {
            let at = way.when.as_ref().map_or(&way.place, |when| &when.place);
            self.problems.error_with_help(
                at,
                "`now` is used in a transition without a trigger, so nothing would re-evaluate it",
                "use `after`, `at` or a deadline",
            );
        }

        Some(Transition {
            place: place.to_string(),
            to: to?,
            trigger,
            where_: where_?,
            when,
            keep: keep.into_iter().collect::<Option<_>>()?,
            actions: actions?,
            otherwise: way.otherwise == Some(true),
            skips_past: skips_past?,
            continues_untracked,
            date_options,
        })
    }

    /// Whether `if_untracked` is `continue`.
    fn parse_if_untracked(&mut self, way: &definition::Transition) -> bool {
        let Some(word) = &way.if_untracked else { return false };
        self.features.insert(Feature::UntrackedEmails);
        if !["skip", "continue"].contains(&word.text.as_str()) {
            let found = crate::problem::shorten(&word.text);
            self.problems.error(&word.place, format!("expected skip or continue, found `{found}`"));
        }
        word.text == "continue"
    }

    /// Reads `if_past`.
    fn parse_if_past(&mut self, way: &definition::Transition) -> Option<bool> {
        let Some(word) = &way.if_past else {
            return Some(false);
        };
        let message = match (word.text.as_str(), &way.at) {
            (_, None) => "`if_past` applies only to `at`".to_owned(),
            ("skip", _) => return Some(true),
            ("continue", _) => return Some(false),
            (other, _) => format!("`if_past` is `{}`: expected skip or continue", shorten(other)),
        };
        self.problems.error(&word.place, message);
        None
    }

    fn otherwise_trigger(
        &mut self,
        way: &definition::Transition,
        has_trigger: bool,
    ) -> Option<Trigger> {
        if has_trigger || way.when.is_some() || way.to.is_none() {
            self.problems.error_with_help(
                &way.place,
                "`otherwise` needs `to`, and cannot have a trigger or `when`",
                "write `{ to: STAGE, otherwise: true }` after the transitions that have conditions",
            );
            return None;
        }
        Some(Trigger::Condition)
    }

    /// Checks that a transition without `to` does something.
    fn check_stay_transition(&mut self, way: &definition::Transition) -> bool {
        let acts = way.actions.as_ref().is_some_and(|list| !list.is_empty())
            || way.keep.as_ref().is_some_and(|pairs| !pairs.0.is_empty());
        // A `to` or `do` that could not be read has been reported already.
        if !acts && !self.problems.has_problem_under(&way.place.path) {
            self.problems.with_code(Code::MissingKey("to do keep")).error_with_help(
                &way.place,
                "a transition needs `to`, `do` or `keep`",
                "name the next stage with `to`, or list actions under `do` to act and stay",
            );
        }
        acts && !self.problems.has_problem_at(&format!("{}.to", way.place.path))
    }

    /// Rejects `where` on a transition whose trigger has no signal to test.
    fn check_where_has_signal(&mut self, way: &definition::Transition, trigger: &Trigger) {
        let Some(where_) = &way.where_ else { return };
        if matches!(
            trigger,
            Trigger::After(_) | Trigger::At(_) | Trigger::Condition | Trigger::ByHand
        ) {
            self.problems.with_code(Code::NeedsSignal).error_with_help(
                &where_.place,
                "`where` tests a signal, and this transition names none",
                "use `when`, which tests what is known",
            );
        }
    }

    fn compile_trigger(&mut self, way: &definition::Transition) -> Option<Trigger> {
        let delay = if way.absent.is_none() { way.after.as_ref() } else { None };
        let present: Vec<&str> = [
            ("on", way.on.is_some()),
            ("joins", way.joins.is_some()),
            ("leaves", way.leaves.is_some()),
            ("all", way.all.is_some()),
            ("sequence", way.sequence.is_some()),
            ("absent", way.absent.is_some()),
            ("idle", way.idle.is_some()),
            ("after", delay.is_some()),
            ("at", way.at.is_some()),
        ]
        .iter()
        .filter(|(_, present)| *present)
        .map(|(key, _)| *key)
        .collect();
        if present.len() > 1 {
            self.problems.error(
                &way.place,
                format!(
                    "a transition has at most one trigger, found {}; write one transition for each",
                    present.join(" and ")
                ),
            );
            return None;
        }

        if let Some(period) = &way.period
            && way.idle.is_none()
        {
            // An `idle` that could not be read has been reported already.
            if !self.problems.has_problem_under(&way.place.path) {
                let message = "`for` applies only to `idle`";
                self.problems.with_code(Code::NeedsSignal).error(period.place(), message);
            }
            return None;
        }

        if way.otherwise.is_some() {
            self.uses.otherwise = true;
        }
        if way.otherwise == Some(true) {
            return self.otherwise_trigger(way, !present.is_empty() || way.within.is_some());
        }

        let bounded = matches!(present.first(), Some(&("all" | "sequence" | "absent")));
        if let Some(within) = &way.within
            && !bounded
        {
            self.problems
                .with_code(Code::NeedsSignal)
                .error(within.place(), "`within` applies only to all, sequence and absent");
            return None;
        }
        let within = self.optional_wait(way.within.as_ref());

        if let Some(on) = &way.on {
            let kinds = self.listen_to_types(&on.0);
            self.check_distinct(&on.0, "on");
            return Some(Trigger::Any(kinds));
        }
        if way.joins.is_some() || way.leaves.is_some() {
            let audiences = (way.joins.as_ref(), way.leaves.as_ref());
            return Some(Trigger::Any(self.trigger_signal_types(None, audiences, &way.place)));
        }
        if let Some(all) = &way.all {
            let (kinds, filters) = self.compile_pattern_steps(all, "all", &way.place)?;
            return Some(Trigger::All { kinds, filters, within: within? });
        }
        if let Some(sequence) = &way.sequence {
            let (kinds, filters) = self.compile_pattern_steps(sequence, "sequence", &way.place)?;
            return Some(Trigger::Sequence { kinds, filters, within: within? });
        }
        if let Some(absent) = &way.absent {
            return self.absent_trigger(way, absent, within);
        }
        if let Some(idle) = &way.idle {
            return self.compile_idle_trigger(way, idle);
        }
        if let Some(delay) = delay {
            return self.compile_wait(delay).map(Trigger::After);
        }
        if let Some(at) = &way.at {
            return self.time_expression(at).map(Trigger::At);
        }
        Some(if way.when.is_some() { Trigger::Condition } else { Trigger::ByHand })
    }

    fn absent_trigger(
        &mut self,
        way: &definition::Transition,
        absent: &definition::SignalType,
        within: Option<Option<crate::language::wait::Wait>>,
    ) -> Option<Trigger> {
        let mut kinds = self.listen_to_types(std::slice::from_ref(absent));
        let after = match &way.after {
            None => None,
            Some(Span::Exact(text)) => {
                let kind =
                    definition::SignalType { text: text.text.clone(), place: text.place.clone() };
                if !crate::data::identifier::is_name(&kind.text)
                    || crate::language::wait::parse_duration(&kind.text).is_ok()
                {
                    self.problems.error_with_help(
                        &kind.place,
                        format!("`{}` is not a signal type; with `absent`, `after` names the signal that starts the wait", shorten(&kind.text)),
                        "put the duration in `within`",
                    );
                    return None;
                }
                self.listen_to_types(std::slice::from_ref(&kind)).pop()
            }
            Some(Span::Calendar(calendar)) => {
                self.problems.error(
                    &calendar.place,
                    "with `absent`, `after` names the signal type that starts the wait",
                );
                return None;
            }
        };

        match within? {
            Some(within) => Some(Trigger::Absent { kind: kinds.pop()?, after, within }),
            None => {
                self.problems
                    .with_code(Code::MissingKey("within"))
                    .error(&way.place, "`absent` needs `within`: how long to wait for the signal");
                None
            }
        }
    }

    pub(super) fn check_distinct(&mut self, kinds: &[definition::SignalType], key: &str) {
        let mut seen = BTreeSet::new();
        for kind in kinds {
            if !seen.insert(&kind.text) {
                self.problems.error(&kind.place, format!("`{key}` names `{}` twice", kind.text));
            }
        }
    }
}
