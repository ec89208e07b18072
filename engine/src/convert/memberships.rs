//! Converts a customer's memberships, which are stored in columns to keep them small.

use super::{Unreadable, require_field};
use sojourn_journey::customers::audience::{
    ArmedDate, AudienceKey, ChangeCause, Membership, MembershipRecord, Memberships, QuietChange,
    QuietChangeTiming, Tally,
};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;

const MEMBER_FLAG: u8 = 1;
const ANNOUNCED_FLAG: u8 = 2;
/// A cause is stored as its index in this list, so the order must not change.
const STORED_CHANGE_CAUSES: [ChangeCause; 7] = [
    ChangeCause::Live,
    ChangeCause::Unheard,
    ChangeCause::Definition,
    ChangeCause::Past,
    ChangeCause::Merge,
    ChangeCause::Late,
    ChangeCause::Refused,
];

/// A timing is stored as its index in this list, so the order must not change.
const STORED_QUIET_TIMINGS: [QuietChangeTiming; 4] = [
    QuietChangeTiming::Settling,
    QuietChangeTiming::Settled,
    QuietChangeTiming::Redefined,
    QuietChangeTiming::SettledBeforeUpgrade,
];

fn quiet_change_to_proto(change: &QuietChange) -> stored::QuietChange {
    let kind = STORED_QUIET_TIMINGS.iter().position(|timing| *timing == change.timing);
    stored::QuietChange {
        key: change.key.0,
        at: change.at.0,
        kind: kind.unwrap_or_default() as u32,
        joined: change.joined,
        exempt_runs: change.exempt_runs.iter().map(|started| started.0).collect(),
    }
}

fn quiet_change_from_proto(change: &stored::QuietChange) -> Option<QuietChange> {
    Some(QuietChange {
        key: AudienceKey(change.key),
        joined: change.joined,
        at: Time(change.at),
        timing: *STORED_QUIET_TIMINGS.get(change.kind as usize)?,
        exempt_runs: change.exempt_runs.iter().copied().map(Time).collect(),
    })
}

fn encode_flags(entry: &Membership) -> u8 {
    let cause =
        STORED_CHANGE_CAUSES.iter().position(|cause| *cause == entry.cause).unwrap_or_default()
            as u8;
    (u8::from(entry.member) * MEMBER_FLAG)
        | (u8::from(entry.announced) * ANNOUNCED_FLAG)
        | (cause << 4)
}

pub fn memberships_to_proto(memberships: &Memberships) -> stored::Memberships {
    let record = memberships.record();
    let relative = |time: Time| time.0.wrapping_sub(record.at.0);
    let nonzero = |offset: i64| offset.saturating_add(i64::from(offset >= 0));
    let entries = || record.entries.iter();
    let next = entries().map(|entry| entry.next.map_or(0, |next| nonzero(relative(next))));
    let dates = record.dates.iter().map(|date| stored::ArmedDate {
        key: date.key,
        next: date.next.map(|time| time.0),
        fired: date.fired.map(|time| time.0),
        local: date.local.map(|time| time.0),
        schedule: date.schedule,
    });

    stored::Memberships {
        definitions: record.definitions,
        position: record.position,
        at: record.at.0,
        known_since: record.known_since.map(|time| time.0),
        keys: entries().map(|entry| entry.key.0).collect(),
        flags: entries().map(encode_flags).collect(),
        since: entries().map(|entry| relative(entry.since)).collect(),
        next: next.collect(),
        tallies: record.tallies.iter().map(tally_to_proto).collect(),
        dates: dates.collect(),
        due: record.due.map(|time| time.0),
        dropped: record.dropped,
        quiet_changes: record.quiet_changes.iter().map(quiet_change_to_proto).collect(),
        tracks_joins: record.tracks_joins,
        subscriptions: record.subscriptions.clone(),
    }
}

