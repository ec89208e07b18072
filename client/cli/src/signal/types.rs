//! `signal types` and `signal tail`: the signal catalogue and the live feed.

use super::{part_result_text, receipt_parts_to_print};
use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, json, receipt_json, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::time::Duration;

/// The pause between two requests for new signals.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most signals that one request returns.
const MAX_SIGNALS_PER_PAGE: u32 = 200;

/// `sojourn signal types`.
#[derive(Debug, clap::Args)]
pub struct TypesArgs {
    /// Show this type's fields and an example
    #[arg(value_name = "TYPE")]
    kind: Option<String>,
}

/// `sojourn signal tail`.
#[derive(Debug, clap::Args)]
pub struct TailArgs {
    /// Only types that contain this text
    #[arg(long = "type", value_name = "TEXT")]
    kind: Option<String>,
    /// Only customers with an identifier that contains this text
    #[arg(long, value_name = "TEXT")]
    customer: Option<String>,
    /// Number of earlier signals to show first, up to 200
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=200))]
    last: u32,
    /// Exit instead of waiting for new signals
    #[arg(long)]
    no_follow: bool,
}

pub(super) async fn list_signal_types(
    args: TypesArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let listed = client.signal_types(args.kind.as_deref()).await.map_err(CliError::from_query)?;
    print_catalogue(args.kind.as_deref(), &listed, output)?;
    Ok(Exit::Done)
}

/// Prints all signal types, or the fields of the type `kind`.
pub(crate) fn print_catalogue(
    kind: Option<&str>,
    listed: &v1::ListSignalTypesResponse,
    output: &mut Output,
) -> Result<(), CliError> {
    match (kind, listed.types.as_slice()) {
        (Some(kind), []) => {
            let text = format!("no signal of type {kind} has been received");
            return Err(CliError::failure(text));
        }
        (Some(_), [seen, ..]) if output.json() => output.value(&to_json(seen)),
        (Some(_), [seen, ..]) => print_signal_type(seen, output),
        (None, all) if output.json() => all.iter().for_each(|seen| output.line(&to_json(seen))),
        (None, []) => output.talk("no signals have been received"),
        (None, all) => output.data(signal_types_table(all)),
    }
    warn_if_incomplete(listed, output);
    Ok(())
}

pub(crate) fn warn_if_incomplete(listed: &v1::ListSignalTypesResponse, output: &mut Output) {
    if listed.incomplete {
        output.talk("the catalogue is full, so the least recently seen types were dropped");
    }
    warn_missing_nodes(&listed.missing_nodes, output);
}

/// The expression that reads a field of `root`, such as `signal.data.total`.
pub(crate) fn field_expression(root: &str, field: &v1::SignalField) -> String {
    let dot = if field.path.starts_with('[') { "" } else { "." };
    format!("{root}{dot}{}", field.path)
}

fn signal_types_table(types: &[v1::SignalType]) -> Table {
    let mut table = Table::new(&[
        ("type", Align::Left),
        ("last received", Align::Left),
        ("source", Align::Left),
        ("fields", Align::Right),
        ("journeys", Align::Left),
    ]);
    for seen in types {
        table.row([
            seen.r#type.clone(),
            last_received(seen),
            seen.source.clone(),
            seen.data.len().to_string(),
            seen.journeys.join(", "),
        ]);
    }
    table
}

fn last_received(seen: &v1::SignalType) -> String {
    match seen.last_seen {
        None => "never".to_owned(),
        at => show::time(at),
    }
}

