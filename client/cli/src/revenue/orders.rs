//! `revenue orders`: lists the orders behind an amount, or a customer's orders.

use super::ScopeArgs;
use crate::exit::CliError;
use crate::pager::Pager;
use crate::report::goal::printable;
use crate::report::revenue::{amount_text, email_json, progress_text};
use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Identifier};

/// The largest page that the server returns.
const MAX_ORDERS_PER_PAGE: usize = 1_000;

/// `sojourn revenue orders`.
#[derive(Debug, clap::Args)]
pub struct OrdersArgs {
    /// Only this customer's orders, including the unpaid and cancelled ones
    #[arg(long, value_name = "NAME=VALUE")]
    customer: Option<Identifier>,
    #[command(flatten)]
    scope: ScopeArgs,
    /// Only the orders in this currency
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Only the orders that were credited in this way
    #[arg(long, value_name = "PART", value_parser = ["credited", "uncredited", "engaged", "recovered", "sent-only"])]
    only: Option<String>,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

pub(super) async fn list(
    client: &Client,
    args: OrdersArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let mut remaining = if args.limit == 0 { usize::MAX } else { args.limit };
    let request = build_request(client, args, remaining).await?;
    if remaining > MAX_ORDERS_PER_PAGE && request.customer.is_none() {
        let started = client.start_download(v1::DownloadList::Customers, "").await;
        started.map_err(CliError::from_query)?;
    }

    let mut table = Table::new(&[
        ("placed", Align::Left),
        ("customer", Align::Left),
        ("order", Align::Left),
        ("revenue", Align::Right),
        ("credited to", Align::Left),
        ("why", Align::Left),
    ]);
    let fetch = |page_token| client.orders(v1::ListOrdersRequest { page_token, ..request.clone() });
    let mut pager = Pager::for_query();
    while remaining > 0
        && let Some(page) = pager.next(fetch).await?
    {
        if let Some(progress) = page.progress {
            return Err(CliError::failure(progress_text(progress)));
        }
        output.warn_missing_shards(&page.missing_shards);
        for order in page.orders.iter().take(remaining) {
            if output.json() {
                output.line(&to_json(order));
            } else {
                table.row(to_row(order));
            }
        }

        let has_more = pager.has_more() || page.orders.len() > remaining;
        remaining = remaining.saturating_sub(page.orders.len());
        if remaining == 0 && has_more {
            let total = show::count(page.total);
            output.talk(format_args!("there are {total} orders; list all with `--limit 0`"));
        }
    }

    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no orders");
    }
    Ok(())
}

async fn build_request(
    client: &Client,
    args: OrdersArgs,
    limit: usize,
) -> Result<v1::ListOrdersRequest, CliError> {
    // The server knows the workspace's time zone, and so where its days start.
    let days = match args.scope.days {
        Some(_) => args.scope.fetch(client).await?.current,
        None => None,
    };
    let part = args.only.unwrap_or_default().to_uppercase().replace('-', "_");
    let part = v1::OrderPart::from_str_name(&format!("ORDER_PART_{part}")).unwrap_or_default();

    Ok(v1::ListOrdersRequest {
        customer: args.customer.map(|customer| customer.wire()),
        journey: args.scope.journey.unwrap_or_default(),
        broadcast: args.scope.broadcast.unwrap_or_default(),
        version: args.scope.version.unwrap_or_default(),
        currency: args.currency,
        period: days.map(|days| v1::GoalSpan { from: days.from(), to: days.to() }),
        part: part.into(),
        page_size: limit.min(MAX_ORDERS_PER_PAGE) as u32,
        ..Default::default()
    })
}

fn to_row(order: &v1::Order) -> [String; 6] {
    let earner = order.credit.as_ref().map(|credit| match &credit.email {
        Some(email) => format!("{}: {}", credit.journey, printable(&email.label)),
        None => format!("{}{}", credit.journey, credit.broadcast),
    });
    [
        show::time(Some(order.placed_at)),
        show::identifier(order.customer.as_ref()),
        printable(&order.id),
        amount_text(order.amount, &order.currency),
        earner.unwrap_or_default(),
        order.why.clone(),
    ]
}

fn to_json(order: &v1::Order) -> Value {
    let credit = order.credit.as_ref().map(|credit| {
        json!({
            "reason": json::short_enum_name(credit.reason().as_str_name(), "CREDIT_REASON_"),
            "at": json::time_to_json(Some(credit.at)),
            "journey": credit.journey, "broadcast": credit.broadcast, "version": credit.version,
            "email": credit.email.as_ref().map(email_json), "execution": credit.execution,
        })
    });
    json!({
        "customer": json::identifier_to_json(order.customer.as_ref()),
        "id": order.id, "placed_at": json::time_to_json(Some(order.placed_at)),
        "status": json::short_enum_name(order.status().as_str_name(), "ORDER_STATUS_"),
        "currency": order.currency, "total": order.total, "refunded": order.refunded,
        "amount": order.amount, "renewal": order.renewal, "test": order.test,
        "credit": credit, "why": order.why,
    })
}
