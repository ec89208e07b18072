//! Finds the live executions whose customers a history import has changed, and wakes them if asked to.

use crate::exit::{CliError, Exit};
use crate::{Output, show};
use futures_util::{StreamExt, TryStreamExt};
use sojourn_sdk::{Client, Identifier, Outcome, Receipt, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The number of customers that are woken at the same time.
const CONCURRENCY: usize = 64;

/// The live executions that have yet to react to the import.
#[derive(Default)]
pub(super) struct Unwoken {
    executions: BTreeSet<String>,
    /// Their customers, each with the source of a row, because a token may be restricted to that.
    customers: BTreeMap<Identifier, String>,
    woken: usize,
}

impl Unwoken {
    pub fn see(&mut self, receipt: &Receipt) {
        for execution in receipt.awaiting_wake() {
            self.executions.insert(execution.to_owned());
            let customer = receipt.customer.clone();
            self.customers
                .extend(customer.map(|key| (key, receipt.source.clone())));
        }
    }

    /// Wakes the executions unless there are more than `limit`, and tells the user.
    pub async fn finish(
        &mut self,
        client: &Client,
        limit: Option<usize>,
        output: &mut Output,
    ) -> Result<Exit, CliError> {
        let count = self.executions.len();
        let executions = match count {
            0 => return Ok(Exit::Done),
            1 => "1 live execution".to_owned(),
            _ => format!("{} live executions", show::count(count as u64)),
        };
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
                output.talk(format_args!("woke {executions}"));
            }
        }
        Ok(Exit::Done)
    }

    async fn wake(&mut self, client: &Client) -> Result<(), CliError> {
        let requests = self.customers.iter();
        let requests =
            requests.map(|(key, source)| Signal::wake_after_history(key).source(source.as_str()));
        let sent =
            futures_util::stream::iter(requests.collect::<Vec<_>>()).map(|request| async move {
                match client.send(request).await? {
                    Outcome::Done(_) => Ok(()),
                    Outcome::Refused(error) | Outcome::Unknown(error) => Err(error),
                }
            });
        sent.buffer_unordered(CONCURRENCY)
            .try_collect::<()>()
            .await?;
        self.woken = self.executions.len();
        Ok(())
    }

    pub fn json(&self) -> serde_json::Value {
        serde_json::json!({ "concerned": self.executions.len(), "woken": self.woken })
    }
}
