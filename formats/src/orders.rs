//! Turns the rows of an order into one signal with a total and a list of items.
//!
//! [`grouping`] brings each order's rows together. A table with a mapping is then read by
//! `csv/gather.rs`, with the help of [`columns`], and a connected shop's export by [`export`].

pub(crate) mod amounts;
pub(crate) mod columns;
pub(crate) mod export;
pub(crate) mod grouping;

use crate::notes::Notes;
use serde_json::Value;
use sojourn_proto::v1::{EventLogOrder, EventLogOrders};
use sojourn_types::Signal;

/// The orders that a summary lists.
const MAX_LISTED_ORDERS: usize = 10;
/// The most currencies, and reasons for leaving orders out, that a summary tells apart.
const MAX_SUMMARY_KEYS: usize = 200;
/// The room for items in a signal's 256 KiB of data.
const MAX_ITEM_BYTES: usize = 192 << 10;

/// How to gather a table's rows into orders. Columns that are not named are detected.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[non_exhaustive]
pub struct GatherSettings {
    /// The column of order numbers. Without it, rows are not gathered.
    #[serde(rename = "gather")]
    pub order_number: Option<String>,
    /// The column with the whole order's total, which may be repeated or on only one row.
    pub order_total: Option<String>,
    /// The column with each row's amount.
    pub item_total: Option<String>,
    /// The column with the price of one unit.
    pub item_price: Option<String>,
    /// The column with the number of units.
    pub item_quantity: Option<String>,
}

impl GatherSettings {
    /// The keys of these settings in a mapping file.
    pub(crate) const KEYS: [&str; 5] =
        ["gather", "order_total", "item_total", "item_price", "item_quantity"];

    pub(crate) fn is_empty(&self) -> bool {
        *self == GatherSettings::default()
    }
}

/// The parts of an order that a summary shows.
pub(crate) struct OrderOutline<'a> {
    pub number: &'a str,
    pub total: Option<f64>,
    pub currency: &'a str,
    pub item_count: usize,
}

pub(crate) fn add_to_summary(
    summary: &mut EventLogOrders,
    signal: &Signal,
    order: &OrderOutline<'_>,
) {
    let currency = crate::audience::truncate_sample(order.currency);
    let has_room =
        summary.totals.len() < MAX_SUMMARY_KEYS || summary.totals.contains_key(&currency);
    if let Some(total) = order.total.filter(|_| has_room) {
        let sum = summary.totals.entry(currency.clone()).or_default();
        *sum = amounts::round(*sum + total);
    }

    if summary.first.len() < MAX_LISTED_ORDERS {
        let customer = signal.wire.identifiers.first().map_or("", |key| key.value.as_str());
        summary.first.push(EventLogOrder {
            number: crate::audience::truncate_sample(order.number),
            customer: crate::audience::truncate_sample(customer),
            time: signal.wire.time.unwrap_or_default(),
            total: order.total,
            currency,
            items: u32::try_from(order.item_count).unwrap_or(u32::MAX),
        });
    }
}

pub(crate) fn count_left_out(summary: &mut EventLogOrders, reason: String) {
    let has_room =
        summary.left_out.len() < MAX_SUMMARY_KEYS || summary.left_out.contains_key(&reason);
    let reason = if has_room { reason } else { "with another status".to_owned() };
    *summary.left_out.entry(reason).or_default() += 1;
}

/// Drops the items that a signal has no room for, with a note.
pub(crate) fn cut_items(items: &mut Vec<Value>, line: u64, notes: &Notes) {
    let mut bytes = 0;
    let first_excess = items.iter().position(|item| {
        bytes += item.to_string().len() + 1;
        bytes > MAX_ITEM_BYTES
    });
    if let Some(count) = first_excess {
        items.truncate(count);
        notes.add_example(
            "some orders have too many items for one signal, so they list only the first; their totals are complete",
            format!("line {line}"),
        );
    }
}
