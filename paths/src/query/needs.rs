//! Works out what a query needs from its data source: which properties, and which view of a path
//! definition.

use super::{After, CohortsOf, Counts, EventFilter, GroupBy, Query, Where, is_event_property};
use crate::filter::{Cell, Filter};
use crate::property::Property;
use std::collections::BTreeSet;

/// How a pivot table, one of its cells or the `totals` report counts.
#[derive(Clone, Copy)]
pub(crate) struct CountingRules<'a> {
    /// Empty for all activities.
    pub activities: &'a [String],
    pub after: Option<&'a After>,
    pub counts: Counts,
    /// Whether each counted event adds an amount, rather than each path.
    pub sums_events: bool,
    by_event: bool,
}

/// How a report departs from the paths that a definition describes.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ViewOptions {
    pub keeps_repeats: bool,
    pub follows_customers: bool,
}

impl Query {
    /// Every property that the query mentions, and each of its declared variables.
    pub fn properties(&self) -> BTreeSet<Property> {
        let declared = self.variables.keys().cloned().map(Property::Variable);
        let filtered = self.filters().flat_map(Filter::properties);
        let all = declared.chain(self.reported_properties());
        let excluded = self.exclude.iter().flat_map(Where::properties).cloned();
        let ranked = self.pivot.iter().filter_map(|pivot| pivot.rank.as_ref()?.measure.as_ref());
        all.chain(ranked.map(|name| self.property(name)))
            .chain(filtered)
            .chain(excluded)
            .chain(self.currency_fields())
            .collect()
    }

    /// Whether the query mentions `first_time` or `earlier.ACTIVITY`, which depend on each
    /// customer's whole history, whatever the period.
    pub fn uses_first_times(&self) -> bool {
        self.properties().iter().any(Property::is_derived_from_history)
    }

    /// The properties whose values become the names of rows, columns, channels or steps.
    pub fn grouping_properties(&self) -> impl Iterator<Item = &Property> {
        let channel = self.attribution.iter().flat_map(|options| &options.channel);
        self.axis_properties().chain(channel).chain(&self.step_name)
    }

    fn axis_properties(&self) -> impl Iterator<Item = &Property> {
        let split = self.funnel.iter().flat_map(|funnel| &funnel.by);
        self.pivot_axes().chain(split).filter_map(GroupBy::property)
    }

    /// The properties that are mentioned outside `filter` and `compare`.
    pub(crate) fn reported_properties(&self) -> impl Iterator<Item = Property> {
        let axes = self.axis_properties();
        let steps = self.event_filters().flat_map(|step| step.where_.properties());
        let channel = self.attribution.iter().flat_map(|options| &options.channel);
        let same = self.funnel.iter().flat_map(|funnel| &funnel.same);
        axes.chain(steps)
            .chain(same)
            .chain(channel)
            .chain(self.pivot.iter().flat_map(|pivot| &pivot.distinct))
            .chain(&self.step_name)
            .chain(self.where_.properties())
            .cloned()
            .chain(self.measured_property())
    }

    /// The property that `measure` names. A name without a prefix is a variable's.
    pub(crate) fn measured_property(&self) -> Option<Property> {
        self.measure.as_ref().map(|name| self.property(name))
    }

    pub(crate) fn property(&self, name: &str) -> Property {
        name.parse()
            .ok()
            .filter(|_| name.contains('.') && !self.variables.contains_key(name))
            .unwrap_or_else(|| Property::Variable(name.to_owned()))
    }

    /// The steps of the funnel, the start and return events of the cohorts, and the event in the
    /// pivot table's `after`.
    pub(crate) fn event_filters(&self) -> impl Iterator<Item = &EventFilter> {
        let funnel = self.funnel.iter().flat_map(|funnel| &funnel.steps);
        let cohorts = self
            .cohorts
            .iter()
            .flat_map(|cohorts| cohorts.start.iter().chain(&cohorts.return_).chain(&cohorts.sum));
        let after = self.pivot.iter().flat_map(|pivot| &pivot.after);
        funnel.chain(cohorts).chain(after.flat_map(|after| [&after.event, &after.then]))
    }

    pub(crate) fn pivot_axes(&self) -> impl Iterator<Item = &GroupBy> {
        self.pivot.iter().flat_map(|pivot| std::iter::once(&pivot.rows).chain(&pivot.columns))
    }

    /// All conditions on cases, including nested ones.
    pub(super) fn filters(&self) -> impl Iterator<Item = &Filter> {
        let groups = self.compare.iter().flat_map(|two| two.group.iter().chain(&two.with));
        self.filter.iter().chain(groups).flat_map(Filter::self_and_descendants)
    }

