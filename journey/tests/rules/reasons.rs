//! The codes beside reasons: what each level stores, and what 0.5.0's sentences mean.

use crate::helper::{World, at, key};
use sojourn_journey::customers::broadcast::Exclusion;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::turn::Changes;
use sojourn_journey::data::reason::{
    ConflictCode, ConflictReason, IncidentCode, IncidentMessage, Note, NoteCode, Reason,
    ReasonCode, RefusalReason, SkipCode, SkipReason, Staleness, changed_recipient,
    is_time_correction,
};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::{CommandKind, Moment};
use sojourn_journey::executions::event::{ActionOutcome, Event, EventKind};
use sojourn_journey::linking::{Conflict, Links};
use std::fmt::Debug;
use std::sync::Arc;

/// Checks that level 11 writes exactly `released` and no code, that this sentence decodes to
/// `code`, and that level 12 keeps the code whatever the sentence says.
#[track_caller]
fn check<C: ReasonCode + Clone + Debug + PartialEq>(written: Reason<C>, released: &str, code: C) {
    let read = Reason::<C>::decode(None, released);
    assert_eq!((read.code(), read.stored_code()), (Some(&code), None));

    let mut at_level_11 = written.clone();
    at_level_11.limit_to_level(11);
    assert_eq!(at_level_11, read);

    let mut at_level_12 = written;
    at_level_12.limit_to_level(12);
    let reworded = Reason::decode(at_level_12.stored_code().cloned(), "reworded");
    assert_eq!(reworded.code(), Some(&code));
}

fn ignored_address(id_names: &[&str]) -> ConflictCode {
    ConflictCode::IgnoredAddress {
        id_names: id_names.iter().map(|name| (*name).to_owned()).collect(),
        explanation: "it is shared".to_owned(),
    }
}

#[test]
fn conflicts_keep_the_sentences_and_facts_of_0_5_0() {
    check(
        ConflictReason::different_accounts(["id:1", "id:2"]),
        "an application merged their contacts, but id:1 and id:2 are different accounts",
        ConflictCode::DifferentAccounts,
    );

    let first = ConflictReason::ignored_address("crm_id", "it is shared", None);
    let both = ConflictReason::ignored_address("desk_id", "it is shared", Some(&first));
    check(
        ConflictReason::ignored_address("crm_id", "it is shared", Some(&both)),
        "it came with `crm_id` and `desk_id`, but it is shared",
        ignored_address(&["crm_id", "desk_id"]),
    );
    check(
        both.abandoned_by("crm_id"),
        "it came with `desk_id`, but it is shared",
        ignored_address(&["desk_id"]),
    );
    check(
        first.abandoned_by("crm_id"),
        "a hook sent this address, which was ignored, and later another",
        ConflictCode::AbandonedAddress,
    );
    check(
        both.redacted(),
        "it belonged to a customer who has been erased",
        ConflictCode::OwnerErased,
    );

    let plain = "id:1 and id:2 are different people, and it belongs to id:2";
    assert_eq!(ConflictReason::from(plain).code(), None);
}

#[test]
fn refusals_keep_the_sentences_and_facts_of_0_5_0() {
    check(
        RefusalReason::before_run(at("0s"), at("1h")),
        "stale: this signal occurred at 2026-01-05T08:00:00Z, before the run started at \
         2026-01-05T09:00:00Z",
        Staleness::BeforeRun,
    );
    check(
        RefusalReason::before_move(at("0s"), "paid", "order.paid", at("1h")),
        "stale: this signal occurred at 2026-01-05T08:00:00Z, and would undo the move to `paid` \
         that `order.paid` caused at 2026-01-05T09:00:00Z",
        Staleness::BeforeMoveTo("paid".to_owned()),
    );
    assert_eq!(RefusalReason::from("held queue full").code(), None);
}

