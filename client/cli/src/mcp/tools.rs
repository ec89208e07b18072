//! The list of tools, and the steps that every call goes through.

use super::arguments::{Arguments, Parameter, ValueType};
use super::{Session, customers, definitions, drafts, journeys, manual, reports, result, signals};
use crate::Output;
use crate::exit::{CliError, Exit};
use futures_util::future::BoxFuture;
use serde_json::{Map, Value};
use std::time::Duration;

/// Clients commonly give up after a minute.
const CALL_TIMEOUT: Duration = Duration::from_secs(50);

pub(super) const NEEDS_CUSTOMER_DATA_FLAG_MESSAGE: &str = "can reveal customer data, so it is available only if the user starts `sojourn mcp` with --customer-data";

const RESULT_PART_PARAMETER: Parameter =
    Parameter::optional("part", ValueType::Number, "The part of a long result, from 1.");

static TOOLS: [Tool; 12] = [
    manual::READ_TOOL,
    manual::SEARCH_TOOL,
    signals::LIST_TYPES_TOOL,
    definitions::LIST_TOOL,
    definitions::GET_TOOL,
    journeys::LINT_TOOL,
    journeys::TEST_TOOL,
    journeys::PLAN_TOOL,
    reports::JOURNEY_REPORT_TOOL,
    reports::PATH_REPORT_TOOL,
    drafts::SAVE_TOOL,
    customers::EXPLAIN_TOOL,
];

/// Prints a tool's result. If it fails, its error follows whatever it has printed.
type Handler =
    for<'a> fn(&'a Session, &'a Arguments, &'a mut Output) -> BoxFuture<'a, Result<(), CliError>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ToolAccess {
    /// Reads no customer data.
    Read,
    /// Reads the names that senders chose and, with `--customer-data`, customer data.
    ReadOptionalCustomerData,
    /// Is offered only with `--customer-data`.
    ReadCustomerData,
    Write,
}

pub(super) struct Tool {
    pub name: &'static str,
    pub description: &'static str,
    pub access: ToolAccess,
    pub parameters: &'static [Parameter],
    pub handler: Handler,
}

pub(super) fn offered_tools(session: &Session) -> impl Iterator<Item = &'static Tool> {
    TOOLS.iter().filter(move |tool| {
        session.shows_customer_data || tool.access != ToolAccess::ReadCustomerData
    })
}

pub(super) fn find(session: &Session, name: &str) -> Result<&'static Tool, String> {
    if let Some(tool) = offered_tools(session).find(|tool| tool.name == name) {
        return Ok(tool);
    }
    if TOOLS.iter().any(|tool| tool.name == name) {
        return Err(format!("{name} {NEEDS_CUSTOMER_DATA_FLAG_MESSAGE}"));
    }
    let names = Vec::from_iter(offered_tools(session).map(|tool| tool.name));
    Err(format!("unknown tool `{name:.60}`; the tools are {}", names.join(", ")))
}

impl Tool {
    pub fn is_read_only(&self) -> bool {
        self.access != ToolAccess::Write
    }

    pub fn offered_parameters(&self, session: &Session) -> Vec<Parameter> {
        let mut parameters = self.parameters.to_vec();
        parameters
            .retain(|parameter| session.shows_customer_data || !parameter.reveals_customer_data);
        if self.is_read_only() {
            parameters.push(RESULT_PART_PARAMETER);
        }
        parameters
    }

    /// Returns the text of the tool's result or error.
    pub async fn call(
        &self,
        session: &Session,
        given: Map<String, Value>,
    ) -> Result<String, String> {
        let mut arguments = Arguments::validate(given, &self.offered_parameters(session))?;
        let part = arguments.take_number("part").unwrap_or(1);
        let call = format!("{} {}", self.name, arguments.to_json());
        let is_untrusted = matches!(
            self.access,
            ToolAccess::ReadOptionalCustomerData | ToolAccess::ReadCustomerData
        );
        if part > 1 {
            let kept = session.long_results.lock().await;
            let text = kept
                .find(&call)
                .ok_or("there is no such part; first make the same call without `part`")?;
            return result::format_result_part(text, part, is_untrusted);
        }

        let (mut output, captured) = Output::capture_both_streams();
        let work = (self.handler)(session, &arguments, &mut output);
        let outcome = match tokio::time::timeout(CALL_TIMEOUT, work).await {
            Ok(outcome) => outcome,
            Err(_) => Err(CliError::failure(self.timeout_message())),
        };
        match &outcome {
            Ok(()) => {}
            // Our own advice must not be marked as an instruction to ignore.
            Err(error) if error.exit == Exit::Usage => {
                return Err(format!("error: {:.2000}", error.text));
            }
            Err(error) => output.talk(format_args!("error: {}", error.text)),
        }

        let text = captured.data();
        let first_part = result::format_result_part(&text, 1, is_untrusted)?;
        session.long_results.lock().await.store_if_multipart(call, text);
        if outcome.is_ok() { Ok(first_part) } else { Err(first_part) }
    }

    fn timeout_message(&self) -> &'static str {
        if self.is_read_only() {
            "the server did not finish in time; try again, or ask the user to open a long report in the console"
        } else {
            "the server did not respond in time, so the draft may have been saved; check with get_definition"
        }
    }
}
