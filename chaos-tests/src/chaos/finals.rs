//! Reads the final state through several clients, once all effects have settled or the timeout has
//! passed.

use crate::history::{FinalState, History};
use crate::hook::Hook;
use crate::invariants::{events, records};
use anyhow::Result;
use futures::{StreamExt, TryStreamExt, stream};
use sojourn_client::Client;
use sojourn_client::wire::TimelineEntry;
use sojourn_client::wire::event::What;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// How many customers are read at once.
const CONCURRENCY: usize = 8;
/// The pause before rereading customers with pending actions or timers.
const REREAD_DELAY: Duration = Duration::from_secs(1);

/// Reads every customer's timeline. Those with pending actions or timers are reread until they
/// settle or `patience` runs out.
pub async fn read(
    clients: &[Client],
    history: &History,
    hook: &Hook,
    ahead: Duration,
    patience: Duration,
) -> Result<FinalState> {
    let deadline = Instant::now() + patience;
    let mut finals = FinalState { ahead: crate::faults::micros(ahead), ..FinalState::default() };
    let mut open: Vec<usize> = (0..history.customers.len()).collect();

    loop {
        let read = stream::iter(open.clone()).map(|customer| async move {
            let client = &clients[customer % clients.len().max(1)];
            let entries = records(client, &history.name(customer)).await?;
            anyhow::Ok((customer, entries))
        });
        let read: Vec<_> = read.buffer_unordered(CONCURRENCY).try_collect().await?;
        finals.timelines.extend(read);
        open.retain(|customer| {
            let executions = finals.executions(*customer);
            executions.values().any(|entries| has_pending_effects(entries))
        });
        if open.is_empty() || Instant::now() >= deadline {
            break;
        }
        tokio::time::sleep(REREAD_DELAY).await;
    }

    finals.got = hook.received();
    finals.read_at = jiff::Timestamp::now().as_microsecond();
    Ok(finals)
}

/// Whether an execution has a pending action or timer.
fn has_pending_effects(entries: &[TimelineEntry]) -> bool {
    let mut owed = BTreeSet::new();
    let mut armed: BTreeMap<(u32, String, u32), ()> = BTreeMap::new();
    for (number, _, what) in events(entries) {
        match what {
            What::Action(_) => {
                owed.insert(number);
            }
            What::Settled(settled) => {
                owed.remove(&settled.action);
            }
            What::TimerArmed(timer) => {
                let timer = timer.timer.unwrap_or_default();
                armed.insert((timer.visit, timer.place, timer.round), ());
            }
            What::TimerFired(timer) => {
                armed.remove(&(timer.visit, timer.place, timer.round));
            }
            What::Moved(moved) => {
                armed.retain(|(visit, _, _), ()| *visit == 0 || *visit == moved.visit)
            }
            What::Ended(_) => armed.clear(),
            _ => {}
        }
    }
    !owed.is_empty() || !armed.is_empty()
}
