//! Registers the RPCs that accept signals.

use super::SignalsService;
use crate::hooks::HooksService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, hooks: HooksService) -> SignalsService {
    let service = SignalsService { api: registry.api.clone(), hooks };
    rpcs!(registry, service.clone() => signals {
        Send => SignalsService::send, Direct, SignalsSend;
        SendBatch => SignalsService::send_batch, Direct, SignalsSend;
        SendStream => SignalsService::stream::<rpc::signals::SendStream>, Direct, SignalsSend;
        Stream => SignalsService::stream::<rpc::signals::Stream>, Direct, SignalsSend;
        ListUnmatched => SignalsService::list_unmatched, Receiver, SignalsRead;
    });
    service
}
