//! Decides which emails of other journeys a goal table needs. A goal signal counts for the last
//! email before it, so such an email matters only as a *rival*: one that was sent between an email
//! of the goal's journey and a signal that could otherwise count for that.

use crate::limits::MAX_GOAL_EMAIL_WINDOW;
use std::collections::BTreeMap;

/// The times at which one record's actions succeeded and its goal signals occurred. Any action may
/// be an email, since only decoding it would tell.
#[derive(Default)]
pub(super) struct RivalFinder {
    own_actions: Vec<i64>,
    other_actions: BTreeMap<String, Vec<i64>>,
    signals: Vec<i64>,
    /// The latest time at which another of the customer's records may have an email or a signal.
    shared_until: Option<i64>,
}

impl RivalFinder {
    pub fn add_own_action(&mut self, time: i64) {
        self.own_actions.push(time);
    }

    pub fn add_other_action(&mut self, journey: &str, time: i64) {
        self.other_actions.entry(journey.to_owned()).or_default().push(time);
    }

    pub fn add_signal(&mut self, time: i64) {
        self.signals.push(time);
    }

    /// Prepares for questions, once all history has been added.
    pub fn finish(&mut self, shared_until: Option<i64>) {
        self.own_actions.sort_unstable();
        self.signals.sort_unstable();
        self.shared_until = shared_until;
    }

    /// The other journeys that may have sent a rival.
    pub fn rival_journeys(&self) -> impl Iterator<Item = &str> {
        self.other_actions
            .iter()
            .filter(|(_, times)| times.iter().any(|time| self.may_be_rival(*time)))
            .map(|(journey, _)| journey.as_str())
    }

    /// Whether another journey's email at this time may take the credit for a signal.
    pub fn may_be_rival(&self, time: i64) -> bool {
        let window = MAX_GOAL_EMAIL_WINDOW.0;
        if self.shared_until.is_some_and(|until| time <= until.saturating_add(window)) {
            return true;
        }

        let earlier_actions = self.own_actions.partition_point(|action| *action <= time);
        let last_action = self.own_actions[..earlier_actions].last();
        let next_signal = self.signals.get(self.signals.partition_point(|signal| *signal <= time));
        last_action
            .zip(next_signal)
            .is_some_and(|(action, signal)| signal.saturating_sub(*action) <= window)
    }
}
