//! Keeps a customer's memberships up to date, and decides their notices and date entries.
//!
//! Catching up changes only the pending state. The next decision carries the result, and without one it is computed again.

use super::draft::Draft;
use super::{AwakeCustomer, Fault};
use crate::audience::{self, Filling};
use crate::convert::signal::signal_to;
use crate::history::id_hash;
use crate::linking::Step;
use crate::linking::record::State;
use crate::request::{Input, Reply, Request};
use crate::shard::customer::{CustomerState, customer_of, unpack};
use crate::shard::decision::DecisionPart;
use crate::shard::read::ReadError;
use crate::shard::state::Look;
use sojourn_journey::audience::{Audiences, Cause, Fill, Memberships};
use sojourn_journey::decide::Moment;
use sojourn_journey::linking::LinkCause;
use sojourn_journey::signal::Signal;
use sojourn_journey::time::{Span, Time};
use sojourn_proto::stored::{self, link_step};
use sojourn_proto::v1;
use std::sync::Arc;

/// How long notices wait for the signal that caused a merge. The signal never arrives if its node fails and its sender gives up.
const SIGNAL_AFTER_MERGE: Span = Span::from_seconds(10);

fn is_refusal(part: &DecisionPart) -> bool {
    let fate = part.fate.as_ref().and_then(|fate| fate.fate.as_ref());
    part.run == 0 && matches!(fate, Some(v1::fate::Fate::Refused(_)))
}

impl AwakeCustomer {
    fn definitions(&self) -> Option<Arc<Audiences>> {
        let view = self.context.view();
        Some(view.workspace(&self.me.workspace)?.audiences.clone())
    }

    /// The pending record, if it is a customer who decides their own inputs.
    fn own_record(&self) -> Option<&CustomerState> {
        let known = self.known.as_ref().filter(|_| !self.is_vacant);
        known.filter(|known| known.linking.state == State::Customer)
    }

    /// The memberships of the pending state.
    pub(super) fn memberships(&self) -> Memberships {
        let known = self.known.as_ref();
        known.map_or_else(Memberships::default, |k| k.customer.audiences.clone())
    }

    /// Drops what an earlier turn caught up with but did not decide. An erasure counts on the pending state being exact.
    pub(super) fn undo_catching_up(&mut self) {
        let decided = &self.decided_memberships;
        if self
            .known
            .as_ref()
            .is_some_and(|k| k.customer.audiences != *decided)
        {
            self.replace_memberships(decided.clone());
        }
    }

    /// Whether the record lacks the stamp of these definitions.
    pub(super) fn is_stale(&self, audiences: &Audiences) -> bool {
        let record = self.own_record();
        record.is_some_and(|record| !audiences.is_current(&record.customer))
    }

    /// Whether the record must catch up with `audiences` before an input. `signal` is the input, if it is one.
    pub(super) fn is_behind(&self, audiences: &Audiences, signal: Option<&Signal>) -> bool {
        let Some(known) = self.own_record() else {
            return false;
        };
        let memberships = &known.customer.audiences;
        if audiences.is_empty() {
            return !memberships.is_empty();
        }
        if memberships.due().is_some_and(|due| due <= self.now()) {
            return true;
        }
        if audiences.is_current(&known.customer) {
            return false;
        }
        // The sweep leaves a record unstamped if it is right as it is, so it can stay that way until something concerns it.
        let known_since = memberships.record().known_since.unwrap_or(known.last_at);
        let concerns =
            |s: &Signal| audiences.may_concern(s) || s.time.is_some_and(|time| time < known_since);
        signal.is_some_and(concerns) || {
            let sweeps = &self.context.state.lock().audiences;
            !sweeps.is_swept(&self.me.workspace, audiences.fingerprint())
        }
    }

