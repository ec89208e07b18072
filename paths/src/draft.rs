//! Generates a starter journey from the most frequent paths, and tests it on the customers who took
//! them.

use crate::log::{Activity, Case, Log};
use crate::report::{self, types};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The longest name of a stage.
const NAME: usize = 32;
/// The extra first stage, which is added if the paths start with different activities.
const BEGUN: &str = "begun";
/// The end stage for customers who time out at an activity where some of the paths end.
const STOPPED: &str = "stopped";
/// The maximum number of customers that [`Draft::prove`] replays, sampled evenly.
const TRIED: usize = 5_000;

/// Selects the paths that a draft follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Along {
    /// This many of the most frequent paths.
    Top(usize),
    /// These sequences of activities. Any that no customer took is ignored.
    These(Vec<Vec<String>>),
}

/// A journey generated from observed paths.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    /// The journey's YAML.
    pub text: String,
    /// The number of paths that the journey follows.
    pub paths: usize,
    /// The number of customers who took those paths.
    pub customers: u64,
    /// The number of customers in the whole log.
    pub of: u64,
    /// The stage of each activity.
    stages: BTreeMap<String, String>,
    followed: BTreeSet<Vec<Activity>>,
    /// Whether the journey starts with the extra stage [`BEGUN`].
    begun: bool,
}

/// The result of replaying customers through a draft.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Proof {
    /// The number of customers replayed.
    pub customers: u64,
    /// How many visited exactly the stages that correspond to their path.
    pub same: u64,
    /// How many timed out and ended in the `stopped` stage.
    pub stopped: u64,
}

/// An observed transition from one activity to another.
type Edge<'a> = (&'a str, &'a str);

/// The paths that a journey is made of.
#[derive(Default)]
struct Chosen<'a> {
    /// The activities, in order of first appearance.
    activities: Vec<&'a str>,
    /// How often each transition was taken.
    edges: BTreeMap<Edge<'a>, u64>,
    starts: Vec<&'a str>,
    ends: BTreeSet<&'a str>,
}

impl<'a> Chosen<'a> {
    fn add(&mut self, log: &'a Log, path: &[Activity], customers: u64) {
        let steps: Vec<&str> = path.iter().map(|activity| log.name(*activity)).collect();
        for step in &steps {
            if !self.activities.contains(step) {
                self.activities.push(step);
            }
        }
        for two in steps.windows(2) {
            *self.edges.entry((two[0], two[1])).or_default() += customers;
        }
        if let Some(first) = steps.first()
            && let Some(last) = steps.last()
        {
            if !self.starts.contains(first) {
                self.starts.push(first);
            }
            self.ends.insert(last);
        }
    }

    /// The transitions from an activity, most frequent first.
    fn ways(&self, from: &str) -> Vec<(&'a str, u64)> {
        let mut ways: Vec<(&str, u64)> = self
            .edges
            .iter()
            .filter(|((a, _), _)| *a == from)
            .map(|((_, to), times)| (*to, *times))
            .collect();
        ways.sort_by_key(|(_, times)| std::cmp::Reverse(*times));
        ways
    }
}

impl Draft {
    /// Generates a journey called `name`, in which ending at one of the `goals` is a conversion.
    /// Returns `None` if no customer took the selected paths.
    pub fn new(log: &Log, name: &str, along: &Along, goals: &[String]) -> Option<Draft> {
        let mut chosen = Chosen::default();
        let mut followed = BTreeSet::new();
        let mut customers = 0;
        for (path, count) in report::paths(log) {
            let wanted = match along {
                Along::Top(most) => followed.len() < *most,
                Along::These(these) => these.iter().any(|one| {
                    let numbers = one.iter().map(|name| log.number(name));
                    numbers.eq(path.iter().copied().map(Some))
                }),
            };
            if wanted {
                chosen.add(log, &path, count);
                customers += count;
                followed.insert(path);
            }
        }
        if followed.is_empty() {
            return None;
        }

        let names = names(&chosen.activities);
        let all = log.cases() as u64;
        let mut text = format!(
            "# Drafted from {} paths, which {customers} of {all} customers took ({} %).\n# The number after each \
             transition says how often it was taken.\njourney: {name}\n",
            followed.len(),
            (100 * customers + all / 2) / all.max(1),
        );

        let dfg = report::dfg(log);
        let called = |goal| log.number(goal).map_or(goal, |number| log.name(number));
        let goals: Vec<&str> = goals.iter().map(|goal| called(goal)).collect();
        write(&mut text, &chosen, &names, &dfg, &goals);

        Some(Draft {
            text,
            paths: followed.len(),
            customers,
            of: all,
            begun: chosen.starts.len() > 1,
            stages: names
                .into_iter()
                .map(|(activity, stage)| (activity.to_owned(), stage))
                .collect(),
            followed,
        })
    }

