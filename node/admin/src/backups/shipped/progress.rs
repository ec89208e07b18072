//! What this node knows about the shipping of every group. Nodes exchange this with their status,
//! so that followers can purge their logs and any node can say how far the cluster is protected.

use super::protection::{self, Observed};
use super::replica::Replica;
use super::{GroupKey, credible_time, describe_group, is_misdated};
use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::config;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::stored::{GroupShipping, NodeShipping};
use sojourn_proto::v1::{self, ContinuousBackupState};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often a node reads the other nodes' reports and renews its own.
const EXCHANGE_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Progress {
    pub(super) node: Arc<ClusterContext>,
    pub(super) plan: config::Backup,
    pub(super) known: Mutex<Known>,
}

/// What the shipper last found at the location.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) enum BaseState {
    #[default]
    Unknown,
    /// It has no backup of this cluster.
    Absent,
    /// The newest backup has this ID, and everything acknowledged before this time.
    Found { id: String, at: i64 },
}

#[derive(Default)]
pub(super) struct Known {
    pub base: BaseState,
    /// The latest report of each group's owner, which may be this node.
    pub groups: BTreeMap<GroupKey, GroupShipping>,
    /// Why this node's latest round failed.
    failure: Option<String>,
    /// How often a group that this node owns has taken its position from another node.
    pub adoptions: u64,
    /// An erasure's purge on some node is waiting for entries to be shipped.
    pub is_awaited: bool,
    /// How many objects this node has shipped since it started.
    pub objects: u64,
    /// Their total size.
    pub bytes: u64,
    /// When this node could first have shipped.
    active_since: Option<Instant>,
}

impl Known {
    /// The reports that refer to the newest backup.
    fn current_reports(&self) -> impl Iterator<Item = &GroupShipping> {
        let is_current = |report: &&GroupShipping| matches!(&self.base, BaseState::Found { id, .. } if *id == report.backup);
        self.groups.values().filter(is_current)
    }

    /// Why only a new backup can restore protection, if that is so.
    fn gap(&self) -> Option<String> {
        if self.base == BaseState::Absent {
            return Some("the location has no backup of this cluster".to_owned());
        }
        if matches!(self.base, BaseState::Found { at, .. } if is_misdated(at)) {
            return Some("a wrong clock has dated the newest backup in the future".to_owned());
        }
        let report = self.current_reports().find(|report| !report.gap.is_empty())?;
        Some(format!("{} has a gap, because {}", describe_group(report.shard), report.gap))
    }
}

impl Progress {
    pub(crate) fn new(node: Arc<ClusterContext>, plan: &config::Backup) -> Arc<Progress> {
        let progress = Progress { node, plan: plan.clone(), known: Mutex::default() };
        progress.exchange();
        Arc::new(progress)
    }

    /// The status to report if this node does not ship its log.
    fn inactive_status(&self) -> Option<v1::ContinuousBackup> {
        let state = self.node.catalog.state();
        let is_default = self.node.catalog.level().has(Feature::DefaultContinuousBackup)
            || state.bootstrap.as_ref().is_some_and(|facts| facts.continuous_backup);
        protection::inactive_status(&self.plan, is_default)
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.inactive_status().is_none()
    }

    fn group_count(&self) -> usize {
        usize::from(self.node.shards.count()) + 1
    }

    /// Whether the owner of every group has found that its log continues the newest backup.
    pub(super) fn all_groups_continue(&self) -> bool {
        let known = self.known.lock();
        known.current_reports().filter(|report| report.gap.is_empty()).count() == self.group_count()
    }

    /// Whether the shipped log cannot continue until there is a new backup.
    pub(crate) fn needs_backup(&self) -> bool {
        let known = self.known.lock();
        known.failure.is_none() && known.gap().is_some()
    }

    /// Records why a round failed, if it did, and returns whether the previous one failed.
    pub(super) fn record_outcome(&self, failure: Option<String>) -> bool {
        // Errors quote durations and object names. A notice whose text changed with every attempt
        // would be logged as a new problem each time.
        let gist = |text: &String| text.replace(|c: char| c.is_ascii_hexdigit(), "");
        let mut known = self.known.lock();
        let was_failing = known.failure.is_some();
        if known.failure.as_ref().map(gist) != failure.as_ref().map(gist) {
            known.failure = failure;
        }
        was_failing
    }

    /// The number of objects that this node has shipped since it started, and their size.
    pub(crate) fn totals(&self) -> (u64, u64) {
        let known = self.known.lock();
        (known.objects, known.bytes)
    }

    /// The latest status, unless this node does not ship its log.
    pub(crate) fn active_status(&self) -> Option<v1::ContinuousBackup> {
        use ContinuousBackupState::{Behind, Current, Starting};
        let status = self.node.shipping.lock().status.clone();
        status.filter(|status| matches!(status.state(), Starting | Current | Behind))
    }

