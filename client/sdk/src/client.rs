//! The cluster client, and the behaviour that all calls share: the deadline, the workspace and safe
//! retries on other nodes.

mod builder;

pub use builder::Builder;

use crate::connection::nodes::{Address, Nodes};
use crate::connection::presence;
use crate::connection::topology;
use crate::connection::transport::Channel;
use crate::signals::ordering::IdentitySettingsCache;
use crate::signals::sender::{
    self,
    signal_queue::{LinkError, MAX_QUEUED_BYTES, Submission},
};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use prost::Message as _;
use sojourn_proto::rpc::{self, Rpc, Unary};
use sojourn_proto::v1;
use sojourn_types::internal::ErrorExt as _;
use sojourn_types::{Code, Error, Identifier, Outcome, Receipt, Signal};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// The default deadline for a call.
pub const DEADLINE: Duration = Duration::from_secs(5);
/// The maximum deadline.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);

/// A client for a cluster. Cloning is cheap, and all clones share one connection and one signal
/// stream per node.
///
/// The client learns the topology from the nodes and sends each customer's requests directly to the
/// shard's owner. If that information is stale, the node forwards the request or names the owner.
/// The client retries on another node when one fails or does not respond, until the deadline. A
/// node whose advertised address is unreachable from the client is reached through the other nodes.
#[derive(Clone)]
pub struct Client {
    nodes: Arc<Nodes>,
    pub(crate) workspace: Arc<str>,
    pub(crate) deadline: Duration,
    server: Arc<str>,
    sender: mpsc::Sender<Submission>,
    /// Limits the bytes of signals that are awaiting a result.
    queue_bytes: Arc<Semaphore>,
    link_error: LinkError,
    pub(crate) ordering: Arc<IdentitySettingsCache>,
    /// Set if calls wait for reports that outlast the deadline.
    show_report_progress: Option<ProgressCallback>,
}

type ProgressCallback = Arc<dyn Fn(&str) + Send + Sync>;

impl Client {
    /// Connects to a cluster with the default workspace and deadline. `server` is the address of
    /// any node, or several separated by commas. The first node that responds supplies the
    /// addresses of the others.
    ///
    /// # Errors
    /// [`Code::Invalid`] if an address is malformed, or [`Code::Unreachable`] if no node responds.
    pub async fn connect(server: impl Into<String>) -> Result<Client, Error> {
        Client::builder(server).connect().await
    }

    /// Returns a builder for a client with custom settings. `server` is one address, or several
    /// separated by commas.
    pub fn builder(server: impl Into<String>) -> Builder {
        Builder::new(server.into())
    }

    /// Returns a client that shares this connection but uses another deadline, clamped to the
    /// allowed range.
    pub fn with_deadline(&self, deadline: Duration) -> Client {
        let deadline = deadline.clamp(Duration::from_millis(1), DEADLINE_MAX);
        Client { deadline, ..self.clone() }
    }

    /// Returns a client that waits for path reports, dashboards and experiments for as long as the
    /// server is working on them. The deadline then applies to each attempt, and `show_progress`
    /// gets a sentence about the progress after each.
    pub fn waiting_for_reports(
        &self,
        show_progress: impl Fn(&str) + Send + Sync + 'static,
    ) -> Client {
        Client { show_report_progress: Some(Arc::new(show_progress)), ..self.clone() }
    }

    /// Returns a client that shares this connection but uses another workspace.
    pub fn with_workspace(&self, workspace: impl Into<String>) -> Client {
        Client { workspace: workspace.into().into(), ..self.clone() }
    }

    /// Returns the comma-separated addresses that the client was created with.
    pub fn server(&self) -> &str {
        &self.server
    }

    /// Checks that a secret, such as a password, can be sent to the client's servers.
    ///
    /// # Errors
    /// [`Code::Invalid`] if a server is on another machine and does not use TLS, unless
    /// `SOJOURN_ALLOW_PLAIN` is 1.
    pub fn require_private_connection(&self) -> Result<(), Error> {
        let servers: Vec<Address> = self.nodes.all().into_iter().collect();
        self.nodes.transport().require_private(&servers)
    }

    /// Returns the client's workspace.
    pub fn workspace(&self) -> &str {
        &self.workspace
    }

