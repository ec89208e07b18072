//! `signal meaning`: says what signal types mean, and which purchases count as revenue.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output};
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::path::PathBuf;

/// `sojourn signal meaning …`.
#[derive(Debug, clap::Subcommand)]
pub enum MeaningCommand {
    /// List the signal types that have a meaning, and the purchases that count as revenue
    List,
    /// Print the workspace's own meanings, as the file meanings.yaml
    Show,
    /// Replace the workspace's own meanings with those in a file
    Put(PutArgs),
    /// Remove the workspace's own meanings of a signal type
    Delete(DeleteArgs),
    /// Choose whose purchases count as revenue, if several applications report them
    Purchases(PurchasesArgs),
    /// Choose the main currency, in which customers' spending is added up
    Currency(CurrencyArgs),
}

/// `sojourn signal meaning put FILE`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// File in YAML or JSON, with `signals`, `purchases` and `currency`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn signal meaning delete TYPE`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Signal type
    #[arg(value_name = "TYPE")]
    kind: String,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn signal meaning purchases SOURCE`.
#[derive(Debug, clap::Args)]
pub struct PurchasesArgs {
    /// Name of an integration, @segment, @own for the workspace's own signals, or @goal:JOURNEY
    #[arg(value_name = "SOURCE")]
    source: String,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn signal meaning currency CODE`.
#[derive(Debug, clap::Args)]
pub struct CurrencyArgs {
    /// Code such as EUR, or `auto` for the currency of most orders
    #[arg(value_name = "CODE")]
    code: String,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: MeaningCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        MeaningCommand::List => {
            let listed = client.meanings().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&list_to_json(&listed));
            } else {
                print_list(&listed, output);
            }
        }

        MeaningCommand::Show => {
            let text = client.meanings().await.map_err(CliError::from_query)?.text;
            if output.json() {
                output.value(&json!({ "text": text }));
            } else if text.is_empty() {
                output.talk("the workspace has no meanings of its own");
            } else {
                output.data(text.trim_end());
            }
        }

        MeaningCommand::Put(args) => {
            let text = sojourn_formats::read_text(&args.file)
                .map_err(|error| CliError::failure(format!("{}: {error}", args.file.display())))?;
            let saved = client.put_meanings(&text, args.actor.name()).await?;
            if output.json() {
                output.value(&json!({ "changed": saved.changed, "warnings": saved.warnings }));
            }
            for warning in saved.warnings {
                output.talk(format_args!("warning: {warning}"));
            }
            output.talk(if saved.changed { "meanings saved" } else { "no changes" });
        }

        MeaningCommand::Delete(args) => {
            let saved = client.put_signal_meanings(&args.kind, Vec::new(), args.actor.name());
            if !saved.await?.changed {
                let why = format!("the workspace has no meaning of its own for {}", args.kind);
                return Err(CliError::failure(why));
            }
            if output.json() {
                output.value(&json!({ "type": args.kind, "deleted": true }));
            }
            output.talk(format_args!("removed the workspace's own meanings of {}", args.kind));
        }

        MeaningCommand::Purchases(args) => {
            client.choose_purchases(&args.source, args.actor.name()).await?;
            if output.json() {
                output.value(&json!({ "source": unless_empty(&args.source) }));
            }
            output.talk(match args.source.as_str() {
                "" => "cleared the choice of purchases".to_owned(),
                source => format!("revenue now counts the purchases of {source}"),
            });
        }

        MeaningCommand::Currency(args) => {
            let code = if args.code == "auto" { String::new() } else { args.code.to_uppercase() };
            client.choose_main_currency(&code, args.actor.name()).await?;
            if output.json() {
                output.value(&json!({ "currency": unless_empty(&code) }));
            }
            output.talk(match code.as_str() {
                "" => "the main currency is now that of most orders".to_owned(),
                code => format!("the main currency is now {code}"),
            });
        }
    }
    Ok(Exit::Done)
}

fn print_list(listed: &v1::ListMeaningsResponse, output: &mut Output) {
    if listed.meanings.is_empty() {
        output.talk(
            "no signal type has a meaning; connect an application, or run `sojourn signal meaning put FILE`",
        );
    } else {
        let headings = ["type", "meaning", "source", "fields"];
        let mut table = Table::new(&headings.map(|heading| (heading, Align::Left)));
        for one in &listed.meanings {
            let fields = Vec::from_iter(one.fields.keys().map(String::as_str)).join(", ");
            table.row([one.r#type.clone(), one.meaning.clone(), one.source.clone(), fields]);
        }
        output.data(table);
    }

    let choices = Vec::from_iter(listed.purchase_choices.iter().map(|one| one.source.as_str()));
    if let Some(purchase) = &listed.purchase {
        output.talk(format_args!("revenue counts {} from {}", purchase.meaning, purchase.source));
    } else if !choices.is_empty() {
        output.talk(format_args!(
            "{} report purchases; choose one with `sojourn signal meaning purchases SOURCE`",
            choices.join(" and ")
        ));
    }
    if !listed.main_currency.is_empty() {
        output.talk(format_args!("the main currency is {}", listed.main_currency));
    }
}

fn list_to_json(listed: &v1::ListMeaningsResponse) -> Value {
    let meanings = listed.meanings.iter().map(|one| {
        json!({
            "type": one.r#type, "meaning": one.meaning, "source": one.source,
            "where": unless_empty(&one.condition), "test": unless_empty(&one.test),
            "fields": one.fields,
        })
    });
    let choices = listed.purchase_choices.iter().map(|one| one.source.as_str());
    json!({
        "meanings": Vec::from_iter(meanings),
        "events": Vec::from_iter(listed.events.iter().map(event_to_json)),
        "purchase": listed.purchase.as_ref().map(event_to_json),
        "purchase_choices": Vec::from_iter(choices),
        "main_currency": unless_empty(&listed.main_currency),
        "main_currency_chosen": listed.main_currency_chosen,
    })
}

fn event_to_json(event: &v1::BusinessEvent) -> Value {
    json!({
        "meaning": event.meaning, "source": event.source, "sentence": event.sentence,
        "on": event.on, "where": unless_empty(&event.condition), "fields": event.fields,
        "revenue_where": unless_empty(&event.revenue_condition), "received": event.received,
    })
}

fn unless_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}
