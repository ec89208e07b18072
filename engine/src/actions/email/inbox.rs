//! The inbox that `dev` and `demo` deliver to when there is no relay, and that sandboxes capture
//! their actions in. It holds one node's newest messages, in memory.

use parking_lot::Mutex;
use prost::Message as _;
use sojourn_proto::v1::{Email, InboxMessage};
use std::collections::VecDeque;

/// The maximum number of messages.
const MAX_MESSAGES: usize = 1_000;
/// The maximum total size of the messages in bytes.
const MAX_TOTAL_BYTES: usize = 32 << 20;

/// The newest messages of all workspaces.
#[derive(Default)]
pub struct Inbox {
    contents: Mutex<InboxContents>,
}

#[derive(Default)]
struct InboxContents {
    /// Each message with its workspace, oldest first.
    messages: VecDeque<(String, InboxMessage)>,
    bytes: usize,
}

/// Creates an inbox message that is received now. Its ID is the start of its `Message-ID`.
pub(super) fn message(message_id: &str, email: Email) -> InboxMessage {
    InboxMessage {
        id: message_id.chars().take(12).collect(),
        received_at: crate::clock::wall().0,
        email: Some(email),
        ..InboxMessage::default()
    }
}

impl Inbox {
    /// Adds a message, drops the oldest ones beyond the limits, and returns what a relay would
    /// reply.
    pub(in crate::actions) fn add(&self, workspace: &str, message: InboxMessage) -> String {
        let reply = format!("delivered to the inbox as {}", message.id);
        let mut contents = self.contents.lock();
        contents.bytes += message.encoded_len();
        contents.messages.push_back((workspace.to_owned(), message));
        while (contents.messages.len() > MAX_MESSAGES || contents.bytes > MAX_TOTAL_BYTES)
            && let Some((_, oldest)) = contents.messages.pop_front()
        {
            contents.bytes -= oldest.encoded_len();
        }
        reply
    }

    /// The messages whose recipient contains `to` in any letter case, newest first and without
    /// their bodies.
    pub fn list(&self, workspace: &str, to: &str) -> Vec<InboxMessage> {
        let to = to.trim().to_lowercase();
        let contents = self.contents.lock();
        let summaries = contents.messages.iter().rev().filter(|m| m.0 == workspace).filter_map(
            |(_, message)| {
                let mut message = message.clone();
                let recipient = if let Some(request) = &mut message.request {
                    request.body = String::new();
                    request.to.to_lowercase()
                } else {
                    let email = message.email.as_mut()?;
                    email.text = None;
                    email.html = None;
                    email.calendar.clear();
                    email.to.to_lowercase()
                };
                recipient.contains(&to).then_some(message)
            },
        );
        summaries.collect()
    }

    /// Drops a workspace's messages for which `is_erased` returns true.
    pub fn forget(&self, workspace: &str, is_erased: impl Fn(&InboxMessage) -> bool) {
        let mut contents = self.contents.lock();
        let messages = &mut contents.messages;
        messages.retain(|(space, message)| space != workspace || !is_erased(message));
        contents.bytes = contents.messages.iter().map(|m| m.1.encoded_len()).sum();
    }

    /// Finds a message by ID, including its body.
    pub fn get(&self, workspace: &str, id: &str) -> Option<InboxMessage> {
        let contents = self.contents.lock();
        let found = contents
            .messages
            .iter()
            .rev()
            .find(|(space, message)| space == workspace && message.id == id);
        found.map(|(_, message)| message.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(id: usize, bytes: usize) -> InboxMessage {
        InboxMessage {
            id: id.to_string(),
            email: Some(Email {
                to: "Ann <ann@example.org>".into(),
                text: Some("x".repeat(bytes)),
                ..Email::default()
            }),
            ..InboxMessage::default()
        }
    }

    #[test]
    fn a_full_inbox_drops_its_oldest_messages() {
        for (added, bytes, kept) in
            [(MAX_MESSAGES + 5, 1, MAX_MESSAGES), (6, MAX_TOTAL_BYTES / 4, 3)]
        {
            let inbox = Inbox::default();
            for id in 0..added {
                inbox.add("shop", message(id, bytes));
            }
            let listed = inbox.list("shop", "ANN@");
            assert_eq!(listed.len(), kept);
            assert_eq!(listed[0].id, (added - 1).to_string());
            assert_eq!(inbox.get("shop", "0"), None);
        }
    }

    #[test]
    fn the_inbox_lists_only_the_messages_of_the_requested_workspace() {
        let inbox = Inbox::default();
        inbox.add("shop", message(1, 1));
        assert_eq!(inbox.get("shop", "1"), Some(message(1, 1)));
        assert_eq!(inbox.get("bank", "1"), None);
        assert!(inbox.list("bank", "").is_empty() && inbox.list("shop", "bob").is_empty());
    }
}
