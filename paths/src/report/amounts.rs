//! Reads the amounts that sums add up. They are whole millionths, so a sum does not depend on the
//! order of the cases.

use super::counter::EventCounter;
use super::currencies::CurrencyFilter;
use super::items::ItemReader;
use super::merge::merge_fields;
use super::parts::with_summed_cases;
use super::scope::case_hash;
use super::statistics::{from_millionths, mean};
use super::totals::DistinctCounter;
use super::types::{AmountRule, Amounts};
use super::values::{EventPredicate, PropertyReader, activities_with_values, mask_of_names};
use super::{QueryScope, ReportError, activity_mask_or_all};
use crate::filter;
use crate::log::{Case, SHARED_SIGNAL_VARIABLE};
use crate::property::Property;
use crate::query::{CountingRules, Counts};
use sojourn_journey::data::reading;
use std::collections::{HashMap, HashSet};

/// Larger numbers are not summed, so that sums cannot overflow.
const MAX_AMOUNT: f64 = 1e20;

/// A property's value as a number.
fn parse_amount(text: &str) -> Option<f64> {
    reading::parse_finite_number(text).filter(|number| number.abs() < MAX_AMOUNT)
}

/// What a path or an event adds to a sum.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Amount {
    Number(i128),
    /// A number in another currency than the query's.
    Foreign(i128),
    /// The value is not a number.
    Text,
    Missing,
    /// The signal caused an earlier event too, which has added its amount.
    Repeated,
}

impl Amount {
    fn look_up(millionths: &[f64], value: u32) -> Amount {
        match millionths[value as usize] {
            _ if value == 0 => Amount::Missing,
            millionths if millionths.is_nan() => Amount::Text,
            millionths => Amount::Number(millionths as i128),
        }
    }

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
    /// Set for a property of items, with the `millionths` of its texts.
    of_items: Option<(ItemReader, Vec<f64>)>,
    is_variable: bool,
    /// The column of [`SHARED_SIGNAL_VARIABLE`], and for each such signal, the execution that adds
    /// its amount.
    shared: Option<(usize, HashMap<u32, u64>)>,
    /// For each activity, whether its events add only a value that they carry themselves, rather
    /// than an inherited one. When a variable is summed over executions, [`Measure::event_amounts`]
    /// decides this per execution instead.
    adds_own: Vec<bool>,
    /// Like `adds_own`, but indexed by the activities of the unfiltered log. Empty unless a
    /// variable is summed per event.
    adds_own_unfiltered: Vec<bool>,
    /// The paths that enter the query's `during` with a value that was counted before it, and the
    /// start of that range.
    already_counted_paths: HashSet<u64>,
    since: i64,
    currency: Option<CurrencyFilter>,
}

/// Whether a path's latest value is still available to be added to a sum.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LatestValueState {
    /// It is unknown, or belongs to one of the customer's earlier paths.
    Inherited,
    Uncounted,
    Counted,
}

