//! Where features plug into a node. At start-up, each one adds its RPCs, routes, jobs, metrics and
//! caches to a [`Registry`], and the runtime serves them without knowing any feature by name.

use crate::access::Rule;
use crate::config::Config;
use crate::context::ApiContext;
use crate::dispatch::{self, RpcTableRow};
use crate::health::capacity::Capacity;
use crate::jobs::Job;
use crate::metrics::{Collector, Scrape};
use crate::subscriptions::Subscriptions;
use axum::Router;
use axum::routing::MethodRouter;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use sojourn_engine::actions::endpoints::GoneEndpoint;
use sojourn_proto::rpc;
use sojourn_proto::stored::Erasure;
use std::sync::Arc;
use tokio::sync::mpsc::UnboundedReceiver;
use tonic::service::{Routes, RoutesBuilder};

/// Who may call an HTTP route. Both kinds are also served on the public port.
#[derive(Clone, Copy, Debug)]
pub enum RouteAudience {
    /// Programs, and the console's own pages.
    Programs,
    /// Other sites' pages too. Each request must carry its own proof.
    CrossSite,
}

/// The name of some data, and how to write it when the node stops.
pub(crate) type ShutdownFlush =
    (&'static str, Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>);

/// Everything that the features of a node provide.
pub struct Registry<'a> {
    /// The node's shared services.
    pub api: Arc<ApiContext>,
    /// The node's configuration.
    pub config: &'a Config,
    /// The address at which this node can call itself with the SDK.
    pub own_address: String,
    /// The services of the peer port, apart from the public ones.
    pub peer_services: RoutesBuilder,
    /// The copies of customer data that features keep.
    pub caches: Caches,
    /// The lists of recipients that a removed person must be taken off.
    pub subscriptions: Subscriptions,
    /// Serves the HTTP requests that match no route. It is public.
    pub fallback: MethodRouter,
    /// Receives the endpoints that respond with 410 Gone.
    pub gone_endpoints: Arc<tokio::sync::Mutex<UnboundedReceiver<GoneEndpoint>>>,
    rows: Vec<RpcTableRow>,
    jobs: Vec<Job>,
    pub(crate) flushes: Vec<ShutdownFlush>,
    pub(crate) for_programs: Router,
    pub(crate) cross_site: Router,
    pub(crate) route_rules: Vec<(&'static str, Rule)>,
    pub(crate) collectors: Vec<Collector>,
}

impl<'a> Registry<'a> {
    /// Creates a registry without any features.
    pub(crate) fn new(
        api: Arc<ApiContext>,
        config: &'a Config,
        own_address: String,
        gone: UnboundedReceiver<GoneEndpoint>,
    ) -> Registry<'a> {
        Registry {
            api,
            config,
            own_address,
            peer_services: RoutesBuilder::default(),
            caches: Caches::default(),
            subscriptions: Subscriptions::default(),
            fallback: MethodRouter::new(),
            gone_endpoints: Arc::new(gone.into()),
            rows: Vec::new(),
            jobs: Vec::new(),
            flushes: Vec::new(),
            for_programs: Router::new(),
            cross_site: Router::new(),
            route_rules: Vec::new(),
            collectors: Vec::new(),
        }
    }

    /// Adds a public RPC. Features call this through [`rpcs!`](crate::rpcs).
    pub fn add_rpc(&mut self, row: RpcTableRow) {
        self.rows.push(row);
    }

    /// Returns what rehearses the RPCs with these paths, which must have been added already.
    pub fn dry_run_dispatcher(&self, paths: &[&str]) -> dispatch::DryRunDispatcher {
        let rows = self.rows.iter();
        dispatch::DryRunDispatcher::new(rows.filter(|row| paths.contains(&row.spec.path)))
    }

    /// Returns what calls, within this process, the RPCs that have been added so far.
    pub fn local_dispatcher(&self) -> dispatch::LocalDispatcher {
        dispatch::LocalDispatcher::new(&self.rows)
    }

    /// Adds HTTP routes and their access rule. The rule names a path as it is given to axum, or a
    /// prefix followed by `*`. A route without a rule is refused.
    pub fn add_routes(
        &mut self,
        audience: RouteAudience,
        rule: (&'static str, Rule),
        routes: Router,
    ) {
        let all = match audience {
            RouteAudience::Programs => &mut self.for_programs,
            RouteAudience::CrossSite => &mut self.cross_site,
        };
        *all = std::mem::take(all).merge(routes);
        self.route_rules.push(rule);
    }

    /// Adds a background job, which starts once the node's replicas are open.
    pub fn add_job(&mut self, job: Job) {
        self.jobs.push(job);
    }

    /// Adds something to write when the node stops, after its last request and while its replicas
    /// are still open.
    pub fn add_shutdown_flush(
        &mut self,
        name: &'static str,
        flush: impl Fn() -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) {
        self.flushes.push((name, Box::new(flush)));
    }

    /// Adds metrics that are read at scrape time.
    pub fn add_metrics(&mut self, collect: impl Fn(&mut Scrape) + Send + Sync + 'static) {
        self.collectors.push(Arc::new(collect));
    }

    /// Adds limits that fill up, which gives them metrics and a warning in the cluster's status.
    pub fn add_capacities(&mut self, capacities: &[Capacity]) {
        self.api.membership.capacities.write().extend(capacities);
    }

    /// Adds notices to the cluster's status.
    pub fn add_notices(&mut self, notices: crate::health::NoticeSource) {
        self.api.membership.notices.write().push(notices);
    }

    /// Removes the jobs, in order to start them.
    pub(crate) fn take_jobs(&mut self) -> Vec<Job> {
        std::mem::take(&mut self.jobs)
    }

    /// The gRPC path and access rule of every public RPC.
    pub fn rules(&self) -> Vec<(&'static str, Rule)> {
        self.rows.iter().map(|row| row.spec).map(|spec| (spec.path, spec.rule)).collect()
    }

    /// The public RPCs that no feature has added.
    pub fn missing_rpcs(&self) -> Vec<&'static str> {
        let is_missing = |path: &&str| self.rows.iter().all(|row| row.spec.path != *path);
        rpc::PATHS.iter().copied().filter(is_missing).collect()
    }

    /// The public services, for any port that serves them.
    pub(crate) fn public_services(&self) -> Routes {
        dispatch::routes(&self.api, &self.rows)
    }

    /// The services of the peer port, which include the public ones for forwarded calls.
    pub(crate) fn all_peer_services(&self) -> Routes {
        let own = self.peer_services.clone().routes().into_axum_router();
        let public = self.public_services().into_axum_router();
        public.merge(own.reset_fallback()).into()
    }
}

