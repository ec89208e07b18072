//! Feature levels and rolling upgrades: checking that a cluster is ready for one, and finishing one.

use crate::client::Client;
use sojourn_journey::feature::{Feature, NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_proto::node_names::NodeNames;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Code, Error};

/// The release whose feature level is [`OLDEST_LEVEL`].
const PREVIOUS_RELEASE: &str = "0.6.0";

/// The age, in microseconds, up to which a backup counts as recent.
const MAX_BACKUP_AGE_MICROS: i64 = 24 * 3_600 * 1_000_000;

/// The result of [`Client::cluster_check_upgrade`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UpgradeReport {
    /// The cluster's feature level.
    pub level: u32,
    /// The level to upgrade to: the highest that this library or any node supports.
    pub target_level: u32,
    /// The nodes that are not known to support the target level.
    pub nodes_to_upgrade: Vec<u64>,
    /// The individual checks.
    pub checks: Vec<UpgradeCheck>,
}

/// One precondition of an upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UpgradeCheck {
    /// `nodes`, `change`, `replicas`, `equal`, `disk` or `backup`. A cluster that is too old for a
    /// rolling upgrade to this version also fails the check `level`, and one that requires no login
    /// has the check `access` until its upgrade is finished.
    pub name: &'static str,
    /// Whether the precondition holds.
    pub result: CheckResult,
    /// The finding, with advice if the check did not pass.
    pub detail: String,
}

/// The result of an [`UpgradeCheck`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckResult {
    /// The precondition holds.
    Passed,
    /// The upgrade can proceed, but with some risk.
    Warning,
    /// Fix this before restarting a node.
    Failed,
}

impl UpgradeReport {
    /// Whether no check failed, so that one node can safely be restarted.
    pub fn is_ready(&self) -> bool {
        self.checks.iter().map(|check| check.result).all(|result| result != CheckResult::Failed)
    }

    /// Whether only [`Client::cluster_finish_upgrade`] remains to be done.
    pub fn can_finish(&self) -> bool {
        self.is_ready() && self.level < self.target_level && self.nodes_to_upgrade.is_empty()
    }
}

/// Returns a cluster's feature level.
pub fn feature_level(status: &v1::ClusterStatus) -> u32 {
    status.feature_level
}

/// Tells the operator of a cluster below [`OLDEST_LEVEL`] how to upgrade it; `None` at any other
/// level.
#[doc(hidden)]
pub fn outdated_cluster_advice(level: u32) -> Option<String> {
    (level < OLDEST_LEVEL).then(|| {
        format!(
            "the cluster is below feature level {OLDEST_LEVEL}, so this version cannot work with its nodes; either upgrade \
             them one at a time to {PREVIOUS_RELEASE} and run `sojourn cluster upgrade --finish`, or stop all nodes and \
             start them with this version"
        )
    })
}

fn nodes_where(status: &v1::ClusterStatus, matches: impl Fn(&v1::NodeStatus) -> bool) -> Vec<u64> {
    status
        .nodes
        .iter()
        .filter(|node| matches(node))
        .filter_map(|node| Some(node.info.as_ref()?.id))
        .collect()
}

/// `node 3` or `nodes 3, 4`; `None` for an empty list.
#[doc(hidden)]
pub fn format_id_list(noun: &str, numbers: &[impl ToString]) -> Option<String> {
    let plural = if numbers.len() == 1 { "" } else { "s" };
    let numbers: Vec<String> = numbers.iter().map(ToString::to_string).collect();
    (!numbers.is_empty()).then(|| format!("{noun}{plural} {}", numbers.join(", ")))
}

fn check_from_failure(name: &'static str, passed: &str, failure: Option<String>) -> UpgradeCheck {
    let (result, detail) = match failure {
        None => (CheckResult::Passed, passed.to_owned()),
        Some(failure) => (CheckResult::Failed, failure),
    };
    UpgradeCheck { name, result, detail }
}

