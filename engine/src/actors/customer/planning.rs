//! Plans a signal with the data that the rules cannot fetch themselves: the customer's earlier signals for `happened` and
//! `idle`, and places under the caps of entry rules.

use super::AwakeCustomer;
use crate::catalog::WorkspaceView;
use crate::convert::Unreadable;
use crate::request::Reply;
use crate::shard::customer::{customer_of, unpack};
use crate::shard::state::Look;
use sojourn_journey::activity::{Activity, Occurrences};
use sojourn_journey::compiled::EntryCap;
use sojourn_journey::customer::Customer;
use sojourn_journey::decide::Moment;
use sojourn_journey::feature::Feature;
use sojourn_journey::identifier::ExecutionId;
use sojourn_journey::idle::Overtaking;
use sojourn_journey::limits;
use sojourn_journey::plan::{Catalog, Plan, PlanPart, plan_capped};
use sojourn_journey::signal::Signal;
use sojourn_journey::tally::{Engagement, FROM_CLICK};
use sojourn_journey::time::Time;
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The signals in a customer's trace whose types `happened` asks about.
pub(super) struct Recalled {
    /// The catalog position whose journeys determined the types.
    catalog: u64,
    activity: Activity,
}

impl AwakeCustomer {
    /// Plans a signal with the catalog at `position`, and reserves the places of the executions that it starts.
    pub(super) async fn plan(
        &mut self,
        workspace: &WorkspaceView,
        position: u64,
        signal: &Signal,
        moment: Moment,
    ) -> Result<Plan, Reply> {
        let (at, level) = (moment.clock(), self.context.level());
        if self.is_behind(&workspace.audiences, Some(signal)) {
            Box::pin(self.catch_up_with(&workspace.audiences)).await?;
        }
        let mut record = self.known.as_ref().map(|known| known.customer.clone());
        if let Some(record) = record.as_mut().filter(|_| self.is_vacant) {
            workspace.audiences.begin(Arc::make_mut(record));
        }
        let mut recalled = Activity::default();
        if let Some(record) = record.as_mut().filter(|_| workspace.remembers_any()) {
            // Futures that few signals need are boxed, so that they do not enlarge that of every request.
            recalled = Box::pin(self.recall(workspace, position, record)).await?;
            if !recalled.is_empty() {
                Arc::make_mut(record).activity.merge(&recalled);
            }
        }
        let mut full: Vec<(String, String)> = Vec::new();
        loop {
            let mut plan = plan_capped(
                workspace,
                record.as_ref(),
                &self.me.key,
                signal,
                Moment { level, ..moment },
                &|journey, cap| full.iter().any(|(j, c)| j == journey && *c == cap.counter),
            );
            let wanted = plan.parts.iter().flat_map(|p| self.reservations(p, at));
            let wanted: Vec<stored::EntryReservation> = wanted.collect();
            let was_full = full.len();
            for reservation in wanted {
                let rule = (reservation.journey.clone(), reservation.counter.clone());
                let granted = self.context.remote.reserve_entry(reservation).await;
                if !granted.map_err(|why| no_reservation(&rule.0, &why))? {
                    full.push(rule);
                    break;
                }
            }
            // A full rule may leave the signal to the next one. Places that were granted are found again by their tickets.
            if full.len() == was_full {
                plan.change.activity.merge(&recalled);
                return Ok(plan);
            }
        }
    }

    /// The reservations that an entry through a capped rule needs. The day's place comes first, because a place under
    /// `at_most` is lost for good if the entry is then refused.
    pub(super) fn reservations(&self, part: &PlanPart, at: Time) -> Vec<stored::EntryReservation> {
        let PlanPart::Enter {
            journey,
            instance,
            run,
            cap,
            daily,
            ..
        } = part
        else {
            return Vec::new();
        };
        let (workspace, key) = (&self.me.workspace, &self.me.key);
        let reservation = |cap: &EntryCap, daily| {
            let execution = ExecutionId::new(workspace, key, journey, instance.as_deref(), *run);
            stored::EntryReservation {
                workspace: workspace.to_string(),
                journey: journey.clone(),
                counter: cap.counter.clone(),
                at_most: cap.at_most,
                ticket: xxh3_64(execution.to_string().as_bytes()),
                daily,
            }
        };
        let today = daily.iter().map(|today| {
            let daily = stored::DailyReservation {
                expires: at.plus(limits::DAILY_PLACES_KEPT).0,
                total_counter: cap.as_ref().map(|c| c.counter.clone()).unwrap_or_default(),
                total: cap.as_ref().map_or(0, |c| c.at_most),
            };
            reservation(today, Some(daily))
        });
        today
            .chain(cap.iter().map(|cap| reservation(cap, None)))
            .collect()
    }

    /// The signals that the trace has and the record lacks, because they arrived before any journey asked about their type.
    pub(super) async fn recall(
        &mut self,
        workspace: &WorkspaceView,
        position: u64,
        record: &Customer,
    ) -> Result<Activity, Reply> {
        if self.recalled.as_ref().is_none_or(|r| r.catalog != position) {
            self.await_pending().await;
            self.recalled = Some(Recalled {
                catalog: position,
                activity: self.traced(workspace)?,
            });
        }
        let mut missing = Activity::default();
        for (kind, occurrences) in self.recalled.iter().flat_map(|r| &r.activity.signals) {
            if record.activity.lacks(kind, *occurrences) {
                missing.record(kind, *occurrences);
            }
        }
        Ok(missing)
    }

