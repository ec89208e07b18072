//! `path signal`: sends a signal to the customers that match a filter. Each signal's ID is derived
//! from the request and the customer, so repeating the command within `limits.dedup_seconds`
//! reaches no one twice.

use super::log_args::{LogArgs, RelativeTimeMode, ReportSelection};
use crate::exit::{CliError, Exit};
use crate::show::count;
use crate::{GlobalOpts, Output, args};
use serde_json::json;
use sojourn_journey::data::identifier::slot_hash;
use sojourn_paths::report::key;
use sojourn_paths::report::types::Cases;
use sojourn_sdk::{Outcome, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of customers. Larger jobs should use the API.
const MAX_CUSTOMERS_TO_SIGNAL: usize = 50_000;
/// The maximum number of signals in flight.
const MAX_SIGNALS_IN_FLIGHT: usize = 1_000;

/// `sojourn path signal TYPE`.
#[derive(Debug, clap::Args)]
pub struct SignalArgs {
    /// Signal type, such as shop.offer.made
    #[arg(id = "signal_type", value_name = "TYPE")]
    kind: String,
    #[command(flatten)]
    log: LogArgs,
    /// Signal data, as a JSON object
    #[arg(long, value_name = "JSON")]
    payload: Option<String>,
    /// Send the signal; without this flag, only count the recipients
    #[arg(long)]
    yes: bool,
    /// Send even if the filter names an activity or variable that no path has, which is usually a
    /// typo
    #[arg(long)]
    allow_unknown: bool,
}

pub(super) async fn run(
    args: &SignalArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    if args.log.log.is_some() {
        let text =
            "cannot send signals to the customers in a file: import it first, then use a filter";
        return Err(CliError::usage(text));
    }
    let payload = match &args.payload {
        Some(text) => args::parse_json_object(text)
            .map_err(|why| CliError::usage(format!("--payload: {why}")))?,
        None => json!({}),
    };

    // The signal IDs are derived from the configuration. Keep times such as `7d` unresolved, so
    // that repeating the command gives the same IDs and sends nothing twice.
    let config = args.log.build_config(RelativeTimeMode::AsTyped)?;
    if config["filter"].as_array().is_none_or(Vec::is_empty) {
        let text = "this would be sent to everybody: add --filter, --since or --until";
        return Err(CliError::usage(text));
    }

    let wanted = ReportSelection {
        cases: Some(MAX_CUSTOMERS_TO_SIGNAL),
        ..ReportSelection::new(key::CASES.name())
    };
    let asked = args.log.config_with_model(global).await?;
    let found = args.log.run_reports_with_config(asked, wanted, global, output).await?;
    let is_doubtful = found.warnings()?.iter().any(|warning| warning.affects_filter);
    if is_doubtful && args.yes && !args.allow_unknown {
        return Err(CliError::usage(
            "nothing was sent, because the filter names something that no path has and may select the wrong customers; \
             correct the name, or add --allow-unknown",
        ));
    }
    let found = found.read(&key::CASES)?;
    if found.total > MAX_CUSTOMERS_TO_SIGNAL as u64 {
        let text =
            format!("more than {} paths: narrow the filter", count(MAX_CUSTOMERS_TO_SIGNAL as u64));
        return Err(CliError::usage(text));
    }

    let customers = distinct_customers(found);
    let total = count(customers.len() as u64);
    if !args.yes && output.json() {
        output.value(&json!({ "customers": customers.len(), "sent": false }));
        return Ok(Exit::Done);
    }
    if !args.yes {
        let flags =
            if is_doubtful && !args.allow_unknown { "--yes and --allow-unknown" } else { "--yes" };
        output.data(format_args!(
            "{total} customers would get {}; add {flags} to send it",
            args.kind
        ));
        return Ok(Exit::Done);
    }
    let seed = signal_id_seed(args, &payload, config);
    let client = global.client().await?;
    let mut fates = BTreeMap::<String, u64>::new();
    let mut left = 0_u64;
    for batch in customers.chunks(MAX_SIGNALS_IN_FLIGHT) {
        let mut pending = Vec::with_capacity(batch.len());
        for (name, value) in batch {
            let id = slot_hash(&seed, Some(&format!("{name}={value}")));
            let signal = Signal::with_id(args.kind.as_str(), format!("path-{id:016x}"))
                .source("path")
                .customer(name.as_str(), value.as_str())
                .data(&payload)?;
            pending.push(client.enqueue(signal).await?);
        }
        for answer in pending {
            match answer.await? {
                Outcome::Done(receipt) => {
                    *fates.entry(receipt.word().to_owned()).or_default() += 1;
                }
                Outcome::Refused(error) | Outcome::Unknown(error) => {
                    if left == 0 {
                        output.talk(format_args!("not accepted: {error}"));
                    }
                    left += 1;
                }
            }
        }
    }

    if output.json() {
        output.value(&json!({ "customers": customers.len(), "fates": fates, "failed": left }));
    } else {
        let fates: Vec<String> =
            fates.iter().map(|(fate, n)| format!("{} {fate}", count(*n))).collect();
        output.data(format_args!("{total} customers: {}", fates.join(", ")));
    }
    if left > 0 {
        let text = format!(
            "{} signals got no receipt; run the command again soon, and no customer will get the signal twice",
            count(left)
        );
        return Err(CliError::new(Exit::Unknown, text));
    }
    Ok(Exit::Done)
}

/// The text from which the signals' IDs are derived. It is the same when the command is repeated.
fn signal_id_seed(
    args: &SignalArgs,
    payload: &serde_json::Value,
    mut config: serde_json::Value,
) -> String {
    // `--as-of` must not change the signals' IDs.
    if let Some(config) = config.as_object_mut() {
        config.remove("as_of");
    }

    let mut seed = format!(
        "{} {payload} {config} {:?} {:?} {:?}",
        args.kind, args.log.definition, args.log.stages_of, args.log.journey_version
    );
    if let Some(model) = &args.log.model {
        seed.push_str(&format!(" {model:?}"));
    }
    if let Some(audience) = &args.log.audience {
        seed.push_str(&format!(" audience {audience}"));
    }
    if args.log.messages {
        seed.push_str(" messages");
    }
    seed
}

/// Lists each customer once, even if they have several paths.
fn distinct_customers(found: Cases) -> Vec<(String, String)> {
    found
        .cases
        .into_iter()
        .filter_map(|row| Some((row.identifier?, row.case)))
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}
