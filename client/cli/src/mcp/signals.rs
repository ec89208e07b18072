//! The tool that reads the signal catalogue.

use super::Session;
use super::arguments::ValueType::Text;
use super::arguments::{Arguments, Parameter};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::exit::CliError;
use crate::signal::types::{field_expression, print_catalogue, warn_if_incomplete};
use sojourn_proto::v1;
use std::collections::BTreeSet;

pub(super) const LIST_TYPES_TOOL: Tool = Tool {
    name: "list_signal_types",
    description: "List the signal types that the workspace receives, with their data fields and the customer fields. \
                  If a condition depends on the spelling or unit of a value that you cannot see, ask the user.",
    access: ToolAccess::ReadOptionalCustomerData,
    parameters: &[Parameter::optional(
        "type",
        Text,
        "List only this type. If the user shares customer data, this adds example values.",
    )],
    handler: |session, arguments, output| Box::pin(list_types(session, arguments, output)),
};

async fn list_types(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let kind = arguments.text("type");
    let client = session.global.client().await?;
    let listed = client.signal_types(kind).await.map_err(CliError::from_query)?;
    let shows_examples = kind.is_some() && session.shows_customer_data;
    if shows_examples || listed.types.is_empty() {
        return print_catalogue(kind, &listed, output);
    }

    print_field_names(&listed.types, output);
    warn_if_incomplete(&listed, output);
    Ok(())
}

/// Omits example values, and sources, which can name a customer's device or account.
fn print_field_names(types: &[v1::SignalType], output: &mut Output) {
    let describe = |root: &str, field: &v1::SignalField| {
        format!("{} ({})", field_expression(root, field), field.kind)
    };
    let mut customer_fields = BTreeSet::new();
    for seen in types {
        let note = match (seen.last_seen, seen.incomplete) {
            (None, _) => " (never received)",
            (Some(_), true) => " (has more fields than these)",
            (Some(_), false) => "",
        };
        output.data(format!("{}{note}", seen.r#type));
        for field in seen.data.iter().chain(&seen.item_fields) {
            output.data(format!("  {}", describe("signal.data", field)));
        }
        for field in seen.identifiers.iter().chain(&seen.attributes) {
            customer_fields.insert(describe("customer", field));
        }
    }
    output.data(format!(
        "\ncustomer fields that these signals set: {}",
        Vec::from_iter(customer_fields).join(", ")
    ));
}
