//! Lists an audience's members.

use super::membership::{catalog_if_current, member_to_proto, refreshed_if_stale};
use super::{AudiencesService, audience_index, not_found};
use crate::executions::list::resolve_page_size;
use crate::executions::run_blocking_read;
use crate::index::candidates::ranges_of_members;
use crate::walk::{CustomerWalk, MAX_PAGE_BYTES, fraction_complete};
use prost::Message;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::audience::{AudienceKey, Audiences};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::{rpc, v1};
use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::Status;

pub(super) async fn list(
    service: &AudiencesService,
    call: CallContext,
    request: v1::ListAudienceMembersRequest,
) -> Result<v1::ListAudienceMembersResponse, Status> {
    read_page(&service.api, &call, &request).await
}

/// The hashes of the keys of all of an audience's members. This may read every customer, so it
/// can outlast a request.
///
/// # Errors
/// The audience does not exist or is edited in the meantime, or a shard cannot be read.
pub async fn member_hashes(
    api: &ApiContext,
    workspace: &str,
    audience: &str,
) -> Result<HashSet<u64>, Status> {
    let mut request = v1::ListAudienceMembersRequest {
        workspace: workspace.to_owned(),
        name: audience.to_owned(),
        hashes_only: true,
        ..Default::default()
    };
    let mut hashes = HashSet::new();
    loop {
        let page = read_page(api, &CallContext::internal(), &request).await?;
        hashes.extend(page.hashes);
        if page.next_page_token.is_empty() {
            return Ok(hashes);
        }
        request.page_token = page.next_page_token;
    }
}

pub(crate) async fn read_page(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListAudienceMembersRequest,
) -> Result<v1::ListAudienceMembersResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let name = &request.name;
    let size = resolve_page_size(request.page_size)?;
    let index = audience_index(&api.catalog.newest_view(), space);
    let saved = index.get(name).ok_or_else(|| not_found(space, name))?;

    let subject = format!("{space} {name} {}", saved.revision);
    let start = CustomerWalk::new(call, &subject, &request.page_token)?;
    let first = api.shards.shard_of(start.from);
    let count = api.shards.count();
    let mut page = v1::ListAudienceMembersResponse::default();
    for number in call.shards(first, count) {
        let walk = start.in_shard(number, count);
        let room = size.saturating_sub(page.members.len());
        if number > first
            && (room == 0 || page.encoded_len() >= MAX_PAGE_BYTES || walk.is_out_of_time())
        {
            page.next_page_token = walk.token();
            break;
        }

        let request = v1::ListAudienceMembersRequest {
            workspace: space.to_owned(),
            page_size: room as u32,
            page_token: walk.token(),
            ..request.clone()
        };
        let here = |shard: Arc<Shard>, _: ReadFreshness| {
            let index = index.clone();
            let request = request.clone();
            let catalog = catalog_if_current(api);
            run_blocking_read(move || {
                list_in_shard(&shard, &index, catalog.as_deref(), &request, walk)
            })
        };
        let call = call.for_shard(number);
        let method = rpc::audiences::ListMembers;
        let part = api.owners.read(&call, number, &request, None, here, method).await?;

        page.members.extend(part.members);
        page.hashes.extend(part.hashes);
        page.next_page_token = part.next_page_token;
        if !page.next_page_token.is_empty() {
            break;
        }
    }

    page.progress = fraction_complete(&page.next_page_token);
    Ok(page)
}

fn list_in_shard(
    shard: &Shard,
    index: &Audiences,
    catalog: Option<&CatalogState>,
    request: &v1::ListAudienceMembersRequest,
    walk: CustomerWalk,
) -> Result<v1::ListAudienceMembersResponse, Status> {
    let key = AudienceKey::from_name(&request.name);
    let space = request.workspace.as_str();
    let ranges = ranges_of_members(shard, space, index, &[request.name.as_str()], walk.from);

    let now = clock::wall();
    let mut page = v1::ListAudienceMembersResponse::default();
    let mut bytes = 0;
    let token =
        walk.visit_in_ranges(shard, space, &ranges, RecordDetail::Whole, |hash, record| {
            let customer = refreshed_if_stale(shard, index, hash, &record, now)?;
            let Some(membership) = customer.audiences.get(key).filter(|m| m.member) else {
                return Ok(ControlFlow::Continue(()));
            };

            if request.hashes_only {
                bytes += size_of_val(&hash);
                page.hashes.push(hash);
            } else {
                let attributes = customer
                    .attributes
                    .iter()
                    .filter(|_| request.attributes)
                    .map(|(name, one)| (name.clone(), one.value.to_text()));
                let member = v1::AudienceCustomer {
                    since: Some(membership.since.0),
                    leaves_at: membership.next.map(|next| next.0),
                    attributes: attributes.collect(),
                    ..member_to_proto(catalog, &request.workspace, &customer)
                };
                bytes += member.encoded_len();
                page.members.push(member);
            }

            let is_full =
                page.members.len() >= request.page_size as usize || bytes >= MAX_PAGE_BYTES;
            Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
    page.next_page_token = token;
    Ok(page)
}
