//! Keeps consent that a wrong clock dated in the future from overriding the opt-outs that follow
//! it.
//!
//! The true time of such consent is lost, so it is backdated to the earliest time at which it can
//! have been given. That is an ordinary change of an attribute, which replicas of every release
//! apply alike.

use super::AwakeCustomer;
use super::corrected_time::CorrectedTime;
use super::draft::{Draft, Response, sweep};
use crate::request::{Input, Reply};
use crate::shard::customer::CustomerState;
use crate::shard::decision::{BACKDATED_CONSENT, Decision};
use crate::shard::read::{self, ReadError};
use sojourn_journey::customers::contact::consent::{
    self, RESUBSCRIBED_AT, UNKNOWN_TIME, UNSUBSCRIBED,
};
use sojourn_journey::customers::customer::{Attribute, Customer, CustomerChange};
use sojourn_journey::customers::turn::Changes;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use sojourn_proto::v1;
use std::sync::Arc;

impl AwakeCustomer {
    /// The time of a customer's consent, if that is in the future.
    fn future_consent(&self, customer: &Customer) -> Option<Time> {
        consent::resubscribed_at(customer).filter(|at| self.context.env.clock.is_future(*at))
    }

    /// If the customer's consent is still dated in the future, gives an opt-out the same time. The
    /// opt-out then applies, because it wins ties.
    pub(super) fn after_future_consent(&self, signal: &Signal) -> Option<CorrectedTime> {
        if signal.history || signal.time.is_none() || !consent::opts_out(signal) {
            return None;
        }
        let time = self.future_consent(&self.known.as_ref()?.customer)?;
        let note = format!(
            "the opt-out overrides consent that is dated in the future, and takes its time, {time}"
        );
        Some(CorrectedTime { time, note })
    }

    /// Dates new consent by the node's clock if a wrong clock has pushed the shard's time into the
    /// future.
    pub(super) fn date_new_consent(&self, changes: &mut Changes) {
        if let Some(given) = changes.change.attributes.get_mut(RESUBSCRIBED_AT)
            && self.future_consent(&changes.customer).is_some()
        {
            let now = self.context.env.clock.now();
            *given = consent::given_between(now, now);
            let attributes = &mut Arc::make_mut(&mut changes.customer).attributes;
            attributes.insert(RESUBSCRIBED_AT.to_owned(), given.clone());
        }
    }

    /// Gives future-dated consent in a merged customer an unknown time. The history that could
    /// provide a better estimate may be on another shard.
    pub(super) fn backdate_merged_consent(&self, customer: &mut Customer) {
        if self.future_consent(customer).is_some() {
            let dated = consent::given_between(UNKNOWN_TIME, self.context.env.clock.now());
            customer.attributes.insert(RESUBSCRIBED_AT.to_owned(), dated);
        }
    }

    /// The change that backdates a record's consent if it is later than `now`, and applies any
    /// opt-out that was ignored because of the wrong date.
    fn backdating(&self, known: &CustomerState, now: Time) -> Result<CustomerChange, ReadError> {
        let mut change = CustomerChange::default();
        if consent::resubscribed_at(&known.customer) <= Some(now) {
            return Ok(change);
        }
        let mut earliest = UNKNOWN_TIME;
        let mut opt_out = None;
        read::records_while(&*self.context, self.me.hash, known.first_index, |record| {
            let decision = Decision::decode(&record.bytes)?;
            if decision.customer != self.me.key || decision.workspace != known.workspace {
                return Ok(true);
            }
            match decision.cause {
                _ if decision.at <= now => (earliest, opt_out) = (decision.at, None),
                // After a merge, the consent may come from the other record and predate all of this
                // record's decisions.
                Cause::Link(stored::LinkStep { step: Some(Step::Adopt(_)), .. }) => {
                    earliest = UNKNOWN_TIME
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
        let dated = consent::given_between(earliest, now);
        change.attributes.insert(RESUBSCRIBED_AT.to_owned(), dated);
        if let Some(occurred) = opt_out.filter(|at| *at >= earliest)
            && consent::unsubscribed_at(&known.customer).is_none()
        {
            let value = Value::Bool(true);
            change.attributes.insert(UNSUBSCRIBED.to_owned(), Attribute { value, occurred });
        }
        Ok(change)
    }

    /// Drafts a decision that backdates the record's consent and, with `rewind_to`, its other
    /// times.
    pub(super) fn draft_backdating(
        &self,
        record: &CustomerState,
        why: &str,
        rewind_to: Option<Time>,
    ) -> Result<Draft, Reply> {
        if record.linking.is_frozen() {
            return Err(Reply::Refused("the customer is being merged".into()));
        }
        let change = self.backdating(record, rewind_to.unwrap_or(self.context.env.clock.now()));
        let mut draft = self.draft(sweep(why, false), record.customer.clone());
        draft.changes.change = change.map_err(|error| Reply::Refused(error.to_string()))?;
        draft.changes.change.rewind_to = rewind_to;
        Arc::make_mut(&mut draft.changes.customer).apply(&draft.changes.change);
        Ok(draft)
    }

    /// Backdates the record's consent only. Its other future times are left to `repair_time`.
    pub(super) async fn backdate_consent(&mut self) -> Result<Response, Reply> {
        let record = self.caught_up(true).await?;
        if self.is_vacant || self.future_consent(&record.customer).is_none() {
            return Ok(Response::unchanged());
        }
        let mut draft = self.draft_backdating(&record, BACKDATED_CONSENT, None)?;
        if self.is_customer() {
            let view = self.context.view();
            let at = draft.changes.moment.at;
            let audiences = &view.workspace_or_empty(&self.me.workspace).audiences;
            let cause = sojourn_journey::customers::audience::Cause::Past;
            audiences.reevaluate(Arc::make_mut(&mut draft.changes.customer), cause, at);
        }
        Ok(Response::Decision(draft))
    }
}

fn opts_out(workspace: &str, sent: &v1::Signal) -> bool {
    let input = Input::signal(workspace, sent.clone());
    matches!(&input, Ok((_, Input::Signal { signal, .. })) if consent::opts_out(signal))
}
