use super::*;
use crate::catalog::broadcasts;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{Access, CatalogJourney, Principal};
use sojourn_proto::v1::{BroadcastState, Grant};

/// One principal, whose grants are written as `workspace:profile`.
fn person(grants: &str) -> Option<Access> {
    let grants =
        grants.split(' ').filter_map(|grant| grant.split_once(':')).map(|(workspace, profile)| {
            Grant { workspace: workspace.into(), profile: profile.into(), ..Default::default() }
        });
    let principals = vec![Principal { id: 1, grants: grants.collect(), ..Default::default() }];
    Some(Access { position: 1, principals, ..Default::default() })
}

#[test]
fn a_restore_gives_a_person_the_lesser_of_their_backed_up_and_later_profiles() {
    for (before, later, expected) in [
        ("a:admin b:admin", "a:admin", "a:admin"),
        ("a:admin", "a:standard", "a:standard"),
        ("a:standard", "a:admin b:admin", "a:standard"),
        ("*:super_admin", "a:admin", "a:admin"),
        ("a:admin", "*:super_admin", "a:admin"),
        ("a:admin", "b:admin", ""),
        ("a:standard", "a:assistant", "a:assistant"),
        ("a:assistant", "a:standard", "a:assistant"),
    ] {
        let mut catalog = Catalog { access: person(before), ..Default::default() };
        let stops = Stops { access: person(later), ..Default::default() };
        apply(&mut catalog, stops, &mut RestoreInfo::default());
        assert_eq!(
            catalog.access.unwrap().principals,
            person(expected).unwrap().principals,
            "{before}, then {later}"
        );
    }
}

#[test]
fn no_broadcast_resumes_automatically_after_a_restore() {
    use BroadcastState::{Cancelled, Paused, Sending, Sent};
    let broadcast = |state: BroadcastState, batch| CatalogBroadcast {
        state: state.into(),
        batch,
        ended_at: (state != Sending).then_some(1),
        ..Default::default()
    };

    // Columns: the batch number in the backup, the later state and batch number, the expected state
    // after the restore, and whether it warns of duplicate emails.
    for (before, later, expected, warns) in [
        (None, (Sent, 7), Sent, false),
        (None, (Sending, 7), Paused, true),
        (None, (Sending, 0), Paused, false),
        (Some(0), (Sent, 7), Sent, false),
        (Some(0), (Sending, 7), Paused, true),
        (Some(7), (Cancelled, 7), Cancelled, false),
    ] {
        let mut all = Vec::from_iter(before.map(|batch| broadcast(Sending, batch)));
        upsert_broadcast(&mut all, broadcast(later.0, later.1));
        broadcasts::pause_after_restore(&mut all, &mut None, Time(2));

        let found = Vec::from_iter(
            all.iter().map(|b| (b.state(), b.batch, b.closed, b.note.contains("get it again"))),
        );
        assert_eq!(
            found,
            [(expected, before.unwrap_or(0), expected != Paused, warns)],
            "{before:?}, then {later:?}"
        );
    }
}

#[test]
fn a_restore_keeps_a_subject_tests_winner_but_not_a_wait_that_began_after_the_backup() {
    let waiting = v1::SubjectTestResult { ends_at: Some(5), ..Default::default() };
    let decided = v1::SubjectTestResult { winner: Some(1), ..waiting.clone() };
    let record = |test: Option<&v1::SubjectTestResult>| CatalogBroadcast {
        batch: 7,
        subject_test: test.cloned(),
        ..Default::default()
    };
    for (backed_up, later, expected) in [
        (None, &waiting, None),
        (Some(&waiting), &waiting, Some(&waiting)),
        (None, &decided, Some(&decided)),
        (Some(&waiting), &decided, Some(&decided)),
    ] {
        let mut all = vec![record(backed_up)];
        upsert_broadcast(&mut all, record(Some(later)));
        assert_eq!(all[0].subject_test.as_ref(), expected, "{backed_up:?}, then {later:?}");
    }
}