/// The copies of customer data that an erasure must clear. Clones share one list.
#[derive(Clone, Default)]
pub struct Caches {
    in_memory: Arc<RwLock<Vec<ClearCache>>>,
    in_files: Arc<RwLock<Vec<PurgeFiles>>>,
}

type ClearCache = Box<dyn Fn(&str) + Send + Sync>;
type PurgeFiles = Box<dyn Fn(&Erasure) -> Purging + Send + Sync>;
type Purging = BoxFuture<'static, Result<(), String>>;

impl Caches {
    /// Adds a cache. `clear` drops everything that it holds of a workspace.
    pub fn add(&self, clear: impl Fn(&str) + Send + Sync + 'static) {
        self.in_memory.write().push(Box::new(clear));
    }

    /// Drops everything that any cache holds of a workspace.
    pub fn clear(&self, workspace: &str) {
        for clear in self.in_memory.read().iter() {
            clear(workspace);
        }
    }

    /// Adds files outside the replicas. `purge` deletes those that may hold the erased customers,
    /// or says why it cannot yet.
    pub fn add_files(&self, purge: impl Fn(&Erasure) -> Purging + Send + Sync + 'static) {
        self.in_files.write().push(Box::new(purge));
    }

    /// Purges all such files.
    ///
    /// # Errors
    /// Why some of them remain.
    pub async fn purge_files(&self, erasure: &Erasure) -> Result<(), String> {
        let purges = Vec::from_iter(self.in_files.read().iter().map(|purge| purge(erasure)));
        futures::future::join_all(purges).await.into_iter().collect()
    }
}
