//! Properties that hold for a migration at any point in any run.

use super::migrating::{Run, journey};
use proptest::prelude::*;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::execution::Execution;

const JOURNEY_DEADLINE: &str = "deadline: { after: 40d, move: two }";
const TRANSITIONS: [&str; 6] = [
    "{ to: two, after: 9d, when: a.b.n > 3 }",
    "{ after: 2d, do: [{ log: nudge }] }",
    "{ to: two, absent: a.b.p, within: 12d }",
    "{ absent: a.b.q, after: a.b.p, within: 1d, do: [{ log: quiet }] }",
    "{ to: two, sequence: [a.b.p, a.b.q, a.b.p] }",
    "{ all: [a.b.changed, { on: a.b.changed, where: signal.data.n > 3 }, a.b.r], do: [{ log: all }] }",
];

/// The journey under test. With `is_shifted`, rules that never fire are inserted first, which
/// changes the index of every other rule.
fn version(is_shifted: bool) -> String {
    let inserted = |part: &'static str| if is_shifted { part } else { "" };
    let stage = format!(
        "stalled_after: 5d, repeat: [{}{{ every: 3d, at_most: 3, do: [{{ log: again }}] }}], \
         deadline: [{}{{ after: 4d, escalate: [{{ log: chase }}] }}], transitions: [{}{}]",
        inserted("{ every: 900d, do: [{ log: never }] }, "),
        inserted("{ after: 900d, escalate: [{ log: never }] }, "),
        inserted("{ to: two, after: 900d }, { to: two, sequence: [a.b.x, a.b.y] }, "),
        TRANSITIONS.join(", ")
    );
    journey(JOURNEY_DEADLINE, &stage)
}

fn steps() -> impl Strategy<Value = Vec<(u32, &'static str)>> {
    let inputs = vec![
        "a.b.p",
        "a.b.q",
        "a.b.r",
        "a.b.back",
        r#"a.b.changed {"n":1}"#,
        r#"a.b.changed {"n":5}"#,
        "hold",
        "resume",
    ];
    prop::collection::vec((1..90u32, prop::sample::select(inputs)), 1..25)
}

/// What the customer experiences: moves and actions, with their times.
fn moves_and_actions(run: &Run) -> Vec<String> {
    let experienced =
        run.decisions.iter().flat_map(|(_, events)| events).filter_map(|event| match &event.what {
            EventKind::Moved { to, .. } => Some(format!("{} {to}", event.at)),
            EventKind::Action(action) => {
                let body = String::from_utf8_lossy(&action.body);
                Some(format!("{} {body}", event.at))
            }
            _ => None,
        });
    // Timers that are due together may fire in another order.
    let mut all: Vec<String> = experienced.collect();
    all.sort();
    all
}

proptest! {
    #[test]
    fn migrating_to_a_version_with_inserted_rules_changes_nothing_for_the_customer(steps in steps(), every in 1..6usize, recompute: bool) {
        let mut stays = Run::start(&version(false), "");
        let mut moves = stays.clone();
        let mut minutes = 0;
        for (number, (hours, input)) in steps.into_iter().enumerate() {
            // The extra minute keeps timers that start at different steps from being due together.
            minutes += hours * 60 + 1;
            let when = format!("{minutes}m");
            stays.advance_to(&when).send(input);
            moves.advance_to(&when).send(input);
            if number % every == 0 {
                let is_shifted = moves.state.version % 2 == 1;
                moves.migrate(&version(is_shifted), if recompute { "recompute" } else { "" });
            }
        }
        stays.send("resume").advance_to("120d");
        moves.send("resume").advance_to("120d");
        prop_assert_eq!(moves_and_actions(&moves), moves_and_actions(&stays));

        let events = moves.decisions.iter().flat_map(|(_, events)| events);
        let replayed = Execution::replay(events);
        prop_assert_eq!(replayed.as_ref(), Some(&moves.state));
        for version in 1..=moves.state.version {
            let counts = moves.tally.total("w", "j", version);
            let here: u64 = counts.stages.values().map(|stage| stage.here).sum();
            let expected = u64::from(version == moves.state.version);
            prop_assert_eq!((counts.active(), here), (expected, expected));
        }
    }
}
