//! Repairs the times that a wrong clock left in the future.
//!
//! The true time of future-dated consent is lost, so it is backdated to the earliest time at which
//! it can have been given. That is an ordinary change of an attribute, which replicas of every
//! release apply alike.

use super::draft::{DecisionDraft, Response};
use super::state::PendingState;
use crate::request::{CustomerInput, Reply};
use crate::shard::decision::Decision;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::contact::consent::{
    self, RESUBSCRIBED_AT, UNKNOWN_CONSENT_TIME, UNSUBSCRIBED,
};
use sojourn_journey::customers::customer::{Attribute, CustomerChange};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::customers::turn::future_consent::future_consent_time;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{Moment, repair_time};
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use sojourn_proto::v1;
use std::sync::Arc;

/// The repair of one record.
pub(super) struct TimeRepair<'a> {
    state: &'a PendingState,
    /// The pending record, with up-to-date memberships.
    record: CustomerState,
}

impl<'a> TimeRepair<'a> {
    pub(super) fn new(state: &'a PendingState, record: CustomerState) -> Self {
        TimeRepair { state, record }
    }

    /// Moves the future-dated times in the record and its executions back to the node's current
    /// time.
    pub(super) fn rewind_future_dated_times(self) -> Result<Response, Reply> {
        let now = self.state.context.env.clock.now();
        if self.state.unerased_record().is_none_or(|known| known.changed_at() <= now) {
            return Ok(Response::unchanged());
        }

        let mut draft = self.draft_consent_backdating("time repair", Some(now))?;
        let view = self.state.context.view();
        let changes = &mut draft.changes;
        let workspace = view.workspace_or_empty(&self.state.customer_key.workspace);
        changes.moment = Moment { level: self.state.context.level(), ..Moment::now(now) };
        if self.state.is_live_customer() {
            workspace.audiences.rewind_future_times(Arc::make_mut(&mut changes.customer), now);
        }

        let customer = changes.customer.clone();
        for execution in self.record.unquarantined_executions() {
            if let Some(compiled) = workspace.version(&execution.journey, execution.version)
                && let Some((events, after)) =
                    repair_time(&compiled, execution, &customer, changes.moment)
            {
                changes.add_events(after, events);
            }
        }
        Ok(Response::Decision(draft))
    }

    /// Backdates the record's consent only. Its other future times are left to
    /// [`Self::rewind_future_dated_times`].
    pub(super) fn backdate_consent(self) -> Result<Response, Reply> {
        let clock = &self.state.context.env.clock;
        if self.state.is_vacant || future_consent_time(&self.record.customer, clock).is_none() {
            return Ok(Response::unchanged());
        }

        let mut draft = self.draft_consent_backdating("consent was dated in the future", None)?;
        if self.state.is_live_customer() {
            let view = self.state.context.view();
            let at = draft.changes.moment.at;
            let audiences = &view.workspace_or_empty(&self.state.customer_key.workspace).audiences;
            let cause = sojourn_journey::customers::audience::ChangeCause::Past;
            audiences.reevaluate(Arc::make_mut(&mut draft.changes.customer), cause, at);
        }
        Ok(Response::Decision(draft))
    }

    /// Drafts a decision that backdates the record's consent and, with `rewind_to`, its other
    /// times.
    fn draft_consent_backdating(
        &self,
        why: &str,
        rewind_to: Option<Time>,
    ) -> Result<DecisionDraft, Reply> {
        if self.record.linking.is_frozen() {
            return Err(Reply::Refused("the customer is being merged".into()));
        }

        let change =
            self.consent_backdating_change(rewind_to.unwrap_or(self.state.context.env.clock.now()));
        let cause = Cause::Sweep(stored::SweepCause {
            why: why.to_owned(),
            corrects_time: true,
            ..Default::default()
        });
        let mut draft = self.state.empty_draft(cause, self.record.customer.clone());
        draft.changes.change = change.map_err(|error| Reply::Refused(error.to_string()))?;
        draft.changes.change.rewind_to = rewind_to;
        Arc::make_mut(&mut draft.changes.customer).apply(&draft.changes.change);
        Ok(draft)
    }

    /// The change that backdates a record's consent if it is later than `now`, and applies any
    /// opt-out that was ignored because of the wrong date.
    fn consent_backdating_change(&self, now: Time) -> Result<CustomerChange, ReadError> {
        let known = &self.record;
        let mut change = CustomerChange::default();
        if consent::resubscribed_at(&known.customer) <= Some(now) {
            return Ok(change);
        }

        let mut earliest = UNKNOWN_CONSENT_TIME;
        let mut opt_out = None;
        let context = &*self.state.context;
        read::records_while(context, self.state.customer_key.hash, known.first_index, |record| {
            let decision = Decision::decode(&record.bytes)?;
            if decision.customer != self.state.customer_key.key
                || decision.workspace != known.workspace
            {
                return Ok(true);
            }

            match decision.cause {
                _ if decision.at <= now => {
                    earliest = decision.at;
                    opt_out = None;
                }
                // After a merge, the consent may come from the other record and predate all of
                // this record's decisions.
                Cause::Link(stored::LinkStep { step: Some(Step::Adopt(_)), .. }) => {
                    earliest = UNKNOWN_CONSENT_TIME
                }
                Cause::Signal(sent)
                    if sent.r#type == consent::SUBSCRIBED_SIGNAL
                        && !opts_out(&decision.workspace, &sent) =>
                {
                    opt_out = opt_out.filter(|at| *at > decision.occurred);
                }
                Cause::Signal(sent) if opts_out(&decision.workspace, &sent) => {
                    opt_out = opt_out.max(Some(decision.occurred));
                }
                _ => {}
            }
            Ok(true)
        })?;

        let dated = consent::consent_time_range(earliest, now);
        change.attributes.insert(RESUBSCRIBED_AT.to_owned(), dated);
        if let Some(occurred) = opt_out.filter(|at| *at >= earliest)
            && consent::unsubscribed_at(&known.customer).is_none()
        {
            let value = Value::Bool(true);
            change.attributes.insert(UNSUBSCRIBED.to_owned(), Attribute { value, occurred });
        }
        Ok(change)
    }
}

fn opts_out(workspace: &str, sent: &v1::Signal) -> bool {
    let input = CustomerInput::signal(workspace, sent.clone());
    matches!(&input, Ok((_, CustomerInput::Signal { signal, .. })) if consent::opts_out(signal))
}
