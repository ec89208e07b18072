//! A mock server for the public services, which records the signals that it applies and injects
//! faults. It has its own runtime, so that stopping it breaks its connections just as killing a
//! process would.

mod admin;
pub mod cluster;
mod executions;
mod lookups;

use admin::AdminScript;
use cluster::{Node, Topology};
use prost::Message as _;
use sojourn_client::wire::{
    self as v1, cluster_server, executions_server, journeys_server, signals_server,
};
use std::collections::HashMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{Request, Response, Status, Streaming};

/// The fault to inject for an incoming signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Apply the signal and return its receipt.
    None,
    /// Reject the signal with an overload error.
    Overload,
    /// Like `Overload`, but ask the client to wait for a minute.
    LongOverload,
    /// End the stream without applying the signal.
    BreakBefore,
    /// Apply the signal, then end the stream without responding.
    BreakAfter,
    /// Apply the signal, but never respond.
    Silent,
    /// Reject the signal as invalid.
    Invalid,
    /// Apply the signal, but report its outcome as unknown.
    Unknown,
}

type FaultPlan = Box<dyn Fn(u64, &v1::Signal) -> Fault + Send>;

/// The state that the mock servers share. It survives their restarts.
#[derive(Clone)]
pub struct MockCluster(Arc<Mutex<MockState>>, Arc<tokio::sync::watch::Sender<u64>>);

pub struct MockState {
    /// Each customer's signal IDs, in the order in which they were applied.
    pub applied: HashMap<String, Vec<String>>,
    receipts: HashMap<(String, String), v1::Receipt>,
    /// The number of signals received, including retries.
    pub arrived: u64,
    plan: FaultPlan,
    pub published: HashMap<String, String>,
    /// The executions that a list request returns.
    pub executions: Vec<v1::Execution>,
    pub admin: AdminScript,
    pub topology: Topology,
    /// The feature level that `WhoAmI` reports.
    pub feature_level: u32,
}

impl MockCluster {
    pub fn new(plan: impl Fn(u64, &v1::Signal) -> Fault + Send + 'static) -> MockCluster {
        let state = MockState {
            applied: HashMap::new(),
            receipts: HashMap::new(),
            arrived: 0,
            plan: Box::new(plan),
            published: HashMap::new(),
            executions: Vec::new(),
            admin: AdminScript::default(),
            topology: Topology::default(),
            feature_level: sojourn_journey::feature::NEWEST_LEVEL,
        };
        MockCluster(Arc::new(Mutex::new(state)), Arc::default())
    }

    pub fn faultless() -> MockCluster {
        MockCluster::new(|_, _| Fault::None)
    }

    pub fn state(&self) -> MutexGuard<'_, MockState> {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// The number of distinct signals that were applied.
    pub fn applied_count(&self) -> usize {
        self.state().applied.values().map(Vec::len).sum()
    }

    fn receive_signal(&self, signal: &v1::Signal) -> (Fault, Option<v1::item_result::Result>) {
        let mut state = self.state();
        let number = state.arrived;
        state.arrived += 1;
        let fault = (state.plan)(number, signal);

        let error = |code: tonic::Code, cause: &str, retry_after_ms| {
            Some(v1::item_result::Result::Error(v1::ItemError {
                code: code as i32,
                message: format!("{cause} (injected)"),
                cause: cause.into(),
                retry_after_ms,
                violations: if code == tonic::Code::InvalidArgument {
                    vec![v1::FieldViolation {
                        field: "signal.type".into(),
                        description: "not taken here".into(),
                    }]
                } else {
                    Vec::new()
                },
            }))
        };

        match fault {
            Fault::Overload => {
                (fault, error(tonic::Code::ResourceExhausted, "overloaded_shard", 5))
            }
            Fault::LongOverload => {
                (fault, error(tonic::Code::ResourceExhausted, "overloaded_shard", 60_000))
            }
            Fault::Invalid => (fault, error(tonic::Code::InvalidArgument, "field", 0)),
            Fault::BreakBefore => (fault, None),
            Fault::Unknown => {
                state.apply(signal);
                (fault, error(tonic::Code::DeadlineExceeded, "unknown_outcome", 0))
            }
            Fault::None | Fault::BreakAfter | Fault::Silent => {
                let receipt = state.apply(signal);
                (fault, Some(v1::item_result::Result::Receipt(receipt)))
            }
        }
    }
}

