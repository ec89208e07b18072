//! Lets the rules see a late signal's own values, although newer ones have replaced them. A stage
//! that waits for the status `approved` would otherwise miss it whenever `shipped` arrives first.
//!
//! This applies only if the signal behind the newer value is about to be offered, so that the
//! execution still ends up following that value.

use super::DecisionBuilder;
use super::facts::convert_to_kind;
use crate::customers::early::facts_of;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::execution::Execution;

/// Replacements for some of an execution's facts and variables.
#[derive(Clone, Default)]
struct ValueOverlay {
    facts: Vec<(String, Value)>,
    variables: Vec<(String, Value)>,
}

impl ValueOverlay {
    /// Exchanges these values with the execution's. No event records this, so it must be undone.
    fn swap_with(&mut self, state: &mut Execution) {
        for (path, value) in &mut self.facts {
            if let Some(fact) = state.facts.get_mut(path) {
                std::mem::swap(&mut fact.value, value);
            }
        }
        for (name, value) in &mut self.variables {
            if let Some(known) = state.vars.get_mut(name) {
                std::mem::swap(known, value);
            }
        }
    }
}

impl DecisionBuilder<'_> {
    /// Runs `rules` with the values that the signal would have set if it had arrived in order.
    pub(super) fn with_superseded_values_of<T>(
        &mut self,
        signal: &Signal,
        rules: impl FnOnce(&mut Self) -> T,
    ) -> T {
        // A repeated signal changes no value, but the conditions may not have seen its values yet.
        self.has_untested_values |= self.order_context.is_repeat
            && self.state.facts.values().any(|fact| fact.occurred == self.occurred);
        if self.order_context.offered_times.is_empty()
            || self.replay.is_some()
            || self.quiet_end.is_some()
        {
            return rules(self);
        }

        let mut overlay = ValueOverlay::default();
        self.add_superseded_facts_to_overlay(signal, &mut overlay);
        self.overlay_variables(signal, &mut overlay);
        if (overlay.facts.is_empty() && overlay.variables.is_empty())
            || self.would_mix_old_and_new_values(&overlay)
        {
            return rules(self);
        }

        self.has_untested_values = true;
        overlay.swap_with(&mut self.state);
        let result = rules(self);
        if let Some(snapshot) = &mut self.quiet_end {
            overlay.clone().swap_with(&mut snapshot.state);
        }
        overlay.swap_with(&mut self.state);
        result
    }

    /// Whether a condition would see an overlaid value together with a newer one, a combination
    /// that may never have existed.
    fn would_mix_old_and_new_values(&self, overlay: &ValueOverlay) -> bool {
        self.compiled.conditions().any(|condition| {
            let mut reads_overlaid = false;
            let mut reads_newer = false;
            let mut read = |name: &str, overlaid: &[(String, Value)], since: Option<Time>| {
                let is_overlaid = overlaid.iter().any(|(other, _)| other == name);
                reads_overlaid |= is_overlaid;
                reads_newer |= !is_overlaid && since > Some(self.occurred);
            };

            for path in condition.mentioned_facts().iter().map(ToString::to_string) {
                read(&path, &overlay.facts, self.state.facts.get(&path).map(|fact| fact.occurred));
            }
            for path in condition.builtins() {
                if let [root, name, ..] = path.0.as_slice()
                    && root == "vars"
                {
                    read(name, &overlay.variables, self.state.variable_event_time(name));
                }
            }
            reads_overlaid && reads_newer
        })
    }

    fn add_superseded_facts_to_overlay(&self, signal: &Signal, overlay: &mut ValueOverlay) {
        for (path, value) in facts_of(signal, self.compiled.facts.paths.iter()) {
            let known = self.state.facts.get(&path);
            if known.is_some_and(|known| self.order_context.offered_times.contains(&known.occurred))
            {
                overlay.facts.push((path, value.clone()));
            }
        }
    }

    fn overlay_variables(&self, signal: &Signal, overlay: &mut ValueOverlay) {
        let base = &self.compiled.base;
        for variable in &self.compiled.variables {
            let since = self.state.variable_event_time(&variable.name);
            if since.is_some_and(|since| self.order_context.offered_times.contains(&since))
                && variable.is_set_by_signal()
                && variable.accepts(Some(signal))
                && let Some(from) = &variable.from
                && !from.reads_builtin("vars")
                && !from.reads_builtin("customer")
                && let Ok(value) = from.eval(base, &self.scope(Some(signal)))
                && let Ok(value) = convert_to_kind(variable.kind, value, base, &self.state)
            {
                overlay.variables.push((variable.name.clone(), value));
            }
        }
    }
}
