//! Reads the amounts that sums add up. They are whole millionths, so a sum does not depend on the
//! order of the cases.

use super::counter::Counter;
use super::parts::with_summed;
use super::scope::identity;
use super::statistics::{decimal, mean};
use super::types::{AmountRule, Amounts};
use super::values::{Reader, Test, carriers};
use super::{ReportError, Scope, matching_or_all};
use crate::filter;
use crate::log::{Case, SHARED_SIGNAL};
use crate::property::Property;
use crate::query::{Counting, Counts};
use sojourn_journey::data::reading;
use std::collections::{HashMap, HashSet};

/// Larger numbers are not summed, so that sums cannot overflow.
const LARGEST: f64 = 1e20;

/// A property's value as a number.
fn number(text: &str) -> Option<f64> {
    reading::decimal(text).filter(|number| number.abs() < LARGEST)
}

/// What a path or an event adds to a sum.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Amount {
    Number(i128),
    /// The value is not a number.
    Text,
    Missing,
    /// The signal caused an earlier event too, which has added its amount.
    Repeated,
}

impl Amount {
    pub fn number(self) -> Option<i128> {
        match self {
            Amount::Number(number) => Some(number),
            _ => None,
        }
    }
}

/// The property to sum.
pub(crate) struct Measure {
    /// `None` if the log lacks the property.
    column: Option<usize>,
    /// Indexed by the number of a value, with NaN for text.
    millionths: Vec<f64>,
    is_variable: bool,
    /// The column of [`SHARED_SIGNAL`], and for each such signal, the execution that adds its
    /// amount.
    shared: Option<(usize, HashMap<u32, u64>)>,
    /// For each activity, whether its events add only a value that they carry themselves, rather
    /// than an inherited one. When a variable is summed over executions, [`Measure::of_events`]
    /// decides this per execution instead.
    adds_own: Vec<bool>,
    /// Like `adds_own`, but indexed by the activities of the unfiltered log. Empty unless a
    /// variable is summed per event.
    carriers: Vec<bool>,
    /// The paths that enter the query's `during` with a value that was counted before it, and the
    /// start of that range.
    spent: HashSet<u64>,
    since: i64,
}

/// Whether a path's latest value is still available to be added to a sum.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Latest {
    /// It is unknown, or belongs to one of the customer's earlier paths.
    Inherited,
    Uncounted,
    Counted,
}

impl Measure {
    /// Returns `None` if the query has no measure. Without `counting`, it values the conversions in
    /// an attribution.
    pub fn new(
        scope: Scope<'_>,
        counting: Option<Counting<'_>>,
    ) -> Result<Option<Measure>, ReportError> {
        let per_event = counting.is_none_or(|one| one.sums_events);
        let Some(property) = scope.query.measured() else {
            return Ok(None);
        };

        let column = scope.log.variable(&property.key());
        let mut adds_own = vec![true; scope.log.names().len()];
        let mut carries = Vec::new();
        match (&property, column) {
            (Property::Variable(name), None) => {
                return Err(ReportError::Invalid(format!(
                    "measure: there is no variable called {name:?}; define it in `variables`"
                )));
            }
            // Use the unfiltered log to find which activities carry amounts. Otherwise, in a period
            // in which no order has an amount, orders would inherit earlier amounts and count them
            // again.
            (Property::Variable(_), Some(column)) if per_event => {
                carries = carriers(scope.whole, &[Reader::Own(column)]).remove(0);
                for (own, name) in adds_own.iter_mut().zip(scope.log.names()) {
                    let activity = scope.whole.number(name);
                    *own = activity.is_some_and(|activity| carries[activity as usize]);
                }
            }
            _ => {}
        }

        let millionths = |text: &str| number(text).map_or(f64::NAN, |n| (n * 1e6).round());
        let shared =
            scope.log.variable(SHARED_SIGNAL).zip(column).filter(|_| per_event).map(|columns| {
                with_summed(scope, counting, |summed| {
                    Ok((columns.0, owners(summed, columns, counting)?))
                })
            });

        Ok(Some(Measure {
            column,
            is_variable: matches!(property, Property::Variable(_)),
            shared: shared.transpose()?,
            millionths: scope.log.values().map(millionths).collect(),
            adds_own,
            carriers: carries,
            spent: HashSet::new(),
            since: scope.query.during.resolve(&scope.query.zone()).start,
        }))
    }

