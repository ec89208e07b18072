//! Carries [demands](crate::executions::demand) over to the new version, whose rules then decide
//! which signals answer them.

use crate::executions::decide::DecisionBuilder;
use crate::executions::demand::Demand;
use crate::executions::migration::counterparts::{self, CounterpartPairs};
use crate::executions::migration::{MigrationVersions, stage_named};
use crate::language::place::Place;
use std::collections::BTreeMap;

impl DecisionBuilder<'_> {
    pub(super) fn migrate_demands(&mut self, versions: MigrationVersions<'_>) {
        if !self.state.may_have_open_demands() {
            return;
        }
        let mut demands = self.state.demands();
        for demand in &mut demands {
            migrate_demand(versions, demand);
        }
        self.save_demands(demands, false);
    }
}

fn migrate_demand(versions: MigrationVersions<'_>, demand: &mut Demand) {
    let places = counterpart_places(versions, &demand.stage);
    let new_place = |old: &str| places.get(old).map(|new| (*new).to_owned());

    demand
        .timers
        .retain_mut(|timer| new_place(&timer.place).map(|new| timer.place = new).is_some());
    let patterns = std::mem::take(&mut demand.patterns).into_iter();
    demand.patterns = patterns.filter_map(|(old, seen)| Some((new_place(&old)?, seen))).collect();
    // A timeout that the new version lacks has no timer left, so no signal can prevent it.
    demand.timeout = demand.timeout.take().map(|old| new_place(&old).unwrap_or_default());
    demand.stage = versions.migration.rename(&demand.stage).to_owned();

    for message in &mut demand.messages {
        let mut place = Place::parse(&message.place);
        place.stage = place.stage.map(|stage| versions.migration.rename(stage));
        message.place = place.to_string();
    }
}

/// The new places of the journey's deadlines and of one stage's rules, by their old places.
fn counterpart_places<'v>(
    versions: MigrationVersions<'v>,
    stage: &str,
) -> BTreeMap<&'v str, &'v str> {
    let deadlines = versions.pair_deadlines(&versions.old.deadlines, &versions.new.deadlines);
    let mut places = paired_places(deadlines, |deadline| &deadline.place);

    let old = stage_named(versions.old, stage);
    let new = stage_named(versions.new, versions.migration.rename(stage));
    if let Some((old, new)) = old.zip(new) {
        let transitions = versions.pair_transitions(&old.transitions, &new.transitions);
        let deadlines = versions.pair_deadlines(&old.deadlines, &new.deadlines);
        let repeats = counterparts::pair_repeats(&old.repeats, &new.repeats);
        let reminders = counterparts::pair_reminders(&old.reminders, &new.reminders);
        places.extend(paired_places(transitions, |transition| &transition.place));
        places.extend(paired_places(deadlines, |deadline| &deadline.place));
        places.extend(paired_places(repeats, |repeat| &repeat.place));
        places.extend(paired_places(reminders, |reminder| &reminder.place));
    }
    places
}

fn paired_places<T>(
    pairs: CounterpartPairs<'_, T>,
    place: fn(&T) -> &String,
) -> BTreeMap<&str, &str> {
    let pairs = pairs.into_iter();
    pairs.filter_map(|(old, new)| Some((place(old?).as_str(), place(new).as_str()))).collect()
}