#[test]
fn skips_keep_the_sentences_and_facts_of_0_5_0() {
    check(SkipReason::history_import(), "history import", SkipCode::HistoryImport);
    check(
        SkipReason::no_relay(),
        "not connected: this node has no email relay (`[email]` in the configuration)",
        SkipCode::NoRelay,
    );
    check(
        SkipReason::too_late(),
        "withdrawn: the broadcast is more than 24 hours late",
        SkipCode::TooLate,
    );
    check(Exclusion::TimePassed.skip_reason(), "their local time has passed", SkipCode::TimePassed);
    check(
        SkipReason::cancelled("was merged"),
        "cancelled: the customer was merged",
        SkipCode::Cancelled,
    );
    assert_eq!(SkipReason::from("history import: the signal is older").code(), None);
}

#[test]
fn incidents_keep_the_sentences_and_facts_of_0_5_0() {
    for (source, released) in
        [("a", "`a` cannot be computed: b"), ("a == '`'", "`a == '`'` cannot be computed: b")]
    {
        let code = IncidentCode::Uncomputable(source.to_owned());
        check(IncidentMessage::uncomputable(source, "b"), released, code);
    }
    let code = IncidentCode::Uncomputable("a".to_owned());
    check(IncidentMessage::repeat_ended("a", "b"), "`a`: b; the repeat ends", code);

    for other in ["variable `a` is too long", "`kept` is too long"] {
        assert_eq!(IncidentMessage::from(other).code(), None);
    }
}

#[test]
fn notes_keep_the_sentences_and_facts_of_0_5_0() {
    check(
        Note::not_linked(&identifier("id", "7"), &"it is shared".into()),
        "id:7 was not linked: it is shared",
        NoteCode::NotLinked,
    );
    check(
        Note::not_recorded(),
        "the signal was not recorded, because its customer has been erased",
        NoteCode::NotRecorded,
    );
    check(
        Note::same_time(),
        "the customer already has a signal of this type and time",
        NoteCode::SameTime,
    );
    check(
        Note::awaits_wake(7),
        "the imported values take effect at the next live input of execution 7",
        NoteCode::AwaitsWake("7".to_owned()),
    );
    check(Note::woken(2), "executions woken: 2", NoteCode::Woken(2));
}

#[test]
fn time_corrections_and_changed_recipients_of_0_5_0_are_recognised() {
    assert!(is_time_correction("time repair"));
    assert!(is_time_correction("consent was dated in the future"));
    assert!(!is_time_correction("audiences"));
    assert_eq!(changed_recipient("250 ok; sent to ann@example.org"), Some("ann@example.org"));
    assert_eq!(changed_recipient("250 ok"), None);
}

fn identifier(name: &str, value: &str) -> Identifier {
    Identifier::new(name, value).expect("an identifier")
}

fn conflict(reason: ConflictReason) -> Conflict {
    let identifier = identifier("email", "shared@example.org");
    Conflict { owner: identifier.clone(), identifier, reason, at: at("0s") }
}

#[test]
fn opt_outs_follow_a_reworded_conflict() {
    let reworded = ConflictReason::new(ignored_address(&["crm_id", "desk_id"]), "reworded");
    assert!(reworded.is_address_ignored_for("desk_id"));
    assert!(!reworded.is_address_ignored_for("shop_id"));
    assert_eq!(reworded.abandoned_by("crm_id").code(), Some(&ignored_address(&["desk_id"])));
    assert!(ConflictReason::new(ConflictCode::DifferentAccounts, "reworded").is_between_accounts());

    // A conflict is recorded again when its names change, but not when its wording does.
    let released = "it came with `crm_id` and `desk_id`, but it is shared";
    let links = Links { conflicts: vec![conflict(released.into())], ..Links::default() };
    assert_eq!(links.new_conflicts(&[conflict(reworded.clone())]), []);
    assert_eq!(links.new_conflicts(&[conflict(reworded.abandoned_by("crm_id"))]).len(), 1);
}

