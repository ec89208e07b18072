//! `picture`: manages pictures for emails.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use serde_json::{Value, json};
use sojourn_sdk::wire::Picture;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// The size of the largest picture that the server accepts.
const MAX_PICTURE_BYTES: usize = 1 << 20;

/// `sojourn picture …`.
#[derive(Debug, clap::Subcommand)]
pub enum PictureCommand {
    /// Upload a PNG, JPEG or GIF picture of up to 1 MiB
    Put {
        #[command(flatten)]
        picture: NamedArgs,
        /// Picture file
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Replace a picture of this name, also in emails that have been sent
        #[arg(long)]
        replace: bool,
    },
    /// List pictures
    List,
    /// Delete a picture, also from emails that have been sent; fails if a template uses it
    Delete(NamedArgs),
}

/// One picture.
#[derive(Debug, clap::Args)]
pub struct NamedArgs {
    /// Picture name, such as logo.png
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(crate) fn read_picture_file(file: &Path) -> io::Result<Vec<u8>> {
    let mut data = Vec::new();
    std::fs::File::open(file)?.take(MAX_PICTURE_BYTES as u64 + 1).read_to_end(&mut data)?;
    if data.len() > MAX_PICTURE_BYTES {
        return Err(io::Error::other("it is larger than 1 MiB; scale it down"));
    }
    Ok(data)
}

pub(super) async fn run(
    command: PictureCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        PictureCommand::Put { picture, file, replace } => {
            let NamedArgs { name, actor } = picture;
            let data = read_picture_file(&file).map_err(|why| {
                CliError::failure(format!("cannot read {}: {why}", file.display()))
            })?;
            let saved = client.put_picture(&name, data, replace, actor.name()).await?;
            if output.json() {
                output.value(&to_json(&saved));
            }
            output.talk(format_args!("picture saved; use it as ![Description](picture:{name})"));
        }

        PictureCommand::List => {
            let pictures = client.pictures().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&pictures.iter().map(to_json).collect());
            } else if pictures.is_empty() {
                output.talk("no pictures");
            } else {
                let columns = ["name", "bytes", "saved", "by"];
                let mut table = Table::new(&columns.map(|title| (title, Align::Left)));
                for one in pictures {
                    table.row([
                        one.name,
                        one.size.to_string(),
                        show::time(Some(one.saved_at)),
                        one.actor,
                    ]);
                }
                output.data(table);
            }
        }

        PictureCommand::Delete(NamedArgs { name, actor }) => {
            if !client.delete_picture(&name, actor.name()).await? {
                return Err(CliError::failure(format!("there is no picture {name:?}")));
            }
            if output.json() {
                output.value(&json!({ "deleted": true }));
            }
            output.talk(format_args!("picture {name} deleted"));
        }
    }
    Ok(Exit::Done)
}

fn to_json(picture: &Picture) -> Value {
    json!({
        "name": picture.name,
        "path": picture.path,
        "size": picture.size,
        "saved_at": json::time_to_json(Some(picture.saved_at)),
        "actor": picture.actor,
    })
}
