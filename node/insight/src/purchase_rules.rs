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
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// How often the catalog's owner looks for changes that build no new view.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest pause between two counts of a workspace's orders.
const MAX_COUNT_PAUSE: Duration = Duration::from_secs(30);

/// What the job remembers about a workspace.
struct Watched {
    derived: DerivedRules,
    /// When to count its orders next. The pause before that doubles with each count.
    next_count: Instant,
    pause: Duration,
}

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    registry.add_job(Job::restartable("purchase_rules", &api, run));
}

async fn run(api: Arc<ApiContext>) {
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
    api: &Arc<ApiContext>,
    workspace: &str,
    earlier: Option<Watched>,
) -> Result<Watched, Status> {
    let watched = match earlier.filter(|earlier| earlier.derived.is_current(api)) {
        Some(mut watched) => {
            follow_main_currency(api, workspace, &mut watched).await;
            watched
        }
        None => {
            let derived = DerivedRules::derive(api, workspace).await?;
            Watched { derived, next_count: Instant::now(), pause: POLL_INTERVAL }
        }
    };
    watched.derived.save(api).await?;
    Ok(watched)
}

/// Makes the currency of most orders the main one, unless someone has chosen that.
async fn follow_main_currency(api: &ApiContext, workspace: &str, watched: &mut Watched) {
    let Some(rules) = &mut watched.derived.rules else { return };
    let is_due = Instant::now() >= watched.next_count;
    if !is_due || rules.is_provisional || watched.derived.is_currency_chosen {
        return;
    }

    let counted = orders_by_currency(api, &CallContext::internal(), workspace).await;
    if let Ok(Some(orders)) = counted {
        // The signal catalogue may have forgotten them, or lost them in a crash.
        rules.has_received |= !orders.is_empty();
        rules.main_currency = main_currency_for(&rules.main_currency, &orders).to_owned();
    }
    watched.next_count = Instant::now() + watched.pause;
    watched.pause = MAX_COUNT_PAUSE.min(watched.pause * 2);
}
