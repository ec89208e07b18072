//! Decides where a group's log continues the newest backup, or why it cannot. This module is pure.

use sojourn_proto::stored::{LogLink, ShippedPosition};

/// The entry at which a backup ends.
pub(super) struct Anchor {
    pub link: LogLink,
    /// The time in the backup's ID.
    pub backup_at: i64,
    /// The name of its manifest.
    pub manifest: String,
}

/// What the owner's log has at the index of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lookup {
    Same,
    /// Another entry, or none yet.
    Different,
    /// The log no longer goes back that far.
    Purged,
}

/// What a group's owner has found on its own disk and at the location.
pub(super) struct Evidence {
    pub anchor: Option<Anchor>,
    /// How far the replica knows the group to have been shipped.
    pub position: Option<ShippedPosition>,
    /// Whether the location has something that entries after `position` would continue.
    pub can_follow: bool,
    /// The group's last entry according to each node's newest object.
    pub tails: Vec<LogLink>,
    /// The first index that is still in the log.
    pub first_index: u64,
}

/// Why the shipped log cannot continue a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Gap {
    #[error("the newest backup was made without support for continuous backup")]
    NoAnchor,
    #[error("the location has entries that this cluster has lost, as after a repair or a rollback")]
    Diverged,
    #[error("entries left the log before they could be shipped")]
    Purged,
    #[error("the location no longer has entries that were shipped")]
    Missing,
}

