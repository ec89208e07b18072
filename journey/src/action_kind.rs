//! The kinds of action and their requirements. Code that depends on the kind uses exhaustive matches, here and in
//! `engine/src/actions`, so that the compiler finds every place that a new kind must handle.

use std::fmt;

/// What an action does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ActionKind {
    /// Sends a body to an endpoint.
    Webhook,
    /// Writes a line to the server's log.
    Log,
    /// Sends an e-mail.
    Email,
    /// Opens a task for people.
    Task,
    /// Changes a record in another application.
    Update,
    /// Makes one.
    Create,
    /// Turns one into another.
    Convert,
    /// Tags one.
    Tag,
    /// Sends a signal to the same customer, or to another.
    Signal,
    /// Has a program do something.
    Call,
}

impl ActionKind {
    /// All of them, in the order in which they are listed.
    pub const ALL: [ActionKind; 10] = [
        ActionKind::Webhook,
        ActionKind::Log,
        ActionKind::Email,
        ActionKind::Task,
        ActionKind::Update,
        ActionKind::Create,
        ActionKind::Convert,
        ActionKind::Tag,
        ActionKind::Signal,
        ActionKind::Call,
    ];

    /// The key that a journey names it by; also its stored form.
    pub fn word(self) -> &'static str {
        match self {
            ActionKind::Webhook => "webhook",
            ActionKind::Log => "log",
            ActionKind::Email => "email",
            ActionKind::Task => "task",
            ActionKind::Update => "update",
            ActionKind::Create => "create",
            ActionKind::Convert => "convert",
            ActionKind::Tag => "tag",
            ActionKind::Signal => "signal",
            ActionKind::Call => "call",
        }
    }

    /// The kind of this name, if there is one.
    pub fn named(word: &str) -> Option<ActionKind> {
        ActionKind::ALL.into_iter().find(|kind| kind.word() == word)
    }

    /// Whether somebody else does it: it is not attempted, but taken by a person or a program, who settles it.
    pub fn is_work(self) -> bool {
        matches!(self, ActionKind::Task | ActionKind::Call)
    }

    /// The keys that it knows; `None`: it takes whatever it is given.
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
                "required",
                "internal",
                "only_in_stage",
                "await",
            ]),
            ActionKind::Signal => Some(&["to", "type", "data", "attributes", "await"]),
            ActionKind::Webhook => Some(&["to", "body", "required", "only_in_stage", "await"]),
            ActionKind::Log
            | ActionKind::Task
            | ActionKind::Update
            | ActionKind::Create
            | ActionKind::Convert
            | ActionKind::Tag
            | ActionKind::Call => None,
        }
    }

    /// Whether it can be a message to the customer. A webhook or call is one if the contact policy names its channel.
    pub fn can_be_message(self) -> bool {
        match self {
            ActionKind::Email | ActionKind::Webhook | ActionKind::Call => true,
            ActionKind::Log
            | ActionKind::Task
            | ActionKind::Update
            | ActionKind::Create
            | ActionKind::Convert
            | ActionKind::Tag
            | ActionKind::Signal => false,
        }
    }

    /// Whether `to` names an endpoint, whose limits its attempts wait for.
    pub fn has_endpoint(self) -> bool {
        match self {
            ActionKind::Webhook
            | ActionKind::Update
            | ActionKind::Create
            | ActionKind::Convert
            | ActionKind::Tag => true,
            ActionKind::Log
            | ActionKind::Email
            | ActionKind::Task
            | ActionKind::Signal
            | ActionKind::Call => false,
        }
    }
}

impl fmt::Display for ActionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

#[cfg(test)]
mod tests {
    use super::ActionKind;

    #[test]
    fn each_kind_is_found_by_its_word() {
        for kind in ActionKind::ALL {
            assert_eq!(ActionKind::named(kind.word()), Some(kind));
        }
        assert_eq!(ActionKind::named("fax"), None);
    }
}
