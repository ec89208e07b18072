//! `Journeys.GetStaleEntries`: counts the customers who have waited too long to enter a paused
//! journey.

use super::{JourneysService, find_published};
use crate::audiences::audience_index;
use crate::audiences::membership::refreshed_if_stale;
use crate::executions::run_blocking_read;
use crate::walk::CustomerWalk;
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_journey::customers::notice::is_internal;
use sojourn_journey::customers::waiting::StaleEntryStatus;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::{rpc, v1};
use std::ops::ControlFlow;
use std::sync::Arc;
use tonic::Status;

pub(super) async fn count(
    service: &JourneysService,
    call: CallContext,
    request: v1::GetStaleEntriesRequest,
) -> Result<v1::GetStaleEntriesResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let journey = find_published(api, space, &request.journey)?;
    let subject = format!("{space} {}", request.journey);
    let start = CustomerWalk::new(&call, &subject, &request.page_token)?;

    let mut page = v1::GetStaleEntriesResponse::default();
    let is_first_page = request.page_token.is_empty();
    if !can_have_stale_entries(&journey)
        || (is_first_page && service.info(&call, space, &journey).await.waiting_customers == 0)
    {
        return Ok(page);
    }

    let first = api.shards.shard_of(start.from);
    let count = api.shards.count();
    for number in call.shards(first, count) {
        let walk = start.in_shard(number, count);
        if number > first && walk.is_out_of_time() {
            page.next_page_token = walk.token();
            break;
        }

        let request = v1::GetStaleEntriesRequest { page_token: walk.token(), ..request.clone() };
        let here = |shard: Arc<Shard>, _: ReadFreshness| {
            let space = space.to_owned();
            let journey = journey.clone();
            run_blocking_read(move || count_in_shard(&shard, walk, &space, &journey))
        };
        let call = call.for_shard(number);
        let method = rpc::journeys::GetStaleEntries;
        let part = api.owners.read(&call, number, &request, None, here, method).await?;
        page.stale += part.stale;
        page.admissible += part.admissible;
        page.next_page_token = part.next_page_token;
        if !page.next_page_token.is_empty() {
            break;
        }
    }
    Ok(page)
}

/// Whether an entry rule has `joins`, `leaves` or `date`. Other entries never become stale.
fn can_have_stale_entries(journey: &JourneyView) -> bool {
    let versions = journey.open_versions().filter_map(|version| version.compiled.as_ref().ok());
    let rules = versions.flat_map(|compiled| &compiled.entry);
    rules.flat_map(|rule| &rule.on).any(|kind| is_internal(kind))
}

fn count_in_shard(
    shard: &Shard,
    walk: CustomerWalk,
    space: &str,
    journey: &JourneyView,
) -> Result<v1::GetStaleEntriesResponse, Status> {
    let audiences = audience_index(&shard.context.view(), space);
    let now = clock::wall();
    let mut stale = 0;
    let mut admissible = 0;
    let next_page_token = walk.visit(shard, space, RecordDetail::Whole, |hash, record| {
        if record.customer.signals_queued_for(&journey.name).next().is_some() {
            let customer = refreshed_if_stale(shard, &audiences, hash, &record, now)?;
            let entry = customer.stale_entry_status(&journey.name, journey.pause, now);
            stale += u64::from(entry.is_some());
            admissible += u64::from(entry == Some(StaleEntryStatus::Admissible));
        }
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(v1::GetStaleEntriesResponse { stale, admissible, next_page_token })
}
