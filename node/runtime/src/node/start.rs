//! Starts a node, in phases that each build on the ones before.

use super::history::open_history;
use super::{MakeEnv, Node, NodeError, sole_owner};
use crate::api::suppressions::ClusterAuthority;
use crate::bootstrap::{self, NodeInfo, Seeds};
use crate::catalogue::{self, Catalogue};
use crate::config::Config;
use crate::context::ApiContext;
use crate::folder::{Folder, Found};
use crate::forward::connections::Connections;
use crate::forward::late_routes::LateRoutes;
use crate::forward::own_signals::OwnSignals;
use crate::forward::queue::{ForwardQueue, Forwarder, Handed};
use crate::forward::to_owner::Owners;
use crate::http::{LatePages, OwnPages};
use crate::identity::introductions::{IdentityService, Introductions};
use crate::identity::newcomer;
use crate::identity::search::Search;
use crate::limits;
use crate::linking::signals::SignalRouter;
use crate::listeners::{AdminSocket, GrpcPorts, Listeners, Port, Ports, rules, serve_http};
use crate::membership::disk::{self, Disk};
use crate::membership::peer_api::PeerApi;
use crate::membership::replica_manager::ReplicaManager;
use crate::membership::shards::Shards;
use crate::membership::topology::Topology;
use crate::membership::{
    ClusterContext, auto_rebalance, catalog_members, executor, history_check, leader_balancer,
    level, peer_status,
};
use crate::metrics::Metrics;
use crate::people::first_administrator;
use crate::watchdogs;
use parking_lot::Mutex;
use ractor::Actor;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::{Host, HostConfig};
use sojourn_engine::actions::attempt::ActionContext;
use sojourn_engine::actions::endpoints::{Endpoints, Gone};
use sojourn_engine::actors::node::NodeActor;
use sojourn_engine::catalog::Catalog;
use sojourn_engine::history::{Keep, Store};
use sojourn_journey::time::Span;
use sojourn_proto::cluster::JoinResponse;
use sojourn_proto::cluster::identity_server::IdentityServer;
use sojourn_proto::cluster::nodes_server::NodesServer;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// The state that all phases share.
struct Startup<'a> {
    config: &'a Config,
    me: NodeInfo,
    listeners: Arc<Listeners>,
    stop: CancellationToken,
    tasks: JoinSet<()>,
    folder: Folder,
}

/// The open data directory, and the transport that replicates it.
struct Storage {
    history: Arc<Store>,
    host: Arc<Host>,
    transport: Arc<PeerTransport>,
    introductions: Arc<Introductions>,
    peer_services: LateRoutes,
    /// Read before the transport opens, because that writes the file.
    ran_without_peers_file: bool,
}

/// The open replicas, and the channels that their background tasks need.
struct Replicas {
    replicas: Arc<ReplicaManager>,
    membership: Arc<ClusterContext>,
    /// Reports whether this node's clock agrees with its peers.
    trusted: watch::Sender<bool>,
    /// Endpoints that responded with 410 Gone.
    gone: mpsc::UnboundedReceiver<Gone>,
}

/// The parts of the API that actions also use, and that must therefore exist before the replicas open.
struct Intake {
    queue: Arc<ForwardQueue>,
    handed: Handed,
    router: Arc<SignalRouter>,
    disk_full: Arc<AtomicBool>,
    authority: Arc<ClusterAuthority>,
}

