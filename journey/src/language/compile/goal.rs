//! Compiles a journey's goal, which is a stage or a signal. A signal goal never affects an
//! execution, so the journey does not listen to its types.

use super::JourneyCompiler;
use crate::language::compiled::{CompiledJourney, Goal};
use crate::language::definition::{self, Prose};
use crate::language::expr::Expression;
use crate::language::template::language::parse_currency_code;
use crate::problem::Code;
use crate::reports::goal::SignalGoal;
use crate::reports::marks::{USUAL_CURRENCY_FIELDS, reads_only_signal};

/// Other spellings of the [`USUAL_CURRENCY_FIELDS`].
const CAMEL_CASE_CURRENCY_FIELDS: [&str; 2] = ["currencyCode", "CurrencyCode"];
/// How many of the objects around a nested amount are searched. Each adds columns to a report.
const MAX_CURRENCY_LEVELS: usize = 6;

impl JourneyCompiler<'_> {
    /// The outer `None` means that the goal has errors.
    pub(super) fn compile_stage_goal(
        &mut self,
        journey: &definition::Journey,
    ) -> Option<Option<Goal>> {
        let Some(goal) = &journey.goal else {
            return Some(None);
        };
        let Some(stage) = &goal.stage else {
            if goal.on.is_none() {
                let message = "a goal needs a signal type in `on`, or a `stage`";
                self.problems.with_code(Code::MissingKey("on stage")).error(&goal.place, message);
            }
            return Some(None);
        };

        let signal_keys = [
            ("on", goal.on.is_some()),
            ("where", goal.where_.is_some()),
            ("amount", goal.amount.is_some()),
            ("currency", goal.currency.is_some()),
            ("once_per", goal.once_per.is_some()),
            ("same_instance", goal.same_instance.is_some()),
        ];
        if let Some((key, _)) = signal_keys.into_iter().find(|(_, is_present)| *is_present) {
            self.problems.error_with_help(
                &goal.place,
                format!("a goal is either a stage or a signal, but this has `stage` and `{key}`"),
                "remove one of them",
            );
        }

        let stage = self.stage_named(stage);
        let within = self.optional_wait(goal.within.as_ref());
        Some(Some(Goal { stage: stage?, within: within? }))
    }

    /// Returns `None` if the goal is not a signal, or has errors.
    pub(super) fn compile_signal_goal(
        &mut self,
        journey: &definition::Journey,
    ) -> Option<SignalGoal> {
        let goal = journey.goal.as_ref().filter(|goal| goal.stage.is_none())?;
        let on = self.measured_types(&goal.on.as_ref()?.0, &goal.place);

        let condition = self.signal_expression("a goal", goal.where_.as_ref());
        let amount = self.signal_expression("a goal", goal.amount.as_ref());
        let currency = self.goal_currency(goal);
        let once_per = self.signal_expression("a goal", goal.once_per.as_ref());
        let within = self.goal_period(goal).and_then(|text| self.measured_period("a goal", text));
        let default_currency = journey.currency.as_ref().map(|code| code.text.to_uppercase());
        Some(SignalGoal {
            on,
            condition: condition?,
            within: within?,
            amount: amount?,
            currency: currency?,
            default_currency: default_currency.unwrap_or_default(),
            once_per: once_per?,
            instance_key: None,
        })
    }

    /// Decides whether the signal goal is about the same record as each execution. By default it is
    /// if the journey waits for its signals, because the instance key must then fit them.
    pub(super) fn bind_goal_to_instances(
        &mut self,
        journey: &definition::Journey,
        compiled: &mut CompiledJourney,
    ) {
        let Some((written, goal)) = journey.goal.as_ref().zip(compiled.signal_goal.as_mut()) else {
            return;
        };
        let Some(key) = compiled.instance_key.as_ref() else {
            if written.same_instance == Some(true) {
                let message = "`same_instance` needs the journey to have an `instance_key`";
                self.problems.error(&written.place, message);
            }
            return;
        };

        let ways = compiled.stages.iter().flat_map(|stage| &stage.transitions);
        let exits = compiled.exit.iter().flat_map(|exit| &exit.on);
        let mut awaited = ways.flat_map(|way| way.trigger.firing_types()).chain(exits);
        let is_awaited = awaited.any(|kind| goal.on.contains(kind));
        match (written.same_instance, reads_only_signal(key)) {
            (Some(false), _) => {}
            (Some(true), true) => goal.instance_key = Some(key.source.clone()),
            (None, true) if is_awaited => goal.instance_key = Some(key.source.clone()),
            (Some(true), false) => self.problems.error(
                &written.place,
                "`same_instance` needs an `instance_key` that reads only `signal`, because goals are computed from stored signals",
            ),
            (None, _) => self.problems.warning(
                &written.place,
                "a signal will count for the customer's latest execution, whichever instance it is about",
                "set `same_instance: true` if it must be about the same record, such as the same invoice, and `false` otherwise",
            ),
        }
    }

    /// The outer `None` means that the period has errors.
    fn goal_period<'d>(&mut self, goal: &'d definition::Goal) -> Option<Option<&'d Prose>> {
        match &goal.within {
            None => Some(None),
            Some(definition::Span::Exact(text)) => Some(Some(text)),
            Some(calendar) => {
                let message = "the period of a signal goal must be a fixed duration, such as `7d`";
                self.problems.error(calendar.place(), message);
                None
            }
        }
    }

    /// The expressions that may give a signal's currency, in order of precedence.
    fn goal_currency(&mut self, goal: &definition::Goal) -> Option<Vec<String>> {
        let Some(currency) = &goal.currency else {
            let usual = goal.amount.as_ref().map(|amount| usual_currency_fields(&amount.text));
            return Some(usual.unwrap_or_default());
        };
        if goal.amount.is_none() {
            self.problems.error(&currency.place, "a goal's `currency` needs an `amount`");
        }
        if parse_currency_code(currency.text.trim()).is_ok() {
            return Some(vec![format!("'{}'", currency.text.trim())]);
        }
        self.signal_expression("a goal", Some(currency)).map(Vec::from_iter)
    }
}

