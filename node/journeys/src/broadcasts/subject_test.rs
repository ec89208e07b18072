//! Validates a broadcast's subject test, reports its results and picks its winner. The results are
//! the counters of the broadcast's journey, so no history is read.

use super::change::check_name;
use super::progress::journey_tally;
use super::{find, read, web_version};
use crate::batches::BatchesService;
use crate::batches::read::committed_catalog;
use crate::batches::validate::authorize_sending;
use crate::journeys::figures;
use crate::{limits, tracking};
use sojourn_engine::actions::email::links::PREVIEW_PATH;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::BroadcastStep;
use sojourn_engine::catalog::broadcasts::subject_test::{
    awaits_sender, is_undecided, settings, winner, with_end, with_winner,
};
use sojourn_engine::clock;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::customers::broadcast::subject_test::TestGroup;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::reports::experiment::{self, Leader, MIN_CUSTOMERS_PER_GROUP};
use sojourn_journey::reports::tally::{GroupTally, JourneyTally, MessageTally, Tally};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::stored::{BroadcastChange, CatalogBroadcast, catalog_change::Change};
use sojourn_proto::v1::subject_test::PickBy;
use sojourn_proto::v1::{self, BroadcastContent, SubjectResult, SubjectTest, SubjectTestResult};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use tonic::Status;

const ALLOWED_SUBJECT_COUNTS: RangeInclusive<usize> = 2..=4;
const DEFAULT_PERCENT: u32 = 20;
const MAX_PERCENT: u32 = 90;
const DEFAULT_WAIT_MINUTES: u32 = 4 * 60;
const MAX_WAIT_MINUTES: u32 = 7 * 24 * 60;
/// The wait starts once this percentage of the test has gone, so that a few slow mailboxes or quiet
/// hours in a distant time zone do not hold it up.
const SENT_PERCENT_BEFORE_WAIT: u64 = 90;

pub(super) fn fill_in_defaults(test: &mut SubjectTest) {
    if test.percent == 0 {
        test.percent = DEFAULT_PERCENT;
    }
    if test.wait_minutes == 0 {
        test.wait_minutes = DEFAULT_WAIT_MINUTES;
    }
    if test.pick_by == i32::from(PickBy::Unspecified) {
        test.set_pick_by(PickBy::Clicks);
    }
}

/// Validates the test of a broadcast whose defaults have been filled in.
pub(super) fn validate(content: &BroadcastContent) -> Result<(), Status> {
    let Some(test) = &content.subject_test else { return Ok(()) };
    let subjects = BTreeSet::from_iter(test.subjects.iter().map(|subject| subject.trim()));
    let max_bytes = limits::MAX_BROADCAST_SUBJECT_BYTES;

    let (field, why) = if !content.subject.is_empty() {
        ("", "expected either a subject or a subject test".to_owned())
    } else if content.local {
        ("", "a subject test cannot be sent at each customer's local time".to_owned())
    } else if !ALLOWED_SUBJECT_COUNTS.contains(&test.subjects.len()) {
        let (fewest, most) = ALLOWED_SUBJECT_COUNTS.into_inner();
        (".subjects", format!("expected {fewest} to {most} subjects to test"))
    } else if subjects.contains("") {
        (".subjects", "a subject is blank".to_owned())
    } else if subjects.len() < test.subjects.len() {
        (".subjects", "two subjects are the same".to_owned())
    } else if test.subjects.iter().any(|subject| subject.len() > max_bytes) {
        (".subjects", format!("a subject has more than {max_bytes} bytes"))
    } else if test.percent > MAX_PERCENT {
        (".percent", format!("expected 1 to {MAX_PERCENT}"))
    } else if test.wait_minutes > MAX_WAIT_MINUTES {
        (".wait_minutes", "expected at most 7 days".to_owned())
    } else if test.pick_by() == PickBy::Unspecified {
        (".pick_by", "expected clicks, opens or the sender".to_owned())
    } else {
        return Ok(());
    };
    Err(invalid_field(&format!("content.subject_test{field}"), why))
}

