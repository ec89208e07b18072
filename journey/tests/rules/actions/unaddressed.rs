//! Messages to a customer who has no email address or phone number.

use crate::helper::{World, compile, key};
use sojourn_journey::data::identifier::Origin;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::reports::tally::Tally;
use sojourn_journey::testing::testfile;

const SMS: &str =
    r#"webhook: { to: sms, await: text, body: { to: "{{ customer.phone }}", text: Hi } }"#;
const PHONE_ARRIVES: &str = r#"crm.changed attributes={"phone":"+447700900121"}"#;

/// A journey with one action. It ends at once, or else waits for `a.done`.
fn start(action: &str, ends: bool, attributes: &str) -> World {
    let rest = if ends { "end: neutral" } else { "transitions: [{ to: one, on: a.done }]" };
    let journey = format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - {{ stage: one, enter: [{{ {action} }}], {rest} }}"
    );
    let mut world = World::new(&[&journey]);
    world.step("0s", &format!("a.start attributes={attributes}"));
    world
}

/// The numbers of unaddressed and failed messages. With `is_merged`, another shard counts the retries.
fn counts(world: &World, is_merged: bool) -> (u64, u64) {
    let mut tally: Tally = Tally::default();
    let mut state: Option<Execution> = None;
    for (_, event) in world.events() {
        let mut before = state.clone();
        if let Some(before) = before.as_mut().filter(|_| is_merged) {
            before.origin = Some(Box::new(Origin { key: key(), run: 1 }));
        }
        tally.count_messages("w", before.as_ref(), std::slice::from_ref(&event), true, true);
        match &mut state {
            Some(state) => evolve(state, &event),
            None => state = Execution::begin(&event),
        }
    }
    let counts = tally.total("w", "j", 0).messages.remove("stage/one/enter/0").unwrap_or_default();
    (counts.unaddressed_count(), counts.unretried_failure_count())
}

fn status(world: &World) -> String {
    world.execution().facts["action.text.status"].value.to_text()
}

