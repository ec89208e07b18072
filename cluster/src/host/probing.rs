//! Probes the other nodes, and applies this node's [`Fitness`] to its groups.

use super::{Host, HostShared};
use crate::fitness::disk::DiskWatch;
use crate::fitness::pace::WriteTimeSampler;
use crate::fitness::{Fitness, PROBE_INTERVAL};
use crate::group::Group;
use crate::id::{GroupId, NodeId};
use crate::transport::FrameBody;
use sojourn_proto::cluster::Probe;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;
use tokio::sync::watch;

/// A probe fails if there is no response within this time.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

impl Host {
    /// This node's ability to serve as an owner, now and whenever it changes. While it is unfit,
    /// the caller should transfer each group to a voter that [can take over](Group::can_take_over).
    pub fn fitness(&self) -> watch::Receiver<Fitness> {
        self.shared.fitness.subscribe()
    }

    /// The latest health reports of this node and of every peer that it is in contact with, in
    /// either direction.
    pub fn fitness_reports(&self) -> BTreeMap<NodeId, Probe> {
        self.shared.assessment.lock().reports()
    }

    /// The stall detector for this node's disk. It times the log's writes, and callers can register
    /// their own writes too.
    pub fn disk(&self) -> &DiskWatch {
        &self.shared.stats.disk
    }
}

/// Probes the peers and checks the disk every [`PROBE_INTERVAL`], until the host is dropped.
pub(super) async fn run(shared: Weak<HostShared>) {
    let mut sampler = WriteTimeSampler::default();
    loop {
        let due = tokio::time::Instant::now() + PROBE_INTERVAL;
        tokio::time::sleep_until(due).await;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let write = sampler.sample(shared.stats.disk.take_mean(), shared.stats.read().syncs);
        run_probe_round(&shared, write, due.elapsed());
    }
}

fn run_probe_round(shared: &HostShared, write: Option<Duration>, late: Duration) {
    let groups: Vec<Group> = shared.groups.lock().values().cloned().collect();
    let mut nodes = BTreeSet::new();
    let mut cannot_lead = Vec::new();
    for group in &groups {
        let members = group.members();
        nodes.extend(members.voters.into_iter().chain(members.learners));
        if !group.check_ability_to_lead() {
            cannot_lead.push(group.id().0);
        }
    }

    shared.stats.disk.start_round();
    let disk_stalled = shared.stats.disk.stalled_for().is_some();
    let detours = shared.transport.detours();
    let (due, report, fitness) = {
        let mut assessment = shared.assessment.lock();
        assessment.detours = detours;
        assessment.cannot_lead = cannot_lead;
        assessment.record_timings(write, late);
        let due = assessment.start_round(&nodes, disk_stalled);
        (due, assessment.report(), assessment.fitness())
    };

    for node in due {
        let probe = FrameBody::Probe(report.clone());
        let response = shared.transport.ask(node, GroupId::CATALOG, probe, PROBE_TIMEOUT);
        let assessment = shared.assessment.clone();
        tokio::spawn(async move {
            let report = match response.await {
                Ok(FrameBody::Probe(report)) => Some(report),
                _ => None,
            };
            assessment.lock().record_probe_response(node, report);
        });
    }

    groups.iter().for_each(Group::yield_if_unfit);
    shared.fitness.send_if_modified(|old| std::mem::replace(old, fitness) != fitness);
}
