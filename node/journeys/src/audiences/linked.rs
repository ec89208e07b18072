//! In a workspace that links identifiers, a member may already be known under another key.

use super::assess::{Candidate, EnrolmentSettings};
use crate::linking::commands;
use sojourn_engine::request::CustomerKey;
use sojourn_journey::linking::Settings;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use tonic::Status;

/// Candidates that are looked up at the same time.
const MAX_CONCURRENT_LOOKUPS: usize = 64;

/// Points each candidate at the existing customer whom their signal would reach.
pub(super) async fn resolve_candidates(
    api: &ApiContext,
    call: &CallContext,
    campaign: &EnrolmentSettings,
    candidates: &mut [Candidate],
) -> Result<(), Status> {
    let view = api.catalog.newest_view();
    let Some(settings) = view.identity(&campaign.workspace) else {
        return Ok(());
    };
    for chunk in candidates.chunks_mut(MAX_CONCURRENT_LOOKUPS) {
        let mut lookups = Vec::new();
        for candidate in chunk {
            lookups.push(resolve_candidate(api, call, campaign, settings, candidate));
        }
        futures::future::try_join_all(lookups).await?;
    }
    Ok(())
}

/// The signal may merge several customers. If one of them has been in the journey, that one counts.
async fn resolve_candidate(
    api: &ApiContext,
    call: &CallContext,
    campaign: &EnrolmentSettings,
    settings: &Settings,
    candidate: &mut Candidate,
) -> Result<(), Status> {
    let identifiers = match settings.route(&candidate.signal.identifiers) {
        Ok(Some(route)) => route.identifiers,
        Ok(None) | Err(_) => vec![candidate.customer.key.clone()],
    };
    let mut found = Vec::new();
    for identifier in &identifiers {
        found.extend(commands::resolve(api, call, &campaign.workspace, identifier).await?);
    }
    let with_run = found
        .iter()
        .find(|customer| customer.runs.iter().any(|run| run.journey == campaign.journey));
    if let Some(customer) = with_run.or(found.first()) {
        candidate.customer = CustomerKey::new(&campaign.workspace, customer.key.clone());
    }
    Ok(())
}