/// The fields that may name an amount's currency, nearest first: beside the field that the amount
/// reads, and then in each object around it, up to the top of the data.
fn usual_currency_fields(amount: &str) -> Vec<String> {
    let expression = Expression::read(amount).ok();
    let mut paths = expression.iter().flat_map(Expression::builtins);
    let nested = paths.find(|path| path.0.len() > 3 && path.0[1] == "data");

    let mut objects = Vec::new();
    if let Some(path) = nested {
        for length in (3..path.0.len()).rev().take(MAX_CURRENCY_LEVELS) {
            let mut object = path.clone();
            object.0.truncate(length);
            objects.push(object.to_string());
        }
    }
    objects.push("signal.data".to_owned());

    let mut fields = Vec::new();
    for object in objects {
        let names = USUAL_CURRENCY_FIELDS.into_iter().chain(CAMEL_CASE_CURRENCY_FIELDS);
        fields.extend(names.map(|name| format!("{object}.{name}")));
    }
    fields
}

#[cfg(test)]
mod tests {
    use super::usual_currency_fields;

    /// The field that gives the currency, if a signal has only the `present` ones.
    fn chosen(amount: &str, present: &[&str]) -> Option<String> {
        let fields = usual_currency_fields(amount);
        let mut names = fields.iter().filter_map(|field| field.strip_prefix("signal.data."));
        names.find(|name| present.contains(name)).map(str::to_owned)
    }

    #[test]
    fn the_currency_nearest_to_the_amount_applies() {
        for (amount, nearest) in [
            ("signal.data.amount.value", "amount.currency_code"),
            ("signal.data.total.amount", "total.currencyCode"),
            ("signal.data.order.totals.gross", "order.currency"),
            ("double(signal.data.object.amount) / 100.0", "object.currency"),
        ] {
            assert_eq!(chosen(amount, &["currency", nearest]).as_deref(), Some(nearest));
            assert_eq!(chosen(amount, &["currency"]).as_deref(), Some("currency"));
        }
        assert_eq!(chosen("signal.data.total", &["shipping.currency"]), None);
    }
}
