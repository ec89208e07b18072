//! Predicts what a replay would do, by planning each signal against its customer's current record.

use crate::hooks::deliver::HookIntake;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::validate_signal;
use sojourn_journey::customers::plan::{PlanPart, plan};
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::executions::customers_reached_by;
use sojourn_node_journeys::linking::commands::resolve;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::Status;

/// Customers that are read at the same time.
const MAX_CONCURRENT_LOOKUPS: usize = 64;

/// Adds the signals' times, and the journeys that they would start, to the response of a dry run.
pub(super) async fn add_to_response(
    intake: &HookIntake,
    call: &CallContext,
    signals: &[v1::Signal],
    response: &mut v1::ReplayHookEventsResponse,
) -> Result<(), Status> {
    response.oldest_at = signals.iter().filter_map(|signal| signal.time).min();
    response.newest_at = signals.iter().filter_map(|signal| signal.time).max();
    let mut all = BTreeSet::new();
    for chunk in signals.chunks(MAX_CONCURRENT_LOOKUPS) {
        let each = Vec::from_iter(
            chunk.iter().map(|signal| predict_journey_entries(intake, call, signal)),
        );
        let found = futures::future::try_join_all(each).await?;
        all.extend(found.into_iter().flatten());
    }
    for (journey, _) in all {
        *response.starts.entry(journey).or_default() += 1;
    }
    Ok(())
}

/// The journeys that a signal would start, each with the key of its customer.
async fn predict_journey_entries(
    intake: &HookIntake,
    call: &CallContext,
    sent: &v1::Signal,
) -> Result<Vec<(String, Identifier)>, Status> {
    let space = &intake.hook.workspace;
    let view = intake.api.catalog.newest_view();
    let Ok(mut signal) = validate_signal(sent.clone()).map(|checked| checked.signal) else {
        return Ok(Vec::new());
    };

    let cleaned =
        view.identity(space).map(|settings| settings.route_and_rewrite_identifiers(&mut signal));
    let reached =
        customers_reached_by(&intake.api, call, space, "identifiers", &sent.identifiers).await?;
    if matches!(cleaned, Some(Err(_))) {
        return Ok(Vec::new());
    }
    // Among customers who would be merged, one with runs decides whether a journey can start again.
    let Some(customer) = reached.iter().min_by_key(|one| one.runs.is_empty()) else {
        return Ok(Vec::new());
    };

    let catalog = view.workspace_or_empty(space);
    let key = &customer.key;
    let record = resolve(&intake.api, call, space, key).await?.map(Arc::new);
    let parts = plan(catalog, record.as_ref(), key, &signal, clock::wall()).parts;

    let entries = parts.into_iter().filter_map(|part| match part {
        PlanPart::Enter { journey, .. } => Some((journey, key.clone())),
        _ => None,
    });
    Ok(entries.collect())
}
