//! Finds invitations to different events that would overwrite each other in the reader's calendar.

use super::actions;
use crate::language::compiled::{Action, Body, CompiledJourney};
use crate::language::definition::{self, Problems};

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let mut earlier: Vec<[String; 3]> = Vec::new();
    for (written, action) in actions(definition, compiled) {
        let Some([id, title, starts]) = written_entry(action) else { continue };
        let is_other_event = earlier.iter().any(|[other_id, other_title, other_start]| {
            *other_id == id && *other_title != title && *other_start != starts
        });
        if is_other_event {
            problems.warning(
                &written.place,
                "this invitation has another title and start than an earlier one, but replaces it in the reader's calendar",
                "if it is a separate event, give its `calendar` an `id` of its own",
            );
        }
        earlier.push([id, title, starts]);
    }
}

/// The `id`, `title` and `starts` of an email's calendar entry, as they are written.
fn written_entry(action: &Action) -> Option<[String; 3]> {
    let Body::Map(keys) = &action.body else { return None };
    let Body::Map(entry) = keys.get("calendar").filter(|_| action.options.has_extras)? else {
        return None;
    };
    Some(["id", "title", "starts"].map(|key| match entry.get(key) {
        Some(Body::Plain(value)) => value.to_text(),
        Some(Body::Text(template)) => template.source.clone(),
        _ => String::new(),
    }))
}
