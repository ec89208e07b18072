//! Compares and describes an email's attachments, copies and invitation.

use super::form::ExpectedInvitation;
use crate::data::time::Time;
use crate::language::email_extras::{Attachment, AttachmentSource, CalendarPeriod, EmailExtras};

pub(super) fn attachments_match(expected: &[String], found: &[Attachment]) -> bool {
    let is_match = |(text, file): (&String, &Attachment)| {
        *text == file.name || matches!(&file.source, AttachmentSource::Url(url) if url == text)
    };
    expected.len() == found.len() && expected.iter().zip(found).all(is_match)
}

pub(super) fn invitation_matches(expected: &ExpectedInvitation, extras: &EmailExtras) -> bool {
    let Some(entry) = &extras.calendar else { return false };
    let (starts, ends) = period_texts(entry.period);
    let in_utc = |text: &String| Time::parse(text).map_or(text.clone(), |time| time.to_string());

    expected.title.iter().all(|title| *title == entry.title)
        && expected.starts.iter().all(|time| in_utc(time) == starts)
        && expected.ends.iter().all(|time| in_utc(time) == ends)
        && expected.location.iter().all(|location| *location == entry.location)
        && expected.cancelled.iter().all(|cancelled| *cancelled == entry.is_cancelled)
}

fn period_texts(period: CalendarPeriod) -> (String, String) {
    match period {
        CalendarPeriod::Timed { starts, ends } => {
            (starts.to_string(), ends.map(|ends| ends.to_string()).unwrap_or_default())
        }
        CalendarPeriod::Days { first, last } => (first.to_string(), last.to_string()),
    }
}

/// The text that follows a message's recipient in a failure. It is empty if there are no extras.
pub(super) fn describe(extras: &EmailExtras) -> String {
    let files = Vec::from_iter(extras.attachments.iter().map(|file| match &file.source {
        AttachmentSource::Url(url) => format!("{} from {url}", file.name),
        AttachmentSource::Operation { endpoint, .. } => format!("{} from {endpoint}", file.name),
    }));
    let lists = [("cc", &extras.cc), ("bcc", &extras.bcc), ("attach", &files)];
    let lists = lists.into_iter().filter(|(_, items)| !items.is_empty());
    let mut parts =
        Vec::from_iter(lists.map(|(key, items)| format!(", {key} [{}]", items.join(", "))));

    if let Some(entry) = &extras.calendar {
        let (starts, ends) = period_texts(entry.period);
        let kind = if entry.is_cancelled { "cancellation" } else { "invitation" };
        parts
            .push(format!(", {kind} {:?} at {:?} [{starts}, {ends}]", entry.title, entry.location));
    }
    parts.extend(extras.is_untracked.then(|| ", untracked".to_owned()));
    parts.concat()
}
