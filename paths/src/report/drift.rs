//! Detects recent changes by comparing the steps of the last few days with those of the preceding period.
//!
//! A step counts at the time it was completed, so customers who are still in progress do not appear to have stopped.

use super::chance;
use super::edges::Places;
use super::judged::{LEAST, Tests, Two, medians, shares};
use super::statistics::instant;
use crate::log::{Activity, Log};
use crate::query::Drift;
use serde_json::{Value, json};

const DAY: i64 = 86_400_000_000;

/// From one activity to another.
struct Step {
    from: Activity,
    to: Activity,
    times: Two,
    waits: [Vec<i64>; 2],
}

pub(super) fn report(log: &Log, asked: &Drift) -> Value {
    let mut last = i64::MIN;
    log.each(|case| last = last.max(case.times.last().copied().unwrap_or(i64::MIN)));
    let days = |days: u32| i64::from(days.max(1)).saturating_mul(DAY);
    let since = last.saturating_sub(days(asked.days));
    let before = since.saturating_sub(days(asked.before));
    let mut steps = steps(log, before, since);
    let mut tests = Tests::default();
    let mut following = Vec::new();
    for of_one in steps.chunk_by(|a, b| a.from == b.from) {
        let times: Vec<Two> = of_one.iter().map(|step| step.times).collect();
        let all = [0, 1].map(|side| times.iter().map(|times| times[side]).sum());
        let test = tests.add(all, || chance::of_counts(&times));
        following.extend(of_one.iter().map(|_| (test, all)));
    }
    let waiting: Vec<_> = steps.iter().map(|step| tests.times(&step.waits)).collect();
    let judged = tests.judged();
    let follows = steps.iter_mut().zip(following.into_iter().zip(waiting));
    let follows = follows.map(|(step, ((test, all), waiting))| {
        let medians = medians(&mut step.waits);
        json!({
            "from": log.name(step.from),
            "to": log.name(step.to),
            "times": step.times,
            "share": shares(step.times, all),
            "share_p": judged.probability(test),
            "share_differs": judged.share_differs(test, step.times, all),
            "median": medians,
            "wait_p": judged.probability(waiting),
            "wait_differs": judged.time_differs(waiting, &medians),
        })
    });
    let follows: Vec<Value> = follows.collect();
    let changed = |row: &&Value| row["share_differs"] == true || row["wait_differs"] == true;
    let is_empty = log.cases() == 0;
    let time = |time: i64| if is_empty { Value::Null } else { instant(time) };
    json!({
        "before": time(before),
        "since": time(since),
        "until": time(last),
        "changed": follows.iter().filter(changed).count(),
        "follows": follows,
        "least_steps": LEAST,
    })
}

/// The steps that were done after `before`, those after `since` on the second side.
fn steps(log: &Log, before: i64, since: i64) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut places = Places::new(log.names().len());
    log.each(|case| {
        for (two, times) in case.activities.windows(2).zip(case.times.windows(2)) {
            if times[1] <= before {
                continue;
            }
            let place = places.at(two[0], two[1]);
            if *place == Places::NONE {
                *place = steps.len() as u32;
                steps.push(Step {
                    from: two[0],
                    to: two[1],
                    times: [0; 2],
                    waits: [Vec::new(), Vec::new()],
                });
            }
            let (step, side) = (&mut steps[*place as usize], usize::from(times[1] > since));
            step.times[side] += 1;
            step.waits[side].push(times[1] - times[0]);
        }
    });
    steps.sort_unstable_by_key(|step| (step.from, step.to));
    for waits in steps.iter_mut().flat_map(|step| &mut step.waits) {
        waits.sort_unstable();
    }
    steps
}
