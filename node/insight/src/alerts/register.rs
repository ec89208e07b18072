//! Registers the RPCs, jobs and metrics of alerts.

use super::service::AlertsService;
use super::{deliver, metrics, recipients, run_alert_checks};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    rpcs!(registry, AlertsService::from(api.clone()) => alerts {
        List => AlertsService::list, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
        GetSettings => AlertsService::get_settings, CatalogOwner, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
        PutSettings => AlertsService::put_settings, CatalogOwner, JourneysPublish;
        SendTest => AlertsService::send_test, CatalogOwner, JourneysPublish, limit MAX_SMALL_MESSAGE_BYTES;
        GetShardCounts => AlertsService::get_shard_counts, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
    });
    registry.subscriptions.add(recipients::subscriptions);
    let checks = Arc::<metrics::CheckCounters>::default();
    registry.add_job(Job::restartable(
        "alert_checks",
        &(api.clone(), checks.clone()),
        run_alert_checks,
    ));
    registry.add_job(Job::restartable("alert_notifications", &api, deliver::run_notification_loop));
    registry.add_metrics(move |scrape| metrics::collect(scrape, &api, &checks));
}