/// Converts from the stored form.
///
/// # Errors
/// A column is too short, or a cause is unknown.
pub fn memberships_from_proto(from: stored::Memberships) -> Result<Memberships, Unreadable> {
    let absolute = |offset: i64| Time(from.at.wrapping_add(offset));
    let entry = |(place, key): (usize, &u32)| {
        let flags = *from.flags.get(place)?;
        let next = *from.next.get(place)?;
        Some(Membership {
            key: AudienceKey(*key),
            member: flags & MEMBER_FLAG != 0,
            announced: flags & ANNOUNCED_FLAG != 0,
            since: absolute(*from.since.get(place)?),
            next: (next != 0).then(|| absolute(next - i64::from(next > 0))),
            cause: *STORED_CHANGE_CAUSES.get(usize::from(flags >> 4))?,
        })
    };
    let entries = from.keys.iter().enumerate().map(entry).collect();
    let dates = from.dates.iter().map(|date| ArmedDate {
        key: date.key,
        next: date.next.map(Time),
        fired: date.fired.map(Time),
        local: date.local.map(Time),
        schedule: date.schedule,
    });

    Ok(Memberships::from(MembershipRecord {
        definitions: from.definitions,
        position: from.position,
        at: Time(from.at),
        known_since: from.known_since.map(Time),
        entries: require_field(entries, "a customer's memberships")?,
        tallies: from.tallies.iter().map(tally_from_proto).collect(),
        dates: dates.collect(),
        due: from.due.map(Time),
        dropped: from.dropped,
        tracks_joins: from.tracks_joins,
        subscriptions: from.subscriptions.clone(),
        quiet_changes: require_field(
            from.quiet_changes.iter().map(quiet_change_from_proto).collect(),
            "a quiet change of membership",
        )?,
    }))
}

fn tally_to_proto(tally: &Tally) -> stored::MeasureTally {
    let numbers = tally.slots.iter().map(|slot| slot.0);
    let before = std::iter::once(0).chain(numbers.clone());
    stored::MeasureTally {
        key: tally.key,
        gap: tally.gap.map(|time| time.0),
        failed: tally.failed.map(|time| time.0),
        slots: numbers.zip(before).map(|(n, b)| n.wrapping_sub(b)).collect(),
        totals: tally.slots.iter().map(|slot| slot.1).collect(),
    }
}

fn tally_from_proto(tally: &stored::MeasureTally) -> Tally {
    let numbers = tally.slots.iter().scan(0_i64, |number, step| {
        *number = number.wrapping_add(*step);
        Some(*number)
    });
    Tally {
        key: tally.key,
        gap: tally.gap.map(Time),
        failed: tally.failed.map(Time),
        slots: numbers.zip(tally.totals.iter().copied()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;

    const NOW: i64 = 1_800_000_000_000_000;
    const DAY: i64 = 86_400_000_000;

    fn in_ten_audiences() -> MembershipRecord {
        let entry = |n: u32| Membership {
            key: AudienceKey(n << 20),
            member: n != 3,
            announced: n > 4,
            since: Time(NOW - i64::from(n) * DAY),
            next: [(2, -1), (3, 0), (4, 14 * DAY)]
                .into_iter()
                .find(|(timed, _)| *timed == n)
                .map(|(_, offset)| Time(NOW + offset)),
            cause: STORED_CHANGE_CAUSES[n as usize % STORED_CHANGE_CAUSES.len()],
        };
        MembershipRecord {
            definitions: u64::MAX,
            position: 5_000,
            at: Time(NOW),
            known_since: Some(Time(NOW - 400 * DAY)),
            entries: (0..10).map(entry).collect(),
            due: Some(Time(NOW)),
            ..MembershipRecord::default()
        }
    }

    #[test]
    fn memberships_survive_storage() {
        let memberships = Memberships::from(MembershipRecord {
            tallies: vec![Tally {
                key: 7,
                gap: Some(Time(-5)),
                failed: Some(Time(NOW)),
                slots: vec![(-3, 1), (23_148, -2_500_000), (23_150, 0)],
            }],
            dates: vec![ArmedDate {
                key: 9,
                next: None,
                fired: Some(Time(NOW)),
                local: Some(Time(NOW)),
                schedule: Some(u64::MAX),
            }],
            dropped: 2,
            tracks_joins: true,
            subscriptions: [("news".to_owned(), true), ("offers".to_owned(), false)].into(),
            quiet_changes: STORED_QUIET_TIMINGS
                .map(|timing| QuietChange {
                    key: AudienceKey(4),
                    joined: timing == QuietChangeTiming::Settled,
                    at: Time(NOW),
                    timing,
                    exempt_runs: vec![Time(NOW - 1)],
                })
                .into(),
            ..in_ten_audiences()
        });
        for memberships in [memberships, Memberships::default()] {
            let read = memberships_from_proto(memberships_to_proto(&memberships));
            assert_eq!(read.unwrap(), memberships);
        }
    }

    #[test]
    fn ten_memberships_take_under_200_bytes() {
        let bytes = memberships_to_proto(&in_ten_audiences().into()).encoded_len();
        assert!(bytes < 200, "{bytes}");
    }
}
