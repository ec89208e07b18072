//! Lists message records, for `customer messages`, `broadcast recipients` and `message`.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{Output, json, show};
use sojourn_proto::v1::{self, DownloadList, MessageRecord, MessageStatus};
use sojourn_sdk::{Client, Error, Identifier};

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

/// The options of every list of messages.
#[derive(Debug, clap::Args)]
pub struct MessageFilterArgs {
    /// Only messages with this result
    #[arg(long, value_name = "RESULT", value_parser = ["waiting", "skipped", "sent", "failed", "bounced", "opened", "clicked", "replied", "complained", "unsubscribed"])]
    only: Option<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

impl MessageFilterArgs {
    fn status(&self) -> MessageStatus {
        let only = self.only.as_deref().unwrap_or_default().to_uppercase();
        MessageStatus::from_str_name(&format!("{STATUS_ENUM_PREFIX}{only}")).unwrap_or_default()
    }

    fn limit(&self) -> usize {
        if self.limit == 0 { usize::MAX } else { self.limit }
    }

    fn page_size(&self) -> u32 {
        self.limit().min(MAX_MESSAGES_PER_PAGE) as u32
    }

    /// Records a long list of customers as a download.
    async fn start_download_if_long(&self, client: &Client) -> Result<(), CliError> {
        if self.limit() > MAX_MESSAGES_PER_PAGE {
            let started = client.start_download(DownloadList::Customers, "").await;
            started.map_err(CliError::from_query)?;
        }
        Ok(())
    }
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
    args.filter.start_download_if_long(client).await?;
    let request = v1::ListMessagesRequest { broadcast: args.name, ..Default::default() };
    list(client, request, &args.filter, output).await
}

pub(crate) async fn list_transactional(
    client: &Client,
    template: String,
    filter: &MessageFilterArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    filter.start_download_if_long(client).await?;
    let fetch = |page_token| {
        client.transactional_messages(v1::ListTransactionalMessagesRequest {
            template: template.clone(),
            only: filter.status().into(),
            page_size: filter.page_size(),
            page_token,
            ..Default::default()
        })
    };
    print_pages(fetch, filter.limit(), Owner::Customer, output).await
}

async fn list(
    client: &Client,
    mut request: v1::ListMessagesRequest,
    filter: &MessageFilterArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    request.set_only(filter.status());
    request.page_size = filter.page_size();
    let owner = if request.customer.is_some() { Owner::Journey } else { Owner::Customer };
    let fetch =
        |page_token| client.messages(v1::ListMessagesRequest { page_token, ..request.clone() });
    print_pages(fetch, filter.limit(), owner, output).await
}

/// The column that tells the messages of a list apart.
#[derive(Clone, Copy)]
enum Owner {
    Journey,
    Customer,
}

fn new_table(owner: Owner) -> Table {
    let owner = match owner {
        Owner::Journey => "journey",
        Owner::Customer => "customer",
    };
    Table::new(&["time", owner, "to", "message", "result"].map(|name| (name, Align::Left)))
}

fn to_row(message: &MessageRecord, owner: Owner) -> [String; 5] {
    let names = [&message.subject, &message.template, &message.channel];
    [
        show::time(message.sent_at.or(Some(message.created_at))),
        match owner {
            Owner::Journey => message.journey.clone(),
            Owner::Customer => show::identifier(message.customer.as_ref()),
        },
        message.address.clone(),
        names.into_iter().find(|name| !name.is_empty()).cloned().unwrap_or_default(),
        result_text(message),
    ]
}

pub(crate) fn print_record(message: &MessageRecord, output: &mut Output) {
    if output.json() {
        output.value(&to_json(message));
    } else {
        let mut table = new_table(Owner::Customer);
        table.row(to_row(message, Owner::Customer));
        output.data(table);
    }
}

async fn print_pages<F: Future<Output = Result<v1::ListMessagesResponse, Error>>>(
    fetch: impl Fn(String) -> F,
    mut remaining: usize,
    owner: Owner,
    output: &mut Output,
) -> Result<(), CliError> {
    let mut table = new_table(owner);
    let mut pager = Pager::for_query();
    let mut is_cut = false;
    while remaining > 0
        && let Some(page) = pager.next(&fetch).await?
    {
        is_cut = page.messages.len() > remaining;
        for message in page.messages.iter().take(remaining) {
            remaining -= 1;
            if output.json() {
                output.line(&to_json(message));
            } else {
                table.row(to_row(message, owner));
            }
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