fn print_signal_type(seen: &v1::SignalType, output: &mut Output) {
    output.data(signal_types_table(std::slice::from_ref(seen)));

    let columns = ["field", "kind", "last received", "example"];
    let mut table = Table::new(&columns.map(|name| (name, Align::Left)));
    for (root, fields) in [
        ("signal.data", &seen.data),
        ("signal.data", &seen.item_fields),
        ("customer", &seen.identifiers),
        ("customer", &seen.attributes),
    ] {
        for field in fields {
            table.row([
                field_expression(root, field),
                field.kind.clone(),
                show::time(Some(field.last_seen)),
                field.example.clone(),
            ]);
        }
    }
    if !table.is_empty() {
        output.data(format_args!("\n{table}"));
    }

    if let Ok(example) = serde_json::from_str::<Value>(&seen.example) {
        let note = if seen.example_shortened { " (shortened)" } else { "" };
        output.data(format_args!("\nexample{note}: {example}"));
    }
    if seen.incomplete {
        output.talk("this type has more fields than the catalogue keeps");
    }
}

fn to_json(seen: &v1::SignalType) -> Value {
    let fields = |fields: &[v1::SignalField]| -> Vec<Value> {
        let field = |f: &v1::SignalField| {
            let last_seen = json::time_to_json(Some(f.last_seen));
            json!({ "path": f.path, "kind": f.kind, "example": f.example, "last_seen": last_seen })
        };
        fields.iter().map(field).collect()
    };
    json!({
        "type": seen.r#type,
        "last_seen": json::time_to_json(seen.last_seen),
        "source": seen.source,
        "journeys": seen.journeys,
        "data": fields(&seen.data),
        "item_fields": fields(&seen.item_fields),
        "identifiers": fields(&seen.identifiers),
        "attributes": fields(&seen.attributes),
        "example": serde_json::from_str::<Value>(&seen.example).ok(),
        "example_shortened": seen.example_shortened,
        "incomplete": seen.incomplete,
    })
}

pub(super) async fn tail_signals(
    args: TailArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let mut request = v1::ListRecentSignalsRequest {
        r#type: args.kind.unwrap_or_default(),
        customer: args.customer.unwrap_or_default(),
        limit: args.last.max(1),
        ..v1::ListRecentSignalsRequest::default()
    };

    let mut missing = Vec::new();
    loop {
        let page = client.recent_signals(request.clone()).await.map_err(CliError::from_query)?;
        if page.skipped {
            output.talk("some signals were skipped because they arrived too quickly");
        }
        if page.missing_nodes != missing {
            warn_missing_nodes(&page.missing_nodes, output);
            missing = page.missing_nodes;
        }

        if args.last > 0 || !request.cursor.is_empty() {
            for recent in page.signals {
                print_recent_signal(recent, output);
            }
        }
        if args.no_follow {
            return Ok(Exit::Done);
        }

        if request.cursor.is_empty() {
            output.talk("waiting for signals; press Ctrl-C to stop");
        }
        request.cursor = page.cursor;
        request.limit = MAX_SIGNALS_PER_PAGE;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn print_recent_signal(recent: v1::RecentSignal, output: &mut Output) {
    let signal = recent.signal.unwrap_or_default();
    let receipt = recent.receipt.unwrap_or_default();
    if output.json() {
        return output.line(&json!({
            "at": json::time_to_json(Some(recent.at)),
            "signal": json::signal_to_json(&signal),
            "receipt": receipt_json(receipt),
            "shortened": recent.shortened,
        }));
    }

    let result = if receipt.duplicate {
        "duplicate".to_owned()
    } else if receipt.parts.is_empty() {
        "no_match".to_owned()
    } else {
        let receipt = sojourn_sdk::Receipt::of_wire(receipt);
        let parts = receipt_parts_to_print(&receipt)
            .map(|part| format!("{} {}", part.journey, part_result_text(part)));
        Vec::from_iter(parts).join("; ")
    };
    let line = format!(
        "{}  {}  {}  {result}",
        show::time(Some(recent.at)),
        signal.r#type,
        show::identifier(signal.identifiers.first()),
    );
    output.data(line.replace(char::is_control, "\u{fffd}"));
}

fn warn_missing_nodes(nodes: &[u64], output: &mut Output) {
    for node in nodes {
        output.talk(format_args!(
            "node {node} did not respond, so its latest signals may be missing"
        ));
    }
}
