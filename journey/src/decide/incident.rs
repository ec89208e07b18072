//! Incidents: what a person should look at. One ends when its cause is gone, and otherwise by hand.

use super::{Deciding, Refusal};
use crate::event::{By, EventKind};
use crate::execution::{Incident, Owed};
use crate::feature::Feature;

/// How the message begins where an action could not be made.
pub(super) const NOT_OWED: &str = "action not owed";
/// From this attempt in a row on, an action that fails is an incident though it is tried again: attempts may go on for
/// days.
const FAILING: u32 = 8;

impl Deciding<'_> {
    /// Records an incident, unless it is the unresolved one over again.
    pub(crate) fn incident(&mut self, place: &str, message: String) {
        let known = self
            .state
            .incident
            .as_ref()
            .is_some_and(|i| i.place == place && i.message == message);
        if !known {
            self.emit(EventKind::Incident {
                place: place.to_owned(),
                message,
                action: None,
            });
        }
    }

    /// Something could be computed: the incident that it could not is over.
    pub(super) fn computed(&mut self, place: &str, source: &str) {
        let about = |i: &&Incident| {
            let quoted = i.message.strip_prefix('`');
            let rest = quoted.and_then(|text| text.strip_prefix(source));
            i.action.is_none() && i.place == place && rest.is_some_and(|r| r.starts_with('`'))
        };
        if let Some(number) = self.state.incident.as_ref().filter(about).map(|i| i.number) {
            self.cleared(number, None);
        }
    }

    /// A variable got a value: the incident that it could not is over.
    pub(super) fn variable_set(&mut self, name: &str) {
        let about = |i: &&Incident| i.place.strip_prefix("variable/") == Some(name);
        if let Some(number) = self.state.incident.as_ref().filter(about).map(|i| i.number) {
            self.cleared(number, None);
        }
    }

    /// At the end of a decision: what could not be computed does not matter any more once the stage is left or the
    /// execution has ended.
    pub(crate) fn clear_outlived(&mut self) {
        let Some(incident) = self.state.incident.as_ref() else {
            return;
        };
        if incident.action.is_some() || is_loss(incident) {
            return;
        }
        let stage = incident.place.strip_prefix("stage/");
        let stage = stage.map(|rest| rest.split_once('/').map_or(rest, |(stage, _)| stage));
        let left = stage.is_some_and(|stage| stage != self.state.visit.stage);
        if left || self.state.is_ended() {
            self.cleared(incident.number, None);
        }
    }

    fn cleared(&mut self, incident: u64, by: Option<By>) {
        if Feature::IncidentClearing.is_available_at(self.level) {
            self.emit(EventKind::IncidentCleared { incident, by });
        }
    }

    /// An attempt at an action failed, and another follows.
    pub(super) fn still_failing(&mut self, owed: &Owed, attempt: u32, error: &str) {
        let in_row = attempt.saturating_sub(owed.before);
        if in_row < FAILING || self.state.incident.is_some() {
            return;
        }
        self.emit(EventKind::Incident {
            place: owed.action.place.clone(),
            message: format!("action fails, and is tried again: attempt {attempt}: {error}"),
            action: Some(owed.number),
        });
    }

    /// By hand: failed actions are skipped, also the one that still is tried, and no incident is left.
    pub(super) fn clear_incident(&mut self, by: By) -> Result<(), Refusal> {
        let Some(incident) = self.state.incident.clone() else {
            return Err(Refusal::new("the execution has no incident"));
        };
        let fails = |o: &&Owed| Some(o.number) == incident.action && o.next.is_some();
        let failing = self.state.owed.iter().find(fails).map(|o| o.number);
        let failed = self.state.failed.iter().map(|f| f.number);
        let actions: Vec<u64> = failing.into_iter().chain(failed).collect();
        for action in actions {
            self.skip_action(action, by.clone())?;
        }
        let left = |i: &Incident| i.number == incident.number;
        if !self.state.incident.as_ref().is_some_and(left) {
            return Ok(());
        }
        self.require(Feature::IncidentClearing)?;
        self.cleared(incident.number, Some(by));
        Ok(())
    }
}

/// Whether it says that something was not done, or not kept, and will not be: nothing but a person ends that.
fn is_loss(incident: &Incident) -> bool {
    let place = &incident.place;
    let is_stage = place
        .strip_prefix("stage/")
        .is_some_and(|p| !p.contains('/'));
    // of a whole stage it is when deciding failed
    incident.message.starts_with(NOT_OWED)
        || place.contains("/keep/")
        || place == "facts"
        || is_stage
}
