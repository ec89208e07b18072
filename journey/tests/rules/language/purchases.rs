//! `purchases` in journeys, templates and test files.

use crate::helper::{World, at, compile, key, problems};
use sojourn_journey::customers::results::rules::{
    OrderFields, OrderMeaning, PurchaseRules, Role, RulesDefinition,
};
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compile::{CompileContext, Defaults, Journey};
use sojourn_journey::language::expr::{EvalSettings, Scope};
use sojourn_journey::language::template::{Syntax, Template};
use sojourn_journey::testing::testfile;
use std::sync::Arc;

const SECOND_ORDER_JOURNEY: &str = r#"
journey: loyal
currency: USD
entry: [{ on: shop.order, when: purchases.count == 2 }]
stages:
  - stage: thanked
    enter: [{ log: "{{ purchases.count }} orders, {{ purchases.spent | money }}" }]
    transitions: [{ to: vip, when: purchases.spent >= 500 }, { to: over, after: 90d }]
  - { stage: vip, end: converted }
  - { stage: over, end: lost }
"#;

/// A journey for an application that reports a number of purchases itself.
const FACT_JOURNEY: &str = "
journey: own
entry: [{ on: ENTRY }]
stages:
  - { stage: waiting, transitions: [{ to: few, when: purchases.count < 3 }] }
  - { stage: few, end: done }
";

/// The rules of a shop whose main currency is the euro.
pub fn shop_rules() -> Arc<PurchaseRules> {
    let data = |name: &str| Some(format!("signal.data.{name}"));
    let keyed = || OrderFields { key: data("id"), ..OrderFields::default() };
    let placed = OrderFields {
        total: data("total"),
        placed_at: data("at"),
        currency: vec!["signal.data.currency".to_owned()],
        ..keyed()
    };
    let meanings = [
        ("shop.order", Role::Purchase, placed),
        ("shop.cancelled", Role::Cancellation, keyed()),
        ("shop.refunded", Role::Refund, OrderFields { refund_amount: data("amount"), ..keyed() }),
    ];
    let meanings = meanings.map(|(kind, role, fields)| OrderMeaning {
        signal_type: kind.to_owned(),
        role,
        fields,
    });
    let definition = RulesDefinition {
        meanings: meanings.into(),
        main_currency: "EUR".to_owned(),
        ..RulesDefinition::default()
    };
    Arc::new(PurchaseRules::compile(definition).expect("the rules are valid"))
}

