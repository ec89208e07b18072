//! Registers the RPCs for executions.

use super::watch::{self, WatchService};
use super::{ExecutionsService, queries, timeline};
use crate::limits;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;
use tokio::sync::Semaphore;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, ExecutionsService::from(registry.api.clone()) => executions {
        Get => queries::get, Receiver, ExecutionsRead;
        List => queries::list, Receiver, ExecutionsRead;
        Count => queries::count, Receiver, ExecutionsRead;
        CountByWeek => ExecutionsService::count_by_week, Receiver, ExecutionsRead;
        Timeline => queries::timeline, Receiver, ExecutionsRead;
        Why => queries::why, Receiver, ExecutionsRead;
        Override => ExecutionsService::r#override, Receiver, ExecutionsOverride;
        Migrate => ExecutionsService::migrate, Receiver, ExecutionsOverride;
        Hold => ExecutionsService::hold, Receiver, ExecutionsAct;
        Resume => ExecutionsService::resume, Receiver, ExecutionsAct;
        Stop => ExecutionsService::stop, Receiver, ExecutionsAct;
        RetryAction => ExecutionsService::retry_action, Receiver, ExecutionsAct;
        SkipAction => ExecutionsService::skip_action, Receiver, ExecutionsAct;
        ClearIncident => ExecutionsService::clear_incident, Receiver, ExecutionsAct;
        GetReceipt => ExecutionsService::get_receipt, Receiver, SignalsSend;
    });

    let watches = WatchService {
        api: registry.api.clone(),
        forwarded: Arc::new(Semaphore::new(limits::MAX_FORWARDED_WATCHES)),
    };
    rpcs!(registry, watches => executions {
        Watch => watch::watch, Receiver, ExecutionsRead;
    });

    registry.api.router.set_timeline_reader(|api, request| {
        Box::pin(async move { timeline::read(&api, &CallContext::internal(), &request).await })
    });
}
