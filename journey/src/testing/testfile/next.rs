//! Suggests possible next steps for a test.

use super::TestRun;
use super::form::Step;
use crate::customers::audience::{Audiences, SavedAudience, parse_notice_type};
use crate::customers::notice::is_internal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::execution::{Execution, Timer};
use crate::executions::why::{AwaitedTrigger, why, window_closed_at};
use crate::language::compiled::{CompiledEntry, FactPath, Reentry};
use crate::language::expr::Expression;
use crate::limits::RESERVED_APPLICATIONS;
use crate::testing::simulate::{Key, RecordedAction};
use std::collections::BTreeMap;

/// The type that is suggested for a signal that only sets attributes.
const PROFILE_UPDATE: &str = "crm.contact.updated";

/// The possible next steps.
#[derive(Clone, Debug, Default)]
pub struct NextSteps {
    /// Signals that could start, advance or end an execution.
    pub signals: Vec<NextSignal>,
    /// Actions whose result is awaited.
    pub results: Vec<RecordedAction>,
    /// The targets of manual-only transitions.
    pub by_hand: Vec<String>,
    /// When the passing of time next has an effect.
    pub due: Option<Time>,
}

/// A suggested signal, with example data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NextSignal {
    pub kind: String,
    /// The stages that the signal may lead to, in order of precedence.
    pub to: Vec<String>,
    /// Example data that satisfies the conditions on the signal, as far as that can be inferred.
    pub data: BTreeMap<String, Value>,
    /// Example attributes that satisfy the conditions on the customer, as far as that can be
    /// inferred.
    pub attributes: BTreeMap<String, Value>,
    /// Whether the signal triggers an entry rule.
    pub starts: bool,
    /// Whether the signal triggers an exit rule.
    pub ends: bool,
}

#[derive(Default)]
struct SuggestedSignals(Vec<NextSignal>);

type Conditions<'a> = [&'a Option<Expression>; 2];

impl SuggestedSignals {
    fn get_or_add(&mut self, kind: &str) -> (&mut NextSignal, bool) {
        let known = self.0.iter().position(|s| s.kind == kind);
        let at = known.unwrap_or_else(|| {
            self.0.push(NextSignal { kind: kind.to_owned(), ..NextSignal::default() });
            self.0.len() - 1
        });
        (&mut self.0[at], known.is_none())
    }

    /// The suggested signal of this type. Its example values come from the first conditions given
    /// for it.
    fn suggest(&mut self, kind: &str, conditions: Conditions<'_>) -> &mut NextSignal {
        let (signal, new) = self.get_or_add(kind);
        let conditions = conditions.into_iter().flatten().filter(|_| new);
        for (FactPath(path), value) in conditions.flat_map(Expression::satisfying_values) {
            let path: Vec<&str> = path.iter().map(String::as_str).collect();
            match path.as_slice() {
                ["signal", "data", fields @ ..] => set_if_absent(&mut signal.data, fields, value),
                // `customer.id` comes from the signal's identifiers, so it needs no attribute.
                ["customer", "id"] => {}
                ["customer", field] => set_if_absent(&mut signal.attributes, &[*field], value),
                _ => {}
            }
        }
        signal
    }

    /// Replaces the internal signals for audience changes and date entries, which a test cannot
    /// send, with ordinary signals that can cause them.
    fn replace_internal_signals(&mut self, audiences: &Audiences, entry: &[CompiledEntry]) {
        let (internal, sendable): (Vec<_>, _) =
            std::mem::take(&mut self.0).into_iter().partition(|signal| is_internal(&signal.kind));
        self.0 = sendable;

        for NextSignal { kind, .. } in internal {
            let mut dates = entry.iter().filter_map(|rule| rule.date.as_ref());
            if let Some(date) = dates.find(|date| date.signal_type == kind) {
                let attributes = &mut self.get_or_add(PROFILE_UPDATE).0.attributes;
                for field in date.fields() {
                    set_if_absent(attributes, &[field], Value::String(String::new()));
                }
            }

            let named = parse_notice_type(&kind)
                .and_then(|(name, joins)| Some((audiences.get(name)?, joins)));
            let Some((SavedAudience { audience, .. }, joins)) = named else {
                continue;
            };
            for kind in audience.signal_types() {
                self.get_or_add(kind);
            }

            // Suggest a profile update even if the audience reads no attributes. A condition such
            // as `!happened(web.login, 30d)` can only become true for a customer who has a record.
            let attributes = &mut self.get_or_add(PROFILE_UPDATE).0.attributes;
            for (FactPath(path), value) in
                audience.when.satisfying_values().into_iter().filter(|_| joins)
            {
                let fields: Vec<&str> = path.iter().skip(1).map(String::as_str).collect();
                set_if_absent(attributes, &fields, value);
            }
            for name in audience.attributes() {
                set_if_absent(attributes, &[name], Value::String(String::new()));
            }
            if attributes.is_empty() {
                set_if_absent(attributes, &["name"], Value::String("Ada".to_owned()));
            }
        }
    }

    /// Suggests one signal for each object whose facts a transition is waiting for.
    fn suggest_for_facts(
        &mut self,
        state: &Execution,
        conditions: Conditions<'_>,
        to: Option<&str>,
    ) {
        let wanted = conditions.into_iter().flatten();
        for (path, value) in wanted.flat_map(Expression::satisfying_values) {
            let known = state.facts.get(&path.to_string());
            let [object @ .., field] = path.0.as_slice() else {
                continue;
            };
            let built_in =
                object.first().is_none_or(|o| RESERVED_APPLICATIONS.contains(&o.as_str()));
            if built_in
                || path.is_purchase_value()
                || known.is_some_and(|known| known.value.same(&value))
            {
                continue;
            }
            let (signal, _) = self.get_or_add(&format!("{}.updated", object.join(".")));
            set_if_absent(&mut signal.data, &[field.as_str()], value);
            if let Some(to) = to.filter(|to| signal.to.iter().all(|t| t != to)) {
                signal.to.push(to.to_owned());
            }
        }
    }
}

