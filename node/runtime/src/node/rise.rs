//! The part of a node's start that raises the catalog to a feature level at which this version
//! runs. It is also how a new or restored cluster gets its level.
//!
//! The level rises by the log entry that also finishes an upgrade, and applying that entry migrates
//! the catalog's older data. Until then, the node opens no shard, runs no job and serves no request.
//!
//! A kill is harmless at any point. The folder has locked out older releases beforehand, the entry
//! is either committed or not, and every start repeats this step.

use crate::folder::Folder;
use crate::http::DeferredPages;
use crate::identity::older_peers;
use crate::identity::search::PeerSearch;
use crate::limits::DEFAULT_REQUEST_DEADLINE;
use crate::listeners::GrpcPorts;
use crate::membership::clocks::{PeerClocks, Timekeeper};
use crate::node_error::NodeError;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::{Host, Role};
use sojourn_engine::catalog::{Catalog, ClusterState};
use sojourn_journey::feature::OLDEST_LEVEL;
use sojourn_proto::stored::catalog_change::Change;
use std::time::Duration;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::service::Routes;

/// The pause between attempts.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long a node waits before it says why.
const REPORT_AFTER: Duration = Duration::from_secs(2);

pub(super) struct Rise<'a> {
    pub folder: &'a Folder,
    pub catalog: &'a Catalog,
    pub host: &'a Host,
    pub transport: &'a PeerTransport,
    pub search: &'a PeerSearch,
}

impl Rise<'_> {
    /// Waits until this node's replica of the catalog, and its view, have reached the level. That
    /// needs a majority of the catalog's voters, so there is no timeout.
    pub(super) async fn run(
        &self,
        timekeeper: &mut Timekeeper,
        notice: WaitingNotice,
    ) -> Result<(), NodeError> {
        let mut cluster = self.catalog.watch_cluster();
        let mut failed = self.host.failed();
        tokio::select! {
            biased;
            risen = cluster.wait_for(|cluster| self.missing_level(cluster).is_none()) => {
                drop(risen.map_err(|error| NodeError::other(&error))?);
            }
            refusal = self.search.introductions.wait_for_refusal() => return Err(refusal),
            failure = failed.wait_for(Option::is_some) => {
                let failure = failure.ok().and_then(|failure| failure.clone());
                return Err(failure.map_or_else(|| NodeError::Other("stopped".into()), NodeError::Failed));
            }
            error = self.keep_trying(timekeeper, notice) => return Err(error),
        }

        // Shards decide from the view, so it must include the migrations too.
        let position = self.catalog.state().position;
        let mut views = self.catalog.watch();
        let built = views.wait_for(|view| view.position >= position).await;
        built.map(drop).map_err(|error| NodeError::other(&error))
    }

    /// The level that the catalog has yet to reach. A cluster of one node takes its folder's.
    fn missing_level(&self, cluster: &ClusterState) -> Option<u32> {
        let level = match cluster.members().count() {
            1 => self.folder.level.required_level(),
            _ => OLDEST_LEVEL,
        };
        (cluster.level < level).then_some(level)
    }

    /// Returns only if the catalog has closed.
    async fn keep_trying(
        &self,
        timekeeper: &mut Timekeeper,
        mut notice: WaitingNotice,
    ) -> NodeError {
        let started = Instant::now();
        loop {
            let role = self.catalog.group().role().borrow().clone();
            if let Role::Closed { reason } = &role {
                return NodeError::Other(format!("the catalog cannot open: {reason}"));
            }
            if let Err(why) = self.try_to_raise(&role, timekeeper).await
                && started.elapsed() >= REPORT_AFTER
                && let Some(level) = self.missing_level(&self.catalog.state().cluster)
            {
                notice.report(level, &why);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Proposes the level, or says what this node is waiting for.
    async fn try_to_raise(&self, role: &Role, timekeeper: &mut Timekeeper) -> Result<(), String> {
        // A node of this version has locked its folder by the time that it can receive the entry.
        // One of the previous release would receive it first.
        if let Some(address) = self.find_older_peer().await {
            return Err(format!(
                "the node at {address} runs an earlier version of Sojourn; stop it, and start it with this one"
            ));
        }
        match role {
            Role::Owner { .. } => {}
            Role::Leading => return Err("it is applying the catalog's log".to_owned()),
            // A follower remembers its leader from before the stop, so it cannot tell which applies.
            Role::Follower { .. } | Role::Closed { .. } => {
                return Err(
                    "that needs a majority of the nodes; start the others with this version, \
                            or see their logs if they are running"
                        .to_owned(),
                );
            }
        }

        // The entry's time decides which visits read values by the earlier rules.
        let clocks = PeerClocks {
            me: self.folder.node,
            cluster: &self.folder.cluster,
            catalog: self.catalog,
            transport: self.transport,
        };
        if !timekeeper.compare_with_peers(&clocks).await {
            return Err("the time is not confirmed yet; check that the nodes' clocks are correct"
                .to_owned());
        }

        let raised = self.catalog.change_cluster("", DEFAULT_REQUEST_DEADLINE, |cluster| {
            Ok(self.missing_level(cluster).map(Change::Level))
        });
        raised.await.map(drop).map_err(|error| error.to_string())
    }

    /// The address of a member that runs an earlier release, at a lower level.
    async fn find_older_peer(&self) -> Option<String> {
        if self.catalog.state().cluster.members().count() == 1 {
            return None;
        }
        let connect = |address: String| {
            let channel = self.transport.channel_to(&address).ok()?;
            Some((address, channel))
        };
        let channels = Vec::from_iter(self.search.addresses().into_iter().filter_map(connect));
        let found = older_peers::find(&channels, Some(&self.folder.cluster)).await;
        found.into_iter().find(|peer| !peer.has_risen()).map(|peer| peer.address)
    }
}

/// Tells the operator and clients why the node has not started, until it is dropped.
pub(super) struct WaitingNotice {
    pages: DeferredPages,
    /// Not served until the first report, so that clients wait out a quick start.
    grpc: Option<GrpcPorts>,
    dropped: CancellationToken,
}

impl WaitingNotice {
    pub(super) fn new(pages: DeferredPages, grpc: GrpcPorts) -> WaitingNotice {
        WaitingNotice { pages, grpc: Some(grpc), dropped: CancellationToken::new() }
    }

    fn report(&mut self, level: u32, why: &str) {
        let message = format!(
            "this node is starting: it is waiting for the cluster to reach feature level {level}: {why}"
        );
        if message == self.pages.starting_message() {
            return;
        }
        tracing::warn!("{message}");
        // `systemctl start` must return before the operator can start the next node.
        crate::service_manager::notify_ready(&message);
        self.pages.set_waiting(Some(message));

        if let Some(grpc) = self.grpc.take() {
            let pages = self.pages.clone();
            let refuse = move || async move {
                Status::unavailable(pages.starting_message()).into_http::<axum::body::Body>()
            };
            let routes = Routes::from(axum::Router::new().fallback(refuse));
            let server =
                tonic::transport::Server::builder().layer(grpc.admission).add_routes(routes);
            let dropped = self.dropped.clone().cancelled_owned();
            tokio::spawn(server.serve_with_incoming_shutdown(grpc.incoming, dropped));
        }
    }
}

impl Drop for WaitingNotice {
    fn drop(&mut self) {
        self.pages.set_waiting(None);
        self.dropped.cancel();
    }
}
