//! Registers the RPCs that start and end the test of an email.

use super::{add, keep};
use crate::batches::BatchesService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, batches: &BatchesService) {
    rpcs!(registry, batches.clone() => experiments {
        AddEmailVersion => add::add_version, Receiver, JourneysRead;
        KeepEmailVersion => keep::keep_version, CatalogOwner, JourneysPublish, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
