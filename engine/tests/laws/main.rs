//! Property tests ("laws") of the real engine, with seeded random scripts and a virtual clock.
//!
//! `SOJOURN_SEEDS=1..2001` runs other seeds. A failing script is shrunk and printed.

mod broadcasts;
mod contact_policy;
mod engine;
mod growth;
mod late_splits;
mod order;
mod partial;
mod past;
mod periods;
mod results;
mod script;
mod simulator;
mod surroundings;
mod table_bounds;

// The generators are shared with the property tests of the `journey` crate, which use more of them.
#[allow(dead_code)]
#[path = "../../../journey/tests/laws"]
mod generators {
    pub mod journeys;
    pub mod random;
    pub mod scenario;
    pub mod audiences {
        pub mod oracle;
        pub mod steps;
    }
    pub mod order {
        pub mod arrivals;
        pub mod linear;
        pub mod model;
        pub mod ties;
        pub mod totals;
    }
}

use generators::{journeys, random};
use random::Random;
use script::Step;

fn seeds() -> std::ops::Range<u64> {
    let range = std::env::var("SOJOURN_SEEDS").unwrap_or_else(|_| "1..31".to_owned());
    let ends = range.split_once("..");
    ends.and_then(|(from, to)| Some(from.parse::<u64>().ok()?..to.parse().ok()?))
        .expect("SOJOURN_SEEDS is a range such as 1..2001")
}

/// Checks a property on one generated script per seed, and shrinks a script that fails.
fn check(
    generate: impl Fn(&mut Random) -> Vec<Step>,
    mut law: impl FnMut(&[Step]) -> Result<(), String>,
) {
    for seed in seeds() {
        let mut steps = generate(&mut Random(seed));
        let Err(mut why) = law(&steps) else { continue };
        for index in (0..steps.len()).rev() {
            let removed = steps.remove(index);
            match law(&steps) {
                Ok(()) => steps.insert(index, removed),
                Err(still) => why = still,
            }
        }
        let lines: Vec<String> = steps.iter().map(Step::to_string).collect();
        panic!("seed {seed}: {why}\n\n{}", lines.join("\n"));
    }
}
