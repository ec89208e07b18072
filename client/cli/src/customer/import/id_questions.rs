//! Asks whose IDs a column has, when they could be those of a connected application.

use super::ImportArgs;
use crate::Output;
use crate::customer::columns::{flag_for_heading, headings_in_flags, link_column};
use sojourn_proto::v1::{AudienceColumn, IdColumnQuestion, ImportSource};

/// Links each column that the user confirms. A script links none, and gets notes with the flags
/// that answer the questions.
pub(super) fn ask(
    questions: &[IdColumnQuestion],
    sources: &[ImportSource],
    columns: &mut [AudienceColumn],
    args: &ImportArgs,
    output: &mut Output,
) -> Vec<String> {
    let chosen = headings_in_flags(&args.column);
    let can_ask = !args.yes && !args.dry_run;
    let mut notes = Vec::new();

    for question in questions {
        let index = question.column as usize;
        let heading = columns[index].heading.clone();
        if chosen.iter().any(|named| named.to_lowercase() == heading.to_lowercase()) {
            continue;
        }

        let candidates = Vec::from_iter(
            sources.iter().filter(|source| question.identifiers.contains(&source.identifier)),
        );
        let flag = |source: &ImportSource| {
            flag_for_heading("column", &heading, &format!("link:{}", source.identifier))
        };
        let confirmed = candidates.iter().copied().find(|source| {
            let text = format!("Does the column {heading:?} have {}'s IDs?", source.title);
            can_ask && output.confirm(&text) == Some(true)
        });

        if let Some(source) = confirmed {
            link_column(columns, index, &source.identifier);
            notes.push(format!("to link the same IDs with --yes, add {}", flag(source)));
        } else {
            let answers = candidates
                .iter()
                .copied()
                .map(|source| format!("{} for {}", flag(source), source.title));
            notes.push(format!(
                "whose IDs are in column {heading:?}? It links nobody unless you add {}",
                Vec::from_iter(answers).join(", or ")
            ));
        }
    }
    notes
}
