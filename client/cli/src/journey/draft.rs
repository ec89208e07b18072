//! `journey draft`: manages shared drafts. Each save names the revision that it was based on, which
//! prevents lost updates.

use super::read_text_file;
use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{ActorArgs, GlobalOpts, Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::path::PathBuf;

/// `sojourn journey draft …`.
#[derive(Debug, clap::Subcommand)]
pub enum DraftCommand {
    /// Save a journey's draft, which does not have to be valid
    Put(PutArgs),
    /// Show a journey's draft
    Show(ShowArgs),
    /// List drafts
    List,
    /// Delete a journey's draft
    Delete(DeleteArgs),
}

/// `sojourn journey draft put FILE`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Journey file
    file: PathBuf,
    /// Journey name [default: the name in the file]
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Revision that you edited, or 0 for a new draft; fails if someone has saved another since
    #[arg(long, value_name = "N", default_value_t = 0)]
    revision: u64,
    /// Published version that the draft is based on
    #[arg(long, value_name = "N", default_value_t = 0)]
    base: u32,
    /// Test file to store with the draft
    #[arg(long, value_name = "FILE")]
    tests: Option<PathBuf>,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn journey draft show NAME`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Journey name
    name: String,
    /// Print the draft's tests instead of its definition
    #[arg(long)]
    tests: bool,
}

/// `sojourn journey draft delete NAME`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Journey name
    name: String,
    /// Fail unless the draft still has this revision
    #[arg(long, value_name = "N")]
    revision: Option<u64>,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    command: DraftCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        DraftCommand::Put(args) => put(&args, global, output).await,

        DraftCommand::Show(args) => {
            let client = global.client().await?;
            let draft = client.draft(&args.name).await.map_err(CliError::from_query)?;
            let Some(draft) = draft else {
                return Err(CliError::failure(format!("journey {} has no draft", args.name)));
            };
            if output.json() {
                let mut value = draft_json(&draft);
                value["text"] = draft.text.into();
                value["tests"] = draft.tests.into();
                if let Some(edited) = draft.edited {
                    let texts = edited.emails.into_iter().map(|email| (email.template, email.text));
                    value["edited_emails"] = texts.collect();
                }
                output.value(&value);
            } else {
                output.talk(describe_draft(&draft));
                for email in draft.edited.iter().flat_map(|edited| &edited.emails) {
                    output.talk(format_args!(
                        "it also edits template {}; publish it in the console, or read the text with --json",
                        email.template
                    ));
                }
                let text = if args.tests { &draft.tests } else { &draft.text };
                output.data(text.trim_end());
            }
            Ok(Exit::Done)
        }

        DraftCommand::List => {
            let client = global.client().await?;
            let drafts = client.drafts().await.map_err(CliError::from_query)?;
            list(&drafts, output);
            Ok(Exit::Done)
        }

        DraftCommand::Delete(args) => {
            let client = global.client().await?;
            let response = client.delete_draft(&args.name, args.revision, args.by.name()).await?;
            if output.json() {
                let draft = response.draft.as_ref().map(draft_json);
                output.value(&json!({ "deleted": response.deleted, "draft": draft }));
            }
            match response.draft {
                Some(now) => {
                    Err(CliError::failure(format!("not deleted: {}", describe_draft(&now))))
                }
                None if response.deleted => {
                    output.talk(format_args!("the draft of journey {} was deleted", args.name));
                    Ok(Exit::Done)
                }
                None => Err(CliError::failure(format!("journey {} has no draft", args.name))),
            }
        }
    }
}

async fn put(args: &PutArgs, global: &GlobalOpts, output: &mut Output) -> Result<Exit, CliError> {
    let text = read_text_file(&args.file)?;
    let Some(journey) = args.journey.clone().or_else(|| find_key_value("journey:", &text)) else {
        return Err(CliError::usage(format!(
            "{}: no line `journey: NAME` was found; name the journey with --journey NAME",
            args.file.display()
        )));
    };

    let tests = args.tests.as_deref().map(read_text_file).transpose()?;
    let request = v1::PutDraftRequest {
        journey,
        text,
        base_version: args.base,
        expected_revision: args.revision,
        actor: args.by.name().to_owned(),
        tests: tests.unwrap_or_default(),
        ..Default::default()
    };
    let response = global.client().await?.put_draft(request).await?;

    if output.json() {
        let draft = response.draft.as_ref().map(draft_json);
        output.value(&json!({ "saved": response.saved, "draft": draft }));
    }
    match (response.saved, response.draft) {
        (true, Some(draft)) => {
            if !output.json() {
                output.data(describe_draft(&draft));
            }
            Ok(Exit::Done)
        }
        (_, Some(now)) => Err(CliError::failure(format!(
            "not saved: {}. Merge its changes (`sojourn journey draft show {}`), then save with --revision {}",
            describe_draft(&now),
            now.journey,
            now.revision
        ))),
        (_, None) => Err(CliError::failure(
            "not saved: the draft has since been deleted; save it again without --revision",
        )),
    }
}

/// Extracts a key's value from a definition that may be otherwise invalid.
pub(crate) fn find_key_value(key: &str, text: &str) -> Option<String> {
    let line = text.lines().find_map(|l| l.strip_prefix(key))?;
    let name = line.split('#').next()?.trim().trim_matches(['"', '\'']);
    (!name.is_empty()).then(|| name.to_owned())
}

pub(crate) fn describe_draft(draft: &v1::Draft) -> String {
    format!(
        "the draft of journey {} has revision {}, saved by {} at {}",
        draft.journey,
        draft.revision,
        if draft.actor.is_empty() { "somebody" } else { &draft.actor },
        show::time(Some(draft.saved_at))
    )
}

fn list(drafts: &[v1::Draft], output: &mut Output) {
    if output.json() {
        output.value(&drafts.iter().map(draft_json).collect());
        return;
    }
    if drafts.is_empty() {
        output.talk("no drafts; save one with `sojourn journey draft put FILE`");
        return;
    }

    let mut table = Table::new(&[
        ("journey", Align::Left),
        ("revision", Align::Right),
        ("from version", Align::Right),
        ("saved", Align::Left),
        ("by", Align::Left),
    ]);
    for draft in drafts {
        let base = Some(draft.base_version).filter(|v| *v > 0);
        table.row([
            draft.journey.clone(),
            draft.revision.to_string(),
            base.map_or_else(|| "-".to_owned(), |v| v.to_string()),
            show::time(Some(draft.saved_at)),
            draft.actor.clone(),
        ]);
    }
    output.data(table);
}

fn draft_json(draft: &v1::Draft) -> Value {
    json!({
        "journey": draft.journey, "revision": draft.revision, "base_version": draft.base_version, "actor": draft.actor,
        "saved_at": json::time_to_json(Some(draft.saved_at)),
    })
}