pub(super) async fn start(config: &Config, env: Option<MakeEnv>) -> Result<Node, NodeError> {
    // reqwest's TLS needs a provider. A second start in the same process finds it installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
    if rules::is_known_guarded(config) {
        rules::check(config, true).map_err(NodeError::Usage)?;
    }
    let security = Arc::new(Listeners::load(config)?);
    let found = Folder::open(&config.data.dir)?;
    crate::connections::raise_open_file_limit();
    let ports = Ports::bind(config, &security).await?;
    let admin_socket = AdminSocket::bind(&config.data.dir);
    let seeds = bootstrap::seeds(config)?;
    let me = NodeInfo::of(config, &ports)?;
    let Ports {
        grpc,
        http,
        public,
        peer,
    } = ports;
    let (http_address, pages) = (http.address(), LatePages::default());
    let (public_address, public_pages) = (public.as_ref().map(Port::address), LatePages::default());
    let (unlisten, mut listeners) = (CancellationToken::new(), JoinSet::new());
    listeners.spawn(serve_http(http, pages.routes(), unlisten.clone()));
    if let Some(public) = public {
        listeners.spawn(serve_http(public, public_pages.routes(), unlisten.clone()));
    }
    pages.set_waiting(matches!(found, Found::New(_)));
    let (folder, joined) = match found {
        Found::Node(folder) => (folder, None),
        Found::New(new) => {
            let grpc = GrpcPorts::new(&grpc, admin_socket.as_ref())?;
            newcomer::settle(config, new, &me, &seeds, grpc, &peer).await?
        }
    };
    pages.set_waiting(false);

    let mut startup = Startup {
        config,
        me,
        listeners: security,
        stop: CancellationToken::new(),
        tasks: JoinSet::new(),
        folder,
    };
    let storage = startup.open_storage(peer, joined.as_ref(), env).await?;
    let (search, catalog) = startup.open_catalog(&storage, joined.as_ref()).await?;
    for warning in rules::check(config, catalog.access().guarded).map_err(NodeError::Usage)? {
        tracing::warn!("{warning}");
    }
    let marker = rules::follow(catalog.clone(), config.data.dir.clone());
    startup.tasks.spawn(marker);
    let (replicas, intake) = startup.open_replicas(&storage, search, catalog).await?;
    let closing = CancellationToken::new();
    let api = startup.build_api(
        &replicas.membership,
        intake,
        &storage.peer_services,
        &closing,
    )?;
    let supervisor = replicas.replicas.supervisor.clone();
    let own_address = admin_socket.as_ref().and_then(AdminSocket::server);
    let own_address = own_address.unwrap_or_else(|| format!("http://{}", grpc.address()));
    let grpc_ports = GrpcPorts::new(&grpc, admin_socket.as_ref())?;
    let unwanted = startup
        .spawn_tasks(&storage, replicas, &api, seeds, own_address)
        .await?;

    let node = Node {
        grpc: grpc.address(),
        http: http_address,
        public: public_address,
        peer: storage.transport.local_addr(),
        id: startup.folder.node,
        cluster: startup.folder.cluster.clone(),
        api: api.clone(),
        host: storage.host.clone(),
        membership: api.membership.clone(),
        stop: startup.stop,
        closing,
        unlisten,
        listeners,
        tasks: startup.tasks,
        supervisor,
        failed: storage.host.failed(),
        unwanted,
        history: storage.history,
        linger: Duration::from_secs(config.listen.linger_seconds),
        _admin_socket: admin_socket,
        _folder: startup.folder,
    };
    let own_pages = own_pages(config, &startup.listeners);
    public_pages.set(crate::http::public_routes(&api, own_pages.clone()));
    pages.set(crate::http::routes(api, storage.host, own_pages.clone()));
    Ok(node.listen(grpc_ports, own_pages))
}

fn own_pages(config: &Config, listeners: &Listeners) -> OwnPages {
    let listen = &config.listen;
    let configured = [&listen.advertise, &listen.public_url, &listen.console_url];
    let certified = listeners.certificate_names();
    let certified = certified.iter().map(|name| Some(name.as_str()));
    OwnPages::new(
        configured
            .into_iter()
            .map(Option::as_deref)
            .chain(certified),
    )
}

