//! The keys that control when a message may be sent.

use super::JourneyCompiler;
use crate::customers::contact::message::MessageOptions;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::definition::Location;
use crate::language::document::{Node, NodeKind};
use crate::language::place::{Part, Place};
use std::collections::BTreeMap;

/// A request for payment that follows an order has the same place in a journey as a welcome, so only
/// its name tells them apart. A word of the second list outweighs those of the first.
const DEMAND_WORDS: [&str; 7] =
    ["pay", "unpaid", "due", "overdue", "outstanding", "demand", "reminder"];
const COURTESY_WORDS: [&str; 6] = ["welcome", "thank", "thanks", "receipt", "paid", "confirmation"];

fn is_named_as_demand(entries: &BTreeMap<&str, (&Node, Location)>) -> bool {
    let names =
        ["template", "subject"].into_iter().filter_map(|key| match &entries.get(key)?.0.kind {
            NodeKind::Text(name) => Some(name),
            _ => None,
        });
    let outside_tags =
        names.flat_map(|name| name.split('}')).filter_map(|part| part.split('{').next());
    let words = outside_tags.flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
    let words = Vec::from_iter(words.map(str::to_ascii_lowercase));

    let has_any = |known: &[&str]| words.iter().any(|word| known.contains(&word.as_str()));
    has_any(&DEMAND_WORDS) && !has_any(&COURTESY_WORDS)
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
