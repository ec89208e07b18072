//! Compiles the `topic` key of journeys and messages.

use super::JourneyCompiler;
use crate::customers::contact::addressed::{Tree, are_fields_written_to_customer};
use crate::customers::contact::message::{MessageOptions, subscribe_links};
use crate::customers::contact::topic::check_name;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::definition::{Location, Slug};
use crate::language::document::{Node, NodeKind};
use std::collections::BTreeMap;

/// Whether the keys of a webhook or call name the customer as its recipient.
fn is_written_to_customer(kind: ActionKind, entries: &BTreeMap<&str, (&Node, Location)>) -> bool {
    let fields = if kind.has_body_key() {
        entries.get("body").map(|(body, _)| body.fields()).unwrap_or_default()
    } else {
        entries.iter().map(|(name, (node, _))| (*name, *node)).collect()
    };
    are_fields_written_to_customer(&fields)
}

impl JourneyCompiler<'_> {
    pub(super) fn set_journey_topic(&mut self, topic: Option<&Slug>) {
        if let Some(topic) = topic {
            self.register_topic_reference(&topic.text, &topic.place);
            self.topic = Some(topic.text.clone());
        }
    }

    /// Adds a message's topic to its other options.
    pub(super) fn add_message_topic(
        &mut self,
        kind: ActionKind,
        entries: &BTreeMap<&str, (&Node, Location)>,
        options: &mut MessageOptions,
    ) {
        let text = |key: &str| match &entries.get(key)?.0.kind {
            NodeKind::Text(text) => Some(text.clone()),
            _ => None,
        };

        let is_email = kind.has_destination(Destination::Relay);
        for key in ["text", "html"].into_iter().filter(|_| is_email) {
            for topic in subscribe_links(&text(key).unwrap_or_default()) {
                if !topic.is_empty() {
                    self.register_topic_reference(topic, &entries[key].1);
                }
            }
        }

        let is_exempt = options.required || options.internal == Some(true);
        options.topic = self.topic.clone().filter(|_| !is_exempt);
        let Some((_, at)) = entries.get("topic") else {
            return;
        };

        let name = text("topic").unwrap_or_default();
        let policy = self.known.contact.clone();
        if kind.has_destination(Destination::Worker) {
            options.call_topic = text("topic").filter(|_| !is_exempt);
            if policy.as_ref().is_none_or(|policy| policy.topic(&name).is_none()) {
                return;
            }
        } else if is_email && policy.as_ref().is_some_and(|policy| policy.topics().is_empty()) {
            // Files from earlier releases may have this key, and must still publish.
            self.problems.warning(
                at,
                "`topic` has no effect yet, because the contact policy has no topics",
                "add it to the policy's `topics`, or remove the key",
            );
            options.topic = Some(name).filter(|name| !is_exempt && check_name(name).is_ok());
            return;
        } else if check_name(&name).is_ok() {
            self.register_topic_reference(&name, at);
            options.topic = (!is_exempt).then_some(name);
        } else {
            let what = "`topic` is not a valid topic name";
            let help = "write a fixed name in lower case, such as promotions";
            // Earlier releases ignored this key in an email, and their published versions must
            // still compile.
            if is_email && policy.is_none() {
                self.problems.warning(at, what, help);
            } else {
                self.problems.error_with_help(at, what, help);
            }
            return;
        }

        let to = text("to").unwrap_or_default();
        let sends_messages = self.known.definitions.get(&to).is_some_and(|d| d.has_messages());
        if is_exempt {
            self.problems.warning(at, "`topic` is ignored, because required and internal messages are sent despite opt-outs", "remove one of the two keys");
        } else if !is_email
            && !sends_messages
            && !is_written_to_customer(kind, entries)
            && policy.is_some_and(|policy| !policy.names_channel(&to))
        {
            let what =
                format!("opt-outs from this topic do not apply, because `{to}` is not a channel");
            let help = "add it to `channels` in the contact policy";
            if kind.has_destination(Destination::Worker) {
                self.problems.warning(at, what, help);
            } else {
                self.problems.error_with_help(at, what, help);
            }
        }
    }

    /// Checks that a topic exists. An unknown topic is an error, because messages on a misspelt
    /// topic would reach people who have opted out.
    fn register_topic_reference(&mut self, name: &str, at: &Location) {
        if let Some(policy) = &self.known.contact
            && let Err(why) = policy.require_topic(name)
        {
            self.problems.error(at, why);
        }
    }
}
