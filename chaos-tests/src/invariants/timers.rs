//! Timers are neither lost nor early. Unless it is cancelled, each timer fires exactly once, at or
//! after its due time. No timer fires after its visit has ended.

use super::timeline;
use anyhow::{Result, ensure};
use sojourn_client::wire::TimelineEntry;
use sojourn_client::wire::event::What;
use sojourn_client::{Client, Identifier};
use std::collections::BTreeMap;

/// A timer that fired. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FiredTimer {
    /// The timer's path in the journey definition, such as `stage/open/transition/1`.
    pub place: String,
    /// The visit number, or 0 for a timer of the whole execution.
    pub visit: u32,
    pub round: u32,
    pub due: i64,
    /// When it fired.
    pub at: i64,
}

/// Checks an execution's timers, and returns those that fired. Any that was due at least a second
/// before `now` (in microseconds) must have fired.
pub async fn timers_are_neither_lost_nor_early(
    client: &Client,
    customer: &Identifier,
    journey: &str,
    now: i64,
) -> Result<Vec<FiredTimer>> {
    let entries = timeline(client, customer, journey).await?;
    check_timers(customer, &entries, now)
}

/// Checks a timeline that has already been read.
pub fn check_timers(
    customer: &Identifier,
    entries: &[TimelineEntry],
    now: i64,
) -> Result<Vec<FiredTimer>> {
    let mut armed: BTreeMap<(u32, String, u32), i64> = BTreeMap::new();
    let mut fired: Vec<FiredTimer> = Vec::new();
    let mut visit = 1;
    let mut ended = false;
    for (_, at, what) in super::events(entries) {
        match what {
            What::TimerArmed(armed_now) => {
                if let Some(timer) = armed_now.timer {
                    armed.insert((timer.visit, timer.place, timer.round), timer.due);
                }
            }
            What::TimerFired(timer) => {
                let key = (timer.visit, timer.place.clone(), timer.round);
                let name = format!("{customer}: timer {key:?}");
                let Some(due) = armed.get(&key).copied() else {
                    anyhow::bail!("{name} fired and was never armed");
                };
                ensure!(at >= due, "{name} was due at {due} and fired at {at}: too early");
                ensure!(
                    !fired.iter().any(|f| (f.visit, f.place.clone(), f.round) == key),
                    "{name} fired twice"
                );
                ensure!(
                    !ended && (timer.visit == 0 || timer.visit == visit),
                    "{name} fired in visit {visit}, ended: {ended}"
                );
                fired.push(FiredTimer {
                    place: timer.place,
                    visit: timer.visit,
                    round: timer.round,
                    due,
                    at,
                });
            }
            What::Moved(moved) => {
                visit = moved.visit;
                // Leaving a stage cancels its timers.
                armed.retain(|(v, _, _), _| *v == 0 || *v == visit);
            }
            What::Ended(_) => ended = true,
            _ => {}
        }
    }

    if !ended {
        for (key, due) in &armed {
            let done = fired.iter().any(|f| (f.visit, f.place.clone(), f.round) == *key);
            // If a repeating timer has been rearmed, only its latest round can still be
            // outstanding.
            let newer = armed.keys().any(|(v, p, r)| (v, p) == (&key.0, &key.1) && *r > key.2);
            ensure!(
                done || newer || *due + 1_000_000 > now,
                "{customer}: timer {key:?} was due at {due} and has not fired at {now}"
            );
        }
    }
    Ok(fired)
}
