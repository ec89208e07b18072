//! Nodes in this process, and calls to their API.

use sojourn_node::node::Node;
use sojourn_node_runtime::config::Config;
use sojourn_proto::v1;
use sojourn_proto::v1::cluster_client::ClusterClient;
use sojourn_proto::v1::customers_client::CustomersClient;
use sojourn_proto::v1::executions_client::ExecutionsClient;
use sojourn_proto::v1::journeys_client::JourneysClient;
use sojourn_proto::v1::signals_client::SignalsClient;
use std::net::SocketAddr;
use std::time::Duration;
use tempfile::TempDir;
use tokio::time::Instant;
use tonic::transport::{Channel, Endpoint};

/// The timeout for every wait.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
pub const SHARDS: u16 = 4;

pub const JOURNEY: &str = "journey: line
reentry: { mode: never }
entry:
  - on: t.start
variables: { n: { type: number, from: signal.data.n } }
stages:
  - stage: even
    transitions:
      - { to: odd, on: t.step }
      - { to: done, on: t.end }
  - stage: odd
    transitions:
      - { to: even, on: t.step }
      - { to: done, on: t.end }
  - { stage: done, end: converted }
";

/// A node of this process and a connection to its API.
pub struct Member {
    pub node: Node,
    pub channel: Channel,
    pub _dir: TempDir,
}

pub fn config(dir: &TempDir, join: Option<SocketAddr>) -> Config {
    let mut config = Config::default();
    config.access.open = true;
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    config.data.dir = dir.path().join("data");
    config.listen.grpc = any;
    config.listen.http = any;
    config.listen.peer = any;
    config.cluster.name = Some("test".to_owned());
    config.cluster.shards = SHARDS;
    config.cluster.bootstrap = join.is_none();
    config.cluster.join = join.iter().map(SocketAddr::to_string).collect();
    // the first keeps all replicas, unless a test wants it otherwise
    config.cluster.rebalance = false;
    config.limits.disk_free_min = 0;
    config
}

pub fn channel(address: SocketAddr) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    endpoint.connect_lazy()
}

impl Member {
    pub async fn start(join: Option<SocketAddr>, rebalance: bool) -> Member {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(&dir, join);
        config.cluster.rebalance = rebalance;
        let node = Node::start(&config).await.unwrap();
        Member { channel: channel(node.grpc), node, _dir: dir }
    }

    pub fn signals(&self) -> SignalsClient<Channel> {
        SignalsClient::new(self.channel.clone())
    }

    pub fn executions(&self) -> ExecutionsClient<Channel> {
        ExecutionsClient::new(self.channel.clone()).max_decoding_message_size(64 << 20)
    }

    pub fn customers(&self) -> CustomersClient<Channel> {
        CustomersClient::new(self.channel.clone())
    }

    pub fn journeys(&self) -> JourneysClient<Channel> {
        JourneysClient::new(self.channel.clone())
    }

    /// The port on which other nodes call it.
    pub fn peer(&self) -> Channel {
        channel(self.node.peer)
    }

    pub fn cluster(&self) -> ClusterClient<Channel> {
        ClusterClient::new(self.channel.clone())
    }
}

/// Starts a cluster whose first node has all replicas.
pub async fn cluster(nodes: usize) -> Vec<Member> {
    start_cluster(nodes, false).await
}

/// Starts a cluster with three replicas of each shard, spread over all nodes.
pub async fn replicated_cluster(nodes: usize) -> Vec<Member> {
    let members = start_cluster(nodes, true).await;
    poll_until("three voters of each shard", async || {
        let mut client = members[0].cluster();
        let status = client.get_status(v1::GetClusterStatusRequest {}).await.ok()?.into_inner();
        let done = status.change.is_none_or(|c| c.state() != v1::ChangeState::Running);
        let spread =
            |s: &v1::ShardStatus| s.owner > 0 && s.voters.len() == 3 && s.learners.is_empty();
        (done && status.shards.len() == usize::from(SHARDS) && status.shards.iter().all(spread))
            .then_some(())
    })
    .await;
    members
}

async fn start_cluster(nodes: usize, rebalance: bool) -> Vec<Member> {
    let mut members = vec![Member::start(None, rebalance).await];
    while members.len() < nodes {
        let first = members[0].node.peer;
        members.push(Member::start(Some(first), rebalance).await);
    }
    members
}

pub async fn stop(members: Vec<Member>) {
    for member in members.into_iter().rev() {
        member.node.stop().await;
    }
}

pub async fn publish(member: &Member, text: &str) -> v1::PublishResponse {
    let request = v1::PublishRequest {
        workspace: String::new(),
        text: text.to_owned(),
        actor: "test".into(),
        ..Default::default()
    };
    member.journeys().publish(request).await.unwrap().into_inner()
}

pub fn customer_key(customer: &str) -> v1::Identifier {
    v1::Identifier { name: "id".into(), value: customer.into() }
}

pub fn signal(customer: &str, id: &str, kind: &str) -> v1::Signal {
    v1::Signal {
        id: id.into(),
        source: "test".into(),
        r#type: kind.into(),
        identifiers: vec![customer_key(customer)],
        ..Default::default()
    }
}

pub fn send_request(signal: v1::Signal) -> v1::SendRequest {
    v1::SendRequest { workspace: String::new(), signal: Some(signal) }
}

/// Sends a signal and returns its receipt.
pub async fn send(member: &Member, signal: v1::Signal) -> v1::Receipt {
    member.signals().send(send_request(signal)).await.unwrap().into_inner().receipt.unwrap()
}

pub fn execution_ref(customer: &str) -> v1::ExecutionRef {
    v1::ExecutionRef {
        customer: Some(customer_key(customer)),
        journey: "line".into(),
        ..Default::default()
    }
}

/// The ids of the signals of a customer, in the order in which they were decided.
pub async fn timeline(member: &Member, customer: &str) -> Vec<String> {
    let mut ids = Vec::new();
    let mut token = String::new();
    loop {
        let request = v1::TimelineRequest {
            execution: Some(execution_ref(customer)),
            page_size: 1_000,
            page_token: token,
            ..Default::default()
        };
        let page = member.executions().timeline(request).await.unwrap().into_inner();
        for entry in page.entries {
            let cause = entry.cause.and_then(|c| c.cause);
            if let Some(v1::timeline_entry::cause::Cause::Signal(signal)) = cause {
                ids.push(signal.id);
            }
        }
        token = page.next_page_token;
        if token.is_empty() {
            return ids;
        }
    }
}

/// Polls until `look` returns a value.
pub async fn poll_until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let end = Instant::now() + WAIT_TIMEOUT;
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(Instant::now() < end, "{what}: not within {WAIT_TIMEOUT:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
