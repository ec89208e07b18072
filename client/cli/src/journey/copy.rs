//! `journey copy`: copies a journey to another workspace as a draft, with its templates.

use super::print_server_problems;
use crate::exit::{CliError, Exit};
use crate::{ActorArgs, GlobalOpts, Output, json};
use serde_json::{Value, json};
use sojourn_proto::v1;

/// `sojourn journey copy NAME --to WORKSPACE`.
#[derive(Debug, clap::Args)]
pub struct CopyArgs {
    /// Journey name
    name: String,
    /// Workspace to copy it to
    #[arg(long, value_name = "WORKSPACE")]
    to: String,
    /// Version to copy [default: the live version]
    #[arg(long, value_name = "N")]
    version: Option<u32>,
    /// Copy the journey's draft instead of a published version
    #[arg(long, conflicts_with = "version")]
    draft: bool,
    /// Overwrite the draft that the other workspace already has
    #[arg(long)]
    replace: bool,
    /// Overwrite templates and layouts that differ there, which changes the emails of its live
    /// journeys at once
    #[arg(long)]
    replace_templates: bool,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    args: &CopyArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let name = &args.name;
    let to = &args.to;
    let request = v1::CopyJourneyRequest {
        workspace: to.clone(),
        journey: name.clone(),
        version: args.version.unwrap_or_default(),
        from_draft: args.draft,
        replace: args.replace,
        replace_templates: args.replace_templates,
        actor: args.by.name().to_owned(),
        ..Default::default()
    };
    let copied = global.client().await?.copy_journey(request).await?;

    if output.json() {
        let problems: Vec<Value> = copied.problems.iter().map(json::problem_to_json).collect();
        output.value(&json!({
            "journey": name, "workspace": to, "revision": copied.draft.map(|draft| draft.revision),
            "missing_templates": copied.missing_templates, "missing_endpoints": copied.missing_endpoints,
            "missing_audiences": copied.missing_audiences,
            "copied_templates": copied.copied_templates, "kept_templates": copied.kept_templates,
            "problems": problems,
        }));
        return Ok(Exit::Done);
    }

    print_server_problems(name, &copied.problems, output);
    output.data(format_args!("{name} was copied to {to} as a draft"));
    for (what, names) in [
        ("copied templates", &copied.copied_templates),
        (
            "templates that differ there (overwrite them with --replace-templates)",
            &copied.kept_templates,
        ),
        ("missing templates", &copied.missing_templates),
        ("missing endpoints", &copied.missing_endpoints),
        ("missing audiences", &copied.missing_audiences),
    ] {
        if !names.is_empty() {
            output.data(format_args!("{what}: {}", names.join(", ")));
        }
    }
    Ok(Exit::Done)
}
