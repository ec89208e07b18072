//! `journey ready corrections`: says what live journeys get wrong.

use crate::exit::CliError;
use crate::{GlobalOpts, Output};
use serde_json::{Value, json};
use sojourn_proto::v1;

/// `sojourn journey ready corrections [JOURNEY]`.
#[derive(Debug, clap::Args)]
pub struct CorrectionsArgs {
    /// Show only this journey, with what to change in it
    journey: Option<String>,
}

pub(super) async fn list(
    args: &CorrectionsArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let client = global.client().await?;
    let corrections = client.ready_corrections(args.journey.as_deref().unwrap_or_default()).await;
    let corrections = corrections.map_err(CliError::from_query)?;
    if output.json() {
        output.value(&corrections.iter().map(to_json).collect());
        return Ok(());
    }

    for correction in &corrections {
        let state = match (correction.own, correction.edited) {
            (true, _) => "in its own rules",
            (false, true) => "edited",
            (false, false) => "unedited",
        };
        output.data(format_args!("{} ({state})", correction.journey));
        for fault in &correction.faults {
            output.data(format_args!("  {}", fault.problem));
            if args.journey.is_some() {
                output.data(format_args!("  {}\n", fault.remedy));
                fault.example.lines().for_each(|line| output.data(format_args!("    {line}")));
                output.data("");
            }
        }
    }

    if corrections.is_empty() {
        output.talk("no journey needs a correction");
    } else if args.journey.is_none() {
        output
            .talk("name a journey to see what to change; the console can correct most in one step");
    }
    Ok(())
}

fn to_json(correction: &v1::ReadyCorrection) -> Value {
    let faults = Vec::from_iter(correction.faults.iter().map(
        |fault| json!({ "problem": fault.problem, "remedy": fault.remedy, "example": fault.example }),
    ));
    json!({
        "journey": correction.journey, "title": correction.title, "version": correction.version,
        "edited": correction.edited, "own": correction.own, "faults": faults, "text": correction.text, "tests": correction.tests,
    })
}
