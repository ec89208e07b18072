//! What an incident is about.

use super::Reason;

/// The message of an incident.
pub type IncidentMessage = Reason<IncidentCode>;

/// The causes that an incident's place does not reveal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentCode {
    /// The expression with this source could not be evaluated.
    Uncomputable(String),
}

impl IncidentMessage {
    pub fn uncomputable(source: &str, error: &str) -> Self {
        let text = format!("`{source}` cannot be computed: {error}");
        Reason::new(IncidentCode::Uncomputable(source.to_owned()), text)
    }

    pub fn repeat_ended(source: &str, error: &str) -> Self {
        let text = format!("`{source}`: {error}; the repeat ends");
        Reason::new(IncidentCode::Uncomputable(source.to_owned()), text)
    }
}
