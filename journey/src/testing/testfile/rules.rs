//! Chooses the rules under which a test runs. Up to 0.5.0, a message without an address caused an
//! incident, and tests had to expect it. Such tests keep those rules, and get a warning.

use super::TestRun;
use super::form::{Step, Test};
use crate::feature::{Feature, NEWEST_LEVEL};
use crate::problem::Problem;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rules {
    Current,
    /// Those of the last feature level at which a missing address is an incident.
    Former,
}

/// How a test fares under one set of rules.
#[derive(Default)]
struct Rehearsal {
    /// Whether each step passed, up to the first that could not run.
    passed: Vec<bool>,
    /// The index of the first step that skipped a message for lack of an address.
    first_skip: Option<usize>,
}

impl Rules {
    /// The former rules if the test now fails, and its first skipped message is an incident that it
    /// expects under them. `begin` sets up a new run of the test.
    pub fn of_test<'c>(test: &Test, begin: impl Fn() -> Result<TestRun<'c>, Problem>) -> Rules {
        if !test.steps.iter().any(|step| expects_incident(&step.value)) {
            return Rules::Current;
        }

        let rehearse =
            |rules: Rules| begin().map(|running| rules.rehearse(test, running)).unwrap_or_default();
        let current = rehearse(Rules::Current);
        let passes = current.passed.len() == test.steps.len() && !current.passed.contains(&false);
        let is_outdated = !passes
            && current.first_skip.is_some_and(|index| {
                expects_incident(&test.steps[index].value)
                    && rehearse(Rules::Former).passed.get(index) == Some(&true)
            });
        if is_outdated { Rules::Former } else { Rules::Current }
    }

    pub fn level(self) -> u32 {
        match self {
            Rules::Current => NEWEST_LEVEL,
            Rules::Former => Feature::UnaddressedMessages.min_level() - 1,
        }
    }

    pub fn warning(self) -> Option<&'static str> {
        let warning = "this test ran at feature level 11, because it expects an incident for a \
            missing address; such a message is now skipped, so remove `incident` and any `retry`, \
            or mark the message `required`";
        (self == Rules::Former).then_some(warning)
    }

    fn rehearse(self, test: &Test, mut running: TestRun<'_>) -> Rehearsal {
        // No cluster at this level could run the journey.
        if !running.compiled.features.iter().all(|feature| feature.is_available_at(self.level())) {
            return Rehearsal::default();
        }
        running.simulation.set_level(self.level());

        let mut rehearsal = Rehearsal::default();
        for (index, step) in test.steps.iter().enumerate() {
            let Ok(unmet) = running.unmet_expectations(&step.value) else { break };
            if running.simulation.must_stop() {
                break;
            }

            rehearsal.passed.push(unmet.is_empty());
            if running.observations.borrow().has_skipped_unaddressed {
                rehearsal.first_skip.get_or_insert(index);
            }
        }
        rehearsal
    }
}

fn expects_incident(step: &Step) -> bool {
    step.expect.as_ref().is_some_and(|expect| expect.incident.is_some())
}