fn check_replicas(status: &v1::ClusterStatus) -> UpgradeCheck {
    const REPLICA_PROBLEM_KINDS: [&str; 4] =
        ["no_owner", "no_catalog_owner", "under_replicated", "layout_differs"];
    let problem = status
        .problems
        .iter()
        .find(|problem| REPLICA_PROBLEM_KINDS.contains(&problem.kind.as_str()));
    let failure = problem.map(|problem| format!("{}; {}", problem.text, problem.advice));
    let mut check = check_from_failure("replicas", "every replica is up to date", failure);
    let loses_quorum = status.shards.iter().any(|shard| shard.voters.len() < 3);
    if check.result == CheckResult::Passed && loses_quorum {
        check.result = CheckResult::Warning;
        check.detail =
            "shards with fewer than three replicas are unavailable while a node restarts".into();
    }
    check
}

fn check_replicas_equal(verified: Option<&v1::VerifyResponse>) -> UpgradeCheck {
    let failure = match verified {
        None => Some("replicas were not compared, because some are unavailable".to_owned()),
        Some(verified) => {
            let unequal: Vec<u32> = verified
                .shards
                .iter()
                .filter(|shard| !shard.equal)
                .map(|shard| shard.shard)
                .collect();
            format_id_list("shard", &unequal).map(|shards| {
                format!(
                    "replicas of {shards} differ or did not respond; run `sojourn cluster verify`"
                )
            })
        }
    };
    check_from_failure("equal", "the replicas of every shard are equal", failure)
}

fn check_backup(status: &v1::ClusterStatus) -> UpgradeCheck {
    let backup = status.last_backup.as_ref();
    let (result, detail) =
        match backup.filter(|backup| status.at - backup.at <= MAX_BACKUP_AGE_MICROS) {
            Some(backup) => {
                (CheckResult::Passed, format!("backup {} is less than 24 hours old", backup.id))
            }
            None => (
                CheckResult::Warning,
                "no backup in the last 24 hours; run `sojourn backup now`".to_owned(),
            ),
        };
    UpgradeCheck { name: "backup", result, detail }
}

/// Checks that the operator of a cluster that requires no login has chosen to keep it so.
fn check_open_access(status: &v1::ClusterStatus) -> UpgradeCheck {
    const CHOICE: &str = "create tokens and run `sojourn access enable`, or restart every node \
                          with access.open = true";
    // The previous release does not report the setting, except through this notice.
    let is_exposed = status.problems.iter().any(|problem| problem.kind == "no_login");
    let is_upgraded = |node: &v1::NodeStatus| node.max_feature_level >= NEWEST_LEVEL;
    let undecided = nodes_where(status, |node| is_upgraded(node) && !node.allows_open_access);

    let (result, detail) = if !undecided.is_empty() {
        let nodes = NodeNames::from_status(status).nodes(undecided);
        let finding =
            format!("the cluster requires no login, but access.open is not set on {nodes}");
        (CheckResult::Failed, format!("{finding}; {CHOICE}"))
    } else if is_exposed {
        (CheckResult::Failed, format!("the cluster is exposed without a login; {CHOICE}"))
    } else if status.nodes.iter().all(is_upgraded) {
        (CheckResult::Passed, "every node has access.open, so the cluster stays open".to_owned())
    } else {
        let finding = "the cluster requires no login, which the new version needs you to confirm";
        (CheckResult::Warning, format!("{finding}; {CHOICE}"))
    };
    UpgradeCheck { name: "access", result, detail }
}

fn build_report(
    status: &v1::ClusterStatus,
    verified: Option<&v1::VerifyResponse>,
) -> UpgradeReport {
    let names = NodeNames::from_status(status);
    let named = |nodes: Vec<u64>| (!nodes.is_empty()).then(|| names.nodes(nodes));
    let unreachable = named(nodes_where(status, |node| !node.reachable));
    let short = named(nodes_where(status, |node| node.disk_short));
    let change = status.change.as_ref().filter(|change| {
        matches!(change.state(), v1::ChangeState::Running | v1::ChangeState::Paused)
    });

    let mut checks = vec![
        check_from_failure(
            "nodes",
            "every node is reachable",
            unreachable.map(|nodes| format!("cannot reach {nodes}")),
        ),
        check_from_failure(
            "change",
            "no layout change is in progress",
            change.map(|change| {
                format!("change {} is in progress; wait for it, or cancel it", change.id)
            }),
        ),
        check_replicas(status),
        check_replicas_equal(verified),
        check_from_failure(
            "disk",
            "every node has enough free space",
            short.map(|nodes| format!("the disk is nearly full on {nodes}")),
        ),
        check_backup(status),
    ];

    let level = status.feature_level;
    if let Some(detail) = outdated_cluster_advice(level) {
        checks.insert(0, UpgradeCheck { name: "level", result: CheckResult::Failed, detail });
    }

    let supported_levels = status.nodes.iter().map(|node| node.max_feature_level);
    let target_level = supported_levels.fold(NEWEST_LEVEL, u32::max);
    let nodes_to_upgrade =
        nodes_where(status, |node| node.max_feature_level.max(level) < target_level);
    UpgradeReport { level, target_level, nodes_to_upgrade, checks }
}

