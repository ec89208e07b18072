//! The data that a turn reads, and its requests for the data that is slow to fetch.

use super::future_consent::NodeClock;
use super::{Changes, ExecutionKey, TurnInput, TurnOutcome};
use crate::customers::activity::{ActiveTimes, ActiveTimesCollector, Activity};
use crate::customers::audience::{Memberships, TallyBackfill};
use crate::customers::customer::Customer;
use crate::customers::plan::{Catalog, PlanPart};
use crate::data::identifier::ExecutionId;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::executions::decide::Moment;
use crate::executions::execution::Execution;
use crate::language::compiled::EntryCap;
use std::sync::Arc;

/// Everything that a turn depends on, apart from its input.
pub struct TurnContext<'a> {
    pub workspace: &'a str,
    /// The workspace's definitions.
    pub catalog: &'a dyn Catalog,
    pub key: &'a Identifier,
    /// The customer's stored record, if there is one.
    pub record: Option<RecordBeforeTurn<'a>>,
    /// The time and the feature level.
    pub moment: Moment,
    /// The node's clock; `None` if `moment` cannot be wrong, as in a simulation.
    pub clock: Option<&'a dyn NodeClock>,
    /// Whether the background sweep has applied the current audience definitions to every record in
    /// the shard.
    pub is_swept: &'a dyn Fn() -> bool,
    /// The answer to [`MissingData::Activity`]. The caller may keep it until the definitions
    /// change.
    pub activity: Option<&'a Activity>,
    /// The data fetched for every other [`MissingData`].
    pub fetched: &'a FetchedData,
}

/// A customer's state before a turn.
#[derive(Clone, Copy)]
pub struct RecordBeforeTurn<'a> {
    pub customer: &'a Arc<Customer>,
    /// The executions that [are unsettled](Execution::is_unsettled).
    pub executions: &'a [Arc<Execution>],
    /// When the customer's previous input was processed.
    pub last_at: Time,
    /// Whether the record is only the placeholder left by an erasure.
    pub is_vacant: bool,
}

/// Data that the caller must add to the [`TurnContext`] before it prepares the turn again.
#[derive(Debug)]
pub enum MissingData {
    /// The customer's earlier signals, for audiences that have changed since the record was last
    /// evaluated.
    Fill,
    /// A [summary](crate::customers::activity::ActivityRebuilder) of the customer's earlier
    /// signals, because journeys now watch other types or filters.
    Activity,
    /// The times of the signals that may have restarted an imported execution's `idle` timer.
    Times(ActiveTimesCollector),
    /// A reservation under an entry rule's `at_most` or `per_day` cap.
    Place(Box<Reservation>),
    /// The final state of an ended execution that is no longer in [`RecordBeforeTurn::executions`].
    Ended(ExecutionKey),
}

/// A request to count one entry against an entry cap. Repeating the request must not count it
/// twice.
#[derive(Debug)]
pub struct Reservation {
    /// The execution that would start.
    pub execution: ExecutionId,
    pub journey: String,
    pub cap: EntryCap,
    /// The time of the entry, if the cap is a `per_day`.
    pub day: Option<Time>,
    /// The rule's `at_most` cap. Once that is full the entry will be refused anyway, so a `per_day`
    /// request is granted without being counted.
    pub total: Option<EntryCap>,
}

/// The data that has been fetched for one turn.
#[derive(Default)]
pub struct FetchedData {
    /// The answer to [`MissingData::Fill`].
    pub fill: Option<TallyBackfill>,
    /// The answer to [`MissingData::Times`].
    pub times: Option<ActiveTimes>,
    /// Each [`MissingData::Place`], and whether it was granted.
    pub places: Vec<(Reservation, bool)>,
    /// The answer to [`MissingData::Ended`], which may be that there is no such execution.
    pub ended: Option<Option<Arc<Execution>>>,
}

impl FetchedData {
    fn is_granted(&self, journey: &str, cap: &EntryCap) -> Option<bool> {
        let found =
            self.places.iter().find(|(r, _)| r.journey == journey && r.cap.counter == cap.counter);
        found.map(|(_, is_granted)| *is_granted)
    }

    pub(super) fn is_full(&self, journey: &str, cap: &EntryCap) -> bool {
        self.is_granted(journey, cap) == Some(false)
    }
}

