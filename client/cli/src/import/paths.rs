//! `signal import --paths`: keeps imported signals for path reports even if no journey uses them.

use crate::exit::CliError;
use crate::skipped_events::SkippedEvents;
use crate::{Output, show};
use sojourn_formats::{ImportDefinition, LogScope, ReadSettings, Reader, RowError};
use sojourn_journey::data::identifier::is_name;
use sojourn_journey::feature::Feature;
use sojourn_sdk::{Client, Code};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Looks up the definition `name`. A new one leaves out other imports' logs, but not live signals.
pub(super) async fn find_definition(
    client: &Client,
    name: &str,
) -> Result<ImportDefinition, CliError> {
    let known = match client.path_definition(name).await {
        Ok(known) if !known.active => {
            return Err(CliError::failure(format!(
                "the path definition {name} is not active: sojourn path activate {name}"
            )));
        }
        Ok(known) => Some(known.text),
        Err(error) if error.code() == Code::NotFound => None,
        Err(error) => return Err(CliError::from_query(error)),
    };

    let scope = match client.require_feature(Feature::SeparateEventLogs).await {
        Ok(()) => LogScope::OwnAndLive,
        Err(error) if error.code() == Code::Unsupported => LogScope::All,
        Err(error) => return Err(CliError::from_query(error)),
    };
    Ok(ImportDefinition::new(name, known, scope))
}

/// Publishes a path definition of the types in these files, or adds them to the one that an earlier
/// import published.
pub(super) async fn publish_definition(
    client: &Client,
    definition: &ImportDefinition,
    files: &[PathBuf],
    mapping: &ReadSettings,
    output: &mut Output,
) -> Result<(), CliError> {
    let types = signal_types_in(files, mapping, output)?;
    let name = definition.name();
    let published = definition.published();
    let text = definition.text_covering(&types, None).map_err(|why| match published {
        Some(_) => CliError::failure(why),
        None => CliError::usage(why),
    })?;

    if let Some(text) = text {
        client.publish_paths(&text, "", "").await?;
        let count = types.len();
        output.talk(match published {
            Some(_) => format!(
                "path definition {name} was updated to include the {count} types of this import"
            ),
            None => format!("path definition {name} records signals of {count} types"),
        });
    }
    Ok(())
}

/// The types of the valid rows. If there are none, nothing will be sent, so the reasons are printed
/// here instead of in the import's summary.
fn signal_types_in(
    files: &[PathBuf],
    mapping: &ReadSettings,
    output: &mut Output,
) -> Result<BTreeSet<String>, CliError> {
    let mut types = BTreeSet::new();
    let mut scans = Vec::new();
    for path in files {
        if !path.is_file() {
            let text = "--paths reads the files twice, so it cannot be used with stdin";
            return Err(CliError::usage(text));
        }
        let mut skipped = SkippedEvents::default();
        let outcome = collect_types(mapping.open(path)?, &mut types, &mut skipped);
        scans.push((path, skipped, outcome));
    }
    if !types.is_empty() {
        return Ok(types);
    }

    for (path, skipped, outcome) in scans {
        let problem = match &outcome {
            Err(error) => error.as_str(),
            Ok(()) if skipped.is_empty() => "it has no rows",
            Ok(()) => "none of its rows can be imported",
        };
        output.talk(format_args!("{}: {problem}", path.display()));
        skipped.print_warnings("row", output);
    }
    Err(CliError::failure("the files contain no valid signals"))
}

fn collect_types(
    mut reader: Reader,
    types: &mut BTreeSet<String>,
    skipped: &mut SkippedEvents,
) -> Result<(), String> {
    while let Some(row) = reader.next_row()? {
        match row.signal {
            Ok(signal) if types.contains(signal.kind()) => {}
            Ok(signal) if is_name(signal.kind()) => {
                types.insert(signal.kind().to_owned());
            }
            Ok(signal) => {
                let message = format!(
                    "{:?} is not a valid signal type; use a name such as order.placed",
                    signal.kind()
                );
                skipped.add(RowError { column: String::new(), message }, row.line);
            }
            Err(error) => skipped.add(error, row.line),
        }
    }
    Ok(())
}

/// Explains how to keep the signals that the server dropped because nothing uses them, if there are
/// any.
pub(super) async fn explain_dropped_signals(client: &Client, dropped: u64, output: &mut Output) {
    if dropped == 0 {
        return;
    }
    let known = client.path_definitions().await;
    if known.is_ok_and(|all| !all.iter().any(|one| one.active)) {
        output.talk(format_args!(
            "no journey, audience or path definition uses {} of these signals, so they appear in no report; to keep them, \
             run the same command with --paths NAME",
            show::count(dropped)
        ));
    }
}