impl Measure {
    /// Returns `None` if the query has no measure. Without `counting`, it values the conversions in
    /// an attribution.
    pub fn new(
        scope: QueryScope<'_>,
        counting: Option<CountingRules<'_>>,
    ) -> Result<Option<Measure>, ReportError> {
        let per_event = counting.is_none_or(|one| one.sums_events);
        let Some(property) = scope.query.measured_property() else {
            return Ok(None);
        };

        if property.is_item_property() && counting.is_none_or(|one| one.after.is_some()) {
            return Err(ReportError::Invalid(format!(
                "only whole events can be credited to a channel or an email; measure the order's total instead of {property}"
            )));
        }

        let column = scope.log.property_column(&property.key());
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
                let carriers =
                    scope.fold_speculatively(&format!("activities that carry {property}"), || {
                        activities_with_values(scope.whole, &[PropertyReader::Own(column)])
                            .remove(0)
                    });
                carries = mask_of_names(scope.whole, &carriers);
                adds_own = mask_of_names(scope.log, &carriers);
            }
            _ => {}
        }

        let millionths = |text: &str| parse_amount(text).map_or(f64::NAN, |n| (n * 1e6).round());
        let of_items = property.is_item_property().then(|| {
            let reader = ItemReader::new(scope.log, &property);
            let amounts = Vec::from_iter(reader.texts().map(millionths));
            (reader, amounts)
        });
        let shared = scope
            .log
            .property_column(SHARED_SIGNAL_VARIABLE)
            .zip(column)
            .filter(|_| per_event)
            .map(|columns| {
                with_summed_cases(scope, counting, |summed| {
                    Ok((columns.0, shared_signal_owners(summed, columns, counting)?))
                })
            });

        Ok(Some(Measure {
            column,
            is_variable: matches!(property, Property::Variable(_)),
            shared: shared.transpose()?,
            millionths: scope.log.values().map(millionths).collect(),
            of_items,
            adds_own,
            adds_own_unfiltered: carries,
            already_counted_paths: HashSet::new(),
            since: scope.query.during.to_micros_range(&scope.query.zone()).start,
            currency: CurrencyFilter::new(scope),
        }))
    }

    /// Finds the paths whose current value was already counted by one of these activities before
    /// the query's `during`, so that the same amount does not count in two periods.
    pub fn skip_already_counted(&mut self, scope: QueryScope<'_>, activities: &[String]) {
        let visible = filter::visible_activities(scope.whole, scope.query);
        let counted: Vec<bool> = activity_mask_or_all(scope.whole, activities)
            .into_iter()
            .zip(&visible)
            .map(|(named, visible)| named && *visible)
            .collect();
        let Some(column) =
            self.column.filter(|_| !self.adds_own_unfiltered.is_empty() && self.since > i64::MIN)
        else {
            return;
        };

        scope.whole.for_each_case(|case| {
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
                        || !self.adds_own_unfiltered[activity]
                        || case.value(at, column).uninherited_value() != 0)
            };
            let set = (0..=first).rfind(|at| case.value(*at, column).is_newly_set());
            if set.is_some_and(|set| (set..first).any(takes)) {
                self.already_counted_paths.insert(case_hash(case));
            }
        });
    }

    fn amount(&self, case: &Case<'_>, event: usize, value: u32) -> Amount {
        self.in_currency(case, event, Amount::look_up(&self.millionths, value))
    }

    fn in_currency(&self, case: &Case<'_>, event: usize, amount: Amount) -> Amount {
        match &self.currency {
            Some(currency) if event < case.times.len() => currency.apply(case, event, amount),
            _ => amount,
        }
    }

    /// Whether each item adds an amount, rather than each event.
    pub fn is_per_item(&self) -> bool {
        self.of_items.is_some()
    }

    /// The amount of one of an event's items.
    pub fn item_amount(&self, case: &Case<'_>, event: usize, item: usize) -> Amount {
        self.of_items.as_ref().map_or(Amount::Missing, |(reader, millionths)| {
            let amount = Amount::look_up(millionths, reader.read(case, event, item));
            self.in_currency(case, event, amount)
        })
    }

    /// A path's newest value.
    pub fn path_amount(&self, case: &Case<'_>) -> Amount {
        let value = self.column.and_then(|column| case.id.values.get(column));
        let last_event = case.times.len().saturating_sub(1);
        self.amount(case, last_event, value.copied().unwrap_or_default())
    }

    /// The amount of each event of the `counted` activities, with its position. No amount is given
    /// twice, and other conditions on events have no influence, so the parts of a sum add up to the
    /// whole.
    pub fn event_amounts(
        &self,
        case: &Case<'_>,
        counted: &[bool],
    ) -> impl Iterator<Item = (usize, Amount)> {
        let mut latest = LatestValueState::Inherited;
        let is_spent = !self.already_counted_paths.is_empty()
            && case.times[0] >= self.since
            && self.already_counted_paths.contains(&case_hash(case));

        let mut carrying: Vec<u32> = Vec::new();
        let decides = self.column.filter(|_| self.is_variable && case.is_execution());
        if let Some(column) = decides {
            let own =
                (0..case.times.len()).filter(|at| case.value(*at, column).uninherited_value() != 0);
            carrying.extend(own.map(|at| case.activities[at]));
            carrying.sort_unstable();
        }

        case.activities.iter().enumerate().filter_map(move |(event, activity)| {
            let value = self.column.map(|column| case.value(event, column)).unwrap_or_default();
            if event == 0 && is_spent {
                latest = LatestValueState::Counted;
            } else if value.is_newly_set() {
                latest = LatestValueState::Uncounted;
            }
            if !counted[*activity as usize] {
                return None;
            }

            let adds_own = match decides {
                Some(_) => carrying.binary_search(activity).is_ok(),
                None => self.adds_own[*activity as usize],
            };
            if let Some((column, owners)) = &self.shared
                && value.uninherited_value() != 0
                && owners
                    .get(&case.value(event, *column).uninherited_value())
                    .is_some_and(|owner| *owner != case_hash(case))
            {
                latest = LatestValueState::Counted;
            }

            let amount = match (adds_own, latest) {
                (true, _) if value.uninherited_value() == 0 => Amount::Missing,
                (true, LatestValueState::Counted) => Amount::Repeated,
                (true, _) | (false, LatestValueState::Uncounted) => {
                    latest = LatestValueState::Counted;
                    self.amount(case, event, value.latest())
                }
                (false, _) => Amount::Missing,
            };
            Some((event, amount))
        })
    }
}

