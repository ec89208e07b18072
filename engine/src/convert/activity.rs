//! Converts the stored form of a customer's activity. Empty activity is omitted, so the encoding of
//! records without any is unchanged.

use sojourn_journey::customers::activity::{Activity, OccurrenceRange};
use sojourn_journey::customers::member_email::{LoggedMemberEmail, MemberEmailLog};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;

pub(crate) fn activity_to_proto(activity: &Activity) -> Option<stored::Activity> {
    let signals = activity.signals.iter().map(|(kind, occurrences)| stored::Occurrences {
        r#type: kind.clone(),
        first: occurrences.first.0,
        last: occurrences.last.0,
    });
    (!activity.is_empty()).then(|| stored::Activity {
        signals: signals.collect(),
        engagements: activity.engagements.clone(),
        batches: activity.batches.clone(),
        member_emails: member_emails_to_proto(&activity.member_emails),
        filtered: activity.filtered.iter().map(|(key, time)| (*key, time.0)).collect(),
        watchers: activity.watchers,
    })
}

pub(crate) fn activity_from_proto(stored: Option<stored::Activity>) -> Activity {
    let stored = stored.unwrap_or_default();
    let signals = stored.signals.into_iter().map(|signal| {
        let first = Time(signal.first);
        let last = Time(signal.last);
        (signal.r#type, OccurrenceRange { first, last })
    });
    Activity {
        signals: signals.collect(),
        engagements: stored.engagements,
        batches: stored.batches,
        member_emails: member_emails_from_proto(&stored.member_emails),
        filtered: stored.filtered.into_iter().map(|(key, time)| (key, Time(time))).collect(),
        watchers: stored.watchers,
        ..Activity::default()
    }
}

fn member_emails_to_proto(log: &MemberEmailLog) -> Vec<stored::LoggedMemberEmail> {
    let emails = log.0.iter().map(|(action, email)| stored::LoggedMemberEmail {
        action: *action,
        at: email.at.0,
        sent: email.is_sent,
    });
    emails.collect()
}

fn member_emails_from_proto(emails: &[stored::LoggedMemberEmail]) -> MemberEmailLog {
    let entries = emails
        .iter()
        .map(|email| (email.action, LoggedMemberEmail { at: Time(email.at), is_sent: email.sent }));
    MemberEmailLog(entries.collect())
}