    /// Reads the types that journeys ask about from the customer's trace.
    fn traced(&self, workspace: &WorkspaceView) -> Result<Activity, Reply> {
        let mut activity = Activity::default();
        self.read_trace(workspace.remembered(), |kind, time| {
            activity.record(kind, Occurrences::at(time));
        })
        .map_err(|error| Reply::Internal(error.to_string()))?;
        Ok(activity)
    }

    /// Like [`Self::with_applied_times`], but first waits for the pending decisions that may add one.
    pub(super) async fn with_signal_times(
        &mut self,
        customer: &Customer,
        overtaking: Overtaking<'_>,
    ) -> Result<Arc<Customer>, Reply> {
        // Earlier signals cannot extend a period, so the rows of a sorted import need not wait for each other.
        if self.untraced_until > Some(overtaking.after) {
            self.await_pending().await;
        }
        let customer = self.with_applied_times(customer, overtaking);
        customer.map_err(|error| Reply::Internal(error.to_string()))
    }

    /// A copy of the record with the times of the overtaking signals in the trace.
    pub(super) fn with_applied_times(
        &self,
        customer: &Customer,
        Overtaking { after, kinds }: Overtaking<'_>,
    ) -> Result<Arc<Customer>, Unreadable> {
        let mut customer = customer.clone();
        self.read_trace(kinds, |kind, time| {
            if time >= after {
                customer.activity.supply_time(kind, time);
            }
        })?;
        Ok(Arc::new(customer))
    }

    /// Waits until the customer's decisions are applied or ignored. Only applied decisions are in the trace.
    async fn await_pending(&mut self) {
        let last = self.known.as_ref().and_then(|known| known.last);
        if let Some(applied) = last.and_then(|last| self.context.pending.fate_of(last)) {
            // The sender is dropped once the decision's fate is known.
            let _ = applied.await;
        }
        self.untraced_until = None;
    }

    /// Passes the type and time of each of the customer's signals of these types to `visit`.
    fn read_trace<'k>(
        &self,
        kinds: impl IntoIterator<Item = &'k str>,
        mut visit: impl FnMut(&str, Time),
    ) -> Result<(), Unreadable> {
        let (look, kinds) = {
            let state = self.context.state.lock();
            let numbered = |kind| Some((state.traces.number_of(kind)?, kind));
            let kinds: BTreeMap<u32, &str> = kinds.into_iter().filter_map(numbered).collect();
            if kinds.is_empty() {
                return Ok(());
            }
            (state.look(self.me.hash)?, kinds)
        };
        let bucket = match (look, &self.returning) {
            (Look::Here(bucket), _) => bucket,
            (Look::Evicted { .. }, Some(packed)) => Arc::new(unpack(packed)?),
            // The pending state is out of date, so this decision will be ignored and made again.
            (Look::Evicted { .. } | Look::Nobody, _) => Arc::default(),
        };
        let customer = customer_of(&bucket, &self.me.workspace, &self.me.key);
        for step in sojourn_paths::steps(customer.map_or(&[][..], |c| c.trace.bytes())) {
            if let Some(kind) = kinds.get(&step.activity) {
                visit(kind, Time(step.time));
            }
        }
        Ok(())
    }

    /// Whether a signal is the open that a click implies, for an email that is already known to have been opened.
    pub(super) fn is_redundant_open(&self, catalog: &dyn Catalog, signal: &Signal) -> bool {
        let is_first = |known: &Activity| Engagement::of(catalog, known, signal).is_some();
        signal.kind == "email.opened"
            && signal.data.contains_key(FROM_CLICK)
            && is_first(&Activity::default())
            && self
                .known
                .as_ref()
                .is_some_and(|known| !is_first(&known.customer.activity))
    }

    /// Adds the first open or click of an email to a plan, and returns it for counting.
    pub(super) fn engage(
        &self,
        catalog: &dyn Catalog,
        signal: &Signal,
        plan: &mut Plan,
    ) -> Option<Engagement> {
        let (engagement, change) = Engagement::of(catalog, &plan.customer.activity, signal)?;
        if self.known.is_none() || !self.context.has(Feature::MessageCounts) {
            return None;
        }
        Arc::make_mut(&mut plan.customer).activity.merge(&change);
        plan.change.activity.merge(&change);
        Some(engagement)
    }
}

/// Rejects a signal whose place could not be confirmed. Admitting it could exceed the cap, and a receipt would be final.
fn no_reservation(journey: &str, why: &str) -> Reply {
    const GRPC_UNAVAILABLE: i32 = 14;
    Reply::Error(v1::ItemError {
        code: GRPC_UNAVAILABLE,
        message: format!(
            "cannot reserve a place under an entry cap of journey {journey}: {why}; send the signal again"
        ),
        cause: "entry_cap_unavailable".into(),
        retry_after_ms: 200,
        violations: Vec::new(),
    })
}
