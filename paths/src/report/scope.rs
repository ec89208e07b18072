//! What reports and filters both derive from a query: the goals, the measure, the present time and where paths end.

use super::statistics::{decimal, mean};
use super::types::Amounts;
use super::{ReportError, chosen, matching};
use crate::log::{Activity, Case, Log};
use crate::query::Query;

/// Larger numbers are not summed, so that sums cannot overflow.
const LARGEST: f64 = 1e20;

/// A query applied to a log.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub log: &'a Log,
    pub query: &'a Query,
    /// The time up to which events are known. Filters don't move it.
    pub as_of: i64,
}

impl<'a> Scope<'a> {
    /// `log` is the whole log, before any filter.
    pub fn new(log: &'a Log, query: &'a Query) -> Scope<'a> {
        let zone = query.zone();
        let as_of = match query.as_of {
            Some(time) => time.resolve(&zone),
            None => log.last_time().unwrap_or_default(),
        };
        Scope {
            log,
            query,
            as_of: as_of.min(query.during.resolve(&zone).end),
        }
    }

    /// The same query applied to a part of the log, if there is one.
    pub fn on(self, part: Option<&'a Log>) -> Scope<'a> {
        Scope {
            log: part.unwrap_or(self.log),
            ..self
        }
    }

    pub fn goals(self) -> Option<Goals> {
        let goals = &self.query.goals;
        (!goals.is_empty()).then(|| Goals(chosen(self.log, goals)))
    }

    pub fn measure(self) -> Result<Option<Measure>, ReportError> {
        let Some(name) = &self.query.measure else {
            return Ok(None);
        };
        let variable = self.log.variable(name).ok_or_else(|| {
            ReportError::Invalid(format!(
                "measure: there is no variable called {name:?}; define it in `variables`"
            ))
        })?;
        let millionths = |text: &str| Some((number(text)? * 1e6).round() as i128);
        Ok(Some(Measure {
            variable,
            amounts: self.log.values().map(millionths).collect(),
        }))
    }

    pub fn exits(self) -> Exits {
        let ends = self.query.ends.clone().unwrap_or_default();
        Exits {
            at: matching(self.log, &ends.at),
            after: ends.after_s.map(|seconds| (seconds * 1e6).round() as i64),
            as_of: self.as_of,
        }
    }
}

/// Which activities are goals.
pub(crate) struct Goals(Vec<bool>);

impl Goals {
    pub fn contains(&self, activity: Activity) -> bool {
        self.0[activity as usize]
    }

    /// The position of a case's first goal.
    pub fn first(&self, activities: &[Activity]) -> Option<usize> {
        activities.iter().position(|a| self.contains(*a))
    }
}

/// Decides when paths end.
pub(crate) struct Exits {
    at: Vec<bool>,
    after: Option<i64>,
    as_of: i64,
}

impl Exits {
    /// When a path ended, or `None` if it is still open.
    pub fn time(&self, case: &Case<'_>) -> Option<i64> {
        let last = case.times.len() - 1;
        if self.at[case.activities[last] as usize] {
            return Some(case.times[last]);
        }
        let end = case.last_seen.saturating_add(self.after?);
        (end < self.as_of).then_some(end)
    }
}

/// A variable's value as a number.
pub(crate) fn number(text: &str) -> Option<f64> {
    text.parse()
        .ok()
        .filter(|number: &f64| number.abs() < LARGEST)
}

/// The variable to sum. Amounts are whole millionths, so a sum does not depend on the order of the cases.
pub(crate) struct Measure {
    variable: usize,
    /// Indexed by the number of a value.
    amounts: Vec<Option<i128>>,
}

impl Measure {
    fn value(&self, case: &Case<'_>) -> usize {
        case.whose
            .values
            .get(self.variable)
            .map_or(0, |value| *value as usize)
    }

    pub fn amount(&self, case: &Case<'_>) -> Option<i128> {
        self.amounts[self.value(case)]
    }

    /// The amount at one of a case's events.
    pub fn amount_at(&self, case: &Case<'_>, event: usize) -> Option<i128> {
        self.amounts[case.value_at(event, self.variable) as usize]
    }

    /// Whether the case has a value that is not a number.
    pub fn is_text(&self, case: &Case<'_>) -> bool {
        self.value(case) != 0 && self.amount(case).is_none()
    }
}

/// A running total of amounts.
#[derive(Clone, Copy, Default)]
pub(super) struct Sum {
    /// The number of cases, and of the amounts that they added.
    n: u64,
    amounts: u64,
    sum: i128,
}

impl Sum {
    pub fn add(&mut self, amount: Option<i128>) {
        if let Some(amount) = amount {
            self.add_one_of_several(amount, true);
        }
    }

    /// Adds an amount of a case that may have others.
    pub fn add_one_of_several(&mut self, amount: i128, is_first: bool) {
        self.n += u64::from(is_first);
        self.amounts += 1;
        self.sum += amount;
    }

    pub fn amounts(self) -> Amounts {
        Amounts {
            n: self.n,
            sum: decimal(self.sum),
            mean: mean(self.sum, self.amounts),
        }
    }
}
