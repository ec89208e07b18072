//! Lists a person's accounts and an account's members.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier};

/// The most members that the server returns at once.
const MEMBERS_PER_PAGE: u32 = 1_000;

impl Client {
    /// Returns the accounts that a customer belongs to, sorted by ID. A signal changes them with
    /// [`crate::Signal::member_of`].
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the customer does not exist.
    pub async fn customer_accounts(
        &self,
        customer: &Identifier,
    ) -> Result<v1::ListCustomerAccountsResponse, Error> {
        let request = v1::ListCustomerAccountsRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
        };
        self.call(rpc::customers::ListAccounts, request).await
    }

    /// Returns all members of an account, such as `account_id=acme`, who have one of these roles.
    /// Without roles, it returns everyone.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the account does not exist.
    pub async fn account_members(
        &self,
        account: &Identifier,
        roles: &[String],
    ) -> Result<v1::ListAccountMembersResponse, Error> {
        let mut members = Vec::new();
        let mut page_token = String::new();
        loop {
            let request = v1::ListAccountMembersRequest {
                workspace: self.workspace.to_string(),
                account: Some(account.wire()),
                roles: roles.to_vec(),
                page_size: MEMBERS_PER_PAGE,
                page_token,
            };
            let mut page = self.call(rpc::customers::ListMembers, request).await?;
            members.append(&mut page.members);
            if page.next_page_token.is_empty() {
                return Ok(v1::ListAccountMembersResponse { members, ..page });
            }
            page_token = page.next_page_token;
        }
    }
}
