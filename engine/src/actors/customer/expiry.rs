//! Decides that the older part of a record's history [expires](crate::expiry).

use super::AwakeCustomer;
use super::draft::Response;
use crate::expiry;
use crate::request::Reply;
use crate::shard::customer::pack;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_proto::stored::{LeaveCause, cause::Cause};

impl AwakeCustomer {
    pub(super) async fn expire(&mut self, released: Vec<ExecutionId>) -> Result<Response, Reply> {
        self.await_decision(self.last()).await;
        let bucket = self.committed().map_err(Reply::internal)?;
        let cutoff = expiry::cutoff(&self.context, &self.me.workspace);
        // History is stored by hash, so it does not expire for customers whose hashes collide.
        let ([record], Some((_, cutoff))) = (bucket.as_slice(), cutoff) else {
            return Ok(Response::unchanged());
        };
        if record.last != self.last() || record.is_tombstone() || record.linking.is_frozen() {
            return Ok(Response::unchanged());
        }
        let record = record.without_trace();
        let plan =
            self.read(move |shard, hash| expiry::plan(shard, hash, &record, cutoff, &released));
        let Some(plan) = plan.await? else {
            return Ok(Response::unchanged());
        };
        // Update the audiences while the history still exists. Their signal counts stay in the
        // record, so the expiry changes no membership.
        let customer = self.caught_up(true).await?.customer;
        let stays = self.returning.replace(pack(&vec![plan.record]).into()).is_none();
        let cause = Cause::Leave(LeaveCause { by_age: true, stays, ..LeaveCause::default() });
        Ok(Response::Decision(self.draft(cause, customer)))
    }
}
