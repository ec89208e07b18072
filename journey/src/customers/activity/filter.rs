//! Decides whether a signal counts as activity for an `idle` trigger. It applies the trigger's
//! `where` and the journey's instance key without an execution, so that the result can be kept in
//! the customer record.

use super::{Activity, MAX_FILTERED_TIMES};
use crate::customers::customer::Customer;
use crate::customers::plan::{Instance, instance_of};
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::language::compiled::{CompiledJourney, Transition};
use crate::language::expr::{EvalFailure, Expression, Scope};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// An `idle` trigger's `where` and its journey's instance key, each included only if it reads
/// nothing but the signal.
pub(super) struct IdleFilter<'a> {
    compiled: &'a CompiledJourney,
    pub kinds: &'a [String],
    condition: Option<&'a Expression>,
    instance_key: Option<&'a Expression>,
}

impl<'a> IdleFilter<'a> {
    /// Returns `None` unless the transition is `idle`, and its `where` or the instance key reads
    /// only the signal.
    pub fn for_transition(
        compiled: &'a CompiledJourney,
        way: &'a Transition,
    ) -> Option<IdleFilter<'a>> {
        let filter = IdleFilter {
            compiled,
            kinds: way.idle()?.0,
            condition: way.where_.as_ref().filter(|e| reads_only_signal(e)),
            instance_key: compiled.instance_key.as_ref().filter(|e| reads_only_signal(e)),
        };
        filter.condition.or(filter.instance_key).map(|_| filter)
    }

    /// Identifies the filter across stages and versions. Records store this hash, so its input must
    /// never change.
    pub fn key(&self) -> u64 {
        let mut parts = Vec::from_iter(self.kinds.iter().map(String::as_str));
        parts.sort_unstable();
        parts.extend([self.condition, self.instance_key].map(|e| e.map_or("", |e| &e.source)));
        parts.push(self.compiled.base.zone.iana_name().unwrap_or_default());
        parts.push(&self.compiled.name);
        xxh3_64(parts.join("\0").as_bytes())
    }

    /// The key under which [`Activity::filtered`] records a signal, or `None` if the filter rejects
    /// it. A signal that names no instance is recorded under the filter's own `key`, and counts for
    /// every instance.
    pub fn entry_key(&self, key: u64, signal: &Signal, time: Time) -> Option<u64> {
        let nobody = Customer::new(Identifier { name: String::new(), value: String::new() });
        let scope = Scope { signal: Some(signal), customer: &nobody, execution: None, now: time };
        // If the condition cannot be evaluated, the signal counts as activity, because the customer
        // may well have been active.
        let holds = self.condition.map(|c| c.holds(&self.compiled.base, &scope));
        if matches!(holds, Some(Ok(false) | Err(EvalFailure::Unknown(_)))) {
            return None;
        }
        match self.instance_key.map(|_| instance_of(self.compiled, &nobody, signal, time)) {
            Some(Instance::Known(instance)) => Some(instance_entry_key(key, instance.as_deref())),
            Some(Instance::Invalid(_)) => None,
            Some(Instance::Unknown) | None => Some(key),
        }
    }
}

pub(super) fn instance_entry_key(filter: u64, instance: Option<&str>) -> u64 {
    xxh3_64_with_seed(instance.unwrap_or_default().as_bytes(), filter)
}

fn reads_only_signal(expression: &Expression) -> bool {
    let mut roots = expression.builtins().iter().filter_map(|path| path.0.first());
    roots.all(|root| root == "signal")
        && expression.mentioned_facts().is_empty()
        && !expression.reads_builtin("customer")
}

/// The time of the customer's latest activity for an `idle` trigger. `certain` and `possible` can
/// differ when the [`Activity`] summary cannot tell whether a signal passed the trigger's `where`
/// and matched the instance.
#[derive(Clone, Copy)]
pub(crate) struct LastActive {
    /// The latest signal that is known to count.
    pub certain: Option<Time>,
    /// The latest signal that may count.
    pub possible: Option<Time>,
}

impl Activity {
    /// When the customer was last active, for one `idle` transition and instance.
    pub(crate) fn last_active(
        &self,
        compiled: &CompiledJourney,
        way: &Transition,
        instance: Option<&str>,
    ) -> LastActive {
        let latest = way
            .idle()
            .into_iter()
            .flat_map(|(kinds, _)| kinds)
            .filter_map(|kind| Some(self.signals.get(kind)?.last))
            .max();

        let mut tests = way.where_.iter().chain(&compiled.instance_key);
        let Some(filter) = IdleFilter::for_transition(compiled, way).filter(|_| self.watchers != 0)
        else {
            return LastActive {
                certain: latest.filter(|_| tests.next().is_none()),
                possible: latest,
            };
        };

        let key = filter.key();
        let matched = self
            .filtered
            .get(&instance_entry_key(key, instance))
            .copied()
            .max(self.filtered.get(&key).copied());
        // A full `filtered` map evicts its oldest entry. This trigger's entry may have been
        // evicted, in which case its time was no later than the oldest that remains.
        let dropped = self
            .filtered
            .values()
            .copied()
            .min()
            .filter(|_| self.filtered.len() >= MAX_FILTERED_TIMES);

        LastActive {
            certain: matched.filter(|_| tests.all(reads_only_signal)),
            possible: matched.max(dropped.min(latest)),
        }
    }
}