/// Sets a nested field, unless it already has a value.
fn set_if_absent(into: &mut BTreeMap<String, Value>, fields: &[&str], value: Value) {
    match fields {
        [] => {}
        [field] => drop(into.entry((*field).to_owned()).or_insert(value)),
        [field, within @ ..] => {
            let inner = into.entry((*field).to_owned());
            if let Value::Map(inner) = inner.or_insert_with(|| Value::Map(BTreeMap::new())) {
                set_if_absent(inner, within, value);
            }
        }
    }
}

/// The next due time, ignoring stale timers from earlier visits.
fn effective_due(state: &Execution) -> Option<Time> {
    let of_now = |t: &&Timer| !t.waits && (t.visit == 0 || t.visit == state.visit.number);
    state.timers.iter().filter(of_now).map(|t| t.due).min()
}

impl TestRun<'_> {
    /// The possible steps after `last`, or at the start of a test.
    pub(super) fn next_steps(&self, last: Option<&Step>) -> Result<NextSteps, String> {
        let state = last.map_or(Ok(None), |step| self.execution(step, &[]))?;
        let active = state.filter(|s| !s.is_ended());
        let mut next = NextSteps::default();
        if let Some(state) = state {
            let all = self.simulation.executions_of(&state.customer);
            next.due = all.filter_map(effective_due).min();
        }
        if let Some(step) = last {
            let customer = self.simulation.customer(&self.customer(step)?);
            let due = customer.and_then(|customer| customer.audiences.due());
            next.due = next.due.into_iter().chain(due).min();
        }

        let mut signals = SuggestedSignals::default();
        if let Some(state) = active {
            self.suggest_for_transitions(state, &mut signals, &mut next);
            let key = Key::from_execution(state);
            let awaited = |r: &&RecordedAction| {
                let owed = state.owed.iter().any(|o| o.number == r.number);
                r.execution == key && owed && r.action.awaited.is_some()
            };
            let made = self.simulation.actions().iter();
            next.results = made.filter(awaited).cloned().collect();
        }

        let enters = match self.compiled.reentry {
            Reentry::Never => state.is_none(),
            Reentry::AfterExit { .. } => active.is_none(),
            Reentry::Concurrent => true,
        };
        if enters {
            for rule in &self.compiled.entry {
                for kind in &rule.on {
                    signals.suggest(kind, [&rule.where_, &rule.when]).starts = true;
                }
            }
        }

        signals.replace_internal_signals(self.simulation.audiences(), &self.compiled.entry);
        next.signals = signals.0;
        // A test cannot send a notice or a date signal.
        next.signals.retain(|s| !crate::customers::notice::is_internal(&s.kind));
        Ok(next)
    }

    fn suggest_for_transitions(
        &self,
        state: &Execution,
        signals: &mut SuggestedSignals,
        next: &mut NextSteps,
    ) {
        let now = self.simulation.clock().unwrap_or(self.start);
        let Some(customer) = self.simulation.customer(&state.customer) else {
            return;
        };

        let compiled = self.version_of(state);
        let explained = why(&compiled, state, customer, now);
        let transitions = compiled
            .by_name
            .get(&state.visit.stage)
            .and_then(|n| compiled.stages.get(*n))
            .map_or(&[][..], |s| &s.transitions);
        for (way, transition) in explained.ways.iter().zip(transitions) {
            if window_closed_at(&way.waits_for, now).is_some() {
                continue;
            }
            let conditions = [&transition.where_, &transition.when];
            for waiting in &way.waits_for {
                match waiting {
                    AwaitedTrigger::Signal { kind, where_, .. } => {
                        // An entry of `all` or `sequence` can have its own condition, which is part
                        // of `where_`.
                        let is_own = |filter: &&Option<Expression>| {
                            filter
                                .as_ref()
                                .zip(where_.as_ref())
                                .is_some_and(|(filter, text)| text.contains(&filter.source))
                        };
                        let own = transition.trigger.filters().iter().find(is_own);
                        let tests = own.map_or(conditions, |own| [own, &transition.where_]);
                        let signal = signals.suggest(kind, tests);
                        if !way.stays && !signal.to.contains(&way.to) {
                            signal.to.push(way.to.clone());
                        }
                    }
                    AwaitedTrigger::Absence { kind, .. } => {
                        // A signal that restarts `idle` need not make the transition's `when` true.
                        let when = transition.idle().map_or(&transition.when, |_| &None);
                        signals.suggest(kind, [&transition.where_, when]);
                    }
                    AwaitedTrigger::ByHand => next.by_hand.push(way.to.clone()),
                    AwaitedTrigger::Time { .. } | AwaitedTrigger::Condition => {}
                }
            }
            let to = (!way.stays).then_some(way.to.as_str());
            signals.suggest_for_facts(state, conditions, to);
        }

        for exit in &compiled.exit {
            for kind in &exit.on {
                signals.suggest(kind, [&exit.where_, &exit.when]).ends = true;
            }
            signals.suggest_for_facts(state, [&exit.where_, &exit.when], None);
        }
    }
}