    /// Sends a signal and waits until it has been durably processed.
    ///
    /// Until the deadline, the client resends the signal with the same ID if the server is
    /// overloaded, the connection breaks, the shard changes owner or a node does not respond. This
    /// is safe, because a signal that has already arrived returns its original receipt. That
    /// receipt is marked `duplicate`, even if this client made the first attempt. Signals that one
    /// client sends for one customer are processed in the order of the calls, whichever nodes they
    /// pass through. If the workspace links identifiers, so are signals that share any listed
    /// identifier.
    ///
    /// # Errors
    /// [`Code::Unreachable`], [`Code::Overloaded`] or [`Code::Denied`] if no server accepted the
    /// signal. It was not processed.
    pub async fn send(&self, signal: Signal) -> Result<Outcome, Error> {
        self.enqueue(signal).await?.await
    }

    /// Queues a signal without waiting for its receipt. Use this to send many signals in order. It
    /// waits only while more than 16,384 signals or 64 MiB are awaiting results. The deadline
    /// starts with this call. If a signal is not accepted, the same customer's signals that are
    /// queued behind it fail too.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// use sojourn_sdk::Signal;
    /// let first = client.enqueue(Signal::new("a").customer("id", "1")).await?;
    /// let second = client.enqueue(Signal::new("b").customer("id", "1")).await?;
    /// println!("{:?} {:?}", first.await?, second.await?);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Code::Overloaded`] if the queue stays full until the deadline.
    pub async fn enqueue(&self, signal: Signal) -> Result<Pending, Error> {
        let deadline = Instant::now() + self.deadline;
        let lanes = self.lanes(&signal.wire);
        self.enqueue_in(signal, lanes, deadline).await
    }

    /// Like `enqueue`, but with a deadline of any length and explicit ordering keys (`lanes`): the
    /// signal waits for every earlier signal that shares one of them. If `lanes` is empty, the
    /// signal is ordered by its first identifier.
    #[doc(hidden)]
    pub async fn enqueue_in(
        &self,
        signal: Signal,
        lanes: Vec<u64>,
        deadline: Instant,
    ) -> Result<Pending, Error> {
        let (reply, answer) = oneshot::channel();
        // A signal larger than the whole budget waits until the queue is empty.
        let bytes = signal.wire.encoded_len().clamp(1, MAX_QUEUED_BYTES);
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);

        let handing_over = async {
            let room = self.queue_bytes.clone().acquire_many_owned(bytes).await;
            let submit = Submission {
                workspace: self.workspace.clone(),
                signal: signal.wire,
                lanes,
                deadline,
                reply,
                // The semaphore is never closed.
                room: room.ok(),
            };
            self.sender.send(submit).await
        };

