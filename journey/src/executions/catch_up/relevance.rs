//! Decides which signals are worth offering. A signal's type says whether history must be read,
//! and its contents say whether it is kept, so that page views don't use up the limit on offers.

use super::EarlySignal;
use crate::customers::contact::consent::{
    SUBSCRIBED_SIGNAL, UNSUBSCRIBED_SIGNAL, is_consent_attribute,
};
use crate::customers::customer::Customer;
use crate::customers::notice::is_internal;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::language::compiled::CompiledJourney;
use crate::language::expr::{Expression, Scope};
use std::collections::BTreeSet;

impl CompiledJourney {
    /// The earliest arrival of a signal that can be offered at `now`; `None` if this version does
    /// not catch up.
    pub fn earliest_arrival_to_offer(&self, now: Time) -> Option<Time> {
        let start = now.plus(Span(-self.reorder_within?.0));
        Some(self.catches_up_since.map_or(start, |since| since.max(start)))
    }

    /// Whether an earlier signal of this type can matter to an execution that catches up.
    pub(super) fn recalls(&self, kind: &str) -> bool {
        self.catches_up_on(kind) || (self.starts_on(kind) && !is_internal(kind))
    }

    /// Whether an execution that has received a signal of this type can use it again, because a rule
    /// tests the signal itself or the values that it had set.
    pub(super) fn can_reuse(&self, kind: &str) -> bool {
        let mut variables = self.variables.iter();
        let sets_tested_variable = variables.any(|variable| {
            let may_be_set = variable.on.is_empty() || variable.on.iter().any(|on| on == kind);
            may_be_set
                && !variable.is_total()
                && self.conditions().any(|condition| condition.reads_builtin("vars"))
        });

        self.can_move_on_signal_type(kind)
            || self.any_signal_exit_conditions().next().is_some()
            || sets_tested_variable
            || (self.reads_facts_of(kind)
                && self.conditions().any(|condition| !condition.mentioned_facts().is_empty()))
    }

    /// Whether catching up may offer a signal of this type.
    pub fn catches_up_on(&self, kind: &str) -> bool {
        let hears_any_type = || {
            self.wakes_on_customer
                || self
                    .any_signal_exit_conditions()
                    .chain(self.any_signal_variable_sources())
                    .next()
                    .is_some()
        };
        self.always_catches_up_on(kind) || (!is_internal(kind) && hears_any_type())
    }

    /// Whether catching up offers every signal of this type, because a rule or variable names it
    /// or its facts.
    pub(crate) fn always_catches_up_on(&self, kind: &str) -> bool {
        let sets_variable = || self.variables.iter().flat_map(|v| &v.on).any(|on| on == kind);
        !is_internal(kind)
            && (self.can_move_on_signal_type(kind) || self.reads_facts_of(kind) || sets_variable())
    }

    /// Whether a variable adds this signal to a total.
    pub(crate) fn adds_up(&self, signal: &Signal) -> bool {
        let mut totals = self.variables.iter().filter(|variable| variable.is_total());
        totals.any(|variable| variable.is_set_by_signal() && variable.accepts(Some(signal)))
    }

    /// Whether signals of this type add to totals, but fire no trigger and set no other value.
    pub(super) fn only_adds_up(&self, kind: &str) -> bool {
        let mut named =
            self.variables.iter().filter(|v| v.on.iter().any(|on| on == kind)).peekable();
        named.peek().is_some()
            && named.all(|variable| variable.is_total())
            && !self.can_move_on_signal_type(kind)
            && !self.reads_facts_of(kind)
    }

    /// The `when` of every transition and exit rule.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = &Expression> {
        let transitions = self.stages.iter().flat_map(|stage| &stage.transitions);
        transitions.flat_map(|way| &way.when).chain(self.exit.iter().flat_map(|exit| &exit.when))
    }

    /// The conditions of the exit rules that test signals of every type.
    fn any_signal_exit_conditions(&self) -> impl Iterator<Item = &Expression> {
        self.exit.iter().filter(|exit| exit.tests_every_signal()).flat_map(|exit| &exit.when)
    }

    /// The expressions of the variables that signals of every type can change.
    fn any_signal_variable_sources(&self) -> impl Iterator<Item = &Expression> {
        self.variables
            .iter()
            .filter(|variable| variable.on.is_empty() && variable.is_set_by_signal())
            .filter(move |variable| !variable.copies_instance_key(self))
            .flat_map(|variable| &variable.from)
    }
}

