//! Registers the RPCs and jobs of backups.

use super::schedule;
use super::service::{self, BackupsService};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let backups = BackupsService {
        api: registry.api.clone(),
        exports: Default::default(),
    };
    registry.add_job(Job::restartable(
        "backup_expiry",
        &backups.exports,
        service::expire,
    ));
    rpcs!(registry, backups => backups {
        Prepare => BackupsService::prepare, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Pause => BackupsService::pause, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Mark => BackupsService::mark, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Read => BackupsService::read, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
        Finish => BackupsService::finish, Receiver, ClusterBackup, limit SMALL_MESSAGE_BYTES;
    });
    let (plan, server) = (registry.config.backup.clone(), registry.own_address.clone());
    let context = (registry.api.membership.clone(), plan, server);
    let run = |(membership, plan, server)| schedule::run(membership, plan, server);
    registry.add_job(Job::restartable("scheduled_backups", &context, run));
}