impl MockState {
    /// Returns the original receipt of a signal that was applied.
    pub fn receipt(&self, source: &str, id: &str) -> Option<v1::Receipt> {
        let key = (source.to_owned(), id.to_owned());
        self.receipts.get(&key).cloned()
    }

    /// Applies a signal. A customer's first gets the fate `started`, later ones get `moved`, and a
    /// repeated ID is a duplicate.
    fn apply(&mut self, signal: &v1::Signal) -> v1::Receipt {
        let key = (signal.source.clone(), signal.id.clone());
        if let Some(first) = self.receipts.get(&key) {
            return v1::Receipt { duplicate: true, ..first.clone() };
        }

        let customer = signal.identifiers.first().cloned().unwrap_or_default();
        let order = self.applied.entry(customer.value.clone()).or_default();
        let fate = if order.is_empty() {
            v1::fate::Fate::Started(v1::fate::Started { stage: "here".into(), via: Vec::new() })
        } else {
            v1::fate::Fate::Moved(v1::fate::Moved {
                from: "here".into(),
                to: "there".into(),
                via: Vec::new(),
            })
        };
        order.push(signal.id.clone());

        let receipt = v1::Receipt {
            signal_id: signal.id.clone(),
            source: signal.source.clone(),
            customer: Some(customer),
            parts: vec![v1::ReceiptPart {
                execution: "0-0-1".into(),
                journey: "bench".into(),
                run: 1,
                fate: Some(v1::Fate { fate: Some(fate) }),
                ..Default::default()
            }],
            ..Default::default()
        };
        self.receipts.insert(key, receipt.clone());
        receipt
    }
}

#[tonic::async_trait]
impl signals_server::Signals for Node {
    async fn send(
        &self,
        request: Request<v1::SendRequest>,
    ) -> Result<Response<v1::SendResponse>, Status> {
        let v1::SendRequest { workspace, signal } = request.into_inner();
        match self.receive_signal(&workspace, &signal.unwrap_or_default()).1 {
            Some(v1::item_result::Result::Receipt(receipt)) => {
                Ok(Response::new(v1::SendResponse { receipt: Some(receipt) }))
            }
            _ => Err(Status::unavailable("injected")),
        }
    }

    async fn list_titles(
        &self,
        _request: Request<v1::ListTitlesRequest>,
    ) -> Result<Response<v1::ListTitlesResponse>, Status> {
        Ok(Response::new(Default::default()))
    }

    async fn put_titles(
        &self,
        _request: Request<v1::PutTitlesRequest>,
    ) -> Result<Response<v1::PutTitlesResponse>, Status> {
        Ok(Response::new(Default::default()))
    }

    async fn list_unmatched(
        &self,
        _: Request<v1::ListUnmatchedRequest>,
    ) -> Result<Response<v1::ListUnmatchedResponse>, Status> {
        Err(Status::unimplemented("this world keeps no timelines"))
    }

    async fn send_batch(
        &self,
        _: Request<v1::SendBatchRequest>,
    ) -> Result<Response<v1::SendBatchResponse>, Status> {
        Err(Status::unimplemented("not part of this world"))
    }

    type SendStreamStream = Self::StreamStream;

    async fn send_stream(
        &self,
        _: Request<Streaming<v1::SendStreamRequest>>,
    ) -> Result<Response<Self::SendStreamStream>, Status> {
        Err(Status::unimplemented("not part of this world"))
    }

    type StreamStream = Pin<Box<dyn Stream<Item = Result<v1::StreamResponse, Status>> + Send>>;

    async fn stream(
        &self,
        request: Request<Streaming<v1::StreamRequest>>,
    ) -> Result<Response<Self::StreamStream>, Status> {
        let node = self.clone();
        let mut signals = request.into_inner();
        let (answers, receiver) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Ok(Some(request)) = signals.message().await {
                let signal = v1::Signal::decode(request.signal).unwrap_or_default();
                let (fault, result) = node.receive_signal(&request.workspace, &signal);
                match fault {
                    Fault::BreakBefore | Fault::BreakAfter => return,
                    Fault::Silent => continue,
                    _ => {}
                }
                let ack =
                    v1::Ack { number: request.number, result: Some(v1::ItemResult { result }) };
                if answers.send(Ok(v1::StreamResponse { acks: vec![ack] })).is_err() {
                    return;
                }
            }
        });
        Ok(Response::new(Box::pin(UnboundedReceiverStream::new(receiver))))
    }
}

