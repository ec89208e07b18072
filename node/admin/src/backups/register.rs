//! Registers the RPCs and jobs of backups.

use super::consent::recorder::Recorder;
use super::leftovers::LeftoverBackups;
use super::service::{self, BackupsService};
use super::{metrics, schedule};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;

pub(crate) fn register(registry: &mut Registry<'_>) -> Arc<LeftoverBackups> {
    let backups = BackupsService {
        api: registry.api.clone(),
        exports: Default::default(),
        keep_days: registry.config.backup.keep_days,
    };
    registry.add_job(Job::restartable(
        "backup_expiry",
        &backups.exports,
        service::expire_idle_sessions,
    ));
    rpcs!(registry, backups => backups {
        Prepare => BackupsService::prepare, Receiver, ClusterBackup, limit MAX_SMALL_MESSAGE_BYTES;
        Pause => BackupsService::pause, Receiver, ClusterBackup, limit MAX_SMALL_MESSAGE_BYTES;
        Mark => BackupsService::mark, Receiver, ClusterBackup, limit MAX_SMALL_MESSAGE_BYTES;
        Read => BackupsService::read, Receiver, ClusterBackup, limit MAX_SMALL_MESSAGE_BYTES;
        Finish => BackupsService::finish, Receiver, ClusterBackup, limit MAX_SMALL_MESSAGE_BYTES;
    });

    let plan = registry.config.backup.clone();
    let server = registry.own_address.clone();
    let context = (registry.api.membership.clone(), plan, server);
    let run = |(membership, plan, server)| schedule::run(membership, plan, server);
    registry.add_job(Job::restartable("scheduled_backups", &context, run));

    let recorder = Recorder::new(registry.api.membership.clone(), &registry.config.backup);
    registry.add_job(Job::restartable("consent_log", &recorder, Recorder::run));
    let flushed = recorder.clone();
    registry.add_shutdown_flush("the consent log", move || Box::pin(flushed.clone().flush()));
    registry.add_metrics(move |scrape| metrics::collect(&recorder, scrape));

    let leftovers = Arc::<LeftoverBackups>::default();
    let context =
        (leftovers.clone(), registry.api.membership.clone(), registry.config.backup.clone());
    let watch = |(leftovers, node, plan)| LeftoverBackups::watch(leftovers, node, plan);
    registry.add_job(Job::restartable("leftover_backups", &context, watch));
    let reported = leftovers.clone();
    registry.add_notices(Box::new(move |_| reported.notices()));
    leftovers
}
