//! `customer consent` and `customer record-consent`: counts customers by their consent, and records
//! it for those who were never asked.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{ActorArgs, Output, show};
use serde_json::json;
use sojourn_proto::v1;
use sojourn_sdk::Client;

/// `sojourn customer consent`.
#[derive(Debug, clap::Args)]
pub struct SelectionArgs {
    /// Only the members of this audience
    #[arg(long, value_name = "NAME", conflicts_with = "tag")]
    audience: Option<String>,
    /// Only the customers with this tag
    #[arg(long)]
    tag: Option<String>,
}

/// `sojourn customer record-consent`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("whom").required(true).args(["audience", "tag", "everyone"]))]
pub struct RecordConsentArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// All customers
    #[arg(long)]
    everyone: bool,
    /// Don't ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

async fn count(client: &Client, args: &SelectionArgs) -> Result<v1::ConsentCounts, CliError> {
    let fetch = |page_token| {
        client.consent_counts(v1::GetConsentCountsRequest {
            audience: args.audience.clone().unwrap_or_default(),
            tag: args.tag.clone().unwrap_or_default(),
            page_token,
            ..Default::default()
        })
    };

    let mut total = v1::ConsentCounts::default();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        let counts = page.counts.unwrap_or_default();
        total.subscribed += counts.subscribed;
        total.never_asked += counts.never_asked;
        total.unconfirmed += counts.unconfirmed;
        total.unsubscribed += counts.unsubscribed;
        total.no_address += counts.no_address;
    }
    Ok(total)
}

fn counts_table(counts: &v1::ConsentCounts) -> Table {
    let mut table = Table::new(&[("consent", Align::Left), ("customers", Align::Right)]);
    for (label, count) in [
        ("subscribed", counts.subscribed),
        ("never asked", counts.never_asked),
        ("sign-up not confirmed", counts.unconfirmed),
        ("unsubscribed or blocked", counts.unsubscribed),
        ("no email address", counts.no_address),
    ] {
        table.row([label.to_owned(), show::count(count)]);
    }
    table
}

pub(super) async fn print_counts(
    client: &Client,
    args: &SelectionArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let counts = count(client, args).await?;
    if output.json() {
        output.value(&json!({
            "subscribed": counts.subscribed,
            "never_asked": counts.never_asked,
            "unconfirmed": counts.unconfirmed,
            "unsubscribed": counts.unsubscribed,
            "no_address": counts.no_address,
        }));
    } else {
        output.data(counts_table(&counts));
    }
    Ok(())
}

async fn confirm(
    client: &Client,
    args: &SelectionArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    output.talk(counts_table(&count(client, args).await?));
    match output.confirm("Record consent for those who were never asked?") {
        Some(true) => Ok(()),
        Some(false) => Err(CliError::failure("nothing was changed")),
        None => Err(CliError::usage("nothing was changed; add --yes to confirm")),
    }
}

pub(super) async fn record(
    client: &Client,
    args: &RecordConsentArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    if !args.yes {
        confirm(client, &args.selection, output).await?;
    }

    let fetch = |page_token| {
        client.record_consent(v1::RecordConsentRequest {
            audience: args.selection.audience.clone().unwrap_or_default(),
            tag: args.selection.tag.clone().unwrap_or_default(),
            everyone: args.everyone,
            actor: args.actor.name().to_owned(),
            page_token,
            ..Default::default()
        })
    };
    let mut recorded = 0;
    let mut failures = Vec::new();
    let mut pager = Pager::for_mutation();
    while let Some(page) = pager.next(fetch).await? {
        recorded += u64::from(page.recorded);
        failures.extend(page.failures);
    }

    if output.json() {
        output.value(&json!({ "recorded": recorded, "failed": failures.len() }));
    } else {
        output
            .data(format_args!("customers whose consent was recorded: {}", show::count(recorded)));
    }
    match failures.first() {
        None => Ok(()),
        Some(first) => Err(CliError::failure(format!(
            "consent could not be recorded for {} of them ({}); run the command again",
            show::count(failures.len() as u64),
            first.reason
        ))),
    }
}
