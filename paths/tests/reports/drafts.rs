//! Goals, step names, and the journeys that are generated from paths.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::testing::simulate::Simulation;
use sojourn_paths::draft::{DraftSource, PathSelection};
use sojourn_paths::{Definition, Draft, Event, Log, LogBuilder, Query, report};
use std::sync::Arc;

/// One customer's steps, each with its hour. `view:home` is a `view` whose page is `home`.
pub(super) type Path<'a> = Vec<(&'a str, i64)>;

pub(super) fn time_at(hour: i64) -> Time {
    Time((1_772_323_260 + hour * 3_600) * 1_000_000)
}

pub(super) fn log_of(paths: &[Path<'_>]) -> Log {
    let mut log = LogBuilder::default();
    log.declare_event_properties(["event.page".to_owned()]);
    for (number, path) in paths.iter().enumerate() {
        let case = number.to_string();
        for &(step, hour) in path {
            let (activity, page) = step.split_once(':').unwrap_or((step, ""));
            let time = time_at(hour).0;
            log.add(&Event { case: &case, activity, time, start: None }).unwrap();
            log.set_event_value(&case, time, 0, page);
        }
    }
    log.build()
}

/// A log in which each path has one step an hour.
pub(super) fn hourly_log(paths: &[&str]) -> Log {
    log_of(&Vec::from_iter(paths.iter().map(|path| path.split(' ').zip(0..).collect::<Path<'_>>())))
}

pub(super) fn query(config: Value) -> Query {
    serde_json::from_value(config).unwrap()
}

fn draft_of(signals: &Log, definition: Option<&Definition>, config: Value) -> Option<Draft> {
    let query = definition.iter().fold(query(config), |query, one| one.apply_defaults(query));
    let source = DraftSource::new(signals, definition, &query);
    match Draft::new(source, "draft", &PathSelection::Top(3)) {
        Err(sojourn_paths::draft::DraftError::NoPaths) => None,
        other => Some(other.unwrap()),
    }
}

fn simulation_of(text: &str) -> Simulation<'static> {
    let checked = Journey::compile(text, &CompileContext::default()).expect(text);
    Simulation::new([Arc::new(checked.compiled)], "test")
}

pub(super) fn signal(customer: usize, id: usize, kind: &str, time: Option<Time>) -> Signal {
    Signal {
        time,
        identifiers: vec![Identifier::new("email", &format!("c{customer}@example.org")).unwrap()],
        ..Signal::new("test", id.to_string(), kind)
    }
}

const RANDOM_STEPS: [&str; 5] = ["seen", "no", "2nd-call", "stopped", "won"];

fn random_path() -> impl Strategy<Value = Path<'static>> {
    let step = prop::sample::select(RANDOM_STEPS.to_vec());
    let gap = prop_oneof![0..3_i64, 0..2_000_i64];
    vec((step, gap), 1..9).prop_map(|mut path| {
        let mut hour = 0;
        for (_, gap) in &mut path {
            hour += *gap;
            *gap = hour;
        }
        path
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_journey_drafted_from_any_log_records_every_conversion_that_follows_an_entry(
        paths in vec(random_path(), 1..12),
        has_definition in any::<bool>(),
    ) {
        let definition = Definition::read("paths: all\ntouchpoints: '*'").unwrap();
        let definition = has_definition.then_some(&definition);
        let Some(draft) = draft_of(&log_of(&paths), definition, json!({ "goals": "won" })) else {
            prop_assert!(paths.iter().flatten().all(|(step, _)| *step == "won"));
            return Ok(());
        };

        let mut simulation = simulation_of(&draft.text);
        let mut entries = RANDOM_STEPS.to_vec();
        entries.retain(|kind| {
            simulation.restart();
            simulation.signal(&signal(0, 0, kind, None));
            simulation.executions().count() == 1
        });

        for path in &paths {
            simulation.restart();
            for (id, &(kind, hour)) in path.iter().enumerate() {
                // Exact times put the steps of one hour in the path's order.
                let time = Time(time_at(hour).0 + (id as i64 + 1) * 1_000);
                simulation.signal(&signal(0, id, kind, Some(time)));
            }
            let before_goals = path.split(|(step, _)| *step == "won").rev().skip(1);
            let real = before_goals.filter(|steps| steps.iter().any(|(step, _)| entries.contains(step)));
            let kept = simulation.executions().filter(|run| run.outcome.as_deref() == Some("converted"));
            prop_assert_eq!(kept.count(), real.count(), "{:?} in {}", path, draft.text);
        }

        let replay = draft.replay;
        prop_assert_eq!(replay.kept_conversions + replay.conversions_without_entry, replay.conversions);
    }
}

#[test]
fn a_drafts_replay_keeps_the_order_of_steps_that_share_a_second() {
    let log = log_of(&[vec![("won", 0), ("seen", 0)], vec![("seen", 0), ("won", 1)]]);
    let replay = draft_of(&log, None, json!({ "goals": "won" })).unwrap().replay;
    assert_eq!((replay.kept_conversions, replay.extra_conversions), (1, 0));
}

#[test]
fn a_draft_leaves_out_rare_paths_but_keeps_their_conversions_if_they_enter_the_journey() {
    let mut paths = vec!["lead"; 150];
    paths.extend(["lead won review", "lead won", "lead call won", "won lead"]);
    let draft = draft_of(&hourly_log(&paths), None, json!({ "goals": "won" })).unwrap();

    assert!(!draft.text.contains("call") && !draft.text.contains("review"), "{}", draft.text);
    assert_eq!(draft.replay.conversions, 4);
    assert_eq!(draft.replay.kept_conversions, 3);
    assert_eq!(draft.replay.conversions_without_entry, 1);
}

#[test]
fn a_journey_drafted_from_a_path_definition_keeps_its_where_all_and_sequence_rules() {
    let text = "
paths: sales
goal: Bought
stages:
  - { stage: Qualified, sequence: [lead, call] }
  - { stage: Large offer, on: offer, where: has(signal.data.amount) && signal.data.amount > 10 }
  - { stage: Offer, on: 'off*' }
  - { stage: Bought, all: [signed, paid], within: 2d }";
    let definition = Definition::read(text).unwrap();
    let large =
        format!("lead call {} paid signed", definition.tag_with_conditions("offer", |_| true));
    let log =
        hourly_log(&[large.as_str(), "lead call signed offer paid", "lead call offer signed"]);
    let draft = draft_of(&log, Some(&definition), json!({})).unwrap();

    assert!(draft.text.contains("signal.data.amount > 10"), "{}", draft.text);
    assert_eq!(draft.replay.same, 3, "{}", draft.text);
    assert_eq!(draft.replay.kept_conversions, 2);
    assert_eq!(draft.replay.extra_conversions, 0);
}

#[test]
fn steps_named_by_a_property_merge_their_repeats_and_become_stages() {
    let log = hourly_log(&["view:home view:home view:\"it's\" view paid:home"]);
    let config = json!({ "goals": "paid", "step_name": "event.page", "repeats": "merge" });
    let variants = report::compute("variants", &log, &query(config.clone())).unwrap();

    assert_eq!(variants["top"][0]["path"], json!(["home", "\"it's\"", "view", "paid"]));
    assert_eq!(draft_of(&log, None, config).unwrap().replay.same, 1);
}

#[test]
fn repeated_steps_merge_when_the_step_between_them_is_hidden() {
    let config = query(json!({ "hide": "ping", "repeats": "merge" }));
    let variants = report::compute("variants", &hourly_log(&["buy ping buy"]), &config).unwrap();
    assert_eq!(variants["top"][0]["path"], json!(["buy"]));
}

#[test]
fn the_suggested_goal_is_a_step_with_a_name_that_suggests_success_even_if_more_paths_end_in_failure()
 {
    let log = hourly_log(&["cart payment.failed", "cart payment.failed", "cart order.paid review"]);
    let progress = report::compute("goal_progress", &log, &Query::default()).unwrap();

    assert_eq!(progress["goals"], json!(["order.paid"]));
    assert_eq!(
        progress["steps"]["cart"],
        json!({ "cases": 3, "converted": 1, "lost": 0, "stopped": 2 })
    );
    assert_eq!(
        progress["steps"]["review"],
        json!({ "cases": 1, "converted": 0, "lost": 0, "stopped": 0 })
    );
    assert_eq!(progress["steps"]["payment.failed"]["lost"], 2);
}

#[test]
fn a_goal_is_suggested_from_names_in_camel_case() {
    let log = hourly_log(&["Cart OrderCancelled", "Cart OrderCancelled", "Cart OrderPaid"]);
    let progress = report::compute("goal_progress", &log, &Query::default()).unwrap();
    assert_eq!(progress["goals"], json!(["OrderPaid"]));
}

#[test]
fn a_draft_has_no_transition_back_to_an_earlier_step() {
    let log = hourly_log(&["shop cart paid", "shop cart shop cart paid", "shop cart shop"]);
    let draft = draft_of(&log, None, json!({ "goals": "paid" })).unwrap();

    assert!(!draft.text.contains("to: shop"), "{}", draft.text);
    assert_eq!((draft.paths, draft.replay.same, draft.replay.kept_conversions), (2, 3, 2));
}
