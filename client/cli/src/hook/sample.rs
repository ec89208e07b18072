//! `hook try`: shows the signals that a sample payload would produce.

use super::{read_document, read_file};
use crate::exit::{CliError, Exit};
use crate::{GlobalOpts, Output, json};
use sojourn_formats::hook::{Definition, hook_signal, preview};
use sojourn_sdk::wire::{Hook, PreviewHookRequest, PreviewedEvent};
use std::path::PathBuf;

/// `sojourn hook try NAME FILE`.
#[derive(Debug, clap::Args)]
pub struct TryArgs {
    /// Hook name
    #[arg(value_name = "NAME")]
    name: String,
    /// File containing a sample payload
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Header of the sample request
    #[arg(long, value_name = "NAME: VALUE", value_parser = parse_header)]
    header: Vec<(String, String)>,
    /// Path and query below the hook's URL, such as /orders?shop=eu
    #[arg(long, value_name = "PATH")]
    path: Option<String>,
    /// Try this hook document instead of the saved hook; this also works without a server
    #[arg(long, value_name = "FILE")]
    document: Option<PathBuf>,
}

fn parse_header(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once(':').ok_or("expected NAME: VALUE")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

/// Converts a sample request to events locally, using the hook's mapping document.
fn preview_offline(sample: PreviewHookRequest) -> Result<Vec<PreviewedEvent>, String> {
    let request = preview::request_from_sample(&sample);
    let hook = sample.hook.unwrap_or_default();
    let definition = Definition::parse(&hook.document)?;
    let items = preview::map_request_by_document(&hook.name, &definition, &request)
        .map_err(|why| why.to_string())?
        .items
        .into_iter();
    Ok(items.map(|item| preview::to_previewed_event(item, Ok)).collect())
}

pub(super) async fn run(
    args: &TryArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await;
    let hook = match &args.document {
        Some(path) => {
            Hook { name: args.name.clone(), document: read_document(path)?, ..Hook::default() }
        }
        None => {
            let client = client.as_ref().map_err(CliError::clone)?;
            let found = client.hook(&args.name).await.map_err(CliError::from_query)?;
            found.hook.unwrap_or_default()
        }
    };
    let to_error = |why: &str| CliError::failure(format!("{}: {why}", args.file.display()));
    let body = read_file(&args.file)?;

    let is_single = hook.document.is_empty()
        && hook.write_key.is_none()
        && hook.form.is_none()
        && hook.each.is_none();
    if is_single && hook.id_parts.is_empty() && body.trim_start().starts_with(['{', '[']) {
        // A simple hook yields exactly one signal, which is printed as a single JSON document.
        let signal = hook_signal(&hook, body.as_bytes(), preview::DERIVED_ID);
        output.value(&json::signal_to_json(&signal.map_err(|e| to_error(&e.in_body()))?));
        return Ok(Exit::Done);
    }

    let sample = PreviewHookRequest {
        hook: Some(hook),
        body,
        headers: args.header.iter().cloned().collect(),
        path: args.path.clone().unwrap_or_default(),
        ..PreviewHookRequest::default()
    };
    let events = match client {
        Ok(client) => client.preview_hook(sample).await?,
        Err(error) if error.exit == Exit::Unreachable => {
            output.talk("note: there is no server, so the signals' limits are not checked");
            preview_offline(sample).map_err(|why| to_error(&why))?
        }
        Err(error) => return Err(error),
    };

    let mut failed = 0;
    for (index, event) in events.iter().enumerate() {
        if let Some(signal) = &event.signal {
            if output.json() {
                output.line(&json::signal_to_json(signal))
            } else {
                output.value(&json::signal_to_json(signal))
            }
        } else if event.outcome != "ignored" {
            failed += 1;
        }
        if !event.message.is_empty() {
            output.talk(format_args!("event {index}: {}: {}", event.outcome, event.message));
        }
        for opt_out in &event.opt_outs {
            output.talk(format_args!("event {index}: suppresses {opt_out}"));
        }
        if !event.delivery_failure.is_empty() {
            let failure = &event.delivery_failure;
            output.talk(format_args!("event {index}: records a failed delivery to {failure}"));
        }
    }

    match failed {
        0 => Ok(Exit::Done),
        _ => Err(to_error(&format!("{failed} of {} events would be rejected", events.len()))),
    }
}
