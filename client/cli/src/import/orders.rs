//! The parts of `signal import` that concern whole orders: `--orders-of` and `--gather`.

use super::ImportArgs;
use crate::exit::CliError;
use crate::show;
use sojourn_formats::ReadSettings;
use sojourn_proto::v1::EventLogOrders;
use sojourn_sdk::Client;

/// Changes the settings to read the files as an integration's exports of orders.
pub(super) async fn read_as_export(
    client: &Client,
    integration: &str,
    args: &ImportArgs,
    settings: &mut ReadSettings,
) -> Result<(), CliError> {
    if args.files.iter().any(|path| path.as_os_str() == "-") {
        return Err(CliError::usage(
            "--orders-of reads the files twice, so it cannot be used with stdin",
        ));
    }

    let mut shops = client.column_hints().await.map_err(CliError::from_query)?.sources;
    shops.retain(|source| !source.orders_help.is_empty());
    let Some(shop) = shops.iter().find(|shop| shop.name == integration) else {
        let names = Vec::from_iter(shops.iter().map(|shop| shop.name.as_str()));
        let advice = if names.is_empty() {
            "connect Shopify or WooCommerce first, or map the columns and use --gather".to_owned()
        } else {
            format!("use {}", names.join(" or "))
        };
        return Err(CliError::usage(format!(
            "--orders-of: {integration:?} is not a connected shop; {advice}"
        )));
    };
    settings.read_orders_of(shop, args.currency.as_deref()).map_err(CliError::usage)
}

/// Notes with which the user can check a file's orders against their shop.
pub(super) fn summary_notes(orders: &EventLogOrders) -> Vec<String> {
    let mut notes = Vec::new();
    if !orders.totals.is_empty() {
        let sums = orders.totals.iter().map(|(currency, sum)| format!("{sum:.2} {currency}"));
        let sums = Vec::from_iter(sums.map(|sum| sum.trim_end().to_owned()));
        notes.push(format!(
            "the orders add up to {}; each one's total is {}",
            sums.join(" and "),
            orders.total_rule
        ));
    }

    if !orders.left_out.is_empty() {
        let counts = orders
            .left_out
            .iter()
            .map(|(reason, count)| format!("{} {reason}", show::count(*count)));
        notes.push(format!("these orders are left out: {}", Vec::from_iter(counts).join(", ")));
    }
    notes
}
