//! The class of an outgoing message, which its record shows and which sets its priority.

use super::message::is_staff_email;
use crate::customers::broadcast;
use crate::customers::customer::Customer;
use crate::language::compiled::Action;

/// Why a message is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MessageClass {
    /// A transactional message, such as a receipt.
    Required,
    /// An internal message to a colleague.
    Staff,
    /// Any other action of a journey.
    #[default]
    Journey,
    Broadcast,
}

impl MessageClass {
    pub fn of(journey: &str, action: &Action, customer: &Customer) -> MessageClass {
        if broadcast::broadcast_of_journey(journey).is_some() {
            MessageClass::Broadcast
        } else if is_staff_email(action, customer) {
            MessageClass::Staff
        } else if action.options.required {
            MessageClass::Required
        } else {
            MessageClass::Journey
        }
    }

    /// The name in the API.
    pub fn word(self) -> &'static str {
        match self {
            MessageClass::Required => "required",
            MessageClass::Staff => "staff",
            MessageClass::Journey => "journey",
            MessageClass::Broadcast => "broadcast",
        }
    }
}