    /// The definitions to catch up with before an input other than a signal, if that is needed. Planning does the same for
    /// a signal.
    pub(super) fn behind_before(&self, input: &Input) -> Option<Arc<Audiences>> {
        let always = match input {
            Input::Signal { .. } | Input::Audiences => return None,
            // A merge leaves the history behind, and an expiry deletes it.
            Input::Link(step) => match **step {
                Step::Freeze(_) | Step::Offer(_) | Step::Unlink(_) => true,
                Step::Batch(_) | Step::Result(_) => false,
                _ => return None,
            },
            Input::Evict if self.returning.is_none() => return None,
            Input::Evict | Input::RepairTime | Input::BackdateConsent => true,
            _ => false,
        };
        let view = self.context.view();
        let audiences = &view.workspace(&self.me.workspace)?.audiences;
        let is_behind = always && self.is_stale(audiences);
        (is_behind || self.is_behind(audiences, None)).then(|| audiences.clone())
    }

    /// Brings the pending memberships up to date.
    pub(super) async fn catch_up_with(&mut self, audiences: &Arc<Audiences>) -> Result<(), Reply> {
        let Some(known) = self.own_record() else {
            return Ok(());
        };
        let fill = match audiences.is_empty() || audiences.is_current(&known.customer) {
            true => Fill::default(),
            false => self.earlier_signals(audiences).await?,
        };
        let now = self.now();
        if let Some(known) = &mut self.known {
            audiences.catch_up(Arc::make_mut(&mut known.customer), fill, now);
        }
        Ok(())
    }

    /// Reads the customer's earlier signals, once all of them have been applied.
    async fn earlier_signals(&self, audiences: &Arc<Audiences>) -> Result<Fill, Reply> {
        let internal = |error: ReadError| Reply::Internal(error.to_string());
        let Some(known) = &self.known else {
            return Ok(Fill::default());
        };
        if let Some(applied) = known.last.and_then(|id| self.context.pending.fate_of(id)) {
            // The sender is dropped once the decision's fate is known.
            let _ = applied.await;
        }
        let look = self.context.state.lock().look(self.me.hash);
        let bucket = match (look.map_err(|e| internal(e.into()))?, &self.returning) {
            (Look::Here(bucket), _) => bucket,
            (Look::Evicted { .. }, Some(packed)) => {
                Arc::new(unpack(packed).map_err(|e| internal(e.into()))?)
            }
            // The pending state is out of date, so the next decision will be ignored and made again.
            (Look::Evicted { .. } | Look::Nobody, _) => Arc::default(),
        };
        let mut record = known.clone();
        if let Some(committed) = customer_of(&bucket, &self.me.workspace, &self.me.key) {
            record.trace = committed.trace.clone();
            record.first_index = committed.first_index;
        }
        if let Filling::Done(fill) = audience::fill_from_trace(&self.context, audiences, &record) {
            return Ok(fill);
        }
        let (context, audiences, hash) = (self.context.clone(), audiences.clone(), self.me.hash);
        let read = move || audience::fill_from_history(&context, &audiences, hash, &record);
        let read = self.context.env.executor.blocking(read).await;
        read.map_err(Reply::Internal)?.map_err(internal)
    }

    /// Handles [`Input::Audiences`]: stores what has changed, and processes at most one notice or date.
    pub(super) async fn refresh_audiences(&mut self, request: Request) -> Result<(), Fault> {
        let is_merging = |k: &CustomerState| k.linking.is_frozen() || self.awaits_signal(k);
        if self.known.as_ref().is_some_and(is_merging) {
            request.reply(Reply::Refused("the customer is being merged".into()));
            return Ok(());
        }
        let audiences = self.definitions().unwrap_or_default();
        let reply = match self.draft_refresh(&audiences).await {
            Ok(Some(draft)) => return self.propose(request, draft),
            Ok(None) => Reply::Receipt(v1::Receipt::default()),
            Err(Reply::Internal(why)) => {
                request.reply(Reply::Internal(why.clone()));
                return Err(why.into());
            }
            Err(reply) => reply,
        };
        self.answer(request, reply);
        Ok(())
    }