impl Client {
    /// Checks that the cluster is healthy enough to restart its nodes one by one, and reports how
    /// far an upgrade has got. Changes nothing, and also works with servers of the previous
    /// release.
    ///
    /// # Errors
    /// Only when the checks cannot be run; a failed check is part of the report.
    pub async fn cluster_check_upgrade(&self) -> Result<UpgradeReport, Error> {
        let status = self.cluster_status().await?;
        // With a replica unavailable, the comparison would only run into its deadline.
        let available = status.nodes.iter().all(|node| node.reachable)
            && status.shards.iter().all(|shard| shard.owner != 0);
        let verified = if available { Some(self.cluster_verify(&[]).await?) } else { None };
        let mut report = build_report(&status, verified.as_ref());

        let level = status.feature_level;
        let must_choose =
            level >= OLDEST_LEVEL && !Feature::GuardedByDefault.is_available_at(level);
        if must_choose && !Box::pin(self.who_am_i()).await?.guarded {
            report.checks.push(check_open_access(&status));
        }
        Ok(report)
    }

    /// Raises the cluster's feature level to the one that its nodes support. This cannot be undone:
    /// earlier releases refuse the data folders afterwards. Calling it again changes nothing.
    ///
    /// # Errors
    /// [`Code::Conflict`] while a node is unreachable or runs an earlier version, or lacks
    /// `access.open` in a cluster that requires no login.
    pub async fn cluster_finish_upgrade(
        &self,
        actor: &str,
    ) -> Result<v1::FinishUpgradeResponse, Error> {
        let request = v1::FinishUpgradeRequest { actor: actor.to_owned() };
        self.call_patiently(rpc::cluster::FinishUpgrade, request).await
    }

    /// Fails unless the cluster supports `feature`. Call this before sending fields that the
    /// previous release would ignore.
    #[doc(hidden)]
    pub async fn require_feature(&self, feature: Feature) -> Result<(), Error> {
        let level = Box::pin(self.who_am_i()).await?.feature_level;
        if feature.is_available_at(level) {
            return Ok(());
        }
        Err(Error::new(Code::Unsupported, feature.unavailable_at(level)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_cluster_passes_only_once_every_node_is_known_to_allow_that() {
        let node = |max_feature_level, allows_open_access| v1::NodeStatus {
            info: Some(v1::NodeInfo::default()),
            max_feature_level,
            allows_open_access,
            ..Default::default()
        };
        let old = node(OLDEST_LEVEL, false);
        let open = node(NEWEST_LEVEL, true);
        let undecided = node(NEWEST_LEVEL, false);

        for (nodes, notice, expected) in [
            ([&old, &old], "no_backup", CheckResult::Warning),
            ([&old, &old], "no_login", CheckResult::Failed),
            ([&open, &old], "no_backup", CheckResult::Warning),
            ([&undecided, &old], "no_backup", CheckResult::Failed),
            ([&open, &undecided], "no_backup", CheckResult::Failed),
            ([&open, &open], "no_backup", CheckResult::Passed),
        ] {
            let status = v1::ClusterStatus {
                nodes: nodes.into_iter().cloned().collect(),
                problems: vec![v1::HealthProblem { kind: notice.into(), ..Default::default() }],
                ..Default::default()
            };
            assert_eq!(check_open_access(&status).result, expected, "{status:?}");
        }
    }
}
