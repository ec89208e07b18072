//! Tests which pending messages are withdrawn when an execution ends.

use crate::helper::{World, compile};
use sojourn_journey::customers::contact::message::{SendStatus, action_at, send_status};
use sojourn_journey::customers::plan::JourneyState;

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: a.start }]
exit: [{ on: a.exit }]
deadline: { after: 5d, escalate: [{ email: { to: "{{ customer.id }}", subject: s, text: t } }] }
stages:
  - stage: open
    enter: [{ email: { to: "{{ customer.id }}", subject: s, text: t } }]
    repeat:
      - every: 1d
        do:
          - email: { to: "{{ customer.id }}", subject: s, text: t }
          - email: { to: "{{ customer.id }}", subject: s, text: t, only_in_stage: false }
    leave: [{ email: { to: "{{ customer.id }}", subject: s, text: t } }]
    transitions: [{ to: bought, on: a.paid }, { to: cold, after: 3d }]
  - { stage: cold, transitions: [{ to: bought, on: a.paid }] }
  - { stage: bought, end: converted }
"#;

#[test]
fn ending_an_execution_withdraws_pending_messages_except_those_it_causes() {
    let compiled = compile(CART_JOURNEY);
    let open = &compiled.stages[0];
    let repeated = &open.repeats[0].actions;
    let messages = [&open.enter[0], &repeated[0], &repeated[1], &open.leave[0]];

    for (when, what, withdrawn) in [
        ("2d", "wait", [false, false, false, false]),
        ("2d", "a.paid", [false, true, false, false]),
        ("4d", "wait", [false, false, false, false]),
        ("4d", "a.paid", [false, true, false, false]),
        ("2d", "a.exit", [true, true, true, false]),
        ("2d", "stop", [true, true, true, true]),
        ("6d", "wait", [true, true, true, true]),
    ] {
        let mut world = World::new(&[CART_JOURNEY]);
        world.step("0s", "a.start");
        world.step(when, what);

        let is_withdrawn = |place: &str| {
            let action = action_at(&compiled, place).expect("an action");
            matches!(
                send_status(&compiled, action, world.execution(), JourneyState::Active),
                SendStatus::Withdrawn(_)
            )
        };
        assert_eq!(messages.map(|action| is_withdrawn(&action.place)), withdrawn, "{when} {what}");
        if when == "6d" {
            assert!(!is_withdrawn(&compiled.deadlines[0].escalate[0].place));
        }
    }
}