/// Chooses the execution that adds the amount of each signal that moved several: the first in which
/// a counted event has that amount.
fn shared_signal_owners(
    scope: QueryScope<'_>,
    (signals, amounts): (usize, usize),
    counting: Option<CountingRules<'_>>,
) -> Result<HashMap<u32, u64>, ReportError> {
    let mut owners = HashMap::new();
    let mut claim = |case: &Case<'_>, at: usize| {
        let signal = case.value(at, signals).uninherited_value();
        if signal != 0 && case.value(at, amounts).uninherited_value() != 0 {
            owners.entry(signal).or_insert_with(|| case_hash(case));
        }
    };
    if let Some(counting) = counting {
        let counter = EventCounter::without_amounts(scope, counting)?;
        scope.for_each_case(|case| {
            counter.counted_events(case).for_each(|one| claim(case, one.event))
        });
    } else if let Some(goals) = scope.goals() {
        let selected = EventPredicate::All(EventPredicate::for_query(scope, Counts::Events));
        scope.for_each_case(|case| {
            (0..case.times.len())
                .filter(|at| goals.is_reached_at(case, *at) && selected.holds(case, *at))
                .for_each(|at| claim(case, at));
        });
    }
    Ok(owners)
}

/// Records where the amounts of events came from, and which were left out.
#[derive(Clone, Copy, Default)]
pub(super) struct AmountAudit {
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
merge_fields!(AmountAudit { own, missing, carried, empty, texts, repeated });

impl AmountAudit {
    pub fn add(&mut self, measure: &Measure, case: &Case<'_>, event: usize, amount: Amount) {
        let is_missing = amount == Amount::Missing;
        let has_own =
            measure.column.is_some_and(|column| case.value(event, column).uninherited_value() != 0);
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
    /// The cases that added an amount.
    cases: DistinctCounter,
    amounts: u64,
    sum: i128,
}
merge_fields!(Sum { cases, amounts, sum });

impl Sum {
    /// Adds an amount. Cases must be numbered from 1, and each case's amounts must be added
    /// consecutively.
    pub fn add(&mut self, amount: i128, case: u32) {
        self.cases.add(case);
        self.amounts += 1;
        self.sum += amount;
    }

    pub fn amounts(self) -> Amounts {
        Amounts {
            n: self.cases.count(),
            sum: from_millionths(self.sum),
            mean: mean(self.sum, self.amounts),
        }
    }
}