#[test]
fn only_an_ordinary_message_to_the_customers_own_address_is_skipped() {
    let email = |keys: &str| format!("email: {{ subject: Hi, text: Hi, {keys} }}");
    let sms = |body: &str| format!("webhook: {{ to: sms, body: {{ {body} }} }}");
    let skipped = (1, 0);
    let failed = (0, 1);
    let created = (0, 0);

    for (action, attributes, expected) in [
        (email(r#"to: "{{ customer.email }}""#), "{}", skipped),
        (email(r#"to: "{{ customer.email }}""#), r#"{"email":null}"#, skipped),
        (email(r#"to: "{{ customer.name }} <{{ customer.email }}>""#), "{}", skipped),
        (email(r#"to: "{{ customer.email }}", required: true"#), "{}", failed),
        (email(r#"to: "{{ customer.email }}", internal: true"#), "{}", failed),
        (email(r#"to: "{{ customer.manager_email }}""#), "{}", failed),
        (email(r#"to: "{{ customer.email | default: 'a@example.org' }}""#), "{}", created),
        (sms(r#"to: "{{ customer.phone }}""#), r#"{"phone":""}"#, skipped),
        (sms(r#"To: "whatsapp:{{ customer.phone | remove: ' ' }}""#), "{}", skipped),
        (sms(r#"recipients: ["{{ customer.phone }}"]"#), "{}", skipped),
        (sms(r#"to: "{{ customer.phone }}", text: "{{ customer.name }}""#), "{}", skipped),
        (
            sms(r#"to: "{{ customer.phone }}", text: "{{ customer.name }}""#),
            r#"{"phone":"+15005550101"}"#,
            failed,
        ),
        (sms(r#"to: "+15005550101", text: "Call {{ customer.phone }}""#), "{}", failed),
        (sms(r#"record: 7, phone: "{{ customer.phone }}""#), "{}", failed),
    ] {
        let world = start(&action, true, attributes);
        assert_eq!(counts(&world, false), expected, "{action} {attributes}");
        assert_eq!(world.execution().incident.is_some(), expected == failed, "{action}");
    }
}

#[test]
fn the_message_is_sent_once_if_the_address_arrives_within_an_hour() {
    for ends in [true, false] {
        let mut world = start(SMS, ends, "{}");
        world.step("10m", r#"crm.changed attributes={"name":"Ann"}"#);
        assert_eq!((counts(&world, false), world.bodies().len()), ((1, 0), 0));

        world.step("59m", PHONE_ARRIVES);
        world.step("3h", PHONE_ARRIVES);
        assert_eq!(world.bodies(), [r#"{"text":"Hi","to":"+447700900121"}"#]);
        assert_eq!([counts(&world, false), counts(&world, true)], [(0, 0); 2]);
    }
}

#[test]
fn after_an_hour_the_message_stays_skipped_and_keeps_its_status() {
    for (ends, is_held) in [(true, false), (false, false), (false, true)] {
        let mut world = start(SMS, ends, "{}");
        assert_eq!(status(&world), "failed");
        assert!(world.why("0s").failed.is_empty());
        if is_held {
            world.step("1m", "hold");
        }

        world.step("61m", "wait");
        assert!(world.execution().failed.is_empty());
        assert_eq!(world.execution().is_unsettled(), !ends);

        world.step("62m", PHONE_ARRIVES);
        assert_eq!((counts(&world, false), status(&world).as_str()), ((1, 0), "failed"));
        assert!(world.bodies().is_empty() && world.execution().incident.is_none());
    }
}

#[test]
fn another_missing_value_fails_loudly_once_the_address_has_arrived() {
    let mut world = start(&SMS.replace("Hi", r#""Hi {{ customer.name }}""#), false, "{}");
    world.step("1m", PHONE_ARRIVES);
    let incident = world.execution().incident.clone().expect("an incident");
    assert!(incident.message.text().contains("customer.name"));
    assert_eq!(counts(&world, false), (0, 1));

    world.step("2m", r#"crm.changed attributes={"name":"Ann"}"#);
    assert_eq!(world.bodies(), [r#"{"text":"Hi Ann","to":"+447700900121"}"#]);
    assert!(world.execution().incident.is_none());
}

#[test]
fn a_skipped_message_neither_keeps_nor_clears_the_incident_of_another_action() {
    let actions = format!(r#"{SMS} }}, {{ log: "{{{{ customer.city }}}}""#);
    let mut world = start(&actions, false, "{}");
    world.step("1m", r#"crm.changed attributes={"city":"Leeds"}"#);
    assert!(world.execution().incident.is_none());

    let mut world = start(&actions, false, "{}");
    world.step("2h", "wait");
    assert!(world.execution().incident.is_some());
}

/// Runs a journey test in which a text message lacks its number and is retried two hours later,
/// both as `journey test` does and as a server does. Returns the steps that fail.
fn test_retry(first_expectation: &str) -> Vec<usize> {
    let journey = compile(&format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages:
  - {{ stage: one, enter: [{{ {SMS} }}], transitions: [{{ to: one, on: a.again }}] }}"
    ));
    let file = format!(
        "tests:
  - test: a retry sends the message
    customer: {{ crm_id: c }}
    steps:
      - {{ signal: a.start, expect: {{ {first_expectation} }} }}
      - {{ after: 2h, signal: crm.changed, attributes: {{ phone: '+447700900121' }} }}
      - {{ retry: true }}
      - {{ after: 1m }}"
    );

    let tested = testfile::run(&file, &journey).expect("a test file").tests.remove(0);
    let failed = Vec::from_iter(tested.failures.iter().map(|failure| failure.step));

    let trial =
        testfile::run_trial(&file, &journey, &[], None, || None, None, |step| Ok(step.failures));
    let tried = &trial.tests[0];
    let failed_in_trial = (1..).zip(&tried.steps).filter(|(_, failures)| !failures.is_empty());
    assert_eq!(Vec::from_iter(failed_in_trial.map(|(step, _)| step)), failed);
    assert_eq!(tried.steps.len(), 4);

    failed
}

#[test]
fn a_test_that_expects_no_incident_cannot_retry_an_unaddressed_message() {
    assert_eq!(test_retry("stage: one"), [3]);
}

#[test]
fn a_test_that_expects_an_incident_for_a_missing_address_fails() {
    assert_eq!(test_retry("incident: customer.phone"), [1, 3]);
}
