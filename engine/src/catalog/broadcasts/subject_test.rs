//! The state of a broadcast's subject test. [`sojourn_journey::customers::broadcast::subject_test`]
//! has its groups and its journey.

use sojourn_journey::customers::broadcast::subject_test::TestGroup;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::Action;
use sojourn_proto::stored::CatalogBroadcast;
use sojourn_proto::v1::subject_test::PickBy;
use sojourn_proto::v1::{SubjectTest, SubjectTestResult};

/// A broadcast's subject test, if it has one.
pub fn settings(broadcast: &CatalogBroadcast) -> Option<&SubjectTest> {
    broadcast.content.as_ref()?.subject_test.as_ref()
}

/// The position of the subject that has been picked for the rest.
pub fn winner(broadcast: &CatalogBroadcast) -> Option<usize> {
    Some(broadcast.subject_test.as_ref()?.winner? as usize)
}

/// The subject that replaces the email's own, or an empty string. In a test, this is the winner, or
/// the first subject until there is one.
pub fn main_subject(broadcast: &CatalogBroadcast) -> &str {
    let tested =
        settings(broadcast).and_then(|test| test.subjects.get(winner(broadcast).unwrap_or(0)));
    let fixed = broadcast.content.as_ref().map(|content| &content.subject);
    tested.or(fixed).map_or("", String::as_str)
}

/// Whether a broadcast has a test that is still undecided.
pub fn is_undecided(broadcast: &CatalogBroadcast) -> bool {
    settings(broadcast).is_some() && winner(broadcast).is_none() && broadcast.ended_at.is_none()
}

/// Whether the test has been sent, and only the sender can decide it.
pub fn awaits_sender(broadcast: &CatalogBroadcast) -> bool {
    is_undecided(broadcast)
        && broadcast.subject_test.is_some()
        && settings(broadcast).is_some_and(|test| test.pick_by() == PickBy::Sender)
}

/// The position of the subject that a recipient tests; `None` if they are not in a test.
pub fn tested_subject(broadcast: &CatalogBroadcast, customer: &Identifier) -> Option<usize> {
    let test = settings(broadcast)?;
    let names = (broadcast.workspace.as_str(), broadcast.name.as_str());
    match TestGroup::draw(names, (test.subjects.len(), test.percent), customer) {
        TestGroup::Subject(position) => Some(position),
        TestGroup::Rest => None,
    }
}

pub(super) fn awaits_winner(broadcast: &CatalogBroadcast, email: &Action) -> bool {
    is_undecided(broadcast) && TestGroup::of_place(&email.place) == Some(TestGroup::Rest)
}

/// The position of the subject that an email gets; `None` if the broadcast has no test.
pub(crate) fn subject_of_email(broadcast: &CatalogBroadcast, email: &Action) -> Option<usize> {
    Some(match TestGroup::of_place(&email.place)? {
        TestGroup::Subject(position) => position,
        TestGroup::Rest => winner(broadcast).unwrap_or(0),
    })
}

/// The record once the test has been sent, and its results are collected until `ends_at`.
pub fn with_end(broadcast: &CatalogBroadcast, ends_at: Time) -> CatalogBroadcast {
    CatalogBroadcast {
        subject_test: Some(SubjectTestResult { ends_at: Some(ends_at.0), ..Default::default() }),
        progress_at: broadcast.progress_at.max(Some(ends_at.0)),
        ..broadcast.clone()
    }
}

/// The record with the result from which a winner has been picked.
pub fn with_winner(broadcast: &CatalogBroadcast, result: SubjectTestResult) -> CatalogBroadcast {
    let mut new = broadcast.clone();
    new.progress_at = result.picked_at;
    new.subject_test = Some(result);
    show_winner_in_sent_emails(&mut new);
    new
}

/// Adapts a record that is newer than a backup to the restored shards. A winner stays. A wait that
/// started after the backup starts again, because the test that it was waiting for has been lost.
pub(crate) fn rewind_to_backup(
    later: &mut CatalogBroadcast,
    backed_up: Option<&SubjectTestResult>,
) {
    if winner(later).is_some() {
        show_winner_in_sent_emails(later);
    } else {
        later.subject_test = backed_up.cloned();
    }
}

fn show_winner_in_sent_emails(broadcast: &mut CatalogBroadcast) {
    let subject = main_subject(broadcast).to_owned();
    for email in broadcast.sent_emails.iter_mut().filter_map(|copy| copy.email.as_mut()) {
        email.subject.clone_from(&subject);
    }
}
