//! Which waits and variables Sojourn's own signals about emails reach.

use crate::helper::{World, compile};
use sojourn_journey::language::compile::{CompileContext, Defaults, Journey};
use std::sync::Arc;

const TO_CUSTOMER: &str = "to: '{{ customer.email }}'";
const OURS: &str = r#"{"journey": "cart", "template": "t", "url": "/help"}"#;
const THEIRS: &str = r#"{"journey": "broadcast.may", "template": "may", "url": "/help"}"#;

fn journey(to: &str, trigger: &str, keys: &str) -> String {
    format!(
        "
journey: cart
entry: [{{ on: cart.filled }}]
stages:
  - stage: sent
    enter: [{{ email: {{ {to}, template: t }} }}]
    transitions: [{{ to: next, {trigger} }}]
  - {{ stage: next, transitions: [{{ to: done, on: cart.bought }}] }}
  - {{ stage: done, end: converted }}
{keys}"
    )
}

/// Starts a run for a customer with an address, sends one signal, and waits for two days.
fn run(mut world: World, signal: &str) -> World {
    world.step("0s", r#"cart.filled {"url": "/cart/77"} attributes={"email":"ada@example.com"}"#);
    world.step("1h", signal);
    world.step("2d", "wait");
    world
}

#[test]
fn a_wait_counts_only_the_journeys_own_emails_unless_it_chooses_others() {
    let chosen = "on: email.opened, where: signal.data.template == 'may'";
    for (to, trigger, kind, data, moves) in [
        (TO_CUSTOMER, "on: email.opened", "opened", OURS, true),
        (TO_CUSTOMER, "on: email.opened", "opened", THEIRS, false),
        (TO_CUSTOMER, "on: email.opened", "opened", "{}", true),
        (TO_CUSTOMER, "on: [email.clicked, a.b]", "clicked", THEIRS, false),
        (TO_CUSTOMER, "all: [email.replied]", "replied", THEIRS, false),
        (TO_CUSTOMER, "absent: email.opened, within: 1d", "opened", OURS, false),
        (TO_CUSTOMER, "absent: email.opened, within: 1d", "opened", THEIRS, true),
        (TO_CUSTOMER, "absent: email.opened, after: email.sent, within: 1d", "sent", THEIRS, false),
        (TO_CUSTOMER, chosen, "opened", THEIRS, true),
        (TO_CUSTOMER, "on: email.opened, where: has(signal.data.journey)", "opened", THEIRS, true),
        (TO_CUSTOMER, "on: email.bounced", "bounced", THEIRS, true),
        ("to: sales@example.org", "on: email.clicked", "clicked", THEIRS, true),
    ] {
        let world = run(World::new(&[&journey(to, trigger, "")]), &format!("email.{kind} {data}"));
        assert_eq!(world.execution().visit.stage == "next", moves, "{to}: {trigger}: {data}");
    }
}

#[test]
fn an_exit_rule_ignores_a_reply_to_another_email() {
    let text = journey(TO_CUSTOMER, "on: a.b", "exit: [{ on: email.replied }]");
    for (data, ends) in [(OURS, true), (THEIRS, false)] {
        let world = run(World::new(&[&text]), &format!("email.replied {data}"));
        assert_eq!(world.execution().is_ended(), ends, "{data}");
    }
}

#[test]
fn a_click_sets_only_a_variable_that_asks_for_it() {
    for (keys, expected) in [
        ("from: signal.data.url", "/cart/77"),
        ("from: signal.data.url, on: email.clicked", "/help"),
        ("from: \"signal.type == 'email.clicked' ? signal.data.url : ''\"", "/help"),
    ] {
        let variables = format!("variables: {{ url: {{ {keys} }} }}");
        let text = journey(TO_CUSTOMER, "on: email.clicked", &variables);
        let world = run(World::new(&[&text]), &format!("email.clicked {OURS}"));
        assert_eq!(world.execution().vars["url"].to_text(), expected, "{keys}");
    }
}

#[test]
fn a_version_from_before_the_upgrade_keeps_its_meaning() {
    let variables = "variables: { url: { from: signal.data.url }, n: { from: signal.data.n } }";
    let text = journey(TO_CUSTOMER, "on: email.clicked", variables);
    let defaults = Defaults::Earlier { upgraded_at: None };
    let earlier = Journey::compile(&text, &CompileContext { defaults, ..Default::default() });
    let mut world = World::new(&[]);
    world.simulation.publish(Arc::new(earlier.expect("a journey").compiled));

    let world = run(world, &format!("email.clicked {THEIRS}"));
    assert_eq!(world.execution().visit.stage, "next");
    assert_eq!(world.execution().vars["url"].to_text(), "/help");

    assert_eq!(compile(&text).waits_for_own_emails(), ["stage/sent/transition/0"]);
    assert_eq!(compile(&text).variables_closed_to_email_signals(), ["url"]);
}
