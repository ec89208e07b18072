//! Applied at most once: no signal, timer or command occurs twice in a customer's timeline, and
//! each execution's events are numbered consecutively.

use super::records;
use anyhow::{Result, ensure};
use sojourn_client::wire::TimelineEntry;
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::{Client, Identifier};
use std::collections::{BTreeMap, HashSet};

/// Reads and checks the timelines of these customers.
pub async fn applied_at_most_once(client: &Client, customers: &[Identifier]) -> Result<()> {
    for customer in customers {
        check_applied_once(customer, &records(client, customer).await?)?;
    }
    Ok(())
}

/// Checks a timeline that has already been read.
pub fn check_applied_once(customer: &Identifier, entries: &[TimelineEntry]) -> Result<()> {
    let mut causes = HashSet::new();
    let mut numbers: BTreeMap<String, u64> = BTreeMap::new();
    for entry in entries {
        let execution = entry.parts.first().map(|p| p.execution.clone());
        let cause = match entry.cause.as_ref().and_then(|c| c.cause.as_ref()) {
            Some(Cause::Signal(s)) => Some(format!("signal {} from {}", s.id, s.source)),
            Some(Cause::Timer(t)) => Some(format!(
                "timer {} of visit {} round {} in {execution:?}",
                t.place, t.visit, t.round
            )),
            Some(Cause::Command(c)) => Some(format!("command {c}")),
            Some(Cause::Action(_) | Cause::Other(_)) | None => None,
        };
        if let Some(cause) = cause {
            ensure!(causes.insert(cause.clone()), "{customer}: {cause} was applied twice");
        }

        for part in &entry.parts {
            for event in &part.events {
                // An event without an execution records a refused entry, and is not part of any
                // sequence.
                if part.execution.is_empty() {
                    continue;
                }
                let last = numbers.insert(part.execution.clone(), event.number);
                ensure!(
                    last.map_or(event.number <= 1, |last| event.number == last + 1),
                    "{customer}: event {} of {} follows event {last:?}",
                    event.number,
                    part.execution
                );
            }
        }
    }
    Ok(())
}
