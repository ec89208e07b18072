//! Lists customers as the rows of a contact list, which an import reads with the same meaning.

mod cells;

use super::CustomersService;
use crate::audiences::membership::{catalog_if_current, refreshed_if_stale};
use crate::audiences::{audience_index, revision_of};
use crate::executions::run_blocking_read;
use crate::walk::{CustomerWalk, MAX_PAGE_BYTES, fraction_complete};
use prost::Message;
use sojourn_engine::clock;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::audience::AudienceKey;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::rpc;
use sojourn_proto::v1::{CustomerRow, ListCustomerRowsRequest, ListCustomerRowsResponse};
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::{Code, Status};

impl CustomersService {
    pub(super) async fn list_rows(
        &self,
        call: CallContext,
        request: ListCustomerRowsRequest,
    ) -> Result<ListCustomerRowsResponse, Status> {
        let api = &self.api;
        let space = validate_workspace(&request.workspace)?;
        let audience = &request.audience;
        let revision = if audience.is_empty() { 0 } else { revision_of(api, space, audience)? };
        let start = CustomerWalk::new(
            &call,
            &format!("{space} rows {audience} {revision}"),
            &request.page_token,
        )?;

        let read = |shard: u16, walk: CustomerWalk| {
            let request = ListCustomerRowsRequest {
                workspace: space.to_owned(),
                audience: audience.clone(),
                page_token: walk.token(),
            };
            let call = call.for_shard(shard);
            async move {
                let here = |shard: Arc<Shard>, _: ReadFreshness| {
                    let api = api.clone();
                    let request = request.clone();
                    run_blocking_read(move || list_rows_in_shard(&api, &shard, &request, walk))
                };
                api.owners.read(&call, shard, &request, None, here, rpc::customers::ListRows).await
            }
        };
        let (parts, next_page_token) = start
            .read_shards(api, &call, read, |part: &ListCustomerRowsResponse| {
                part.next_page_token.clone()
            })
            .await?;

        let progress = fraction_complete(&next_page_token);
        let mut page = ListCustomerRowsResponse { next_page_token, progress, ..Default::default() };
        for part in parts {
            page.rows.extend(part.rows);
            for (heading, rank) in part.headings {
                add_heading_with_lowest_rank(&mut page, heading, rank);
            }
        }
        Ok(page)
    }
}

fn add_heading_with_lowest_rank(page: &mut ListCustomerRowsResponse, heading: String, rank: u32) {
    let lowest = page.headings.entry(heading).or_insert(rank);
    *lowest = rank.min(*lowest);
}

fn list_rows_in_shard(
    api: &ApiContext,
    shard: &Shard,
    request: &ListCustomerRowsRequest,
    walk: CustomerWalk,
) -> Result<ListCustomerRowsResponse, Status> {
    let space = request.workspace.as_str();
    let catalog = catalog_if_current(api).ok_or_else(|| {
        with_reason(
            Code::Unavailable,
            "lagging",
            "a node's suppression list may be out of date; try again",
        )
    })?;
    let policy = api.actions.contact_policy(space).unwrap_or_default();
    let index = audience_index(&api.catalog.newest_view(), space);
    let audience =
        (!request.audience.is_empty()).then(|| AudienceKey::from_name(&request.audience));
    let now = clock::wall();

    let mut page = ListCustomerRowsResponse::default();
    let mut bytes = 0;
    let token = walk.visit(shard, space, RecordDetail::Whole, |hash, record| {
        if let Some(key) = audience
            && !refreshed_if_stale(shard, &index, hash, &record, now)?.audiences.is_member(key, now)
        {
            return Ok(ControlFlow::Continue(()));
        }

        let customer = &*record.customer;

        let mut row = CustomerRow {
            customer: Some(identifier_to_proto(&customer.key)),
            ..Default::default()
        };
        for cell in cells::customer_cells(&catalog, space, &policy, customer) {
            add_heading_with_lowest_rank(&mut page, cell.heading.clone(), cell.group as u32);
            row.cells.insert(cell.heading, cell.text);
        }
        bytes += row.encoded_len();
        page.rows.push(row);
        Ok(if bytes >= MAX_PAGE_BYTES { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    page.next_page_token = token;
    Ok(page)
}
