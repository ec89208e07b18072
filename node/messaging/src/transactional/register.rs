//! Registers the RPCs for transactional messages.

use super::{MessagesService, read, send};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, MessagesService::from(registry.api.clone()) => messages {
        Send => send::send, Receiver, MessagesSend, limit MAX_SMALL_MESSAGE_BYTES;
        Get => read::get, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        List => read::list, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListTemplates => read::list_templates, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Prepare => send::prepare, CatalogOwner, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
