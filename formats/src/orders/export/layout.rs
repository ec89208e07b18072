//! Finds the header of a shop's export, and the cells that hold each of a preset's values.

use super::Shop;
use crate::header::unreadable_error;
use crate::orders::grouping::OrderRows;
use crate::presets::exports::OrderExport;
use crate::problems::Problems;
use crate::rejected::TableRows;
use crate::table::header::{Fit, SplitRow};
use crate::table::{Preamble, Rows};
use crate::unpack::Stream;
use crate::values::{excerpt_for_error, squash};
use crate::{OpenError, RowError, cells};
use csv::ByteRecord;
use std::collections::BTreeMap;

/// The values that every export must have a column for.
const REQUIRED_VALUES: [&str; 4] = ["number", "id", "time", "total"];
/// The values that must not differ between the rows of an order.
const SINGLE_VALUES: [&str; 3] = ["id", "email", "total"];
/// The start of the names of an item's values.
const ITEM_PREFIX: &str = "item_";

/// The texts of an order or an item that are not empty, by the preset's names for them.
pub(super) type Values = BTreeMap<&'static str, String>;

pub(super) struct Layout {
    export: &'static OrderExport,
    headings: Vec<String>,
    /// The column of each value that the file has.
    columns: BTreeMap<&'static str, usize>,
    packed_columns: Vec<usize>,
}

/// The column with the first of the `wanted` headings.
fn find_column(headings: &[String], wanted: &[String]) -> Option<usize> {
    wanted.iter().find_map(|wanted| {
        let wanted = squash(wanted);
        headings.iter().position(|heading| squash(heading) == wanted)
    })
}

/// Whether these are the headings of such an export, even if they lack some that it needs.
pub(crate) fn is_export(export: &OrderExport, headings: &[String]) -> bool {
    find_column(headings, &export.recognised_by).is_some() && has_value(export, headings, "number")
}

pub(crate) fn has_currency(export: &OrderExport, headings: &[String]) -> bool {
    has_value(export, headings, "currency")
}

fn has_value(export: &OrderExport, headings: &[String], name: &str) -> bool {
    export.columns.get(name).is_some_and(|wanted| find_column(headings, wanted).is_some())
}

fn cell_text(record: &ByteRecord, column: usize) -> String {
    let cell = record.get(column).unwrap_or_default();
    let text = cells::normalised_text(cell).unwrap_or_else(|_| String::from_utf8_lossy(cell));
    if cells::is_error(&text) { String::new() } else { text.into_owned() }
}

impl Layout {
    /// Reads up to the end of the header, and returns the rows that follow it.
    pub fn find(
        text: Stream,
        separator: Option<u8>,
        shop: &Shop,
    ) -> Result<(Layout, Rows), OpenError> {
        let fit = |row: &SplitRow| -> Fit<()> {
            match &row.names {
                Ok(headings) if is_export(shop.export, headings) => Fit::Certain,
                _ => Fit::No,
            }
        };
        let mut preamble = Preamble::new(text, None);
        let found = preamble.read_header(separator, fit).map_err(unreadable_error)?;
        let Some(SplitRow { index, separator, names: Ok(headings) }) = found else {
            let text =
                format!("it is not an export of orders from {}. {}", shop.title, shop.export.help);
            return Err(OpenError::Mapping(text.trim_end_matches('.').to_owned()));
        };

        let layout = Layout::new(shop.export, headings);
        layout.check(shop).map_err(OpenError::Mapping)?;
        let mut rows = preamble.rows_from(index, separator);
        rows.advance().map_err(unreadable_error)?;
        Ok((layout, rows))
    }

    pub fn into_table(self, rows: Rows) -> TableRows {
        let order_column = self.columns.get("number").copied();
        TableRows { headings: self.headings, rows, order_column }
    }

    fn new(export: &'static OrderExport, headings: Vec<String>) -> Layout {
        let columns = export
            .columns
            .iter()
            .filter_map(|(name, wanted)| Some((name.as_str(), find_column(&headings, wanted)?)))
            .collect();

        let is_packed = |heading: &str| {
            let prefix = export.packed_items.as_ref().map(|packed| squash(&packed.heading));
            let heading = squash(heading);
            let number = prefix.and_then(|prefix| heading.strip_prefix(&prefix));
            number.is_some_and(|number| number.parse::<u32>().is_ok())
        };
        let packed_columns = (0..headings.len()).filter(|n| is_packed(&headings[*n])).collect();
        Layout { export, headings, columns, packed_columns }
    }

