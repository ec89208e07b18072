//! `endpoint try`: calls an endpoint once, or shows the request that it would get.

use crate::exit::{CliError, Exit};
use crate::{Output, args};
use serde_json::{Value, json};
use sojourn_proto::v1::{TrialOutcome, TryEndpointResponse};
use sojourn_sdk::{Client, DEADLINE_MAX};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// `sojourn endpoint try NAME OPERATION`.
#[derive(Debug, clap::Args)]
pub struct TryArgs {
    /// Endpoint name
    name: String,
    /// Operation to call, if the endpoint has operations
    operation: Option<String>,
    /// An input of the operation, with a list or map written as JSON; can be repeated
    #[arg(long, short, value_name = "NAME=VALUE", value_parser = parse_input)]
    input: Vec<(String, String)>,
    /// The inputs as a JSON object, or the body for an endpoint without operations
    #[arg(long, value_name = "JSON", value_parser = args::parse_json_object)]
    data: Option<Value>,
    /// Show the request without sending it
    #[arg(long)]
    dry_run: bool,
}

fn parse_input(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

pub(super) async fn run(
    client: &Client,
    args: TryArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let mut inputs = args.data.unwrap_or_else(|| json!({}));
    for (name, value) in args.input {
        inputs[name] = Value::String(value);
    }

    let name = &args.name;
    let operation = &args.operation.unwrap_or_default();
    let tried = if args.dry_run {
        client.preview_endpoint(name, operation, &inputs).await.map_err(CliError::from_query)?
    } else {
        // The endpoint's own timeout is usually longer than the default deadline.
        let patient = client.with_deadline(DEADLINE_MAX);
        patient.try_endpoint(name, operation, &inputs).await?
    };

    let (word, summary) = match tried.outcome() {
        TrialOutcome::Previewed | TrialOutcome::Unspecified => ("previewed", "nothing was sent"),
        TrialOutcome::Captured => (
            "captured",
            "nothing was sent, because this is a sandbox; `sojourn inbox list` shows the request",
        ),
        TrialOutcome::Unknown => {
            ("unknown", "the call may have taken effect, so check before you repeat it")
        }
        TrialOutcome::Done => ("done", "the call succeeded"),
        TrialOutcome::Retry => ("retry", "the call failed, and a journey would retry it"),
        TrialOutcome::Failed => ("failed", "the call failed, and a journey would not retry it"),
    };
    if output.json() {
        output.value(&to_json(&tried, word));
    } else {
        output.data(format_http_transcript(&tried));
        match tried.error.as_str() {
            "" => output.talk(summary),
            error => output.talk(format_args!("{summary}: {error}")),
        }
    }

    for warning in &tried.warnings {
        output.talk(format_args!("warning: {warning}"));
    }
    Ok(match tried.outcome() {
        TrialOutcome::Unknown => Exit::Unknown,
        TrialOutcome::Retry | TrialOutcome::Failed => Exit::No,
        _ => Exit::Done,
    })
}

/// Formats the request and the response with `>` and `<` prefixes, like `curl -v`.
fn format_http_transcript(tried: &TryEndpointResponse) -> String {
    let mut parts = Vec::new();
    if let Some(request) = &tried.request {
        let start = format!("{} {}", request.method, request.url);
        parts.push(format_http_message('>', &start, &request.headers, &request.body));
    }
    if let Some(response) = &tried.response {
        let cut = if response.truncated { ", truncated" } else { "" };
        let start = format!("{} ({} ms{cut})", response.status, response.duration_ms);
        parts.push(format_http_message('<', &start, &response.headers, &response.body));
    }
    if !tried.result.is_empty() {
        parts.push(format!("result: {}", tried.result));
    }
    // Replace control characters, so that a response cannot inject terminal escape sequences.
    let is_unsafe = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
    parts.join("\n\n").replace(is_unsafe, "\u{fffd}")
}

fn format_http_message(
    mark: char,
    start: &str,
    headers: &BTreeMap<String, String>,
    body: &str,
) -> String {
    let mut text = format!("{mark} {start}");
    for (name, value) in headers {
        let _ = write!(text, "\n{mark} {name}: {value}");
    }
    if !body.is_empty() {
        let _ = write!(text, "\n{mark}");
    }
    for line in body.lines() {
        let _ = write!(text, "\n{mark} {line}");
    }
    text
}

fn to_json(tried: &TryEndpointResponse, outcome: &str) -> Value {
    let request = tried
        .request
        .as_ref()
        .map(|r| json!({ "method": r.method, "url": r.url, "headers": r.headers, "body": r.body }));
    let response = tried.response.as_ref().map(|r| {
        json!({
            "status": r.status, "headers": r.headers, "body": r.body,
            "truncated": r.truncated, "duration_ms": r.duration_ms,
        })
    });
    json!({
        "outcome": outcome,
        "request": request,
        "response": response,
        "result": serde_json::from_str::<Value>(&tried.result).ok(),
        "error": Some(&tried.error).filter(|error| !error.is_empty()),
        "warnings": tried.warnings,
    })
}
