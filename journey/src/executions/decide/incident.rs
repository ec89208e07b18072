//! Incidents: problems that need a person's attention. An incident ends when its cause is gone, or
//! is cleared manually.

use super::{DecisionBuilder, Refusal};
use crate::data::reason::{IncidentCode, IncidentMessage};
use crate::executions::event::{Attribution, EventKind};
use crate::executions::execution::{Incident, PendingAction};
use crate::language::place::{Item, Part, Place};

/// The prefix of the message for an action that could not be prepared. Test files expect it, so it
/// must not change.
pub(super) const ACTION_NOT_CREATED_PREFIX: &str = "action not owed";
/// The number of consecutive failures after which an action becomes an incident. Retries continue,
/// possibly for days.
const FAILURES_BEFORE_INCIDENT: u32 = 8;

/// The cause of an incident, which determines when it ends.
#[derive(Debug, PartialEq, Eq)]
enum IncidentCause<'a> {
    /// An action failed. Ends when the action succeeds or is skipped.
    FailedAction,
    /// An action or a value was dropped for good, or a decision panicked. Only a person can clear
    /// it.
    Loss,
    /// The named variable could not be set. Ends when it gets a value.
    Variable(&'a str),
    /// The expression with this source could not be evaluated. Ends when it evaluates successfully.
    Expression(&'a str),
    /// Ends only when the visit or the execution ends, which also clears `Variable` and
    /// `Expression` incidents.
    Other,
}

impl IncidentCause<'_> {
    fn from_incident(incident: &Incident) -> IncidentCause<'_> {
        let place = Place::parse(&incident.place);
        match (place.part, place.item, incident.message.code()) {
            _ if incident.action.is_some() => IncidentCause::FailedAction,
            (Part::Whole | Part::Facts, ..) | (_, Some(Item::Action(_) | Item::Keep(_)), _) => {
                IncidentCause::Loss
            }
            (Part::Variable(name), ..) => IncidentCause::Variable(name),
            (.., Some(IncidentCode::Uncomputable(source))) => IncidentCause::Expression(source),
            _ => IncidentCause::Other,
        }
    }
}

impl DecisionBuilder<'_> {
    /// Records an incident, unless it repeats the unresolved one.
    pub(crate) fn raise_incident(
        &mut self,
        place: impl ToString,
        message: impl Into<IncidentMessage>,
    ) {
        let place = place.to_string();
        let message = message.into();
        let open = self.state.incident.as_ref();
        if !open.is_some_and(|i| i.place == place && i.message.text() == message.text()) {
            self.emit(EventKind::Incident { place, message, action: None });
        }
    }

    /// Clears the incident, if any, that says `source` could not be evaluated at `place`.
    pub(super) fn clear_expression_incident(&mut self, place: &str, source: &str) {
        let about = |i: &&Incident| {
            i.place == place && IncidentCause::from_incident(i) == IncidentCause::Expression(source)
        };
        if let Some(number) = self.state.incident.as_ref().filter(about).map(|i| i.number) {
            self.emit_incident_cleared(number, None);
        }
    }

    /// Clears the incident, if any, that says this variable could not be set.
    pub(super) fn clear_variable_incident(&mut self, name: &str) {
        let about =
            |i: &&Incident| IncidentCause::from_incident(i) == IncidentCause::Variable(name);
        if let Some(number) = self.state.incident.as_ref().filter(about).map(|i| i.number) {
            self.emit_incident_cleared(number, None);
        }
    }

    /// Runs after each decision, and clears an incident that no longer matters because its stage or
    /// the execution has ended.
    pub(crate) fn clear_obsolete_incident(&mut self) {
        let Some(incident) = self.state.incident.as_ref() else {
            return;
        };
        if matches!(
            IncidentCause::from_incident(incident),
            IncidentCause::FailedAction | IncidentCause::Loss
        ) {
            return;
        }
        let stage = Place::parse(&incident.place).stage;
        let left = stage.is_some_and(|stage| stage != self.state.visit.stage);
        if left || self.state.is_ended() {
            self.emit_incident_cleared(incident.number, None);
        }
    }

    /// After a migration, clears an incident about an expression or variable of the old version.
    /// The incident is raised again if the new version has the same problem.
    pub(super) fn clear_old_version_incident(&mut self) {
        let variables = &self.compiled.variables;
        let about = |incident: &&Incident| match IncidentCause::from_incident(incident) {
            IncidentCause::Expression(_) => true,
            IncidentCause::Variable(name) => variables.iter().all(|variable| variable.name != name),
            IncidentCause::FailedAction | IncidentCause::Loss | IncidentCause::Other => false,
        };
        if let Some(number) = self.state.incident.as_ref().filter(about).map(|i| i.number) {
            self.emit_incident_cleared(number, None);
        }
    }

    fn emit_incident_cleared(&mut self, incident: u64, by: Option<Attribution>) {
        self.emit(EventKind::IncidentCleared { incident, by });
    }

    /// Reports an action that has failed repeatedly but will be retried.
    pub(super) fn report_repeated_failure(
        &mut self,
        owed: &PendingAction,
        attempt: u32,
        error: &str,
    ) {
        let in_row = attempt.saturating_sub(owed.before);
        if in_row < FAILURES_BEFORE_INCIDENT || self.state.incident.is_some() {
            return;
        }
        self.emit(EventKind::Incident {
            place: owed.action.place.clone(),
            message: format!(
                "action keeps failing and will be retried: attempt {attempt}: {error}"
            )
            .into(),
            action: Some(owed.number),
        });
    }

    /// Clears the incident manually and skips all failed actions, including one that is still being
    /// retried.
    pub(super) fn clear_incident(&mut self, by: Attribution) -> Result<(), Refusal> {
        let Some(incident) = self.state.incident.clone() else {
            return Err(Refusal::new("the execution has no incident"));
        };
        let fails = |o: &&PendingAction| Some(o.number) == incident.action && o.next.is_some();
        let failing = self.state.owed.iter().find(fails).map(|o| o.number);
        let failed = self.state.failures().map(|f| f.number);
        let actions: Vec<u64> = failing.into_iter().chain(failed).collect();
        for action in actions {
            self.skip_action(action, by.clone())?;
        }
        let left = |i: &Incident| i.number == incident.number;
        if self.state.incident.as_ref().is_some_and(left) {
            self.emit_incident_cleared(incident.number, Some(by));
        }
        Ok(())
    }
}
