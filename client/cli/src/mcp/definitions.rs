//! The tools that read journeys, drafts and the definitions that journeys refer to.

use super::Session;
use super::arguments::ValueType::{Number, OneOf, Text};
use super::arguments::{Arguments, Parameter};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::exit::CliError;
use crate::journey::draft::describe_draft;
use crate::journey::state::describe_journey_state;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Code, Error};

const DEFINITION_KINDS: &[&str] =
    &["journey", "draft", "template", "audience", "endpoint", "contact_policy"];

pub(super) const LIST_TOOL: Tool = Tool {
    name: "list_definitions",
    description: "List the workspace's published journeys, drafts, email templates, audiences, webhook endpoints and \
                  contact policy (topics, frequency caps and quiet hours).",
    access: ToolAccess::Read,
    parameters: &[Parameter::optional("kind", OneOf(DEFINITION_KINDS), "List only this kind.")],
    handler: |session, arguments, output| Box::pin(list(session, arguments, output)),
};

pub(super) const GET_TOOL: Tool = Tool {
    name: "get_definition",
    description: "Read a definition. A journey or draft comes with its tests, and an endpoint with its operations and \
                  their inputs.",
    access: ToolAccess::Read,
    parameters: &[
        Parameter::required("kind", OneOf(DEFINITION_KINDS), "The kind of definition."),
        Parameter::optional(
            "name",
            Text,
            "Its name, which every kind except contact_policy needs.",
        ),
        Parameter::optional(
            "version",
            Number,
            "A journey's version. The default is the live version.",
        ),
    ],
    handler: |session, arguments, output| Box::pin(get(session, arguments, output)),
};

async fn list(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let client = session.global.client().await?;
    let kinds = arguments.text("kind").map_or_else(|| DEFINITION_KINDS.to_vec(), |kind| vec![kind]);
    for kind in kinds {
        match fetch_definition_summaries(&client, kind).await {
            Ok(lines) if lines.is_empty() => output.data(format!("{kind}: none")),
            Ok(lines) => output.data(format!("{kind}:\n  {}", lines.join("\n  "))),
            // A restricted token may still read the other kinds.
            Err(error) if error.cause() == "permission_denied" => {
                output.talk(format!("{kind}: {error}"))
            }
            Err(error) => return Err(CliError::from_query(error)),
        }
    }
    Ok(())
}

/// Returns one line for each definition of a kind.
async fn fetch_definition_summaries(client: &Client, kind: &str) -> Result<Vec<String>, Error> {
    let mut lines = Vec::new();
    match kind {
        "journey" => {
            for journey in client.journeys().await? {
                let state = describe_journey_state(&journey);
                lines.push(format!(
                    "{} (version {}, {state}) {}",
                    journey.name, journey.live_version, journey.title
                ));
            }
        }
        "draft" => {
            for draft in client.drafts().await? {
                lines.push(format!("{} (saved by {})", draft.journey, draft.actor));
            }
        }
        "template" => {
            for template in client.templates().await? {
                let subject = if template.is_layout { "a layout" } else { &template.subject };
                lines.push(format!("{} ({subject})", template.name));
            }
        }
        "audience" => {
            for audience in client.audiences().await?.audiences {
                lines.push(format!("{} (when {})", audience.name, audience.when));
            }
        }
        "endpoint" => {
            for endpoint in client.endpoints().await? {
                lines.push(endpoint.name);
            }
        }
        _ => {
            if let Some(policy) = client.contact_policy().await? {
                lines.push(format!("saved by {}", policy.actor));
            }
        }
    }
    Ok(lines)
}

async fn get(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let kind = arguments.required_text("kind");
    let name = arguments.text("name").unwrap_or_default();
    if name.is_empty() && kind != "contact_policy" {
        return Err(CliError::usage("`name` is required; find it with list_definitions"));
    }

    let client = session.global.client().await?;
    let why = match fetch_definition_text(&client, kind, name, arguments.version("version")).await {
        Ok(Some(text)) => {
            output.data(text);
            return Ok(());
        }
        Ok(None) => format!("the workspace has no such {kind}"),
        Err(error) if error.code() == Code::NotFound => error.to_string(),
        Err(error) => return Err(CliError::from_query(error)),
    };
    Err(CliError::failure(format!("{why}; check the kind and name with list_definitions")))
}

async fn fetch_definition_text(
    client: &Client,
    kind: &str,
    name: &str,
    version: Option<u32>,
) -> Result<Option<String>, Error> {
    Ok(match kind {
        "journey" => {
            let found = client.journey(name, version).await?;
            let heading = format!("version {} of journey {name}", found.version);
            Some(format_journey_with_tests(&heading, &found.text, &found.tests))
        }
        "draft" => {
            let draft = client.draft(name).await?;
            draft.map(|draft| {
                format_journey_with_tests(&describe_draft(&draft), &draft.text, &draft.tests)
            })
        }
        "template" => client.template(name).await?.map(|template| template.text),
        "audience" => client.audience(name).await?.audience.map(|audience| audience.text),
        "endpoint" => describe_endpoint(name, &client.endpoint_states().await?),
        _ => client.contact_policy().await?.map(|policy| policy.text),
    })
}

fn format_journey_with_tests(heading: &str, journey: &str, tests: &str) -> String {
    let mut text = format!("{heading}\n\n```yaml\n{}\n```", journey.trim_end());
    if !tests.trim().is_empty() {
        text += &format!("\n\nIts tests:\n\n```yaml\n{}\n```", tests.trim_end());
    }
    text
}

/// Omits the endpoint's URL and headers, which can be secret, and its errors, which can quote
/// customer data.
fn describe_endpoint(name: &str, listed: &v1::ListEndpointsResponse) -> Option<String> {
    listed.endpoints.iter().find(|endpoint| endpoint.name == name)?;

    let mut lines = Vec::new();
    for operation in listed.operations.iter().filter(|operation| operation.endpoint == name) {
        lines.push(format!("operation {}: {}", operation.name, operation.description));
        for input in &operation.inputs {
            let need = if input.optional { "optional" } else { "required" };
            lines
                .push(format!("  {} ({}, {need}) {}", input.name, input.r#type, input.description));
        }
    }
    if lines.is_empty() {
        lines.push(format!("{name} has no operations, so a webhook posts its `body` as written; ask the user what it expects"));
    }
    Some(lines.join("\n"))
}
