//! `inbox`: the actions that a sandbox captures, and the mail that `dev` and `demo` collect when
//! there is no relay.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{GlobalOpts, Output, email, json, show};
use serde_json::Value;
use sojourn_sdk::Client;
use sojourn_sdk::wire::{CapturedRequest, InboxMessage, ListInboxResponse};

/// `sojourn inbox …`.
#[derive(Debug, clap::Subcommand)]
pub enum InboxCommand {
    /// List messages, newest first
    List(ListArgs),
    /// Print a message
    Show(ShowArgs),
}

/// `sojourn inbox list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    /// Only messages whose recipient or endpoint contains this text
    #[arg(long, value_name = "TEXT")]
    to: Option<String>,
    /// Maximum number of messages
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=1000))]
    limit: u32,
}

/// `sojourn inbox show`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Message ID [default: the newest message]
    #[arg(value_name = "ID")]
    id: Option<String>,
    /// Print the HTML part instead of the headers and the text part
    #[arg(long)]
    html: bool,
}

pub(super) async fn run(
    command: InboxCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        InboxCommand::List(args) => {
            let inbox = fetch_inbox(&client, &args.to.unwrap_or_default(), args.limit).await?;
            if inbox.sandbox {
                output.talk(format_args!(
                    "{} is a sandbox: these actions were captured, not sent",
                    global.workspace
                ));
            }
            if output.json() {
                output.value(&inbox.messages.iter().map(to_json).collect());
            } else if inbox.messages.is_empty() {
                output.talk("no messages");
            } else {
                output.data(messages_table(inbox.messages));
            }
            if inbox.more {
                output.talk("older messages are not shown; raise --limit or use --to");
            }
        }

        InboxCommand::Show(args) => {
            let id = match args.id {
                Some(id) => id,
                None => {
                    let mut newest = fetch_inbox(&client, "", 1).await?.messages;
                    newest.pop().ok_or_else(|| CliError::failure("the inbox is empty"))?.id
                }
            };
            let message = client.inbox_message(&id).await.map_err(CliError::from_query)?;

            if output.json() {
                output.value(&to_json(&message));
            } else if let Some(request) = &message.request {
                let to = &request.to;
                let summary = request_summary_line(request);
                let text = format!("To: {to}\nAction: {summary}\n\n{}", request.body);
                output.data(email::replace_control_characters(text.trim_end()));
            } else {
                email::print(&message.email.unwrap_or_default(), args.html, output);
            }
        }
    }
    Ok(Exit::Done)
}

async fn fetch_inbox(client: &Client, to: &str, limit: u32) -> Result<ListInboxResponse, CliError> {
    let inbox = client.inbox(to, limit).await.map_err(CliError::from_query)?;
    if !inbox.enabled {
        return Err(CliError::failure(
            "this server has no inbox for this workspace: only sandboxes have one, and `sojourn dev` and `sojourn demo` without a relay",
        ));
    }
    Ok(inbox)
}

fn messages_table(messages: Vec<InboxMessage>) -> Table {
    let mut table = Table::new(&[
        ("id", Align::Left),
        ("received", Align::Left),
        ("to", Align::Left),
        ("journey", Align::Left),
        ("subject", Align::Left),
    ]);
    for message in messages {
        let email = message.email.unwrap_or_default();
        let (to, subject) = match &message.request {
            Some(request) => (request.to.clone(), request_summary_line(request)),
            None => (email.to, email.subject),
        };
        let journey = if message.test { "(test)".to_owned() } else { message.journey };
        let received = show::time(Some(message.received_at));
        table.row([message.id, received, to, journey, subject]);
    }
    table
}

/// A line such as `webhook POST /contacts`.
fn request_summary_line(request: &CapturedRequest) -> String {
    let line = format!("{} {} {}", request.kind, request.method, request.path);
    line.trim_end().to_owned()
}

fn to_json(message: &InboxMessage) -> Value {
    let customer = message.customer.as_ref();
    let request = message.request.as_ref().map(|request| {
        serde_json::json!({
            "kind": request.kind, "to": request.to, "method": request.method, "path": request.path,
            "body": (!request.body.is_empty()).then_some(&request.body),
        })
    });
    serde_json::json!({
        "id": message.id,
        "received_at": json::time_to_json(Some(message.received_at)),
        "test": message.test,
        "customer": customer.map(|customer| show::identifier(Some(customer))),
        "journey": (!message.test).then_some(&message.journey),
        "execution": (!message.test).then_some(&message.execution),
        "email": email::to_json(message.email.as_ref()),
        "request": request,
    })
}