    /// Whether a signal has just caused a merge and has yet to be decided itself. It may undo what the merge did to the
    /// memberships, so even a notice without `settle` waits for it.
    fn awaits_signal(&self, record: &CustomerState) -> bool {
        let now = self.now();
        record.customer.links.linked.iter().any(|link| {
            let LinkCause::Signal { source, id, .. } = &link.cause else {
                return false;
            };
            let hash = id_hash(self.me.hash, source, id);
            let may_be_forgotten = record.recent_overflowed && record.last_at > link.at;
            now < link.at.plus(SIGNAL_AFTER_MERGE)
                && !may_be_forgotten
                && record.recent.iter().all(|recent| recent.hash != hash)
        })
    }

    async fn draft_refresh(&mut self, audiences: &Arc<Audiences>) -> Result<Option<Draft>, Reply> {
        self.catch_up_with(audiences).await?;
        let Some(known) = self.own_record() else {
            return Ok(None);
        };
        let (now, mut customer) = (self.now(), known.customer.clone());
        let notice = audiences.take_notice(Arc::make_mut(&mut customer), now);
        if let Some(notice) = notice {
            // Until it is proposed, the notice must stay pending.
            let pending = self.replace_memberships(customer.audiences.clone());
            let drafted = self.draft_notice(notice, now).await;
            self.replace_memberships(pending.clone());
            match drafted {
                Ok(Some(draft)) => return Ok(Some(draft)),
                Ok(None) => {}
                // The notice must wait, perhaps for hours. The rest is stored, or this record would hold up the sweep.
                Err(Reply::Error(_)) if pending != self.decided_memberships => {
                    Arc::make_mut(&mut customer).audiences = pending;
                }
                Err(reply) => return Err(reply),
            }
        }
        if customer.audiences == self.decided_memberships {
            return Ok(None);
        }
        Ok(Some(Draft {
            cause: stored::cause::Cause::Sweep(stored::SweepCause {
                execution: String::new(),
                why: "audiences".into(),
                passive: true,
            }),
            moment: Moment::now(now),
            customer,
            change: Default::default(),
            parts: Vec::new(),
            afters: Vec::new(),
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            engagement: None,
            catalog: self.context.view().position,
        }))
    }

    fn replace_memberships(&mut self, new: Memberships) -> Memberships {
        let Some(known) = &mut self.known else {
            return Memberships::default();
        };
        std::mem::replace(&mut Arc::make_mut(&mut known.customer).audiences, new)
    }

    /// Drafts the decision on a notice, or returns `None` if no journey has any use for it.
    async fn draft_notice(&mut self, notice: Signal, now: Time) -> Result<Option<Draft>, Reply> {
        let input = Arc::new(Input::Signal {
            sent: Box::new(signal_to(&notice)),
            signal: Box::new(notice.clone()),
            content: 0,
            routing: None,
        });
        let drafted = self.signal(&input, None, now).await;
        let mut draft = drafted.inspect_err(|_| self.let_executions_go())?;
        if draft.parts.iter().any(is_refusal) {
            Audiences::note_refusal(Arc::make_mut(&mut draft.customer), &notice);
        } else if draft.parts.iter().all(|part| part.events.is_empty()) {
            self.let_executions_go();
            return Ok(None);
        }
        Ok(Some(draft))
    }

    /// Evaluates the memberships of a record that a step of a merge or an unlink has created or changed. An adoption does
    /// this itself.
    pub(super) fn after_link_step(&self, draft: &mut Draft, after: &CustomerState) {
        let stored::cause::Cause::Link(stored::LinkStep {
            step: Some(step), ..
        }) = &draft.cause
        else {
            return;
        };
        let is_customer = after.linking.state == State::Customer;
        let Some(audiences) = self.definitions().filter(|a| is_customer && !a.is_empty()) else {
            return;
        };
        // Without a signal, it has no history to fill from, and the sweep may have passed it.
        let is_blank = after.recent.is_empty()
            && after.customer.audiences.is_empty()
            && after.customer.attributes.is_empty()
            && after.customer.links.linked.is_empty();
        let customer = Arc::make_mut(&mut draft.customer);
        if is_blank || matches!(step, link_step::Step::Detach(_)) {
            audiences.begin(customer);
        } else if !matches!(step, link_step::Step::Unlink(_)) || !audiences.is_current(customer) {
            return;
        }
        audiences.reevaluate(customer, Cause::Merge, draft.moment.at);
    }
}
