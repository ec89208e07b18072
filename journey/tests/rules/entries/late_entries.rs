//! A signal that arrives late does not restart a finished journey. The clock starts at 08:00 UTC.

use crate::helper::{World, at, signal};

pub const CART: &str = r#"
journey: cart
entry: [{ on: cart.updated }]
stages:
  - stage: shopping
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: saved, text: t, only_in_stage: true } }]
    transitions: [{ to: paid, on: order.placed }, { to: lost, after: 7d }]
  - { stage: paid, end: converted }
  - { stage: lost, end: lost }
"#;

/// A run that started at 08:00 and got these inputs at 10:00.
fn world_after(journey: &str, steps: &[&str]) -> World {
    let mut world = World::new(&[journey]);
    world.step("0s", "cart.updated");
    for step in steps {
        world.step("2h", step);
    }
    world
}

#[test]
fn an_entry_signal_is_refused_only_if_it_predates_the_end_of_the_last_run() {
    let both = CART.replace("on: cart.updated", "on: [cart.updated, order.placed]");
    let concurrent = format!("{CART}reentry: {{ mode: concurrent }}");
    for (journey, ending, age, expected) in [
        (CART, &["order.placed"][..], "2h", "arrived late"),
        (CART, &["hold", "order.placed", "resume"], "2h", "arrived late"),
        (CART, &["order.placed"], "1h", "started"),
        (CART, &["order.placed at=-90m"], "2h", "started"),
        // A signal at exactly midnight counts as having only a date, so it may have occurred after
        // the order.
        (CART, &["order.placed"], "11h", "started"),
        (CART, &["stop"], "2h", "started"),
        (&both, &["order.placed"], "2h", "started"),
        (&concurrent, &["order.placed"], "2h", "started"),
    ] {
        let (receipt, _) =
            world_after(journey, ending).step("3h", &format!("cart.updated at=-{age}"));
        assert!(receipt.contains(expected), "{ending:?}, {age}: {receipt}");
    }
}

#[test]
fn a_late_entry_is_accepted_after_an_ending_without_an_event_time() {
    let mut world = world_after(CART, &["wait"]);
    let mut order = signal("order.placed", "order", at("2h"));
    order.time = None;
    world.simulation.signal(&order);
    assert!(world.step("3h", "cart.updated at=-2h").0.contains("started"));
}

#[test]
fn an_entry_older_than_an_imported_ending_is_refused() {
    let mut world = world_after(CART, &["wait"]);
    let mut order = signal("order.placed", "order", at("90m"));
    order.history = true;
    world.simulation.signal(&order);
    let (receipt, _) = world.step("3h", "cart.updated at=-2h");
    assert!(receipt.contains("arrived late"), "{receipt}");
}