    /// Replays a sample of the customers who took the draft's paths. `walk` runs the journey on one
    /// customer's signal types and times, and returns the stages visited.
    pub fn prove(&self, log: &Log, walk: impl Fn(&[(&str, i64)]) -> Vec<String>) -> Proof {
        let every = (self.customers as usize).div_ceil(TRIED).max(1);
        let mut proof = Proof::default();
        let mut number = 0;
        log.each(|case| {
            if !self.followed.contains(case.activities) {
                return;
            }
            number += 1;
            if (number - 1) % every != 0 {
                return;
            }
            let signals: Vec<(&str, i64)> = case
                .activities
                .iter()
                .map(|activity| log.name(*activity))
                .zip(case.times.iter().copied())
                .collect();
            let went = walk(&signals);
            proof.customers += 1;
            proof.same += u64::from(went == self.expected(log, case));
            proof.stopped += u64::from(went.last().is_some_and(|last| last == STOPPED));
        });
        proof
    }

    fn expected(&self, log: &Log, case: &Case<'_>) -> Vec<String> {
        let begun = self.begun.then(|| BEGUN.to_owned());
        let stages = case
            .activities
            .iter()
            .map(|a| log.name(*a))
            .filter_map(|name| self.stages.get(name).cloned());
        begun.into_iter().chain(stages).collect()
    }
}

fn write(
    text: &mut String,
    chosen: &Chosen<'_>,
    names: &BTreeMap<&str, String>,
    dfg: &[types::Edge],
    goals: &[&str],
) {
    line(text, &format!("entry:\n  - on: [{}]", chosen.starts.join(", ")));
    let several = chosen.starts.len() > 1;
    if several {
        line(text, "variables:\n  first: { type: text, from: signal.type }");
    }

    line(text, "stages:");
    if several {
        line(text, &format!("  - stage: {BEGUN}\n    transitions:"));
        for first in &chosen.starts {
            let to = &names[first];
            line(text, &format!("      - {{ to: {to}, when: vars.first == \"{first}\" }}"));
        }
    }

    let mut stops = false;
    for activity in &chosen.activities {
        let stage = &names[activity];
        let ways = chosen.ways(activity);
        if ways.is_empty() {
            let end = match goals {
                [] => "done",
                goals if goals.iter().any(|goal| goal == activity) => "converted",
                _ => "lost",
            };
            line(text, &format!("  - {{ stage: {stage}, end: {end} }}"));
            continue;
        }

        line(text, &format!("  - stage: {stage}"));
        let wait = longest(dfg, activity, &ways);
        if let Some(wait) = &wait {
            line(text, &format!("    stalled_after: {wait} # 95 % have moved on by then"));
        }

        line(text, "    transitions:");
        for (to, times) in ways {
            let way = format!("      - {{ to: {}, on: {to} }} # {times}", names[to]);
            line(text, &way);
        }
        if let Some(wait) = wait.filter(|_| chosen.ends.contains(activity)) {
            stops = true;
            line(text, &format!("      - {{ to: {STOPPED}, after: {wait} }}"));
        }
    }

    if stops {
        line(text, &format!("  - {{ stage: {STOPPED}, end: {STOPPED} }}"));
    }
}

fn line(text: &mut String, line: &str) {
    let _ = writeln!(text, "{line}"); // writing to a String does not fail
}

/// The longest 95th-percentile wait among these transitions, rounded up to whole days, hours,
/// minutes or seconds.
fn longest(dfg: &[types::Edge], from: &str, ways: &[(&str, u64)]) -> Option<String> {
    let seconds = dfg
        .iter()
        .filter(|edge| edge.from == from && ways.iter().any(|way| way.0 == edge.to))
        .filter_map(|edge| edge.timings.p95)
        .fold(0.0, f64::max);
    let units = [(86_400.0, "d"), (3_600.0, "h"), (60.0, "m"), (1.0, "s")];
    let (each, unit) = units.into_iter().find(|(each, _)| seconds >= *each)?;
    // Round an exact value up too, so that a signal at exactly the percentile arrives before the
    // timeout.
    Some(format!("{}{unit}", (seconds / each).floor() + 1.0))
}

/// Derives a unique, valid stage name for each activity from the part of its name after the last
/// dot.
fn names<'a>(activities: &[&'a str]) -> BTreeMap<&'a str, String> {
    let mut taken = BTreeSet::from([BEGUN.to_owned(), STOPPED.to_owned()]);
    let mut names = BTreeMap::new();
    for activity in activities {
        let last = activity.rsplit('.').next().unwrap_or(activity);
        let underscored = last.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let plain = underscored.trim_matches('_');
        let begin = if plain.starts_with(|c: char| c.is_ascii_lowercase()) {
            plain.to_owned()
        } else {
            format!("s_{plain}")
        };
        let numbered = |number: usize| match number {
            1 => begin.chars().take(NAME).collect(),
            _ => {
                let ending = format!("_{number}");
                let begin: String = begin.chars().take(NAME - ending.len()).collect();
                begin + &ending
            }
        };
        let name =
            (1..).map(numbered).find(|name: &String| !taken.contains(name)).unwrap_or_default();
        taken.insert(name.clone());
        names.insert(*activity, name);
    }
    names
}