        match tokio::time::timeout_at(deadline.into(), handing_over).await {
            Ok(Ok(())) => Ok(Pending(answer)),
            Ok(Err(_)) => Err(sender_stopped_error()),
            Err(_) => Err(Error::new(
                Code::Overloaded,
                "the signal was not sent in time, because too many are waiting for a response; send fewer at once",
            )),
        }
    }

    /// Returns the latest connection or server error that is delaying queued signals, if there is
    /// one.
    #[doc(hidden)]
    pub fn trouble(&self) -> Option<Error> {
        self.link_error.get().map(|e| e.at_server(&self.server))
    }

    /// Returns the receipt of a signal that was sent within the deduplication window.
    ///
    /// # Errors
    /// [`Code::NotFound`] if there is no such receipt.
    pub async fn receipt(
        &self,
        customer: &Identifier,
        source: &str,
        signal_id: &str,
    ) -> Result<Receipt, Error> {
        let request = v1::GetReceiptRequest {
            workspace: self.workspace.to_string(),
            customer: Some(customer.wire()),
            source: source.to_owned(),
            signal_id: signal_id.to_owned(),
        };
        self.call_at(rpc::executions::GetReceipt, self.placement_hash(customer), request)
            .await?
            .receipt
            .map(Receipt::of_wire)
            .ok_or_else(|| {
                Error::new(
                    Code::Internal,
                    "the server responded without a receipt; is it newer than this client?",
                )
            })
    }

    /// Returns the hash that selects the customer's shard.
    pub(crate) fn placement_hash(&self, customer: &Identifier) -> Option<u64> {
        topology::place(&self.workspace, &customer.name, &customer.value)
    }

    /// Calls any node, and retries until the deadline if it is overloaded or unreachable. Use this
    /// only for idempotent requests: queries, and commands that carry an ID.
    pub(crate) async fn call<R: Rpc<Shape = Unary>>(
        &self,
        method: R,
        request: R::Request,
    ) -> Result<R::Response, Error> {
        self.call_with_retries(method, None, request, RetryPolicy::Quick).await
    }

    /// Like `call`, for requests that may block until the deadline.
    pub(crate) async fn call_patiently<R: Rpc<Shape = Unary>>(
        &self,
        method: R,
        request: R::Request,
    ) -> Result<R::Response, Error> {
        self.call_with_retries(method, None, request, RetryPolicy::Patient).await
    }

    /// Like [`Client::call`], but sent to the owner of the customer with this hash.
    pub(crate) async fn call_at<R: Rpc<Shape = Unary>>(
        &self,
        method: R,
        place: Option<u64>,
        request: R::Request,
    ) -> Result<R::Response, Error> {
        self.call_with_retries(method, place, request, RetryPolicy::Quick).await
    }

    /// Calls any node with a non-idempotent request, and retries only if the response says that
    /// nothing was done.
    pub(crate) async fn call_once<R: Rpc<Shape = Unary>>(
        &self,
        method: R,
        request: R::Request,
    ) -> Result<R::Response, Error> {
        self.call_with_retries(method, None, request, RetryPolicy::Once).await
    }

    /// Like `call_once`, for a request that is already encoded. `sojourn apply` uses this to send
    /// the same bytes that it checked with [`Client::rehearse`].
    #[doc(hidden)]
    pub async fn call_encoded(&self, path: &'static str, request: Bytes) -> Result<Bytes, Error> {
        self.boxed_retry_loop(path, None, request, RetryPolicy::Once).await
    }

    async fn call_with_retries<R: Rpc<Shape = Unary>>(
        &self,
        _: R,
        place: Option<u64>,
        request: R::Request,
        policy: RetryPolicy,
    ) -> Result<R::Response, Error> {
        let response = self.boxed_retry_loop(R::PATH, place, R::encode_request(&request), policy);
        R::decode_response(response.await?).map_err(|status| Error::of_status(&status))
    }

    /// Boxes the future so that the retry loop is compiled once, here, instead of in every crate
    /// that awaits a call.
    fn boxed_retry_loop(
        &self,
        path: &'static str,
        place: Option<u64>,
        request: Bytes,
        policy: RetryPolicy,
    ) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(self.retry_loop(path, place, request, policy))
    }

    async fn retry_loop(
        &self,
        path: &'static str,
        place: Option<u64>,
        request: Bytes,
        policy: RetryPolicy,
    ) -> Result<Bytes, Error> {
        let mut until = Instant::now() + self.deadline;
        let mut request_id = self.show_report_progress.as_ref().and_then(|_| new_request_id());
        let is_repeatable = policy != RetryPolicy::Once;
        let mut attempts = 0;
        let mut unknown = false;
        let mut avoid: Vec<Address> = Vec::new();
        let mut owner = None;
        // An error response is more informative than a later failure to reach another node.
        let mut answer: Option<Error> = None;

        loop {
            let node = owner.take().unwrap_or_else(|| self.nodes.pick(place, &avoid));
            let left = until.saturating_duration_since(Instant::now());
            // A quick call saves half of its time for another node, in case this one hangs.
            let halved =
                policy == RetryPolicy::Quick && self.nodes.has_others(std::slice::from_ref(&node));
            let within = if halved { left / 2 } else { left };

            let mut once = tonic::Request::new(request.clone());
            once.set_timeout(within);
            if let Some(id) = &request_id {
                once.metadata_mut().insert(rpc::REQUEST_ID_HEADER, id.clone());
            }
            let channel = self.nodes.channel(&node);
            let lost =
                presence::wait_until_unresponsive(channel.clone(), presence::CALL_PROBE_INTERVAL);
            let asked = Instant::now();
            let answered = tokio::select! {
                answered = tokio::time::timeout(within, rpc::call_encoded(path, channel, once)) => answered.ok(),
                () = lost => None,
            };

            let error = match answered {
                Some(Ok(answer)) => {
                    self.nodes.worked(&node);
                    return Ok(answer);
                }
                // We never cancel calls, so `Cancelled` is the transport reporting a timeout.
                Some(Err(status)) if status.code() != tonic::Code::Cancelled => {
                    Error::of_status(&status).at_server(&node)
                }
                Some(Err(_)) | None => {
                    // Mark the node as failed, so that other calls also avoid it for a while.
                    self.nodes.failed(&node);
                    let waited = asked.elapsed().as_secs_f64();
                    let text = format!("{node} did not respond within {waited:.1} s");
                    Error::new(Code::Deadline, text).unknown()
                }
            };

            if let Some(show_progress) = &self.show_report_progress
                && error.cause() == rpc::PREPARING_REASON
            {
                show_progress(error.message().trim_end_matches("; try again shortly"));
                tokio::time::sleep(REPORT_RETRY_DELAY).await;
                until = Instant::now() + self.deadline;
                // Only this node has the unfinished work.
                owner = Some(node);
                continue;
            }

            unknown |= error.is_unknown();
            let error = if unknown { error.unknown() } else { error };
            match error.code() {
                Code::Unreachable if error.cause().is_empty() => self.nodes.failed(&node),
                // With an ID, this node keeps a report's work from one attempt to the next.
                Code::Unreachable if error.cause() == rpc::PREPARING_REASON => {
                    request_id = request_id.or_else(new_request_id);
                    owner = Some(node.clone());
                }
                // The node responded, so it is not marked as failed.
                Code::Unreachable => {
                    owner = error.owner_address().and_then(|to| self.nodes.find(to))
                }
                Code::Deadline => {}
                _ => self.nodes.worked(&node),
            }

            // Retry an overloaded node. After other errors, try every node once before repeating
            // one.
            if error.code() != Code::Overloaded {
                avoid.push(node);
                if !self.nodes.has_others(&avoid) {
                    avoid.drain(..avoid.len() - 1);
                }
            }

            let pause = sender::signal_queue::backoff_delay(attempts, error.retry_after());
            let is_transient = error.is_retryable() || self.nodes.transport().may_recover(&error);
            let may_retry = is_transient && (is_repeatable || !unknown);
            if !error.cause().is_empty() {
                answer = Some(error.clone());
            }

            // A retry with too little time left would time out, and the caller would get an unknown
            // outcome instead of the definite refusal that we already have.
            let needed = answer
                .as_ref()
                .map_or(Duration::ZERO, |_| (self.deadline / 5).min(MIN_TIME_FOR_RETRY));
            if !may_retry || Instant::now() + pause + needed >= until {
                return Err(self.nodes.transport().explain(final_error(error, answer)));
            }

            tokio::time::sleep(pause).await;
            attempts += 1;
        }
    }

    /// Returns the known nodes and topology.
    #[doc(hidden)]
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// Picks a node and its connection, for a request that does not use [`Client::call`].
    pub(crate) fn pick_node(&self, place: Option<u64>) -> (Address, Channel) {
        self.nodes.ask(place, &[])
    }

    /// Records that a request made without [`Client::call`] failed on this node.
    pub(crate) fn record_failure(&self, node: &Address, status: &tonic::Status) -> Error {
        let error = Error::of_status(status).at_server(node);
        if error.code() == Code::Unreachable && error.cause().is_empty() {
            self.nodes.failed(node);
        }
        self.nodes.transport().explain(error)
    }
}

