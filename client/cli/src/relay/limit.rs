//! `relay limit`: a relay's daily limit for broadcasts.

use crate::exit::CliError;
use crate::{ActorArgs, json, show};
use serde_json::{Value, json};
use sojourn_sdk::Client;
use sojourn_sdk::wire::{BroadcastLimit, BroadcastLimitStatus, EmailSetupStatus};

/// `sojourn relay limit`.
#[derive(Debug, clap::Args)]
pub struct LimitArgs {
    /// Most broadcast emails in any 24 hours, for the whole cluster
    #[arg(value_name = "EMAILS", required_unless_present = "remove", value_parser = clap::value_parser!(u32).range(1..))]
    per_day: Option<u32>,
    /// Raise the limit by this percentage after each day on which it is reached
    #[arg(long, value_name = "PERCENT", requires = "up_to", value_parser = clap::value_parser!(u32).range(1..=100))]
    rise: Option<u32>,
    /// Limit at which it stops rising
    #[arg(long, value_name = "EMAILS", requires = "rise")]
    up_to: Option<u32>,
    /// Remove the limit
    #[arg(long, conflicts_with_all = ["per_day", "rise", "up_to"])]
    remove: bool,
    /// Named relay to limit, instead of the default one
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn put(client: &Client, args: &LimitArgs) -> Result<EmailSetupStatus, CliError> {
    let limit = args.per_day.filter(|_| !args.remove).map(|per_day| BroadcastLimit {
        per_day,
        rise_percent: args.rise.unwrap_or(0),
        up_to: args.up_to.unwrap_or(0),
    });
    let relay = args.name.as_deref().unwrap_or_default();
    Ok(client.put_broadcast_limit(relay, limit, args.actor.name()).await?)
}

pub(super) fn to_json(status: &EmailSetupStatus) -> Value {
    let describe = |one: &BroadcastLimitStatus| {
        let limit = one.limit.unwrap_or_default();
        json!({
            "relay": one.relay,
            "per_day": limit.per_day,
            "rise_percent": limit.rise_percent,
            "up_to": limit.up_to,
            "today": one.today,
            "used": one.used,
            "continues_at": json::time_to_json(one.continues_at),
        })
    };
    status.broadcast_limits.iter().map(describe).collect()
}

/// A relay's limit in words; empty if it has none.
pub(super) fn describe(status: &EmailSetupStatus, relay: &str) -> String {
    let Some(one) = status.broadcast_limits.iter().find(|one| one.relay == relay) else {
        return String::new();
    };
    let count = |emails: u32| show::count(emails.into());
    let limit = one.limit.unwrap_or_default();
    let rise = if one.today < limit.up_to {
        format!(", rising by {}% to {}", limit.rise_percent, count(limit.up_to))
    } else {
        String::new()
    };
    format!("at most {} a day{rise}; {} in the last 24 hours", count(one.today), count(one.used))
}
