//! Finds names in expressions that can never have a value. Facts can come from any signal, so this
//! reports only names that can never arrive or that differ from a known name only in case. It
//! visits every expression, so it also reports divisions that may drop a fraction, and runs the
//! checks in `habits`.

use super::habits::ForeignSyntaxLinter;
use super::{actions, templates};
use crate::executions::execution::ROUND_VARIABLE;
use crate::language::compiled::{CompiledJourney, FactPath, Trigger};
use crate::language::definition::{self, Condition, Location, Problems};
use crate::language::expr::Expression;
use crate::language::place::Place;
use crate::language::seen::SeenNames;
use crate::language::wait::Wait;
use crate::problem::closest_name;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    seen: Option<&SeenNames>,
    problems: &mut Problems,
) {
    let mut lint = NameLinter::new(compiled, seen, problems);
    lint.check_rules(definition, compiled);

    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        lint.check_waits(
            &written.place,
            stage.stalled_after.iter().chain(stage.deadlines.iter().map(|d| &d.after)),
        );
        lint.check_waits(&written.place, stage.repeats.iter().map(|r| &r.every));
        let repeats = written.repeat.iter().flat_map(|several| &several.0);
        for (written, repeat) in repeats.zip(&stage.repeats) {
            lint.check_round_condition(written.when.as_ref(), repeat.when.as_ref());
        }
        let reminders = written.remind.iter().flat_map(|several| &several.0);
        for (written, reminder) in reminders.zip(&stage.reminders) {
            lint.check_round_condition(written.when.as_ref(), reminder.when.as_ref());
            for expression in reminder.timing_expressions() {
                lint.check_expression(expression, &written.place);
            }
        }
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            lint.check_transition(written, way);
        }
    }

    for (written, action) in actions(definition, compiled) {
        lint.in_round = Place::parse(&action.place).reminder_or_repeat_place().is_some();
        for expression in templates(action).iter().flat_map(|template| template.expressions()) {
            lint.check_expression(expression, &written.place);
        }
    }
    lint.check_failure_signal(definition, compiled);
}

struct NameLinter<'a> {
    problems: &'a mut Problems,
    habits: ForeignSyntaxLinter<'a>,
    variables: BTreeMap<&'a str, bool>,
    /// Variables that never hold a whole number.
    fractional: BTreeSet<&'a str>,
    awaited: BTreeSet<&'a str>,
    /// The applications and objects named in signal types, keyed by their lowercase form.
    objects: BTreeMap<String, String>,
    /// Whether the expression being checked can read `round`.
    in_round: bool,
}

/// The valid fields of `signal` and `execution`.
const BUILTIN_FIELDS: [(&str, &[&str]); 2] = [
    ("signal", &["id", "type", "source", "time", "data"]),
    (
        "execution",
        &[
            "stage",
            "visits",
            "entered_at",
            "started_at",
            "stage_title",
            "previous_stage",
            "previous_stage_title",
            "application",
            "owner",
            "url",
        ],
    ),
];

