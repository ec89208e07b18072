//! Fetches the data that a turn needs: the customer's earlier signals, places under entry caps, and
//! settled executions.

use super::AwakeCustomer;
use crate::catalog::View;
use crate::request::Reply;
use crate::shard::read;
use sojourn_journey::customers::turn::{Fetched, Input, Need, Reservation};
use sojourn_journey::limits;
use sojourn_proto::stored;
use xxhash_rust::xxh3::xxh3_64;

impl AwakeCustomer {
    pub(super) async fn fetch(
        &mut self,
        need: Need,
        input: Input<'_>,
        view: &View,
        fetched: &mut Fetched,
    ) -> Result<(), Reply> {
        let workspace = view.workspace_or_empty(&self.me.workspace);
        if !matches!(need, Need::Place(_)) {
            self.await_decision(self.last()).await;
        }
        match need {
            Need::Fill => {
                // An action's result cannot wait for other shards, because rejecting it would
                // repeat the action.
                let can_wait = !matches!(input, Input::ActionResult { .. });
                fetched.fill = Some(self.fill(&workspace.audiences, can_wait).await?);
            }
            Need::Activity => {
                let activity = self.summary(&workspace.watchers).await?;
                self.recalled = Some((view.position, activity));
            }
            Need::Times(times) => fetched.times = Some(self.times(times).await?),
            Need::Place(wanted) => {
                let is_granted = self.reserve(&wanted).await?;
                fetched.places.push((*wanted, is_granted));
            }
            Need::Ended(key) => {
                let record = self.record();
                let found = self.read(move |shard, hash| {
                    let wanted = read::Wanted {
                        journey: &key.journey,
                        instance: key.instance.as_deref(),
                        run: key.run,
                    };
                    read::execution(shard, &record, hash, &wanted)
                });
                fetched.ended = Some(found.await?.filter(|e| e.is_ended()));
            }
        }
        Ok(())
    }

    /// Reserves a place under an entry cap, and returns whether one was free. If the catalog does
    /// not respond, the input is rejected for a retry: admitting the customer could exceed the cap,
    /// and a refusal could not be undone.
    async fn reserve(&self, wanted: &Reservation) -> Result<bool, Reply> {
        let journey = &wanted.journey;
        let total = wanted.total.as_ref();
        let reservation = stored::EntryReservation {
            workspace: self.me.workspace.to_string(),
            journey: journey.clone(),
            counter: wanted.cap.counter.clone(),
            at_most: wanted.cap.at_most,
            ticket: xxh3_64(wanted.execution.to_string().as_bytes()),
            daily: wanted.day.map(|at| stored::DailyReservation {
                expires: at.plus(limits::DAILY_PLACES_KEPT).0,
                total_counter: total.map(|cap| cap.counter.clone()).unwrap_or_default(),
                total: total.map_or(0, |cap| cap.at_most),
            }),
        };
        self.context.remote.reserve_entry(reservation).await.map_err(|why| {
            let message = format!(
                "cannot reserve a place under an entry cap of journey {journey}: {why}; send the signal again"
            );
            Reply::unavailable("entry_cap_unavailable", message, 200)
        })
    }
}
