//! Describes the files that an application exports, so that imports can match them with its
//! webhooks.
//!
//! Only built-in presets have an `exports.yaml`. It is never stored with an integration, so every
//! integration gets this release's.

use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The name and `exports.yaml` of each preset that has one.
const BUILT_IN_EXPORTS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/exports.rs"));

/// The contents of an `exports.yaml`. Headings are compared without case, spaces and punctuation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exports {
    pub customers: CustomerExport,
    pub orders: Option<OrderExport>,
}

/// Where a list of the application's customers has their IDs, which are numbers unless they have
/// an `id_prefix`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CustomerExport {
    /// The name under which the application's webhooks send the ID.
    pub identifier: String,
    /// The headings that the column can have, the application's own first.
    pub headings: Vec<String>,
    /// The start of every ID.
    pub id_prefix: Option<String>,
    /// What exports put before an ID, and webhooks do not.
    pub export_prefix: Option<String>,
    /// The fewest and most digits of IDs that are recognised by the first heading alone.
    pub digits: Option<[usize; 2]>,
    /// Other headings, any of which shows that the file comes from this application.
    #[serde(default)]
    pub recognised_by: Vec<String>,
}

/// How to read an export of orders as the signals that the application's webhooks would have sent.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OrderExport {
    /// Tells the user how to get the file.
    pub help: String,
    /// Headings, any of which shows that the file is such an export.
    pub recognised_by: Vec<String>,
    /// The headings that each value can have, the best first. The values `id`, `number`, `email`,
    /// `time`, `total`, `refunded` and `currency` describe the order, and `item_name`,
    /// `item_quantity`, `item_price` and `item_total` an item. Any others are text.
    pub columns: BTreeMap<String, Vec<String>>,
    /// Set if items can be in numbered columns of one row.
    pub packed_items: Option<PackedItems>,
    /// The values that identify the customer, in the order that the hook sends them.
    pub customer: Vec<String>,
    /// The orders that do not count.
    pub leave_out: Vec<Exclusion>,
    /// The values of `status` with which `refunded` is the order's total.
    pub wholly_refunded: Vec<String>,
    #[serde(rename = "type")]
    pub signal_type: String,
    /// The signal's data. `$name` stands for a value, and a list repeats its element for each item.
    pub data: serde_json::Value,
    pub received: ReceivedOrders,
}

/// Columns such as `line_item_1`, whose cells look like `name:Mug|quantity:2|total:18.00`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PackedItems {
    /// The columns' heading, without its number.
    pub heading: String,
    /// The key in the cell for each of an item's values.
    pub keys: BTreeMap<String, String>,
}

/// A rule that leaves an order out because of one of its values.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exclusion {
    pub value: String,
    /// The rule applies if the value contains one of these. Without them, any value does.
    #[serde(default)]
    pub contains: Vec<String>,
    /// The rule applies unless the value is one of these. The file must then have its column.
    #[serde(default)]
    pub unless: Vec<String>,
    /// Describes the orders, as in "3 cancelled". By default, the value is quoted as a status.
    pub reason: Option<String>,
}

/// Recognises a webhook's signal that already counts as the same order.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReceivedOrders {
    pub types: Vec<String>,
    /// The field with the order's ID.
    pub id: String,
    /// The field with the order's number, which is compared if the file has no IDs.
    pub number: String,
    /// The values that other fields must have. A missing field is empty.
    #[serde(default, rename = "where")]
    pub fields: BTreeMap<String, Vec<String>>,
}

impl Exports {
    /// The built-in presets that describe their exports, by name.
    pub fn all() -> &'static BTreeMap<&'static str, Exports> {
        static PARSED: LazyLock<BTreeMap<&str, Exports>> = LazyLock::new(|| {
            let parse = |text: &str| super::parse::<Exports>("exports.yaml", text).ok();
            BUILT_IN_EXPORTS.iter().filter_map(|(name, text)| Some((*name, parse(text)?))).collect()
        });
        &PARSED
    }

    pub fn of_preset(preset: &str) -> Option<&'static Exports> {
        Exports::all().get(preset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::presets::{Files, Preset};

    #[test]
    fn every_export_is_valid_and_uses_the_identifiers_and_types_of_its_preset() {
        for (name, text) in BUILT_IN_EXPORTS {
            let exports: Exports = crate::presets::parse("exports.yaml", text).expect(name);
            let (_, files) = Files::built_in().find(|(other, _)| other == name).unwrap();
            let preset = Preset::parse(files).unwrap();
            let identifier = exports.customers.identifier.as_str();
            assert!(preset.person_identifiers().contains(identifier), "{name}");

            let Some(orders) = exports.orders else { continue };
            let meanings = preset.meanings(&preset.example_values().unwrap()).unwrap();
            let placed = meanings.iter().filter(|one| one.meaning == "order.placed");
            let types = Vec::from_iter(placed.map(|one| one.r#type.clone()));
            assert_eq!(orders.received.types, types, "{name}");
            assert!(types.contains(&orders.signal_type), "{name}");
        }
    }
}
