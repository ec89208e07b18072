//! `customer messages` and `broadcast recipients`: lists message records.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{Output, json, show};
use sojourn_proto::v1::{self, DownloadList, MessageRecord, MessageStatus};
use sojourn_sdk::{Client, Identifier};

/// The largest page that the server returns.
const MAX_MESSAGES_PER_PAGE: usize = 1_000;
const STATUS_ENUM_PREFIX: &str = "MESSAGE_STATUS_";

/// `sojourn customer messages`.
#[derive(Debug, clap::Args)]
pub struct MessagesArgs {
    /// The customer's key or a linked identifier
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    #[command(flatten)]
    filter: MessageFilterArgs,
}

/// `sojourn broadcast recipients`.
#[derive(Debug, clap::Args)]
pub struct RecipientsArgs {
    /// Broadcast name
    name: String,
    #[command(flatten)]
    filter: MessageFilterArgs,
}

#[derive(Debug, clap::Args)]
struct MessageFilterArgs {
    /// Only messages with this result
    #[arg(long, value_name = "RESULT", value_parser = ["waiting", "skipped", "sent", "failed", "bounced", "opened", "clicked", "replied", "complained", "unsubscribed"])]
    only: Option<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

pub(crate) async fn list_for_customer(
    client: &Client,
    args: MessagesArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let request =
        v1::ListMessagesRequest { customer: Some(args.customer.wire()), ..Default::default() };
    list(client, request, &args.filter, output).await
}

pub(crate) async fn list_for_broadcast(
    client: &Client,
    args: RecipientsArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    if !(1..=MAX_MESSAGES_PER_PAGE).contains(&args.filter.limit) {
        client.start_download(DownloadList::Customers, "").await.map_err(CliError::from_query)?;
    }
    let request = v1::ListMessagesRequest { broadcast: args.name, ..Default::default() };
    list(client, request, &args.filter, output).await
}

async fn list(
    client: &Client,
    mut request: v1::ListMessagesRequest,
    filter: &MessageFilterArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let only = filter.only.as_deref().unwrap_or_default().to_uppercase();
    request.set_only(
        MessageStatus::from_str_name(&format!("{STATUS_ENUM_PREFIX}{only}")).unwrap_or_default(),
    );
    let mut remaining = if filter.limit == 0 { usize::MAX } else { filter.limit };
    request.page_size = remaining.min(MAX_MESSAGES_PER_PAGE) as u32;

    let owner = if request.customer.is_some() { "journey" } else { "customer" };
    let mut table =
        Table::new(&["time", owner, "to", "message", "result"].map(|name| (name, Align::Left)));

    let fetch =
        |page_token| client.messages(v1::ListMessagesRequest { page_token, ..request.clone() });
    let mut pager = Pager::for_query();
    let mut is_cut = false;
    while remaining > 0
        && let Some(page) = pager.next(fetch).await?
    {
        is_cut = page.messages.len() > remaining;
        for message in page.messages.iter().take(remaining) {
            remaining -= 1;
            if output.json() {
                output.line(&to_json(message));
                continue;
            }

            let names = [&message.subject, &message.template, &message.channel];
            table.row([
                show::time(message.sent_at.or(Some(message.created_at))),
                match request.customer {
                    Some(_) => message.journey.clone(),
                    None => show::identifier(message.customer.as_ref()),
                },
                message.address.clone(),
                names.into_iter().find(|name| !name.is_empty()).cloned().unwrap_or_default(),
                result_text(message),
            ]);
        }
    }

    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no messages");
    }
    if is_cut || pager.has_more() {
        output.talk("there may be more; --limit 0 shows all");
    }
    Ok(())
}

fn result_text(message: &MessageRecord) -> String {
    let mut text = json::short_enum_name(message.status().as_str_name(), STATUS_ENUM_PREFIX);
    for (word, time) in [
        (", opened", message.opened_at),
        (", clicked", message.clicked_at),
        (", replied", message.replied_at),
        (", complained", message.complained_at),
        (", unsubscribed", message.unsubscribed_at),
    ] {
        text.extend(time.map(|_| word));
    }
    match message.reason.as_str() {
        "" => text,
        reason => format!("{text}: {reason}"),
    }
}

fn to_json(message: &MessageRecord) -> serde_json::Value {
    let links = Vec::from_iter(message.clicked_links.iter().map(|link| {
        let clicked_at = json::time_to_json(Some(link.clicked_at));
        serde_json::json!({ "url": link.url, "clicked_at": clicked_at })
    }));
    serde_json::json!({
        "id": message.id,
        "customer": json::identifier_to_json(message.customer.as_ref()),
        "execution": message.execution,
        "journey": message.journey,
        "version": message.version,
        "place": message.place,
        "class": message.class,
        "channel": message.channel,
        "address": message.address,
        "template": message.template,
        "template_revision": message.template_revision,
        "language": message.language,
        "subject": message.subject,
        "status": json::short_enum_name(message.status().as_str_name(), STATUS_ENUM_PREFIX),
        "reason": message.reason,
        "created_at": json::time_to_json(Some(message.created_at)),
        "skipped_at": json::time_to_json(message.skipped_at),
        "sent_at": json::time_to_json(message.sent_at),
        "failed_at": json::time_to_json(message.failed_at),
        "bounced_at": json::time_to_json(message.bounced_at),
        "bounce_kind": message.bounce_kind,
        "provider_id": message.provider_id,
        "opened_at": json::time_to_json(message.opened_at),
        "clicked_at": json::time_to_json(message.clicked_at),
        "clicked_links": links,
        "untracked": message.untracked,
        "replied_at": json::time_to_json(message.replied_at),
        "reply_subject": message.reply_subject,
        "complained_at": json::time_to_json(message.complained_at),
        "unsubscribed_at": json::time_to_json(message.unsubscribed_at),
    })
}
