//! Replicas that differ: every node reports them, and backups go on from those that agree.

use crate::support::*;
use sojourn_proto::v1::{self, backups_client::BackupsClient};

async fn status(member: &Member) -> v1::ClusterStatus {
    member.cluster().get_status(v1::GetClusterStatusRequest {}).await.unwrap().into_inner()
}

async fn replicas_are_equal(member: &Member) -> bool {
    member.cluster().verify(v1::VerifyRequest::default()).await.unwrap().into_inner().equal
}

/// Changes the state of one replica of shard 0 behind the log's back.
fn tamper_with_replica(member: &Member, ignored: u64) {
    let shard = member.node.shards().local(0).expect("a replica");
    shard.context.state.lock().ignored = ignored;
}

async fn wait_until_all_report(members: &[Member], differ: bool) {
    for member in members {
        poll_until("the result of the comparison", async || {
            let problems = status(member).await.problems;
            let reported = problems
                .iter()
                .filter(|p| p.kind == "replicas_differ")
                .any(|p| p.level() == v1::HealthLevel::Degraded);
            (reported == differ).then_some(())
        })
        .await;
    }
}

/// Marks shard 0 for a backup while the replica of its owner, or of a follower, differs from the
/// other two.
async fn mark_backup_with_diverged_replica(
    members: &[Member],
    on_owner: bool,
) -> Result<(), tonic::Status> {
    poll_until("a mark during which the owner stays", async || {
        let before = status(&members[0]).await.shards.remove(0);
        let outlier = members.iter().find(|m| (m.node.id == before.owner) == on_owner)?;
        tamper_with_replica(outlier, 1);
        let request = v1::MarkBackupRequest { session: 1, shard: Some(0), ..Default::default() };
        let marked = BackupsClient::new(members[0].channel.clone()).mark(request).await;
        tamper_with_replica(outlier, 0);
        let after = status(&members[0]).await.shards.remove(0);
        let stayed = (before.owner, before.term) == (after.owner, after.term);
        stayed.then_some(marked.map(drop))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn diverged_replicas_are_reported_until_verification_finds_them_equal() {
    let members = replicated_cluster(3).await;
    tamper_with_replica(&members[2], 1);
    assert!(!replicas_are_equal(&members[0]).await);
    wait_until_all_report(&members, true).await;
    tamper_with_replica(&members[2], 0);
    poll_until("equal replicas", async || replicas_are_equal(&members[1]).await.then_some(()))
        .await;
    wait_until_all_report(&members, false).await;

    mark_backup_with_diverged_replica(&members, false).await.expect("the majority is backed up");
    wait_until_all_report(&members, true).await;
    let refusal = mark_backup_with_diverged_replica(&members, true).await.unwrap_err();
    assert!(refusal.message().contains("cluster transfer 0"), "{refusal}");
    stop(members).await;
}
