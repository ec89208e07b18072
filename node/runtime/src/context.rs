//! State shared by the services: this node's replicas, the owners of other shards, and request
//! routing.

use crate::errors;
use crate::forward::context::CallContext;
use crate::forward::queue::{ForwardQueue, submit_locally};
use crate::forward::to_owner::Owners;
use crate::membership::ClusterContext;
use crate::membership::shards::Shards;
use crate::membership::topology::Topology;
use crate::router::signals::SignalRouter;
use crate::traces;
use sojourn_engine::catalog::Catalog;
use sojourn_engine::owner::Shard;
use sojourn_engine::request::{CustomerInput, CustomerKey, RejectedRequest, Reply, Responder};
use sojourn_engine::spans::Tracer;
use sojourn_journey::feature::Feature;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

/// The reply to signals and commands while a restored cluster is suspended.
pub const SUSPENDED_REPLY: Reply =
    Reply::Overloaded { cause: "suspended", retry_after: std::time::Duration::from_secs(1) };

/// The services that all features share. A feature keeps its own state in its
/// [`service!`](crate::service).
pub struct ApiContext {
    /// This node's replicas of shards.
    pub shards: Arc<Shards>,
    /// Which node owns which shard.
    pub topology: Arc<Topology>,
    pub catalog: Arc<Catalog>,
    /// This node as a member of its cluster.
    pub membership: Arc<ClusterContext>,
    /// Runs requests on the owners of shards and of the catalog.
    pub owners: Owners,
    /// Signals on their way to their owners.
    pub queue: Arc<ForwardQueue>,
    /// Finds the customers of signals, across linked identifiers.
    pub router: Arc<SignalRouter>,
    /// Whether inputs are rejected because too few nodes have disk space.
    pub disk_full: Arc<AtomicBool>,
    /// Counts the signals that this node has routed or been forwarded. Imports yield while it rises.
    pub submitted_signals: AtomicU64,
    /// Limits the streams on which clients watch for changes.
    pub watches: Arc<tokio::sync::Semaphore>,
    /// Limits the CPU-heavy work that requests start, such as simulating a journey or parsing an
    /// upload.
    pub trials: Arc<tokio::sync::Semaphore>,
    /// Delivers webhooks.
    pub endpoints: Arc<sojourn_engine::actions::endpoints::Endpoints>,
    /// Runs actions of all kinds.
    pub actions: Arc<sojourn_engine::actions::attempt::ActionContext>,
    /// The base of hook URLs and email links, without a trailing slash.
    pub public_url: String,
    /// The URL at which users open the console, without a trailing slash.
    pub console_url: String,
    /// What this node has observed about its callers.
    pub observed: crate::access::CallerActivity,
    /// The absolute path of `secrets.dir`.
    pub secrets_dir: Option<std::path::PathBuf>,
    /// Audit rows that wait for their batch.
    pub audit: crate::audit::Collector,
    /// The customers that this node has recently listed for each caller.
    pub listings: crate::audit::downloads::RecentListings,
    /// The floods and refusals that public forms have recently had on this node.
    pub form_problems: crate::form_problems::RecentFormProblems,
    /// The events that integrations have recently lost or refused on this node.
    pub hook_problems: crate::hook_problems::RecentHookProblems,
    /// Whether this node has caught up since its start.
    pub arrival: crate::health::readiness::CatchUpState,
    /// Cancelled when the listeners close. Streams then stop reading, send their remaining
    /// responses and end.
    pub closing: CancellationToken,
    /// The node's counters.
    pub metrics: Arc<crate::metrics::Metrics>,
    pub tracer: Tracer,
}

impl ApiContext {
    /// Checks that a workspace may send a message that someone has asked for directly, such as "the
    /// test email".
    ///
    /// # Errors
    /// Sending is paused.
    pub fn require_sending(&self, workspace: &str, message: &str) -> Result<(), Status> {
        if !self.catalog.state().sending.is_paused(workspace) {
            return Ok(());
        }
        let why = format!(
            "{message} was not sent because sending is paused; see `sojourn sending status`"
        );
        Err(errors::with_reason(Code::FailedPrecondition, "refused", why))
    }

