//! The tool that saves a draft, which is the only tool that changes anything.

use super::Session;
use super::arguments::ValueType::{Number, Text};
use super::arguments::{Arguments, Parameter};
use super::journeys::{JOURNEY_TEXT_PARAMETER, compile};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::exit::CliError;
use crate::show::count_with_noun;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Code, Error};

/// The author of drafts that are saved without credentials.
const ANONYMOUS_AUTHOR: &str = "assistant";

pub(super) const SAVE_TOOL: Tool = Tool {
    name: "save_draft",
    description: "Save a journey as a draft, under the name in its text, and return the link at which a person reviews \
                  and publishes it. A draft affects no customers. A draft that someone else last saved is never replaced.",
    access: ToolAccess::Write,
    parameters: &[
        JOURNEY_TEXT_PARAMETER,
        Parameter::optional(
            "tests",
            Text,
            "Its tests as YAML text. If omitted, the existing tests are kept.",
        ),
        Parameter::optional(
            "revision",
            Number,
            "To replace your own draft: its revision, from save_draft or get_definition.",
        ),
        Parameter::optional(
            "base_version",
            Number,
            "To change a published journey: the live version that you read and edited.",
        ),
    ],
    handler: |session, arguments, output| Box::pin(save(session, arguments, output)),
};

async fn save(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let text = arguments.required_text("journey");
    // The details could exceed one part, and a write has no further parts.
    let name = compile(text, &mut Output::captured().0)
        .map_err(|_| {
            not_saved_error("the journey is not valid; run lint_journey and fix its errors")
        })?
        .compiled
        .name;

    let client = session.global.client().await?;
    let caller = client.who_am_i().await.map_err(CliError::from_query)?;
    let author = if caller.name.is_empty() { ANONYMOUS_AUTHOR } else { &caller.name };
    let draft = client.draft(&name).await.map_err(CliError::from_query)?;
    if let Some(draft) = &draft {
        // With a person's credentials, their own edits have the same author as the assistant's.
        let is_own = match caller.kind() {
            v1::CallerKind::ServiceAccount | v1::CallerKind::Anonymous => draft.actor == author,
            _ => session.saved_drafts.lock().await.contains(&(name.clone(), draft.revision)),
        };
        check_may_replace_draft(draft, is_own, arguments.number("revision"))?;
    }

    let live = fetch_live_version(&client, &name).await.map_err(CliError::from_query)?;
    let base_version =
        arguments.version("base_version").or(draft.as_ref().map(|draft| draft.base_version));
    if let Some(live) = &live
        && base_version != Some(live.version)
    {
        return Err(not_saved_error(&format!(
            "{name} is already published, and this text is not based on its live version. For a new journey, choose \
             another name. To change this one, read it with get_definition, edit that text, and pass its version as \
             `base_version`"
        )));
    }

    // Nothing may fail once the draft is saved, so gather the rest of the result first.
    let live = live.unwrap_or_default();
    let existing_tests = draft.as_ref().map_or(&live.tests, |draft| &draft.tests);
    let tests = arguments.text("tests").unwrap_or(existing_tests);
    let checks =
        run_and_summarise_checks(&client, text, tests).await.map_err(CliError::from_query)?;
    let console_url = client.login_options().await.map_err(CliError::from_query)?.console_url;

    let request = v1::PutDraftRequest {
        journey: name.clone(),
        text: text.to_owned(),
        tests: tests.to_owned(),
        base_version: live.version,
        // The revision whose author was checked, so an edit since then is a conflict.
        expected_revision: draft.as_ref().map_or(0, |draft| draft.revision),
        actor: author.to_owned(),
        ..Default::default()
    };
    let response = client.put_draft(request).await?;
    let (true, Some(saved)) = (response.saved, response.draft) else {
        return Err(not_saved_error(
            "the draft has just been changed or deleted; read it again with get_definition",
        ));
    };

    session.saved_drafts.lock().await.push((name.clone(), saved.revision));

    let page = match saved.base_version {
        0 => format!("draw#draft={name}"),
        _ => format!("journeys/{name}/edit"),
    };
    let change = if draft.is_some() { "Updated your" } else { "Created a" };
    output.data(format!(
        "{change} draft of {name}; to change it, pass revision {}. {checks}",
        saved.revision
    ));
    output.data(format!(
        "It is not live. Ask the user to review and publish it at {console_url}/w/{}/{page}",
        client.workspace()
    ));
    Ok(())
}

fn not_saved_error(why: &str) -> CliError {
    CliError::failure(format!("not saved: {why}"))
}

/// The server checks the author too, but only for callers without `journeys.draft`.
fn check_may_replace_draft(
    draft: &v1::Draft,
    is_own: bool,
    revision: Option<u64>,
) -> Result<(), CliError> {
    let name = &draft.journey;
    if !is_own {
        return Err(not_saved_error(&format!(
            "someone else last saved the draft of {name}, and their edit would be lost. Choose another name, or ask the \
             user to publish or discard that draft first"
        )));
    }
    if revision != Some(draft.revision) {
        return Err(not_saved_error(&format!(
            "{name} already has a draft, and `revision` does not match it. Choose another name, or read the draft with \
             get_definition, edit that text, and pass its revision"
        )));
    }
    Ok(())
}

async fn fetch_live_version(
    client: &Client,
    name: &str,
) -> Result<Option<v1::GetJourneyResponse>, Error> {
    match client.journey(name, None).await {
        Ok(found) if found.journey.as_ref().is_some_and(|journey| journey.deleted) => Ok(None),
        Ok(found) => Ok(Some(found)),
        Err(error) if error.code() == Code::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Says what the reviewer will find. A draft may still lack something that only a person can
/// create, such as a template.
async fn run_and_summarise_checks(
    client: &Client,
    text: &str,
    tests: &str,
) -> Result<String, Error> {
    let validation = client.validate(text).await?;
    if !validation.valid {
        return Ok(
            "It CANNOT BE PUBLISHED yet; run plan_journey, and tell the user what is missing."
                .to_owned(),
        );
    }

    let test_summary = if tests.trim().is_empty() {
        "It has no tests."
    } else {
        describe_tests(&client.try_journey(text, tests).await?)
    };
    Ok(match validation.problems.len() {
        0 => format!("{test_summary} There are no warnings."),
        count => {
            format!("{test_summary} plan_journey shows {}.", count_with_noun(count, "warning"))
        }
    })
}

fn describe_tests(tried: &v1::TryResponse) -> &'static str {
    if !tried.passed {
        "Its tests FAIL; run test_journey for the details."
    } else {
        "Its tests pass."
    }
}
