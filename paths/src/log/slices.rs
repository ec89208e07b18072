//! Shares activity names between the slices of a log, each of which has only some of them.

use super::Log;
use super::cases::CaseColumns;
use super::names::ActivityInterner;
use crate::report::merge::merge_fields;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The activities that occur in a log.
#[derive(Clone, Default)]
pub(crate) struct ActivityNames {
    names: BTreeSet<Box<str>>,
    /// Each alias, with the name that it refers to.
    aliases: BTreeSet<(Box<str>, Box<str>)>,
}
merge_fields!(ActivityNames { names, aliases });

impl ActivityNames {
    /// The names that a log without their events would read as an alias or a pattern.
    pub fn ambiguous_names(&self) -> BTreeSet<Box<str>> {
        let aliases = self.aliases.iter().filter_map(|(alias, _)| self.names.get(alias));
        self.names.iter().filter(|name| name.ends_with('*')).chain(aliases).cloned().collect()
    }
}

impl Log {
    /// Makes these names mean only their own activity, in this log and in its filtered copies.
    pub(crate) fn with_literal_names(mut self, names: BTreeSet<Box<str>>) -> Log {
        self.activities.literal_names = names;
        self
    }

    pub(crate) fn is_literal_name(&self, name: &str) -> bool {
        self.activities.literal_names.contains(name)
    }

    pub(crate) fn activity_names(&self) -> ActivityNames {
        let aliases = self.aliases().map(|(alias, of)| (alias.into(), self.name(of).into()));
        ActivityNames { names: self.names.iter().cloned().collect(), aliases: aliases.collect() }
    }

    /// Returns a log with the same properties and these activities, but no cases or values.
    pub(crate) fn without_cases(&self, names: &ActivityNames) -> Log {
        let literal_names = self.activities.literal_names.clone();
        let mut activities = ActivityInterner { literal_names, ..ActivityInterner::default() };
        let mut cases = CaseColumns::with_schema_of(&self.cases);
        for activity in names.names.iter().filter_map(|name| activities.intern(name).ok()) {
            cases.mark_used(activity);
        }
        for (alias, name) in &names.aliases {
            activities.add_alias(activities.numbers[name], alias);
        }
        Log::new(activities, self.variables.clone(), Arc::default(), Arc::new(cases))
    }
}

/// The signal types in the slices so far. A title is ignored if it is ambiguous among all types,
/// which one slice alone cannot tell.
#[derive(Default)]
pub struct SeenSignalTypes(ActivityInterner);

impl SeenSignalTypes {
    /// Records a slice's types, and returns the slice with knowledge of all types so far. Call it
    /// before [`Log::with_titles`]. The events are shared rather than copied.
    pub fn record_slice_and_add_seen_types(&mut self, slice: &Log) -> Log {
        let mut activities = slice.activities.clone();
        self.0.intern_all(&activities);
        activities.intern_all(&self.0);
        Log::new(activities, slice.variables.clone(), slice.values.clone(), slice.cases.clone())
    }

    /// Whether a name could mean more than one thing. If so, the first pass may have misread it in
    /// early slices, and reports must start again now that all types are known.
    pub fn has_ambiguous_names<'a>(
        &self,
        titles: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> bool {
        self.0.activities_by_title(titles).iter().any(|(title, titled)| {
            titled.len() > 1
                || self.0.numbers.get(&**title).is_some_and(|named| *named != titled[0])
        })
    }
}
