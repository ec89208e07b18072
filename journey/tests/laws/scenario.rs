//! Generates and shrinks scenarios: a journey with up to 40 operations on two customers.

use crate::journeys::{AllowedFeatures, CosmeticEdits, Journey, KINDS, START};
use crate::random::Random;

const POLICIES: [&str; 4] = [
    "{}",
    r#"{ quiet: [{ of: email, from: "18:00", to: "9:00" }] }"#,
    r#"{ quiet: [{ of: email, from: "21:00", to: "7:00" }], caps: [{ of: email, at_most: 3, within: 8h }] }"#,
    r#"{ quiet: [{ of: email, from: "23:00", to: "5:00" }], caps: [{ of: email, at_most: 2, within: 8h, postpone: true, max_delay: 1d }] }"#,
];

#[derive(Clone)]
pub struct Scenario {
    pub journey: Journey,
    /// The version that [`Operation::Migrate`] moves to.
    pub next: Option<(Journey, CosmeticEdits)>,
    pub policy: &'static str,
    pub steps: Vec<Step>,
}

#[derive(Clone)]
pub struct Step {
    /// Seconds from the start. Each step has a different offset within the hour, so that no step
    /// coincides with a timer that another step started.
    pub at: i64,
    /// The customer: `a` or `b`.
    pub who: &'static str,
    pub what: Operation,
}

#[derive(Clone, PartialEq)]
pub enum Operation {
    Signal(Row),
    Hold,
    Resume,
    Stop,
    /// Completes the open task at this index (oldest first) with an outcome, or fails it if the
    /// outcome is `None`.
    Task(usize, Option<&'static str>),
    /// Merges the other customer into this one.
    Merge,
    Migrate,
    /// Imports rows dated before the start. The flag says whether to wake live executions
    /// afterwards.
    History(Vec<Row>, bool),
}

#[derive(Clone, PartialEq)]
pub struct Row {
    pub kind: &'static str,
    pub data: String,
    pub attributes: String,
}

impl Row {
    pub fn plain(kind: &'static str) -> Row {
        Row { kind, data: "{}".to_owned(), attributes: "{}".to_owned() }
    }

    pub fn random(random: &mut Random) -> Row {
        let kind = if random.one_in(7) { START } else { random.pick(&KINDS) };
        let variable = random.pick(&["", "", r#", "v": 0"#, r#", "v": 1"#]);
        let plan = random.pick(&["pro", "pro", "free", "free", "gone"]);
        Row {
            kind,
            data: format!(r#"{{"n": {}{variable}}}"#, random.below(3)),
            attributes: if random.one_in(3) {
                format!(r#"{{"plan": "{plan}"}}"#)
            } else {
                "{}".to_owned()
            },
        }
    }
}

impl Scenario {
    /// Generates a scenario in which the `customers` enter the journey, followed by random signals,
    /// holds, resumes and task results.
    pub fn random(
        random: &mut Random,
        allowed: AllowedFeatures,
        customers: &[&'static str],
    ) -> Scenario {
        let mut scenario = Scenario {
            journey: Journey::random(random, allowed),
            next: None,
            policy: random.pick(&POLICIES),
            steps: Vec::new(),
        };
        for who in customers {
            scenario.push(random, who, Operation::Signal(Row::plain(START)));
        }
        for _ in 0..random.below(33) {
            let what = match random.below(14) {
                0 => Operation::Hold,
                1 | 2 => Operation::Resume,
                3..=5 if allowed.state => {
                    Operation::Task(random.below(2), random.pick(&[Some("yes"), Some("no"), None]))
                }
                _ => Operation::Signal(Row::random(random)),
            };
            let who = random.pick(customers);
            scenario.push(random, who, what);
        }
        scenario
    }

    pub fn push(&mut self, random: &mut Random, who: &'static str, what: Operation) {
        self.insert(random, self.steps.len(), who, what);
    }

    /// Adds a step at a random position from `earliest` on, and delays the later ones by whole
    /// hours.
    pub fn insert(
        &mut self,
        random: &mut Random,
        earliest: usize,
        who: &'static str,
        what: Operation,
    ) {
        let index = earliest + random.below(self.steps.len() - earliest + 1);
        let hours = random.pick(&[1, 1, 1, 2, 4, 13]);
        let hour = index.checked_sub(1).map_or(0, |last| self.steps[last].at / 3_600) + hours;
        for later in &mut self.steps[index..] {
            later.at += hours * 3_600;
        }
        let at = hour * 3_600 + 1 + 61 * self.steps.len() as i64;
        self.steps.insert(index, Step { at, who, what });
    }

    pub fn without(&self, is_dropped: impl Fn(&Step) -> bool) -> Scenario {
        let mut fewer = self.clone();
        fewer.steps.retain(|step| !is_dropped(step));
        fewer
    }

    /// The position of the first step with this operation.
    pub fn find(&self, what: &Operation) -> Option<usize> {
        self.steps.iter().position(|step| step.what == *what)
    }

    /// Removes steps and parts of the journey for as long as the scenario still fails.
    pub fn shrink(mut self, fails: impl Fn(&Scenario) -> bool) -> Scenario {
        while let Some(smaller) =
            self.shrink_candidates().into_iter().find(|smaller| fails(smaller))
        {
            self = smaller;
        }
        self
    }

    fn shrink_candidates(&self) -> Vec<Scenario> {
        let mut all: Vec<Scenario> =
            self.steps.iter().map(|step| self.without(|s| s.at == step.at)).collect();
        let mut edit = |change: &dyn Fn(&mut Journey)| {
            let mut smaller = self.clone();
            change(&mut smaller.journey);
            smaller.next.iter_mut().for_each(|(next, _)| change(next));
            all.push(smaller);
        };
        for (number, stage) in self.journey.stages.iter().enumerate() {
            for way in 0..stage.ways.len() {
                edit(&|journey| drop(journey.stages[number].ways.remove(way)));
            }
            if stage.repeat.is_some() {
                edit(&|journey| journey.stages[number].repeat = None);
            }
            if !stage.extras.is_empty() {
                edit(&|journey| journey.stages[number].extras.clear());
            }
        }
        all
    }
}
