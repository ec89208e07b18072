//! Lists an audience's members.

use super::membership::{consent_source, current, customer_to};
use super::{AudiencesService, index, not_found};
use crate::executions::list::page_of;
use crate::executions::reading;
use crate::walk::{PAGE_BYTES, Walk, progress};
use prost::Message;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::Detail;
use sojourn_journey::customers::audience::{Audiences, Key};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::workspace;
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
    page(&service.api, &call, &request).await
}

/// The hashes of the keys of all of an audience's members. This reads every customer, so it can
/// outlast a request.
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
        let page = page(api, &CallContext::internal(), &request).await?;
        hashes.extend(page.hashes);
        if page.next_page_token.is_empty() {
            return Ok(hashes);
        }
        request.page_token = page.next_page_token;
    }
}

async fn page(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListAudienceMembersRequest,
) -> Result<v1::ListAudienceMembersResponse, Status> {
    let space = workspace(&request.workspace)?;
    let name = &request.name;
    let size = page_of(request.page_size)?;
    let index = index(&api.catalog.newest(), space);
    let saved = index.get(name).ok_or_else(|| not_found(space, name))?;

    let subject = format!("{space} {name} {}", saved.revision);
    let start = Walk::new(call, &subject, &request.page_token)?;
    let first = api.shards.of(start.from);
    let count = api.shards.count();
    let mut page = v1::ListAudienceMembersResponse::default();
    for number in call.shards(first, count) {
        let walk = start.in_shard(number, count);
        let room = size.saturating_sub(page.members.len());
        if number > first && (room == 0 || page.encoded_len() >= PAGE_BYTES || walk.is_late()) {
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
            let catalog = consent_source(api);
            reading(move || of_shard(&shard, &index, catalog.as_deref(), &request, walk))
        };
        let call = call.of_shard(number);
        let method = rpc::audiences::ListMembers;
        let part = api.owners.read(&call, number, &request, None, here, method).await?;

        page.members.extend(part.members);
        page.hashes.extend(part.hashes);
        page.next_page_token = part.next_page_token;
        if !page.next_page_token.is_empty() {
            break;
        }
    }

    page.progress = progress(&page.next_page_token);
    Ok(page)
}

fn of_shard(
    shard: &Shard,
    index: &Audiences,
    catalog: Option<&CatalogState>,
    request: &v1::ListAudienceMembersRequest,
    walk: Walk,
) -> Result<v1::ListAudienceMembersResponse, Status> {
    let key = Key::of(&request.name);
    let now = clock::wall();
    let mut page = v1::ListAudienceMembersResponse::default();
    let mut bytes = 0;
    let token = walk.visit(shard, &request.workspace, Detail::Whole, |hash, record| {
        let customer = current(shard, index, hash, &record, now)?;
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
                ..customer_to(catalog, &request.workspace, &customer)
            };
            bytes += member.encoded_len();
            page.members.push(member);
        }

        let is_full = page.members.len() >= request.page_size as usize || bytes >= PAGE_BYTES;
        Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    page.next_page_token = token;
    Ok(page)
}
