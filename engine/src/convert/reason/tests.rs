//! Logs, checkpoints, history, backups and merges all carry records in these encodings.

use super::*;
use crate::convert::event::{event_from_stored, event_to_proto, event_to_stored};
use crate::convert::linking::{
    conflict_to_proto, conflicts_from_proto, links_from_proto, links_to_proto,
};
use prost::Message;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{ActionOutcome, Event, EventKind};
use sojourn_journey::linking::{Conflict, Links};
use v1::event::What;

/// Encodes a length-delimited field without prost, so that the current schema plays no part.
fn field(number: u16, content: impl AsRef<[u8]>) -> Vec<u8> {
    let content = content.as_ref();
    let mut bytes = Vec::new();
    prost::encoding::encode_varint(u64::from(number) << 3 | 2, &mut bytes);
    prost::encoding::encode_varint(content.len() as u64, &mut bytes);
    bytes.extend(content);
    bytes
}

fn read_event(bytes: &[u8]) -> Event {
    let stored = v1::Event::decode(bytes).expect("an event");
    event_from_stored(stored, 1, Time(0), Time(0)).expect("a readable event")
}

/// Reads an event of 0.5.0, checks that it is written back unchanged, and returns its API form.
fn show_released_event(bytes: &[u8]) -> What {
    let event = read_event(bytes);
    assert_eq!(event_to_stored(&event).encode_to_vec(), bytes);
    event_to_proto(&event).what.expect("an event")
}

fn ignored_address() -> ConflictCode {
    ConflictCode::IgnoredAddress {
        id_names: vec!["crm_id".to_owned(), "desk_id".to_owned()],
        explanation: "it is shared".to_owned(),
    }
}

#[test]
fn a_conflict_of_0_5_0_has_the_same_facts_and_bytes() {
    let identifier = [field(1, "email"), field(2, "a@example.org")].concat();
    let reason = "it came with `crm_id` and `desk_id`, but it is shared";
    let bytes = [field(1, &identifier), field(2, &identifier), field(3, reason)].concat();

    let stored = stored::LinkConflict::decode(bytes.as_slice()).expect("a conflict");
    let read = conflicts_from_proto(vec![stored]).expect("a readable conflict");
    assert_eq!(read[0].reason.code(), Some(&ignored_address()));
    assert_eq!(conflict_to_proto(&read[0]).encode_to_vec(), bytes);

    let response = v1::IdentityConflict { reason: reason.to_owned(), ..Default::default() };
    assert!(conflict_reason_from_api(&response).is_address_ignored_for("desk_id"));
}

#[test]
fn events_of_0_5_0_have_the_same_facts_and_bytes() {
    let stale = "stale: this signal occurred at 2026-01-05T08:00:00Z, and would undo the move to \
                 `paid` that `order.paid` caused at 2026-01-05T09:00:00Z";
    let shown = show_released_event(&field(33, [field(1, "a.b"), field(2, stale)].concat()));
    assert!(matches!(shown, What::Refused(r) if r.stale && r.later_stage == "paid"));

    let shown = show_released_event(&field(21, field(3, field(3, "history import"))));
    let What::Settled(settled) = shown else { panic!("expected a result: {shown:?}") };
    assert_eq!(settled.outcome.expect("an outcome").skip_code(), v1::SkipCode::HistoryImport);

    let shown = show_released_event(&field(26, field(2, "`a / b` cannot be computed: c")));
    assert!(matches!(shown, What::Incident(i) if i.expression() == "a / b"));
}

#[test]
fn reworded_events_keep_their_codes() {
    let refused = |staleness| EventKind::Refused {
        kind: "a.b".to_owned(),
        reason: RefusalReason::new(staleness, "reworded"),
    };
    let skipped = |code| EventKind::Settled {
        action: 1,
        attempt: 1,
        outcome: ActionOutcome::Skipped { reason: SkipReason::new(code, "reworded") },
    };
    let message = IncidentMessage::new(IncidentCode::Uncomputable("a".to_owned()), "reworded");

    for what in [
        refused(Staleness::BeforeRun),
        refused(Staleness::BeforeMoveTo("paid".to_owned())),
        skipped(SkipCode::HistoryImport),
        skipped(SkipCode::NoRelay),
        skipped(SkipCode::TooLate),
        skipped(SkipCode::NoMembers),
        skipped(SkipCode::TimePassed),
        skipped(SkipCode::Cancelled),
        EventKind::Incident { place: "facts".to_owned(), message, action: None },
    ] {
        let event = Event { number: 1, at: Time(0), occurred: Time(0), what };
        assert_eq!(read_event(&event_to_stored(&event).encode_to_vec()), event);
    }
}

#[test]
fn a_customers_record_keeps_reworded_and_released_conflicts_as_they_are() {
    let key = Identifier::new("id", "1").expect("an identifier");
    let mut links = Links::default();
    for reason in [
        ConflictReason::new(ignored_address(), "reworded"),
        ConflictReason::new(ConflictCode::DifferentAccounts, "reworded"),
        ConflictReason::new(ConflictCode::AbandonedAddress, "reworded"),
        ConflictReason::new(ConflictCode::OwnerErased, "reworded"),
        "it came with `crm_id`, but it is shared".into(),
    ] {
        let conflict =
            Conflict { identifier: key.clone(), owner: key.clone(), reason, at: Time(1) };
        links.conflicts.push(conflict);
    }

    assert_eq!(links_from_proto(links_to_proto(&links)).expect("readable links"), links);
}

#[test]
fn a_receipt_gives_the_codes_of_reworded_and_released_notes() {
    let notes = [
        Note::from("a warning"),
        Note::from("the customer already has a signal of this type and time"),
        Note::new(NoteCode::AwaitsWake("7".to_owned()), "reworded"),
    ];
    let stored = Vec::from_iter(note_codes_to_stored(&notes));
    assert_eq!(Vec::from_iter(stored.iter().map(|coded| coded.note)), [2]);

    let mut receipt = v1::Receipt::default();
    add_notes(&mut receipt, &notes);
    assert_eq!(notes_from_proto(&receipt.notes, &stored), notes);

    let given = Vec::from_iter(receipt.note_codes.iter().map(|coded| (coded.note, coded.code())));
    assert_eq!(given, [(1, note_code::Code::SameTime), (2, note_code::Code::AwaitsWake)]);
    assert!(has_note(&receipt, &NoteCode::SameTime));
    assert!(!has_note(&receipt, &NoteCode::NotRecorded));
}
