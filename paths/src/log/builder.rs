//! Builds a log from single events or from whole cases.

use super::cases::{Cases, ValueChange};
use super::names::{Activities, Values};
use super::{Activity, Case, CaseId, Event, Log, ReservedName};
use crate::trace::{self, Step};
use std::collections::HashMap;
use std::sync::Arc;

/// Collects events in any order, or whole cases.
#[derive(Default)]
pub struct LogBuilder {
    activities: Activities,
    variables: Vec<(String, usize)>,
    values: Arc<Values>,
    /// Cases that were added whole.
    cases: Cases,
    /// The index in `arriving` of each case whose events are added one at a time.
    indexes: HashMap<Box<str>, usize>,
    arriving: Vec<Arriving>,
}

/// A case whose events arrive in any order.
#[derive(Default)]
struct Arriving {
    bytes: Vec<u8>,
    last: i64,
    events: u32,
    /// Until the log is built, `rank` counts all events that had arrived.
    changes: Vec<ValueChange>,
}

impl LogBuilder {
    /// Returns a builder that keeps the start times of events, for the `interval` report.
    pub fn with_start() -> LogBuilder {
        let mut builder = LogBuilder::default();
        builder.cases.with_start = true;
        builder
    }

    /// Returns a builder for a subset of a log's cases, or for other events of the same cases.
    pub(crate) fn like(log: &Log) -> LogBuilder {
        LogBuilder {
            variables: log.variables.clone(),
            values: log.values.clone(),
            cases: Cases::like(&log.cases),
            ..LogBuilder::default()
        }
    }

    /// Names the variables that cases may have. Call it before adding cases.
    pub fn variables(&mut self, names: impl IntoIterator<Item = String>) {
        self.variables = names.into_iter().zip(0..).collect();
        self.cases.variables = self.variables.len();
    }

    /// Returns the number of a value, for [`CaseId::values`]. The empty text is number 0, which means unknown.
    pub fn value(&mut self, text: &str) -> u32 {
        let known = self.values.get(text);
        known.unwrap_or_else(|| Arc::make_mut(&mut self.values).add(text))
    }

    /// Records that an event set a variable of its case. Call it after adding the event, if the event counts at all.
    pub fn set(&mut self, case: &str, time: i64, variable: usize, text: &str) {
        let value = self.value(text);
        let case = self.case(case);
        case.changes.push(ValueChange {
            time,
            rank: case.events,
            variable: variable as u32,
            value,
        });
    }

    /// Adds an event.
    ///
    /// # Errors
    /// Its activity is called `__START__` or `__END__`.
    pub fn add(&mut self, event: &Event<'_>) -> Result<(), ReservedName> {
        let step = Step {
            activity: self.activity(event.activity)?,
            time: event.time,
            start: event.start.unwrap_or(event.time),
        };
        let with_start = self.cases.with_start;
        let case = self.case(event.case);
        trace::write(&mut case.bytes, step, case.last, with_start);
        case.last = event.time;
        case.events += 1;
        Ok(())
    }

    fn case(&mut self, name: &str) -> &mut Arriving {
        let at = self.indexes.get(name).copied().unwrap_or_else(|| {
            self.indexes.insert(name.into(), self.arriving.len());
            self.arriving.push(Arriving::default());
            self.arriving.len() - 1
        });
        &mut self.arriving[at]
    }

    /// Returns the number that an activity has in this builder.
    ///
    /// # Errors
    /// It is called `__START__` or `__END__`.
    pub fn activity(&mut self, name: &str) -> Result<Activity, ReservedName> {
        self.activities.number(name)
    }

    /// Lets queries refer to an activity by another name too.
    pub fn also(&mut self, activity: Activity, name: &str) {
        self.activities.alias(activity, name);
    }