pub fn order(id: &str, total: u32) -> String {
    format!(r#"shop.order {{"id":"{id}","total":{total},"currency":"EUR"}}"#)
}

fn shop(journey: &str) -> World {
    let mut world = World::new(&[journey]);
    world.simulation.set_purchase_rules(shop_rules());
    world
}

#[test]
fn a_journey_sees_the_order_that_it_is_handling_and_wakes_for_later_ones() {
    let mut world = shop(SECOND_ORDER_JOURNEY);
    world.step("0s", &order("a", 100));
    world.step("1h", &order("a", 100));
    assert_eq!(world.simulation.executions().count(), 0);

    world.step("2h", &order("b", 50));
    assert!(world.bodies()[0].contains("2 orders, €150.00"), "{:?}", world.bodies());

    world.step("3h", r#"shop.order {"id":"c","total":900,"currency":"USD"}"#);
    assert_eq!(world.execution().visit.stage, "thanked");
    world.step("4h", &order("d", 350));
    assert_eq!(world.execution().visit.stage, "vip");
}

#[test]
fn a_template_reads_the_orders_unless_its_own_variable_has_their_name() {
    let mut world = shop(SECOND_ORDER_JOURNEY);
    for (when, id, total) in [("0s", "a", 50), ("1d", "b", 25), ("2d", "c", 25)] {
        world.step(when, &order(id, total));
    }
    let scope = Scope::for_customer(world.simulation.customer(&key()).expect("a record"), at("3d"));

    for (text, expected) in [
        ("{{ purchases.count }}", "3"),
        ("{{ purchases.average }}", "33.33"),
        ("{{ 150 | minus: purchases.spent | money }}", "€50.00"),
        ("{{ purchases.spent | money: 'GBP' }}", "£100.00"),
        (
            "{{ purchases.first_at | date: '%-d' }} to {{ purchases.last_at | date: '%-d' }}",
            "5 to 7",
        ),
        ("{% if purchases.count > 2 %}regular{% endif %}", "regular"),
        ("{% assign purchases = 'a,b' | split: ',' %}{{ purchases.size }}", "2"),
        ("{% assign purchases = vars.none %}{{ purchases.count | default: 'own' }}", "own"),
        ("{% assign purchases = vars.none %}{{ purchases.count + 1 | default: 'own' }}", "own"),
    ] {
        let template = Template::parse_as(text, Syntax::Liquid).expect(text);
        let rendered = template.render(&EvalSettings::default(), &scope);
        assert_eq!(rendered.as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn a_journey_that_receives_a_fact_called_purchases_keeps_waiting_for_it() {
    let mut world = shop(&FACT_JOURNEY.replace("ENTRY", "purchases.opened"));
    world.step("0s", "purchases.opened");
    world.step("1h", r#"purchases.updated {"count":7}"#);
    assert_eq!(world.execution().visit.stage, "waiting");

    world.step("2h", r#"purchases.updated {"count":2}"#);
    assert_eq!(world.execution().visit.stage, "few");
}

#[test]
fn only_a_version_that_is_published_with_the_ledger_reads_it() {
    let text = FACT_JOURNEY.replace("ENTRY", "web.signup");
    for (defaults, reads_ledger) in [
        (Defaults::Current, true),
        (Defaults::Earlier { upgraded_at: None }, false),
        (Defaults::Earlier { upgraded_at: Some(at("0s")) }, false),
    ] {
        let known = CompileContext { defaults, ..CompileContext::default() };
        let compiled = Journey::compile(&text, &known).expect("a journey").compiled;
        assert_eq!(compiled.reads_purchases(), reads_ledger, "{defaults:?}");
        assert!(compiled.features.contains(&Feature::PurchaseLedger));
    }
    assert!(compile(&FACT_JOURNEY.replace("ENTRY", "purchases.opened")).features.is_empty());
}

#[test]
fn lint_knows_the_values_of_purchases() {
    assert_eq!(problems(SECOND_ORDER_JOURNEY), "");
    for (condition, expected) in [
        ("purchases.total >= 500", "nothing provides `purchases.total`"),
        ("'purchases.spent(90d, 1) >= 500'", "it takes a period"),
        ("purchases.last_at > 500", "cannot be compared with a number"),
    ] {
        let found = problems(&SECOND_ORDER_JOURNEY.replace("purchases.spent >= 500", condition));
        assert!(found.contains(expected), "{condition}: {found}");
    }

    let known = CompileContext { without_purchases: true, ..CompileContext::default() };
    let warnings = Journey::compile(SECOND_ORDER_JOURNEY, &known).expect("a journey").warnings;
    assert!(matches!(&warnings[..], [only] if only.message.contains("counts no purchases")));
}

#[test]
fn a_test_file_says_which_signals_are_orders() {
    let tests = "
purchases: { on: shop.order, amount: signal.data.total, once_per: signal.data.id }
tests:
  - test: the second order starts it
    customer: { id: ann }
    steps:
      - { signal: shop.order, data: { id: 1, total: 100 } }
      - { signal: shop.order, data: { id: 1, total: 100 } }
      - { signal: shop.order, data: { id: 2, total: 100 }, expect: { receipt: started, stage: thanked } }
      - { signal: shop.order, data: { id: 3, total: 300 }, expect: { stage: vip } }
";
    let report = testfile::run(tests, &compile(SECOND_ORDER_JOURNEY)).expect("a valid file");
    assert!(report.passed(), "{report:?}");
}
