use super::*;
use sojourn_proto::v1::BroadcastContent;

pub(crate) const HOUR: i64 = 3_600_000_000;

/// A catalog with the broadcast `news`, which is due after one hour.
pub(crate) fn catalog_with_broadcast() -> CatalogState {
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

pub(crate) fn news_broadcast(state: &CatalogState) -> CatalogBroadcast {
    CatalogBroadcast::clone(state.broadcasts.get("shop", "news").unwrap())
}

/// Takes a step at an hour, and returns whether it changed anything.
pub(crate) fn apply_step(state: &mut CatalogState, step: BroadcastStep, hour: i64) -> bool {
    let change = step.apply(&news_broadcast(state), &state.batches, Time(hour * HOUR)).unwrap();
    change.map(|change| state.change_broadcast(change)).is_some()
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

    assert!(apply_step(&mut state, BroadcastStep::Cancel, 2));
    assert!(!apply_step(&mut state, BroadcastStep::Cancel, 2));
    assert_eq!(state.batches.get(1).unwrap().state(), BatchState::Cancelled);
    let resumed =
        BroadcastStep::Resume(None).apply(&news_broadcast(&state), &state.batches, Time(0));
    assert!(resumed.is_err());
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