    /// Checks that the cluster may use a feature.
    ///
    /// # Errors
    /// The cluster's feature level is too low.
    pub fn require_feature(&self, feature: Feature) -> Result<(), Status> {
        let level = self.catalog.level().get();
        if feature.is_available_at(level) {
            return Ok(());
        }
        Err(errors::with_reason(
            Code::FailedPrecondition,
            "earlier_version",
            feature.unavailable_at(level),
        ))
    }
}

async fn await_reply(
    submitted: Result<(), RejectedRequest>,
    reply: oneshot::Receiver<Reply>,
    call: &CallContext,
) -> Reply {
    if let Err(RejectedRequest { responder, reply, .. }) = submitted {
        responder.send(reply.clone());
        return reply;
    }
    match tokio::time::timeout_at(call.response_deadline(), reply).await {
        Ok(Ok(reply)) => reply,
        Ok(Err(_)) => Reply::Unknown("the response was lost".into()),
        Err(_) => Reply::Unknown(format!("no response within {:?}", call.timeout)),
    }
}

impl ApiContext {
    /// This node's replica of the shard of a customer hash, if it has one.
    pub fn local_shard(&self, hash: u64) -> Option<Arc<Shard>> {
        self.shards.local(self.shards.shard_of(hash))
    }

    /// Routes a signal to its customer's owner. A forwarded signal is only delivered locally. A
    /// refused signal is returned with its reply.
    pub fn submit(
        &self,
        customer: CustomerKey,
        input: Arc<CustomerInput>,
        responder: Responder,
        call: &CallContext,
    ) -> Result<(), RejectedRequest> {
        self.submitted_signals.fetch_add(1, Ordering::Relaxed);
        if !call.forwarded {
            if self.topology.is_suspended() {
                return Err(RejectedRequest { customer, input, responder, reply: SUSPENDED_REPLY });
            }
            return self.router.submit(&self.queue, (customer, input), responder, call.until);
        }

        submit_locally(&self.shards, &self.disk_full, customer, input, responder).map_err(
            |undelivered| match undelivered.reply {
                Reply::NotOwner => {
                    let elsewhere =
                        self.owners.not_owner(self.shards.shard_of(undelivered.customer.hash));
                    let reply = Reply::Error(errors::item_error(&elsewhere));
                    RejectedRequest { reply, ..undelivered }
                }
                _ => undelivered,
            },
        )
    }

    /// If a signal is sampled, starts a span that ends with its reply. Call this once, before the
    /// first attempt to submit it.
    #[inline]
    pub(crate) fn start_signal_span(
        &self,
        customer: &CustomerKey,
        input: &mut CustomerInput,
        responder: &mut Responder,
        call: &CallContext,
    ) {
        if call.forwarded {
            traces::signals::start_forwarded_span(input, responder);
        } else if self.tracer.is_on() {
            traces::signals::start_received_span(
                &self.tracer,
                &self.catalog,
                customer,
                input,
                responder,
            );
        }
    }

    /// Sends a signal and waits for the answer.
    pub async fn send(
        &self,
        customer: CustomerKey,
        mut input: CustomerInput,
        call: &CallContext,
    ) -> Reply {
        let (tx, rx) = oneshot::channel();
        let mut responder = Responder::oneshot(tx);
        self.start_signal_span(&customer, &mut input, &mut responder, call);
        let submitted = self.submit(customer, Arc::new(input), responder, call);
        await_reply(submitted, rx, call).await
    }

    /// Sends an input to a customer on a shard that this node owns, and waits for the reply.
    pub async fn send_locally(
        &self,
        customer: CustomerKey,
        input: CustomerInput,
        call: &CallContext,
    ) -> Reply {
        if self.topology.is_suspended() {
            return SUSPENDED_REPLY;
        }
        let (tx, rx) = oneshot::channel();
        let input = Arc::new(input);
        let responder = Responder::oneshot(tx);
        let submitted = submit_locally(&self.shards, &self.disk_full, customer, input, responder);
        await_reply(submitted, rx, call).await
    }
}
