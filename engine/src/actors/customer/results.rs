//! Keeps a customer's results up to date. A record that is behind the definitions catches up before
//! its turn, and the turn's orders get their credit and its goal runs their results afterwards.

use super::draft::{DecisionDraft, add_origins};
use super::past::read_error_reply;
use super::state::PendingState;
use crate::catalog::WorkspaceView;
use crate::past::run_events::DecidedInput;
use crate::request::Reply;
use crate::results::facts::DraftedDecision;
use crate::results::scan::FactScan;
use crate::results::staleness::{self, Staleness};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{self, CustomerResults, HistoryNeed, ResultFact};
use sojourn_journey::data::signal::Signal;
use sojourn_proto::stored::{LinkStep, Offer, cause::Cause, link_step::Step};
use std::sync::Arc;

/// Computes the results of the pending record.
pub(super) struct ResultCounter<'a> {
    state: &'a PendingState,
    workspace: &'a WorkspaceView,
}

impl<'a> ResultCounter<'a> {
    pub(super) fn new(state: &'a PendingState, workspace: &'a WorkspaceView) -> Self {
        ResultCounter { state, workspace }
    }

    /// Whether the record needs to [catch up](Self::catch_up).
    pub(super) fn is_behind(&self) -> bool {
        self.staleness() != Staleness::Current
    }

    fn staleness(&self) -> Staleness {
        let PendingState { context, customer_key, .. } = self.state;
        self.state.unerased_record().map_or(Staleness::Current, |record| {
            staleness::of_record(context, &self.workspace.results, customer_key.hash, record)
        })
    }

    /// The customer with results that follow the definitions, if those differ from the record's.
    pub(super) async fn catch_up(&self) -> Result<Option<Arc<Customer>>, Reply> {
        let Some(record) = self.state.unerased_record() else { return Ok(None) };
        let mut customer = record.customer.clone();
        match self.staleness() {
            Staleness::Current => {}
            Staleness::OldFingerprint => staleness::restamp(&self.workspace.results, &mut customer),
            Staleness::Uncounted => self.recount(&mut customer, Vec::new()).await?,
        }
        Ok((customer.results != record.customer.results).then_some(customer))
    }

    /// Updates the credit and the goal runs after a turn, as far as that needs no history. Returns
    /// the work that remains for [`Self::complete`]. `before` is the results that the turn began with.
    pub(super) fn advance(
        &self,
        before: Option<&CustomerResults>,
        draft: &mut DecisionDraft,
        signal: Option<&Signal>,
    ) -> Option<(HistoryNeed, Vec<ResultFact>)> {
        if let Some(record) = &self.state.record {
            add_origins(record, &mut draft.changes);
        }
        let facts = self.facts_of(draft, signal);
        let need = results::advance(self.workspace, before, &mut draft.changes.customer, &facts);
        if facts.iter().any(|fact| self.is_entry_before_goal(fact)) {
            return Some((HistoryNeed::All, facts));
        }
        Some((need?, facts))
    }

    /// Whether a late signal has dated an entry before its goal was counted, and before another of
    /// the customer's signals. The record did not note the goal's signals at that time.
    fn is_entry_before_goal(&self, fact: &ResultFact) -> bool {
        let ResultFact::Started { journey, at, .. } = fact else { return false };
        let counted_since = || {
            let live = self.workspace.journey(journey).and_then(|journey| journey.live());
            live.map(|version| version.at).max(self.state.context.view().upgraded_at)
        };
        self.state.may_have_signal_after(at.time) && Some(at.time.0) < counted_since()
    }

    /// Reads the history that [`Self::advance`] lacked, and finishes its work.
    pub(super) async fn complete(
        &self,
        before: Option<&CustomerResults>,
        customer: &mut Arc<Customer>,
        (need, new_facts): (HistoryNeed, Vec<ResultFact>),
    ) -> Result<(), Reply> {
        let HistoryNeed::Emails { since } = need else {
            return self.recount(customer, new_facts).await;
        };

        let mut scan = self.read(FactScan::for_emails(since, customer)).await?;
        scan.facts.extend(new_facts);
        results::credit_orders(self.workspace, before, customer, &scan.facts);
        Ok(())
    }

    /// Recounts the customer if the decision adopts an offer, because either side's emails may have
    /// earned the other's orders. `before` is this record's customer.
    pub(super) async fn recount_after_merge(
        &self,
        before: &Customer,
        offer: &Offer,
        draft: &mut DecisionDraft,
    ) -> Result<(), Reply> {
        if !matches!(draft.cause, Cause::Link(LinkStep { step: Some(Step::Adopt(_)), .. })) {
            return Ok(());
        }
        if offer.packed.is_empty() {
            // The other record is only a new identifier.
            Arc::make_mut(&mut draft.changes.customer).results.clone_from(&before.results);
            return Ok(());
        }

        if let Some(merged) = &draft.record {
            add_origins(merged, &mut draft.changes);
        }
        let facts = self.facts_of(draft, None);
        self.recount(&mut draft.changes.customer, facts).await
    }

    /// Computes the results from all of the customer's history, and from the facts of the decision
    /// that is being drafted.
    pub(super) async fn recount(
        &self,
        customer: &mut Arc<Customer>,
        new_facts: Vec<ResultFact>,
    ) -> Result<(), Reply> {
        let definitions = &self.workspace.results;
        let has_nothing_to_count = customer.results.is_none()
            && (definitions.is_empty()
                || new_facts.is_empty() && !self.may_have_results(customer).await?);
        if has_nothing_to_count {
            return Ok(());
        }

        let mut scan = self.read(FactScan::for_recount(definitions, customer)).await?;
        scan.facts.extend(new_facts);
        scan.recount(self.workspace, customer);
        Ok(())
    }

    async fn may_have_results(&self, customer: &Arc<Customer>) -> Result<bool, Reply> {
        self.state.await_decision(self.state.last_decision()).await;
        let mut record = self.state.record_with_trace()?;
        record.customer = customer.clone();
        staleness::may_have_results(&self.state.context, &self.workspace.results, &record)
            .map_err(read_error_reply)
    }

    async fn read(&self, mut scan: FactScan) -> Result<FactScan, Reply> {
        let state = self.state;
        if state.unerased_record().is_some() {
            state.await_decision(state.last_decision()).await;
            let record = state.record_with_trace()?;
            scan = state
                .read_blocking(move |shard, hash| {
                    scan.read_local_record(shard, hash, &record).map(|()| scan)
                })
                .await?;
        }

        let read = scan.read_other_records(&state.context, &state.customer_key.workspace).await;
        read.map(|()| scan).map_err(read_error_reply)
    }

    fn facts_of(&self, draft: &DecisionDraft, signal: Option<&Signal>) -> Vec<ResultFact> {
        let moment = draft.changes.moment;
        let decision = DraftedDecision {
            workspace: self.workspace,
            workspace_name: &self.state.customer_key.workspace,
            hash: self.state.customer_key.hash,
            before: self.state.record.as_ref(),
            input: DecidedInput { cause: &draft.cause, at: moment.at, occurred: moment.occurred },
            signal,
            parts: &draft.changes.parts,
        };
        decision.facts()
    }
}
