//! Lists the runs of the broadcasts in a customer's archive.

use crate::executions::target::FoundCustomer;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_journey::customers::broadcast::{SENDING_STAGE, journey_name};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::limits::MAX_RUNS_PER_CUSTOMER;
use sojourn_proto::v1;

/// The latest archived runs, oldest first, with the times of their broadcasts.
pub(super) fn runs(space: &WorkspaceView, customer: &Customer) -> Vec<v1::CustomerRun> {
    let broadcasts = space.broadcasts.values();
    let mut archived = Vec::from_iter(broadcasts.filter_map(|broadcast| {
        let journey = journey_name(&broadcast.name);
        let id = customer.archived_execution(broadcast.batch, &journey)?;
        let is_listed = customer.runs.iter().any(|run| run.journey == journey);
        (!is_listed).then_some((broadcast, journey, id))
    }));
    archived.sort_by_key(|(broadcast, ..)| broadcast.batch);
    let excess = (archived.len() + customer.runs.len()).saturating_sub(MAX_RUNS_PER_CUSTOMER);
    let runs = archived.into_iter().skip(excess).map(|(broadcast, journey, id)| v1::CustomerRun {
        execution: id.to_string(),
        journey,
        version: 1,
        instance: None,
        status: v1::Status::Completed.into(),
        outcome: Some(SENDING_STAGE.to_owned()),
        started_at: broadcast.starts_at,
        ended_at: broadcast.ended_at,
    });
    runs.collect()
}

/// Gives the archived ones among a customer's runs their own times, if this record's history has
/// them. This blocks.
pub(super) fn fill_times_from_history(
    known: &FoundCustomer,
    runs: &mut [v1::CustomerRun],
) -> Result<(), ReadError> {
    let listed = known.customer.customer.runs.len();
    for run in runs.iter_mut().rev().skip(listed) {
        if let Ok(id) = run.execution.parse()
            && let Some(stored) = read::execution_by_id(&*known.shard, &known.customer, id)?
        {
            run.started_at = stored.started.at.0;
            run.ended_at = Some(stored.visit.began.at.0);
        }
    }
    Ok(())
}
