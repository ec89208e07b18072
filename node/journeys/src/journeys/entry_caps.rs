//! Reserves places under entry rules' caps, at the catalog's owner. A node has one batch in flight,
//! and the next one carries the reservations that have arrived meanwhile.

use prost::Message;
use sojourn_engine::catalog::batcher::{Backlog, Batcher, Waiter};
use sojourn_engine::catalog::change::MAX_RESERVATIONS_PER_BATCH;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::cluster::{ReserveEntriesRequest, WantedEntry};
use sojourn_proto::stored::EntryReservation;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a signal waits for its reservation, during which the customer's other inputs wait too.
const RESERVATION_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between attempts, for example while the catalog elects an owner.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Whether a reservation has a place, or why that is unknown.
type ReservationResult = Result<bool, String>;

/// This node's reservations on their way to the catalog's owner.
#[derive(Default)]
pub struct Reservations(Batcher<EntryReservation, ReservationResult>);

impl Reservations {
    /// Returns whether the reservation has a place. Repeating it is safe, because its ticket takes
    /// at most one.
    pub async fn reserve(
        &self,
        api: &Arc<ApiContext>,
        wanted: EntryReservation,
    ) -> ReservationResult {
        let until = Instant::now() + RESERVATION_TIMEOUT;
        loop {
            let known = api.catalog.state().entry_caps.known_reservation_result(&wanted);
            if let Some(granted) = known {
                return Ok(granted);
            }
            let outcome = if api.membership.owns_catalog() {
                api.catalog
                    .reserve_entry(wanted.clone(), until)
                    .await
                    .map_err(|error| error.to_string())
            } else {
                let serve = |backlog| forward_reservations(api.clone(), backlog);
                let forwarded = self.0.submit(wanted.clone(), until, serve).await;
                forwarded.unwrap_or_else(|error| Err(error.to_string()))
            };
            if outcome.is_ok() || Instant::now() + RETRY_DELAY >= until {
                return outcome;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

async fn forward_reservations(
    api: Arc<ApiContext>,
    mut backlog: Backlog<EntryReservation, ReservationResult>,
) {
    while backlog.has_more() {
        let mut batch = Vec::new();
        for waiter in backlog.take(MAX_RESERVATIONS_PER_BATCH, |_| Some(1)) {
            match api.catalog.state().entry_caps.known_reservation_result(&waiter.request) {
                Some(granted) => waiter.respond(Ok(granted)),
                None => batch.push(waiter),
            }
        }
        let Some(until) = batch.iter().map(|waiter| waiter.until).max() else {
            continue;
        };

        // A request to an owner that has gone silent must not hold up the queue once another node
        // takes over.
        let owner = api.membership.catalog_owner();
        let given_up = async {
            while Instant::now() < until && api.membership.catalog_owner() == owner {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        };
        let response = tokio::select! {
            outcomes = ask_owner(&api, &batch) => outcomes,
            () = given_up => Err("the catalog's owner did not respond in time".to_owned()),
        };
        let outcomes = response.unwrap_or_else(|why| vec![Err(why); batch.len()]);

        for (waiter, outcome) in batch.into_iter().zip(outcomes) {
            waiter.respond(outcome);
        }
    }
}

async fn ask_owner(
    api: &ApiContext,
    batch: &[Waiter<EntryReservation, ReservationResult>],
) -> Result<Vec<ReservationResult>, String> {
    let membership = &api.membership;
    let owner = membership.catalog_owner().ok_or("the catalog has no owner")?;
    let channel = membership.transport.channel(owner);
    let mut peer = NodesClient::new(channel.map_err(|error| error.to_string())?);

    let now = Instant::now();
    let wanted = Vec::from_iter(batch.iter().map(|waiter| WantedEntry {
        reservation: waiter.request.encode_to_vec().into(),
        within_ms: waiter.until.saturating_duration_since(now).as_millis() as u32,
    }));
    let outcomes = peer
        .reserve_entries(ReserveEntriesRequest { wanted })
        .await
        .map_err(|status| status.message().to_owned())?
        .into_inner()
        .results
        .into_iter()
        .map(|result| if result.error.is_empty() { Ok(result.granted) } else { Err(result.error) });
    Ok(outcomes.collect())
}
