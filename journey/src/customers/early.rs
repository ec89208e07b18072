//! Facts that arrive before an execution starts. They are kept in the customer record, so that a
//! journey with `lookback` can use recent ones at entry.

use crate::customers::customer::{Customer, Run};
use crate::customers::plan::{Catalog, Instance, instance_of};
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::language::compiled::{CompiledJourney, FactPath};
use crate::limits;

/// A fact that may count for an execution that has not begun yet.
#[derive(Clone, Debug, PartialEq)]
pub struct EarlyFact {
    pub journey: String,
    /// The signal's instance; `None` if the fact applies to all instances, or the journey has none.
    pub instance: Option<String>,
    /// The number of the latest run of this journey and instance when the fact arrived, or 0. Only
    /// the next run can use the fact.
    pub after: u32,
    /// The fact's path, as [`FactPath`] writes it.
    pub path: String,
    pub value: Value,
    /// The event time of the signal that set it.
    pub occurred: Time,
}

/// Returns the customer's early facts after a signal, or `None` if they are unchanged. A fact is
/// kept if a live journey with `lookback` reads it and has no active run to receive it.
pub(crate) fn early_facts_after(
    catalog: &dyn Catalog,
    customer: &Customer,
    signal: &Signal,
    at: Time,
) -> Option<Vec<EarlyFact>> {
    let journeys = catalog.journeys_with_lookback();
    if journeys.is_empty() {
        return None;
    }

    let occurred = signal.occurred_at(at);
    let mut kept = customer.early.clone();
    for journey in journeys {
        let Some((_, compiled)) = catalog.version_for_entry(&journey, &customer.key) else {
            continue;
        };
        let mut facts = facts_of(signal, compiled.facts.paths.iter()).peekable();
        if compiled.lookback == Span(0) || facts.peek().is_none() {
            continue;
        }

        let instance = match instance_of(&compiled, customer, signal, at) {
            Instance::Known(instance) => instance,
            Instance::Unknown => None,
            Instance::Invalid(_) => continue,
        };
        let last = if applies_to_all_instances(&compiled, instance.as_deref()) {
            None
        } else {
            last_run(customer, &journey, instance.as_deref())
        };
        if last.is_some_and(Run::is_active) {
            continue;
        }

        for (path, value) in facts {
            if value.depth() > limits::MAX_VALUE_DEPTH || value.size() > limits::MAX_FACT_BYTES {
                continue;
            }
            let same =
                |e: &EarlyFact| e.journey == journey && e.instance == instance && e.path == path;
            if kept.iter().any(|e| same(e) && e.occurred > occurred) {
                continue;
            }

            kept.retain(|e| !same(e));
            kept.push(EarlyFact {
                journey: journey.clone(),
                instance: instance.clone(),
                after: last.map_or(0, |run| run.run),
                path,
                value: value.clone(),
                occurred,
            });
        }
    }

    if kept == customer.early {
        return None;
    }

    // Drop the facts that are older than the longest allowed `lookback`.
    kept.retain(|e| occurred.since(e.occurred) <= limits::MAX_LOOKBACK);
    let size = |kept: &[EarlyFact]| kept.iter().map(EarlyFact::size).sum::<usize>();
    while kept.len() > limits::MAX_EARLY_FACTS || size(&kept) > limits::MAX_EARLY_FACT_BYTES {
        let oldest = kept.iter().enumerate().min_by_key(|(n, e)| (e.occurred, *n));
        let Some((oldest, _)) = oldest else { break };
        kept.remove(oldest);
    }

    Some(kept)
}

/// The early facts that count for an execution which begins now, oldest first.
pub(crate) fn facts_within_lookback<'c>(
    compiled: &CompiledJourney,
    customer: &'c Customer,
    instance: Option<&str>,
    begins: Time,
) -> Vec<&'c EarlyFact> {
    if compiled.lookback == Span(0) {
        return Vec::new();
    }
    let last = last_run(customer, &compiled.name, instance).map_or(0, |run| run.run);
    let counts = |e: &&EarlyFact| {
        let any = applies_to_all_instances(compiled, e.instance.as_deref());
        e.journey == compiled.name
            && (any || (e.instance.as_deref() == instance && e.after == last))
            && begins.since(e.occurred) <= compiled.lookback
    };
    let mut counted: Vec<&EarlyFact> = customer.early.iter().filter(counts).collect();
    counted.sort_by_key(|e| e.occurred);
    counted
}

/// Whether a fact applies to all instances, because the journey has an instance key but the signal
/// did not supply it.
fn applies_to_all_instances(compiled: &CompiledJourney, instance: Option<&str>) -> bool {
    compiled.instance_key.is_some() && instance.is_none()
}

fn last_run<'c>(customer: &'c Customer, journey: &str, instance: Option<&str>) -> Option<&'c Run> {
    customer
        .runs
        .iter()
        .filter(|r| r.journey == journey && r.instance.as_deref() == instance)
        .max_by_key(|r| r.run)
}

impl EarlyFact {
    pub(crate) fn size(&self) -> usize {
        let instance = self.instance.as_ref().map_or(0, String::len);
        self.journey.len() + instance + self.path.len() + self.value.size()
    }
}

/// Extracts the wanted facts from a signal. For example, type `A.B.verb` with data `{x: {y: 1}}`
/// sets `A.B.x.y`.
pub(crate) fn facts_of<'s>(
    signal: &'s Signal,
    wanted: impl Iterator<Item = &'s FactPath>,
) -> impl Iterator<Item = (String, &'s Value)> {
    let mut wanted = wanted.peekable();
    let mut prefix: Vec<&str> = Vec::new();
    if wanted.peek().is_some() {
        prefix.extend(signal.kind.split('.'));
        prefix.pop();
    }
    let reserved = prefix.first().is_none_or(|first| limits::RESERVED_APPLICATIONS.contains(first));
    wanted.filter_map(move |path| {
        let rest = path.0.get(prefix.len()..)?;
        let (first, deeper) = rest.split_first()?;
        let mine = !reserved && prefix.iter().zip(&path.0).all(|(a, b)| a == b);
        let start = if mine {
            signal.data.get(first)?
        } else {
            return None;
        };
        let value = deeper.iter().try_fold(start, |value, segment| match value {
            Value::Map(map) => map.get(segment),
            _ => None,
        })?;
        Some((path.to_string(), value))
    })
}
