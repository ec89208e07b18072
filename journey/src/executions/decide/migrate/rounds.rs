//! Moves the [newest rounds](Execution::newest_rounds) of emails to members to their places in the
//! new version, where the next rounds replace them.

use crate::executions::event::EventKind;
use crate::executions::execution::Execution;
use crate::executions::migration::{MigrationVersions, counterparts};
use crate::executions::notes::newest_round_event;
use crate::language::compiled::Action;
use std::collections::BTreeMap;

/// The events that move the notes. One whose email has no counterpart stays where it is, unless
/// another email takes that place.
pub(super) fn move_newest_rounds(
    versions: MigrationVersions<'_>,
    before: &Execution,
) -> Vec<EventKind> {
    let known: BTreeMap<&str, u64> = before.newest_rounds().collect();
    if known.is_empty() {
        return Vec::new();
    }

    let places = map_email_places(versions);
    let mut moved: BTreeMap<String, u64> = BTreeMap::new();
    for (&place, &number) in &known {
        let new_place = match places.get(place) {
            Some(&counterpart) => counterpart.to_owned(),
            // Sharing a note would make one of two different emails replace the other.
            None if places.values().any(|taken| *taken == place) => format!("removed/{number}"),
            None => place.to_owned(),
        };

        // Two stages may map to the same one.
        let newest = moved.entry(new_place).or_default();
        *newest = number.max(*newest);
    }

    let vacated = known.keys().filter(|place| !moved.contains_key(**place));
    let changed = moved.iter().filter(|(place, number)| known.get(place.as_str()) != Some(*number));
    vacated
        .map(|place| newest_round_event(place, None))
        .chain(changed.map(|(place, number)| newest_round_event(place, Some(*number))))
        .collect()
}

/// The new place of each email to members in a repeat or reminder, by its old place. Within a list
/// of actions, such emails are paired in order.
fn map_email_places(versions: MigrationVersions<'_>) -> BTreeMap<&str, &str> {
    let mut places = BTreeMap::new();
    for old in &versions.old.stages {
        let Some(new) = versions.counterpart(&old.name) else { continue };
        for (old, new) in counterparts::pair_repeats(&old.repeats, &new.repeats) {
            let Some(old) = old else { continue };
            places.extend(email_places(&old.actions).zip(email_places(&new.actions)));
        }
        for (old, new) in counterparts::pair_reminders(&old.reminders, &new.reminders) {
            let Some(old) = old else { continue };
            places.extend(email_places(&old.actions).zip(email_places(&new.actions)));
        }
    }
    places
}

fn email_places(actions: &[Action]) -> impl Iterator<Item = &str> {
    let emails = actions.iter().filter(|action| action.is_email_to_members());
    emails.map(|email| email.place.as_str())
}