/// The position from which shipping makes an unbroken chain from the backup.
pub(super) fn resume(
    evidence: Evidence,
    lookup: impl Fn(LogLink) -> Lookup,
) -> Result<ShippedPosition, Gap> {
    let Evidence { anchor, position, can_follow, tails, first_index } = evidence;
    let anchor = anchor.ok_or(Gap::NoAnchor)?;
    let own = position
        .and_then(|position| Some((position.last?, position)))
        .filter(|(last, _)| lookup(*last) != Lookup::Different);

    let is_foreign = |link: LogLink| {
        // The position still vouches for its own stretch of the log after that has been purged.
        let contradicts_position = own.as_ref().is_some_and(|(last, position)| {
            (last.index..=position.through).contains(&link.index) && link != *last
        });
        contradicts_position || lookup(link) == Lookup::Different
    };
    let later_tails = tails.into_iter().filter(|tail| tail.index >= anchor.link.index);
    if later_tails.chain([anchor.link]).any(is_foreign) {
        return Err(Gap::Diverged);
    }

    let has_anchor = lookup(anchor.link) == Lookup::Same;
    let at_anchor = ShippedPosition {
        last: Some(anchor.link),
        through: anchor.link.index,
        backup_at: anchor.backup_at,
        object: anchor.manifest,
        since: anchor.backup_at,
    };
    let mut gap = Gap::Purged;
    if let Some((last, position)) = own.filter(|(_, own)| own.through + 1 >= first_index) {
        if last == anchor.link {
            return Ok(ShippedPosition { through: position.through, ..at_anchor });
        }

        // Continuing from before the anchor keeps the previous backup's chain whole too.
        let passes_anchor = if last.index < anchor.link.index {
            has_anchor
        } else {
            position.backup_at >= anchor.backup_at
        };
        if passes_anchor && position.since <= anchor.backup_at {
            if can_follow {
                return Ok(position);
            }
            gap = Gap::Missing;
        }
    }
    if has_anchor { Ok(at_anchor) } else { Err(gap) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ops::RangeInclusive;

    const BACKUP_AT: i64 = 1_000;
    const ANCHOR: u64 = 50;

    fn ours(index: u64) -> LogLink {
        LogLink { index, hash: index }
    }

    fn theirs(index: u64) -> LogLink {
        LogLink { index, hash: !index }
    }

    fn shipped_to(index: u64) -> ShippedPosition {
        ShippedPosition {
            last: Some(ours(index)),
            through: index,
            backup_at: if index < ANCHOR { 1 } else { BACKUP_AT },
            object: "object".to_owned(),
            since: 1,
        }
    }

    fn evidence(position: Option<ShippedPosition>) -> Evidence {
        let manifest = "manifest".to_owned();
        let anchor = Some(Anchor { link: ours(ANCHOR), backup_at: BACKUP_AT, manifest });
        Evidence { anchor, position, can_follow: true, tails: Vec::new(), first_index: 0 }
    }

    /// The index after which an owner with these entries in its log resumes.
    fn resumes_after(evidence: Evidence, log: RangeInclusive<u64>) -> Result<u64, Gap> {
        let lookup = |link: LogLink| {
            if link.index < *log.start() {
                Lookup::Purged
            } else if log.contains(&link.index) && link == ours(link.index) {
                Lookup::Same
            } else {
                Lookup::Different
            }
        };
        let evidence = Evidence { first_index: *log.start(), ..evidence };
        resume(evidence, lookup).map(|position| position.through)
    }

    #[test]
    fn an_owner_resumes_where_the_group_was_last_shipped() {
        assert_eq!(resumes_after(evidence(Some(shipped_to(70))), 70..=90), Ok(70));
        assert_eq!(resumes_after(evidence(Some(shipped_to(40))), 40..=90), Ok(40));

        let overlapping = Evidence { tails: vec![ours(80)], ..evidence(Some(shipped_to(70))) };
        assert_eq!(resumes_after(overlapping, 70..=90), Ok(70));
    }

    #[test]
    fn a_purge_of_everything_that_was_shipped_leaves_no_gap() {
        assert_eq!(resumes_after(evidence(Some(shipped_to(70))), 71..=90), Ok(70));

        // The previous backup has expired, with the object that held the mark.
        let idle = Evidence { can_follow: false, ..evidence(Some(shipped_to(ANCHOR))) };
        assert_eq!(resumes_after(idle, 51..=52), Ok(ANCHOR));
    }

    #[test]
    fn an_owner_starts_again_from_the_backup_while_its_log_goes_back_that_far() {
        assert_eq!(resumes_after(evidence(None), 45..=90), Ok(ANCHOR));
        assert_eq!(resumes_after(evidence(Some(shipped_to(20))), 45..=90), Ok(ANCHOR));

        let emptied = Evidence { can_follow: false, ..evidence(Some(shipped_to(70))) };
        assert_eq!(resumes_after(emptied, 45..=90), Ok(ANCHOR));
    }

    #[test]
    fn entries_that_are_neither_in_the_log_nor_at_the_location_are_a_gap() {
        assert_eq!(resumes_after(evidence(None), 60..=90), Err(Gap::Purged));
        assert_eq!(resumes_after(evidence(Some(shipped_to(70))), 72..=90), Err(Gap::Purged));

        let emptied = Evidence { can_follow: false, ..evidence(Some(shipped_to(70))) };
        assert_eq!(resumes_after(emptied, 70..=90), Err(Gap::Missing));

        let restarted = ShippedPosition { since: 2_000, backup_at: 2_000, ..shipped_to(70) };
        assert_eq!(resumes_after(evidence(Some(restarted)), 70..=90), Err(Gap::Purged));

        let older = Evidence { anchor: None, ..evidence(Some(shipped_to(70))) };
        assert_eq!(resumes_after(older, 0..=90), Err(Gap::NoAnchor));
    }

    #[test]
    fn a_cluster_that_was_set_back_never_continues_the_history_that_it_lost() {
        // The lost history is shorter than the new one, or longer.
        for tail in [theirs(80), theirs(95), theirs(70)] {
            let copy = Evidence { tails: vec![tail], ..evidence(Some(shipped_to(70))) };
            assert_eq!(resumes_after(copy, 70..=90), Err(Gap::Diverged));
        }

        let only_barriers = ShippedPosition { through: 75, ..shipped_to(70) };
        let purged = Evidence { tails: vec![theirs(73)], ..evidence(Some(only_barriers)) };
        assert_eq!(resumes_after(purged, 76..=90), Err(Gap::Diverged));

        let mut later_backup = evidence(Some(shipped_to(40)));
        later_backup.anchor.as_mut().unwrap().link = theirs(ANCHOR);
        assert_eq!(resumes_after(later_backup, 40..=90), Err(Gap::Diverged));
    }
}
