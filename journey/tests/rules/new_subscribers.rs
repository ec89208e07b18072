//! Entry rules on `email.subscription.started`.

use sojourn_journey::customers::contact::state::{ConsentSource, ConsentState};
use sojourn_journey::customers::contact::statement::{ConsentAnswers, ConsentStatement};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::testing::simulate::Simulation;
use std::sync::Arc;

const WELCOME: &str = "
journey: welcome
entry: [{ on: email.subscription.started }]
stages: [{ stage: welcomed, enter: [{ log: welcome }], end: neutral }]
";

fn now() -> Time {
    Time::parse("2026-01-05T09:00:00Z").expect("a time")
}

fn simulation() -> Simulation<'static> {
    let checked = Journey::compile(WELCOME, &CompileContext::default()).expect("it compiles");
    let mut simulation = Simulation::new([Arc::new(checked.compiled)], "test");
    simulation.advance(now());
    simulation
}

fn signal(id: &str, kind: &str) -> Signal {
    let ada = Identifier::new("email", "ada@example.com").expect("an identifier");
    Signal { identifiers: vec![ada], ..Signal::new("shop", id, kind) }
}

fn says_yes(source: ConsentSource) -> ConsentStatement {
    let overall = ConsentState::Subscribed;
    ConsentStatement::Answers(ConsentAnswers { source, overall, ..ConsentAnswers::default() })
}

#[test]
fn consent_starts_the_journey_and_repeating_it_does_not() {
    let mut simulation = simulation();
    simulation.signal(&signal("1", "email.subscribed"));
    assert_eq!(simulation.actions().len(), 1);

    simulation.advance(now().plus(Span::from_seconds(60)));
    simulation.signal(&signal("2", "email.subscribed"));
    assert_eq!(simulation.actions().len(), 1);
}

#[test]
fn a_signal_of_any_type_starts_the_journey_if_it_records_consent() {
    let mut simulation = simulation();
    simulation.signal(&signal("1", "shop.order.placed"));
    assert!(simulation.actions().is_empty());

    let statement = says_yes(ConsentSource::Signal);
    simulation.send_signal_with_consent((&signal("2", "shop.order.placed"), Some(&statement)));
    assert_eq!(simulation.actions().len(), 1);
}

#[test]
fn an_imported_subscriber_is_not_new_when_an_application_repeats_their_consent() {
    let mut simulation = simulation();
    let statement = says_yes(ConsentSource::Import);
    let mut row = signal("1", "shop.contact.listed");
    row.attributes.insert("name".to_owned(), Value::String("Ada".to_owned()));
    simulation.send_signal_with_consent((&row, Some(&statement)));
    simulation.signal(&signal("2", "email.subscribed"));
    assert!(simulation.actions().is_empty());
}

#[test]
fn old_consent_and_imported_history_start_nothing() {
    let last_year = Time::parse("2025-01-05T09:30:00Z").expect("a time");
    let old = Signal { time: Some(last_year), ..signal("1", "email.subscribed") };
    let imported = Signal { time: Some(now()), history: true, ..signal("1", "email.subscribed") };
    for consent in [old, imported] {
        let mut simulation = simulation();
        simulation.signal(&consent);
        assert_eq!(simulation.executions().count(), 0);
    }
}

#[test]
fn the_entry_waits_while_the_journey_is_paused() {
    let mut simulation = simulation();
    simulation.pause("welcome");
    simulation.signal(&signal("1", "email.subscribed"));
    assert!(simulation.actions().is_empty());

    simulation.activate("welcome", false);
    simulation.advance(now().plus(Span::from_seconds(60)));
    assert_eq!(simulation.actions().len(), 1);
}

#[test]
fn lint_warns_if_anything_but_an_entry_rule_waits_for_it() {
    let text = format!("{WELCOME}exit: [{{ on: email.subscription.started, outcome: left }}]\n");
    let checked = Journey::compile(&text, &CompileContext::default()).expect("it compiles");
    let warnings = Vec::from_iter(checked.warnings.iter().map(|warning| warning.path.as_str()));
    assert!(warnings.iter().any(|path| path.starts_with("exit")), "{warnings:?}");
    assert!(!warnings.iter().any(|path| path.starts_with("entry")), "{warnings:?}");
}