    /// Sets the titles of signal types. Queries may use them, and path definitions show them. A title is ignored if two
    /// types have it, or if another type is shown under that name.
    pub fn titles<'a>(&mut self, titles: impl IntoIterator<Item = (&'a str, &'a str)>) {
        self.activities.add_titles(titles);
    }

    /// Shows the titles instead of the types, which queries may still use.
    pub fn show_titles(&mut self) {
        self.activities.show_aliases();
    }

    /// Adds a separate case, even if another has the same name. `path` numbers a customer's paths from 1. `activity`
    /// maps the trace's numbers to those of [`Self::activity`], and events that it doesn't map are omitted. The trace must
    /// have start times if and only if this log does.
    pub fn add_case(
        &mut self,
        whose: CaseId<'_>,
        path: u32,
        trace: &[u8],
        activity: impl Fn(Activity) -> Option<Activity>,
    ) {
        self.add_changing_case(whose, path, trace, activity, &[]);
    }

    /// Like [`Self::add_case`], with the changes that led to the case's values, in time order. They give each path the
    /// values that applied at its end, and each event those of its time.
    pub fn add_changing_case(
        &mut self,
        whose: CaseId<'_>,
        path: u32,
        trace: &[u8],
        activity: impl Fn(Activity) -> Option<Activity>,
        changes: &[ValueChange],
    ) {
        let steps = trace::steps_with(trace, self.cases.with_start).filter_map(|step| {
            let activity = activity(step.activity)?;
            Some(Step { activity, ..step })
        });
        self.cases.push(whose, path, steps, changes, None);
    }

    /// Adds a path whose customer was last seen at a time that may be after its last event.
    pub(crate) fn add_path(
        &mut self,
        whose: CaseId<'_>,
        path: u32,
        steps: impl Iterator<Item = Step>,
        changes: &[ValueChange],
        last_seen: i64,
    ) {
        self.cases
            .push(whose, path, steps, changes, Some(last_seen));
    }

    /// Returns the log, with its cases sorted by name.
    pub fn build(mut self) -> Log {
        self.finish_arriving();
        let cases = Arc::new(self.cases.sorted());
        Log::new(self.activities, self.variables, self.values, cases)
    }

    fn finish_arriving(&mut self) {
        let mut names: Vec<_> = std::mem::take(&mut self.indexes).into_iter().collect();
        names.sort_unstable();
        let mut steps: Vec<(u32, Step)> = Vec::new();
        let mut values = vec![0; self.cases.variables];
        for (name, at) in names {
            let Arriving {
                bytes, mut changes, ..
            } = std::mem::take(&mut self.arriving[at]);
            steps.clear();
            steps.extend((0..).zip(trace::steps_with(&bytes, self.cases.with_start)));
            steps.sort_by_key(|(_, step)| step.time);
            for change in &mut changes {
                let before = |arrived: u32| {
                    steps.partition_point(|(n, step)| (step.time, *n) < (change.time, arrived))
                };
                change.rank = (before(change.rank) - before(0)) as u32;
            }
            changes.sort_by_key(|change| change.time);
            // Drop the changes that repeat a value. This leaves the newest values in `values`.
            values.fill(0);
            changes.retain(|change| {
                std::mem::replace(&mut values[change.variable as usize], change.value)
                    != change.value
            });
            let whose = CaseId {
                identifier: "",
                name: &name,
                key: 0,
                version: 0,
                values: &values,
            };
            let steps = steps.iter().map(|(_, step)| *step);
            self.cases.push(whose, 1, steps, &changes, None);
        }
    }
}

impl Log {
    /// Returns a copy without the cases whose key `remove` accepts, and with those that `add` adds. This takes one pass
    /// over the log.
    pub fn updated(&self, remove: impl Fn(u64) -> bool, add: impl FnOnce(&mut LogBuilder)) -> Log {
        let mut builder = LogBuilder {
            activities: self.activities.clone(),
            ..LogBuilder::like(self)
        };
        add(&mut builder);
        builder.finish_arriving();
        let cases = Arc::new(builder.cases.merged(&self.cases, |key| !remove(key)));
        Log::new(builder.activities, builder.variables, builder.values, cases)
    }

    /// Returns a copy with only the events of the activities whose names `keep` accepts.
    pub fn with_only(&self, keep: impl Fn(&str) -> bool) -> Log {
        let kept: Vec<bool> = self.names.iter().map(|name| keep(name)).collect();
        self.select(|_| true, |activity, _| kept[activity as usize])
    }

    /// Returns a copy with the cases that `case` accepts, and those of their events whose activity and time `event`
    /// accepts. Cases without events and names without events are dropped.
    pub(crate) fn select(
        &self,
        mut case: impl FnMut(&Case<'_>) -> bool,
        event: impl Fn(Activity, i64) -> bool,
    ) -> Log {
        let mut cases = Cases::like(&self.cases);
        // Pages that are never written cost nothing, whereas growing would copy the columns repeatedly.
        cases.reserve(&[&self.cases]);
        let (mut kept, mut changes) = (Vec::new(), Vec::new());
        self.each_row(|one, row| {
            if !case(one) {
                return;
            }
            kept.clear();
            kept.extend(
                (0..one.times.len()).filter(|at| event(one.activities[*at], one.times[*at])),
            );
            changes.clear();
            match kept.len() == one.times.len() {
                true => changes.extend_from_slice(one.changes),
                false => changes.extend(one.changes.iter().map(|change| one.among(&kept, change))),
            }
            let steps = kept.iter().map(|at| row.step(*at));
            cases.push(row.whose, row.path, steps, &changes, Some(row.last_seen));
        });
        let (variables, values) = (self.variables.clone(), self.values.clone());
        Log::new(self.activities.clone(), variables, values, Arc::new(cases))
    }
}