#[test]
fn a_restore_keeps_a_broadcasts_email_that_was_discarded_after_the_backup() {
    let email = "Subject: Sale".to_owned();
    let content = Some(v1::BroadcastContent { email, ..Default::default() });
    let mut all = vec![CatalogBroadcast { content, ..Default::default() }];
    let ended = CatalogBroadcast { ended_at: Some(1), ..all[0].clone() };

    upsert_broadcast(&mut all, crate::catalog::broadcasts::email::without_sent_email(&ended));
    assert_eq!((&all[0].content, all[0].email_discarded), (&ended.content, false));
}

#[test]
fn a_web_version_that_was_down_in_the_backup_or_later_stays_down() {
    let broadcast = |web_version_taken_down| CatalogBroadcast {
        ended_at: Some(1),
        web_version_taken_down,
        web_pages: vec![Default::default()],
        ..Default::default()
    };
    for (before, later) in [(false, false), (false, true), (true, false)] {
        let mut catalog = Catalog { broadcasts: vec![broadcast(before)], ..Default::default() };
        let stops =
            Stops { broadcasts: vec![without_sent_email(&broadcast(later))], ..Default::default() };
        apply(&mut catalog, stops, &mut RestoreInfo::default());
        assert_eq!(catalog.broadcasts, [broadcast(before || later)]);
    }
}

#[test]
fn a_workspace_that_was_deleted_after_the_backup_comes_back_without_its_web_versions() {
    let names = ["deleted", "paused"];
    let broadcasts = names.map(|workspace| CatalogBroadcast {
        workspace: workspace.to_owned(),
        ended_at: Some(1),
        web_pages: vec![Default::default()],
        ..Default::default()
    });
    let mut catalog = Catalog { broadcasts: broadcasts.to_vec(), ..Default::default() };

    let mut later = catalog.clone();
    later.workspaces.push(v1::Workspace {
        name: "deleted".to_owned(),
        state: WorkspaceState::Deleted.into(),
        ..Default::default()
    });
    later.sending_pauses.extend(
        names.map(|name| SendingPause { workspace: name.to_owned(), ..Default::default() }),
    );

    apply(&mut catalog, snapshot(&to_catalog_state(&later)), &mut RestoreInfo::default());
    let is_down = Vec::from_iter(catalog.broadcasts.iter().map(|b| b.web_version_taken_down));
    assert_eq!(is_down, [true, false]);
}

#[test]
fn a_restore_keeps_the_new_time_of_a_broadcast_rescheduled_after_the_backup() {
    let on = |day: i64| CatalogBroadcast {
        starts_at: day,
        content: Some(v1::BroadcastContent {
            at: format!("2027-01-{day}T09:00"),
            ..Default::default()
        }),
        ..Default::default()
    };
    let mut all = vec![on(10)];
    upsert_broadcast(&mut all, on(20));
    assert_eq!(all, [on(20)]);
}

#[test]
fn objects_closed_or_deleted_after_the_backup_are_restored_as_stopped() {
    for later in [v1::JourneyState::Held, v1::JourneyState::Dropped, v1::JourneyState::Draining] {
        let journey =
            |state: v1::JourneyState| CatalogJourney { state: state as u32, ..Default::default() };
        let mut catalog = Catalog {
            journeys: vec![journey(v1::JourneyState::Active)],
            event_streams: vec![Default::default()],
            hooks: vec![Default::default()],
            ..Default::default()
        };
        let mut original = CatalogState::default();
        original.journeys.insert(Default::default(), journey(later));
        apply(&mut catalog, snapshot(&original), &mut RestoreInfo::default());
        let paused = CatalogJourney { entries_wait: true, ..journey(v1::JourneyState::Held) };
        assert_eq!(catalog.journeys, [paused]);
        assert!(catalog.event_streams[0].paused && catalog.hooks[0].generation != 0);
    }
}
