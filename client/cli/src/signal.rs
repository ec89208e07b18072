//! `signal`: sends, imports and lists signals.

pub(super) mod fates;
mod import;
pub(super) mod types;

use super::exit::{CliError, Exit};
use super::{GlobalOpts, Output, args, meaning, title, unmatched};
use crate::period::TimeArg;
use jiff::tz::TimeZone;
use sojourn_sdk::{Error, Fate, Identifier, Outcome, Part, Receipt, Signal};

/// `sojourn signal …`.
#[derive(Debug, clap::Subcommand)]
pub enum SignalCommand {
    /// Send a signal and print its receipt
    Send(Box<SendArgs>),
    /// Import signals from files
    Import(Box<import::ImportArgs>),
    /// List the signal types and fields that have been received
    Types(types::TypesArgs),
    /// Print signals and their results as they arrive
    Tail(types::TailArgs),
    /// List signals from the last 30 days that had no effect
    ///
    /// Without a filter, this lists signals whose type a journey uses, newest first in each shard,
    /// and a sample of the signals that concerned no execution. With a filter, it lists all
    /// matching signals that had no effect.
    Unmatched(unmatched::UnmatchedArgs),
    /// Manage the display names of signal types in path reports
    #[command(subcommand)]
    Title(title::TitleCommand),
    /// Say what signal types mean, such as an order that was placed
    #[command(subcommand)]
    Meaning(meaning::MeaningCommand),
}

/// `sojourn signal send TYPE --customer NAME=VALUE`.
#[derive(Debug, clap::Args)]
pub struct SendArgs {
    /// Signal type, such as web.form.submitted
    #[arg(value_name = "TYPE")]
    kind: String,
    /// Customer identifier, such as email=ada@example.com; if repeated, the first is the customer
    /// key
    #[arg(long, required = true, value_name = "NAME=VALUE")]
    customer: Vec<Identifier>,
    /// Signal data, as a JSON object
    #[arg(long, value_name = "JSON")]
    data: Option<String>,
    /// Customer attributes to set, as a JSON object
    #[arg(long, value_name = "JSON")]
    attributes: Option<String>,
    /// Read `$add` and `$remove` in an attribute as changes to a list, such as the customer's tags
    #[arg(long, requires = "attributes")]
    edit_lists: bool,
    /// Account that the customer belongs to, such as acme or acme=admin; can be repeated
    #[arg(long, value_name = "ACCOUNT[=ROLE]")]
    member_of: Vec<String>,
    /// Account that the customer has left; can be repeated
    #[arg(long, value_name = "ACCOUNT")]
    left: Vec<String>,
    /// Signal ID, used to detect duplicates [default: a new ID]
    #[arg(long)]
    id: Option<String>,
    /// Name of the sending application
    #[arg(long, default_value = "cli")]
    source: String,
    /// Time of the event, such as 2026-11-21T10:00, or 2h for two hours ago; in UTC unless it has
    /// an offset [default: now]
    #[arg(long)]
    time: Option<TimeArg>,
}

pub(super) async fn run(
    command: SignalCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        SignalCommand::Send(args) => send(*args, global, output).await,
        SignalCommand::Import(args) => import::run(&args, global, output).await,
        SignalCommand::Types(args) => types::list_signal_types(args, global, output).await,
        SignalCommand::Tail(args) => types::tail_signals(args, global, output).await,
        SignalCommand::Unmatched(args) => unmatched::run(args, global, output).await,
        SignalCommand::Meaning(command) => meaning::run(command, global, output).await,
        SignalCommand::Title(command) => title::run(command, global, output).await,
    }
}

/// Splits `ACCOUNT[=ROLE]`. A final `=` belongs to the account's ID, as in Base64.
fn split_role(entry: &str) -> (&str, &str) {
    entry.rsplit_once('=').filter(|(_, role)| !role.is_empty()).unwrap_or((entry, ""))
}