/// How long the rest wait after the test has been sent, unless the sender picks.
pub(super) fn automatic_wait(test: &SubjectTest) -> Span {
    match test.pick_by() {
        PickBy::Sender => Span(0),
        _ => wait(test),
    }
}

fn wait(test: &SubjectTest) -> Span {
    Span::from_seconds(i64::from(test.wait_minutes) * 60)
}

/// Why a test could have no results.
fn tracking_problem(api: &ApiContext, space: &str) -> Option<&'static str> {
    (!tracking::is_email_tracking_enabled(api, space)).then_some(
        "opens and clicks are not tracked, so the subject test cannot find a winner; turn on tracking first",
    )
}

/// Refuses a test that would pick its winner without any results.
pub(super) fn require_tracking(
    api: &ApiContext,
    space: &str,
    content: &BroadcastContent,
) -> Result<(), Status> {
    let is_automatic = content.subject_test.iter().any(|test| test.pick_by() != PickBy::Sender);
    match tracking_problem(api, space) {
        Some(why) if is_automatic => Err(invalid_field("content.subject_test", why)),
        _ => Ok(()),
    }
}

/// The review's warnings about a test that is unlikely to tell its subjects apart.
pub(super) fn warnings(
    api: &ApiContext,
    space: &str,
    test: &SubjectTest,
    (email, reached): (Option<&v1::Email>, Option<u64>),
) -> Vec<String> {
    let mut warnings = Vec::from_iter(tracking_problem(api, space).map(str::to_owned));
    let html = email.and_then(|email| email.html.as_deref());
    if test.pick_by() == PickBy::Clicks && html.is_some_and(|html| !has_web_link(html)) {
        let warning = "the email seems to have no link to click; pick the subject by opens instead";
        warnings.push(warning.to_owned());
    }

    let subjects = test.subjects.len() as u64;
    let each = reached.map(|reached| reached * u64::from(test.percent) / 100 / subjects);
    if let Some(each) = each.filter(|each| *each < MIN_CUSTOMERS_PER_GROUP) {
        warnings.push(format!(
            "each subject goes to only about {each} of the recipients; with fewer than {MIN_CUSTOMERS_PER_GROUP}, any difference could be chance"
        ));
    }
    warnings
}

fn has_web_link(html: &str) -> bool {
    let mut links = html.split("<a ").skip(1).filter_map(|rest| rest.split('>').next());
    links.any(|tag| tag.contains("http") && !tag.contains(PREVIEW_PATH))
}

fn subject_counts(journey: &JourneyTally, position: usize) -> MessageTally {
    let group = Some(TestGroup::Subject(position));
    let own = journey.messages.iter().find(|(place, _)| TestGroup::of_place(place) == group);
    own.map(|(_, counts)| *counts).unwrap_or_default()
}

/// The results by which the winner was picked or, until then, the current ones.
pub(super) fn result(broadcast: &CatalogBroadcast, tally: &Tally) -> Option<SubjectTestResult> {
    let test = settings(broadcast)?;
    let mut result = broadcast.subject_test.clone().unwrap_or_default();
    if result.winner.is_none() {
        let journey = journey_tally(broadcast, tally);
        let describe = |position| {
            let counts = subject_counts(&journey, position);
            SubjectResult {
                sent: counts.sent,
                tracked: counts.sent.saturating_sub(counts.sent_untracked),
                opened: counts.opened,
                clicked: counts.clicked,
            }
        };
        result.subjects = (0..test.subjects.len()).map(describe).collect();
    }

    let (measure, leader) = compare(test, &result.subjects);
    let sole_leader = leader.filter(|leader| !leader.is_tied);
    result.leader = sole_leader.and_then(|leader| u32::try_from(leader.position).ok());
    result.significant = sole_leader.is_some_and(|leader| leader.is_significant);
    result.verdict = verdict(measure, leader, &result.subjects);
    Some(result)
}

