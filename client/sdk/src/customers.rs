//! The `Customers` service, which looks up and imports customers.

mod accounts;
mod consent;
mod linking;
mod tags;

use crate::client::Client;
use crate::executions::Read;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier, Outcome, Signal};

impl Client {
    /// Returns a page of the customers whose identifiers or attributes contain every word of
    /// `search`, which may be empty. Pass the response's token to get the next page; a short page
    /// is not necessarily the last.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if `page_size` is above 1,000, or the token belongs to another
    /// search.
    pub async fn list_customers(
        &self,
        search: &str,
        page_size: u32,
        page_token: &str,
    ) -> Result<v1::ListCustomersResponse, Error> {
        let request = v1::ListCustomersRequest {
            search: search.to_owned(),
            page_size,
            page_token: page_token.to_owned(),
            ..Default::default()
        };
        self.customer_page(request).await
    }

    /// Like [`Client::list_customers`], with every option of the request. Its workspace is ignored
    /// in favour of the client's.
    ///
    /// # Errors
    /// As for [`Client::list_customers`].
    pub async fn customer_page(
        &self,
        mut request: v1::ListCustomersRequest,
    ) -> Result<v1::ListCustomersResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::customers::List, request).await
    }

    /// Returns a page of an audience's members as the rows of a contact list, with their tags,
    /// topics and consent. An empty `audience` stands for all customers.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the audience does not exist.
    pub async fn customer_rows(
        &self,
        audience: &str,
        page_token: String,
    ) -> Result<v1::ListCustomerRowsResponse, Error> {
        let workspace = self.workspace.to_string();
        let request =
            v1::ListCustomerRowsRequest { workspace, audience: audience.to_owned(), page_token };
        self.call_patiently(rpc::customers::ListRows, request).await
    }

    /// Creates or updates up to 1,000 customers and records their opt-outs, or with `dry_run`
    /// reports what that would do. It starts no journey and is safe to repeat. Send those whose
    /// status is `Retry` again.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if there are too many customers, or they exceed 3 MiB.
    pub async fn import_customers(
        &self,
        customers: Vec<v1::ImportedCustomer>,
        dry_run: bool,
    ) -> Result<Vec<v1::ImportResult>, Error> {
        let request = v1::ImportCustomersRequest {
            workspace: self.workspace.to_string(),
            customers,
            dry_run,
        };
        Ok(self.call_patiently(rpc::customers::Import, request).await?.results)
    }

    /// Sets a customer's attributes as the console does, with a signal of type
    /// `console.attribute.edited`. The receipt's notes name any attribute that was not saved.
    ///
    /// # Errors
    /// As for [`Client::send`], or if `attributes` does not serialise to a JSON object.
    pub async fn set_attributes(
        &self,
        customer: &Identifier,
        attributes: &impl serde::Serialize,
    ) -> Result<Outcome, Error> {
        let signal = Signal::new("console.attribute.edited")
            .source("console")
            .customer(&customer.name, &customer.value)
            .attributes(attributes)?;
        self.send(signal).await
    }

    /// Finds customers by the start of an identifier's value or of `name=value`. The maximum
    /// `limit` is 100, and 0 means 20.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the prefix is empty.
    pub async fn find_customers(
        &self,
        prefix: &str,
        limit: u32,
    ) -> Result<v1::FindCustomersResponse, Error> {
        let request = v1::FindCustomersRequest {
            workspace: self.workspace.to_string(),
            prefix: prefix.to_owned(),
            limit,
        };
        self.call(rpc::customers::Find, request).await
    }

    /// Returns a page of the messages of a customer or a broadcast. A short page is not necessarily
    /// the last.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the customer or broadcast does not exist.
    pub async fn messages(
        &self,
        mut request: v1::ListMessagesRequest,
    ) -> Result<v1::ListMessagesResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::customers::ListMessages, request).await
    }

    /// Returns a customer, given their key or a linked identifier.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the customer does not exist.
    pub async fn customer(
        &self,
        customer: &Identifier,
        read: Read,
    ) -> Result<v1::GetCustomerResponse, Error> {
        let request = v1::GetCustomerRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            options: Some(read.to_proto()),
        };
        let place = self.placement_hash(customer);
        self.call_at(rpc::customers::Get, place, request).await
    }
}
