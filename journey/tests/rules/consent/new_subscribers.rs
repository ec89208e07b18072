//! Entry rules on `email.subscription.started`.

use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::contact::profile::{AnswerKind, ApplicationAnswer, Profile};
use sojourn_journey::customers::contact::state::{ConsentSource, ConsentState};
use sojourn_journey::customers::contact::statement::{ConsentAnswers, ConsentStatement};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Simulation;
use sojourn_journey::testing::testfile;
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

/// An application's answer, which may repeat consent from as early as `earliest`.
fn reports(kind: AnswerKind, at: Time, earliest: Option<Time>) -> ConsentStatement {
    let answer = Some(ApplicationAnswer { kind, at });
    ConsentStatement::Profile(Profile { answer, earliest_consent: earliest, ..Profile::default() })
}

#[test]
fn a_returning_customers_tick_welcomes_them_only_once_their_consent_is_dated_as_new() {
    let last_year = Time::parse("2025-01-05T09:30:00Z").expect("a time");
    let tick = |customer_since| reports(AnswerKind::Accepted, now(), Some(customer_since));
    let dated = |at| reports(AnswerKind::Subscribed, at, None);
    for (statements, welcomes) in [
        (vec![tick(now())], 1),
        (vec![tick(now()), dated(now())], 1),
        (vec![tick(last_year)], 0),
        (vec![tick(last_year), dated(last_year)], 0),
        (vec![tick(last_year), dated(now())], 1),
        (vec![dated(now()), tick(last_year)], 1),
    ] {
        let mut simulation = simulation();
        for (id, statement) in statements.iter().enumerate() {
            let event = signal(&id.to_string(), "shop.changed");
            simulation.send_signal_with_consent((&event, Some(statement)));
        }

        let ada = simulation.customer(&signal("", "").identifiers[0]).expect("a record");
        assert_eq!(ada.consent_state(), ConsentState::Subscribed, "{statements:?}");
        assert_eq!(simulation.actions().len(), welcomes, "{statements:?}");
    }
}

