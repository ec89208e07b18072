//! The tools that read and search the manual.

use super::Session;
use super::arguments::ValueType::Text;
use super::arguments::{Arguments, Parameter};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::exit::CliError;

const MAX_SEARCH_RESULTS: usize = 10;

pub(super) const READ_TOOL: Tool = Tool {
    name: "read_manual",
    description: "Read a page or section of Sojourn's manual, or list its pages. Before writing a journey, read \
                  journeys/write and reference/language.",
    access: ToolAccess::Read,
    parameters: &[Parameter::optional(
        "page",
        Text,
        "A page such as reference/actions, or a section such as reference/language#variables. Omit it to list the pages.",
    )],
    handler: |session, arguments, output| Box::pin(read(session, arguments, output)),
};

pub(super) const SEARCH_TOOL: Tool = Tool {
    name: "search_manual",
    description: "Find sections of the manual by keyword. Open them with read_manual.",
    access: ToolAccess::Read,
    parameters: &[Parameter::required("query", Text, "A few keywords, such as: quiet hours.")],
    handler: |session, arguments, output| Box::pin(search(session, arguments, output)),
};

async fn read(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    match arguments.text("page") {
        Some(page) => output.data(session.manual.read(page).map_err(CliError::usage)?.text),
        None => output.data(session.manual.table_of_contents()),
    }
    Ok(())
}

async fn search(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let results = session.manual.search(arguments.required_text("query"), MAX_SEARCH_RESULTS);
    if results.is_empty() {
        output
            .talk("nothing matches; try fewer or other words, or list the pages with read_manual");
    }
    for result in results {
        output.data(result);
    }
    Ok(())
}
