//! Recognises an upload of orders: a connected shop's export, or a table with a row per item.

use super::activity::order_number_column;
use super::columns::Layout;
use super::propose::count_distinct;
use crate::mapping::Format;
use crate::orders::export::{has_currency, is_export};
use crate::presets::exports::{Exports, OrderExport};
use crate::presets::{Files, Preset};
use sojourn_proto::v1::{EventLogMapping, ImportSource};

fn headings(layout: &Layout) -> Vec<String> {
    layout.columns.iter().map(|column| column.name.clone()).collect()
}

/// A preset's description of its orders, if the file looks like such an export.
fn matching_export(layout: &Layout, preset: &str) -> Option<&'static OrderExport> {
    let export = Exports::of_preset(preset)?.orders.as_ref()?;
    (layout.format == Format::Csv && is_export(export, &headings(layout))).then_some(export)
}

pub(super) fn matching_shops(layout: &Layout, sources: &[ImportSource]) -> Vec<ImportSource> {
    let matches = |source: &&ImportSource| matching_export(layout, &source.preset).is_some();
    sources.iter().filter(matches).cloned().collect()
}

pub(super) fn needs_currency(layout: &Layout, shop: &ImportSource) -> bool {
    matching_export(layout, &shop.preset)
        .is_some_and(|export| !has_currency(export, &headings(layout)))
}

/// Adds to a proposed mapping that its rows are orders, if they seem to be.
pub(super) fn propose(layout: &Layout, shops: &[ImportSource], mapping: &mut EventLogMapping) {
    if let Some(shop) = shops.first() {
        *mapping = EventLogMapping {
            orders_of: shop.name.clone(),
            sheet: mapping.sheet.clone(),
            encoding: mapping.encoding.clone(),
            time_zone: mapping.time_zone.clone(),
            date_order: mapping.date_order.clone(),
            currency: mapping.currency.clone(),
            ..EventLogMapping::default()
        };
        return;
    }

    mapping.orders_of.clear();
    mapping.gather = repeated_order_column(layout, mapping).unwrap_or_default();
    for column in [
        &mut mapping.order_total,
        &mut mapping.item_total,
        &mut mapping.item_price,
        &mut mapping.item_quantity,
    ] {
        column.clear();
    }
}

/// The column of order numbers in a plain list, if some order has several rows.
fn repeated_order_column(layout: &Layout, mapping: &EventLogMapping) -> Option<String> {
    if layout.format != Format::Csv || !mapping.activity.is_empty() {
        return None;
    }
    let time = layout.columns.iter().find(|column| column.name == mapping.time)?;
    let columns = layout.columns.iter().filter(|column| column.name != mapping.customer);
    let filled = Vec::from_iter(columns.filter(|column| column.values.len() >= time.values.len()));

    let orders = order_number_column(&filled, time)?;
    (count_distinct(orders) < orders.values.len()).then(|| orders.name.clone())
}

/// Warns that the export of a shop which is not connected will be kept apart from its webhooks.
pub(super) fn unconnected_shop_note(layout: &Layout, sources: &[ImportSource]) -> Option<String> {
    let is_connected = |preset: &str| sources.iter().any(|source| source.preset == preset);
    let preset = Exports::all()
        .keys()
        .find(|preset| !is_connected(preset) && matching_export(layout, preset).is_some())?;

    let (_, files) = Files::built_in().find(|(name, _)| name == preset)?;
    let title = Preset::parse(files).ok()?.manifest.title;
    Some(format!(
        "this looks like an export from {title}; if it is, connect {title} first, so that these orders count together \
         with its new ones"
    ))
}
