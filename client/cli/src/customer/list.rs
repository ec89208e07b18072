//! `customer list`: browses and searches customers.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{Output, json};
use sojourn_proto::v1::{DownloadList, ListCustomersRequest};
use sojourn_sdk::Client;

/// The largest page that the server returns.
const MAX_CUSTOMERS_PER_PAGE: usize = 1_000;

/// `sojourn customer list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    /// Words that must all occur in a customer's identifiers or attributes; NAME=TEXT searches only
    /// that field
    #[arg(value_name = "WORD")]
    search: Vec<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
    /// Print only the number of matching customers
    #[arg(long, conflicts_with = "limit")]
    count: bool,
}

async fn print_customer_count(
    client: &Client,
    search: &str,
    output: &mut Output,
) -> Result<(), CliError> {
    let fetch = |page_token| {
        client.customer_page(ListCustomersRequest {
            search: search.to_owned(),
            page_size: MAX_CUSTOMERS_PER_PAGE as u32,
            page_token,
            count_only: true,
            ..Default::default()
        })
    };
    let mut pager = Pager::for_query();
    let mut count = 0;
    while let Some(page) = pager.next(fetch).await? {
        count += page.count;
    }
    if output.json() {
        output.value(&serde_json::json!({ "count": count }));
    } else {
        output.data(count);
    }
    Ok(())
}

pub(super) async fn run(
    client: &Client,
    args: &ListArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let search = &args.search.join(" ");
    if args.count {
        return print_customer_count(client, search, output).await;
    }

    let columns = ["customer", "name", "journeys", "matches"];
    let columns = &columns[..if search.is_empty() { 3 } else { 4 }];
    let mut table = Table::new(&Vec::from_iter(columns.iter().map(|c| (*c, Align::Left))));

    let mut remaining = if args.limit == 0 { usize::MAX } else { args.limit };
    if remaining > MAX_CUSTOMERS_PER_PAGE {
        client.start_download(DownloadList::Customers, "").await.map_err(CliError::from_query)?;
    }

    let attributes = output.json();
    let fetch = |page_token: String, remaining: usize| {
        client.customer_page(ListCustomersRequest {
            search: search.clone(),
            page_size: remaining.min(MAX_CUSTOMERS_PER_PAGE) as u32,
            page_token,
            attributes,
            ..Default::default()
        })
    };
    let mut pager = Pager::for_query();
    while remaining > 0
        && let Some(page) = pager.next(|token| fetch(token, remaining)).await?
    {
        remaining = remaining.saturating_sub(page.customers.len());
        for customer in page.customers {
            if output.json() {
                output.line(&serde_json::json!({
                    "identifiers": json::identifiers_to_json(&customer.identifiers),
                    "name": customer.name,
                    "journeys": customer.journeys,
                    "tags": customer.tags,
                    "unsubscribed": customer.unsubscribed,
                    "matches": customer.matches,
                    "attributes": customer.attributes,
                    "last_activity_at": json::time_to_json(customer.last_activity_at),
                    "last_own_activity_at": json::time_to_json(customer.last_own_activity_at),
                }));
                continue;
            }

            let matches = customer.matches.iter().map(|(name, value)| format!("{name}={value}"));
            table.row([
                super::identifiers_text(&customer.identifiers),
                customer.name.clone(),
                customer.journeys.join(", "),
                Vec::from_iter(matches).join(", "),
            ]);
        }
    }

    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no customers");
    }
    if pager.has_more() {
        output.talk("there may be more; --limit 0 shows all");
    }
    Ok(())
}
