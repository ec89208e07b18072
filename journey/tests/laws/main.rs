//! Property tests for interactions between features. Each property, or *law*, is checked on random
//! journeys and operations.
//!
//! `SOJOURN_SEEDS=1..20001` runs other seeds. A failure is shrunk, and printed as a journey and a
//! test file.

mod audiences;
mod history;
mod journeys;
mod merges;
mod messages;
mod migrations;
mod names;
mod order;
mod print;
mod random;
mod results;
mod scenario;
mod skipping;
mod world;

use random::Random;
use scenario::Scenario;

/// `Ok(true)` if the property held, `Ok(false)` if the scenario did not meet its preconditions, or
/// an error that describes the violation.
type LawResult = Result<bool, String>;

#[expect(clippy::disallowed_methods, reason = "the environment only selects seeds")]
fn seeds() -> std::ops::Range<u64> {
    let range = std::env::var("SOJOURN_SEEDS").unwrap_or_else(|_| "1..201".to_owned());
    let ends = range.split_once("..");
    ends.and_then(|(from, to)| Some(from.parse::<u64>().ok()?..to.parse().ok()?))
        .expect("SOJOURN_SEEDS is a range such as 1..20001")
}

/// Checks a property on one generated scenario per seed.
fn check(generate: impl Fn(&mut Random) -> Scenario, law: impl Fn(&Scenario) -> LawResult) {
    let mut tried = 0;
    let mut applied = 0;
    for seed in seeds() {
        let scenario = generate(&mut Random(seed));
        let Ok(applies) = law(&scenario) else {
            let small = scenario.shrink(|smaller| law(smaller).is_err());
            let why = law(&small).expect_err("the shrunk scenario fails");
            let (journey, tests) = print::journey_and_test_file(&small);
            panic!("seed {seed}: {why}\n\n# j.yaml\n{journey}\n# j.test.yaml\n{tests}");
        };
        tried += 1;
        applied += u32::from(applies);
    }
    assert!(
        tried < 100 || applied * 10 >= tried,
        "only {applied} of {tried} scenarios met the law's conditions"
    );
}

/// Compares two lists of lines, and reports those that appear in only one.
fn compare_lines(expected: &[String], found: &[String]) -> Result<(), String> {
    if expected == found {
        return Ok(());
    }
    let only = |one: &[String], other: &[String]| -> Vec<String> {
        one.iter().filter(|line| !other.contains(line)).take(8).cloned().collect()
    };
    Err(format!("missing: {:#?}\nunexpected: {:#?}", only(expected, found), only(found, expected)))
}
