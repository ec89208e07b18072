//! The Sending service, which pauses, resumes and discards the outgoing messages of a workspace or
//! the cluster.
//!
//! Pauses are stored in the catalog ([`sojourn_engine::catalog::sending`]), and the owner of each
//! shard enforces them.

mod change;
mod register;
mod status;

pub(crate) use register::register;
pub(crate) use status::{WaitingEmails, emails_with_template};

use sojourn_engine::access::EVERYWHERE;
use sojourn_node_runtime::fields::workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tonic::Status;

type Outcome = Result<v1::SendingStatus, Status>;

service!(SendingService {
    /// Limits how many shards this node counts at once.
    scans: Arc<Semaphore>,
});

impl SendingService {
    async fn get(&self, call: &CallContext, request: &v1::GetSendingRequest) -> Outcome {
        let scope = workspace(&request.workspace)?;
        status::get(self, call, scope, request.count).await
    }

    async fn pause(&self, call: &CallContext, request: &v1::PauseSendingRequest) -> Outcome {
        let scope = workspace(&request.workspace)?;
        change::pause(self, call, scope, &request.actor, &request.reason).await
    }

    async fn resume(&self, call: &CallContext, request: &v1::ResumeSendingRequest) -> Outcome {
        let scope = workspace(&request.workspace)?;
        change::resume(self, call, scope, &request.actor).await
    }

    async fn discard(&self, call: &CallContext, request: &v1::DiscardMessagesRequest) -> Outcome {
        let scope = workspace(&request.workspace)?;
        let actor = &request.actor;
        let journey = &request.journey;
        change::discard(self, call, scope, actor, request.revision, journey).await
    }

    async fn get_cluster(
        &self,
        call: &CallContext,
        request: &v1::GetClusterSendingRequest,
    ) -> Outcome {
        status::get(self, call, EVERYWHERE, request.count).await
    }

    async fn pause_cluster(
        &self,
        call: &CallContext,
        request: &v1::PauseClusterSendingRequest,
    ) -> Outcome {
        if request.hold {
            return change::set_hold(self, call, &request.actor, true).await;
        }
        change::pause(self, call, EVERYWHERE, &request.actor, &request.reason).await
    }

    async fn resume_cluster(
        &self,
        call: &CallContext,
        request: &v1::ResumeClusterSendingRequest,
    ) -> Outcome {
        if request.only_hold {
            return change::set_hold(self, call, &request.actor, false).await;
        }
        change::resume(self, call, EVERYWHERE, &request.actor).await
    }

    async fn discard_cluster(
        &self,
        call: &CallContext,
        request: &v1::DiscardClusterMessagesRequest,
    ) -> Outcome {
        change::discard(self, call, EVERYWHERE, &request.actor, request.revision, "").await
    }
}
