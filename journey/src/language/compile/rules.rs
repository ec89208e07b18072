//! Compiles journey-level settings: exit, deadlines, re-entry and variables.

use super::{Defaults, JourneyCompiler, MAX_LIST_ITEMS, MAX_VARIABLES, items_or_empty};
use crate::data::time::{Span, Time};
use crate::feature::Feature;
use crate::language::compiled::{Deadline, Exit, Reentry, Variable, VariableKind};
use crate::language::definition::{self, Several};
use crate::language::place::Part;
use crate::limits;
use crate::problem::{Code, closest_name};
use std::collections::BTreeSet;

impl JourneyCompiler<'_> {
    pub(super) fn compile_exit_rules(
        &mut self,
        journey: &definition::Journey,
    ) -> Option<Vec<Exit>> {
        let rules = items_or_empty(journey.exit.as_ref());
        self.check_limit(rules.len(), MAX_LIST_ITEMS, "exit rules", &journey.place);
        let exits: Vec<_> = rules
            .iter()
            .enumerate()
            .map(|(i, rule)| {
                let audiences = (rule.joins.as_ref(), rule.leaves.as_ref());
                let on = self.trigger_signal_types(rule.on.as_ref(), audiences, &rule.place);
                let where_ = self.compile_condition(rule.where_.as_ref());
                let when = self.compile_condition(rule.when.as_ref());

                if on.is_empty() && rule.when.is_none() {
                    self.problems.with_code(Code::MissingKey("on joins leaves when")).error(&rule.place, "an exit rule needs `on`, `joins`, `leaves` or `when`; without them it would end every execution");
                }
                if on.is_empty() && rule.where_.is_some() {
                    self.problems.with_code(Code::NeedsSignal).error(&rule.place, "`where` tests the signal, but this exit rule names none with `on`; use `when`");
                }

                Some(Exit {
                    place: Part::Exit(i).place_in(None).to_string(),
                    on,
                    where_: where_?,
                    when: when?,
                    outcome: rule.outcome.as_ref().map(|o| o.text.clone()),
                })
            })
            .collect();
        exits.into_iter().collect()
    }

    /// Compiles the deadlines of `stage`, or of the whole journey if `stage` is `None`.
    pub(super) fn compile_deadlines(
        &mut self,
        stage: Option<&str>,
        list: Option<&Several<definition::Deadline>>,
    ) -> Option<Vec<Deadline>> {
        let list = definition::items(list);
        if let Some(one_too_many) = list.get(MAX_LIST_ITEMS) {
            self.check_limit(
                list.len(),
                MAX_LIST_ITEMS,
                "deadlines in one list",
                &one_too_many.place,
            );
        }
        let deadlines: Vec<_> = list
            .iter()
            .enumerate()
            .map(|(i, deadline)| {
                let place = Part::Deadline(i).place_in(stage);
                let after = self.compile_wait(&deadline.after);
                let escalate = self.compile_actions(place, deadline.escalate.as_ref());
                let to = match &deadline.to {
                    Some(name) => Some(self.stage_named(name)?),
                    None => None,
                };
                Some(Deadline { place: place.to_string(), after: after?, escalate: escalate?, to })
            })
            .collect();
        deadlines.into_iter().collect()
    }

    pub(super) fn compile_identify_by(&mut self, journey: &definition::Journey) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let names = items_or_empty(journey.identify_by.as_ref());
        self.check_limit(names.len(), MAX_LIST_ITEMS, "identifiers", &journey.place);
        for name in names {
            if !seen.insert(&name.text) {
                self.problems
                    .error(&name.place, format!("the identifier `{}` appears twice", name.text));
            }
        }
        let texts: Vec<String> = names.iter().map(|name| name.text.clone()).collect();
        let difference =
            self.known.identity.as_ref().and_then(|s| s.describe_identify_by_mismatch(&texts));
        if let Some(message) = difference
            && let Some(first) = names.first()
        {
            let help = "use the workspace's identifiers in their order, or remove `identify_by`";
            self.problems.warning(&first.place, message, help);
        }
        texts
    }

    /// Reads `restart`. `mode` is the compiled rest of the rule.
    pub(super) fn compile_restart(
        &mut self,
        rule: Option<&definition::Reentry>,
        mode: Option<Reentry>,
    ) -> bool {
        let Some(rule) = rule.filter(|rule| rule.restart.is_some()) else { return false };
        self.features.insert(Feature::Restarts);

        let restarts = rule.restart == Some(true);
        if restarts && mode.is_some_and(|mode| mode != Reentry::AfterExit { wait: Span(0) }) {
            self.problems
                .error(&rule.place, "`restart` applies only to after_exit without a `wait`");
        }
        restarts
    }

    pub(super) fn compile_reentry(
        &mut self,
        rule: Option<&definition::Reentry>,
    ) -> Option<Reentry> {
        let Some(rule) = rule else {
            return Some(Reentry::AfterExit { wait: Span(0) });
        };

        let wait = match &rule.wait {
            Some(wait) => {
                let exact = self.compile_wait(wait)?.fixed_duration();
                if exact.is_none() {
                    self.problems.error(
                        wait.place(),
                        "the wait before re-entry must be an exact duration such as `1d`",
                    );
                }
                exact?
            }
            None => Span(0),
        };

        let mode = rule.mode.as_ref().map_or("after_exit", |mode| mode.text.as_str());
        let made = match mode {
            "never" => Reentry::Never,
            "after_exit" => return Some(Reentry::AfterExit { wait }),
            "concurrent" => Reentry::Concurrent,
            other => {
                let place = rule.mode.as_ref().map_or(&rule.place, |mode| &mode.place);
                let message = format!(
                    "`{}` is not a re-entry mode; expected never, after_exit or concurrent",
                    crate::problem::shorten(other)
                );
                match closest_name(other, ["never", "after_exit", "concurrent"]) {
                    Some(near) => self.problems.error_with_help(
                        place,
                        message,
                        format!("did you mean `{near}`?"),
                    ),
                    None => self.problems.error(place, message),
                }
                return None;
            }
        };

        if let Some(wait) = &rule.wait {
            self.problems.error(
                wait.place(),
                format!("`wait` applies only to after_exit, but this rule uses {mode}"),
            );
        }
        Some(made)
    }

    pub(super) fn parse_lookback(&mut self, text: Option<&definition::Prose>) -> Option<Span> {
        let Some(text) = text else {
            return Some(Span(0));
        };
        let span = self.exact_duration(text)?;
        if (Span(0)..=limits::MAX_LOOKBACK).contains(&span) {
            return Some(span);
        }
        self.problems.error(
            &text.place,
            format!(
                "the lookback `{}` is out of range; expected a duration of up to 24 hours, such as `10m`",
                crate::problem::shorten(&text.text)
            ),
        );
        None
    }

    /// Returns [`CompiledJourney::reorder_within`] and [`CompiledJourney::catches_up_since`].
    ///
    /// [`CompiledJourney::reorder_within`]: crate::language::compiled::CompiledJourney::reorder_within
    /// [`CompiledJourney::catches_up_since`]: crate::language::compiled::CompiledJourney::catches_up_since
    pub(super) fn compile_catching_up(
        &mut self,
        written: Option<&definition::Prose>,
    ) -> (Option<Span>, Option<Time>) {
        match (written, self.known.defaults) {
            (Some(written), _) if written.text == "off" => {
                self.features.insert(Feature::DefaultCatchUp);
                (None, None)
            }
            (Some(written), _) => (self.parse_reorder_period(written), None),
            (None, Defaults::Current) => (Some(limits::MAX_REORDER_PERIOD), None),
            (None, Defaults::Earlier { upgraded_at }) => {
                (upgraded_at.map(|_| limits::MAX_REORDER_PERIOD), upgraded_at)
            }
        }
    }

    fn parse_reorder_period(&mut self, text: &definition::Prose) -> Option<Span> {
        let span = self.exact_duration(text)?;
        if (Span(1)..=limits::MAX_REORDER_PERIOD).contains(&span) {
            return Some(span);
        }
        self.problems.error(
            &text.place,
            format!(
                "`reorder_within: {}` is out of range; expected a positive duration of up to 7 days, such as `3d`, or `off`",
                crate::problem::shorten(&text.text)
            ),
        );
        None
    }

    pub(super) fn compile_variables(
        &mut self,
        journey: &definition::Journey,
    ) -> Option<Vec<Variable>> {
        let pairs = journey.variables.as_ref().map_or(&[][..], |pairs| pairs.0.as_slice());
        self.check_limit(pairs.len(), MAX_VARIABLES, "variables", &journey.place);
        let variables: Vec<_> = pairs
            .iter()
            .map(|(name, variable)| {
                let kind = match variable.kind.as_ref().map_or("any", |kind| kind.text.as_str()) {
                    "text" => VariableKind::Text,
                    "number" => VariableKind::Number,
                    "bool" => VariableKind::Bool,
                    "time" => VariableKind::Time,
                    "any" => VariableKind::Any,
                    other => {
                        let place =
                            variable.kind.as_ref().map_or(&variable.place, |kind| &kind.place);
                        let message = format!(
                            "`{}` is not a variable type; expected text, number, bool, time or any",
                            crate::problem::shorten(other)
                        );
                        self.problems.error(place, message);
                        VariableKind::Any
                    }
                };

                let on = self.listen_to_types(definition::items(variable.on.as_ref()));

                let from = self.optional_expression(variable.from.as_ref())?;
                Some(Variable { name: name.text.clone(), kind, from, on, ignores: Vec::new() })
            })
            .collect();
        variables.into_iter().collect()
    }
}
