//! The keys that control when a message may be sent.

mod wording;

use super::JourneyCompiler;
use crate::customers::contact::message::MessageOptions;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::definition::Location;
use crate::language::document::{Node, NodeKind};
use crate::language::place::{Part, Place};
use std::collections::BTreeMap;

fn is_named_as_demand(entries: &BTreeMap<&str, (&Node, Location)>) -> bool {
    let names =
        ["template", "subject"].into_iter().filter_map(|key| match &entries.get(key)?.0.kind {
            NodeKind::Text(name) => Some(name.as_str()),
            _ => None,
        });
    wording::is_request(names)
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
            is_named_as_demand: is_named_as_demand(entries),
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
