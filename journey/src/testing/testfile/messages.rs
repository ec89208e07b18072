//! Compares the messages that a step sent or withdrew with those that it expects.

use super::form::{Expect, ExpectedMessage};
use super::write::Fields;
use super::{StepEffects, TestRun, extras};
use crate::data::value::Value;
use crate::executions::event::Action;
use crate::language::email_extras::EmailExtras;
use crate::testing::simulate::Message;
use serde_json::json;

/// The key (`sent` or `withdrawn`), the expected messages and the actual messages.
type MessageComparison<'a> = (&'static str, &'a [ExpectedMessage], Vec<&'a Message>);

impl TestRun<'_> {
    pub(super) fn compare_messages(&self, expect: &Expect, did: &StepEffects) -> Vec<String> {
        let wrong = self.message_comparisons(expect, did).filter(|list| !messages_match(list));
        let failure = |(key, expected, found): MessageComparison<'_>| {
            let found: Vec<String> = found.into_iter().map(describe).collect();
            format!("{key}: expected {}, found [{}]", json!(expected), found.join(", "))
        };
        wrong.map(failure).collect()
    }

    /// Builds `sent` and `withdrawn` expectations that match the actual messages, but only for the
    /// keys that the step already checks.
    pub(super) fn found_messages(&self, expect: &Expect, did: &StepEffects) -> Fields {
        let field = |list: MessageComparison<'_>| {
            let places = list.2.iter().map(|message| &message.action.place);
            let found = if messages_match(&list) {
                json!(list.1)
            } else {
                json!(places.collect::<Vec<_>>())
            };
            (list.0, found)
        };
        self.message_comparisons(expect, did).map(field).collect()
    }

    fn message_comparisons<'a>(
        &'a self,
        expect: &'a Expect,
        did: &StepEffects,
    ) -> impl Iterator<Item = MessageComparison<'a>> {
        let (sent, withdrawn) = self
            .simulation
            .messages()
            .iter()
            .skip(did.first_message)
            .partition(|message| message.withdrawn.is_none());
        let lists = [("sent", &expect.sent, sent), ("withdrawn", &expect.withdrawn, withdrawn)];
        (lists.into_iter())
            .filter_map(|(key, expected, found)| Some((key, expected.as_deref()?, found)))
    }
}

fn messages_match((_, expected, found): &MessageComparison<'_>) -> bool {
    expected.len() == found.len() && expected.iter().zip(found).all(|(e, m)| is_match(e, &m.action))
}

fn is_match(expected: &ExpectedMessage, found: &Action) -> bool {
    let is_action = |name: &String| *name == found.kind.word() || *name == found.place;
    let is_subject = |text: &String| field(found, "subject").as_ref() == Some(text);
    let is_template = |name: &String| field(found, "template").as_ref() == Some(name);
    match expected {
        ExpectedMessage::Any(text) => {
            is_action(text) || is_subject(text) || is_template(text) || *text == found.to
        }
        ExpectedMessage::Each {
            action,
            subject,
            template,
            to,
            cc,
            bcc,
            attach,
            calendar,
            track,
        } => {
            let extras = EmailExtras::read(&found.fields()).unwrap_or_default();
            action.iter().all(is_action)
                && subject.iter().all(is_subject)
                && template.iter().all(is_template)
                && to.iter().all(|to| *to == found.to)
                && cc.iter().all(|cc| *cc == extras.cc)
                && bcc.iter().all(|bcc| *bcc == extras.bcc)
                && attach.iter().all(|names| extras::attachments_match(names, &extras.attachments))
                && calendar.iter().all(|wanted| extras::invitation_matches(wanted, &extras))
                && track.iter().all(|track| *track != extras.is_untracked)
        }
    }
}

fn field(action: &Action, name: &str) -> Option<String> {
    action.fields().get(name).map(Value::to_text)
}

fn describe(message: &Message) -> String {
    let Message { action, withdrawn, .. } = message;
    let subject = field(action, "subject")
        .or_else(|| field(action, "template"))
        .map_or_else(String::new, |text| format!(" {text:?}"));
    let why = withdrawn.as_ref().map_or_else(String::new, |why| format!("; {why}"));
    let extras = extras::describe(&EmailExtras::read(&action.fields()).unwrap_or_default());
    format!("{}{subject} to {}{extras} ({}{why})", action.kind, action.to, action.place)
}