/// The measure's name, and the best subject by it. A sender who picks is advised by clicks, or by
/// opens if there are none.
fn compare(test: &SubjectTest, subjects: &[SubjectResult]) -> (&'static str, Option<Leader>) {
    let is_by_opens = match test.pick_by() {
        PickBy::Opens => true,
        PickBy::Sender => subjects.iter().all(|subject| subject.clicked == 0),
        PickBy::Clicks | PickBy::Unspecified => false,
    };
    let groups = Vec::from_iter(subjects.iter().map(|subject| {
        let goals = if is_by_opens { subject.opened } else { subject.clicked };
        // A reader can be counted just before their email is.
        GroupTally { customers: subject.tracked.max(goals), goals, targeted: 0 }
    }));
    (if is_by_opens { "open" } else { "click" }, experiment::leader(&groups))
}

fn verdict(measure: &str, leader: Option<Leader>, subjects: &[SubjectResult]) -> String {
    let Some(leader) = leader else {
        let is_untracked = subjects.iter().any(|subject| subject.sent > 0)
            && subjects.iter().all(|subject| subject.tracked == 0);
        return if is_untracked {
            "The emails were not tracked, so the subjects cannot be compared.".to_owned()
        } else {
            format!("There are no {measure}s to compare the subjects by.")
        };
    };

    let lead = format!("Subject {} has the highest {measure} rate", leader.position + 1);
    if leader.is_tied {
        format!("The best subjects have the same {measure} rate.")
    } else if leader.is_significant {
        format!("{lead}, and the difference is unlikely to be chance.")
    } else {
        format!("{lead}, but the difference could be chance.")
    }
}

/// The record with a subject picked. `by` is empty if that happens automatically.
fn with_pick(
    broadcast: &CatalogBroadcast,
    result: SubjectTestResult,
    (position, by): (u32, &str),
    now: Time,
) -> CatalogBroadcast {
    let picked = SubjectTestResult {
        winner: Some(position),
        picked_at: Some(now.0),
        picked_by: by.to_owned(),
        verdict: String::new(),
        ..result
    };
    with_winner(broadcast, picked)
}

/// The record with its test advanced, if the test has just been sent or its wait has ended. Without
/// a best subject, the first wins.
pub(super) fn advance(
    broadcast: &CatalogBroadcast,
    tally: &Tally,
    now: Time,
) -> Option<CatalogBroadcast> {
    let test = settings(broadcast).filter(|_| is_undecided(broadcast))?;
    let Some(ends_at) = broadcast.subject_test.as_ref().and_then(|result| result.ends_at) else {
        let has_everyone_entered = broadcast.entries.is_some();
        let is_sent =
            has_everyone_entered && is_mostly_sent(test, &journey_tally(broadcast, tally));
        return is_sent.then(|| with_end(broadcast, now.plus(wait(test))));
    };
    if now.0 < ends_at || test.pick_by() == PickBy::Sender {
        return None;
    }

    let result = result(broadcast, tally)?;
    let best = compare(test, &result.subjects).1.map_or(0, |leader| leader.position);
    Some(with_pick(broadcast, result, (u32::try_from(best).ok()?, ""), now))
}

fn is_mostly_sent(test: &SubjectTest, journey: &JourneyTally) -> bool {
    let mut created = 0;
    let mut settled = 0;
    for position in 0..test.subjects.len() {
        let stage = journey.stages.get(&TestGroup::Subject(position).stage());
        let counts = subject_counts(journey, position);
        created += stage.map_or(0, |stage| stage.entered);
        settled += counts.sent + counts.skipped_count() + counts.unretried_failure_count();
    }
    settled >= created * SENT_PERCENT_BEFORE_WAIT / 100 && (settled > 0 || created == 0)
}

