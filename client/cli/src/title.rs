//! `signal title`: manages the display names of signal types.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output};

/// `sojourn signal title …`.
#[derive(Debug, clap::Subcommand)]
pub enum TitleCommand {
    /// List the signal types that have a title
    List,
    /// Set a signal type's title
    Put(PutArgs),
    /// Remove a signal type's title
    Delete(DeleteArgs),
}

/// `sojourn signal title put TYPE TITLE`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Signal type, such as web.form.submitted
    #[arg(value_name = "TYPE")]
    kind: String,
    /// Display name, such as 'Form submitted'
    #[arg(value_name = "TITLE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    title: String,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn signal title delete TYPE`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Signal type
    #[arg(value_name = "TYPE")]
    kind: String,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: TitleCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        TitleCommand::List => {
            let titles = client.titles().await.map_err(CliError::from_query)?;
            if output.json() {
                let each = titles
                    .into_iter()
                    .map(|t| serde_json::json!({ "type": t.r#type, "title": t.title }));
                output.value(&each.collect());
            } else if titles.is_empty() {
                output.talk("no type has a title");
            } else {
                let mut table = Table::new(&[("type", Align::Left), ("title", Align::Left)]);
                for one in titles {
                    table.row([one.r#type, one.title]);
                }
                output.data(table);
            }
        }

        TitleCommand::Put(args) => {
            let titles = [(args.kind.clone(), args.title.clone())];
            client.put_titles(titles, false, args.actor.name()).await?;
            output.talk(format_args!("{} is called {:?}", args.kind, args.title));
        }

        TitleCommand::Delete(args) => {
            let titles = [(args.kind.clone(), String::new())];
            if client.put_titles(titles, false, args.actor.name()).await? == 0 {
                return Err(CliError::failure(format!("{} has no title", args.kind)));
            }
            output.talk(format_args!("removed the title of {}", args.kind));
        }
    }
    Ok(Exit::Done)
}
