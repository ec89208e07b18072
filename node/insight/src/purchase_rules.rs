//! The job that keeps each workspace's purchase rules in step with its meanings, integrations, goals
//! and orders. It also gives a workspace its first rules after an upgrade.

use crate::results::orders_by_currency;
use sojourn_engine::catalog::workspaces::is_closed;
use sojourn_formats::meanings::main_currency_for;
use sojourn_journey::feature::Feature;
use sojourn_node_journeys::meanings::DerivedRules;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::jobs::{Job, OwnerLoop};
use sojourn_node_runtime::registry::Registry;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// How often the catalog's owner looks for changes that build no new view.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often it counts the orders of a workspace that has a main currency. One that has none yet is
/// counted at every poll.
const CURRENCY_INTERVAL: Duration = Duration::from_secs(30);

/// What the job remembers about a workspace.
struct Watched {
    derived: DerivedRules,
    /// When its orders were last counted.
    counted_at: Option<Instant>,
}

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    registry.add_job(Job::restartable("purchase_rules", &api, run));
}

async fn run(api: ApiContext) {
    api.catalog.level().wait_for(Feature::PurchaseLedger).await;
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL).and_on_catalog_changes();
    let mut watched: BTreeMap<String, Watched> = BTreeMap::new();
    loop {
        owner.next_turn().await;

        let mut earlier = std::mem::take(&mut watched);
        for workspace in open_workspaces(&api) {
            match Box::pin(update(&api, &workspace, earlier.remove(&workspace))).await {
                Ok(updated) => drop(watched.insert(workspace, updated)),
                Err(status) => {
                    let error = status.message();
                    tracing::debug!(workspace, error, "the purchase rules were not saved");
                }
            }
        }
    }
}

fn open_workspaces(api: &ApiContext) -> Vec<String> {
    let state = api.catalog.state();
    let mut names = state.workspace_names();
    names.retain(|name| !state.workspaces.get(name).is_some_and(is_closed));
    names.into_iter().map(str::to_owned).collect()
}

async fn update(
    api: &ApiContext,
    workspace: &str,
    earlier: Option<Watched>,
) -> Result<Watched, Status> {
    let mut counted_at = earlier.as_ref().and_then(|earlier| earlier.counted_at);
    let mut derived = match earlier.filter(|earlier| earlier.derived.is_current(api)) {
        Some(earlier) => earlier.derived,
        None => {
            let derived = DerivedRules::derive(api, workspace).await?;
            if derived.is_new() {
                // The orders are counted once the new rules apply.
                derived.save(api).await?;
                return Ok(Watched { derived, counted_at: None });
            }
            derived
        }
    };

    if let Some(rules) = &mut derived.rules
        && rules.has_received
        && !derived.is_currency_chosen
    {
        let is_known = !rules.main_currency.is_empty();
        let interval = if is_known { CURRENCY_INTERVAL } else { POLL_INTERVAL };
        if counted_at.is_none_or(|at| at.elapsed() >= interval) {
            counted_at = Some(Instant::now());
            let call = CallContext::internal();
            if let Ok(Some(orders)) = orders_by_currency(api, &call, workspace).await {
                rules.main_currency = main_currency_for(&rules.main_currency, &orders).to_owned();
            }
        }
    }
    derived.save(api).await?;
    Ok(Watched { derived, counted_at })
}