pub(super) async fn pick(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::PickBroadcastSubjectRequest,
) -> Result<v1::Broadcast, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let name = &request.name;
    check_name(name)?;
    authorize_sending(api, call, rpc::audiences::PickBroadcastSubject::PATH, space)?;

    let state = committed_catalog(api, call).await?;
    let count = settings(find(&state, space, name)?).map_or(usize::MAX, |test| test.subjects.len());
    let position = request.subject.filter(|position| (*position as usize) < count);
    let position =
        position.ok_or_else(|| invalid_field("subject", "expected one of the test's subjects"))?;
    let (tally, _) = figures::exact_counters(api, call, space, &journey_name(name)).await?;

    // The subject becomes the title of the web version, whose pages are rendered beforehand.
    let picked = SubjectTestResult { winner: Some(position), ..Default::default() };
    let expected = with_winner(find(&state, space, name)?, picked);
    let retitled = Box::pin(web_version::with_current_pages(&api.api, expected)).await;

    let prepare = |state: &CatalogState| {
        let Some(old) = state.broadcasts.get(space, name) else { return Ok(None) };
        let mut current = CatalogBroadcast::clone(old);
        // If the email has been edited meanwhile, the stored pages are the newer ones.
        if let Some(retitled) = &retitled
            && retitled.copied_texts_hash == old.copied_texts_hash
        {
            current.web_pages.clone_from(&retitled.web_pages);
        }
        let change = prepare_pick(state, &current, &tally, (position, by));
        change.map(|change| change.map(Change::Broadcast))
    };
    api.catalog
        .change(by, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;
    let state = api.catalog.state();
    read::with_counts(api, call, &state, find(&state, space, name)?).await
}

fn prepare_pick(
    state: &CatalogState,
    old: &CatalogBroadcast,
    tally: &Tally,
    (position, by): (u32, &str),
) -> Result<Option<BroadcastChange>, String> {
    let name = &old.name;
    let result = result(old, tally).ok_or_else(|| format!("broadcast {name} tests no subjects"))?;
    match winner(old) {
        Some(picked) if picked == position as usize => return Ok(None),
        Some(picked) => return Err(format!("subject {} has already been picked", picked + 1)),
        None if old.ended_at.is_some() => {
            return Err(format!("broadcast {name} has already ended"));
        }
        None if old.batch == 0 => return Err(format!("broadcast {name} has not started yet")),
        None => {}
    }

    let now = clock::wall();
    let new = with_pick(old, result, (position, by), now);
    if old.stalled && awaits_sender(old) {
        return BroadcastStep::Resume(None).apply(&new, &state.batches, now);
    }
    Ok(Some(BroadcastChange { broadcast: Some(new), batch: None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_verdict_says_whether_a_lead_could_be_chance() {
        let test = SubjectTest { pick_by: PickBy::Clicks.into(), ..Default::default() };
        for (counts, expected) in [
            (&[(2_000, 40), (2_000, 200)][..], "Subject 2 has the highest click rate, and"),
            (&[(2_000, 100), (2_000, 110)], "Subject 2 has the highest click rate, but"),
            (
                &[(2_000, 200), (2_000, 40), (2_000, 190)],
                "Subject 1 has the highest click rate, but",
            ),
            (&[(20, 19), (20, 0)], "Subject 1 has the highest click rate, but"),
            (&[(300, 30), (100, 11)], "Subject 2 has"),
            (&[(200, 20), (100, 10)], "The best subjects have the same click rate."),
            (&[(200, 0), (200, 0)], "There are no clicks"),
            (&[(0, 0), (0, 0)], "The emails were not tracked"),
        ] {
            let subject = |&(tracked, clicked): &(u64, u64)| SubjectResult {
                sent: 2_000,
                tracked,
                opened: tracked,
                clicked,
            };
            let subjects = Vec::from_iter(counts.iter().map(subject));
            let (measure, leader) = compare(&test, &subjects);
            let verdict = verdict(measure, leader, &subjects);
            assert!(verdict.starts_with(expected), "{counts:?}: {verdict}");
        }
    }
}
