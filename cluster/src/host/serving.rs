//! Routes requests from other nodes to their groups.

use super::HostShared;
use crate::group::Group;
use crate::id::{GroupId, NodeId};
use crate::log::MetaKey;
use crate::snapshot;
use crate::transport::{FrameBody, Serve, SnapshotAnswer, SnapshotIn, SnapshotPart};
use crate::wire::{encode_presence, no_replica_frame, refusal_frame, still_opening_frame};
use futures::future::BoxFuture;
use sojourn_proto::cluster::Refused;

impl HostShared {
    /// Returns the group, or the reason why it cannot serve requests.
    fn serving_group(&self, id: GroupId) -> Result<Group, String> {
        if let Some(failure) = &*self.failed.borrow() {
            return Err(format!("the node has stopped: {failure}"));
        }
        // Reject requests while the disk is stalled. They would otherwise pile up until the peer's
        // stream was too full to carry health probes.
        if self.fitness.borrow().disk_stalled && self.stats.disk.stalled_for().is_some() {
            return Err("its disk has stalled".to_owned());
        }
        self.group(id).ok_or_else(|| format!("{id} is not open on node {}", self.cfg.node))
    }

    /// Answers a roll call for a replica that cannot answer it.
    fn absent_replica_response(&self, id: GroupId) -> FrameBody {
        let has_mark = |key| self.env.log.meta(id, key).is_some();
        if !has_mark(MetaKey::Vote) {
            no_replica_frame()
        } else if has_mark(MetaKey::Forgetting) || self.ever_opened.lock().contains(&id) {
            encode_presence(None)
        } else {
            // A node opens every stored replica when it starts.
            still_opening_frame()
        }
    }
}

impl Serve for HostShared {
    fn answer(
        &self,
        from: NodeId,
        group: GroupId,
        body: FrameBody,
    ) -> BoxFuture<'static, FrameBody> {
        if let FrameBody::Probe(report) = body {
            let mut assessment = self.assessment.lock();
            assessment.record_incoming_probe(from, report);
            return Box::pin(std::future::ready(FrameBody::Probe(assessment.report())));
        }
        match self.serving_group(group) {
            Ok(group) => Box::pin(async move { group.answer(from, body).await }),
            // A refusal would not tell the sender whether this node stores a replica.
            Err(_) if matches!(body, FrameBody::RollCall(_)) => {
                Box::pin(std::future::ready(self.absent_replica_response(group)))
            }
            Err(why) => Box::pin(std::future::ready(refusal_frame(why))),
        }
    }

    fn take_snapshot(&self, from: NodeId, mut stream: SnapshotIn) -> BoxFuture<'static, ()> {
        // The group is unknown until the first part arrives.
        let groups: std::collections::BTreeMap<GroupId, Group> = self.groups.lock().clone();
        let node = self.cfg.node;
        let failed = self.failed.borrow().clone();
        Box::pin(async move {
            let begin = match stream.parts.recv().await {
                Some(SnapshotPart::Begin(begin)) => begin,
                _ => {
                    return refuse_snapshot(
                        &stream,
                        "a snapshot must start with its header".to_owned(),
                    )
                    .await;
                }
            };
            if let Some(failure) = failed {
                return refuse_snapshot(&stream, format!("the node has stopped: {failure}")).await;
            }
            let id = GroupId(begin.cover.as_ref().map_or(u64::MAX, |cover| cover.group));
            match groups.get(&id).cloned() {
                Some(group) => {
                    drop(groups);
                    snapshot::receive(group, from, begin, stream).await;
                }
                None => refuse_snapshot(&stream, format!("{id} is not open on node {node}")).await,
            }
        })
    }
}

async fn refuse_snapshot(stream: &SnapshotIn, why: String) {
    let refused = SnapshotAnswer::Refused(Refused { why, behind: false });
    // The node that asked may be gone.
    drop(stream.answers.send(refused).await);
}
