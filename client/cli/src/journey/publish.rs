//! `journey publish`: publishes a definition as a new version.

use super::{print_server_problems, read_text_file};
use crate::exit::{CliError, Exit};
use crate::{ActorArgs, GlobalOpts, Output, json};
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::path::PathBuf;

/// `sojourn journey publish FILE`.
#[derive(Debug, clap::Args)]
pub struct PublishArgs {
    /// Journey file, in YAML or JSON
    file: PathBuf,
    /// Fail unless this version is live; 0 means that none has been published
    #[arg(long, value_name = "N")]
    expected_live: Option<u32>,
    /// Give this version to only this percentage of entering customers; publish again to change it
    /// [default: 100]
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u32).range(..=100))]
    share: Option<u32>,
    /// Note to store with the version
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// Test file to store with the version
    #[arg(long, value_name = "FILE")]
    tests: Option<PathBuf>,
    #[command(flatten)]
    by: ActorArgs,
}

/// A journey's live version, with its share during a rollout.
pub(super) fn live_version_text(info: &v1::JourneyInfo) -> String {
    let live = info.live_version;
    info.rollout.map_or_else(
        || live.to_string(),
        |rollout| format!("{live} ({}%, otherwise {})", rollout.share, rollout.previous_version),
    )
}

pub(super) async fn run(
    args: &PublishArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let text = read_text_file(&args.file)?;
    let client = global.client().await?;
    let file = args.file.display().to_string();

    // Validate first, because the errors from publishing have no line and column numbers.
    let checked = client.validate(&text).await.map_err(CliError::from_query)?;
    print_server_problems(&file, &checked.problems, output);
    if !checked.valid {
        if output.json() {
            let problems: Vec<Value> = checked.problems.iter().map(json::problem_to_json).collect();
            output.value(&json!({ "published": false, "problems": problems }));
        }
        return Err(CliError::failure(format!(
            "{file}: not published because of the problems above"
        )));
    }

    let tests = args.tests.as_deref().map(read_text_file).transpose()?;
    let request = v1::PublishRequest {
        text,
        actor: args.by.name().to_owned(),
        expected_live: args.expected_live,
        share: args.share,
        note: args.note.clone().unwrap_or_default(),
        tests: tests.unwrap_or_default(),
        ..Default::default()
    };
    let response = client.publish_version(request).await?;
    let mut new_warnings = response.problems.clone();
    new_warnings.retain(|problem| !checked.problems.contains(problem));
    print_server_problems(&file, &new_warnings, output);

    if output.json() {
        let lagging: Vec<Value> =
            response.lagging.iter().map(|l| json!({ "shard": l.shard, "why": l.why })).collect();
        let mut value = json!({
            "published": true, "journey": response.journey, "version": response.version, "unchanged": response.unchanged,
            "live": response.live, "lagging": lagging,
            "problems": response.problems.iter().map(json::problem_to_json).collect::<Vec<_>>(),
        });
        if !response.changed_templates.is_empty() {
            value["changed_templates"] = response.changed_templates.into();
        }
        if let Some(rollout) = response.rollout {
            value["rollout"] = json::rollout_to_json(rollout);
        }
        if let Some(ended) = response.ended_rollout {
            value["ended_rollout"] = json::rollout_to_json(ended);
        }
        output.value(&value);
    } else {
        let how = match (response.unchanged, response.live) {
            (true, _) => "was already live",
            (false, true) => "is live",
            (false, false) => "is published, but not yet live everywhere",
        };
        let share = response.rollout.map_or_else(String::new, |rollout| {
            let share = rollout.share;
            let others = rollout.previous_version;
            format!(" for {share}% of entering customers; the others get version {others}")
        });
        output.data(format_args!("{} version {} {how}{share}", response.journey, response.version));
        for template in &response.changed_templates {
            output.talk(format_args!("template {template} went back to this version's text"));
        }
        if let Some(ended) = response.ended_rollout {
            output.talk(format_args!(
                "this ended the rollout to {}%: all entering customers now get version {}",
                ended.share, response.version
            ));
        }
        for lag in &response.lagging {
            output.talk(format_args!("shard {} is not using it yet: {}", lag.shard, lag.why));
        }
    }
    Ok(Exit::Done)
}