impl EarlySignal {
    /// Whether the signal may move an execution of this journey, or change a value that it reads.
    pub(super) fn is_relevant(&self, compiled: &CompiledJourney, customer: &Customer) -> bool {
        let signal = &self.signal;
        let scope = Scope { signal: Some(signal), customer, execution: None, now: self.arrived };
        let may_hold = |condition: &Expression| {
            if reads_only_signal(condition) {
                condition.holds(&compiled.base, &scope) == Ok(true)
            } else {
                reads_field_present_in_signal(condition, signal)
            }
        };

        compiled.always_catches_up_on(&signal.kind)
            || compiled.any_signal_exit_conditions().any(may_hold)
            || compiled
                .any_signal_variable_sources()
                .any(|from| reads_field_present_in_signal(from, signal))
            || compiled
                .conditions()
                .any(|condition| self.supplies_customer_value(condition, customer))
    }

    /// Whether the signal is the source of an attribute or a time of `happened` that a condition
    /// reads.
    fn supplies_customer_value(&self, condition: &Expression, customer: &Customer) -> bool {
        let kind = &self.signal.kind;
        let times = customer.activity.signals.get(kind);
        let is_remembered = times.is_some_and(|t| [t.first, t.last].contains(&self.occurred_at()));

        (is_remembered && condition.happened_signal_types().contains(kind))
            || fields_read_under_root(condition, "customer")
                .any(|name| self.is_source_of_attribute(name, customer))
    }

    /// Whether the signal has set an attribute's current value, or some of a list's items.
    fn is_source_of_attribute(&self, attribute: &str, customer: &Customer) -> bool {
        let Some(sent) = self.signal.attributes.get(attribute) else { return false };
        let is_list = self.signal.list_edit(sent).is_some() || customer.has_edited_list(attribute);
        let current = customer.attributes.get(attribute);
        is_list || current.is_some_and(|current| current.occurred == self.occurred_at())
    }
}

/// The attributes that some conditions read, and the signal types that affect them by type alone:
/// those passed to `happened`, and those that change consent.
#[derive(Debug, Default)]
pub(super) struct CustomerValueNames {
    pub attributes: BTreeSet<String>,
    pub signal_types: BTreeSet<String>,
}

impl CustomerValueNames {
    pub fn read_by<'a>(conditions: impl IntoIterator<Item = &'a Expression>) -> Self {
        let mut names = CustomerValueNames::default();
        for condition in conditions {
            names.attributes.extend(fields_read_under_root(condition, "customer").cloned());
            names.signal_types.extend(condition.happened_signal_types().iter().cloned());
        }
        if names.attributes.iter().any(|name| is_consent_attribute(name)) {
            names.signal_types.extend([SUBSCRIBED_SIGNAL, UNSUBSCRIBED_SIGNAL].map(str::to_owned));
        }
        names
    }

    /// Whether a signal sets any of them.
    pub fn are_set_by(&self, signal: &Signal) -> bool {
        self.signal_types.contains(&signal.kind)
            || signal.attributes.keys().any(|name| self.attributes.contains(name))
    }
}

/// The names that an expression reads under a built-in root, such as `plan` in `customer.plan`.
pub(super) fn fields_read_under_root<'a>(
    expression: &'a Expression,
    root: &'a str,
) -> impl Iterator<Item = &'a String> {
    expression.builtins().iter().filter_map(move |path| match path.0.as_slice() {
        [first, name, ..] if first == root => Some(name),
        _ => None,
    })
}

fn reads_only_signal(expression: &Expression) -> bool {
    expression.mentioned_facts().is_empty()
        && expression
            .builtins()
            .iter()
            .all(|path| path.0.first().is_some_and(|root| root == "signal"))
}

/// Whether the signal has anything that the expression reads from it.
fn reads_field_present_in_signal(expression: &Expression, signal: &Signal) -> bool {
    expression.builtins().iter().any(|path| match path.0.as_slice() {
        [root, part, field, ..] if root == "signal" && part == "data" => {
            signal.data.contains_key(field)
        }
        [root, ..] => root == "signal",
        [] => false,
    })
}
