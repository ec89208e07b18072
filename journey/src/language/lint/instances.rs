//! Finds journeys that would mix up a customer's bookings or orders, because they have no
//! `instance_key` or a signal lacks its field.

use crate::executions::split::CONVERTED_OUTCOME;
use crate::language::compiled::{CompiledJourney, FactPath, Reentry, Trigger};
use crate::language::definition::{self, Location, Problems};
use crate::language::expr::Expression;
use crate::language::seen::{Fields, MAX_FIELD_DEPTH, SeenNames, is_built_in};

/// The objects in signal types that stand for the customer, of whom there is only one.
const CUSTOMER_OBJECTS: [&str; 6] = ["account", "contact", "customer", "lead", "person", "user"];

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    seen: Option<&SeenNames>,
    problems: &mut Problems,
) {
    match (definition.instance_key.as_ref().zip(compiled.instance_key.as_ref()), seen) {
        (Some((written, key)), Some(seen)) => {
            warn_of_types_without_key(compiled, (key, &written.place), seen, problems);
        }
        (Some(_), None) => {}
        (None, _) => warn_of_rebooking(definition, compiled, problems),
    }
}

/// Catching up starts no run, so a new booking that overtakes the old one's cancellation is lost.
fn warn_of_rebooking(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let Some(written) = &definition.reorder_within else { return };
    // These journeys would refuse a prompt rebooking in any order of arrival.
    let refuses_rebooking = match compiled.reentry {
        Reentry::Never => true,
        Reentry::AfterExit { wait } => wait.0 > 0,
        Reentry::Concurrent => false,
    };
    if refuses_rebooking || compiled.reorder_within.is_none() {
        return;
    }

    let entry_types = compiled.entry.iter().flat_map(|rule| &rule.on);
    let mut bookings = entry_types.filter(|kind| looks_like_booking(compiled, kind));
    let pair = bookings.find_map(|booking| {
        let mut endings = cancellation_types(compiled);
        Some((booking, endings.find(|ending| are_about_same_object(booking, ending))?))
    });

    if let Some((booking, cancellation)) = pair {
        problems.warning(
            &written.place,
            format!(
                "if a new `{booking}` arrives before the `{cancellation}` that preceded it, it starts no run, even with \
                 `reorder_within`"
            ),
            "give each booking or order its own run with `instance_key`, as in `instance_key: signal.data.id`",
        );
    }
}

/// Whether each signal of an entry type seems to be a case of its own. A journey that handles
/// further ones during a run, such as updates to a cart, expects them, unless it waits for their
/// date.
fn looks_like_booking(compiled: &CompiledJourney, kind: &str) -> bool {
    let sets_variable = compiled.variables.iter().flat_map(|v| &v.on).any(|on| on == kind);
    let waits_for_date = compiled.stages.iter().any(|stage| {
        !stage.reminders.is_empty()
            || stage.transitions.iter().any(|way| matches!(way.trigger, Trigger::At(_)))
    });
    let is_about_customer =
        kind.rsplit('.').nth(1).is_some_and(|object| CUSTOMER_OBJECTS.contains(&object));

    !is_built_in(kind)
        && !is_about_customer
        && !compiled.can_move_on_signal_type(kind)
        && (waits_for_date || !sets_variable)
}

/// The types that call a run off: those of exit rules, unless they convert or complete it, and those named like a
/// cancellation that lead to an end stage.
fn cancellation_types(compiled: &CompiledJourney) -> impl Iterator<Item = &String> {
    let exits = compiled.exit.iter();
    let exits = exits.filter(|exit| exit.outcome.as_deref() != Some(CONVERTED_OUTCOME));
    let exit_types = exits.flat_map(|exit| &exit.on).filter(|kind| !has_verb(kind, "complet"));

    let ways = compiled.stages.iter().flat_map(|stage| &stage.transitions);
    let to_end = ways.filter(|way| way.to.is_some_and(|to| compiled.stages[to].end.is_some()));
    let ending_types = to_end.flat_map(|way| match &way.trigger {
        Trigger::Any(kinds) => kinds.as_slice(),
        _ => &[],
    });

    exit_types.chain(ending_types.filter(|kind| has_verb(kind, "cancel")))
}

fn has_verb(kind: &str, stem: &str) -> bool {
    kind.rsplit('.').next().is_some_and(|verb| verb.starts_with(stem))
}

/// Whether two types differ only in their last part.
fn are_about_same_object(one: &str, other: &str) -> bool {
    let objects = one.rsplit_once('.').zip(other.rsplit_once('.'));
    objects.is_some_and(|((one, _), (other, _))| one == other)
}

/// A signal without the key goes to every run of the customer.
fn warn_of_types_without_key(
    compiled: &CompiledJourney,
    (key, place): (&Expression, &Location),
    seen: &SeenNames,
    problems: &mut Problems,
) {
    let reads_only_signal = key.mentioned_facts().is_empty() && !key.reads_builtin("customer");
    if !reads_only_signal || !key.can_use_signal_data(&|_| true) {
        return;
    }

    let lacks_key = |fields: &Fields| {
        let has_field = |field: &[String]| {
            let recorded = FactPath(field.iter().take(MAX_FIELD_DEPTH).cloned().collect());
            fields.paths.contains(&recorded.to_string())
        };
        !fields.incomplete && !key.can_use_signal_data(&has_field)
    };
    for (kind, fields) in &seen.types {
        if compiled.can_move_on_signal_type(kind) && !is_built_in(kind) && lacks_key(fields) {
            problems.warning(
                place,
                format!(
                    "no `{kind}` signal has had the field that `instance_key` reads, so it would reach all of a \
                     customer's runs"
                ),
                "send that field with it, or have `instance_key` read this type's own field too; ignore this if the \
                 signal is meant for every run",
            );
        }
    }
}

#[cfg(test)]
mod tests;