impl TurnContext<'_> {
    /// The record, unless it has been erased.
    pub(super) fn unerased_record(&self) -> Option<RecordBeforeTurn<'_>> {
        self.record.filter(|record| !record.is_vacant)
    }

    /// The customer record with its audience memberships brought up to date. The update is saved
    /// only if the turn produces [`Changes`].
    pub(super) fn catch_up_memberships(
        &self,
        input: TurnInput<'_>,
    ) -> Result<Option<Arc<Customer>>, MissingData> {
        let Some(record) = self.record else {
            return Ok(None);
        };
        let audiences = self.catalog.audiences();
        let mut customer = record.customer.clone();
        if record.is_vacant {
            audiences.initialize_record(Arc::make_mut(&mut customer));
        }
        if record.is_vacant || matches!(input, TurnInput::EndHistory | TurnInput::Wake) {
            return Ok(Some(customer));
        }

        audiences.reclassify_pre_upgrade_leaves(
            self.catalog,
            record,
            &mut customer,
            self.moment.at,
        );
        audiences.reconstruct_pre_upgrade_joins(&mut customer);
        let leaves = audiences.reconstruct_pre_upgrade_leaves(
            self.catalog,
            record,
            self.fetched.fill.as_ref(),
        )?;
        if leaves.is_some() || self.has_stale_memberships(record, input) {
            let fill = if audiences.is_empty() || audiences.is_current(&customer) {
                TallyBackfill::default()
            } else {
                self.fetched.fill.clone().ok_or(MissingData::Fill)?
            };
            audiences.catch_up(Arc::make_mut(&mut customer), fill, self.moment.at);
        }
        if let Some(leaves) = leaves {
            audiences.add_reconstructed_leaves(Arc::make_mut(&mut customer), leaves);
        }
        Ok(Some(customer))
    }

    fn has_stale_memberships(&self, record: RecordBeforeTurn<'_>, input: TurnInput<'_>) -> bool {
        let audiences = self.catalog.audiences();
        let memberships = &record.customer.audiences;
        if audiences.is_empty() {
            return !memberships.is_empty();
        }

        // When audience definitions change, a background sweep rewrites only the records whose
        // memberships change. After the sweep, a record with an old fingerprint is therefore still
        // correct, and needs updating only for an input that could affect its memberships.
        let concerns = |signal: &Signal| {
            let known_since = memberships.record().known_since.unwrap_or(record.last_at);
            audiences.may_be_affected_by(signal)
                || signal.time.is_some_and(|time| time < known_since)
        };
        let needs_stamp = || match input {
            TurnInput::Audiences | TurnInput::CatchUp { force: true } => true,
            TurnInput::Signal(delivery) if concerns(delivery.signal) => true,
            _ => !(self.is_swept)(),
        };
        memberships.due().is_some_and(|due| due <= self.moment.at)
            || (!audiences.is_current(record.customer) && needs_stamp())
            || audiences.has_stale_subscriptions(record.customer)
    }

    /// The stored memberships, if the turn's own come from partial history and must not replace
    /// them. The audience sweep recomputes them later.
    pub(super) fn memberships_to_restore(&self, input: TurnInput<'_>) -> Option<Memberships> {
        let is_partial = input.accepts_partial_history() && self.fetched.fill.as_ref()?.is_partial;
        self.record.filter(|_| is_partial).map(|record| record.customer.audiences.clone())
    }

    /// Saves the customer if their memberships differ from the stored ones. Used for turns that
    /// change nothing else.
    pub(super) fn store_memberships(&self, customer: Arc<Customer>) -> TurnOutcome {
        match self.unerased_record() {
            Some(before) if before.customer.audiences != customer.audiences => {
                TurnOutcome::Changed(Changes::new(customer, self.moment))
            }
            _ => TurnOutcome::Unchanged,
        }
    }

    /// Backfills the customer's activity with the signals that arrived before any journey watched
    /// them. Returns the additions.
    pub(super) fn backfill_activity(
        &self,
        customer: &mut Arc<Customer>,
    ) -> Result<Activity, MissingData> {
        let watchers = self.catalog.watchers();
        if watchers.is_current(&customer.activity) {
            return Ok(Activity::default());
        }

        let fingerprint = watchers.fingerprint();
        let missing = match self.activity.filter(|found| found.watchers == fingerprint) {
            _ if self.unerased_record().is_none() => {
                Activity { watchers: fingerprint, ..Activity::default() }
            }
            Some(found) => found.clone().without_known_times(&customer.activity),
            None => return Err(MissingData::Activity),
        };
        if !missing.is_empty() {
            Arc::make_mut(customer).activity.merge(&missing);
        }
        Ok(missing)
    }

    /// Requests the entry-cap reservations that the planned entries still lack. `per_day` is
    /// reserved first, because an `at_most` reservation would be wasted permanently if the daily
    /// cap then refused the entry. If a cap is full, the turn is planned again and may use another
    /// entry rule.
    pub(super) fn require_reservations(
        &self,
        planned: &[PlanPart],
        at: Time,
    ) -> Result<(), MissingData> {
        for part in planned {
            let PlanPart::Enter { journey, instance, run, cap: total, daily, .. } = part else {
                continue;
            };
            for (cap, day) in [(daily, Some(at)), (total, None)] {
                if let Some(cap) = cap
                    && self.fetched.is_granted(journey, cap).is_none()
                {
                    let workspace = self.workspace;
                    let instance = instance.as_deref();
                    return Err(MissingData::Place(Box::new(Reservation {
                        execution: ExecutionId::new(workspace, self.key, journey, instance, *run),
                        journey: journey.clone(),
                        cap: cap.clone(),
                        day,
                        total: total.clone(),
                    })));
                }
            }
        }
        Ok(())
    }
}
