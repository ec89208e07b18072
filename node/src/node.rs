//! A running node with all of the server's features.

pub use sojourn_node_runtime::node_error::NodeError;

use crate::features::{self, ExtendRegistry};
use sojourn_cluster::{Env, HostConfig, OpenError};
use sojourn_node_runtime::config::Config;
use sojourn_node_runtime::node::{self as runtime, MakeEnv};
use sojourn_node_runtime::registry::Registry;
use std::ops::Deref;
use std::time::Duration;

/// A running node.
pub struct Node(runtime::Node);

impl Node {
    /// Starts a node, and returns once its replicas are open and it owns the shards that no other
    /// node can.
    ///
    /// # Errors
    /// If the data directory is in use, damaged, read-only, or new without `--bootstrap` or
    /// `--join`; if an address is taken; or if no node accepts this one.
    pub async fn start(config: &Config) -> Result<Node, NodeError> {
        Node::launch(config, None, None).await
    }

    /// Starts a node in a simulated environment, so that tests can inject faults.
    ///
    /// # Errors
    /// As for [`Node::start`], and any error from `env`.
    pub async fn start_with(
        config: &Config,
        env: impl FnOnce(&HostConfig) -> Result<Env, OpenError> + 'static,
    ) -> Result<Node, NodeError> {
        Node::launch(config, Some(Box::new(env)), None).await
    }

    /// Starts a node with more features, which `extend` adds after the built-in ones.
    ///
    /// # Errors
    /// As for [`Node::start`].
    pub async fn start_extended(
        config: &Config,
        extend: impl FnOnce(&mut Registry<'_>) + 'static,
    ) -> Result<Node, NodeError> {
        Node::launch(config, None, Some(Box::new(extend))).await
    }

    async fn launch(
        config: &Config,
        env: Option<MakeEnv>,
        extend: Option<ExtendRegistry>,
    ) -> Result<Node, NodeError> {
        runtime::Node::start(config, env, features::all(extend)).await.map(Node)
    }

    /// Returns the longest that [`Node::stop`] waits with this `listen.linger_seconds`.
    pub fn max_stop_duration(linger: Duration) -> Duration {
        runtime::Node::max_stop_duration(linger)
    }

    /// Hands over the node's shards, finishes the requests in progress, writes checkpoints and
    /// stops.
    pub async fn stop(self) {
        self.0.stop().await;
    }
}

impl Deref for Node {
    type Target = runtime::Node;

    fn deref(&self) -> &runtime::Node {
        &self.0
    }
}
