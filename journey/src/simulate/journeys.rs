//! A simulation's catalog, in which every journey is active and its latest version is live.

use crate::compiled::Compiled;
use crate::linking::Settings;
use crate::plan::{Catalog, JourneyState};
use crate::time::Span;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The journeys of a run, by name and by the signal types that enter them.
pub(super) struct Journeys {
    /// The versions of each journey, from version 1.
    by_name: BTreeMap<String, Vec<Arc<Compiled>>>,
    listening: BTreeMap<String, Vec<String>>,
    looking_back: Vec<String>,
    pub identity: Option<Settings>,
}

impl Catalog for Journeys {
    fn live(&self, journey: &str) -> Option<(u32, Arc<Compiled>)> {
        let versions = self.by_name.get(journey)?;
        Some((
            u32::try_from(versions.len()).ok()?,
            versions.last()?.clone(),
        ))
    }

    fn version(&self, journey: &str, version: u32) -> Option<Arc<Compiled>> {
        let index = usize::try_from(version.checked_sub(1)?).ok()?;
        self.by_name.get(journey)?.get(index).cloned()
    }

    fn listening(&self, kind: &str) -> Vec<String> {
        self.listening.get(kind).cloned().unwrap_or_default()
    }

    fn state(&self, _journey: &str) -> JourneyState {
        JourneyState::Active
    }

    fn looking_back(&self) -> Vec<String> {
        self.looking_back.clone()
    }

    fn identity(&self) -> Option<&Settings> {
        self.identity.as_ref()
    }

    fn remembers(&self, kind: &str) -> bool {
        self.by_name
            .values()
            .flatten()
            .any(|c| c.happened.contains(kind))
    }
}

impl Journeys {
    pub(super) fn new(journeys: impl IntoIterator<Item = Arc<Compiled>>) -> Journeys {
        let first = journeys.into_iter().map(|c| (c.name.clone(), vec![c]));
        let mut journeys = Journeys {
            by_name: first.collect(),
            listening: BTreeMap::new(),
            looking_back: Vec::new(),
            identity: None,
        };
        journeys.index();
        journeys
    }

    /// Adds a live version, and returns its number.
    pub(super) fn publish(&mut self, compiled: Arc<Compiled>) -> u32 {
        let versions = self.by_name.entry(compiled.name.clone()).or_default();
        versions.push(compiled);
        let number = u32::try_from(versions.len()).unwrap_or(u32::MAX);
        self.index();
        number
    }

    fn index(&mut self) {
        self.listening.clear();
        self.looking_back.clear();
        for live in self.by_name.values().filter_map(|versions| versions.last()) {
            let kinds: BTreeSet<&String> = live.entry.iter().flat_map(|e| &e.on).collect();
            for kind in kinds {
                let listeners = self.listening.entry(kind.clone()).or_default();
                listeners.push(live.name.clone());
            }
            if live.lookback > Span(0) {
                self.looking_back.push(live.name.clone());
            }
        }
    }

    pub(super) fn named(&self, name: &str) -> Option<&Arc<Compiled>> {
        self.by_name.get(name)?.last()
    }
}
