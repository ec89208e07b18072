//! Registers the RPCs that read the audit trail.

use super::{AUDIT_QUERY_BYTES, AuditService};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    registry.add_job(Job::restartable("audit_names", &api, super::names::forget_expired_names));
    rpcs!(registry, AuditService::from(registry.api.clone()) => audit {
        List => AuditService::list, Receiver, AuditRead, limit AUDIT_QUERY_BYTES;
        Watch => AuditService::watch, Receiver, AuditRead, limit AUDIT_QUERY_BYTES;
        Export => AuditService::export, Receiver, AuditRead, limit AUDIT_QUERY_BYTES;
    });
}
