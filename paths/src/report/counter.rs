//! Decides which events a pivot table or the totals count, and which amounts they add. The `cell`
//! condition uses the same code, so it selects exactly the cases that were counted.

use super::amounts::{Amount, Measure};
use super::items::ItemSelector;
use super::statistics::seconds_to_micros;
use super::values::{EventPredicate, EventSelector};
use super::{QueryScope, ReportError, activity_mask_or_all};
use crate::log::Case;
use crate::query::{CountingRules, Counts};
use std::ops::Range;

pub(crate) struct EventCounter {
    /// Whether each activity is counted.
    activities: Vec<bool>,
    tests: Vec<EventPredicate>,
    after: Option<PrecedingEventRule>,
    items: ItemSelector,
    pub measure: Option<Measure>,
    pub sums_events: bool,
    /// Whether the log has repeats that its definition merges. They count as events, but do not end
    /// a wait.
    has_repeats: bool,
}

/// A pivot table's `after`.
struct PrecedingEventRule {
    events: EventSelector,
    then: EventSelector,
    window: i64,
    times: Range<i64>,
}

/// An event that counts.
#[derive(Clone, Copy)]
pub(crate) struct CountedEvent {
    pub event: usize,
    /// The position of the event that decides its row and column. Without `after`, it is the event
    /// itself.
    pub located_by: usize,
    /// The position of the item, if it comes with that item's amount.
    item: Option<usize>,
}

/// How far a case has been searched for the events in `after`, and the last one found.
#[derive(Default)]
struct PrecedingEventSearch {
    next: usize,
    found: Option<usize>,
}

impl EventCounter {
    pub fn new(
        scope: QueryScope<'_>,
        counting: CountingRules<'_>,
    ) -> Result<EventCounter, ReportError> {
        let mut counter = EventCounter::without_amounts(scope, counting)?;
        counter.measure = Measure::new(scope, Some(counting))?;
        if let Some(measure) = &mut counter.measure {
            measure.skip_already_counted(scope, counting.activities);
        }
        Ok(counter)
    }

    pub fn without_amounts(
        scope: QueryScope<'_>,
        counting: CountingRules<'_>,
    ) -> Result<EventCounter, ReportError> {
        let QueryScope { log, query, .. } = scope;
        let mut tests = EventPredicate::for_query(scope, counting.counts);
        if counting.counts == Counts::Events {
            for filter in &query.filter {
                tests.extend(filter.single_event_predicates(log)?);
            }
        }
        Ok(EventCounter {
            activities: activity_mask_or_all(log, counting.activities),
            tests,
            after: counting.after.map(|after| PrecedingEventRule {
                events: EventSelector::new(log, &after.event),
                then: EventSelector::new(log, &after.then),
                window: after.window_s.map_or(i64::MAX, seconds_to_micros),
                times: after.at.to_micros_range(&query.zone()),
            }),
            items: ItemSelector::new(log, &query.where_),
            measure: None,
            sums_events: counting.sums_events,
            has_repeats: query.has_repeats(counting),
        })
    }

    /// Whether some events may not count.
    pub fn filters_events(&self) -> bool {
        self.activities.contains(&false) || !self.tests.is_empty() || self.after.is_some()
    }

    /// The positions of an event and the repeats that it is merged with.
    fn repeat_range(&self, case: &Case<'_>, event: usize) -> Range<usize> {
        let differs =
            |at: &usize| !self.has_repeats || case.activities[*at] != case.activities[event];
        let end = (event + 1..case.times.len()).find(differs).unwrap_or(case.times.len());
        (0..event).rfind(differs).map_or(0, |before| before + 1)..end
    }

    /// The time until the next activity. Of several repeats that are merged, only the first that
    /// counts has one, so pass all of a case's counted events in order. `waited` starts at 0 and
    /// tracks the position at which the last wait ended.
    pub fn time_to_next_activity(
        &self,
        case: &Case<'_>,
        event: usize,
        waited: &mut usize,
    ) -> Option<i64> {
        if event < *waited {
            return None;
        }
        let stay = self.repeat_range(case, event);
        *waited = stay.end;
        Some(*case.times.get(stay.end)? - case.times[stay.start])
    }

    /// The time from a case's first activity to its last.
    pub fn duration(&self, case: &Case<'_>) -> i64 {
        case.times[self.repeat_range(case, case.times.len() - 1).start] - case.times[0]
    }

    /// Applies the conditions to an event of a counted activity. A case's events must be passed in
    /// order.
    #[inline]
    fn match_event(
        &self,
        case: &Case<'_>,
        event: usize,
        search: &mut PrecedingEventSearch,
    ) -> Option<CountedEvent> {
        let located_by = match &self.after {
            None => event,
            Some(after) if !after.then.contains(case, event) => return None,
            Some(after) => {
                let mut unseen = std::mem::replace(&mut search.next, event)..event;
                let newer = unseen.rfind(|earlier| after.events.contains(case, *earlier));
                search.found = newer.or(search.found);
                search.found.filter(|earlier| {
                    let time = case.times[*earlier];
                    case.times[event] - time <= after.window && after.times.contains(&time)
                })?
            }
        };
        let passes = self.tests.iter().all(|test| test.holds(case, located_by));
        passes.then_some(CountedEvent { event, located_by, item: None })
    }

    /// The events that count, in order.
    pub fn counted_events(&self, case: &Case<'_>) -> impl Iterator<Item = CountedEvent> {
        let mut search = PrecedingEventSearch::default();
        let events = 0..case.times.len();
        events
            .filter(move |event| self.activities[case.activities[*event] as usize])
            .filter_map(move |event| self.match_event(case, event, &mut search))
    }

    /// Whether an event can be in several rows or columns, one for each of its items.
    pub fn reads_items(&self) -> bool {
        self.items.reads_items()
    }

    /// The positions of the items that decide an event's rows and columns. There is at least one.
    #[inline]
    pub fn counted_items(
        &self,
        case: &Case<'_>,
        counted: CountedEvent,
    ) -> impl Iterator<Item = usize> {
        let all = counted.item.is_none().then(|| self.items.positions(case, counted.located_by));
        counted.item.into_iter().chain(all.into_iter().flatten())
    }

    /// The amount that a path adds once, unless amounts are summed per event.
    pub fn path_amount(&self, case: &Case<'_>) -> Option<Amount> {
        let measure = self.measure.as_ref().filter(|_| !self.sums_events);
        measure.map(|measure| measure.path_amount(case))
    }

    /// Visits the events that count with their amounts, if amounts are summed per event. If the
    /// amounts are those of items, it visits an event once for each item that counts.
    pub fn for_each_amount(&self, case: &Case<'_>, mut visit: impl FnMut(CountedEvent, Amount)) {
        let Some(measure) = self.measure.as_ref().filter(|_| self.sums_events) else {
            return;
        };
        let mut search = PrecedingEventSearch::default();
        for (event, amount) in measure.event_amounts(case, &self.activities) {
            let Some(counted) = self.match_event(case, event, &mut search) else { continue };
            if !measure.is_per_item() || amount == Amount::Repeated {
                visit(counted, amount);
                continue;
            }
            for item in self.items.positions(case, event) {
                let amount = measure.item_amount(case, event, item);
                visit(CountedEvent { item: Some(item), ..counted }, amount);
            }
        }
    }
}
