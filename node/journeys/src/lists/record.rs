//! Reads the record of a person in a list, on the owner of its shard.

use super::topics;
use crate::executions::read_error_status;
use sojourn_engine::audience::with_current_memberships;
use sojourn_engine::clock;
use sojourn_engine::erasure::old_rows::would_recreate_erased_person;
use sojourn_engine::owner::Shard;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::{Bucket, CustomerState, customer_of};
use sojourn_journey::customers::contact::unconfirmed::is_unconfirmed;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Signal;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::v1::{ImportedTopic, ImportedTopicChanges};
use std::sync::Arc;
use tonic::{Code, Status};

/// The record that a row would reach, which may not exist yet.
pub struct RowTargetRecord<'a> {
    key: &'a CustomerKey,
    bucket: Arc<Bucket>,
    /// The customer with up-to-date memberships, unless they are new.
    pub customer: Option<Arc<Customer>>,
}

impl<'a> RowTargetRecord<'a> {
    /// Reads the record. This blocks.
    ///
    /// # Errors
    /// The record cannot be read, or has just been merged into another.
    pub fn read(shard: &Shard, key: &'a CustomerKey) -> Result<RowTargetRecord<'a>, Status> {
        let (bucket, _) = read::bucket(shard, key.hash).map_err(|e| read_error_status(&e))?;
        let view = shard.view();
        let audiences = Catalog::audiences(view.workspace_or_empty(&key.workspace));

        let customer = match customer_of(&bucket, &key.workspace, &key.key) {
            Some(state) if state.pointer().is_some() => {
                let text = "a customer was merged during the request; try again";
                return Err(errors::with_reason(Code::Unavailable, "busy", text));
            }
            Some(state) if audiences.is_current(&state.customer) => Some(state.customer.clone()),
            Some(state) => {
                let current = with_current_memberships(
                    &shard.context,
                    audiences,
                    key.hash,
                    state,
                    clock::wall(),
                );
                Some(Arc::new(current.map_err(|e| read_error_status(&e))?))
            }
            None => None,
        };
        Ok(RowTargetRecord { key, bucket, customer })
    }

    /// The record as it is stored.
    pub fn stored_state(&self) -> Option<&CustomerState> {
        customer_of(&self.bucket, &self.key.workspace, &self.key.key)
    }

    /// Whether the rules for new customers apply. They also apply to an unconfirmed sign-up, which
    /// says nothing about the owner of the address.
    pub fn is_new_or_unconfirmed(&self) -> bool {
        self.customer.as_deref().is_none_or(is_unconfirmed)
    }

    /// The changes of topics for a row that is rejected or skipped.
    pub fn predict_topic_opt_outs(
        &self,
        api: &ApiContext,
        given: &[ImportedTopic],
    ) -> Option<ImportedTopicChanges> {
        let blank = Customer::new(self.key.key.clone());
        let customer = self.customer.as_deref().unwrap_or(&blank);
        let changes = topics::predict_changes(api, &self.key.workspace, given, customer, false)?;
        // The row is not treated as a new customer's, so these come from unclear answers only.
        let without_consent = changes.without_consent.clone();
        Some(ImportedTopicChanges { without_consent, ..topics::keep_only_opt_outs(changes) })
    }

    /// Whether a row's signal would bring back someone who was erased on request.
    pub fn would_undo_erasure(&self, api: &ApiContext, row: &Signal) -> bool {
        let catalog = api.catalog.state();
        would_recreate_erased_person(&catalog, &self.key.workspace, row, self.customer.as_deref())
    }
}
