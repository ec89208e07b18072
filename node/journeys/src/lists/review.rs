//! Sums up what an enrolment would do for one person, whether they come from a file or an audience.

use sojourn_engine::actions::gate::{Prediction, Refusal};
use sojourn_journey::executions::event::{Event, EventKind};

/// The API's code for an execution that would fail at once. Its reason may differ for each person.
pub(crate) const INCIDENT_CODE: &str = "incident";

/// Whether a person would get a message.
pub(crate) enum DeliveryPrediction {
    Contacted,
    /// Nothing is known to stop a message, but its address depends on later data.
    RecipientUnknown(Refusal),
    /// Every message would be stopped. This is the reason for the first.
    Refused(Refusal),
    NoMessages,
}

impl DeliveryPrediction {
    /// Whether a review counts the person as a recipient.
    pub fn is_contacted(&self) -> bool {
        matches!(self, DeliveryPrediction::Contacted | DeliveryPrediction::RecipientUnknown(_))
    }

    pub fn of_messages(messages: Vec<Prediction>) -> DeliveryPrediction {
        if messages.iter().any(Result::is_ok) {
            return DeliveryPrediction::Contacted;
        }

        let is_certain = |why: &Refusal| why.code != Refusal::RECIPIENT_UNKNOWN;
        match messages.into_iter().filter_map(Result::err).min_by_key(is_certain) {
            Some(why) if is_certain(&why) => DeliveryPrediction::Refused(why),
            Some(why) => DeliveryPrediction::RecipientUnknown(why),
            None => DeliveryPrediction::NoMessages,
        }
    }
}

/// Describes the incident among an execution's predicted events, if there is one.
pub(crate) fn predicted_incident(events: &[Event]) -> Option<String> {
    events.iter().find_map(|event| match &event.what {
        EventKind::Incident { message, .. } => Some(format!("the journey would fail: {message}")),
        _ => None,
    })
}
