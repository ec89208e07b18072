//! The purchase rules and goals by which a workspace's results are counted.

use super::credit::{CLICKED_SIGNAL, OPENED_SIGNAL};
use super::goals::JourneyGoal;
use super::order::Order;
use super::rules::PurchaseRules;
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use xxhash_rust::xxh3::Xxh3;

/// The default counts nothing.
#[derive(Clone, Debug, Default)]
pub struct ResultDefinitions {
    purchases: Arc<PurchaseRules>,
    goals: BTreeMap<String, JourneyGoal>,
    signal_types: BTreeSet<String>,
    fingerprint: u64,
}

impl ResultDefinitions {
    pub fn new(
        purchases: Arc<PurchaseRules>,
        goals: impl IntoIterator<Item = JourneyGoal>,
    ) -> ResultDefinitions {
        let goals = BTreeMap::from_iter(goals.into_iter().map(|goal| (goal.journey.clone(), goal)));
        let mut signal_types = BTreeSet::from_iter(purchases.signal_types().map(str::to_owned));
        if !purchases.is_empty() {
            signal_types.extend([OPENED_SIGNAL, CLICKED_SIGNAL].map(str::to_owned));
        }
        signal_types.extend(goals.values().flat_map(|goal| goal.goal.on.iter().cloned()));

        let mut definitions = ResultDefinitions { purchases, goals, signal_types, fingerprint: 0 };
        if !definitions.is_empty() {
            let mut hash = Xxh3::new();
            hash.update(&definitions.purchases.fingerprint().to_le_bytes());
            hash.update(definitions.main_currency().as_bytes());
            for goal in definitions.goals.values() {
                hash.update(&goal.fingerprint.to_le_bytes());
            }
            definitions.fingerprint = hash.digest().max(1);
        }
        definitions
    }

    pub fn none() -> &'static ResultDefinitions {
        static NONE: LazyLock<ResultDefinitions> = LazyLock::new(ResultDefinitions::default);
        &NONE
    }

    pub fn purchases(&self) -> &Arc<PurchaseRules> {
        &self.purchases
    }

    pub fn is_empty(&self) -> bool {
        self.purchases.is_empty() && self.goals.is_empty()
    }

    /// Changes whenever records must be counted again; 0 if there is nothing to count.
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Each journey that has a signal goal, with the goal's part of the fingerprint.
    pub fn goal_fingerprints(&self) -> impl Iterator<Item = (&str, u64)> {
        self.goals.iter().map(|(journey, goal)| (journey.as_str(), goal.fingerprint))
    }

    /// Whether a record is known to have been counted by these definitions. One without results
    /// cannot show that.
    pub fn is_current(&self, customer: &Customer) -> bool {
        customer.results.as_ref().map_or(0, |results| results.fingerprint) == self.fingerprint
    }

    /// The signal types from which results follow.
    pub fn signal_types(&self) -> impl Iterator<Item = &str> {
        self.signal_types.iter().map(String::as_str)
    }

    pub fn needs_signal(&self, kind: &str) -> bool {
        self.signal_types.contains(kind)
    }

    pub fn has_goal(&self, journey: &str) -> bool {
        self.goals.contains_key(journey)
    }

    pub(super) fn goal(&self, journey: &str) -> Option<&JourneyGoal> {
        self.goals.get(journey)
    }

    pub(super) fn goals(&self) -> impl Iterator<Item = &JourneyGoal> {
        self.goals.values()
    }

    pub(super) fn main_currency(&self) -> &str {
        self.purchases.main_currency().unwrap_or_default()
    }

    /// The entry that a signal with this event time would make in an empty ledger.
    pub(super) fn read_order(&self, signal: &Signal, occurred: Time) -> Option<Order> {
        self.purchases.read(signal, occurred).map(Order::from)
    }
}
