//! `customer list`: browses and searches customers.

use crate::exit::CliError;
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{Output, json};
use sojourn_sdk::Client;

/// The largest page that the server returns.
const PAGE: usize = 1_000;

/// `sojourn customer list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    /// Words that must all occur in a customer's identifiers or attributes; NAME=TEXT searches only that field
    #[arg(value_name = "WORD")]
    search: Vec<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

pub(super) async fn run(
    client: &Client,
    args: &ListArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let search = &args.search.join(" ");
    let columns = ["customer", "name", "journeys", "matches"];
    let columns = &columns[..if search.is_empty() { 3 } else { 4 }];
    let mut table = Table::new(&Vec::from_iter(columns.iter().map(|c| (*c, Align::Left))));
    let mut room = if args.limit == 0 {
        usize::MAX
    } else {
        args.limit
    };
    let fetch = |token: String, room: usize| async move {
        client
            .list_customers(search, room.min(PAGE) as u32, &token)
            .await
    };
    let mut pager = Pager::reading();
    while room > 0
        && let Some(page) = pager.next(|token| fetch(token, room)).await?
    {
        room = room.saturating_sub(page.customers.len());
        for customer in page.customers {
            if output.json() {
                output.line(&serde_json::json!({
                    "identifiers": json::identifiers(&customer.identifiers),
                    "name": customer.name,
                    "journeys": customer.journeys,
                    "unsubscribed": customer.unsubscribed,
                    "matches": customer.matches,
                }));
                continue;
            }
            let matches = customer.matches.iter();
            let matches = matches.map(|(name, value)| format!("{name}={value}"));
            table.row([
                super::identifiers(&customer.identifiers),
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
