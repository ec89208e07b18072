//! Journeys without branches or timers, whose true order of signals leads through every stage.

use super::arrivals::{
    Case, EMAIL, ENTRY, Expected, HEADER, awaiting_stage, shuffle, shuffle_within_seconds,
};
use crate::random::Random;

pub fn generate(random: &mut Random) -> Case {
    let (journey, kinds, expected) = random_journey(random, false);
    Case { journey, arrivals: shuffle(random, kinds), expected }
}

/// Some stages wait for an action's result, and many signals share a second.
pub fn generate_with_ties(random: &mut Random) -> Case {
    let (journey, kinds, expected) = random_journey(random, true);
    Case { journey, arrivals: shuffle_within_seconds(random, kinds), expected }
}

/// A journey, the types of its signals in their true order, and its path.
fn random_journey(random: &mut Random, awaits_actions: bool) -> (String, Vec<String>, Expected) {
    let last = 1 + random.below(5);
    let mut journey = format!("{HEADER}stages:\n");
    let mut kinds = vec![ENTRY.to_owned()];

    for stage in 0..last {
        if awaits_actions && random.one_in(3) {
            journey += &awaiting_stage(stage);
            continue;
        }

        let [a, b, c] = ["a", "b", "c"].map(|name| format!("x.{name}{stage}.done"));
        let condition = format!("when: x.a{stage}.n == 1");
        let (trigger, signals) = match random.below(8) {
            0 => (format!("all: [{c}, {a}, {b}]"), vec![a, b, c]),
            1 => (format!("sequence: [{a}, {b}, {c}]"), vec![a, b, c]),
            2 => (condition, vec![a]),
            3 => (format!("on: {b}, {condition}"), vec![a, b]),
            4 => (format!("all: [{b}, {c}], {condition}"), vec![a, b, c]),
            5 => (format!("sequence: [{b}, {c}], {condition}"), vec![b, c, a]),
            _ => (format!("on: {a}"), vec![a]),
        };
        let next = stage + 1;
        journey += &format!(
            "- {{ stage: s{stage}, enter: [{EMAIL}], transitions: [{{ to: s{next}, {trigger} }}] }}\n"
        );
        kinds.extend(signals);
    }
    journey += &format!("- {{ stage: s{last}, end: converted }}\n");

    let expected = (0..=last).map(|stage| format!("s{stage}")).chain(["end".to_owned()]).collect();
    (journey, kinds, Expected::Path(expected))
}