async fn send(args: SendArgs, global: &GlobalOpts, output: &mut Output) -> Result<Exit, CliError> {
    let mut signal = Signal::new(args.kind).source(args.source);
    if let Some(id) = args.id {
        signal = signal.id(id);
    }
    for identifier in args.customer {
        signal = signal.customer(identifier.name, identifier.value);
    }
    // Parsed here because clap would repeat the whole value in its error.
    if let Some(data) = &args.data {
        signal = signal.data(&parse_object_flag("data", data)?)?;
    }
    if let Some(attributes) = &args.attributes {
        signal = signal.attributes(&parse_object_flag("attributes", attributes)?)?;
    }
    if args.edit_lists {
        signal = signal.edit_lists();
    }
    for entry in &args.member_of {
        let (account, role) = split_role(entry);
        signal = signal.member_with_role(account, role);
    }
    for account in args.left {
        signal = signal.left_account(account);
    }
    if let Some(time) = args.time {
        signal = signal.time(time.resolve(&TimeZone::UTC));
    }

    let id = signal.signal_id().to_owned();
    let client = global.client().await?;
    match client.send(signal).await.map_err(|e| send_error(&id, e))? {
        Outcome::Done(receipt) => {
            if output.json() {
                output.value(&sojourn_formats::receipt_json(&receipt));
            } else {
                output.data(receipt_text(&receipt));
            }
            Ok(Exit::Done)
        }
        Outcome::Refused(error) => {
            Err(CliError::failure(format!("the signal was not accepted: {error}")))
        }
        Outcome::Unknown(error) => Err(CliError::new(
            Exit::Unknown,
            format!("outcome unknown: {error}; it is safe to send it again with --id {id}"),
        )),
    }
}

fn parse_object_flag(flag: &str, text: &str) -> Result<serde_json::Value, CliError> {
    args::parse_json_object(text).map_err(|why| CliError::usage(format!("--{flag}: {why}")))
}

fn send_error(id: &str, error: Error) -> CliError {
    let mut trouble = CliError::from(error);
    if trouble.exit == Exit::Unreachable {
        trouble
            .text
            .push_str(&format!("; the signal was not accepted, so send it again with --id {id}"));
    }
    trouble
}

/// The parts of a receipt that text output shows. A receipt lists every journey that the customer
/// has finished, which is worth saying only if the signal reached nothing else.
fn receipt_parts_to_print(receipt: &Receipt) -> impl Iterator<Item = &Part> {
    let has_ended = |part: &Part| part.fate == Some(Fate::Ended);
    let have_all_ended = receipt.parts.iter().all(has_ended);
    receipt.parts.iter().filter(move |part| have_all_ended || !has_ended(part))
}

fn part_result_text(part: &Part) -> String {
    part.fate.as_ref().map_or_else(|| "other".to_owned(), ToString::to_string)
}

/// A receipt as text: a line per execution that it concerned.
fn receipt_text(receipt: &Receipt) -> String {
    let mut lines = Vec::new();
    let again = if receipt.duplicate { "duplicate; original result: " } else { "" };
    if receipt.no_match {
        lines.push(format!(
            "{again}no_match: the customer has no execution, and no entry rule matched the signal"
        ));
    }
    for part in receipt_parts_to_print(receipt) {
        let fate = part_result_text(part);
        let execution = if part.execution.is_empty() { "-" } else { &part.execution };
        lines.push(format!("{again}{} {fate} ({execution})", part.journey));
    }
    if receipt.time_ahead {
        lines.push("note: its time is in the future, so the current time was used".to_owned());
    }
    lines.extend(receipt.notes.iter().map(|note| format!("note: {note}")));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_id_keeps_its_final_equals_signs() {
        assert_eq!(split_role("acme=admin"), ("acme", "admin"));
        assert_eq!(split_role("MQ=="), ("MQ==", ""));
        assert_eq!(split_role("MQ===admin"), ("MQ==", "admin"));
    }

    #[test]
    fn finished_journeys_are_printed_only_if_the_signal_reached_nothing_else() {
        let part = |journey: &str, fate| Part {
            execution: "x1".into(),
            journey: journey.into(),
            instance: String::new(),
            run: 1,
            fate: Some(fate),
        };
        let mut receipt = Receipt::of_wire(sojourn_proto::v1::Receipt::default());

        receipt.parts.push(part("cart", Fate::Ended));
        assert_eq!(receipt_text(&receipt), "cart ended (x1)");

        receipt.parts.push(part("trial", Fate::Recorded));
        assert_eq!(receipt_text(&receipt), "trial recorded (x1)");
    }

    #[test]
    fn non_object_data_is_rejected_without_being_echoed() {
        let long = format!("{{\"a\": \"{}", "x".repeat(100_000));
        for (text, expected) in [
            ("[1]", "--data: it is a list, expected a json object"),
            ("{", "--data: it is not json"),
            (
                "{\"card\": 89314404000000000015}",
                "--data: it has a whole number larger than 64 bits",
            ),
            (long.as_str(), "--data: it is not json"),
        ] {
            let failure = parse_object_flag("data", text).expect_err("it is not an object");
            assert_eq!(failure.exit, Exit::Usage);
            assert!(failure.text.starts_with(expected) && failure.text.len() < 200);
        }
        assert!(parse_object_flag("data", "{\"a\": 1}").is_ok());
    }
}
