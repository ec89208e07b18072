//! Finds variables without `on` that a signal of an unintended type would overwrite, or that
//! only a signal about an email could set.

use crate::customers::notice::is_internal;
use crate::language::compiled::{CompiledJourney, FactPath, Variable};
use crate::language::definition::{self, Problems};
use crate::language::expr::Expression;
use crate::language::seen::{MAX_FIELD_DEPTH, SeenNames, is_built_in};
use std::collections::BTreeSet;

/// The most signal types that one warning names.
const MAX_LISTED_TYPES: usize = 5;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    seen: &SeenNames,
    problems: &mut Problems,
) {
    let written = definition.variables.iter().flat_map(|pairs| &pairs.0);
    for ((name, _), variable) in written.zip(&compiled.variables) {
        let Some(from) = &variable.from else { continue };
        let chooses_its_types = !variable.on.is_empty()
            || from.builtins().iter().any(|path| path.0 == ["signal", "type"]);
        if chooses_its_types || variable.copies_instance_key(compiled) {
            continue;
        }

        let mut sources = find_source_signal_types(variable, from, compiled, seen);
        let mut awaited = sources.iter().filter(|kind| compiled.listens.contains(**kind));
        if sources.iter().all(|kind| variable.ignores.contains(kind))
            && compiled.entry.iter().flat_map(|rule| &rule.on).all(|on| seen.types.contains_key(on))
            && let Some(kind) = awaited.next()
        {
            problems.warning(
                &name.place,
                format!("`{kind}` does not set the variable `{}`", variable.name),
                format!("if it should, add `on: [{kind}]`"),
            );
        }

        sources.retain(|kind| !variable.ignores.contains(kind));
        let intended = guess_intended_sources(&sources, compiled, seen);
        let others = Vec::from_iter(sources.into_iter().filter(|kind| !intended.contains(kind)));
        if others.is_empty() {
            continue;
        }

        problems.warning(
            &name.place,
            format!(
                "{} would overwrite the variable `{}`",
                format_signal_types(&others),
                variable.name
            ),
            format!(
                "name the signal types that should set it, as in `on: [{}]`",
                intended.join(", ")
            ),
        );
    }
}

/// The known signal types that can reach the journey and give `from` a value.
fn find_source_signal_types<'a>(
    variable: &Variable,
    from: &Expression,
    compiled: &CompiledJourney,
    seen: &'a SeenNames,
) -> BTreeSet<&'a str> {
    let recorded_path = |field: &[String]| {
        FactPath(field.iter().take(MAX_FIELD_DEPTH).cloned().collect()).to_string()
    };

    let mut sources = BTreeSet::new();
    for (kind, fields) in &seen.types {
        if from.can_use_signal_data(&|field| fields.paths.contains(&recorded_path(field))) {
            sources.insert(kind.as_str());
        }
    }
    for kind in variable.built_in_sources() {
        sources.insert(kind);
    }

    // Notices and failures reach only the journeys that name them.
    sources.retain(|kind| {
        compiled.listens.contains(*kind) || !(is_internal(kind) || *kind == "action.failed")
    });
    sources
}

/// The signal types that the author most likely had in mind: the entry types among the `sources`,
/// or else the single best candidate. A type that has not been received yet may have any field.
fn guess_intended_sources<'a>(
    sources: &BTreeSet<&'a str>,
    compiled: &'a CompiledJourney,
    seen: &SeenNames,
) -> Vec<&'a str> {
    let all = || sources.iter().copied();
    let entries = Vec::from_iter(all().filter(|kind| compiled.starts_on(kind)));
    if !entries.is_empty() {
        return entries;
    }

    let is_unseen = |kind: &&str| !seen.types.contains_key(*kind);
    let entry_types = compiled.entry.iter().flat_map(|rule| &rule.on);
    let unseen_entries = entry_types.map(String::as_str).filter(is_unseen);
    let unseen_others = compiled.listens.iter().map(String::as_str).filter(is_unseen);
    let named_sources = all().filter(|kind| compiled.listens.contains(*kind));

    let mut candidates = named_sources.chain(unseen_entries).chain(all()).chain(unseen_others);
    let best = candidates.find(|kind| !is_built_in(kind)).or_else(|| all().next());
    Vec::from_iter(best)
}

fn format_signal_types(kinds: &[&str]) -> String {
    let quoted = kinds.iter().take(MAX_LISTED_TYPES).map(|kind| format!("`{kind}`"));
    let listed = Vec::from_iter(quoted).join(", ");
    match kinds.len().saturating_sub(MAX_LISTED_TYPES) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
