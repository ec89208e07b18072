//! `message`: sends single transactional emails, and shows their results.

use crate::exit::{CliError, Exit};
use crate::messages::{self, MessageFilterArgs};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, args, signal_data};
use serde_json::{Value, json};
use sojourn_sdk::wire::MessageTemplateCounts;
use sojourn_sdk::{Client, Identifier, Message};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Far more than the server accepts, which then states its own limit.
const MAX_PRIVATE_DATA_FILE_BYTES: u64 = 1 << 20;

/// `sojourn message …`.
#[derive(Debug, clap::Subcommand)]
pub enum MessageCommand {
    /// Send a template to one address, and print the message's ID
    ///
    /// The email is untracked, and is sent even after an opt-out.
    Send(Box<SendArgs>),
    /// Show what happened to a message
    Show {
        /// The ID that `message send` printed
        #[arg(value_name = "MESSAGE_ID")]
        id: String,
    },
    /// List messages and their results, newest first
    List {
        /// Only this template's messages
        #[arg(long, value_name = "NAME")]
        template: Option<String>,
        #[command(flatten)]
        filter: MessageFilterArgs,
    },
    /// Count messages by template and result
    Count,
}

/// `sojourn message send TEMPLATE --customer NAME=VALUE`.
#[derive(Debug, clap::Args)]
pub struct SendArgs {
    /// Template name
    template: String,
    /// The customer whose record shows the message, such as email=ada@example.com
    #[arg(long, value_name = "NAME=VALUE")]
    customer: Identifier,
    /// The recipient [default: the customer's identifier, if that is an email address]
    #[arg(long, value_name = "ADDRESS")]
    to: Option<String>,
    /// Values that the template reads under `vars`, as a JSON object
    #[arg(long, value_name = "JSON")]
    data: Option<String>,
    /// A JSON file with values that only the recipient may see, such as a reset link; - reads
    /// standard input
    #[arg(long, value_name = "FILE")]
    private_data_file: Option<PathBuf>,
    /// Skip the email if it cannot be sent within this time, such as 15m; at most 24h [default: 1h
    /// with private data]
    #[arg(long, value_name = "DURATION", value_parser = args::parse_duration)]
    expires_in: Option<Duration>,
    /// Attach the file at a URL on one of the workspace's attachment hosts
    #[arg(long, value_name = "NAME=URL", value_parser = parse_attachment)]
    attach: Vec<(String, String)>,
    /// Request ID, used to detect duplicates [default: a new ID]
    #[arg(long)]
    id: Option<String>,
}

fn parse_attachment(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(name, _)| !name.contains("://"));
    let (name, url) = parts.ok_or("expected a file name and a URL, as in terms.pdf=https://…")?;
    Ok((name.to_owned(), url.to_owned()))
}

pub(super) async fn run(
    command: MessageCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        MessageCommand::Send(args) => {
            let message = build_message(*args)?;
            send(&global.client().await?, message, output).await?;
        }
        MessageCommand::Show { id } => {
            let record = global.client().await?.message(&id).await;
            messages::print_record(&record.map_err(CliError::from_query)?, output);
        }
        MessageCommand::List { template, filter } => {
            let client = global.client().await?;
            messages::list_transactional(&client, template.unwrap_or_default(), &filter, output)
                .await?;
        }
        MessageCommand::Count => {
            let counts = global.client().await?.message_templates().await;
            print_counts(&counts.map_err(CliError::from_query)?, output);
        }
    }
    Ok(Exit::Done)
}

fn build_message(args: SendArgs) -> Result<Message, CliError> {
    let mut message = Message::new(args.template, &args.customer).to(args.to.unwrap_or_default());
    if let Some(id) = args.id {
        message = message.id(id);
    }
    if let Some(data) = signal_data::parse(args.data.as_deref())? {
        message = message.data(&data)?;
    }
    if let Some(file) = &args.private_data_file {
        let data = read_private_data(file)
            .map_err(|why| CliError::usage(format!("--private-data-file: {why}")))?;
        message = message.private_data(&data)?;
    }
    if let Some(time) = args.expires_in {
        message = message.expires_in(time);
    }
    for (name, url) in args.attach {
        message = message.attach(name, url);
    }
    Ok(message)
}

/// Private data is never an argument, which other users and the shell's history would see.
fn read_private_data(file: &Path) -> Result<Value, String> {
    let unreadable = |error: io::Error| format!("cannot read it: {error}");
    let source: Box<dyn Read> = if file == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(std::fs::File::open(file).map_err(unreadable)?)
    };
    let text = io::read_to_string(source.take(MAX_PRIVATE_DATA_FILE_BYTES)).map_err(unreadable)?;
    args::parse_json_object(text.trim_start_matches('\u{feff}'))
}

async fn send(client: &Client, message: Message, output: &mut Output) -> Result<(), CliError> {
    let id = message.request_id().to_owned();
    let accepted = client.send_message(message).await.map_err(|error| {
        if !error.is_unknown() {
            return CliError::from_query(error);
        }
        let text = format!("outcome unknown: {error}; it is safe to send it again with --id {id}");
        CliError::new(Exit::Unknown, text)
    })?;

    if output.json() {
        output.value(&json!({
            "message_id": accepted.message_id,
            "duplicate": accepted.duplicate,
            "content_differs": accepted.content_differs,
        }));
        return Ok(());
    }
    output.data(&accepted.message_id);
    if accepted.content_differs {
        output.talk("not sent: an earlier message with this ID had different content");
    } else if accepted.duplicate {
        output.talk("duplicate: this message had already been accepted");
    }
    Ok(())
}

fn print_counts(templates: &[MessageTemplateCounts], output: &mut Output) {
    if output.json() {
        let to_json = |one: &MessageTemplateCounts| {
            json!({
                "template": one.template,
                "accepted": one.accepted,
                "waiting": one.waiting,
                "sent": one.sent,
                "skipped": one.skipped,
                "failed": one.failed,
            })
        };
        output.value(&templates.iter().map(to_json).collect());
        return;
    }
    if templates.is_empty() {
        output.talk("no messages");
        return;
    }

    let mut columns = vec![("template", Align::Left)];
    columns.extend(["sent", "waiting", "skipped", "failed"].map(|name| (name, Align::Right)));
    let mut table = Table::new(&columns);
    for one in templates {
        let counts = [one.sent, one.waiting, one.skipped, one.failed].map(|n| n.to_string());
        table.row(std::iter::once(one.template.clone()).chain(counts));
    }
    output.data(table);
}
