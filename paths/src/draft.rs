//! Generates a starter journey from the most frequent paths, and tests it on the customers who took
//! them.

use crate::log::{Activity, Case, Log};
use crate::report::{self, types};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The longest name of a stage.
const MAX_STAGE_NAME_BYTES: usize = 32;
/// The extra first stage, which is added if the paths start with different activities.
const START_STAGE: &str = "begun";
/// The end stage for customers who time out at an activity where some of the paths end.
const TIMEOUT_STAGE: &str = "stopped";
/// The maximum number of customers that [`Draft::replay_sample`] replays, sampled evenly.
const MAX_REPLAYED_CUSTOMERS: usize = 5_000;

/// Selects the paths that a draft follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PathSelection {
    /// This many of the most frequent paths.
    Top(usize),
    /// These sequences of activities. Any that no customer took is ignored.
    Listed(Vec<Vec<String>>),
}

/// The order in which a drafted journey takes its signals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignalOrder {
    /// By event time, like the paths themselves. The journey gets `reorder_within`.
    EventTime,
    /// As they arrive, for a cluster whose feature level does not allow that key.
    Arrival,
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
    pub all_customers: u64,
    /// The stage of each activity.
    stages: BTreeMap<String, String>,
    followed: BTreeSet<Vec<Activity>>,
    /// Whether the journey starts with the extra stage [`START_STAGE`].
    has_start_stage: bool,
}

/// The result of replaying customers through a draft.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplayResult {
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
struct SelectedPaths<'a> {
    /// The activities, in order of first appearance.
    activities: Vec<&'a str>,
    /// How often each transition was taken.
    edges: BTreeMap<Edge<'a>, u64>,
    starts: Vec<&'a str>,
    ends: BTreeSet<&'a str>,
}

impl<'a> SelectedPaths<'a> {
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
    fn transitions_from(&self, from: &str) -> Vec<(&'a str, u64)> {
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
    pub fn new(
        log: &Log,
        name: &str,
        along: &PathSelection,
        goals: &[String],
        order: SignalOrder,
    ) -> Option<Draft> {
        let mut chosen = SelectedPaths::default();
        let mut followed = BTreeSet::new();
        let mut customers = 0;
        for (path, count) in report::paths_by_frequency(log) {
            let wanted = match along {
                PathSelection::Top(most) => followed.len() < *most,
                PathSelection::Listed(these) => these.iter().any(|one| {
                    let numbers = one.iter().map(|name| log.find_activity(name));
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

        let names = stage_names(&chosen.activities);
        let all = log.case_count() as u64;
        let mut text = format!(
            "# Drafted from {} paths, which {customers} of {all} customers took ({} %).\n# The number after each \
             transition says how often it was taken.\njourney: {name}\n",
            followed.len(),
            (100 * customers + all / 2) / all.max(1),
        );
        if order == SignalOrder::EventTime {
            push_line(&mut text, "reorder_within: 3d");
        }

        let dfg = report::directly_follows_graph(log);
        let called = |goal| log.find_activity(goal).map_or(goal, |number| log.name(number));
        let goals: Vec<&str> = goals.iter().map(|goal| called(goal)).collect();
        write_journey(&mut text, &chosen, &names, &dfg, &goals);

        Some(Draft {
            text,
            paths: followed.len(),
            customers,
            all_customers: all,
            has_start_stage: chosen.starts.len() > 1,
            stages: names
                .into_iter()
                .map(|(activity, stage)| (activity.to_owned(), stage))
                .collect(),
            followed,
        })
    }

    /// Replays a sample of the customers who took the draft's paths. `walk` runs the journey on one
    /// customer's signal types and times, and returns the stages visited.
    pub fn replay_sample(
        &self,
        log: &Log,
        walk: impl Fn(&[(&str, i64)]) -> Vec<String>,
    ) -> ReplayResult {
        let every = (self.customers as usize).div_ceil(MAX_REPLAYED_CUSTOMERS).max(1);
        let mut proof = ReplayResult::default();
        let mut number = 0;
        log.for_each_case(|case| {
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
            proof.same += u64::from(went == self.expected_stages(log, case));
            proof.stopped += u64::from(went.last().is_some_and(|last| last == TIMEOUT_STAGE));
        });
        proof
    }

    fn expected_stages(&self, log: &Log, case: &Case<'_>) -> Vec<String> {
        let begun = self.has_start_stage.then(|| START_STAGE.to_owned());
        let stages = case
            .activities
            .iter()
            .map(|a| log.name(*a))
            .filter_map(|name| self.stages.get(name).cloned());
        begun.into_iter().chain(stages).collect()
    }
}

fn write_journey(
    text: &mut String,
    chosen: &SelectedPaths<'_>,
    names: &BTreeMap<&str, String>,
    dfg: &[types::Edge],
    goals: &[&str],
) {
    push_line(text, &format!("entry:\n  - on: [{}]", chosen.starts.join(", ")));
    let several = chosen.starts.len() > 1;
    if several {
        push_line(text, "variables:\n  first: { type: text, from: signal.type }");
    }

    push_line(text, "stages:");
    if several {
        push_line(text, &format!("  - stage: {START_STAGE}\n    transitions:"));
        for first in &chosen.starts {
            let to = &names[first];
            push_line(text, &format!("      - {{ to: {to}, when: vars.first == \"{first}\" }}"));
        }
    }

    let mut stops = false;
    for activity in &chosen.activities {
        let stage = &names[activity];
        let ways = chosen.transitions_from(activity);
        if ways.is_empty() {
            let end = match goals {
                [] => "done",
                goals if goals.iter().any(|goal| goal == activity) => "converted",
                _ => "lost",
            };
            push_line(text, &format!("  - {{ stage: {stage}, end: {end} }}"));
            continue;
        }

        push_line(text, &format!("  - stage: {stage}"));
        let wait = longest_p95_wait(dfg, activity, &ways);
        if let Some(wait) = &wait {
            push_line(text, &format!("    stalled_after: {wait} # 95 % have moved on by then"));
        }

        push_line(text, "    transitions:");
        for (to, times) in ways {
            let way = format!("      - {{ to: {}, on: {to} }} # {times}", names[to]);
            push_line(text, &way);
        }
        if let Some(wait) = wait.filter(|_| chosen.ends.contains(activity)) {
            stops = true;
            push_line(text, &format!("      - {{ to: {TIMEOUT_STAGE}, after: {wait} }}"));
        }
    }

    if stops {
        push_line(text, &format!("  - {{ stage: {TIMEOUT_STAGE}, end: {TIMEOUT_STAGE} }}"));
    }
}

fn push_line(text: &mut String, line: &str) {
    let _ = writeln!(text, "{line}"); // writing to a String does not fail
}

/// The longest 95th-percentile wait among these transitions, rounded up to whole days, hours,
/// minutes or seconds.
fn longest_p95_wait(dfg: &[types::Edge], from: &str, ways: &[(&str, u64)]) -> Option<String> {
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
fn stage_names<'a>(activities: &[&'a str]) -> BTreeMap<&'a str, String> {
    let mut taken = BTreeSet::from([START_STAGE.to_owned(), TIMEOUT_STAGE.to_owned()]);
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
            1 => begin.chars().take(MAX_STAGE_NAME_BYTES).collect(),
            _ => {
                let ending = format!("_{number}");
                let begin: String =
                    begin.chars().take(MAX_STAGE_NAME_BYTES - ending.len()).collect();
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
