//! `Journeys.GetStranded`: counts the customers whom `reorder_within` would have moved.

use super::{JourneysService, find_published};
use crate::executions::filter::Filter;
use crate::executions::list::visit_executions;
use crate::executions::out_of_order::MissedSignalReader;
use crate::executions::{read_error_status, run_blocking_read};
use sojourn_engine::access::Permission;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_engine::shard::replica::customer::customer_of;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits::MAX_REORDER_PERIOD;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// How long each node searches its shards.
const SCAN_TIME_LIMIT: Duration = Duration::from_millis(500);
/// The count is advice, so it waits only briefly for a shard that has no owner.
const CALL_TIME_LIMIT: Duration = Duration::from_secs(2);
const MAX_EXAMPLE_EXECUTIONS: usize = 5;

/// The versions that lack `reorder_within`, by number.
type VersionsWithoutReorderWithin = BTreeMap<u32, Arc<CompiledJourney>>;

pub(super) async fn count_stranded_customers(
    service: &JourneysService,
    call: CallContext,
    request: v1::GetStrandedRequest,
) -> Result<v1::GetStrandedResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let journey = find_published(api, space, &request.journey)?;

    let mut versions = VersionsWithoutReorderWithin::new();
    for (&number, version) in &journey.versions {
        if let Ok(compiled) = &version.compiled
            && compiled.reorder_within.is_none()
            && [0, number].contains(&request.version)
        {
            versions.insert(number, compiled.clone());
        }
    }
    if versions.is_empty() {
        return Ok(v1::GetStrandedResponse::default());
    }

    let running = v1::ExecutionFilter {
        journeys: vec![request.journey.clone()],
        statuses: vec![v1::Status::Active as i32, v1::Status::Held as i32],
        ..Default::default()
    };
    let filter = &Arc::new(Filter::from_proto(space, Some(running)).await?);
    let versions = &Arc::new(versions);
    let deadline = Instant::now() + SCAN_TIME_LIMIT;
    let here = |shard: Arc<Shard>, until: Instant| {
        let filter = filter.clone();
        let versions = versions.clone();
        let until = until.min(deadline);
        run_blocking_read(move || {
            count_in_shard(&shard, &filter, &versions, until).map_err(|e| read_error_status(&e))
        })
    };
    let until = call.until.min(tokio::time::Instant::now() + CALL_TIME_LIMIT);
    let call = CallContext { until, ..call };
    let (parts, missing) =
        every_shard(api, &call, &request, here, rpc::journeys::GetStranded).await?;

    let mut total = v1::GetStrandedResponse { at_least: !missing.is_empty(), ..Default::default() };
    for part in parts {
        total.customers += part.customers;
        total.executions += part.executions;
        total.recoverable += part.recoverable;
        total.at_least |= part.at_least;
        total.examples.extend(part.examples);
    }
    let access = api.catalog.access();
    let may_see_ids = call.caller.require(&access, Permission::ExecutionsRead, space).is_ok();
    total.examples.truncate(if may_see_ids { MAX_EXAMPLE_EXECUTIONS } else { 0 });
    total.advice = format_advice(&total);
    Ok(total)
}

fn count_in_shard(
    shard: &Arc<Shard>,
    filter: &Filter,
    versions: &VersionsWithoutReorderWithin,
    until: Instant,
) -> Result<v1::GetStrandedResponse, ReadError> {
    let workspace = filter.workspace.as_str();
    let now = sojourn_engine::clock::wall();
    let mut found = v1::GetStrandedResponse::default();
    let mut last_customer = None;

    let mut examine = |hash: u64, execution: &Execution| -> Result<(), ReadError> {
        let Some(compiled) = versions.get(&execution.version) else { return Ok(()) };
        let (bucket, _) = read::bucket(&**shard, hash)?;
        let Some(record) = customer_of(&bucket, workspace, &execution.customer) else {
            return Ok(());
        };
        // The walk's copy may be older than the record, and so than the history that is read.
        let id = execution.id(workspace);
        let is_current = record
            .executions
            .iter()
            .any(|current| current.next == execution.next && current.id(workspace) == id);

        let reader = MissedSignalReader { shard, hash, record, execution, compiled, now };
        if is_current && !execution.awaits_catch_up() && reader.missed_move()?.is_some() {
            found.recoverable +=
                u64::from(reader.missed_move_within(MAX_REORDER_PERIOD)?.is_some());
            found.executions += 1;
            found.customers += u64::from(last_customer.replace(hash) != Some(hash));
            if found.examples.len() < MAX_EXAMPLE_EXECUTIONS {
                found.examples.push(id.to_string());
            }
        }
        Ok(())
    };

    let mut result = Ok(());
    let stopped = visit_executions(shard, filter, None, until, |(hash, ..), execution| {
        let has_time = Instant::now() < until;
        if has_time {
            result = examine(hash, execution);
        }
        has_time && result.is_ok()
    })?;
    match result {
        Ok(()) | Err(ReadError::Elsewhere) => {
            Ok(v1::GetStrandedResponse { at_least: stopped.is_some(), ..found })
        }
        Err(error) => Err(error),
    }
}

fn format_advice(found: &v1::GetStrandedResponse) -> String {
    let subject = match found.customers {
        0 => return String::new(),
        1 => "1 customer is".to_owned(),
        customers => format!("{customers} customers are"),
    };
    let bound = if found.at_least { "at least " } else { "" };
    let remedy = match found.executions - found.recoverable {
        0 => String::new(),
        too_old => {
            format!(", and manually correct the {too_old} whose signals are older than that")
        }
    };
    format!(
        "{bound}{subject} stuck because signals arrived out of order; migrate the executions to a version with \
         `reorder_within: {MAX_REORDER_PERIOD}`{remedy}"
    )
}
