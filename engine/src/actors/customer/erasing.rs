//! Decides the steps of an erasure, and refuses signals that would bring an erased customer back.

use super::draft::Draft;
use super::time_unit::Reading;
use super::{AwakeCustomer, Fault, Unread};
use crate::erasure::mentions::Mentions;
use crate::erasure::{RecordId, tombstone};
use crate::history::id_hash;
use crate::linking::{Answer, Step};
use crate::request::{Input, Reply, Request};
use crate::shard::customer::CustomerState;
use crate::shard::read::{self, ReadError};
use sojourn_journey::customer::Customer;
use sojourn_journey::decide::Moment;
use sojourn_proto::stored::{self, link_step};
use sojourn_proto::v1;

fn refusal() -> Reply {
    const GRPC_FAILED_PRECONDITION: i32 = 9;
    Reply::Error(v1::ItemError {
        code: GRPC_FAILED_PRECONDITION,
        message: "its customer has been erased since it occurred, so do not send it again".into(),
        cause: "erased".into(),
        retry_after_ms: 0,
        violations: Vec::new(),
    })
}

impl AwakeCustomer {
    /// Answers a request that must not reach a record after its erasure, and returns any other.
    pub(super) fn unless_erased(&self, request: Request) -> Result<Option<Request>, Fault> {
        let Some(known) = self.known.as_ref().filter(|k| k.erased_at.is_some()) else {
            return Ok(Some(request));
        };
        let reply = match &*request.input {
            Input::Evict if self.is_vacant => Reply::Receipt(v1::Receipt::default()),
            Input::Signal { sent, .. } if self.predates_erasure(known, sent)? => refusal(),
            Input::Link(step) if self.is_vacant && matches!(**step, Step::Conflicts(_)) => {
                Reply::Link(Answer::Yes)
            }
            _ => return Ok(Some(request)),
        };
        self.answer(request, reply);
        Ok(None)
    }

    /// Whether a signal occurred before the erasure or repeats one from then, within the deduplication window.
    fn predates_erasure(
        &self,
        known: &CustomerState,
        signal: &v1::Signal,
    ) -> Result<bool, ReadError> {
        let is_recent = |at: &_| self.session.at().since(*at) <= self.context.dedup_window;
        let Some(erased_at) = known.erased_at.filter(is_recent) else {
            return Ok(false);
        };
        let reading = Reading::of(signal, self.session.at());
        let time = reading.map(|reading| reading.time.0).or(signal.time);
        if time.is_some_and(|time| time <= erased_at.0) {
            return Ok(true);
        }
        let hash = id_hash(self.me.hash, &signal.source, &signal.id);
        let found = read::receipt(&*self.context, hash)?;
        Ok(found.is_some_and(|(index, _)| index < known.first_index))
    }

    /// Replaces the record with a tombstone, if it is still as it was inspected.
    pub(super) fn erase(
        &mut self,
        request: Request,
        asked: &stored::EraseRecord,
    ) -> Result<(), Fault> {
        let record = self.known.as_ref();
        let step = tombstone::step_for(record, self.is_vacant, asked);
        let answer = if record.is_some_and(|r| r.linking.owes()) || self.context.merges.is_paused()
        {
            Some(Answer::Busy)
        } else if asked.revision.is_some() && asked.revision != step.revision {
            Some(Answer::No)
        } else {
            None
        };
        if let Some(answer) = answer {
            self.answer(request, Reply::Link(answer));
            return Ok(());
        }
        let draft = self.bare_draft(link_step::Step::Erase(step));
        self.let_executions_go();
        // The decision must hold nothing of the customer.
        self.returning = None;
        self.propose(request, draft)?;
        let proposed = self.known.as_ref().and_then(|known| known.last);
        self.context.merges.proposed(proposed);
        self.unread = proposed.map_or(Unread::Evicted, Unread::Until);
        Ok(())
    }

    /// Whether the record has a conflict that this step would drop.
    pub(super) fn has_conflicts_with(&self, step: &stored::ForgetConflicts) -> bool {
        let mentions = Mentions::from(step);
        let mut conflicts = self.known.iter().flat_map(|k| &k.customer.links.conflicts);
        conflicts.any(|conflict| mentions.concerns(&self.me.workspace, conflict))
    }

    fn bare_draft(&self, step: link_step::Step) -> Draft {
        let key = RecordId::of(&self.me.workspace, &self.me.key).key();
        Draft {
            cause: stored::cause::Cause::Link(stored::LinkStep {
                command_id: String::new(),
                step: Some(step),
            }),
            moment: Moment::now(self.session.at()),
            customer: Customer::new(key).into(),
            change: Default::default(),
            parts: Vec::new(),
            afters: Vec::new(),
            content: 0,
            engagement: None,
            time_ahead: false,
            notes: Vec::new(),
            catalog: self.context.view().position,
        }
    }
}