/// The time that must remain for another attempt after a rejection. Short deadlines use less.
pub(crate) const MIN_TIME_FOR_RETRY: Duration = Duration::from_millis(400);

/// The pause before asking again for a report that is being prepared.
const REPORT_RETRY_DELAY: Duration = Duration::from_millis(100);

fn new_request_id() -> Option<tonic::metadata::AsciiMetadataValue> {
    uuid::Uuid::now_v7().to_string().parse().ok()
}

/// The retry policy of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RetryPolicy {
    /// Idempotent and fast.
    Quick,
    /// Idempotent, but may block.
    Patient,
    /// Not idempotent.
    Once,
}

/// Chooses the error to return after the `last` attempt. A failure to reach a node must not hide
/// the reason that another node gave in an earlier `answer`.
fn final_error(last: Error, answer: Option<Error>) -> Error {
    let is_silence =
        matches!(last.code(), Code::Unreachable | Code::Deadline) && last.cause().is_empty();
    match answer.filter(|_| is_silence) {
        None => last,
        Some(answer) if !last.is_unknown() && last.code() == Code::Unreachable => answer,
        Some(answer) => {
            let text = format!("{}; before that: {}", last.message(), answer.message());
            last.with_message(text)
        }
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client")
            .field("server", &self.server)
            .field("workspace", &self.workspace)
            .field("deadline", &self.deadline)
            .finish_non_exhaustive()
    }
}

/// A queued signal. Await it to get the outcome. If you drop it, the signal is still sent, in its
/// original order.
#[derive(Debug)]
pub struct Pending(oneshot::Receiver<Result<Outcome, Error>>);

impl Future for Pending {
    type Output = Result<Outcome, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0)
            .poll(context)
            .map(|answer| answer.unwrap_or_else(|_| Err(sender_stopped_error())))
    }
}

/// The error returned when the sender's runtime has shut down.
fn sender_stopped_error() -> Error {
    Error::new(
        Code::Cancelled,
        "the client's runtime has shut down; create a new client in the runtime that uses it",
    )
    .unknown()
}