impl Startup<'_> {
    /// Opens the history, the peer port, the log and the checkpoints.
    async fn open_storage(
        &mut self,
        peer: TcpListener,
        joined: Option<&JoinResponse>,
        env: Option<MakeEnv>,
    ) -> Result<Storage, NodeError> {
        let (config, folder, me) = (self.config, &self.folder, &self.me);
        let ran_without_peers_file = folder.ran_without_peers_file();
        let history = open_history(folder)?;
        history.keep_audit_for(config.audit.keep_days);
        let (introductions, transport) =
            crate::identity::env::open(folder, &me.peer, bootstrap::peer_config(config), peer)?;
        let peer_services = LateRoutes::default();
        let identity = IdentityServer::new(IdentityService(introductions.clone()));
        transport.serve_also(peer_services.routes().add_service(identity));
        for member in joined.into_iter().flat_map(|j| &j.members) {
            transport.set_address(member.node, Some(member.peer.clone()));
        }
        let host_config = HostConfig {
            checkpoint_every: Duration::from_secs(config.checkpoint.every_seconds),
            checkpoint_log_bytes: config.checkpoint.log_bytes,
            checkpoint_waiting_bytes: config.checkpoint.waiting_bytes,
            dir: folder.dir.clone(),
            node: folder.node,
            ..HostConfig::default()
        };
        let env = env.map(|make| make(&host_config)).transpose();
        let host = match env.map_err(NodeError::Open)? {
            Some(env) => Host::open_with_among(host_config, env, transport.clone()).await,
            None => Host::open_among(host_config, transport.clone()).await,
        };
        let host = Arc::new(host.map_err(NodeError::Open)?);
        for torn in &host.report().torn {
            tracing::warn!(
                ?torn,
                "truncated a torn record at the end of the log; this is harmless after a crash, but if the disk damaged it, acknowledged signals may be lost"
            );
        }
        if let Some(aside) = &host.report().set_aside {
            tracing::warn!(
                ?aside,
                "the checkpoints were damaged and have been set aside; rebuilding them from the history and log"
            );
        }
        Ok(Storage {
            history,
            host,
            transport,
            introductions,
            peer_services,
            ran_without_peers_file,
        })
    }

    /// Finds the other nodes, then opens the catalog or creates it.
    async fn open_catalog(
        &mut self,
        storage: &Storage,
        joined: Option<&JoinResponse>,
    ) -> Result<(Arc<Search>, Arc<Catalog>), NodeError> {
        let (config, folder, me) = (self.config, &self.folder, &self.me);
        let Storage {
            history,
            host,
            introductions,
            ..
        } = storage;
        let search = Arc::new(Search {
            introductions: introductions.clone(),
            seeds: config.cluster.join.clone(),
            bootstraps: config.cluster.bootstrap && config.may_be_known(),
            catalog: Default::default(),
        });
        search.first().await;
        self.tasks.spawn(search.clone().run());
        let catalog = bootstrap::open_catalog(host, folder, config, history.clone(), me, joined);
        let catalog = tokio::select! {
            biased;
            refusal = introductions.refused() => return Err(refusal),
            catalog = catalog => catalog?,
        };
        folder.note_log()?;
        catalog.level().raise(folder.level.reached());
        // A restore does not leave a `peers` file either.
        if storage.ran_without_peers_file && catalog.state().cluster.restored.is_none() {
            let noted = folder.level.note_predates_levels();
            noted.map_err(|error| folder.not_written(&error))?;
        }
        search.know(catalog.clone()).await?;
        crate::access::first_start::apply(&catalog, config, folder.node).await?;
        Ok((search, catalog))
    }

    /// Opens the replicas that the layout assigns to this node, with everything that their actions need.
    async fn open_replicas(
        &mut self,
        storage: &Storage,
        search: Arc<Search>,
        catalog: Arc<Catalog>,
    ) -> Result<(Replicas, Intake), NodeError> {
        let (config, folder, me) = (self.config, &self.folder, &self.me);
        let Storage {
            history,
            host,
            transport,
            ..
        } = storage;
        let retention = config.retention.ended().map_err(NodeError::Usage)?;
        let shards = Arc::new(Shards::new(
            bootstrap::shards_of(&catalog, folder, config)?,
            Catalogue::open(&folder.dir, retention),
        ));
        self.tasks.spawn(catalog.clone().follow());
        let topology = Arc::new(Topology::new(
            folder.node,
            shards.clone(),
            catalog.cluster(),
        ));
        let (actor, _) = Actor::spawn(None, NodeActor, ())
            .await
            .map_err(|e| NodeError::other(&e))?;
        let (gone_tx, gone) = mpsc::unbounded_channel();
        let endpoints =
            Endpoints::new(catalog.clone(), gone_tx).map_err(|e| NodeError::other(&e))?;
        let window = i64::try_from(config.limits.dedup_seconds).unwrap_or(i64::MAX / 1_000_000);
        let keep = Keep {
            window: Span::from_seconds(window),
            bytes: config.limits.dedup_bytes,
            ended: retention,
        };
        let (trusted, may_own) = watch::channel(true);
        let disk = Disk::of(folder.dir.clone(), config.limits.disk_free_min);
        let disk_full = Arc::new(AtomicBool::new(disk.is_short()));
        let (queue, handed) = ForwardQueue::new(shards.clone(), disk_full.clone());
        let authority = Arc::new(ClusterAuthority::default());
        let link_url = has_links(config).then(|| me.public_url(config));
        let router = SignalRouter::new(&queue, catalog.clone());
        let relay = config.email.relay(link_url.as_deref());
        let relay = relay.map_err(NodeError::Other)?;
        let sandbox = sojourn_engine::actions::email::Relay::for_sandboxes(relay.as_ref());
        let actions = Arc::new(ActionContext {
            authority: authority.clone(),
            endpoints,
            relay,
            sandbox: sandbox.map_err(NodeError::Other)?,
            signals: Arc::new(OwnSignals::new(&queue, &router, catalog.clone())),
            contacts: Default::default(),
            turns: sojourn_engine::actions::scheduler::turns::of_machine(),
            offered: watch::channel(0).0,
        });
        let replicas = Arc::new(ReplicaManager {
            me: folder.node,
            host: host.clone(),
            history: history.clone(),
            keep,
            catalog: catalog.clone(),
            actions: actions.clone(),
            in_flight: Arc::default(),
            supervisor: actor.get_cell(),
            shards: shards.clone(),
            topology: topology.clone(),
            may_own: may_own.clone(),
            stop: self.stop.clone(),
            running: Mutex::default(),
            transport: transport.clone(),
            leaving: Mutex::default(),
            reopened: Mutex::default(),
            closed: Arc::default(),
        });
        replicas.open_all().await?;
        let membership = Arc::new(ClusterContext {
            me: folder.node,
            cluster: folder.cluster.clone(),
            host: host.clone(),
            transport: transport.clone(),
            catalog: catalog.clone(),
            shards: shards.clone(),
            topology: topology.clone(),
            stopping: CancellationToken::new(),
            listeners: self.listeners.clone(),
            disk,
            history_checks: Default::default(),
            search,
            actions,
            backup_failure: Mutex::default(),
            may_own,
            folder_level: folder.level.clone(),
        });
        level::refresh(&membership).await;
        Ok((
            Replicas {
                replicas,
                membership,
                trusted,
                gone,
            },
            Intake {
                queue,
                handed,
                router,
                disk_full,
                authority,
            },
        ))
    }

    /// Builds the API and serves it to the other nodes.
    fn build_api(
        &mut self,
        membership: &Arc<ClusterContext>,
        intake: Intake,
        peer_services: &LateRoutes,
        closing: &CancellationToken,
    ) -> Result<Arc<ApiContext>, NodeError> {
        let Intake {
            queue,
            handed,
            router,
            disk_full,
            authority,
        } = intake;
        let topology = &membership.topology;
        let metrics = Metrics::new().map_err(|e| NodeError::other(&e))?;
        let connections = Arc::new(Connections::new(
            topology.clone(),
            membership.transport.clone(),
        ));
        let forwarder =
            Forwarder::new(queue.clone(), handed, topology.clone(), connections.clone());
        self.tasks.spawn(forwarder.run(self.stop.clone()));
        let api = Arc::new(ApiContext {
            shards: membership.shards.clone(),
            topology: topology.clone(),
            catalog: membership.catalog.clone(),
            membership: membership.clone(),
            owners: Owners {
                membership: membership.clone(),
                connections,
            },
            queue,
            router,
            disk_full,
            watches: Arc::new(tokio::sync::Semaphore::new(limits::WATCHES)),
            watches_handed: Arc::new(tokio::sync::Semaphore::new(limits::WATCHES_HANDED)),
            trials: Arc::new(tokio::sync::Semaphore::new(limits::TRIALS)),
            endpoints: membership.actions.endpoints.clone(),
            actions: membership.actions.clone(),
            public_url: self.me.public_url(self.config),
            console_url: self.me.console_url(self.config),
            observed: Default::default(),
            logins: Default::default(),
            deliveries: Default::default(),
            paths: Default::default(),
            audit: Default::default(),
            privacy: crate::privacy::Privacy::new(
                self.config,
                membership.catalog.history().clone(),
            ),
            exports: Default::default(),
            batch_scans: Default::default(),
            secrets_dir: self.config.secrets.absolute_dir(),
            arrival: Default::default(),
            closing: closing.clone(),
            metrics: Arc::new(metrics),
        });
        authority.connect(&api);
        api.router.connect(&api);
        let nodes = NodesServer::new(PeerApi {
            membership: membership.clone(),
        });
        // Other nodes send requests and forward calls before this one is ready, so serve them before waiting for anything.
        peer_services.set(
            crate::api::services(&api)
                .add_service(crate::privacy::peer::service(&api))
                .add_service(crate::linking::peer::service(&api))
                .add_service(crate::batches::service(&api))
                .add_service(crate::audit::chains::service(&api))
                .add_service(nodes.max_decoding_message_size(limits::MESSAGE_BYTES)),
        );
        Ok(api)
    }

    /// Waits for the shards that only this node can own, and starts the background tasks. The returned channel reports why
    /// the cluster has rejected this node, if it does.
    async fn spawn_tasks(
        &mut self,
        storage: &Storage,
        replicas: Replicas,
        api: &Arc<ApiContext>,
        seeds: Seeds,
        own_address: String,
    ) -> Result<watch::Receiver<Option<String>>, NodeError> {
        let (config, folder, me) = (self.config, &self.folder, &self.me);
        let Replicas {
            replicas,
            membership,
            trusted,
            gone,
        } = replicas;
        let topology = &membership.topology;
        let layout = topology.cluster().layout().map_err(NodeError::Other)?;
        // Start listening to peers before waiting for anything. Without their addresses, this node could not be elected,
        // although its log may be the longest.
        let (unwanted_tx, unwanted) = watch::channel(None);
        self.tasks.spawn(peer_status::hear(
            topology.clone(),
            storage.introductions.clone(),
            storage.transport.clone(),
            folder.cluster.clone(),
            membership.catalog.cluster(),
            unwanted_tx.clone(),
            self.stop.clone(),
        ));
        sole_owner::own_what_nobody_else_can(
            &storage.host,
            &membership.shards,
            &storage.history,
            (folder.node, &layout),
        )
        .await?;
        self.tasks.spawn(replicas.follow());
        self.tasks.spawn(membership.clone().tell_own_changes());
        self.tasks
            .spawn(peer_status::watch_clocks(topology.clone(), trusted));
        self.tasks.spawn(level::follow(membership.clone()));
        if has_links(config) && api.actions.relay.is_some() {
            self.tasks.spawn(crate::api::keep_cluster_key(api.clone()));
        }
        self.tasks
            .spawn(crate::api::disable_gone(api.clone(), gone));
        self.tasks.spawn(crate::access::usage::report(api.clone()));
        if config.access.enabled {
            self.tasks
                .spawn(crate::access::first_start::enable_when_possible(
                    api.clone(),
                ));
        }
        let first_administrator = first_administrator::maintain(api.clone(), folder.dir.clone());
        self.tasks.spawn(first_administrator);
        self.tasks.spawn(executor::run(membership.clone()));
        self.tasks
            .spawn(catalog_members::keep_catalog(membership.clone()));
        self.tasks
            .spawn(crate::workspaces::exchange::run(membership.clone()));
        self.tasks
            .spawn(crate::workspaces::upkeep::run(api.clone()));
        self.tasks
            .spawn(crate::dashboards::delivery::run(api.clone()));
        self.tasks.spawn(leader_balancer::run(membership.clone()));
        self.tasks.spawn(auto_rebalance::run(
            membership.clone(),
            config.cluster.clone(),
        ));
        self.tasks.spawn(bootstrap::say_where(
            membership.clone(),
            bootstrap::announcement(me, folder),
            seeds,
            unwanted_tx,
        ));
        self.tasks.spawn(catalogue::sync::run(membership.clone()));
        self.tasks.spawn(watchdogs::watch_clock());
        self.tasks
            .spawn(disk::watch(membership.clone(), api.disk_full.clone()));
        self.tasks.spawn(history_check::run(membership.clone()));
        self.tasks
            .spawn(crate::health::log_changes(membership.clone()));
        self.tasks.spawn(crate::alerts::run(api.clone()));
        self.tasks.spawn(crate::audit::run(api.clone()));
        self.tasks.spawn(crate::privacy::run(api.clone()));
        self.tasks.spawn(crate::batches::run(api.clone()));
        self.tasks.spawn(crate::api::backups::expire(api.clone()));
        self.tasks.spawn(crate::backup::schedule::run(
            membership.clone(),
            config.backup.clone(),
            own_address,
        ));
        Ok(unwanted)
    }
}

/// Whether email may contain links back to this node.
fn has_links(config: &Config) -> bool {
    config.listen.public_url.is_some() || config.email.local_tracking
}
