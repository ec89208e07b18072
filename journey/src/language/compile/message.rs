//! The keys that control when a message may be sent.

use super::JourneyCompiler;
use crate::customers::contact::message::MessageOptions;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::definition::Location;
use crate::language::document::{Node, NodeKind};
use crate::language::place::{Part, Place};
use std::collections::BTreeMap;

/// The words that mark a request for payment. One that follows an order has the same place in a
/// journey as a welcome, so only its name tells them apart.
const PAYMENT_REQUEST_WORDS: [&str; 4] = ["pay", "unpaid", "overdue", "demand"];

fn asks_for_payment(entries: &BTreeMap<&str, (&Node, Location)>) -> bool {
    ["template", "subject"].into_iter().filter_map(|key| entries.get(key)).any(|(node, _)| {
        let NodeKind::Text(name) = &node.kind else { return false };
        name.split(|c: char| !c.is_alphanumeric())
            .any(|word| PAYMENT_REQUEST_WORDS.iter().any(|known| word.eq_ignore_ascii_case(known)))
    })
}

impl JourneyCompiler<'_> {
    /// Reads `required`, `internal`, `topic` and `only_in_stage` of the action at `place`.
    pub(super) fn message_options(
        &mut self,
        kind: ActionKind,
        place: &str,
        entries: &BTreeMap<&str, (&Node, Location)>,
    ) -> MessageOptions {
        if !kind.can_be_message() {
            return MessageOptions::default();
        }

        let mut flag = |key: &str| {
            let (node, at) = entries.get(key)?;
            match node.kind {
                NodeKind::Bool(value) => return Some(value),
                // A call passes any key on to its worker, which may give it a meaning of its own.
                _ if kind.has_destination(Destination::Worker) => {}
                _ => self.problems.warning(
                    at,
                    format!("`{key}` is ignored because it is {}", node.describe()),
                    "write true or false, without quotes",
                ),
            }
            None
        };
        let mut options = MessageOptions {
            required: flag("required") == Some(true),
            internal: kind.has_destination(Destination::Relay).then(|| flag("internal")).flatten(),
            only_in_stage: flag("only_in_stage"),
            asks_for_payment: asks_for_payment(entries),
            ..MessageOptions::default()
        };
        self.add_message_topic(kind, entries, &mut options);

        let Place { stage, part, .. } = Place::parse(place);
        if matches!(part, Part::Remind(_)) {
            options.only_in_stage.get_or_insert(true);
        }
        let during_visit =
            self.staying || (stage.is_some() && !matches!(part, Part::Leave | Part::Transition(_)));
        options.lapses_if_overtaken =
            !during_visit && options.only_in_stage.take_if(|is_tied| *is_tied).is_some();
        options
    }
}
