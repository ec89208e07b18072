//! Starts a node with a new data directory. It joins the cluster of the configured nodes, waits for
//! `sojourn cluster init` if they have none, or creates one with `--bootstrap` if no other is
//! detected.

use super::founder::{Founder, FoundingError};
use super::older_peers;
use crate::access::first_start;
use crate::bootstrap::{NodeInfo, SeedChannels, peer_config};
use crate::config::Config;
use crate::errors::with_reason;
use crate::folder::{Folder, NewFolder, removed};
use crate::listeners::{GrpcPorts, rules};
use crate::membership::join;
use crate::node::CheckNewCluster;
use crate::node_error::NodeError;
use crate::serve;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::cluster::identity_server::IdentityServer;
use sojourn_proto::cluster::{self as wire, Introduction};
use sojourn_proto::v1;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic::{Code, Request, Response, Status};

/// The pause between rounds of attempts.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long a node tries to join while none of the addresses answers at all.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
/// The response of a node without a cluster.
pub const WAITING_MESSAGE: &str = "this node is starting: it is waiting to join a cluster; create a new one with `sojourn cluster init`";

type InitResponder = oneshot::Sender<Result<v1::InitResponse, Status>>;

/// What a node without a cluster serves.
#[derive(Clone)]
struct UnjoinedNodeService {
    founder: Arc<Founder>,
    inits: mpsc::Sender<(v1::InitRequest, InitResponder)>,
}

/// Assigns the folder to a node. Also returns the join response if it joined an existing cluster.
///
/// # Errors
/// Nothing says what the folder is for; it would begin a second cluster; no node lets it join; it
/// cannot be written.
pub(crate) async fn join_or_create_cluster(
    config: &Config,
    new: NewFolder,
    me: &NodeInfo,
    seeds: &SeedChannels,
    grpc: GrpcPorts,
    peer: &TcpListener,
    check_new_cluster: CheckNewCluster,
) -> Result<(Folder, Option<wire::JoinResponse>), NodeError> {
    let dir = new.dir().display().to_string();
    let was_member = removed::was_member(new.dir());
    if seeds.is_empty() && was_member {
        return Err(NodeError::Usage(format!(
            "the data directory {dir} belonged to a removed node: rejoin its cluster with --join HOST:PORT"
        )));
    }
    if seeds.is_empty() && !config.cluster.bootstrap {
        return Err(NodeError::Usage(format!(
            "the data directory {dir} is new: create a cluster with --bootstrap, or join one with --join HOST:PORT, the \
             peer address of one of its nodes"
        )));
    }

    let bootstrap = async |new: NewFolder| {
        check_new_cluster(config).await?;
        Ok::<_, NodeError>((create_cluster(new, config.guards_new_cluster())?, None))
    };
    if seeds.is_empty() && !config.may_be_known_to_cluster() {
        return bootstrap(new).await;
    }

    let (inits, mut asked) = mpsc::channel(1);
    // Real processes get random IDs. Simulations number theirs.
    #[allow(clippy::disallowed_methods)]
    let id = rand::random();
    let this = UnjoinedNodeService { founder: Arc::new(Founder::new(id)), inits };
    let _served = this.serve(config, grpc, peer)?;
    if !seeds.is_empty() {
        // `systemctl start` must return before anyone can run `cluster init`.
        crate::service_manager::notify_ready(
            "Waiting to join a cluster, or for `sojourn cluster init`",
        );
    }

    let mut request = me.join_request(new.join_token()?);
    let mut until = Instant::now() + JOIN_TIMEOUT;
    let mut reported = String::new();
    loop {
        if config.cluster.bootstrap && !was_member {
            match this.founder.check_may_create_cluster(seeds).await {
                Ok(()) => return bootstrap(new).await,
                Err(FoundingError::ClusterExists(why)) if seeds.is_empty() => {
                    return Err(NodeError::Refused(format!(
                        "the data directory {dir} is new, and --bootstrap would create a second cluster: {why}"
                    )));
                }
                // The first node often starts alone. The search detects any cluster that responds
                // later.
                Err(FoundingError::ClusterMayExist(why)) => {
                    tracing::warn!(why, "creating a cluster anyway, because of --bootstrap");
                    return bootstrap(new).await;
                }
                Err(FoundingError::ClusterExists(_)) => {}
            }
        }

        older_peers::check_before_joining(seeds).await?;
        let joined = match join::join(seeds, &request).await {
            // An interrupted start was given an ID that has expired since. It has no data to lose.
            Err(error) if error.is_removal() => {
                request = me.join_request(new.renew_join_token()?);
                continue;
            }
            joined => joined?,
        };
        let join::JoinFailure { why, awaits_cluster } = match joined {
            Ok(answer) => {
                older_peers::check_join_response(&answer)?;
                let folder =
                    new.initialise(Some(answer.cluster.clone()), answer.node, answer.level)?;
                tracing::info!(
                    node = answer.node,
                    cluster = answer.cluster,
                    "this node has joined"
                );
                return Ok((folder, Some(answer)));
            }
            Err(not_joined) => not_joined,
        };

        if awaits_cluster {
            until = Instant::now() + JOIN_TIMEOUT;
        } else if Instant::now() > until {
            let seconds = JOIN_TIMEOUT.as_secs();
            return Err(NodeError::Other(format!(
                "no node accepted this one within {seconds} s; the last response was: {why}"
            )));
        }
        if why != reported {
            tracing::warn!(
                answers = why,
                "no node has accepted this one yet; to create a new cluster, run `sojourn cluster init`"
            );
            reported = why;
        }

        let Ok(Some((init, answer))) = tokio::time::timeout(RETRY_DELAY, asked.recv()).await else {
            continue;
        };
        if init.secure
            && let Err(why) = rules::require_no_security_problems(&rules::security_problems(config))
        {
            drop(answer.send(Err(with_reason(Code::FailedPrecondition, "refused", why))));
            continue;
        }

        if let Err(error) = check_new_cluster(config).await {
            let refusal = with_reason(Code::FailedPrecondition, "refused", error.to_string());
            drop(answer.send(Err(refusal)));
            continue;
        }

        if let Err(obstacle) = this.founder.check_may_create_cluster(seeds).await {
            drop(answer.send(Err(init_error(obstacle))));
            continue;
        }

        let guarded = init.secure || config.guards_new_cluster();
        let folder = create_cluster(new, guarded)?;
        let response = v1::InitResponse {
            cluster: folder.cluster.clone(),
            shards: config.cluster.shards.into(),
            guarded,
        };
        drop(answer.send(Ok(response)));
        return Ok((folder, None));
    }
}