    fn check(&self, shop: &Shop) -> Result<(), String> {
        let statuses = self.export.leave_out.iter().filter(|rule| !rule.unless.is_empty());
        let mut required = Vec::<&str>::from(REQUIRED_VALUES);
        required.extend(statuses.map(|rule| rule.value.as_str()));

        if !self.export.customer.iter().any(|name| self.columns.contains_key(name.as_str())) {
            required.push("email");
        }
        required.retain(|name| !self.columns.contains_key(*name));

        let mut problems = Problems::default();
        let missing =
            Vec::from_iter(required.iter().map(|name| format!("{:?}", self.heading(name))));
        if !missing.is_empty() {
            let those = if missing.len() == 1 { "that column" } else { "those columns" };
            problems.add(format!(
                "it has no column {}; export the orders from {} again, with {those}",
                missing.join(" or "),
                shop.title
            ));
        }
        if shop.currency.is_none() && !self.columns.contains_key("currency") {
            problems.add("it does not name the orders' currency; give it with --currency");
        }
        problems.finish()
    }

    pub fn width(&self) -> usize {
        self.headings.len()
    }

    /// The heading of a value's column, or its usual heading if the file has none.
    pub fn heading(&self, name: &str) -> &str {
        let own = self.columns.get(name).map(|column| &self.headings[*column]);
        let usual = || self.export.columns.get(name)?.first();
        own.or_else(usual).map_or("", String::as_str)
    }

    /// Whether the orders' IDs come from a column that is meant for their numbers.
    pub fn uses_number_as_id(&self) -> bool {
        let usual = self.export.columns.get("number").and_then(|headings| headings.first());
        usual.is_some_and(|usual| squash(usual) == squash(self.heading("id")))
    }

    /// The text of a value in one row, which is empty if the file has no column for it.
    pub fn text(&self, record: &ByteRecord, name: &str) -> String {
        self.columns.get(name).map(|column| cell_text(record, *column)).unwrap_or_default()
    }

    fn values(&self, record: &ByteRecord, of_item: bool) -> Values {
        let columns =
            self.columns.iter().filter(|(name, _)| name.starts_with(ITEM_PREFIX) == of_item);
        let texts = columns.map(|(name, column)| (*name, cell_text(record, *column)));
        texts.filter(|(_, text)| !text.is_empty()).collect()
    }

    /// The order's own values, each from the first row that has it.
    pub fn order_values(&self, order: &OrderRows) -> Result<Values, RowError> {
        let mut values = Values::new();
        for (name, text) in order.rows.iter().flat_map(|row| self.values(&row.cells, false)) {
            let first = values.entry(name).or_insert_with(|| text.clone());
            if SINGLE_VALUES.contains(&name) && !first.eq_ignore_ascii_case(&text) {
                let why = format!(
                    "the order's rows have both {} and {}, expected one value",
                    excerpt_for_error(first),
                    excerpt_for_error(&text)
                );
                return Err(RowError::new(self.heading(name), why));
            }
        }
        Ok(values)
    }

    /// The item that a row describes, if any.
    pub fn item_values(&self, record: &ByteRecord) -> Option<Values> {
        Some(self.values(record, true)).filter(|values| !values.is_empty())
    }

    /// The items in a row's numbered columns.
    pub fn packed_items(&self, record: &ByteRecord) -> Vec<Values> {
        let export: &'static OrderExport = self.export;
        let Some(packed) = &export.packed_items else { return Vec::new() };

        let unpack = |cell: String| -> Values {
            let pairs = Vec::from_iter(cell.split('|').filter_map(|pair| pair.split_once(':')));
            let values = packed.keys.iter().filter_map(|(name, key)| {
                let (_, text) = pairs.iter().find(|(other, _)| *other == key.as_str())?;
                (!text.is_empty()).then(|| (name.as_str(), (*text).to_owned()))
            });
            values.collect()
        };
        let items = self.packed_columns.iter().map(|column| unpack(cell_text(record, *column)));
        items.filter(|values| !values.is_empty()).collect()
    }
}
