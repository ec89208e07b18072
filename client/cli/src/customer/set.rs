//! `customer set`: edits a customer's attributes.

use crate::exit::{CliError, Exit};
use crate::{Output, args};
use serde_json::Value;
use sojourn_sdk::{Client, Identifier, Outcome, Read};

/// `sojourn customer set`.
#[derive(Debug, clap::Args)]
pub struct SetArgs {
    /// The customer's key or a linked identifier
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    /// NAME=TEXT sets text, and NAME:=JSON any other value: name=Ada points:=120 vip:=true
    /// phone:=null
    #[arg(value_name = "ATTRIBUTE", required = true, value_parser = parse_attribute)]
    attributes: Vec<(String, Value)>,
}

pub(super) fn parse_attribute(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text
        .split_once('=')
        .filter(|(name, _)| !name.trim_end_matches(':').is_empty())
        .ok_or("expected NAME=TEXT or NAME:=JSON")?;
    Ok(match name.strip_suffix(':') {
        Some(name) => {
            let mut object = args::parse_json_object(&format!("{{\"value\": {value}}}"))?;
            (name.to_owned(), object["value"].take())
        }
        None => (name.to_owned(), value.into()),
    })
}

pub(super) async fn run(
    client: &Client,
    args: SetArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    // Check that the customer exists, because the signal would create a new one for a mistyped
    // identifier.
    client.customer(&args.customer, Read::default()).await.map_err(CliError::from_query)?;
    let attributes = Value::Object(args.attributes.into_iter().collect());
    let receipt = match client.set_attributes(&args.customer, &attributes).await? {
        Outcome::Done(receipt) => receipt,
        Outcome::Refused(error) => return Err(CliError::failure(error.to_string())),
        Outcome::Unknown(error) => {
            let text = format!("outcome unknown: {error}; it is safe to run the command again");
            return Err(CliError::new(Exit::Unknown, text));
        }
    };
    if output.json() {
        output.value(&sojourn_formats::receipt_json(&receipt));
    }
    if !receipt.notes.is_empty() {
        let notes = receipt.notes.join("; ");
        return Err(CliError::failure(format!("not everything was saved: {notes}")));
    }
    output.talk("saved");
    Ok(())
}
