//! Works out how much history a query depends on.
//!
//! Each rule lists the keys that it has accounted for. A query with any other key depends on all
//! history, so a new key is safe by default.
//!
//! Unless its rule names other reports, a bound holds for `pivot`, `funnel` and `attribution` and
//! their warnings, without a path definition. There are two exceptions, because they describe the
//! whole log: a funnel's `cases`, and the warnings for which [`is_unknown_name_warning`] holds. A
//! shortened log can have more of those, so a caller that gets one must ask again with more
//! history.
//!
//! Purchases are events of the log like any other. Whoever builds a shortened log must still tell
//! them from repeats, which can take signals from before the bound.

use super::{Attribution, GroupBy, Pivot, Query};
use crate::filter::Filter;
use crate::property::Property;
use crate::report::statistics::seconds_to_micros;
use crate::span::Span;

/// Whether a kind of warning says that an activity or a property occurs nowhere in the log.
pub fn is_unknown_name_warning(warning_kind: &str) -> bool {
    ["unknown_activity", "hidden_activity", "unknown_variable", "missing_property"]
        .contains(&warning_kind)
}

impl Query {
    /// In a log with a case for each customer, the time before which events can be left out
    /// without changing the result. `None` means that all history is needed.
    pub fn earliest_needed_event_time(&self) -> Option<i64> {
        if !self.allows_truncated_paths() {
            return None;
        }

        match (&self.pivot, &self.funnel, &self.attribution) {
            (None, None, Some(attribution)) => {
                self.earliest_event_time_needed_by_attribution(attribution)
            }
            // Paths are cut to `during` before these reports see them.
            (Some(_), None, None) | (None, Some(_), None) if self.during.from.is_some() => {
                self.span_start_micros(self.during)
            }
            (Some(pivot), None, None) => self.earliest_event_time_needed_by_pivot(pivot),
            (None, Some(funnel), None) if !funnel.by.iter().any(reads_start_of_path) => {
                self.span_start_micros(self.when)
            }
            _ => None,
        }
    }

    /// Like [`Self::earliest_needed_event_time`], for the `cases` and `activities` reports. Any
    /// other name among the comma-separated `reports` needs all history. The log must have no
    /// variables, because a listed case can inherit their values from before the period.
    pub fn earliest_event_time_needed_by_lists(&self, reports: &str) -> Option<i64> {
        let accounted_for = Query {
            during: self.during,
            time_zone: self.time_zone.clone(),
            as_of: self.as_of,
            cases_top: self.cases_top,
            cases_part: self.cases_part,
            ..Query::default()
        };
        let are_lists = reports.split(',').all(|name| ["cases", "activities"].contains(&name));
        if !are_lists || *self != accounted_for {
            return None;
        }
        self.span_start_micros(self.during)
    }

    /// In a log with a case for each customer, whether all events before the first that the query
    /// counts can be left out, whatever its period.
    pub fn ignores_events_before_first_counted(&self) -> bool {
        let counts_in_place =
            |pivot: &Pivot| pivot.after.is_none() && !self.pivot_reads_whole_paths(pivot);
        // The warnings about a sum take an amount's currency from earlier events.
        self.measure.is_none()
            && self.funnel.is_none()
            && self.attribution.is_none()
            && self.pivot.as_ref().is_some_and(counts_in_place)
            && self.allows_truncated_paths()
    }

    /// In a log with a case for each execution, the time such that executions that started before
    /// it can be left out without changing the result. `None` means that all are needed.
    pub fn earliest_needed_execution_start(&self) -> Option<i64> {
        let begun = self.filter.first()?.begun;
        let accounted_for = Query {
            filter: vec![Filter { begun, ..Filter::default() }],
            variables: self.variables.clone(),
            details: self.details,
            ..self.with_only_keys_safe_for_truncated_history()
        };
        // Sums are not accounted for, because several executions can share one signal's amount.
        let ranks_by_sum = self.pivot.as_ref()?.rank.iter().any(|rank| rank.measure.is_some());
        if *self != accounted_for
            || ranks_by_sum
            || self.uses_first_times()
            || self.pivot_has_activity_wildcard()
        {
            return None;
        }
        self.span_start_micros(begun)
    }

    /// Whether nothing but the report itself may depend on the start of a customer's path.
    fn allows_truncated_paths(&self) -> bool {
        let accounted_for = Query {
            when: self.when,
            during: self.during,
            hide: self.hide.clone(),
            measure: self.measure.clone(),
            currency: self.currency.clone(),
            purchase: self.purchase.clone(),
            funnel: self.funnel.clone(),
            attribution: self.attribution.clone(),
            ..self.with_only_keys_safe_for_truncated_history()
        };
        let ignores_earlier_events = |property: &Property| {
            !matches!(property, Property::Variable(_)) && !property.is_derived_from_history()
        };
        let sums_own_amounts =
            self.measured_property().is_none_or(|property| property.is_event_property());
        *self == accounted_for
            && self.properties().iter().all(ignores_earlier_events)
            && sums_own_amounts
            && !self.pivot_has_activity_wildcard()
    }

    /// A copy with the keys that the rules for events and for executions both account for.
    fn with_only_keys_safe_for_truncated_history(&self) -> Query {
        Query {
            time_zone: self.time_zone.clone(),
            as_of: self.as_of,
            where_: self.where_.clone(),
            exclude: self.exclude.clone(),
            counts: self.counts,
            goals: self.goals.clone(),
            items: self.items.clone(),
            counted_as_orders: self.counted_as_orders.clone(),
            pivot: self.pivot.clone(),
            ..Query::default()
        }
    }

    /// A pattern can match an activity that only older history has, and a warning may name it.
    fn pivot_has_activity_wildcard(&self) -> bool {
        self.pivot.iter().flat_map(|pivot| &pivot.activities).any(|name| name.ends_with('*'))
    }

    fn pivot_reads_whole_paths(&self, pivot: &Pivot) -> bool {
        pivot.timings != Some(false)
            || !self.goals.is_empty()
            || self.pivot_axes().any(reads_start_of_path)
    }

    fn earliest_event_time_needed_by_pivot(&self, pivot: &Pivot) -> Option<i64> {
        if self.pivot_reads_whole_paths(pivot) {
            return None;
        }
        self.span_start_micros(pivot.after.as_ref().map_or(self.when, |after| after.at))
    }

    fn earliest_event_time_needed_by_attribution(&self, attribution: &Attribution) -> Option<i64> {
        let window = seconds_to_micros(attribution.window_s?).max(0);
        self.span_start_micros(self.during)?.checked_sub(window)
    }

    fn span_start_micros(&self, span: Span) -> Option<i64> {
        span.from.map(|from| from.to_epoch_micros(&self.zone()))
    }
}

fn reads_start_of_path(axis: &GroupBy) -> bool {
    match axis {
        GroupBy::First | GroupBy::Begun(_) => true,
        GroupBy::Activity
        | GroupBy::Next
        | GroupBy::Last
        | GroupBy::Version
        | GroupBy::Property(_)
        | GroupBy::Time(_) => false,
    }
}
