//! The tool that shows one customer's history.

use super::Session;
use super::arguments::ValueType::Text;
use super::arguments::{Arguments, Parameter};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::execution::{print_timeline, text::why_text};
use crate::exit::CliError;
use sojourn_sdk::{ExecutionRef, Identifier, Read};

pub(super) const EXPLAIN_TOOL: Tool = Tool {
    name: "explain_customer",
    description: "Show a real customer's timeline, oldest first. With `journey_name`, show only their latest run of that \
                  journey, and explain why they are in their stage.",
    access: ToolAccess::ReadCustomerData,
    parameters: &[
        Parameter::required(
            "customer",
            Text,
            "An identifier as NAME=VALUE, such as email=ada@example.com.",
        ),
        Parameter::optional("journey_name", Text, "The name of a published journey."),
        Parameter::optional("instance", Text, "The instance key, if that journey has one."),
    ],
    handler: |session, arguments, output| Box::pin(explain(session, arguments, output)),
};

async fn explain(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let customer =
        arguments.required_text("customer").parse::<Identifier>().map_err(CliError::usage)?;
    let client = session.global.client().await?;
    let Some(journey) = arguments.text("journey_name") else {
        return print_timeline(&client, ExecutionRef::Customer(customer), output).await;
    };

    let instance = arguments.text("instance").map(str::to_owned);
    let execution = ExecutionRef::Latest { customer, journey: journey.to_owned(), instance };
    let why = client.why(&execution, Read::default()).await.map_err(CliError::from_query)?;
    output.data(format!("{}\n", why_text(&why)));
    print_timeline(&client, execution, output).await
}
