//! `broadcast email` and `broadcast links`: what a broadcast sent, and which links were clicked.

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1::{self, CardHeadingKind};
use sojourn_sdk::Client;

/// `sojourn broadcast email` and `sojourn broadcast links`.
#[derive(Debug, clap::Args)]
pub struct BroadcastNameArgs {
    /// Broadcast name
    pub(super) name: String,
}

/// An email's sender, subject and text part.
pub(super) fn email_text(email: &v1::Email) -> String {
    let v1::Email { from, subject, .. } = email;
    let text = format!("From: {from}\nSubject: {subject}\n\n{}\n", email.text().trim_end());
    crate::email::replace_control_characters(&text)
}

pub(super) fn email_json(email: &v1::Email) -> Value {
    json!({
        "from": email.from,
        "reply_to": email.reply_to,
        "subject": email.subject,
        "preheader": email.preheader,
        "text": email.text,
        "html": email.html,
    })
}

fn email_copy_json(copy: &v1::BroadcastEmailCopy) -> Value {
    json!({
        "since": json::time_to_json(Some(copy.since)),
        "language": copy.language,
        "email": copy.email.as_ref().map(email_json),
        "error": copy.error,
        "text": copy.text,
    })
}

pub(super) async fn show_email(
    client: &Client,
    name: &str,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let copies = client.broadcast_emails(name).await.map_err(CliError::from_query)?;
    if copies.is_empty() {
        let why = format!("broadcast {name} has not started, or no copy of its email was kept");
        return Err(CliError::failure(why));
    }
    if output.json() {
        output.value(&copies.iter().map(email_copy_json).collect());
        return Ok(Exit::Done);
    }

    for copy in &copies {
        output.data(format!("Since: {}", show::time(Some(copy.since))));
        if !copy.language.is_empty() {
            output.data(format!("Language: {}", copy.language));
        }
        output.data(copy.email.as_ref().map_or_else(|| copy.error.clone(), email_text));
    }
    Ok(Exit::Done)
}

pub(super) async fn list_links(
    client: &Client,
    name: &str,
    output: &mut Output,
) -> Result<Exit, CliError> {
    if client.broadcast(name).await.map_err(CliError::from_query)?.untracked {
        return Err(CliError::failure(format!("clicks were not tracked for broadcast {name}")));
    }

    let links = count_clicks_by_link(client, name, output).await?;
    if output.json() {
        let rows = links.iter().map(|(url, clicked)| json!({ "url": url, "clicked": clicked }));
        output.value(&rows.collect());
    } else if links.is_empty() {
        output.talk("no clicks");
    } else {
        let mut table = Table::new(&[("link", Align::Left), ("clicked", Align::Right)]);
        for (url, clicked) in links {
            table.row([url.unwrap_or_else(|| "other links".to_owned()), show::count(clicked)]);
        }
        output.data(table);
    }
    Ok(Exit::Done)
}

/// Each link, with the number of emails in which it was clicked. `None` stands for the rarest ones.
async fn count_clicks_by_link(
    client: &Client,
    name: &str,
    output: &mut Output,
) -> Result<Vec<(Option<String>, u64)>, CliError> {
    let card = json!({
        "title": "Links", "type": "bar", "messages": true, "metric": "events",
        "activities": "email.clicked", "by": "event.url", "where": { "event.broadcast": name },
    });
    let text = json!({ "dashboard": "links", "cards": [card] }).to_string();
    let request = v1::RunDashboardRequest { text, ..Default::default() };
    let client = crate::options::with_report_progress(client);
    let mut result = client.run_dashboard(request).await.map_err(CliError::from_query)?;
    output.warn_missing_shards(&result.missing_shards);

    let card = result.cards.pop().unwrap_or_default();
    if !card.error.is_empty() {
        return Err(CliError::failure(card.error));
    }
    let links = card.rows.into_iter().filter_map(|row| {
        let heading = row.heading.filter(|heading| heading.kind() != CardHeadingKind::Total)?;
        let is_link = heading.kind() != CardHeadingKind::Remainder;
        Some((is_link.then_some(heading.label), row.cells.last()?.value? as u64))
    });
    Ok(links.collect())
}