    /// Finds the paths whose current value was already counted by one of these activities before
    /// the query's `during`, so that the same amount does not count in two periods.
    pub fn skip_spent(&mut self, scope: Scope<'_>, activities: &[String]) {
        let visible = filter::visible(scope.whole, scope.query);
        let counted: Vec<bool> = matching_or_all(scope.whole, activities)
            .into_iter()
            .zip(&visible)
            .map(|(named, visible)| named && *visible)
            .collect();
        let Some(column) =
            self.column.filter(|_| !self.carriers.is_empty() && self.since > i64::MIN)
        else {
            return;
        };

        scope.whole.each(|case| {
            let is_shown = |at: &usize| {
                case.times[*at] >= self.since && visible[case.activities[*at] as usize]
            };
            let Some(first) = (0..case.times.len()).find(is_shown) else {
                return;
            };

            let takes = |at: usize| {
                let activity = case.activities[at] as usize;
                counted[activity]
                    && (case.is_execution()
                        || !self.carriers[activity]
                        || case.value(at, column).own() != 0)
            };
            let set = (0..=first).rfind(|at| case.value(*at, column).is_new());
            if set.is_some_and(|set| (set..first).any(takes)) {
                self.spent.insert(identity(case));
            }
        });
    }

    fn amount(&self, value: u32) -> Amount {
        match self.millionths[value as usize] {
            _ if value == 0 => Amount::Missing,
            millionths if millionths.is_nan() => Amount::Text,
            millionths => Amount::Number(millionths as i128),
        }
    }

    /// A path's newest value.
    pub fn of_path(&self, case: &Case<'_>) -> Amount {
        let value = self.column.and_then(|column| case.id.values.get(column));
        self.amount(value.copied().unwrap_or_default())
    }

    /// The amount of each event of the `counted` activities, with its position. No amount is given
    /// twice, and other conditions on events have no influence, so the parts of a sum add up to the
    /// whole.
    pub fn of_events(
        &self,
        case: &Case<'_>,
        counted: &[bool],
    ) -> impl Iterator<Item = (usize, Amount)> {
        let mut latest = Latest::Inherited;
        let is_spent = !self.spent.is_empty()
            && case.times[0] >= self.since
            && self.spent.contains(&identity(case));

        let mut carrying: Vec<u32> = Vec::new();
        let decides = self.column.filter(|_| self.is_variable && case.is_execution());
        if let Some(column) = decides {
            let own = (0..case.times.len()).filter(|at| case.value(*at, column).own() != 0);
            carrying.extend(own.map(|at| case.activities[at]));
            carrying.sort_unstable();
        }

        case.activities.iter().enumerate().filter_map(move |(event, activity)| {
            let value = self.column.map(|column| case.value(event, column)).unwrap_or_default();
            if event == 0 && is_spent {
                latest = Latest::Counted;
            } else if value.is_new() {
                latest = Latest::Uncounted;
            }
            if !counted[*activity as usize] {
                return None;
            }

            let adds_own = match decides {
                Some(_) => carrying.binary_search(activity).is_ok(),
                None => self.adds_own[*activity as usize],
            };
            if let Some((column, owners)) = &self.shared
                && value.own() != 0
                && owners
                    .get(&case.value(event, *column).own())
                    .is_some_and(|owner| *owner != identity(case))
            {
                latest = Latest::Counted;
            }

            let amount = match (adds_own, latest) {
                (true, _) if value.own() == 0 => Amount::Missing,
                (true, Latest::Counted) => Amount::Repeated,
                (true, _) | (false, Latest::Uncounted) => {
                    latest = Latest::Counted;
                    self.amount(value.latest())
                }
                (false, _) => Amount::Missing,
            };
            Some((event, amount))
        })
    }
}