impl<'a> NameLinter<'a> {
    fn new(
        compiled: &'a CompiledJourney,
        seen: Option<&'a SeenNames>,
        problems: &'a mut Problems,
    ) -> NameLinter<'a> {
        let mut objects = BTreeMap::new();
        for kind in &compiled.listens {
            if let Some((object, _)) = kind.rsplit_once('.') {
                objects.insert(object.to_lowercase(), object.to_owned());
            }
        }
        let all = compiled.actions();
        NameLinter {
            problems,
            habits: ForeignSyntaxLinter { compiled, seen },
            variables: compiled
                .variables
                .iter()
                .map(|v| (v.name.as_str(), v.from.is_some()))
                .collect(),
            fractional: compiled
                .variables
                .iter()
                .filter(|v| v.from.as_ref().is_some_and(|from| !from.may_be_integer()))
                .map(|v| v.name.as_str())
                .collect(),
            awaited: all.filter_map(|action| action.awaited.as_deref()).collect(),
            objects,
            in_round: false,
        }
    }

    fn check_rules(&mut self, definition: &definition::Journey, compiled: &CompiledJourney) {
        for (written, rule) in definition.entry.iter().flatten().zip(&compiled.entry) {
            self.check_conditions(
                &written.place,
                [(&written.where_, &rule.where_), (&written.when, &rule.when)],
            );
            for (written, test) in [(&written.where_, &rule.where_), (&written.when, &rule.when)] {
                if let Some(written) = written
                    && let Some(test) = test
                {
                    self.check_usable_before_start(test, &written.place, "an entry rule");
                }
            }
        }

        for (written, rule) in definition.exit.iter().flatten().zip(&compiled.exit) {
            self.check_conditions(
                &written.place,
                [(&written.where_, &rule.where_), (&written.when, &rule.when)],
            );
            if rule.on.is_empty()
                && let Some(when) = &rule.when
                && when.reads_builtin("now")
            {
                self.problems.warning(
                    &written.place,
                    "`now` in an exit rule without a signal: it is tested only when something changes",
                    "use the journey's `deadline`",
                );
            }
        }

        if let Some(written) = &definition.instance_key
            && let Some(key) = &compiled.instance_key
        {
            self.check_expression(key, &written.place);
            self.check_usable_before_start(key, &written.place, "the instance key");
        }
        if let Some(written) = &definition.owner
            && let Some(owner) = compiled.owner()
        {
            for expression in owner.expressions() {
                self.check_expression(expression, &written.place);
            }
        }

        let variables = definition.variables.iter().flat_map(|pairs| &pairs.0);
        for ((name, written), variable) in variables.zip(&compiled.variables) {
            match (&written.from, &variable.from) {
                (Some(written), Some(from)) => self.check_expression(from, &written.place),
                _ => self.problems.warning(
                    &name.place,
                    format!("the variable `{}` is never set", variable.name),
                    "set its source: `from: signal.data.…`",
                ),
            }
        }
        self.check_waits(&definition.place, compiled.deadlines.iter().map(|d| &d.after));
    }

    fn check_conditions(
        &mut self,
        place: &Location,
        tests: [(&Option<Condition>, &Option<Expression>); 2],
    ) {
        for (written, test) in tests {
            if let Some(test) = test {
                self.check_expression(test, written.as_ref().map_or(place, |w| &w.place));
            }
        }
    }

    fn check_round_condition(&mut self, written: Option<&Condition>, when: Option<&Expression>) {
        if let Some(written) = written
            && let Some(when) = when
        {
            self.in_round = true;
            self.check_expression(when, &written.place);
            self.in_round = false;
        }
    }

    fn check_transition(
        &mut self,
        written: &definition::Transition,
        way: &crate::language::compiled::Transition,
    ) {
        self.check_conditions(
            &written.place,
            [(&written.where_, &way.where_), (&written.when, &way.when)],
        );
        let kept = written.keep.iter().flat_map(|pairs| &pairs.0);
        for ((_, written), (_, value)) in kept.zip(&way.keep) {
            self.check_expression(value, &written.place);
        }

        let steps = written.all.iter().chain(&written.sequence).flatten();
        for (step, filter) in steps.zip(way.trigger.filters()) {
            if let definition::Shorthand::Full(step) = step
                && let Some(filter) = filter
            {
                let place = step.where_.as_ref().map_or(&step.place, |w| &w.place);
                self.check_expression(filter, place);
            }
        }
        if let Some(zone) = way.date_zone() {
            self.check_expression(zone, &written.place);
        }

        match &way.trigger {
            Trigger::At(at) => self
                .check_expression(at, written.at.as_ref().map_or(&written.place, |at| &at.place)),
            Trigger::After(wait)
            | Trigger::Absent { within: wait, .. }
            | Trigger::Idle { period: wait, .. } => {
                self.check_waits(&written.place, std::iter::once(wait))
            }
            Trigger::All { within, .. } | Trigger::Sequence { within, .. } => {
                self.check_waits(&written.place, within.iter())
            }
            Trigger::Any(_) | Trigger::Condition | Trigger::ByHand => {}
        }
    }

    fn check_waits<'w>(&mut self, place: &Location, waits: impl Iterator<Item = &'w Wait>) {
        for expression in waits.flat_map(Wait::expressions) {
            self.check_expression(expression, place);
        }
    }

    /// Warns if an expression that runs before the execution starts reads variables, facts, action
    /// results or `execution`.
    fn check_usable_before_start(&mut self, expression: &Expression, place: &Location, what: &str) {
        let early =
            ["vars", "execution", "action"].into_iter().find(|root| expression.reads_builtin(root));
        let fact = expression.facts_from_signals().next().map(ToString::to_string);
        if let Some(name) = early.map(|root| format!("{root}.…")).or(fact) {
            self.problems.warning(
                place,
                format!(
                    "`{name}` is not known before an execution has started, so {what} never sees it"
                ),
                "use `signal` and `customer`",
            );
        }
    }

    fn check_expression(&mut self, expression: &Expression, place: &Location) {
        for name in expression.bare_names() {
            if name == ROUND_VARIABLE && self.in_round {
                continue;
            }
            let known = ["signal", "customer", "vars", "execution", "now", "action"];
            let help = if self.variables.contains_key(name.as_str()) {
                format!("write `vars.{name}`")
            } else if name == ROUND_VARIABLE {
                "`round` exists only in the `when` and `do` of a repeat or reminder".to_owned()
            } else {
                closest_name(name, known).map_or_else(
                    || {
                        "put text in quotes, or write a fact as `Application.Object.field`"
                            .to_owned()
                    },
                    |near| format!("did you mean `{near}`? Put text in quotes"),
                )
            };
            self.problems.warning(place, format!("nothing provides `{name}`"), help);
        }

        for path in expression.builtins() {
            self.check_builtin(path, place);
        }
        for path in expression.mentioned_facts() {
            self.check_fact(path, place);
        }
        self.habits.check(expression, place, self.problems);

        for (dividend, divisor) in expression.truncating_divisions(&self.fractional) {
            self.problems.warning(
                place,
                format!("the division `{dividend} / {divisor}` drops the fraction when both values are whole numbers: 3 / 4 is 0"),
                format!("write `double({dividend}) / {divisor}` to keep the fraction, or `int({dividend} / {divisor})` to drop it on purpose"),
            );
        }
    }

    fn check_builtin(&mut self, path: &FactPath, place: &Location) {
        let [root, field, rest @ ..] = path.0.as_slice() else {
            return;
        };

        match root.as_str() {
            "vars" => match self.variables.get(field.as_str()) {
                Some(true) => {}
                Some(false) => {} // reported at the variable
                None => {
                    let near = closest_name(field, self.variables.keys().copied());
                    let help = near.map_or_else(
                        || "declare it under `variables`".to_owned(),
                        |near| format!("did you mean `vars.{near}`?"),
                    );
                    self.problems.warning(
                        place,
                        format!("nothing provides `{path}`: there is no such variable"),
                        help,
                    );
                }
            },
            "action" => {
                let is_known = matches!(rest, [first] if first == "status" || first == "notes")
                    || rest.first().is_some_and(|first| first == "result");
                if !self.awaited.contains(field.as_str()) || !is_known {
                    let near = closest_name(field, self.awaited.iter().copied());
                    let help = near.map_or_else(
                        || {
                            "give an action `await: NAME`; its result is `action.NAME.status`"
                                .to_owned()
                        },
                        |near| format!("did you mean `action.{near}.status`?"),
                    );
                    self.problems.warning(place, format!("nothing provides `{path}`"), help);
                }
            }
            root => {
                let Some((_, fields)) = BUILTIN_FIELDS.iter().find(|(name, _)| *name == root)
                else {
                    return;
                };
                if !fields.contains(&field.as_str()) {
                    let near = closest_name(field, fields.iter().copied());
                    let help = near.map_or_else(
                        || format!("its fields are {}", fields.join(", ")),
                        |near| format!("did you mean `{root}.{near}`?"),
                    );
                    self.problems.warning(place, format!("nothing provides `{path}`"), help);
                }
            }
        }
    }

    /// Warns about a fact whose application and object differ by case alone from those of a signal
    /// type that the journey names.
    fn check_fact(&mut self, path: &FactPath, place: &Location) {
        for length in (2..path.0.len()).rev() {
            let object = path.0[..length].join(".");
            let Some(known) = self.objects.get(&object.to_lowercase()) else {
                continue;
            };
            if *known != object {
                let help =
                    format!("names are case-sensitive: `{known}` signals produce `{known}` facts");
                self.problems.warning(place, format!("`{path}` differs only in case from the `{known}` signals that the journey uses"), help);
            }
            return;
        }
    }

    /// Reports a journey that listens for `action.failed` but has no actions.
    fn check_failure_signal(
        &mut self,
        definition: &definition::Journey,
        compiled: &CompiledJourney,
    ) {
        if compiled.listens.contains("action.failed")
            && actions(definition, compiled).next().is_none()
        {
            self.problems.warning(
                &definition.place,
                "nothing provides the signal `action.failed`: the journey has no actions",
                "remove the rules that use it",
            );
        }
    }
}
