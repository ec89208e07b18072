//! `sojourn journey activate` and `sojourn journey deactivate`.

use super::{ActivateArgs, DeactivateArgs, DeactivationModeArg};
use crate::exit::{CliError, Exit};
use crate::show::{count, journey_state};
use crate::{GlobalOpts, Output, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Deactivation};

pub(super) async fn activate(
    args: &ActivateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    if args.dry_run {
        print_stale_entries(&client.stale_entries(&args.name).await?, output);
        return Ok(Exit::Done);
    }

    let counted = count_stale_entries(args, &client, output).await?;
    let stale = counted.as_ref().map(|counted| counted.stale);
    let admissible = counted.map_or(0, |counted| counted.admissible);
    let admits = args.admit_stale || (args.ask && confirm_admission(admissible, output)?);
    let admitted = if admits { admissible } else { 0 };

    let response = if admits {
        client.activate_with_stale_entries(&args.name, args.by.name()).await?
    } else {
        client.resume_journey(&args.name, args.discard_entries, args.by.name()).await?
    };
    let waited = response.waiting_customers;
    let refused = response.refused_entries;
    let info = response.journey.unwrap_or_default();

    if output.json() {
        let mut value = json::journey_to_json(&info);
        value["waited"] = waited.into();
        value["refused"] = refused.into();
        value["stale"] = stale.into();
        value["admitted"] = admitted.into();
        value["cancelled_enrolments"] = response.cancelled_enrolments.into();
        output.value(&value);
        return Ok(Exit::Done);
    }

    print_journey_state(&info, output);
    if waited > 0 {
        let too_old = stale.unwrap_or_default().saturating_sub(admitted);
        let fate = if args.discard_entries {
            "their entries are discarded".to_owned()
        } else if too_old == 0 {
            "they enter now, subject to the entry rules".to_owned()
        } else if too_old >= waited {
            "their entries are stale (over 24 hours old), and are refused".to_owned()
        } else {
            format!(
                "refused {} as stale (over 24 hours old); the rest enter now, subject to the entry rules",
                count(too_old)
            )
        };
        output.talk(format_args!("{} waited to enter; {fate}", customer_count_text(waited)));
    }
    if admissible > admitted {
        output.talk(format_args!(
            "--admit-stale would have admitted {}; to reach members now, use `sojourn audience enrol`",
            customer_count_text(admissible)
        ));
    }
    match response.cancelled_enrolments {
        0 => {}
        1 => output.talk("cancelled 1 waiting enrolment; see `sojourn batch list`"),
        n => {
            output.talk(format_args!("cancelled {n} waiting enrolments; see `sojourn batch list`"))
        }
    }
    if refused > 0 {
        output.talk(format_args!("the hold refused {}", entry_count_text(refused)));
    }
    Ok(Exit::Done)
}

/// Asks the user whether to admit the stale entries, if there are any that can be admitted.
fn confirm_admission(admissible: u64, output: &mut Output) -> Result<bool, CliError> {
    if admissible == 0 {
        return Ok(false);
    }
    let question = format!(
        "{} waited over 24 hours to enter, but their membership is unchanged. Admit them too?",
        customer_count_text(admissible)
    );
    output.confirm(&question).ok_or_else(|| {
        CliError::usage("--ask needs a terminal; use --dry-run to count the stale entries")
    })
}

/// Counts the stale entries before an activation, unless they are to be discarded. Without `--ask`
/// or `--admit-stale`, a failure to count them does not prevent the activation.
async fn count_stale_entries(
    args: &ActivateArgs,
    client: &Client,
    output: &mut Output,
) -> Result<Option<v1::GetStaleEntriesResponse>, CliError> {
    if args.discard_entries {
        return Ok(None);
    }
    match client.stale_entries(&args.name).await {
        Ok(counted) => Ok(Some(counted)),
        Err(error) if args.admit_stale || args.ask => Err(error.into()),
        Err(error) => {
            if !error.is_not_found() {
                output.talk(format_args!("warning: stale entries were not counted: {error}"));
            }
            Ok(None)
        }
    }
}

fn print_stale_entries(counted: &v1::GetStaleEntriesResponse, output: &mut Output) {
    if output.json() {
        output.value(
            &serde_json::json!({ "stale": counted.stale, "admissible": counted.admissible }),
        );
        return;
    }
    output.data(format_args!(
        "activating would refuse {} as stale (over 24 hours old); --admit-stale would admit {} of them",
        customer_count_text(counted.stale),
        count(counted.admissible)
    ));
}

fn customer_count_text(number: u64) -> String {
    format!("{} {}", count(number), if number == 1 { "customer" } else { "customers" })
}

pub(super) async fn deactivate(
    args: &DeactivateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let name = &args.name;
    let by = args.by.name();
    let info = match args.mode {
        DeactivationModeArg::Pause => client.pause_journey(name, by).await?,
        DeactivationModeArg::Hold => client.deactivate(name, Deactivation::Hold, by).await?,
        DeactivationModeArg::Drop => client.deactivate(name, Deactivation::Drop, by).await?,
        DeactivationModeArg::Drain => client.deactivate(name, Deactivation::Drain, by).await?,
    };
    if output.json() {
        output.value(&json::journey_to_json(&info));
        return Ok(Exit::Done);
    }
    print_journey_state(&info, output);
    if matches!(args.mode, DeactivationModeArg::Hold) {
        output.talk(format_args!(
            "entries are refused while {name} is held; use --mode pause to let them wait"
        ));
    }
    Ok(Exit::Done)
}

fn print_journey_state(info: &v1::JourneyInfo, output: &mut Output) {
    output.data(format_args!(
        "{} is {}, {} active",
        info.name,
        describe_journey_state(info),
        count(info.active)
    ));
}

fn entry_count_text(number: u64) -> String {
    format!("{} {}", count(number), if number == 1 { "entry" } else { "entries" })
}

/// A journey's state, with the entries that it keeps waiting or has refused.
pub(crate) fn describe_journey_state(info: &v1::JourneyInfo) -> String {
    let state = if info.entries_wait { "paused" } else { journey_state(info.state) };
    let mut parts = vec![state.to_owned()];
    if info.waiting_customers > 0 && info.state() == v1::JourneyState::Held {
        parts.push(format!("{} waiting to enter", count(info.waiting_customers)));
    }
    if info.refused_entries > 0 {
        parts.push(format!("{} refused", entry_count_text(info.refused_entries)));
    }
    parts.join(", ")
}
