//! Narrows a log to the events and cases that a report covers. Reports that only count read the log
//! in place, and the others share one copy.

use super::scope::identity;
use super::values::{Reader, Test};
use super::{ReportError, Scope};
use crate::filter::{self, Condition, Filter};
use crate::log::{Case, Log};
use crate::property::Property;
use crate::query::{Counting, Counts, Query, Wanted, Where, is_of_event};
use std::cell::OnceCell;
use std::collections::HashSet;

/// The reports that apply the query's `where` to events themselves. They read cases through
/// [`Scope::each`].
const COUNTING: [&str; 7] =
    ["totals", "pivot", "funnel", "cohorts", "retention", "incomplete", "attribution"];

/// Which parts of a query are applied before a report sees the log.
#[derive(Clone, Copy)]
struct Narrowing {
    /// Events outside `during` are removed.
    cuts: bool,
    /// The filter's conditions on properties are left to the report, which tests each event.
    defers_properties: bool,
    /// Cases need an event that matches `where`.
    applies_where: bool,
    repeats: Repeats,
}

/// What becomes of the repeats that a definition merges.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Repeats {
    /// The log has the shape that the definition asks for.
    AsGiven,
    /// The report counts repeats, but conditions on the shape of a path are evaluated with repeats
    /// merged.
    Counted,
    /// The report sees repeats merged, but conditions on single events are evaluated with repeats
    /// kept.
    Tested,
}

impl Narrowing {
    /// A filter that drills down into a report's number narrows the log as that report does, so
    /// that both see the same cases.
    fn new(query: &Query, report: &str) -> Narrowing {
        let own = match report {
            "pivot" => Some(query.pivot_counting()),
            "totals" => Some(query.totals_counting()),
            _ => None,
        };
        let cells = query
            .filter
            .iter()
            .filter_map(|filter| filter.cell.as_ref())
            .map(|cell| query.cell_counting(cell));
        let countings: Vec<Counting<'_>> = own.into_iter().chain(cells).collect();

        let mut filters = query.filter.iter().flat_map(Filter::parts);
        // Attribution uses `during` to select conversions, whose touches may be older.
        let looks_outside =
            report == "attribution" || filters.any(|filter| filter.credited.is_some());

        Narrowing {
            cuts: query.during.is_bounded() && !looks_outside,
            defers_properties: countings.iter().any(|one| one.counts == Counts::Events),
            applies_where: !(query.where_.is_empty() && !query.when.is_bounded()
                || COUNTING.contains(&report)
                || query.filter.iter().any(Filter::applies_where)),
            repeats: if !query.merges_repeats || !query.view(report).keeps_repeats {
                Repeats::AsGiven
            } else if query.counts_repeats(report) {
                Repeats::Counted
            } else {
                Repeats::Tested
            },
        }
    }

    fn index(self) -> usize {
        usize::from(self.cuts)
            | usize::from(self.defers_properties) << 1
            | usize::from(self.applies_where) << 2
            | (self.repeats as usize) << 3
    }
}

struct Part {
    /// The log without the events that are hidden or cut off, if there are any.
    shown: Option<Log>,
    /// Whether each case passes the filters; `None` if all do.
    selected: Option<Vec<bool>>,
    /// A log of only the selected cases.
    copy: OnceCell<Log>,
}

impl Part {
    fn new(whole: Scope<'_>, how: Narrowing) -> Result<Part, ReportError> {
        let query = whole.query;
        filter::check_size(&query.filter)?;
        let shown = shown(whole, how.cuts, how.repeats == Repeats::Tested);
        let scope = whole.on(shown.as_ref());

        let filters = query.filter.iter().map(|filter| {
            if how.defers_properties { filter.without_event_tests() } else { filter.clone() }
        });
        let (elsewhere, here): (Vec<Filter>, Vec<Filter>) =
            filters.partition(|one| match how.repeats {
                _ if one.applies_where() => false,
                Repeats::AsGiven => false,
                Repeats::Counted => one.tests_shape() && !one.tests_events(),
                Repeats::Tested => one.tests_events(),
            });

        let where_is_elsewhere = how.applies_where && how.repeats == Repeats::Tested;
        let mut conditions = conditions(scope, &here, how.applies_where && !where_is_elsewhere)?;
        if !elsewhere.is_empty() || where_is_elsewhere {
            conditions.push(in_other_view(whole, how, &elsewhere, where_is_elsewhere)?);
        }

        let mut selected = Vec::new();
        if !conditions.is_empty() {
            selected.reserve_exact(scope.log.cases());
            scope.each(|case| selected.push(conditions.iter().all(|holds| holds(case))));
        }

        Ok(Part {
            shown,
            selected: selected.contains(&false).then_some(selected),
            copy: OnceCell::new(),
        })
    }
}

/// Returns the log without its hidden events, or `None` if that changes nothing. `cuts` also
/// removes the events outside the query's `during`, and `merges` consecutive repeats.
fn shown(whole: Scope<'_>, cuts: bool, merges: bool) -> Option<Log> {
    let Scope { log, query, .. } = whole;
    if !cuts && !merges && query.hide.is_empty() && query.model.is_none() {
        return None;
    }
    let visible = filter::visible(log, query);
    let times = query.during.resolve(&query.zone());
    let is_shown = |case: &Case<'_>, at: usize| {
        let is_merged = merges && at > 0 && case.activities[at - 1] == case.activities[at];
        visible[case.activities[at] as usize]
            && !is_merged
            && (!cuts || times.contains(&case.times[at]))
    };
    Some(log.select(|_| true, is_shown))
}

