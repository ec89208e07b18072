//! A workspace's identity settings, and how they apply to a signal's identifiers.

use crate::data::placeholder::{is_null_placeholder, is_placeholder};
use crate::data::signal::{Identifier, Signal};
use crate::limits;
use std::collections::BTreeSet;

/// Which identifiers a workspace links into one customer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// Identifier names, strongest first.
    pub names: Vec<String>,
    /// Names whose values several people may use, such as a browser's visitor ID.
    pub shared: BTreeSet<String>,
    /// Values that identify nobody, in addition to the usual placeholders.
    pub ignored: BTreeSet<Identifier>,
}

/// The identifiers that decide which customer a signal belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The signal's first usable value for each name in [`Settings::names`], strongest first. Never
    /// empty.
    pub identifiers: Vec<Identifier>,
    /// The first usable identifier in the order sent. Without linking, the signal would go to this
    /// identifier's customer, who therefore has any copy sent before linking was turned on.
    pub first: Identifier,
    /// A note for each identifier that was dropped.
    pub notes: Vec<String>,
}

impl Settings {
    /// Validates settings.
    ///
    /// # Errors
    /// A name is invalid or repeated, `shared` or `ignored` uses a name that is not in `names`, or
    /// a limit is exceeded.
    pub fn new(
        names: Vec<String>,
        shared: Vec<String>,
        ignored: Vec<Identifier>,
    ) -> Result<Settings, String> {
        if !(1..=limits::MAX_SIGNAL_IDENTIFIERS).contains(&names.len()) {
            return Err(format!(
                "expected 1 to {} identifier names, strongest first, but got {}",
                limits::MAX_SIGNAL_IDENTIFIERS,
                names.len()
            ));
        }
        for (index, name) in names.iter().enumerate() {
            Identifier::new(name, "-")?;
            if names[..index].contains(name) {
                return Err(format!("the identifier `{name}` is listed twice"));
            }
        }

        if ignored.len() > limits::MAX_IGNORED_IDENTIFIERS {
            return Err(format!(
                "at most {} values can be ignored, but got {}",
                limits::MAX_IGNORED_IDENTIFIERS,
                ignored.len()
            ));
        }
        let mut flagged = shared.iter().chain(ignored.iter().map(|i| &i.name));
        if let Some(unlisted) = flagged.find(|name| !names.contains(name)) {
            return Err(format!(
                "{:?} is not one of the listed identifiers ({})",
                crate::problem::shorten(unlisted),
                names.join(", ")
            ));
        }

        Ok(Settings {
            names,
            shared: shared.into_iter().collect(),
            ignored: ignored.into_iter().collect(),
        })
    }

    /// Checks that these settings may replace `current`.
    ///
    /// # Errors
    /// Names were removed or reordered, which would invalidate existing links.
    pub fn may_replace(&self, current: &Settings) -> Result<(), String> {
        if self.names.starts_with(&current.names) {
            return Ok(());
        }
        Err(format!(
            "identifiers cannot be removed or reordered, because existing links depend on their order; start the list \
             with `{}` and append new names",
            current.names.join(" ")
        ))
    }

    /// Describes how a journey's `identify_by` contradicts these settings; `None` if it uses only
    /// linked names, in the same order.
    pub fn describe_identify_by_mismatch(&self, identify_by: &[String]) -> Option<String> {
        let mut listed = self.names.iter();
        if identify_by.iter().all(|name| listed.any(|n| n == name)) {
            return None;
        }
        let consequence = match identify_by.iter().find(|name| self.rank(name).is_none()) {
            Some(name) => format!("`{name}` is not linked"),
            None => "the workspace's order applies".to_owned(),
        };
        Some(format!(
            "`identify_by` differs from the workspace's linked identifiers ({}), so {consequence}",
            self.names.join(", ")
        ))
    }

    /// The position of a name in the list, where 0 is the strongest; `None` if it is not listed.
    pub fn rank(&self, name: &str) -> Option<usize> {
        self.names.iter().position(|listed| listed == name)
    }

    /// Whether the identifier's name is in [`Settings::names`], but its value is a placeholder or
    /// is ignored.
    pub fn is_junk(&self, identifier: &Identifier) -> bool {
        self.rank(&identifier.name).is_some()
            && (is_placeholder(&identifier.name, &identifier.value)
                || self.ignored.contains(identifier))
    }

    /// Whether the identifier's name is in [`Settings::names`], and its value is neither a
    /// placeholder nor ignored.
    pub fn is_linkable(&self, identifier: &Identifier) -> bool {
        self.rank(&identifier.name).is_some() && !self.is_junk(identifier)
    }

    /// Whether `ours` remains the customer key in a merge with `theirs`. The stronger identifier
    /// wins, and `ours` wins a tie.
    pub fn keeps_key(&self, ours: &Identifier, theirs: &Identifier) -> bool {
        let rank = |key: &Identifier| self.rank(&key.name).unwrap_or(usize::MAX);
        rank(ours) <= rank(theirs)
    }

    /// Selects the identifiers to link. Returns `None` if the first identifier is not listed: the
    /// signal then belongs to that identifier's customer and links nothing.
    ///
    /// # Errors
    /// Every identifier with a listed name is a placeholder or is ignored.
    pub fn route(&self, sent: &[Identifier]) -> Result<Option<Route>, String> {
        let Some(leading) = sent.first().filter(|i| self.rank(&i.name).is_some()) else {
            return Ok(None);
        };

        let mut identifiers: Vec<Identifier> = Vec::new();
        let mut notes = Vec::new();
        for identifier in sent.iter().filter(|i| self.rank(&i.name).is_some()) {
            let name = &identifier.name;
            if self.is_junk(identifier) {
                notes.push(format!(
                    "{identifier} was dropped: the value does not identify a person"
                ));
            } else if identifiers.iter().all(|i| i.name != *name) {
                identifiers.push(identifier.clone());
            } else if !identifiers.contains(identifier) {
                notes.push(format!(
                    "{identifier} was dropped: only a signal's first `{name}` counts"
                ));
            }
        }

        if identifiers.is_empty() {
            // An existing customer may have a doubtful key, such as an `email` without `@`. Let the
            // signal reach them, but link nothing.
            let can_be_key = |i: &&Identifier| {
                self.rank(&i.name).is_some()
                    && !is_null_placeholder(&i.value)
                    && !self.ignored.contains(i)
            };
            if let Some(key) = sent.iter().find(can_be_key) {
                notes = vec![format!(
                    "{key} does not look like a real identifier, so it was not linked"
                )];
                identifiers.push(key.clone());
            }
        }

        let Some(first) = identifiers.first().cloned() else {
            return Err(format!(
                "{leading} does not identify a person, and there is no other usable identifier; send one of: {}",
                self.names.join(", ")
            ));
        };
        identifiers.sort_by_key(|i| self.rank(&i.name));
        Ok(Some(Route { identifiers, first, notes }))
    }

    /// Like [`Settings::route`], but also rewrites the signal's identifiers: first the selected
    /// ones, then those whose names are not linked.
    ///
    /// # Errors
    /// As [`Settings::route`].
    pub fn route_and_rewrite_identifiers(
        &self,
        signal: &mut Signal,
    ) -> Result<Option<Route>, String> {
        let route = self.route(&signal.identifiers)?;
        if let Some(route) = &route {
            signal.identifiers.retain(|i| self.rank(&i.name).is_none());
            signal.identifiers.splice(..0, route.identifiers.iter().cloned());
        }
        Ok(route)
    }
}
