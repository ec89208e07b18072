//! Funnels: how far cases get through a sequence of steps, in total, by group and over time.

mod histogram;
mod walk;

use super::axis::{Axis, Layout, Tally};
use super::pivot::MAX_COLUMNS;
use super::statistics::{seconds, share, timings};
use super::types::{self, AxisEntry, FunnelGroup, FunnelStep};
use super::values::Reader;
use super::{ReportError, Scope};
use crate::query::{self, By, Funnel, FunnelMode};
pub(crate) use walk::Walker;

/// For each step, the cases that got no further, and those among them that still have time.
#[derive(Clone)]
struct Counts {
    stopped: Vec<u64>,
    in_progress: Option<Vec<u64>>,
}

impl Counts {
    fn new(steps: usize, with_progress: bool) -> Counts {
        Counts {
            stopped: vec![0; steps],
            in_progress: with_progress.then(|| vec![0; steps]),
        }
    }

    fn add(&mut self, outcome: &Outcome) {
        self.stopped[outcome.step] += 1;
        if let Some(in_progress) = &mut self.in_progress {
            in_progress[outcome.step] += u64::from(outcome.in_progress);
        }
    }

    fn reached(&self) -> Vec<u64> {
        let mut reached = self.stopped.clone();
        for step in (1..reached.len()).rev() {
            reached[step - 1] += reached[step];
        }
        reached
    }

    /// Combines the counts with the entry of their group or period.
    fn describe(&self, entry: &AxisEntry) -> FunnelGroup {
        let reached = self.reached();
        let ends = reached.last().zip(reached.first());
        FunnelGroup {
            entry: entry.clone(),
            conversion: ends.and_then(|(last, first)| share(*last, *first)),
            reached,
            in_progress: self.in_progress.clone(),
            periods: None,
        }
    }
}

/// How far a case that entered the funnel got.
struct Outcome {
    step: usize,
    in_progress: bool,
    /// Its codes on the axes `by` and `over`.
    codes: [i64; 2],
}

pub(super) fn report(scope: Scope<'_>, asked: &Funnel) -> Result<Vec<types::Funnel>, ReportError> {
    let modes = match asked.mode {
        Some(mode) => vec![mode],
        None if asked.has_window() => {
            vec![FunnelMode::Loose, FunnelMode::Window, FunnelMode::Strict]
        }
        None => vec![FunnelMode::Loose, FunnelMode::Strict],
    };
    modes
        .into_iter()
        .map(|mode| in_mode(scope, asked, mode))
        .collect()
}

/// Whether the report has `in_progress`. The basic form keeps exactly the fields that programs already compare.
pub(super) fn shows_progress(scope: Scope<'_>, asked: &Funnel) -> bool {
    let is_split = asked.by.is_some() || asked.over.is_some();
    scope.query.as_of.is_some()
        || scope.query.ends.is_some()
        || asked.mode.is_some()
        || is_split
        || !asked.step_windows_s.is_empty()
}

/// For each step, the cases that stopped there but are still within the window.
pub(super) fn in_progress(scope: Scope<'_>, asked: &Funnel) -> Result<Vec<u64>, ReportError> {
    let mut walker = Walker::new(scope, asked, FunnelMode::Window)?;
    let mut counts = vec![0; asked.steps.len()];
    scope.each(|case| {
        let depth = walker.walk(case).len();
        if walker.is_in_progress(case) {
            counts[depth - 1] += 1;
        }
    });
    Ok(counts)
}

/// The cases that got their group only after the first step. Such a group lacks the cases that dropped off before.
pub(super) fn grouped_late(scope: Scope<'_>, asked: &Funnel) -> Result<u64, ReportError> {
    let zone = scope.query.zone();
    let axis = asked
        .by
        .as_ref()
        .map(|by| Axis::new(scope.log, by, &zone, query::Counts::Events));
    let Some(axis @ Axis::Property(Reader::Own(_) | Reader::Latest(_))) = axis else {
        return Ok(0);
    };
    let mode = asked.mode.unwrap_or(FunnelMode::Loose);
    let (mut walker, mut count) = (Walker::new(scope, asked, mode)?, 0);
    scope.each(|case| {
        let places = walker.walk(case);
        let starts_unknown = places.first().is_some_and(|at| axis.code(case, *at) == 0);
        count += u64::from(starts_unknown && axis.code_of_steps(case, places, asked.split_at) != 0);
    });
    Ok(count)
}

