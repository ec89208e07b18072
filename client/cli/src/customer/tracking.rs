//! `customer tracking`: whether a customer's opens and clicks are tracked.

use super::evidence::describe_evidence;
use crate::exit::CliError;
use crate::{ActorArgs, Output, json};
use sojourn_proto::v1::CustomerTracking;
use sojourn_sdk::{Client, Identifier, Read};

/// `sojourn customer tracking`.
#[derive(Debug, clap::Args)]
pub struct TrackingArgs {
    /// The customer's key or a linked identifier
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    /// Record that the customer agrees to tracking
    #[arg(long, conflicts_with = "decline")]
    agree: bool,
    /// Record that the customer declines tracking
    #[arg(long)]
    decline: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    args: &TrackingArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    if args.agree || args.decline {
        client.set_tracking(&args.customer, args.agree, args.actor.name()).await?;
    }

    let customer = client.customer(&args.customer, Read::default()).await;
    let tracking = customer.map_err(CliError::from_query)?.tracking.unwrap_or_default();
    if output.json() {
        output.value(&json::tracking_to_json(&tracking));
    } else {
        output.data(tracking_text(&tracking));
    }
    Ok(())
}

/// The line in `customer show`, unless tracking is off and the customer has made no choice.
pub(super) fn summary_line(tracking: &CustomerTracking) -> Option<String> {
    let is_relevant = tracking.enabled || tracking.agreed.is_some();
    is_relevant.then(|| format!("  {}", tracking_text(tracking)))
}

fn tracking_text(tracking: &CustomerTracking) -> String {
    let state = match (tracking.tracked, tracking.enabled) {
        (true, _) => "tracked",
        (false, true) => "not tracked",
        (false, false) => "not tracked for anyone in this workspace",
    };
    let choice = match tracking.agreed {
        Some(true) => "agreed",
        Some(false) => "declined",
        None => "made no choice",
    };
    let evidence = tracking.evidence.as_ref().map(|one| format!(" ({})", describe_evidence(one)));
    format!(
        "opens and clicks are {state}; the customer has {choice}{}",
        evidence.unwrap_or_default()
    )
}