/// A mock server backed by a [`MockCluster`]. Dropping it breaks all connections at once.
pub struct Server {
    pub address: SocketAddr,
    runtime: Option<tokio::runtime::Runtime>,
}

impl Server {
    pub fn start(world: &MockCluster) -> Server {
        Server::start_at(world, Server::fresh_address())
    }

    /// Returns a fresh loopback address with port 0, so that no other test takes over the port
    /// after the server stops.
    pub fn fresh_address() -> SocketAddr {
        static COUNT: AtomicU8 = AtomicU8::new(1);
        let [.., a, b] = std::process::id().to_be_bytes();
        let c = COUNT.fetch_add(1, Ordering::Relaxed);
        ([127, a | 0x80, b, c.clamp(1, 254)], 0).into()
    }

    /// Starts a standalone server at this address, for example to restart one that was stopped.
    pub fn start_at(world: &MockCluster, address: SocketAddr) -> Server {
        Server::start_as_node(world, 0, address)
    }

    /// Starts a server as cluster node `id`, or as a standalone server if `id` is 0.
    pub fn start_as_node(world: &MockCluster, id: u64, address: SocketAddr) -> Server {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .expect("a runtime can be made");

        let guard = runtime.enter();
        // the runtime of an earlier server at this address may still be closing its socket
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(10);
        let listener = loop {
            match std::net::TcpListener::bind(address) {
                Ok(listener) => break listener,
                Err(e) => assert!(std::time::Instant::now() < deadline, "{address}: {e}"),
            }
            std::thread::yield_now();
        };
        listener.set_nonblocking(true).expect("a listener can be set so");
        let listener = tokio::net::TcpListener::from_std(listener).expect("a runtime is entered");
        let address = listener.local_addr().expect("it is bound");
        drop(guard);

        let incoming =
            tonic::transport::server::TcpIncoming::from(listener).with_nodelay(Some(true));
        let node = Node { world: world.clone(), id };
        let router = tonic::transport::Server::builder()
            .add_service(signals_server::SignalsServer::new(node.clone()))
            .add_service(executions_server::ExecutionsServer::new(node.clone()))
            .add_service(cluster_server::ClusterServer::new(node))
            .add_service(lookups::access(world))
            .add_service(lookups::linking(world))
            .add_service(lookups::signal_catalogue(world))
            .add_service(journeys_server::JourneysServer::new(world.clone()));

        runtime.spawn(router.serve_with_incoming(incoming));
        Server { address, runtime: Some(runtime) }
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn unimplemented_response<T>() -> Result<Response<T>, Status> {
    Err(Status::unimplemented("not part of this world"))
}

/// Implements only enough of the service to publish a journey and check that it exists.
#[tonic::async_trait]
impl journeys_server::Journeys for MockCluster {
    async fn get_stale_entries(
        &self,
        _: Request<v1::GetStaleEntriesRequest>,
    ) -> Result<Response<v1::GetStaleEntriesResponse>, Status> {
        unimplemented_response()
    }

    async fn get_daily_counts(
        &self,
        _: Request<v1::GetDailyCountsRequest>,
    ) -> Result<Response<v1::GetDailyCountsResponse>, Status> {
        unimplemented_response()
    }

    async fn validate(
        &self,
        _: Request<v1::ValidateRequest>,
    ) -> Result<Response<v1::ValidateResponse>, Status> {
        unimplemented_response()
    }

    async fn publish(
        &self,
        request: Request<v1::PublishRequest>,
    ) -> Result<Response<v1::PublishResponse>, Status> {
        let text = request.into_inner().text;
        let name =
            text.lines().find_map(|l| l.strip_prefix("journey: ")).unwrap_or_default().to_owned();
        self.state().published.insert(name.clone(), text);
        Ok(Response::new(v1::PublishResponse {
            journey: name,
            version: 1,
            live: true,
            ..Default::default()
        }))
    }

    async fn list(
        &self,
        _: Request<v1::ListJourneysRequest>,
    ) -> Result<Response<v1::ListJourneysResponse>, Status> {
        let journeys = self
            .state()
            .published
            .keys()
            .map(|name| v1::JourneyInfo {
                name: name.clone(),
                title: "Ä title".into(),
                state: v1::JourneyState::Active.into(),
                live_version: 1,
                active: 1_234,
                ..Default::default()
            })
            .collect();
        Ok(Response::new(v1::ListJourneysResponse { journeys }))
    }

    async fn get(
        &self,
        request: Request<v1::GetJourneyRequest>,
    ) -> Result<Response<v1::GetJourneyResponse>, Status> {
        let name = request.into_inner().journey;
        match self.state().published.get(&name) {
            Some(text) => Ok(Response::new(v1::GetJourneyResponse {
                journey: Some(v1::JourneyInfo { name, ..Default::default() }),
                version: 1,
                text: text.clone(),
                ..Default::default()
            })),
            None => Err(Status::not_found(format!("no journey is named {name:?}"))),
        }
    }

    async fn activate(
        &self,
        _: Request<v1::ActivateRequest>,
    ) -> Result<Response<v1::ActivateResponse>, Status> {
        unimplemented_response()
    }

    async fn deactivate(
        &self,
        _: Request<v1::DeactivateRequest>,
    ) -> Result<Response<v1::DeactivateResponse>, Status> {
        unimplemented_response()
    }

    async fn report(
        &self,
        _: Request<v1::ReportRequest>,
    ) -> Result<Response<v1::ReportResponse>, Status> {
        unimplemented_response()
    }

    async fn put_endpoint(
        &self,
        _: Request<v1::PutEndpointRequest>,
    ) -> Result<Response<v1::PutEndpointResponse>, Status> {
        unimplemented_response()
    }

    async fn list_endpoints(
        &self,
        _: Request<v1::ListEndpointsRequest>,
    ) -> Result<Response<v1::ListEndpointsResponse>, Status> {
        unimplemented_response()
    }

    async fn delete_endpoint(
        &self,
        _: Request<v1::DeleteEndpointRequest>,
    ) -> Result<Response<v1::DeleteEndpointResponse>, Status> {
        unimplemented_response()
    }

    async fn r#try(&self, _: Request<v1::TryRequest>) -> Result<Response<v1::TryResponse>, Status> {
        unimplemented_response()
    }

    async fn plan_publish(
        &self,
        _: Request<v1::PlanPublishRequest>,
    ) -> Result<Response<v1::PlanPublishResponse>, Status> {
        unimplemented_response()
    }

    async fn plan_migration(
        &self,
        _: Request<v1::PlanMigrationRequest>,
    ) -> Result<Response<v1::PlanMigrationResponse>, Status> {
        unimplemented_response()
    }

    async fn replay(
        &self,
        _: Request<v1::ReplayRequest>,
    ) -> Result<Response<v1::ReplayResponse>, Status> {
        unimplemented_response()
    }

    async fn put_draft(
        &self,
        _: Request<v1::PutDraftRequest>,
    ) -> Result<Response<v1::PutDraftResponse>, Status> {
        unimplemented_response()
    }

    async fn get_draft(
        &self,
        _: Request<v1::GetDraftRequest>,
    ) -> Result<Response<v1::GetDraftResponse>, Status> {
        unimplemented_response()
    }

    async fn list_drafts(
        &self,
        _: Request<v1::ListDraftsRequest>,
    ) -> Result<Response<v1::ListDraftsResponse>, Status> {
        unimplemented_response()
    }

    async fn delete(
        &self,
        _: Request<v1::DeleteJourneyRequest>,
    ) -> Result<Response<v1::DeleteJourneyResponse>, Status> {
        unimplemented_response()
    }

    async fn copy_journey(
        &self,
        _: Request<v1::CopyJourneyRequest>,
    ) -> Result<Response<v1::CopyJourneyResponse>, Status> {
        unimplemented_response()
    }

    async fn delete_draft(
        &self,
        _: Request<v1::DeleteDraftRequest>,
    ) -> Result<Response<v1::DeleteDraftResponse>, Status> {
        unimplemented_response()
    }
}
