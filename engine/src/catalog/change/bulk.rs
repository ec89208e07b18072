//! Batches two kinds of proposal whose number grows with traffic: audit rows, and reservations
//! under the caps of entry rules. Each log entry costs a disk sync.

use super::{Catalog, ChangeError};
use crate::catalog::batcher::{Backlog, Batcher, SubmitError};
use sojourn_proto::stored::{EntryReservation, EntryReservations, catalog_change::Change};
use sojourn_proto::v1::AuditRow;
use std::sync::Arc;
use tokio::time::Instant;

/// Reservations and audit rows share one queue for the right to propose, so together they delay
/// another change by at most one batch.
const PROPOSAL_LANE: &str = "bulk";
/// The most reservations in one log entry or request.
pub const MAX_RESERVATIONS_PER_BATCH: usize = 2_000;
/// A log entry takes no further requests once it has this many audit rows.
const BATCH_AUDIT_ROWS: usize = 500;

#[derive(Default)]
pub(super) struct Queues {
    reservations: Batcher<EntryReservation, Result<bool, ChangeError>>,
    audit: Batcher<Vec<AuditRow>, Result<(), ChangeError>>,
}

impl From<SubmitError> for ChangeError {
    fn from(error: SubmitError) -> ChangeError {
        match error {
            SubmitError::Full => ChangeError::Busy,
            SubmitError::TimedOut => ChangeError::Unknown(error.to_string()),
        }
    }
}

impl Catalog {
    /// Reserves a place under an entry rule's `at_most`, and returns whether there was one. The
    /// state machine decides this when it applies the reservation.
    ///
    /// # Errors
    /// As for [`ChangeError`]. Repeating a reservation is safe.
    pub async fn reserve_entry(
        self: &Arc<Self>,
        reservation: EntryReservation,
        until: Instant,
    ) -> Result<bool, ChangeError> {
        let serve = |backlog| self.clone().propose_reservations(backlog);
        self.bulk.reservations.submit(reservation, until, serve).await?
    }

    async fn propose_reservations(
        self: Arc<Self>,
        mut backlog: Backlog<EntryReservation, Result<bool, ChangeError>>,
    ) {
        let known =
            |wanted: &EntryReservation| self.state().entry_caps.known_reservation_result(wanted);
        while backlog.has_more() {
            let turn = self.turns.take(PROPOSAL_LANE).await;
            let batch = backlog.take(MAX_RESERVATIONS_PER_BATCH, |_| Some(1));

            let reservations: Vec<_> = batch
                .iter()
                .filter(|w| known(&w.request).is_none())
                .map(|w| w.request.clone())
                .collect();
            let failure = if reservations.is_empty() {
                None
            } else {
                let change = Change::ReserveEntries(EntryReservations { reservations });
                self.commit(change, "", Vec::new(), turn).await.err()
            };

            // Read each result from the state. An applied reservation either holds a place or found
            // the cap full, so no result means that its proposal failed.
            for waiter in batch {
                let failed = || failure.clone().unwrap_or(ChangeError::Busy);
                let result = known(&waiter.request).ok_or_else(failed);
                waiter.respond(result);
            }
        }
    }

    /// Appends audit rows that belong to no change.
    ///
    /// # Errors
    /// As for [`ChangeError`].
    pub async fn append_audit(
        self: &Arc<Self>,
        rows: Vec<AuditRow>,
        until: Instant,
    ) -> Result<(), ChangeError> {
        self.await_confirmed_time(until).await?;
        let serve = |backlog| self.clone().propose_audit(backlog);
        self.bulk.audit.submit(rows, until, serve).await?
    }

    async fn propose_audit(
        self: Arc<Self>,
        mut backlog: Backlog<Vec<AuditRow>, Result<(), ChangeError>>,
    ) {
        while backlog.has_more() {
            let turn = self.turns.take(PROPOSAL_LANE).await;
            let batch = backlog.take(BATCH_AUDIT_ROWS, |rows| Some(rows.len()));
            if batch.is_empty() {
                continue;
            }
            let rows = batch.iter().flat_map(|w| w.request.clone()).collect();
            let result = self.commit(Change::AuditOnly(true), "", rows, turn).await;
            for waiter in batch {
                waiter.respond(result.clone().map(drop));
            }
        }
    }
}
