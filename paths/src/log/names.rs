//! Numbers the names of activities and the values of variables.

use super::{Activity, END, ItemLists, ReservedName, START};
use crate::definition::CONDITION_SEPARATOR;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

/// Activities, numbered in order of first appearance.
#[derive(Clone, Default)]
pub(super) struct ActivityInterner {
    pub numbers: HashMap<Box<str>, Activity>,
    /// Names that queries may use but reports don't show.
    pub aliases: BTreeMap<Box<str>, Activity>,
    /// Names that are never read as an alias or a pattern, even if no event here has them.
    pub literal_names: BTreeSet<Box<str>>,
}

impl ActivityInterner {
    pub fn intern(&mut self, name: &str) -> Result<Activity, ReservedName> {
        if let Some(number) = self.numbers.get(name) {
            return Ok(*number);
        }
        if name == START || name == END {
            return Err(ReservedName(name.to_owned()));
        }
        // The cast cannot overflow: memory would run out long before 2^32 activities.
        let number = self.numbers.len() as Activity;
        self.numbers.insert(name.into(), number);
        Ok(number)
    }

    pub fn add_alias(&mut self, activity: Activity, name: &str) {
        self.aliases.entry(name.into()).or_insert(activity);
    }

    pub fn intern_all(&mut self, other: &ActivityInterner) {
        for name in other.numbers.keys() {
            self.intern(name).expect("an interned name is not reserved");
        }
    }

    /// The activities that would be shown under each title.
    pub fn activities_by_title<'a>(
        &self,
        titles: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> BTreeMap<String, Vec<Activity>> {
        let titles: HashMap<&str, &str> = titles.into_iter().collect();
        let mut found: BTreeMap<String, Vec<Activity>> = BTreeMap::new();
        for (name, number) in &self.numbers {
            // The type may be followed by a transition, or by the conditions that the signal meets.
            let (kind, rest) =
                name.split_at(name.find(['+', CONDITION_SEPARATOR]).unwrap_or(name.len()));
            if let Some(title) = titles.get(kind) {
                let numbers = found.entry(format!("{title}{rest}")).or_default();
                numbers.push(*number);
            }
        }
        found
    }

    /// Adds the titles of signal types as aliases, except those that would be ambiguous.
    pub fn add_titles<'a>(&mut self, titles: impl IntoIterator<Item = (&'a str, &'a str)>) {
        let found = self.activities_by_title(titles);
        // An activity that is shown under a title leaves its own name free for another.
        let renamed: Vec<Activity> = found
            .iter()
            .filter(|(title, numbers)| {
                numbers.len() == 1 && !self.numbers.contains_key(title.as_str())
            })
            .map(|(_, numbers)| numbers[0])
            .collect();
        for (title, numbers) in found {
            let is_taken = self.numbers.get(&*title).is_some_and(|other| !renamed.contains(other));
            if !is_taken && let [number] = &numbers[..] {
                self.add_alias(*number, &title);
            }
        }
    }

    /// Swaps each name with its alias.
    pub fn swap_names_with_aliases(&mut self) {
        let titles: HashMap<Activity, Box<str>> = std::mem::take(&mut self.aliases)
            .into_iter()
            .map(|(title, number)| (number, title))
            .collect();
        for (kind, number) in std::mem::take(&mut self.numbers) {
            match titles.get(&number) {
                Some(title) => {
                    self.numbers.insert(title.clone(), number);
                    self.aliases.insert(kind, number);
                }
                None => drop(self.numbers.insert(kind, number)),
            }
        }
    }
}

/// The values of all variables, numbered from 1. Number 0 means unknown.
#[derive(Clone, Default)]
pub(super) struct ValueInterner {
    pub texts: Vec<Box<str>>,
    numbers: HashMap<Box<str>, u32>,
    pub bytes: usize,
    /// Decoded when a report first reads items.
    pub item_lists: OnceLock<Arc<ItemLists>>,
}

impl ValueInterner {
    pub fn get(&self, text: &str) -> Option<u32> {
        match text {
            "" => Some(0),
            text => self.numbers.get(text).copied(),
        }
    }

    /// Returns the values whose numbers are marked in `keep`, and the new number for each old one.
    pub fn compact(&self, keep: &[bool]) -> (ValueInterner, Vec<u32>) {
        let mut kept = ValueInterner::default();
        let mut numbers = vec![0];
        for (text, keep) in self.texts.iter().zip(&keep[1..]) {
            numbers.push(if *keep { kept.add(text) } else { 0 });
        }
        (kept, numbers)
    }

    pub fn add(&mut self, text: &str) -> u32 {
        self.item_lists.take();
        self.texts.push(text.into());
        self.bytes += 2 * (text.len() + 32);
        let number = self.texts.len() as u32;
        self.numbers.insert(text.into(), number);
        number
    }
}
