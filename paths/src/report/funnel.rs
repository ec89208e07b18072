//! Funnels: how far cases get through a sequence of steps.

use super::chosen;
use super::statistics::{seconds, share, statistics};
use crate::log::{Activity, Case, Log};
use crate::query::Funnel;
use serde_json::{Value, json};

/// For each step whether an activity matches it.
type Steps = Vec<Vec<bool>>;

/// What became of all cases in one mode.
struct Reached {
    /// For each step the time since the step before it and since the first, of the cases that got there.
    from_prev: Vec<Vec<i64>>,
    from_first: Vec<Vec<i64>>,
    /// How many cases got there.
    cases: Vec<u64>,
}

pub(super) fn report(log: &Log, asked: &Funnel) -> Value {
    let steps: Steps = asked.steps.iter().map(|step| chosen(log, step)).collect();
    let window = asked.window_s.map(|seconds| (seconds * 1e6) as i64);
    let mut modes = vec![(
        "loose",
        None,
        reached(log, &steps, |case| furthest(case, &steps, None)),
    )];
    if let Some(window) = window {
        let found = reached(log, &steps, |case| furthest(case, &steps, Some(window)));
        modes.push(("window", Some(window), found));
    }
    modes.push((
        "strict",
        None,
        reached(log, &steps, |case| neighbours(case, &steps)),
    ));
    let rows = modes.into_iter().map(|(mode, window, found)| {
        json!({
            "mode": mode,
            "window_s": window.map(|w| seconds(w.into())),
            "cases": log.cases(),
            "steps": rows(asked, found),
        })
    });
    rows.collect()
}

/// How many steps a case gets through: with a window of time if there is one, and unless they have to be neighbours.
pub(crate) fn depth(
    log: &Log,
    asked: &Funnel,
    strict: bool,
) -> impl Fn(&Case<'_>) -> usize + use<> {
    let steps: Steps = asked.steps.iter().map(|step| chosen(log, step)).collect();
    let window = asked.window_s.map(|seconds| (seconds * 1e6) as i64);
    move |case| match strict {
        true => neighbours(case, &steps).len(),
        false => furthest(case, &steps, window).len(),
    }
}

fn rows(asked: &Funnel, mut found: Reached) -> Vec<Value> {
    let mut rows = Vec::new();
    for (at, step) in asked.steps.iter().enumerate() {
        let cases = found.cases[at];
        let next = found.cases.get(at + 1);
        let later = |durations: &mut Vec<i64>| match at {
            0 => Value::Null,
            _ => Value::Object(statistics(durations)),
        };
        rows.push(json!({
            "step": step,
            "reached": cases,
            "rate_from_first": share(cases, found.cases[0]),
            "rate_from_prev": if at == 0 { Value::Null } else { share(cases, found.cases[at - 1]) },
            "dropped": next.map(|next| cases - next),
            "from_prev": later(&mut found.from_prev[at]),
            "from_first": later(&mut found.from_first[at]),
        }));
    }
    rows
}

/// `matches`: the places of the events that match, as far as a case got.
fn reached(log: &Log, steps: &Steps, matches: impl Fn(&Case<'_>) -> Vec<usize>) -> Reached {
    let mut found = Reached {
        from_prev: vec![Vec::new(); steps.len()],
        from_first: vec![Vec::new(); steps.len()],
        cases: vec![0; steps.len()],
    };
    log.each(|case| {
        let places = matches(case);
        for (step, place) in places.iter().enumerate() {
            found.cases[step] += 1;
            if step > 0 {
                let time = |place: usize| case.times[place];
                found.from_prev[step].push(time(*place) - time(places[step - 1]));
                found.from_first[step].push(time(*place) - time(places[0]));
            }
        }
    });
    found
}

/// From the first match of the first step the earliest later match of each next one. With a window the same from every match of
/// the first step, to its end: the deepest, of equals the earliest.
fn furthest(case: &Case<'_>, steps: &Steps, window: Option<i64>) -> Vec<usize> {
    let matches = |step: usize, at: usize| steps[step][case.activities[at] as usize];
    let length = case.activities.len();
    let mut best = Vec::new();
    if steps.is_empty() {
        return best;
    }
    // where each step matched last: a later begin matches there or behind, so nothing is looked at twice
    let mut places: Vec<usize> = vec![0; steps.len()];
    for first in (0..length).filter(|at| matches(0, *at)) {
        places[0] = first;
        let mut depth = 1;
        let end = window.map(|window| case.times[first].saturating_add(window));
        while depth < steps.len() {
            let behind = places[depth - 1] + 1;
            let found = (behind.max(places[depth])..length).find(|at| matches(depth, *at));
            let Some(found) = found else {
                places[depth] = length;
                break;
            };
            places[depth] = found;
            if end.is_some_and(|end| case.times[found] > end) {
                break;
            }
            depth += 1;
        }
        if depth > best.len() {
            best = places[..depth].to_vec();
        }
        if window.is_none() || best.len() == steps.len() {
            break;
        }
    }
    best
}

/// Steps that match neighbouring events: the deepest, of equals the earliest.
fn neighbours(case: &Case<'_>, steps: &Steps) -> Vec<usize> {
    let depth = |from: &[Activity]| {
        let pairs = from.iter().zip(steps);
        pairs.take_while(|(a, step)| step[**a as usize]).count()
    };
    let mut best = (0, 0);
    for at in 0..case.activities.len() {
        let depth = depth(&case.activities[at..]);
        if depth > best.1 {
            best = (at, depth);
        }
    }
    (best.0..best.0 + best.1).collect()
}