#[test]
fn old_consent_joins_audiences_quietly_but_the_order_that_reveals_it_still_counts() {
    let last_year = Time::parse("2025-01-05T09:30:00Z").expect("a time");
    let on_join = WELCOME.replace("on: email.subscription.started", "joins: readers, per_day: 9");
    for (when, consent_at, welcomes) in [
        ("customer.unsubscribed == false", last_year, 0),
        ("customer.unsubscribed == false", now(), 1),
        ("customer.unsubscribed == false && happened(shop.ordered)", last_year, 1),
    ] {
        let checked = Journey::compile(&on_join, &CompileContext::default()).expect("it compiles");
        let audience = Audience::parse(&format!("audience: readers\nwhen: {when}"));
        let mut simulation = Simulation::new([Arc::new(checked.compiled)], "test");
        simulation.advance(now());
        simulation.put_audience(Arc::new(audience.expect("an audience"))).expect("it fits");

        let order = signal("1", "shop.ordered");
        let statement = reports(AnswerKind::Subscribed, consent_at, None);
        simulation.send_signal_with_consent((&order, Some(&statement)));
        simulation.advance(now().plus(Span::from_seconds(3_600)));

        assert_eq!(simulation.audiences_of(&order.identifiers[0]), ["readers"], "{when}");
        assert_eq!(simulation.actions().len(), welcomes, "{when}");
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
fn a_merge_with_a_subscriber_starts_nothing() {
    let ada = Identifier::new("email", "ada@example.com").expect("an identifier");
    let user = Identifier::new("user", "u-1").expect("an identifier");
    let last_hour = Time::parse("2026-01-05T08:00:00Z").expect("a time");
    for names in [["user", "email"], ["email", "user"]] {
        let mut simulation = simulation();
        let settings = Settings::new(names.map(str::to_owned).to_vec(), vec![], vec![]);
        simulation.link_identifiers(settings.expect("settings"));

        let consent = signal("1", "email.subscribed");
        simulation.signal(&Signal { time: Some(last_hour), history: true, ..consent });
        simulation.end_history(false);
        let mut login = Signal { identifiers: vec![user.clone()], ..signal("2", "app.login") };
        login.attributes.insert("name".to_owned(), Value::String("Ada".to_owned()));
        simulation.signal(&login);

        simulation.merge(&ada, &user).expect("they merge");
        let identifiers = vec![user.clone()];
        simulation.signal(&Signal { identifiers, ..signal("3", "email.subscribed") });
        assert_eq!(simulation.executions().count(), 0, "{names:?}");
    }
}

#[test]
fn consent_from_before_an_upgrade_is_not_new_when_it_is_repeated() {
    let mut simulation = Simulation::new(Vec::<Arc<CompiledJourney>>::new(), "test");
    simulation.advance(now());
    let first = signal("1", "email.subscribed");
    simulation.signal(&first);
    // Records written before level 11 have no evidence of consent.
    simulation.edit_customer(&first.identifiers[0], |customer| customer.consent = None);

    let checked = Journey::compile(WELCOME, &CompileContext::default()).expect("it compiles");
    simulation.publish(Arc::new(checked.compiled));
    simulation.advance(now().plus(Span::from_seconds(60)));
    simulation.signal(&signal("2", "email.subscribed"));
    assert_eq!(simulation.executions().count(), 0);

    let bob = Identifier::new("email", "bob@example.com").expect("an identifier");
    simulation.signal(&Signal { identifiers: vec![bob], ..signal("3", "email.subscribed") });
    assert_eq!(simulation.executions().count(), 1);
}

const DELAYED_WELCOME: &str = "
journey: welcome
entry: [{ on: email.subscription.started }]
stages:
  - { stage: waiting, transitions: [{ to: welcomed, after: 1h }] }
  - { stage: welcomed, enter: [{ log: welcome }], end: neutral }
";

const HOLD_AND_MIGRATION_TESTS: &str = "
versions:
  old: |
    journey: welcome
    entry: [{ on: email.subscription.started }]
    stages:
      - { stage: waiting, transitions: [{ to: welcomed, after: 1h }] }
      - { stage: welcomed, end: neutral }
tests:
  - test: a held execution is not started again
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, expect: { receipt: started } }
      - { hold: checking }
      - { after: 1m, signal: email.unsubscribed }
      - { after: 1m, signal: email.subscribed }
      - { after: 2h, expect: { actions: [] } }
      - { resume: checked, expect: { actions: [log] } }
      - { after: 1d, expect: { actions: [] } }
  - test: a migration starts nothing
    version: old
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, expect: { receipt: started } }
      - { after: 1m, migrate: { to: current }, expect: { stage: waiting, actions: [] } }
      - { after: 1h, expect: { actions: [log] } }
      - { after: 1m, signal: email.subscribed }
      - { after: 1d, expect: { actions: [] } }
";

#[test]
fn a_hold_or_a_migration_does_not_repeat_the_welcome() {
    let checked =
        Journey::compile(DELAYED_WELCOME, &CompileContext::default()).expect("it compiles");
    let journey = Arc::new(checked.compiled);
    let no_files = |_: &str| Err(String::new());
    let report = testfile::run_with(HOLD_AND_MIGRATION_TESTS, &journey, &no_files, &[]);
    let tests = report.expect("the test file is valid").tests;
    assert_eq!(tests.len(), 2);
    assert!(tests.iter().all(|test| test.failures.is_empty()), "{tests:#?}");
}

#[test]
fn lint_warns_if_anything_but_an_entry_rule_waits_for_it() {
    let text = format!("{WELCOME}exit: [{{ on: email.subscription.started, outcome: left }}]\n");
    let checked = Journey::compile(&text, &CompileContext::default()).expect("it compiles");
    let warnings = Vec::from_iter(checked.warnings.iter().map(|warning| warning.path.as_str()));
    assert!(warnings.iter().any(|path| path.starts_with("exit")), "{warnings:?}");
    assert!(!warnings.iter().any(|path| path.starts_with("entry")), "{warnings:?}");
}