fn in_mode(
    scope: Scope<'_>,
    asked: &Funnel,
    mode: FunnelMode,
) -> Result<types::Funnel, ReportError> {
    let mut walker = Walker::new(scope, asked, mode)?;
    let zone = scope.query.zone();
    let axes = [asked.by.clone(), asked.over.map(By::Time)];
    let axes = axes.map(|by| by.map(|by| Axis::new(scope.log, &by, &zone, query::Counts::Events)));
    let is_split = axes.iter().any(Option::is_some);
    let with_progress = match mode {
        FunnelMode::Window => shows_progress(scope, asked),
        FunnelMode::Loose | FunnelMode::Strict => scope.query.ends.is_some(),
    };
    let empty = Counts::new(asked.steps.len(), with_progress);
    let mut total = empty.clone();
    let (mut outcomes, mut durations) = (Vec::new(), Vec::new());
    // For each step, the times since the previous step and since the first.
    let mut waits = vec![[Vec::new(), Vec::new()]; asked.steps.len()];
    scope.each(|case| {
        let places = walker.walk(case);
        let Some(&first) = places.first() else {
            return;
        };
        for (two, [from_prev, from_first]) in places.windows(2).zip(&mut waits[1..]) {
            from_prev.push(case.times[two[1]] - case.times[two[0]]);
            from_first.push(case.times[two[1]] - case.times[first]);
        }
        let step = places.len() - 1;
        if asked.histogram.is_some() && places.len() == asked.steps.len() {
            durations.push(case.times[places[step]] - case.times[first]);
        }
        let code = |axis: &Axis| axis.code_of_steps(case, places, asked.split_at);
        let codes = axes.each_ref().map(|axis| axis.as_ref().map_or(0, code));
        let outcome = Outcome {
            step,
            in_progress: with_progress && walker.is_in_progress(case),
            codes,
        };
        total.add(&outcome);
        if is_split {
            outcomes.push(outcome);
        }
    });
    let mut found = types::Funnel {
        mode,
        window_s: walker.window().map(|window| seconds(window.into())),
        cases: scope.cases(),
        steps: rows(asked, &total, waits),
        groups: None,
        periods: None,
        time_to_convert: match &asked.histogram {
            Some(bins) => histogram::report(bins, &mut durations)?,
            None => None,
        },
    };
    let layouts = [0, 1].map(|side| {
        let mut tally = Tally::new(axes[side].as_ref()?);
        for (outcome, number) in outcomes.iter().zip(1..) {
            tally.add(outcome.codes[side], number);
        }
        Some(tally.layout(scope, MAX_COLUMNS))
    });
    split(&mut found, &outcomes, &layouts, &empty);
    Ok(found)
}

fn rows(asked: &Funnel, counts: &Counts, waits: Vec<[Vec<i64>; 2]>) -> Vec<FunnelStep> {
    let reached = counts.reached();
    let rows = waits.into_iter().enumerate().map(|(at, waits)| {
        let [from_prev, from_first] = waits.map(|mut waits| (at > 0).then(|| timings(&mut waits)));
        let has_next = at + 1 < reached.len();
        let in_progress = counts.in_progress.as_ref();
        FunnelStep {
            step: asked.steps[at].names().to_vec(),
            reached: reached[at],
            rate_from_first: share(reached[at], reached[0]),
            rate_from_prev: at
                .checked_sub(1)
                .and_then(|before| share(reached[at], reached[before])),
            dropped: has_next.then_some(counts.stopped[at]),
            in_progress: in_progress.map(|counts| has_next.then_some(counts[at])),
            from_prev,
            from_first,
        }
    });
    rows.collect()
}

/// Adds `groups` and `periods`. With both, each group has its own periods too.
fn split(
    found: &mut types::Funnel,
    outcomes: &[Outcome],
    [groups, periods]: &[Option<Layout>; 2],
    empty: &Counts,
) {
    let size = |layout: &Option<Layout>| layout.as_ref().map_or(0, |layout| layout.entries.len());
    let mut by_group = vec![empty.clone(); size(groups)];
    let mut by_period = vec![empty.clone(); size(periods)];
    let mut by_both = vec![by_period.clone(); size(groups)];
    for outcome in outcomes {
        let group = groups.as_ref().map(|layout| layout.place(outcome.codes[0]));
        let period = periods
            .as_ref()
            .map(|layout| layout.place(outcome.codes[1]));
        if let Some(group) = group {
            by_group[group].add(outcome);
        }
        if let Some(period) = period {
            by_period[period].add(outcome);
        }
        if let Some((group, period)) = group.zip(period) {
            by_both[group][period].add(outcome);
        }
    }
    let describe = |layout: &Layout, counts: &[Counts]| -> Vec<FunnelGroup> {
        let entries = layout.entries.iter().zip(counts);
        entries
            .map(|(entry, counts)| counts.describe(entry))
            .collect()
    };
    if let Some(groups) = groups {
        let mut rows = describe(groups, &by_group);
        if let Some(periods) = periods {
            for (row, counts) in rows.iter_mut().zip(&by_both) {
                row.periods = Some(describe(periods, counts));
            }
        }
        found.groups = Some(rows);
    }
    if let Some(periods) = periods {
        found.periods = Some(describe(periods, &by_period));
    }
}
