//! `sojourn journey activate` and `sojourn journey deactivate`.

use super::{ActivateArgs, DeactivateArgs, Mode};
use crate::exit::{CliError, Exit};
use crate::show::{count, journey_state};
use crate::{GlobalOpts, Output, json};
use sojourn_proto::v1;
use sojourn_sdk::Deactivation;

pub(super) async fn activate(
    args: &ActivateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let response = client.resume_journey(&args.name, args.discard_entries, args.by.name()).await?;
    let waited = response.waiting_customers;
    let refused = response.refused_entries;
    let info = response.journey.unwrap_or_default();

    if output.json() {
        let mut value = json::journey_to_json(&info);
        value["waited"] = waited.into();
        value["refused"] = refused.into();
        value["cancelled_enrolments"] = response.cancelled_enrolments.into();
        output.value(&value);
        return Ok(Exit::Done);
    }

    print_journey_state(&info, output);
    if waited > 0 {
        let noun = if waited == 1 { "customer" } else { "customers" };
        let fate = if args.discard_entries {
            "their entries are discarded"
        } else {
            "they enter now, subject to the entry rules"
        };
        output.talk(format_args!("{} {noun} waited to enter; {fate}", count(waited)));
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

pub(super) async fn deactivate(
    args: &DeactivateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let name = &args.name;
    let by = args.by.name();
    let info = match args.mode {
        Mode::Pause => client.pause_journey(name, by).await?,
        Mode::Hold => client.deactivate(name, Deactivation::Hold, by).await?,
        Mode::Drop => client.deactivate(name, Deactivation::Drop, by).await?,
        Mode::Drain => client.deactivate(name, Deactivation::Drain, by).await?,
    };
    if output.json() {
        output.value(&json::journey_to_json(&info));
        return Ok(Exit::Done);
    }
    print_journey_state(&info, output);
    if matches!(args.mode, Mode::Hold) {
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
pub(super) fn describe_journey_state(info: &v1::JourneyInfo) -> String {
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
