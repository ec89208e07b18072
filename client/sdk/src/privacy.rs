//! The `Privacy` service, which exports and erases a customer's data.

mod erasure_lists;
mod retention;

use crate::client::Client;
use crate::executions::Command;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier};

/// How a customer is erased.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct EraseOptions {
    /// Purge the nodes' files at once instead of within a day.
    pub now: bool,
    /// Erase an identifier even if it has no customer, because older backups may still hold one.
    pub allow_unknown: bool,
    /// Which of the records that carry the identifier are erased.
    pub scope: v1::RecordScope,
}

impl Client {
    /// Returns a page of everything stored about a customer, as lines of JSON. Start with an empty
    /// `page_token`.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the customer does not exist, or [`crate::Code::Conflict`] if
    /// they were merged or unlinked since the first page.
    pub async fn export_customer(
        &self,
        customer: &Identifier,
        page_token: &str,
    ) -> Result<v1::ExportCustomerResponse, Error> {
        self.export_records(customer, v1::RecordScope::Unspecified, page_token).await
    }

    /// Like [`Client::export_customer`], but `scope` selects which of the records that carry the
    /// identifier are exported.
    ///
    /// # Errors
    /// As for [`Client::export_customer`].
    pub async fn export_records(
        &self,
        customer: &Identifier,
        scope: v1::RecordScope,
        page_token: &str,
    ) -> Result<v1::ExportCustomerResponse, Error> {
        let request = v1::ExportCustomerRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            page_token: page_token.to_owned(),
            scope: scope.into(),
        };
        self.call_patiently(rpc::privacy::Export, request).await
    }

    /// Searches the whole workspace for the records that carry an identifier, and says which of
    /// them an erasure would cover.
    ///
    /// # Errors
    /// A shard is unavailable.
    pub async fn find_records(
        &self,
        customer: &Identifier,
        scope: v1::RecordScope,
    ) -> Result<v1::ListRecordsResponse, Error> {
        let mut request = v1::ListRecordsRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            scope: scope.into(),
            page_token: String::new(),
        };
        loop {
            let page = self.call_patiently(rpc::privacy::ListRecords, request.clone()).await?;
            if page.next_page_token.is_empty() {
                return Ok(page);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Erases a customer and all of their linked identifiers irreversibly, and returns the receipt.
    /// The command's reason is kept forever, and repeating its ID returns the same receipt.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the customer does not exist, or [`crate::Code::Conflict`] if
    /// the records that carry the identifier may all be other people's.
    pub async fn erase_customer(
        &self,
        customer: &Identifier,
        command: &Command,
        options: EraseOptions,
    ) -> Result<v1::Erasure, Error> {
        self.erase_records(customer, "", command, options).await
    }

    /// Like [`Client::erase_customer`], but takes the `search_token` from [`Client::find_records`].
    /// That search has no time limit, whereas an erasure without a token searches for only half of
    /// its deadline.
    ///
    /// # Errors
    /// As for [`Client::erase_customer`].
    pub async fn erase_records(
        &self,
        customer: &Identifier,
        search_token: &str,
        command: &Command,
        options: EraseOptions,
    ) -> Result<v1::Erasure, Error> {
        let request = v1::EraseCustomerRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
            now: options.now,
            allow_unknown: options.allow_unknown,
            scope: options.scope.into(),
            search_token: search_token.to_owned(),
        };
        self.call_patiently(rpc::privacy::Erase, request).await
    }

    /// Returns the receipt of an erasure. With `verify`, every node also searches for that
    /// identifier of the customer.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such erasure, or [`crate::Code::Invalid`] if it did
    /// not cover `verify`.
    pub async fn erasure(
        &self,
        id: &str,
        verify: Option<&Identifier>,
    ) -> Result<v1::GetErasureResponse, Error> {
        let request = v1::GetErasureRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            verify: verify.map(Identifier::wire),
        };
        self.call_patiently(rpc::privacy::GetErasure, request).await
    }

    /// Returns a page of the workspace's erasure receipts, newest first. A `page_size` of 0
    /// means 100.
    ///
    /// # Errors
    /// No node responded.
    pub async fn erasures(
        &self,
        page_size: u32,
        page_token: &str,
    ) -> Result<v1::ListErasuresResponse, Error> {
        let request = v1::ListErasuresRequest {
            workspace: self.workspace.to_string(),
            page_size,
            page_token: page_token.to_owned(),
        };
        self.call_patiently(rpc::privacy::ListErasures, request).await
    }

    /// Records that the steps in a receipt's `todo` were done, which completes it. With
    /// `forget_locations`, later erasures skip the backup locations that this one could not reach.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if a node has not purged yet.
    pub async fn confirm_erasure(
        &self,
        id: &str,
        actor: &str,
        reason: &str,
        forget_locations: bool,
    ) -> Result<v1::Erasure, Error> {
        let request = v1::ConfirmErasureRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            actor: actor.to_owned(),
            reason: reason.to_owned(),
            forget_locations,
        };
        self.call_patiently(rpc::privacy::ConfirmErasure, request).await
    }
}
