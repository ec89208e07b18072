//! The codes beside reasons: how they are stored, and what 0.5.0's sentences mean.

use crate::helper::{World, at, compile, key, signal};
use sojourn_journey::customers::broadcast::Exclusion;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::turn::Changes;
use sojourn_journey::data::reason::{
    ConflictCode, ConflictReason, IncidentCode, IncidentMessage, Note, NoteCode, Reason,
    ReasonCode, RefusalReason, SkipCode, SkipReason, Staleness, changed_recipient,
    is_time_correction,
};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::{CommandKind, ExecutionInput, Moment, decide_and_evolve};
use sojourn_journey::executions::event::{ActionOutcome, Event, EventKind};
use sojourn_journey::linking::{Conflict, Links};
use std::fmt::Debug;
use std::sync::Arc;

/// Checks that the sentence `released` decodes to `code`, and that the reason as it is `written`
/// today keeps that code whatever its sentence says.
#[track_caller]
fn check<C: ReasonCode + Clone + Debug + PartialEq>(written: Reason<C>, released: &str, code: C) {
    let read = Reason::<C>::decode(None, released);
    assert_eq!((read.code(), read.stored_code()), (Some(&code), None));
    assert_eq!(written.text(), released);

    let reworded = Reason::decode(written.stored_code().cloned(), "reworded");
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
fn a_conflict_is_recorded_with_its_code() {
    let moment = Moment::now(at("0s"));
    let mut changes = Changes::new(Arc::new(Customer::new(key())), moment);
    changes.add_conflicts(&[conflict(ConflictReason::different_accounts(["id:1", "id:2"]))]);

    let recorded = &changes.customer.links.conflicts[0].reason;
    assert!(recorded.is_between_accounts());
    assert!(recorded.stored_code().is_some());
    assert_eq!(changes.change.conflicts[0].reason, *recorded);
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

fn find_event<T>(world: &World, find: impl Fn(EventKind) -> Option<T>) -> T {
    world.events().into_iter().find_map(|(_, event)| find(event.what)).expect("such an event")
}

#[test]
fn a_stale_signal_is_refused_with_its_code_even_after_a_hold() {
    for is_held in [false, true] {
        let mut world = World::new(&[JOURNEY]);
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
        assert!(reason.stored_code().is_some());
    }
}

#[test]
fn a_reworded_refusal_is_still_stale() {
    let reason = RefusalReason::new(Staleness::BeforeRun, "reworded");
    let what = EventKind::Refused { kind: "a.end".to_owned(), reason };
    assert!(Event { number: 1, at: at("0s"), occurred: at("0s"), what }.is_stale_refusal());
}

#[test]
fn imported_history_skips_actions_with_their_code() {
    let mut world = World::new(&[JOURNEY]);
    let mut signal = signal("a.start at=-1h", "1", at("0s"));
    signal.history = true;
    world.simulation.signal(&signal);

    let reason = find_event(&world, |what| match what {
        EventKind::Settled { outcome: ActionOutcome::Skipped { reason }, .. } => Some(reason),
        _ => None,
    });
    assert!(reason.is(SkipCode::HistoryImport));
    assert!(reason.stored_code().is_some());
}

#[test]
fn an_expressions_incident_has_its_code_and_clears_even_if_it_was_stored_without_one() {
    let mut world = World::new(&[JOURNEY]);
    world.step("0s", "a.start");
    world.step("1m", r#"a.test {"n":"old"}"#);

    let coded = world.execution().incident.clone().expect("an incident").message;
    let released = IncidentMessage::from(coded.text());
    let code = IncidentCode::Uncomputable("signal.data.n > 5".to_owned());
    assert_eq!(coded.stored_code(), Some(&code));
    assert_eq!((released.code(), released.stored_code()), (Some(&code), None));

    let compiled = compile(JOURNEY);
    let customer = world.simulation.customer(&key()).expect("a customer");
    let valid = signal(r#"a.test {"n":1}"#, "valid", at("2m"));
    for message in [coded, released] {
        let mut state = world.execution().clone();
        state.incident.as_mut().expect("an incident").message = message;

        let input = ExecutionInput::Signal(&valid);
        let decided = decide_and_evolve(&compiled, &state, customer, input, Moment::now(at("2m")));
        assert_eq!(decided.expect("no refusal").1.incident, None);
    }
}
