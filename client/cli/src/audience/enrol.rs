//! `audience enrol`: starts a journey for an audience's members.

use super::reach::{self, retry_until_ready};
use crate::exit::{CliError, Exit};
use crate::{ActorArgs, Output, batch, signal_data};
use serde_json::Value;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Command};

/// `sojourn audience enrol NAME JOURNEY`.
#[derive(Debug, clap::Args)]
pub struct EnrolArgs {
    /// Audience name
    name: String,
    /// Journey to start
    journey: String,
    /// Data for everyone's entry signal, as a JSON object
    #[arg(long, value_name = "JSON")]
    data: Option<String>,
    /// Enrol the members, unless there are more than this many
    #[arg(long, value_name = "N")]
    at_most: Option<u64>,
    /// Also enrol members who have been in the journey before, if its re-entry rule allows
    #[arg(long)]
    again: bool,
    /// Members to enrol per second, for the whole cluster
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Wait until the batch ends; exits with code 1 unless it completes without refusals
    #[arg(long)]
    wait: bool,
    /// Idempotency key; repeating the command with the same ID finds the same batch [default: a new
    /// ID]
    #[arg(long, value_name = "ID")]
    command_id: Option<String>,
    #[command(flatten)]
    who: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    args: EnrolArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let data = signal_data::parse(args.data.as_deref())?;

    let command = Command::new(args.who.name(), "");
    let mut request = v1::EnrolAudienceRequest {
        workspace: String::new(),
        audience: args.name,
        journey: args.journey,
        again: args.again,
        at_most: args.at_most,
        id: args.command_id.unwrap_or(command.id),
        actor: command.actor,
        rate: args.rate,
        data: data.as_ref().map(Value::to_string).unwrap_or_default().into(),
        estimate: args.at_most.is_none() && !output.json(),
    };
    let response = loop {
        let response = retry_until_ready(output, || client.enrol_audience(request.clone()))
            .await
            .map_err(|error| match request.at_most {
            Some(_) => CliError::from_command(error, &request.id),
            None => CliError::from_query(error),
        })?;
        if !request.estimate || response.reach.is_some() {
            break response;
        }
        reach::report_estimate(response.estimate.as_ref(), "would be enrolled", output);
        request.estimate = false;
    };

    let missing =
        signal_data::warn_and_return_missing_fields(response.journey_fields, data.as_ref(), output);
    if let Some(started) = &response.batch {
        return batch::report_started(client, started, response.duplicate, args.wait, output).await;
    }

    let counts = response.reach.unwrap_or_default();
    if output.json() {
        let mut review = reach::to_json(&counts);
        review["missing_fields"] = missing.into();
        output.value(&review);
    } else {
        output.data(reach::reach_table(&counts, "would be enrolled"));
        output.talk(format_args!(
            "nobody was enrolled; to enrol them, add --at-most {} or more",
            counts.members
        ));
    }
    Ok(Exit::Done)
}
