//! Data from before an execution started: attributes always count, and facts count with `lookback`.

use crate::helper::{World, at, check_all, signal};
use sojourn_journey::executions::why::why_with_earlier_signals;
use sojourn_journey::language::compile::{CompileContext, Journey};

const PARCEL_JOURNEY: &str = r#"
journey: parcel
lookback: 10m
entry: [{ on: Shop.Parcel.ordered }]
stages:
  - stage: packed
    transitions:
      - { to: sent, when: Bank.Transfer.state == "booked" }
      - { to: lost, after: 5d }
  - { stage: sent, end: sent }
  - { stage: lost, end: lost }
"#;

const TRANSFER_BOOKED_SIGNAL: &str = r#"Bank.Transfer.changed {"state":"booked"}"#;

#[test]
fn an_attribute_is_stored_regardless_of_the_published_journeys() {
    let trip = "journey: trip\nentry: [{ on: a.booked }]\nstages:\n  - stage: one\n    transitions: [{ to: gold, when: 'customer.level == \"gold\"' }]\n  - { stage: gold, end: done }\n";
    let news = "journey: news\nentry: [{ on: a.joined }]\nstages: [{ stage: in, end: done }]\n";
    for journeys in [&[trip][..], &[trip, news]] {
        let mut world = World::new(journeys);
        world.step("0s", r#"a.joined attributes={"level":"gold"}"#);
        let (answer, _) = world.step("1h", "a.booked");
        assert!(answer.contains("via one") || answer.contains("started gold"), "{answer}");
    }
}

#[test]
fn a_fact_from_before_the_entry_is_used_if_it_is_within_lookback() {
    let cases = [
        // (journey, payment time, order time, expected receipt)
        (PARCEL_JOURNEY.to_owned(), "1m", "5m", "started sent"),
        (PARCEL_JOURNEY.to_owned(), "1m", "11m", "started sent"),
        (PARCEL_JOURNEY.to_owned(), "1m", "12m", "started packed"),
        (PARCEL_JOURNEY.replace("lookback: 10m\n", ""), "1m", "2m", "started packed"),
        (PARCEL_JOURNEY.replace("10m", "0s"), "1m", "2m", "started packed"),
        (PARCEL_JOURNEY.replace("10m", "24h"), "1m", "24h", "started sent"),
    ];
    for (journey, money, order, expected) in cases {
        let mut world = World::new(&[&journey]);
        assert_eq!(world.step(money, TRANSFER_BOOKED_SIGNAL).0, "no_match");
        let (answer, _) = world.step(order, "Shop.Parcel.ordered");
        assert!(answer.starts_with(expected), "{money} {order}: {answer}\n{journey}");
    }
}

#[test]
fn a_fact_from_before_the_entry_is_used_by_only_one_run() {
    let mut world = World::new(&[PARCEL_JOURNEY]);
    world.step("0s", TRANSFER_BOOKED_SIGNAL);
    assert!(world.step("0s", "Shop.Parcel.ordered").0.starts_with("started sent"));
    // Facts that arrived during the previous run do not count either.
    assert_eq!(world.step("1s", "Shop.Parcel.ordered").0, "started packed");
    assert!(world.step("1m", TRANSFER_BOOKED_SIGNAL).0.starts_with("moved packed -> sent"));
    assert_eq!(world.step("2m", "Shop.Parcel.ordered").0, "started packed");
    world.step("3m", "stop");
    world.step("3m", TRANSFER_BOOKED_SIGNAL);
    assert!(world.step("3m", "Shop.Parcel.ordered").0.starts_with("started sent"));
}

#[test]
fn a_fact_from_before_the_entry_is_used_only_by_its_own_instance() {
    let journey = PARCEL_JOURNEY.replace("lookback", "instance_key: signal.data.order\nlookback");
    let money = |order: &str| format!(r#"Bank.Transfer.changed {{"state":"booked"{order}}}"#);
    let mut world = World::new(&[&journey]);
    world.step("0s", &money(r#","order":"o-1""#));
    let order = |order: &str| format!(r#"Shop.Parcel.ordered {{"order":"{order}"}}"#);
    assert_eq!(world.step("1m", &order("o-2")).0, "started packed");
    assert!(world.step("1m", &order("o-1")).0.starts_with("started sent"));
    // A fact without an instance applies to all instances.
    world.step("2m", &money(""));
    assert!(world.step("3m", &order("o-3")).0.starts_with("started sent"));
}

#[test]
fn the_newest_early_fact_wins_and_keeps_its_event_time() {
    let asked = r#"Bank.Transfer.changed {"state":"asked"}"#;
    let mut world = World::new(&[PARCEL_JOURNEY]);
    world.step("0s", TRANSFER_BOOKED_SIGNAL);
    world.step("5m", &format!("{asked} at=-6m"));
    assert!(world.step("6m", "Shop.Parcel.ordered").0.starts_with("started sent"));

    // A value newer than the early fact replaces it, even if it predates the start.
    let mut world = World::new(&[PARCEL_JOURNEY]);
    world.step("0s", asked);
    assert_eq!(world.step("5m", "Shop.Parcel.ordered").0, "started packed");
    let (answer, _) = world.step("6m", &format!("{TRANSFER_BOOKED_SIGNAL} at=-2m"));
    assert_eq!(answer, "moved packed -> sent");

    // The entry signal has the newest value.
    let own = PARCEL_JOURNEY.replace("Shop.Parcel.ordered", "Bank.Transfer.ordered");
    let mut world = World::new(&[&own]);
    world.step("0s", TRANSFER_BOOKED_SIGNAL);
    let (answer, events) = world.step("5m", r#"Bank.Transfer.ordered {"state":"asked"}"#);
    assert_eq!(answer, "started packed", "{events}");
}

#[test]
fn a_signal_with_only_identifiers_creates_no_customer() {
    let world = check_all(&[PARCEL_JOURNEY], &[("0s", "x.y and=phone:12", "no_match", "")]);
    assert!(world.simulation.customer(&crate::helper::key()).is_none());
}

#[test]
fn the_explanation_names_a_fact_that_arrived_before_the_entry() {
    let why = |journey: &str, money: &str| {
        let mut world = World::new(&[journey]);
        world.step("1h", "Shop.Parcel.ordered");
        let state = world.execution().clone();
        let compiled = crate::helper::compile(journey);
        let customer = world.simulation.customer(&state.customer).expect("a customer");
        let before = [signal(money, "m", at("30m"))];
        let explained = why_with_earlier_signals(&compiled, &state, customer, at("2h"), &before);
        let is_early = explained.ways[0].too_early == ["Bank.Transfer.state"];
        assert_eq!(is_early, money == TRANSFER_BOOKED_SIGNAL);
        explained.ways[0].text.clone()
    };

    let unknown =
        r#"to `sent`: waits until `Bank.Transfer.state == "booked"` (Bank.Transfer.state "#;
    let early = "came too early, at 2026-01-05T08:30:00Z); facts count from ";
    let none = PARCEL_JOURNEY.replace("lookback: 10m\n", "");
    assert_eq!(
        why(&none, TRANSFER_BOOKED_SIGNAL),
        format!(
            "{unknown}{early}the start of the execution; use `lookback` to include earlier ones"
        )
    );
    assert_eq!(
        why(PARCEL_JOURNEY, TRANSFER_BOOKED_SIGNAL),
        format!("{unknown}{early}10m before the start of the execution (`lookback`)")
    );
    assert_eq!(why(PARCEL_JOURNEY, "x.y"), format!("{unknown}has never arrived)"));
}

#[test]
fn a_lookback_of_over_a_day_is_rejected() {
    for (text, message) in [
        ("25h", "expected a duration of up to 24 hours"),
        ("-1m", "expected a duration of up to 24 hours"),
        ("soon", "`soon` is not a valid duration"),
        ("{ days: 1 }", "expected"),
    ] {
        let journey = PARCEL_JOURNEY.replace("10m", text);
        let problems = Journey::compile(&journey, &CompileContext::default()).expect_err(text);
        assert!(problems[0].message.contains(message), "{text}: {}", problems[0]);
        assert_eq!(problems[0].line, 3, "{text}");
    }
}