fn conditions(
    scope: Scope<'_>,
    filters: &[Filter],
    with_where: bool,
) -> Result<Vec<Condition>, ReportError> {
    let mut conditions = filter::conditions(scope, filters)?;
    if with_where {
        let counts = scope.query.counts.unwrap_or(Counts::Paths);
        let test = Test::All(Test::of_query(scope, counts));
        conditions.push(Box::new(move |case| test.holds_anywhere(case)));
    }
    Ok(conditions)
}

/// Evaluates filters that need the opposite treatment of repeats from the report's: merged if the
/// report keeps them, and kept if it merges them.
fn in_other_view(
    whole: Scope<'_>,
    how: Narrowing,
    filters: &[Filter],
    with_where: bool,
) -> Result<Condition, ReportError> {
    let other = shown(whole, how.cuts, how.repeats == Repeats::Counted);
    let scope = whole.on(other.as_ref());
    let conditions = conditions(scope, filters, with_where)?;
    let mut passed = HashSet::new();
    scope.each(|case| {
        if conditions.iter().all(|holds| holds(case)) {
            passed.insert(identity(case));
        }
    });
    Ok(Box::new(move |case| passed.contains(&identity(case))))
}

fn copy(log: &Log, selected: &[bool]) -> Log {
    let mut selected = selected.iter();
    log.select(|_| selected.next() == Some(&true), |_, _| true)
}

/// The parts of one log that a query's reports need, each computed once.
pub(super) struct Parts<'a> {
    whole: Scope<'a>,
    parts: [OnceCell<Result<Part, ReportError>>; 24],
}

impl<'a> Parts<'a> {
    pub fn new(log: &'a Log, query: &'a Query) -> Parts<'a> {
        Parts { whole: Scope::new(log, query), parts: Default::default() }
    }

    /// The query applied to the log before any filter.
    pub fn whole(&self) -> Scope<'a> {
        self.whole
    }

    /// The events and cases that a report covers.
    pub fn scope(&self, report: &str) -> Result<Scope<'_>, ReportError> {
        let how = Narrowing::new(self.whole.query, report);
        let cached = self.parts[how.index()].get_or_init(|| Part::new(self.whole, how));
        let part = cached.as_ref().map_err(Clone::clone)?;
        let scope = self.whole.on(part.shown.as_ref());
        Ok(match &part.selected {
            None => scope,
            Some(selected) if COUNTING.contains(&report) || report == "volume" => {
                scope.only(selected)
            }
            Some(selected) => scope.on(Some(part.copy.get_or_init(|| copy(scope.log, selected)))),
        })
    }
}

/// Calls `read` with all cases that a sum covers, ignoring filters that drill down into one of its
/// cells. `counting` is `None` for attribution.
pub(super) fn with_summed<T>(
    scope: Scope<'_>,
    counting: Option<Counting<'_>>,
    read: impl FnOnce(Scope<'_>) -> Result<T, ReportError>,
) -> Result<T, ReportError> {
    let reads_amounts =
        |part: &Filter| part.cell.is_some() || part.credited.is_some() || part.converted_with_value;
    let mut query = scope.query.clone();
    query.filter.retain(|filter| !filter.parts().into_iter().any(reads_amounts));
    let how = Narrowing {
        cuts: counting.is_some() && query.during.is_bounded(),
        defers_properties: counting.is_some_and(|one| one.counts == Counts::Events),
        ..Narrowing::new(&query, "attribution")
    };
    let whole = Scope::new(scope.whole, &query);
    let part = Part::new(whole, how)?;
    let shown = whole.on(part.shown.as_ref());
    read(part.selected.as_deref().map_or(shown, |selected| shown.only(selected)))
}

/// Returns the events and cases that a query selects, or `None` if it selects the whole log.
///
/// # Errors
/// A condition is not valid.
pub fn narrowed(log: &Log, query: &Query) -> Result<Option<Log>, ReportError> {
    let part = Part::new(Scope::new(log, query), Narrowing::new(query, "cases"))?;
    Ok(match part.selected {
        Some(selected) => Some(copy(part.shown.as_ref().unwrap_or(log), &selected)),
        None => part.shown,
    })
}

/// Applies a query's `exclude`. Do this before applying a path definition, so that the events end
/// no path.
pub fn excluding(log: &Log, exclude: &[Where]) -> Log {
    if exclude.is_empty() {
        return log.clone();
    }
    let test = |(property, wanted): &(Property, Wanted)| {
        let mut accepted = Vec::from_iter(log.values().map(|text| wanted.accepts(text)));
        // A missing field matches only if the condition lists it. Otherwise, excluding payments
        // whose `event.mode` is not `live` would also remove visits, which have no mode.
        accepted[0] &= !is_of_event(property) || wanted.lists_missing();
        Test::Value(Reader::new(log, property, Counts::Events), accepted)
    };
    let each = exclude.iter().map(|one| Test::All(one.0.iter().map(test).collect()));
    let test = Test::Any(each.collect());
    log.without(|case, event| test.holds(case, event))
}
