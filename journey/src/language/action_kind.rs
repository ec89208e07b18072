//! The kinds of action and their properties. Other code never compares kinds: it asks for a
//! property, or matches exhaustively, so that the compiler finds every place that a new kind must
//! handle.

use crate::data::list::ListEdit;

/// The kind of an action. Its name in snake case is both its key in a journey and its stored form.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
    strum::VariantArray,
)]
#[strum(serialize_all = "snake_case")]
pub enum ActionKind {
    /// Sends a body to an endpoint.
    Webhook,
    /// Writes a line to the server's log.
    Log,
    /// Sends an email.
    Email,
    /// Opens a task for a person.
    Task,
    /// Updates a record in another application.
    Update,
    /// Creates a record in another application.
    Create,
    /// Converts a record to another type, such as a lead to a contact.
    Convert,
    /// Tags a record in another application.
    Tag,
    /// Sends a signal to the same customer or to another.
    Signal,
    /// Asks a worker to do something.
    Call,
    /// Adds tags to the customer.
    AddTags,
    /// Removes tags from the customer.
    RemoveTags,
}

/// Where an action is delivered. Kinds with the same destination share its queues, limits and
/// checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// The endpoint that `to` names.
    Endpoint,
    /// The email relay.
    Relay,
    /// A person, who finds the action in the task list.
    Person,
    /// A worker, which leases the action.
    Worker,
    /// The journeys of a customer in this workspace.
    Journeys,
    /// The server's log.
    Log,
}

impl ActionKind {
    /// All kinds, in the order in which messages list them.
    pub const ALL: &[ActionKind] = <ActionKind as strum::VariantArray>::VARIANTS;

    /// The kind's name as written in a journey, such as `webhook`.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The kind with this name, if there is one.
    pub fn from_name(word: &str) -> Option<ActionKind> {
        word.parse().ok()
    }

    /// Where actions of this kind are delivered.
    pub fn destination(self) -> Destination {
        match self {
            Self::Webhook | Self::Update | Self::Create | Self::Convert | Self::Tag => {
                Destination::Endpoint
            }
            Self::Email => Destination::Relay,
            Self::Task => Destination::Person,
            Self::Call => Destination::Worker,
            Self::Signal | Self::AddTags | Self::RemoveTags => Destination::Journeys,
            Self::Log => Destination::Log,
        }
    }

    pub fn has_destination(self, destination: Destination) -> bool {
        self.destination() == destination
    }

    /// Whether `to` names an endpoint, whose limits apply to the action's attempts.
    pub fn has_endpoint(self) -> bool {
        self.has_destination(Destination::Endpoint)
    }

    /// Whether a person or worker takes the action and reports its result, instead of the server
    /// attempting it.
    pub fn is_done_externally(self) -> bool {
        match self.destination() {
            Destination::Person | Destination::Worker => true,
            Destination::Endpoint
            | Destination::Relay
            | Destination::Journeys
            | Destination::Log => false,
        }
    }

    /// Whether the action leaves the cluster, so that a sandbox must capture it.
    pub fn is_outgoing(self) -> bool {
        match self.destination() {
            Destination::Endpoint | Destination::Relay | Destination::Worker => true,
            Destination::Person | Destination::Journeys | Destination::Log => false,
        }
    }

    /// Whether the action sends only the value of its `body` key, and rejects unknown keys. Other
    /// kinds send all their keys.
    pub fn has_body_key(self) -> bool {
        match self {
            Self::Webhook => true,
            Self::Log
            | Self::Email
            | Self::Task
            | Self::Update
            | Self::Create
            | Self::Convert
            | Self::Tag
            | Self::Signal
            | Self::AddTags
            | Self::RemoveTags
            | Self::Call => false,
        }
    }

    /// Makes the edit for the action's tags, if it changes the customer's own.
    pub fn list_edit(self) -> Option<fn(Vec<String>) -> ListEdit> {
        match self {
            Self::AddTags => Some(ListEdit::adding),
            Self::RemoveTags => Some(ListEdit::removing),
            Self::Webhook
            | Self::Log
            | Self::Email
            | Self::Task
            | Self::Update
            | Self::Create
            | Self::Convert
            | Self::Tag
            | Self::Signal
            | Self::Call => None,
        }
    }

    /// Whether the action sends a signal whose type its author chooses.
    pub fn sends_named_signal(self) -> bool {
        match self {
            Self::Signal => true,
            Self::Webhook
            | Self::Log
            | Self::Email
            | Self::Task
            | Self::Update
            | Self::Create
            | Self::Convert
            | Self::Tag
            | Self::AddTags
            | Self::RemoveTags
            | Self::Call => false,
        }
    }

    pub fn changes_tags(self) -> bool {
        self.list_edit().is_some()
    }

    /// The keys that the action accepts, or `None` if it accepts any.
    pub fn keys(self) -> Option<&'static [&'static str]> {
        match self {
            ActionKind::Email => Some(&[
                "to",
                "subject",
                "text",
                "html",
                "template",
                "with",
                "reply_to",
                "cc",
                "bcc",
                "attach",
                "calendar",
                "track",
                "required",
                "internal",
                "topic",
                "only_in_stage",
                "ab_test",
                "await",
            ]),
            ActionKind::Signal => Some(&["to", "type", "data", "attributes", "await"]),
            ActionKind::AddTags | ActionKind::RemoveTags => Some(&["tags", "attribute", "await"]),
            ActionKind::Webhook => {
                Some(&["to", "body", "operation", "required", "topic", "only_in_stage", "await"])
            }
            ActionKind::Log
            | ActionKind::Task
            | ActionKind::Update
            | ActionKind::Create
            | ActionKind::Convert
            | ActionKind::Tag
            | ActionKind::Call => None,
        }
    }

    /// Whether the action can count as a message to the customer. A webhook or call counts as one
    /// if its recipient is the customer, or the contact policy lists its target as a channel.
    pub fn can_be_message(self) -> bool {
        match self {
            ActionKind::Email | ActionKind::Webhook | ActionKind::Call => true,
            ActionKind::Log
            | ActionKind::Task
            | ActionKind::Update
            | ActionKind::Create
            | ActionKind::Convert
            | ActionKind::Tag
            | ActionKind::AddTags
            | ActionKind::RemoveTags
            | ActionKind::Signal => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ActionKind;

    #[test]
    fn each_action_kind_is_found_by_its_name() {
        for &kind in ActionKind::ALL {
            assert_eq!(ActionKind::from_name(kind.word()), Some(kind));
        }
        assert_eq!(ActionKind::from_name("fax"), None);
    }
}