    /// Keeps the node's status up to date until the node stops.
    pub(crate) async fn run(self: Arc<Self>) {
        while self.plan.is_scheduled() {
            tokio::time::sleep(EXCHANGE_INTERVAL).await;
            self.exchange();
        }
    }

    /// Learns from the other nodes' reports, and publishes this node's.
    pub(super) fn exchange(&self) {
        let node = &self.node;
        let inactive = self.inactive_status();
        node.host.keep_unshipped_log(inactive.is_none());
        if inactive.is_some() {
            node.shipping.lock().status = inactive;
            return;
        }

        let statuses = node.topology.peer_statuses();
        let peers: Vec<(u64, &NodeShipping)> = statuses
            .iter()
            .filter(|(_, peer)| peer.unreachable_reason.is_none())
            .filter_map(|(id, peer)| Some((*id, peer.status.as_ref()?.shipping.as_ref()?)))
            .collect();
        let replicas = Replica::all(node);
        let waiting = node.host.is_waiting_for_shipping();

        let mut known = self.known.lock();
        known.is_awaited = waiting || peers.iter().any(|(_, peer)| peer.waiting);
        learn(&mut known, &replicas, peers.iter().flat_map(|(_, peer)| &peer.groups));

        let groups = replicas.iter().map(|replica| {
            let own = known.groups.get(&replica.key).filter(|_| replica.is_owner());
            let own = own.cloned().unwrap_or_default();
            GroupShipping { shard: replica.key, position: replica.position(), ..own }
        });
        let failure = known.failure.clone().unwrap_or_default();
        let report = NodeShipping { groups: groups.collect(), failure, waiting };

        let all = [(node.me, &report)].into_iter().chain(peers.iter().copied());
        let failure = all
            .filter(|(_, one)| !one.failure.is_empty())
            .map(|(id, one)| {
                format!("{} cannot ship its log: {}", node.node_label(id), one.failure)
            })
            .next();
        let status = self.assess(&mut known, failure);
        drop(known);

        let mut published = node.shipping.lock();
        published.report = Some(report);
        published.status = Some(status);
    }

    fn assess(&self, known: &mut Known, failure: Option<String>) -> v1::ContinuousBackup {
        // A restored cluster makes no backup until it resumes.
        if self.node.topology.is_suspended() {
            known.active_since = None;
        }
        let active_for = known.active_since.get_or_insert_with(Instant::now).elapsed();

        let keys = (0..u32::from(self.node.shards.count())).map(Some).chain([None]);
        let complete_at = |key| known.groups.get(&key).map_or(0, |report| report.complete_at);
        let (shipped_up_to, slowest) =
            keys.map(|key| (credible_time(complete_at(key)), key)).min().unwrap_or_default();
        let protected_up_to = match &known.base {
            BaseState::Found { at, .. } => shipped_up_to.max(credible_time(*at)),
            BaseState::Unknown => shipped_up_to,
            BaseState::Absent => 0,
        };

        let gap = known.gap();
        let is_broken = gap.is_some();
        let why = failure.or(gap).unwrap_or_else(|| match known.base {
            BaseState::Unknown => "the backup location has not responded yet".to_owned(),
            _ => format!("no node has shipped the latest changes of {}", describe_group(slowest)),
        });
        let observed = Observed { protected_up_to, why, is_broken, active_for };
        protection::active_status(&self.plan, observed, clock::wall().0)
    }
}

/// Takes over the owners' reports, and moves this node's replicas to the positions in them.
fn learn<'a>(
    known: &mut Known,
    replicas: &[Replica],
    reports: impl Iterator<Item = &'a GroupShipping>,
) {
    let through = |report: &GroupShipping| report.position.as_ref().map(|at| at.through);
    let is_from_owner = |report: &GroupShipping| !report.backup.is_empty();
    // A former owner may know more than a new one that has found a gap.
    let rank =
        |report: &GroupShipping| (is_from_owner(report) && report.gap.is_empty(), through(report));

    let replicas: BTreeMap<GroupKey, &Replica> = replicas.iter().map(|r| (r.key, r)).collect();
    let mut best = BTreeMap::<GroupKey, &GroupShipping>::new();
    for report in reports {
        let is_mine = replicas.get(&report.shard).is_some_and(|replica| replica.is_owner());
        if is_from_owner(report) && !is_mine {
            known.groups.insert(report.shard, report.clone());
        }
        let best = best.entry(report.shard).or_insert(report);
        if rank(report) > rank(best) {
            *best = report;
        }
    }

    for (key, report) in best {
        let (Some(replica), Some(position)) = (replicas.get(&key), &report.position) else {
            continue;
        };
        // A replica vouches only for entries that it has itself.
        if position.through > replica.applied_index() {
            continue;
        }

        let is_further = replica.position().is_none_or(|own| own.through < position.through);
        if !replica.is_owner() {
            if is_further || rank(report).0 {
                replica.set_position(position);
            }
        } else if is_further && known.groups.get(&key).is_none_or(|own| !own.gap.is_empty()) {
            replica.set_position(position);
            known.adoptions += 1;
        }
    }
}