/// Makes the folder that of a new cluster's first node.
fn create_cluster(new: NewFolder, is_guarded: bool) -> Result<Folder, NodeError> {
    first_start::record_choice(new.dir(), is_guarded)?;
    Ok(new.initialise(None, 1, NEWEST_LEVEL)?)
}

/// The error that `sojourn cluster init` returns when this node may not create a cluster.
fn init_error(obstacle: FoundingError) -> Status {
    match obstacle {
        FoundingError::ClusterExists(why) => with_reason(
            Code::FailedPrecondition,
            "refused",
            format!("cannot create a cluster: {why}"),
        ),
        FoundingError::ClusterMayExist(why) => {
            let text =
                format!("cannot create a cluster until all nodes in --join are running: {why}");
            with_reason(Code::Unavailable, "waiting", text)
        }
    }
}

/// Duplicates the socket, so that the node can keep serving it afterwards.
fn duplicate_listener(listener: &TcpListener) -> Result<TcpListener, NodeError> {
    let shared = listener.as_fd().try_clone_to_owned();
    shared.and_then(|fd| TcpListener::from_std(fd.into())).map_err(|e| NodeError::other(&e))
}

fn waiting_response() -> http::Response<axum::body::Body> {
    with_reason(Code::Unavailable, "waiting", WAITING_MESSAGE).into_http()
}

impl UnjoinedNodeService {
    /// Serves both ports until the returned value is dropped.
    fn serve(
        &self,
        config: &Config,
        grpc: GrpcPorts,
        peer: &TcpListener,
    ) -> Result<impl Sized + use<>, NodeError> {
        let founder = self.founder.clone();
        let others = move |request: axum::extract::Request| {
            // Nodes of every version poll their members with this RPC.
            if request.uri().path() == "/sojourn.cluster.v1.Nodes/Status" {
                founder.note_member_call();
            }
            async { waiting_response() }
        };
        let transport =
            PeerTransport::from_listener(peer_config(config), duplicate_listener(peer)?)
                .map_err(NodeError::Open)?;
        let mut routes = Routes::from(axum::Router::new().fallback(others));
        // The Helm chart's job cannot reach the admin socket, and presents a peer certificate.
        if config.listen.peer_tls.is_some() && !config.listen.peer_plain {
            routes = routes.add_service(v1::setup_server::SetupServer::new(self.clone()));
        }
        transport.serve_only(routes.add_service(IdentityServer::new(self.clone())));

        let settled = CancellationToken::new();
        let routes = Routes::from(axum::Router::new().fallback(async || waiting_response()))
            .add_service(v1::setup_server::SetupServer::new(self.clone()));
        let server = tonic::transport::Server::builder().layer(grpc.admission).add_routes(routes);
        let closing = settled.clone().cancelled_owned();
        tokio::spawn(server.serve_with_incoming_shutdown(grpc.incoming, closing));
        Ok((transport, settled.drop_guard()))
    }

    async fn introduce(
        &self,
        request: Request<Introduction>,
    ) -> Result<Response<Introduction>, Status> {
        Ok(Response::new(self.founder.answer_introduction(request.get_ref())))
    }

    async fn init(
        &self,
        request: Request<v1::InitRequest>,
    ) -> Result<Response<v1::InitResponse>, Status> {
        let (answer, answered) = oneshot::channel();
        // A failed send drops the reply channel, which is handled below.
        drop(self.inits.send((request.into_inner(), answer)).await);
        let settled = |_| {
            with_reason(Code::FailedPrecondition, "begun", "this node already belongs to a cluster")
        };
        answered.await.map_err(settled)?.map(Response::new)
    }

    async fn begin_restored(
        &self,
        _: Request<v1::BeginRestoredRequest>,
    ) -> Result<Response<v1::BeginRestoredResponse>, Status> {
        Err(with_reason(Code::Unavailable, "waiting", WAITING_MESSAGE))
    }

    async fn accept_restored(
        &self,
        _: Request<v1::AcceptRestoredRequest>,
    ) -> Result<Response<v1::AcceptRestoredResponse>, Status> {
        Err(with_reason(Code::Unavailable, "waiting", WAITING_MESSAGE))
    }
}

serve! {
    impl wire::identity_server::Identity for UnjoinedNodeService {
        fn introduce(Introduction) -> Introduction;
    }
}

serve! {
    impl v1::setup_server::Setup for UnjoinedNodeService {
        fn init(v1::InitRequest) -> v1::InitResponse;
        fn begin_restored(v1::BeginRestoredRequest) -> v1::BeginRestoredResponse;
        fn accept_restored(v1::AcceptRestoredRequest) -> v1::AcceptRestoredResponse;
    }
}
