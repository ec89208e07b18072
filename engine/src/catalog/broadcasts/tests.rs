use super::*;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_proto::v1::BroadcastContent;

const HOUR: i64 = 3_600_000_000;

/// A catalog with the broadcast `news`, which is due after one hour.
fn catalog_with_broadcast() -> CatalogState {
    let mut state = CatalogState::default();
    state.broadcasts.put(CatalogBroadcast {
        workspace: "shop".into(),
        name: "news".into(),
        content: Some(BroadcastContent { audience: "pro".into(), ..BroadcastContent::default() }),
        at_most: 10,
        starts_at: HOUR,
        state: BroadcastState::Sending.into(),
        ..CatalogBroadcast::default()
    });
    state
}

fn news_broadcast(state: &CatalogState) -> CatalogBroadcast {
    CatalogBroadcast::clone(state.broadcasts.get("shop", "news").unwrap())
}

/// Takes a step at an hour, and returns whether it changed anything.
fn apply_step(state: &mut CatalogState, step: BroadcastStep, hour: i64) -> bool {
    let change = step.apply(&news_broadcast(state), &state.batches, Time(hour * HOUR)).unwrap();
    change.map(|change| state.change_broadcast(change)).is_some()
}

fn withdrawn_at(broadcast: &CatalogBroadcast, hour: i64) -> Option<SkipReason> {
    let customer = Customer::new(Identifier::new("email", "ada@example.com").unwrap());
    let started = Event {
        number: 0,
        at: Time(HOUR),
        occurred: Time(HOUR),
        what: EventKind::Started {
            journey: journey_name("news"),
            version: 1,
            customer: customer.key.clone(),
            instance: None,
            run: 1,
            stage: "sent".into(),
        },
    };
    let execution = Execution::begin(&started).unwrap();
    withdrawal_reason(broadcast, &customer, &execution, Time(hour * HOUR))
}

#[test]
fn a_broadcast_starts_one_batch_when_it_is_due() {
    let mut state = catalog_with_broadcast();
    assert!(!apply_step(&mut state, BroadcastStep::Start, 0));
    assert!(apply_step(&mut state, BroadcastStep::Pause, 0));
    assert!(!apply_step(&mut state, BroadcastStep::Start, 1));
    assert!(apply_step(&mut state, BroadcastStep::Resume(None), 1));
    assert!(apply_step(&mut state, BroadcastStep::Start, 1));
    assert!(!apply_step(&mut state, BroadcastStep::Start, 2));
    assert!(!apply_step(&mut state, BroadcastStep::Resume(None), 2));
    assert_eq!(state.broadcast_using_audience("shop", "pro"), Some("news"));
    assert_eq!(state.broadcast_using_audience("sho", "pro"), None);

    assert!(apply_step(&mut state, BroadcastStep::Cancel, 2));
    assert!(!apply_step(&mut state, BroadcastStep::Cancel, 2));
    assert_eq!(state.batches.get(1).unwrap().state(), BatchState::Cancelled);
    assert_eq!(state.broadcast_using_audience("shop", "pro"), None);
    let resumed =
        BroadcastStep::Resume(None).apply(&news_broadcast(&state), &state.batches, Time(0));
    assert!(resumed.is_err());
}

#[test]
fn emails_miss_their_deadline_a_day_after_the_due_time_or_last_resume() {
    let mut state = catalog_with_broadcast();
    assert_eq!(withdrawn_at(&news_broadcast(&state), 25), None);
    assert_eq!(withdrawn_at(&news_broadcast(&state), 26), Some(SkipReason::too_late()));
    apply_step(&mut state, BroadcastStep::Pause, 2);
    assert_eq!(withdrawn_at(&news_broadcast(&state), 99), None);
    apply_step(&mut state, BroadcastStep::Resume(None), 100);
    assert_eq!(withdrawn_at(&news_broadcast(&state), 124), None);
    assert_eq!(withdrawn_at(&news_broadcast(&state), 125), Some(SkipReason::too_late()));
}

#[test]
fn a_broadcast_that_records_its_progress_is_paused_instead_of_dropping_emails() {
    let mut state = catalog_with_broadcast();
    let sending = CatalogBroadcast { progress_at: Some(70 * HOUR), ..news_broadcast(&state) };
    assert!(!is_stalled(&sending, Time(94 * HOUR)));
    assert!(is_stalled(&sending, Time(95 * HOUR)));
    assert_eq!(withdrawn_at(&sending, 500), None);

    state.broadcasts.put(sending);
    apply_step(&mut state, BroadcastStep::Stall, 95);
    let paused = news_broadcast(&state);
    assert_eq!(paused.state(), BroadcastState::Paused);
    assert!(paused.needs_attention && paused.ended_at.is_none());

    apply_step(&mut state, BroadcastStep::Resume(None), 200);
    let resumed = news_broadcast(&state);
    assert!(!resumed.needs_attention && !is_stalled(&resumed, Time(224 * HOUR)));
}

#[test]
fn nothing_is_sent_after_the_end_time() {
    let mut state = catalog_with_broadcast();
    let limited = CatalogBroadcast { send_until: Some(5 * HOUR), ..news_broadcast(&state) };
    assert_eq!(withdrawn_at(&limited, 5), None);
    assert!(withdrawn_at(&limited, 6).is_some());

    state.broadcasts.put(limited);
    apply_step(&mut state, BroadcastStep::Expire { has_sent: true }, 6);
    let ended = news_broadcast(&state);
    assert_eq!((ended.state(), ended.needs_attention), (BroadcastState::Sent, false));
    assert!(withdrawn_at(&ended, 6).is_some());
}

#[test]
fn only_the_oldest_finished_broadcast_loses_its_email_when_the_emails_exceed_the_limit() {
    let mut state = CatalogState::default();
    let email = "x".repeat(email::MAX_RETAINED_EMAIL_BYTES_PER_WORKSPACE / 2);
    for (name, ended_at) in [("due", None), ("jan", Some(1)), ("feb", Some(2)), ("mar", Some(3))] {
        let broadcast = CatalogBroadcast {
            workspace: "shop".into(),
            name: name.into(),
            content: Some(BroadcastContent { email: email.clone(), ..Default::default() }),
            ended_at,
            ..Default::default()
        };
        state.change_broadcast(BroadcastChange { broadcast: Some(broadcast), batch: None });
    }

    let kept = Vec::from_iter(state.broadcasts.own_emails().all().map(|own| own.name.as_str()));
    assert_eq!(kept, ["broadcast:due", "broadcast:feb", "broadcast:mar"]);
    assert!(state.broadcasts.get("shop", "jan").unwrap().email_discarded);
    assert!(Broadcasts::from_stored(state.broadcasts.to_stored()) == state.broadcasts);
}

#[test]
fn a_restore_does_not_reopen_a_broadcast_that_had_ended() {
    let mut state = catalog_with_broadcast();
    apply_step(&mut state, BroadcastStep::Start, 1);
    apply_step(&mut state, BroadcastStep::Finish, 2);
    let mut reopened = state.batches.get(1).unwrap().clone();
    reopened.set_state(BatchState::Paused);
    reopened.total = Some(5);
    let mut batches = Some(CatalogBatches { batches: vec![reopened], last: 1 });
    let mut broadcasts = [news_broadcast(&state)];
    pause_after_restore(&mut broadcasts, &mut batches, Time(3 * HOUR));
    assert_eq!(broadcasts[0].state(), BroadcastState::Sent);
    assert!(withdrawn_at(&broadcasts[0], 3).is_some());
    assert_eq!(batches.unwrap().batches[0].state(), BatchState::Cancelling);
}