/// Chooses the execution that adds the amount of each signal that moved several: the first in which
/// a counted event has that amount.
fn owners(
    scope: Scope<'_>,
    (signals, amounts): (usize, usize),
    counting: Option<Counting<'_>>,
) -> Result<HashMap<u32, u64>, ReportError> {
    let mut owners = HashMap::new();
    let mut claim = |case: &Case<'_>, at: usize| {
        let signal = case.value(at, signals).own();
        if signal != 0 && case.value(at, amounts).own() != 0 {
            owners.entry(signal).or_insert_with(|| identity(case));
        }
    };
    if let Some(counting) = counting {
        let counter = Counter::without_amounts(scope, counting)?;
        scope.each(|case| counter.events(case).for_each(|one| claim(case, one.event)));
    } else if let Some(goals) = scope.goals() {
        let selected = Test::All(Test::of_query(scope, Counts::Events));
        scope.each(|case| {
            (0..case.times.len())
                .filter(|at| goals.is_at(case, *at) && selected.holds(case, *at))
                .for_each(|at| claim(case, at));
        });
    }
    Ok(owners)
}

/// Records where the amounts of events came from, and which were left out.
#[derive(Clone, Copy, Default)]
pub(super) struct Audit {
    /// The events of activities that carry the value, and those among them that lack it.
    pub own: u64,
    pub missing: u64,
    /// The events of other activities that took their path's value, and those that had none to
    /// take.
    pub carried: u64,
    pub empty: u64,
    pub texts: u64,
    pub repeated: u64,
}

impl Audit {
    pub fn add(&mut self, measure: &Measure, case: &Case<'_>, event: usize, amount: Amount) {
        let is_missing = amount == Amount::Missing;
        let has_own = measure.column.is_some_and(|column| case.value(event, column).own() != 0);
        if measure.adds_own[case.activities[event] as usize] && (has_own || is_missing) {
            self.own += 1;
            self.missing += u64::from(is_missing);
        } else {
            self.carried += u64::from(!is_missing);
            self.empty += u64::from(is_missing);
        }
        self.texts += u64::from(amount == Amount::Text);
        self.repeated += u64::from(amount == Amount::Repeated);
    }

    /// Whether any event had a value.
    pub fn has_values(self) -> bool {
        self.own > self.missing || self.carried > 0
    }

    pub fn plus(self, other: Audit) -> Audit {
        Audit {
            own: self.own + other.own,
            missing: self.missing + other.missing,
            carried: self.carried + other.carried,
            empty: self.empty + other.empty,
            texts: self.texts + other.texts,
            repeated: self.repeated + other.repeated,
        }
    }

    pub fn rule(self) -> AmountRule {
        match (self.own, self.carried) {
            (0, 0) if self.empty > 0 => AmountRule::Carried,
            (_, 0) => AmountRule::Own,
            (0, _) => AmountRule::Carried,
            _ => AmountRule::Mixed,
        }
    }
}

/// A running total of amounts.
#[derive(Clone, Copy, Default)]
pub(super) struct Sum {
    /// The number of cases that added an amount, and the last of them.
    cases: u32,
    last_case: u32,
    amounts: u64,
    sum: i128,
}

impl Sum {
    /// Adds an amount. Cases must be numbered from 1, and each case's amounts must be added
    /// consecutively.
    pub fn add(&mut self, amount: i128, case: u32) {
        self.cases += u32::from(std::mem::replace(&mut self.last_case, case) != case);
        self.amounts += 1;
        self.sum += amount;
    }

    pub fn amounts(self) -> Amounts {
        Amounts { n: self.cases.into(), sum: decimal(self.sum), mean: mean(self.sum, self.amounts) }
    }
}
