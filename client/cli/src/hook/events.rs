//! `hook events`, `hook replay` and `hook discard`: the events that a hook could not deliver.

use super::replace_control_characters;
use crate::exit::CliError;
use crate::table::{Align, Table};
use crate::{ActorArgs, Output, json, show};
use serde_json::{Value, json};
use sojourn_sdk::Client;
use sojourn_sdk::wire::KeptHookEvent;

/// `sojourn hook events NAME`.
#[derive(Debug, clap::Args)]
pub struct EventsArgs {
    /// Hook name
    #[arg(value_name = "NAME")]
    name: String,
}

/// `sojourn hook replay NAME`.
#[derive(Debug, clap::Args)]
pub struct ReplayArgs {
    /// Hook name
    #[arg(value_name = "NAME")]
    name: String,
    /// Show how many events would be sent, their age and the journeys that they would start
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

fn to_json(events: &[KeptHookEvent]) -> Value {
    let each = events.iter().map(|event| {
        json!({
            "at": json::time_to_json(Some(event.at)), "events": event.events, "reason": event.reason, "excerpt": event.excerpt,
        })
    });
    each.collect()
}

pub(super) async fn list(
    args: &EventsArgs,
    client: &Client,
    output: &mut Output,
) -> Result<(), CliError> {
    let found = client.hook_events(&args.name).await.map_err(CliError::from_query)?;
    if output.json() {
        output.value(&json!({
            "dropped": found.dropped,
            "waiting": found.waiting,
            "records": found.records,
            "latest_dropped": to_json(&found.latest_dropped),
            "latest_waiting": to_json(&found.latest_waiting),
        }));
        return Ok(());
    }

    output.data(format_args!(
        "dropped: {}, waiting: {}, known records: {}",
        found.dropped, found.waiting, found.records
    ));

    let lists = [("dropped", &found.latest_dropped), ("waiting", &found.latest_waiting)];
    for (state, events) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        let mut table =
            Table::new(&[(state, Align::Left), ("events", Align::Right), ("reason", Align::Left)]);
        for event in events {
            let at = show::time(Some(event.at));
            table.row([at, event.events.to_string(), replace_control_characters(&event.reason)]);
        }
        output.data("");
        output.data(table);
    }
    Ok(())
}

pub(super) async fn replay(
    args: &ReplayArgs,
    client: &Client,
    output: &mut Output,
) -> Result<(), CliError> {
    let total = client.replay_hook(&args.name, args.dry_run, args.actor.name()).await?;

    if output.json() {
        output.value(&json!({
            "dry_run": args.dry_run,
            "delivered": total.delivered,
            "skipped": total.skipped,
            "failed": total.failed,
            "reasons": total.reasons,
            "oldest_at": json::time_to_json(total.oldest_at),
            "newest_at": json::time_to_json(total.newest_at),
            "starts": total.starts,
        }));
    } else {
        let verb = if args.dry_run { "would be delivered" } else { "delivered" };
        output.data(format_args!(
            "{} {verb}, {} skipped, {} still failing",
            total.delivered, total.skipped, total.failed
        ));
        if let Some(oldest) = total.oldest_at
            && let Some(newest) = total.newest_at
        {
            let now = jiff::Timestamp::now().as_microsecond();
            let [oldest, newest] = [oldest, newest]
                .map(|at| show::duration_from_seconds(now.saturating_sub(at).max(0) as f64 / 1e6));
            output.data(format_args!(
                "the oldest happened {oldest} ago, and the newest {newest} ago"
            ));
            if total.starts.is_empty() {
                output.data("they would start no journey directly");
            }
        }
        for (journey, customers) in &total.starts {
            let customers = show::count_with_noun(*customers as usize, "customer");
            output.data(format_args!("they would start {journey} for {customers}"));
        }
    }

    if total.failed == 0 {
        return Ok(());
    }
    let reasons: Vec<String> =
        total.reasons.iter().map(|why| replace_control_characters(why)).collect();
    Err(CliError::failure(format!(
        "some events cannot be delivered, and are still kept:\n  {}",
        reasons.join("\n  ")
    )))
}
