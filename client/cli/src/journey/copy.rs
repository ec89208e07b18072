//! `journey copy`: copies a journey to another workspace as a draft.

use super::tell_wire;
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
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    args: &CopyArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let (name, to) = (&args.name, &args.to);
    let request = v1::CopyJourneyRequest {
        workspace: to.clone(),
        journey: name.clone(),
        version: args.version.unwrap_or_default(),
        from_draft: args.draft,
        replace: args.replace,
        actor: args.by.name().to_owned(),
        ..Default::default()
    };
    let copied = global.client().await?.copy_journey(request).await?;
    if output.json() {
        let problems: Vec<Value> = copied.problems.iter().map(json::problem).collect();
        output.value(&json!({
            "journey": name, "workspace": to, "revision": copied.draft.map(|draft| draft.revision),
            "missing_templates": copied.missing_templates, "missing_endpoints": copied.missing_endpoints,
            "problems": problems,
        }));
        return Ok(Exit::Done);
    }
    tell_wire(name, &copied.problems, output);
    output.data(format_args!("{name} was copied to {to} as a draft"));
    for (what, names) in [
        ("templates", &copied.missing_templates),
        ("endpoints", &copied.missing_endpoints),
    ] {
        if !names.is_empty() {
            output.data(format_args!("missing {what}: {}", names.join(", ")));
        }
    }
    Ok(Exit::Done)
}
