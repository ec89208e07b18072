//! Lists a person's accounts and an account's members.

use super::CustomersService;
use super::list::{display_name, shorten};
use futures::{StreamExt, TryStreamExt, stream};
use sojourn_engine::accounts::{Member, Unreachable, read_customer, read_member, record_hash};
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::accounts::member_list::{MemberEntry, MemberStatus};
use sojourn_journey::customers::accounts::membership::{AccountMembership, Listing};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::member_of::is_same_role;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::limits::MAX_MEMBERS_PER_ACCOUNT;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Base64, PageToken};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

const DEFAULT_PAGE_MEMBERS: usize = 100;
const MAX_FILTER_ROLES: usize = 100;
/// How many records one request reads at once.
const MAX_CONCURRENT_READS: usize = 32;
const PAGE_POSITION_BYTES: usize = 32;

impl CustomersService {
    pub(super) async fn list_accounts(
        &self,
        call: CallContext,
        request: v1::ListCustomerAccountsRequest,
    ) -> Result<v1::ListCustomerAccountsResponse, Status> {
        let workspace = validate_workspace(&request.workspace)?;
        let key = parse_identifier("customer", request.customer.clone())?;
        let person = self.read_existing_customer(&call, workspace, key).await?;

        let records = self.api.actions.signals.records();
        let mut reads = Vec::new();
        for membership in person.accounts() {
            reads.push(read_customer(&*records, workspace, membership.account_key(), call.until));
        }
        let reading = stream::iter(reads).buffered(MAX_CONCURRENT_READS);
        let found: Vec<Arc<Customer>> = reading.try_collect().await.map_err(unreachable_status)?;

        let accounts = person.accounts().zip(found).map(|(membership, account)| {
            account_to_proto(workspace, &person, membership, &account)
        });
        Ok(v1::ListCustomerAccountsResponse { accounts: accounts.collect() })
    }

    pub(super) async fn list_members(
        &self,
        call: CallContext,
        request: v1::ListAccountMembersRequest,
    ) -> Result<v1::ListAccountMembersResponse, Status> {
        let workspace = validate_workspace(&request.workspace)?;
        let key = parse_identifier("account", request.account.clone())?;
        let roles = &request.roles;
        if roles.len() > MAX_FILTER_ROLES {
            return Err(invalid_field("roles", format!("expected at most {MAX_FILTER_ROLES}")));
        }
        let page_size = match request.page_size {
            0 => DEFAULT_PAGE_MEMBERS,
            size => MAX_MEMBERS_PER_ACCOUNT.min(size as usize),
        };
        let is_position = |token: &Base64| token.0.len() == PAGE_POSITION_BYTES;
        let after = page_token::read_matching(&request.page_token, is_position)?;

        // Choose the page from the account's list.
        let account = self.read_existing_customer(&call, workspace, key).await?;
        let matching =
            Vec::from_iter(account.members.listed().filter(|entry| is_wanted(roles, &entry.role)));
        let start = after
            .map_or(0, |after| matching.partition_point(|entry| page_position(entry).0 <= after.0));
        let end = matching.len().min(start + page_size);
        let page = &matching[start..end];
        let next = page.last().filter(|_| end < matching.len()).map(|last| page_position(last));

        // The list can lag behind, so describe each member from their own record.
        let records = self.api.actions.signals.records();
        let mut reads = Vec::new();
        for entry in page {
            reads.push(read_member(&*records, workspace, entry, call.until));
        }
        let reading = stream::iter(reads).buffered(MAX_CONCURRENT_READS);
        let found: Vec<Option<Member>> = reading.try_collect().await.map_err(unreachable_status)?;

        let members = found.iter().flatten().filter(|one| is_wanted(roles, &one.membership.role));
        Ok(v1::ListAccountMembersResponse {
            members: members.map(member_to_proto).collect(),
            next_page_token: next.encode(),
            total: matching.len() as u32,
            unlisted: account.members.waiting_count() as u32,
        })
    }

    /// Reads the customer that an identifier leads to, and fails if there is none.
    async fn read_existing_customer(
        &self,
        call: &CallContext,
        workspace: &str,
        key: Identifier,
    ) -> Result<Arc<Customer>, Status> {
        let records = self.api.actions.signals.records();
        let reading = read_customer(&*records, workspace, key.clone(), call.until);
        let customer = reading.await.map_err(unreachable_status)?;

        // An unknown identifier reads as an empty customer, and so can a real one.
        if *customer == Customer::new(key.clone()) {
            let request = v1::GetCustomerRequest {
                workspace: workspace.to_owned(),
                customer: Some(identifier_to_proto(&key)),
                options: None,
            };
            Box::pin(self.get(*call, request)).await?;
        }
        Ok(customer)
    }
}

fn unreachable_status(error: Unreachable) -> Status {
    with_reason(Code::Unavailable, "not_owner", format!("{error}; try again"))
}

fn is_wanted(roles: &[String], role: &str) -> bool {
    roles.is_empty() || roles.iter().any(|wanted| is_same_role(wanted.trim(), role))
}

/// An entry's place in its list. The bytes sort like the entries.
fn page_position(entry: &MemberEntry) -> Base64 {
    Base64([entry.member.0.to_be_bytes(), entry.account.0.to_be_bytes()].concat())
}

fn account_to_proto(
    workspace: &str,
    person: &Customer,
    membership: &AccountMembership,
    account: &Customer,
) -> v1::CustomerAccount {
    let member = record_hash(workspace, &person.key);
    let entry = account.members.get(member, record_hash(workspace, &membership.account_key()));
    let listing = match (entry.map(|entry| entry.status), membership.listing) {
        (Some(MemberStatus::Listed), _) => v1::MemberListing::Listed,
        (Some(MemberStatus::Waiting), _) | (_, Listing::AccountFull) => {
            v1::MemberListing::AccountFull
        }
        _ => v1::MemberListing::Pending,
    };

    v1::CustomerAccount {
        account_id: membership.account_id.clone(),
        role: membership.role.clone(),
        name: shorten(&display_name(account)),
        occurred: membership.occurred.0,
        listing: listing.into(),
        member_count: account.members.listed().count() as u32,
    }
}

fn member_to_proto(member: &Member) -> v1::AccountMember {
    let customer = &*member.customer;
    v1::AccountMember {
        identifiers: customer.identifiers.iter().map(identifier_to_proto).collect(),
        name: shorten(&display_name(customer)),
        role: member.membership.role.clone(),
        account_id: member.membership.account_id.clone(),
        occurred: member.membership.occurred.0,
        email: customer.address("email").unwrap_or_default(),
    }
}
