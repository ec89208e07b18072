//! Finds the live executions whose customers a history import has changed, and wakes them if asked
//! to.

use crate::exit::{CliError, Exit};
use crate::{Output, show};
use futures_util::{StreamExt, TryStreamExt};
use sojourn_journey::data::reason::{NoteCode, ReasonCode as _};
use sojourn_sdk::{Client, Identifier, Outcome, Receipt, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The number of customers that are woken at the same time.
const MAX_CONCURRENT_WAKES: usize = 64;

/// The live executions that have yet to react to the import.
#[derive(Default)]
pub(super) struct ExecutionsToWake {
    executions: BTreeSet<String>,
    /// The customers to wake, each with the source of one of their rows, because the token may be
    /// restricted to that source.
    customers: BTreeMap<Identifier, String>,
    woken: usize,
}

impl ExecutionsToWake {
    pub fn add_from_receipt(&mut self, receipt: &Receipt) {
        for execution in receipt.awaiting_wake() {
            self.executions.insert(execution.to_owned());
            let customer = receipt.customer.clone();
            self.customers.extend(customer.map(|key| (key, receipt.source.clone())));
        }
    }

    /// Wakes the executions unless there are more than `limit`, and tells the user.
    pub async fn wake_unless_over_limit(
        &mut self,
        client: &Client,
        limit: Option<usize>,
        output: &mut Output,
    ) -> Result<Exit, CliError> {
        let count = self.executions.len();
        if count == 0 {
            return Ok(Exit::Done);
        }

        let executions = live_executions_text(count);
        match limit {
            None => output.talk(format_args!(
                "{executions} will see the imported values at the next live signal or timer; to react now, with actions, \
                 run the import again with --wake-at-most {count}"
            )),
            Some(limit) if count > limit => {
                output.talk(format_args!(
                    "error: the rows were imported, but nothing was woken: they concern {executions}, and --wake-at-most \
                     is {limit}"
                ));
                return Ok(Exit::No);
            }
            Some(_) => {
                self.wake(client).await?;
                match self.woken {
                    woken if woken >= count => output.talk(format_args!("woke {}", live_executions_text(woken))),
                    woken => output.talk(format_args!(
                        "woke {} of {executions}; the rest are on hold or have already reacted",
                        show::count(woken as u64)
                    )),
                }
            }
        }
        Ok(Exit::Done)
    }

    async fn wake(&mut self, client: &Client) -> Result<(), CliError> {
        let requests = self
            .customers
            .iter()
            .map(|(key, source)| Signal::wake_after_history(key).source(source.as_str()));
        let sent =
            futures_util::stream::iter(requests.collect::<Vec<_>>()).map(|request| async move {
                match client.send(request).await? {
                    Outcome::Done(receipt) => Ok(woken_count(&receipt).unwrap_or(0)),
                    Outcome::Refused(error) | Outcome::Unknown(error) => Err(error),
                }
            });
        let counts: Vec<usize> = sent.buffer_unordered(MAX_CONCURRENT_WAKES).try_collect().await?;
        self.woken = counts.into_iter().sum();
        Ok(())
    }

    pub fn json(&self) -> serde_json::Value {
        serde_json::json!({ "concerned": self.executions.len(), "woken": self.woken })
    }
}

fn live_executions_text(count: usize) -> String {
    match count {
        1 => "1 live execution".to_owned(),
        _ => format!("{} live executions", show::count(count as u64)),
    }
}

fn woken_count(receipt: &Receipt) -> Option<usize> {
    receipt.notes.iter().find_map(|note| match NoteCode::from_released_text(note)? {
        NoteCode::Woken(count) => usize::try_from(count).ok(),
        _ => None,
    })
}
