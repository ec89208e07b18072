//! Turns the progress of shipping into the cluster's status and its notices. This module is pure.

use crate::backups::timestamp;
use sojourn_node_runtime::config;
use sojourn_node_runtime::health::problems::Kind;
use sojourn_proto::v1::{ContinuousBackup, ContinuousBackupState as State, HealthProblem};
use std::time::Duration;

/// How much longer than its interval shipping may take before it counts as behind.
const GRACE_PERIOD: Duration = Duration::from_secs(50);

/// What a node that ships its log has observed.
pub(super) struct Observed {
    /// The earliest time to which every group is complete, or 0.
    pub protected_up_to: i64,
    /// The likeliest reason why that time is not later.
    pub why: String,
    /// Only a new backup can move that time on.
    pub is_broken: bool,
    /// For how long the node has been able to ship.
    pub active_for: Duration,
}

/// The status of a node that does not ship its log, or `None` if it does. `is_default` is false
/// until the upgrade of a cluster that was created without continuous backup is finished.
pub(super) fn inactive_status(plan: &config::Backup, is_default: bool) -> Option<ContinuousBackup> {
    let (state, why) = if !plan.is_scheduled() {
        (State::Unscheduled, "no backups are scheduled".to_owned())
    } else if plan.continuous == Some(false) {
        (State::Off, "backup.continuous is false".to_owned())
    } else if plan.continuous.is_none() && !is_default {
        (State::AwaitsUpgrade, "it starts at `sojourn cluster upgrade --finish`".to_owned())
    } else {
        return None;
    };
    Some(ContinuousBackup { state: state.into(), protected_up_to: 0, why })
}

/// The status of a node that ships its log.
pub(super) fn active_status(
    plan: &config::Backup,
    observed: Observed,
    now: i64,
) -> ContinuousBackup {
    let Observed { protected_up_to, why, is_broken, active_for } = observed;
    let limit = Duration::from_secs(plan.ship_every_seconds) + GRACE_PERIOD;
    let lag = Duration::from_micros(u64::try_from(now - protected_up_to).unwrap_or(0));

    let (state, why) = if lag <= limit && !is_broken {
        (State::Current, String::new())
    } else if active_for <= limit {
        (State::Starting, why)
    } else {
        (State::Behind, why)
    };
    ContinuousBackup { state: state.into(), protected_up_to, why }
}

/// The notice that a status calls for.
pub(crate) fn notice(plan: &config::Backup, status: &ContinuousBackup) -> Option<HealthProblem> {
    match status.state() {
        State::Unscheduled if plan.continuous == Some(true) => {
            Some(Kind::ContinuousBackupOff.notice(
                "backup.continuous has no effect, because no backups are scheduled",
                "set backup.to, and a backup.every_seconds above 0",
            ))
        }
        State::Behind => {
            let why = &status.why;
            let extent = match status.protected_up_to {
                0 => String::new(),
                time => format!(", and protects data only up to {:.0}", timestamp(time)),
            };
            Some(Kind::ContinuousBackupBehind.notice(
                format!("continuous backup is behind{extent}: {why}"),
                "check that every node can write to backup.to; protection then resumes automatically",
            ))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000_000_000;

    fn plan(continuous: Option<bool>) -> config::Backup {
        let to = Some("backups".to_owned());
        config::Backup { to, continuous, ..config::Config::default().backup }
    }

    fn status(lag_seconds: i64, active_seconds: u64, is_broken: bool) -> ContinuousBackup {
        let observed = Observed {
            protected_up_to: NOW - lag_seconds * 1_000_000,
            why: "the bucket is down".to_owned(),
            is_broken,
            active_for: Duration::from_secs(active_seconds),
        };
        active_status(&plan(None), observed, NOW)
    }

    #[test]
    fn a_cluster_with_scheduled_backups_ships_its_log_unless_that_is_turned_off() {
        let state = |plan: config::Backup, is_default| {
            inactive_status(&plan, is_default).map(|status| status.state())
        };
        assert_eq!(state(plan(None), true), None);
        assert_eq!(state(plan(None), false), Some(State::AwaitsUpgrade));
        assert_eq!(state(plan(Some(true)), false), None);
        assert_eq!(state(plan(Some(false)), true), Some(State::Off));

        let unscheduled = config::Backup { every_seconds: 0, ..plan(Some(true)) };
        assert_eq!(state(unscheduled, true), Some(State::Unscheduled));
    }

    #[test]
    fn protection_is_behind_after_a_minute_or_at_a_gap_unless_the_node_has_just_started() {
        assert_eq!(status(60, 3_600, false).state(), State::Current);
        assert_eq!(status(61, 3_600, false).state(), State::Behind);
        assert_eq!(status(5, 3_600, true).state(), State::Behind);
        assert_eq!(status(3_600, 5, false).state(), State::Starting);
    }

    #[test]
    fn asking_for_continuous_backup_without_a_schedule_gets_a_notice() {
        for (continuous, has_notice) in [(Some(true), true), (None, false)] {
            let plan = config::Backup { every_seconds: 0, ..plan(continuous) };
            let status = inactive_status(&plan, true).unwrap();
            assert_eq!(notice(&plan, &status).is_some(), has_notice);
        }
    }

    #[test]
    fn the_notice_says_up_to_when_data_is_protected_and_why() {
        let notice_for =
            |status: &ContinuousBackup| notice(&plan(None), status).map(|one| one.text);
        assert_eq!(notice_for(&status(10, 7_200, false)), None);
        assert_eq!(
            notice_for(&status(3_600, 7_200, false)).unwrap(),
            "continuous backup is behind, and protects data only up to 2027-01-15T07:00:00Z: the bucket is down"
        );
    }
}
