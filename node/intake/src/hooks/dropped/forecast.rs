//! Predicts what a replay would do, by planning each signal against its customer's current record.

use crate::hooks::deliver::Intake;
use sojourn_engine::clock;
use sojourn_engine::convert::signal::signal_from;
use sojourn_journey::customer::Customer;
use sojourn_journey::plan::{PlanPart, plan};
use sojourn_journey::signal::Identifier;
use sojourn_node_journeys::linking::commands::resolve;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::Status;

/// Customers that are read at the same time.
const LOOKUPS: usize = 64;

/// Adds the signals' times, and the journeys that they would start, to the response of a dry run.
pub(super) async fn describe(
    intake: &Intake,
    call: &CallContext,
    signals: &[v1::Signal],
    response: &mut v1::ReplayHookEventsResponse,
) -> Result<(), Status> {
    response.oldest_at = signals.iter().filter_map(|signal| signal.time).min();
    response.newest_at = signals.iter().filter_map(|signal| signal.time).max();
    let mut all = BTreeSet::new();
    for chunk in signals.chunks(LOOKUPS) {
        let each = Vec::from_iter(chunk.iter().map(|signal| entries(intake, call, signal)));
        let found = futures::future::try_join_all(each).await?;
        all.extend(found.into_iter().flatten());
    }
    for (journey, _) in all {
        *response.starts.entry(journey).or_default() += 1;
    }
    Ok(())
}

/// The journeys that a signal would start, each with the key of its customer.
async fn entries(
    intake: &Intake,
    call: &CallContext,
    sent: &v1::Signal,
) -> Result<Vec<(String, Identifier)>, Status> {
    let (space, view) = (&intake.hook.workspace, intake.api.catalog.newest());
    let Ok(mut signal) = signal_from(sent.clone()).map(|checked| checked.signal) else {
        return Ok(Vec::new());
    };
    let identity = view.identity(space);
    let Ok(route) = identity.map_or(Ok(None), |settings| settings.clean(&mut signal)) else {
        return Ok(Vec::new());
    };
    let linked = &signal.identifiers[..route.map_or(1, |route| route.identifiers.len())];
    let (new, mut record) = (Customer::new(linked[0].clone()), None);
    for key in linked {
        let found = resolve(&intake.api, call, space, key).await?;
        record = found.filter(|found| {
            *key == new.key
                || identity.is_some_and(|rules| rules.conflict(&new, found, linked, key).is_none())
        });
        if record.is_some() {
            break;
        }
    }
    let (catalog, record) = (view.workspace_or_empty(space), record.map(Arc::new));
    let key = record.as_ref().map_or(&new.key, |record| &record.key);
    let parts = plan(catalog, record.as_ref(), key, &signal, clock::wall()).parts;
    let entries = parts.into_iter().filter_map(|part| match part {
        PlanPart::Enter { journey, .. } => Some((journey, key.clone())),
        _ => None,
    });
    Ok(entries.collect())
}
