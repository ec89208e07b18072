//! A replica that closed itself is opened again.

use sojourn_cluster::{GroupId, Role, ShardId};
use sojourn_node::node::Node;
use sojourn_node_runtime::config::Config;
use std::net::SocketAddr;
use std::time::Duration;

/// The timeout for every wait.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_closed_itself_is_opened_again_and_owns_its_shard() {
    let dir = tempfile::tempdir().unwrap();
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    let mut config = Config::default();
    config.access.open = true;
    config.data.dir = dir.path().join("data");
    config.listen.grpc = any;
    config.listen.http = any;
    config.listen.peer = any;
    config.cluster.shards = 2;
    config.cluster.bootstrap = true;
    config.limits.disk_free_min = 0;

    let node = Node::start(&config).await.unwrap();
    let shards = node.shards();
    let before = shards.local(1).unwrap();

    // The node did not request this, so the replica manager sees a replica that closed itself.
    let group = before.group.clone();
    group.close().await;
    assert!(matches!(&*group.role().borrow(), Role::Closed { .. }));

    let opened = async {
        loop {
            match shards.local(1) {
                Some(shard) if !std::sync::Arc::ptr_eq(&shard, &before) => break shard,
                _ => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    };
    let after = tokio::time::timeout(WAIT_TIMEOUT, opened).await.unwrap();
    assert_eq!(after.group.id(), GroupId::of_shard(ShardId(1)));
    let mut open = after.watch_open();
    let owned = open.wait_for(|open| *open);
    tokio::time::timeout(WAIT_TIMEOUT, owned).await.unwrap().unwrap();

    node.stop().await;
}