#[test]
fn a_conflict_is_recorded_with_its_code_from_level_12() {
    for (level, is_stored) in [(11, false), (12, true)] {
        let moment = Moment { level, ..Moment::now(at("0s")) };
        let mut changes = Changes::new(Arc::new(Customer::new(key())), moment);
        changes.add_conflicts(&[conflict(ConflictReason::different_accounts(["id:1", "id:2"]))]);

        let recorded = &changes.customer.links.conflicts[0].reason;
        assert!(recorded.is_between_accounts());
        assert_eq!(recorded.stored_code().is_some(), is_stored, "level {level}");
        assert_eq!(changes.change.conflicts[0].reason, *recorded);
    }
}

#[test]
fn an_erasure_leaves_no_arguments_and_adds_no_stored_code() {
    let coded = ConflictReason::ignored_address("crm_id", "it belongs to id:ann", None);
    let released = ConflictReason::from(coded.text());
    for reason in [coded, released] {
        let redacted = reason.redacted();
        assert!(!format!("{redacted:?}").contains("id:ann"), "{redacted:?}");
        assert_eq!(redacted.code(), Some(&ConflictCode::OwnerErased));
        assert_eq!(redacted.stored_code().is_some(), reason.stored_code().is_some());
    }
}

const JOURNEY: &str = "
journey: j
reorder_within: 3d
entry: [{ on: a.start }]
stages:
  - stage: one
    enter: [log: hello]
    transitions:
      - { to: end, on: a.end }
      - { to: end, on: a.test, when: 'signal.data.n > 5' }
  - { stage: end, end: done }
";

fn world_at_level(level: u32) -> World {
    let mut world = World::new(&[JOURNEY]);
    world.simulation.set_level(level);
    world
}

fn find_event<T>(world: &World, find: impl Fn(EventKind) -> Option<T>) -> T {
    world.events().into_iter().find_map(|(_, event)| find(event.what)).expect("such an event")
}

#[test]
fn a_stale_signal_is_refused_with_its_code_from_level_12_even_after_a_hold() {
    for (level, is_held) in [(11, false), (11, true), (12, false), (12, true)] {
        let mut world = world_at_level(level);
        world.step("2h", "a.start at=-1m");
        if is_held {
            assert_eq!(world.command(CommandKind::Hold, None), "");
        }
        world.step("3h", "a.end at=-2h");
        if is_held {
            assert_eq!(world.command(CommandKind::Resume, None), "");
        }

        let reason = find_event(&world, |what| match what {
            EventKind::Refused { reason, .. } => Some(reason),
            _ => None,
        });
        assert_eq!(reason.code(), Some(&Staleness::BeforeRun));
        assert_eq!(reason.stored_code().is_some(), level == 12);
    }
}

#[test]
fn a_reworded_refusal_is_still_stale() {
    let reason = RefusalReason::new(Staleness::BeforeRun, "reworded");
    let what = EventKind::Refused { kind: "a.end".to_owned(), reason };
    assert!(Event { number: 1, at: at("0s"), occurred: at("0s"), what }.is_stale_refusal());
}

#[test]
fn imported_history_skips_actions_with_their_code_from_level_12() {
    for level in [11, 12] {
        let mut world = world_at_level(level);
        let mut signal = crate::helper::signal("a.start at=-1h", "1", at("0s"));
        signal.history = true;
        world.simulation.signal(&signal);

        let reason = find_event(&world, |what| match what {
            EventKind::Settled { outcome: ActionOutcome::Skipped { reason }, .. } => Some(reason),
            _ => None,
        });
        assert!(reason.is(SkipCode::HistoryImport));
        assert_eq!(reason.stored_code().is_some(), level == 12);
    }
}

#[test]
fn an_expressions_incident_has_its_code_from_level_12_and_clears_after_the_upgrade() {
    for level in [11, 12] {
        let mut world = world_at_level(level);
        world.step("0s", "a.start");
        world.step("1m", r#"a.test {"n":"old"}"#);

        let message = &world.execution().incident.as_ref().expect("an incident").message;
        let code = IncidentCode::Uncomputable("signal.data.n > 5".to_owned());
        assert_eq!(message.code(), Some(&code));
        assert_eq!(message.stored_code().is_some(), level == 12);

        world.simulation.set_level(12);
        world.step("2m", r#"a.test {"n":1}"#);
        assert_eq!(world.execution().incident, None);
    }
}