    /// Whether the pivot table groups and filters each event by the values that variables had at
    /// that moment.
    pub fn counts_events(&self) -> bool {
        self.pivot_counting_rules().counts == Counts::Events
    }

    pub(crate) fn totals_counting_rules(&self) -> CountingRules<'_> {
        self.counting_rules(&[], None, &[])
    }

    pub(crate) fn pivot_counting_rules(&self) -> CountingRules<'_> {
        let Some(pivot) = &self.pivot else {
            return self.totals_counting_rules();
        };
        let axes: Vec<&GroupBy> = self.pivot_axes().collect();
        self.counting_rules(&pivot.activities, pivot.after.as_ref(), &axes)
    }

    /// How a `cell` filter counts. A filter on a total omits one or both axes, so the axes of the
    /// query's `pivot` are added to make it count the same way as the table.
    pub(crate) fn cell_counting_rules<'a>(&'a self, cell: &'a Cell) -> CountingRules<'a> {
        let axes: Vec<&GroupBy> =
            cell.at.iter().map(|(by, _)| by).chain(self.pivot_axes()).collect();
        self.counting_rules(&cell.activities, cell.after.as_ref(), &axes)
    }

    fn counting_rules<'a>(
        &self,
        activities: &'a [String],
        after: Option<&'a After>,
        axes: &[&GroupBy],
    ) -> CountingRules<'a> {
        let by_event = axes.iter().filter_map(|by| by.property()).any(is_event_property);
        let sums_events = by_event
            || self.counts == Some(Counts::Events)
            || !activities.is_empty()
            || after.is_some()
            || axes.contains(&&GroupBy::Activity)
            || self.where_.tests_events()
            || self.filters().any(|filter| filter.where_.tests_events())
            || self.measured_property().as_ref().is_some_and(is_event_property);
        let counts_values = self.pivot.iter().any(|pivot| pivot.distinct.is_some());
        let implied = if counts_values || sums_events && self.measure.is_some() {
            Counts::Events
        } else {
            Counts::Paths
        };
        CountingRules {
            activities,
            after,
            counts: self.counts.unwrap_or(implied),
            sums_events,
            by_event,
        }
    }

    /// The view for one report.
    pub(crate) fn view_options(&self, report: &str) -> ViewOptions {
        let own = self.cohorts.as_ref().map(|cohorts| cohorts.of);
        let mut cells = self.filters().filter_map(|filter| filter.cohort.as_ref());
        let of = match report {
            "cohorts" | "retention" => Some(own.unwrap_or_default()),
            // With a funnel, keep separate paths instead, because its time windows apply per path.
            "incomplete" if self.funnel.is_none() => Some(own.unwrap_or_default()),
            _ => cells.next().map(|cell| cell.of),
        };
        ViewOptions {
            keeps_repeats: self.counts_repeats(report)
                || self.repeats.is_some()
                || self.step_name.is_some()
                || self.when.is_bounded()
                || self.where_.tests_events()
                || self.filter.iter().any(Filter::tests_events),
            follows_customers: of == Some(CohortsOf::Customers),
        }
    }

    /// Whether a count or sum depends on single events.
    fn needs_each_event(&self, counting: CountingRules<'_>) -> bool {
        counting.counts == Counts::Events
            || counting.by_event
            || counting.after.is_some()
            || counting.sums_events && self.measure.is_some()
            || self.where_.tests_events()
            || self.when.is_bounded()
    }

    /// Whether a table's log has repeats that its waits, durations and next activities must ignore.
    pub(crate) fn has_repeats(&self, counting: CountingRules<'_>) -> bool {
        self.merges_repeats() && self.needs_each_event(counting)
    }

    /// Whether a report counts the consecutive repeats that a definition would merge. A filter that
    /// drills down into another report's number follows that report's rule.
    pub(crate) fn counts_repeats(&self, report: &str) -> bool {
        // Only waits, durations and next activities depend on the shape of a path.
        let is_shapeless = self.pivot.iter().any(|pivot| pivot.timings == Some(false))
            && !self.pivot_axes().any(|by| *by == GroupBy::Next);

        let tabulates =
            |counting: CountingRules<'_>| is_shapeless || self.needs_each_event(counting);
        let own = match report {
            "pivot" => tabulates(self.pivot_counting_rules()),
            "totals" => self.needs_each_event(self.totals_counting_rules()),
            "funnel" | "attribution" | "cohorts" | "retention" | "incomplete" => true,
            "compare" => self.filters().any(Filter::tests_events),
            _ => false,
        };
        own || self.filters().any(|filter| {
            filter.cell.iter().any(|cell| tabulates(self.cell_counting_rules(cell)))
                || filter.funnel.is_some()
                || filter.credited.is_some()
                || filter.cohort.is_some()
        })
    }
}
