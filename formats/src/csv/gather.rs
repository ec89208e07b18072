//! Reads a table with a row per item as a signal per order.
//!
//! Cells that describe the order may be on any of its rows. They are merged into one row, which is
//! then read like any other.

use super::CsvRows;
use crate::consent::OptOutMark;
use crate::currencies::CURRENCY_FIELD;
use crate::header::{Field, find_column_index};
use crate::orders::amounts::{self, AmountReader};
use crate::orders::columns::{AmountEvidence, ItemAmounts, OrderColumns, is_item_heading};
use crate::orders::grouping::{OrderGrouper, OrderRow, OrderRows, Orders, on_line};
use crate::orders::{OrderOutline, add_to_summary, cut_items};
use crate::values::excerpt_for_error;
use crate::whole_numbers::{check_precision, float_to_integer_text};
use crate::{OpenError, Row, RowError, cells, names};
use csv::ByteRecord;
use serde_json::{Map, Value};
use sojourn_proto::v1::{Backfill, BackfillField, EventLogOrders, History};
use sojourn_types::Signal;

/// A table whose rows have been grouped by order.
pub(super) struct GatheredTable {
    orders: Orders,
    /// The number of orders that have been read.
    count: u64,
    number_column: usize,
    columns: OrderColumns,
    amounts: AmountReader,
    /// The data fields that go into each item under their own names.
    item_fields: Vec<Field>,
    /// The name of the field that the total comes from, which also gets the order's total.
    total_field: Option<String>,
    pub summary: EventLogOrders,
}

/// What the rows of one order add up to.
#[derive(Default)]
struct OrderContents {
    items: Vec<Value>,
    sum: f64,
    order_total: Option<f64>,
    earliest: Option<i64>,
    /// From the currency column, or else from the symbols of the amounts that make up the total.
    currency: Option<String>,
}

fn field_name(field: &Field) -> String {
    serde_json::from_str(field.key.trim_end_matches(':')).unwrap_or_default()
}

fn parse_object(json: &[u8]) -> Map<String, Value> {
    serde_json::from_slice(json).unwrap_or_default()
}

impl CsvRows {
    /// Reads the whole table, after which [`CsvRows::next_row`] returns its orders.
    pub fn gather_orders(&mut self, number_heading: &str) -> Result<(), OpenError> {
        let headings = self.columns.names.clone();
        let number_column =
            find_column_index(&headings, "gather", number_heading).map_err(OpenError::Mapping)?;
        let mut taken = self.columns.customer.clone();
        taken.push(number_column);
        taken.extend([self.columns.kind, self.columns.time, self.columns.id].into_iter().flatten());
        let mut columns = OrderColumns::find(&headings, &self.mapping.gather, &taken)
            .map_err(OpenError::Mapping)?;

        // Orders get their IDs from their numbers.
        self.ids = None;
        self.orders = None;
        self.symbol_columns.clear();
        let mut amounts = AmountReader::new(self.mapping.decimal_comma, self.rows.separator);
        let grouper = self.group_rows(number_column, &columns, &mut amounts)?;

        let mut evidence = AmountEvidence::default();
        let mut varies = vec![false; headings.len()];
        let orders = grouper.finish(|rows| {
            if rows.len() > 1 {
                let cell = |row: usize, column: usize| self.text_in(&rows[row].cells, column);
                columns.observe(&mut evidence, &amounts, rows.len(), cell);
                for (column, varies) in varies.iter_mut().enumerate() {
                    *varies = *varies || self.distinct_values(rows, column).1.is_some();
                }
            }
        });
        let orders = orders.map_err(|error| OpenError::File(error.to_string()))?;
        columns.settle(&evidence, &headings).map_err(OpenError::Mapping)?;

        let total_rule = columns.describe_total(&headings);
        if total_rule.is_empty() {
            self.notes.add(
                "no column of amounts was found, so the orders have no total; name one with --order-total or --item-total",
            );
        }
        let (item_fields, total_field) = self.take_item_fields(&columns, &varies, number_column);
        self.gathered = Some(Box::new(GatheredTable {
            orders,
            count: 0,
            number_column,
            columns,
            amounts,
            item_fields,
            total_field,
            summary: EventLogOrders { total_rule, ..EventLogOrders::default() },
        }));
        Ok(())
    }

    fn group_rows(
        &mut self,
        number_column: usize,
        columns: &OrderColumns,
        amounts: &mut AmountReader,
    ) -> Result<OrderGrouper, OpenError> {
        let mut grouper = OrderGrouper::new();
        while self.advance().map_err(OpenError::File)? {
            if self.rows.is_blank() {
                continue;
            }
            let record = &self.rows.record;
            columns.numeric().for_each(|column| amounts.observe(&self.text_in(record, column)));
            grouper
                .push(&self.text_in(record, number_column), self.line(), record)
                .map_err(|error| OpenError::File(error.to_string()))?;
        }
        Ok(grouper)
    }

    /// Leaves only the order's own fields in the mapping's data. Returns those of its items, and
    /// the name of the field that its total comes from.
    fn take_item_fields(
        &mut self,
        columns: &OrderColumns,
        varies: &[bool],
        number_column: usize,
    ) -> (Vec<Field>, Option<String>) {
        let total_column = columns.order_total.or(columns.item_total);
        let mut item_fields = Vec::new();
        let mut total_field = None;

        for field in std::mem::take(&mut self.columns.data) {
            let column = field.column;
            let has_role = columns.numeric().chain(columns.name).any(|other| other == column);
            let is_about_item = columns.currency != Some(column)
                && (varies[column] || is_item_heading(&self.columns.names[column]));
            if total_column == Some(column) {
                total_field = Some(field_name(&field));
            } else if is_about_item && !has_role && column != number_column {
                item_fields.push(field);
            } else if !has_role {
                let name = field_name(&field);
                if name == "items" || name == "total" {
                    self.notes.add(&format!(
                        "the column {name:?} is replaced by each order's own `{name}`"
                    ));
                }
                self.columns.data.push(field);
            }
        }
        (item_fields, total_field)
    }

    /// The text of any row's cell, which is empty if the value is missing.
    fn text_in(&self, record: &ByteRecord, column: usize) -> String {
        let cell = record.get(column).unwrap_or_default();
        let text = cells::normalised_text(cell).unwrap_or_else(|_| String::from_utf8_lossy(cell));
        if self.mapping.is_missing(&text) { String::new() } else { text.into_owned() }
    }

    /// The first value in a column of these rows, and the first that differs from it in more than
    /// letter case.
    fn distinct_values(
        &self,
        rows: &[OrderRow],
        column: usize,
    ) -> (Option<String>, Option<String>) {
        let texts = rows.iter().map(|row| self.text_in(&row.cells, column));
        let mut values = texts.filter(|text| !text.is_empty());
        let Some(first) = values.next() else { return (None, None) };
        let other = values.find(|text| !text.eq_ignore_ascii_case(&first));
        (Some(first), other)
    }

    pub(super) fn next_order(&mut self, table: &mut GatheredTable) -> Result<Option<Row>, String> {
        let Some(order) = table.orders.next_order()? else { return Ok(None) };
        table.count += 1;

        let mut mark = OptOutMark::Unchanged;
        if self.consent.is_some() {
            for row in &order.rows {
                self.load_row(row);
                let found = self.read_consent()?;
                if found == OptOutMark::OptedOut || mark == OptOutMark::Unchanged {
                    mark = found;
                }
            }
        }

        let signal = self.build_order(table, &order).map(|signal| mark.apply(signal));
        Ok(Some(Row { number: table.count, line: order.first_line(), signal }))
    }

    /// Makes this the current row.
    fn load_row(&mut self, row: &OrderRow) {
        self.rows.record.clone_from(&row.cells);
        self.rows.line = row.line;
    }

    /// An error in any row rejects the whole order, because a partial total could not be corrected
    /// by importing the file again.
    fn build_order(
        &mut self,
        table: &mut GatheredTable,
        order: &OrderRows,
    ) -> Result<Signal, RowError> {
        order.check_size()?;
        let mut contents = OrderContents::default();
        for row in &order.rows {
            self.load_row(row);
            self.add_row(table, &mut contents).map_err(|error| on_line(error, row.line, order))?;
        }

        self.load_row(&self.merge_rows(order)?);
        let number = self.order_number(table.number_column)?;
        self.id = names::shorten_signal_id(number.clone());
        let mut signal = self.build_signal()?;
        signal.wire.time = contents.earliest.or(signal.wire.time);
        if self.mapping.backfills_orders && signal.wire.time.is_some() {
            let backfill = self.backfill(signal.kind(), table.number_column, &number);
            signal.wire.backfill = Some(Box::new(backfill));
            signal.wire.set_history(History::More);
        }

        let total = self.order_total(&table.columns, &mut contents)?;
        let item_count = contents.items.len();
        cut_items(&mut contents.items, order.first_line(), &self.notes);
        let mut data = parse_object(signal.data_json());
        data.insert("items".to_owned(), contents.items.into());
        if let Some(total) = total.map(amounts::to_number) {
            data.extend(table.total_field.clone().map(|name| (name, total.clone())));
            data.insert("total".to_owned(), total);
        }

        let currency = contents.currency.unwrap_or_default();
        if table.columns.currency.is_none() && !currency.is_empty() {
            data.insert(CURRENCY_FIELD.to_owned(), currency.clone().into());
        }

        let outline = OrderOutline { number: &number, total, currency: &currency, item_count };
        add_to_summary(&mut table.summary, &signal, &outline);
        Ok(signal.data_bytes(Value::Object(data).to_string()))
    }

    /// Recognises the customer's other signals of this type that have the order's number in the same
    /// field.
    fn backfill(&self, kind: &str, number_column: usize, number: &str) -> Backfill {
        let field = self.columns.data.iter().find(|field| field.column == number_column);
        let name = field.map_or_else(|| self.columns.names[number_column].clone(), field_name);
        Backfill {
            types: vec![kind.to_owned()],
            fields: vec![BackfillField { name, values: vec![number.to_owned()] }],
        }
    }

    /// Adds the current row's item and amounts.
    fn add_row(&self, table: &GatheredTable, contents: &mut OrderContents) -> Result<(), RowError> {
        self.check_width()?;
        let columns = &table.columns;
        let error = |column: usize, why: String| RowError::new(&self.columns.names[column], why);
        let read = |column: Option<usize>| -> Result<Option<f64>, RowError> {
            let Some(column) = column else { return Ok(None) };
            table.amounts.read(&self.cell_value(column)?).map_err(|why| error(column, why))
        };

        self.add_currency(columns, contents)?;
        if let Some((column, total)) = columns.order_total.zip(read(columns.order_total)?) {
            let first = *contents.order_total.get_or_insert(total);
            if first != total {
                return Err(error(
                    column,
                    format!("the order's total is {total}, but was {first}"),
                ));
            }
        }
        if let Ok(Some(time)) = self.parse_row_time() {
            contents.earliest = contents.earliest.into_iter().chain([time.as_microsecond()]).min();
        }

        let line = ItemAmounts {
            quantity: if columns.quantity.is_some() { read(columns.quantity)? } else { Some(1.0) },
            price: read(columns.price)?,
            total: read(columns.item_total)?,
        };
        let summed = columns.item_total.or(columns.price).filter(|_| columns.order_total.is_none());
        match (line.line_total(), summed) {
            (Some(total), _) => contents.sum += total,
            (None, Some(column)) => {
                let column = columns.quantity.filter(|_| line.price.is_some()).unwrap_or(column);
                return Err(error(column, "it is empty, expected a number".to_owned()));
            }
            (None, None) => {}
        }

        let mut item = parse_object(&self.json_object(&table.item_fields)?.unwrap_or_default());
        let name = columns.name.map(|column| self.cell_value(column)).transpose()?;
        if let Some(name) = name.filter(|name| !name.is_empty()) {
            item.insert("name".to_owned(), name.into_owned().into());
        }
        let numbers =
            [("quantity", line.quantity), ("price", line.price), ("total", line.line_total())];
        for (key, number) in numbers {
            item.extend(number.map(|number| (key.to_owned(), amounts::to_number(number))));
        }
        contents.items.push(Value::Object(item));
        Ok(())
    }

    /// Takes the current row's currency, which all rows of an order must share.
    fn add_currency(
        &self,
        columns: &OrderColumns,
        contents: &mut OrderContents,
    ) -> Result<(), RowError> {
        let amount = columns.order_total.or(columns.item_total).or(columns.price);
        let Some(column) = columns.currency.or(amount) else { return Ok(()) };
        let currency = match columns.currency {
            Some(_) => self.text_in(&self.rows.record, column),
            None => self.symbol_currency(amount).unwrap_or_default().to_owned(),
        };
        if currency.is_empty() {
            return Ok(());
        }

        let first = contents.currency.get_or_insert_with(|| currency.clone());
        if first.eq_ignore_ascii_case(&currency) {
            return Ok(());
        }
        let why = format!(
            "the order has amounts in both {} and {}, expected one currency",
            excerpt_for_error(first),
            excerpt_for_error(&currency)
        );
        Err(RowError::new(&self.columns.names[column], why))
    }

    fn order_total(
        &self,
        columns: &OrderColumns,
        contents: &mut OrderContents,
    ) -> Result<Option<f64>, RowError> {
        let Some(column) = columns.order_total else {
            return Ok(columns.item_total.or(columns.price).map(|_| amounts::round(contents.sum)));
        };
        let total = contents.order_total.ok_or_else(|| {
            RowError::new(&self.columns.names[column], "it is empty, expected a number")
        })?;

        // If every order has one row, nothing shows that the column is really the item's amount.
        if let [Value::Object(only)] = contents.items.as_mut_slice() {
            only.entry("total").or_insert_with(|| amounts::to_number(total));
        }
        Ok(Some(total))
    }

    /// One row with the first value of each column.
    fn merge_rows(&self, order: &OrderRows) -> Result<OrderRow, RowError> {
        for column in self.columns.customer.iter().copied().chain(self.columns.kind) {
            if let (Some(first), Some(other)) = self.distinct_values(&order.rows, column) {
                let why = format!(
                    "the order's rows have both {} and {}, expected one value",
                    excerpt_for_error(&first),
                    excerpt_for_error(&other)
                );
                return Err(RowError::new(&self.columns.names[column], why));
            }
        }

        let mut cells = ByteRecord::new();
        for column in 0..self.columns.names.len() {
            let has_value = |row: &&OrderRow| !self.text_in(&row.cells, column).is_empty();
            let cell = order.rows.iter().find(has_value).and_then(|row| row.cells.get(column));
            cells.push_field(cell.unwrap_or_default());
        }
        Ok(OrderRow { line: order.first_line(), cells })
    }

    /// The current row's order number. Rounded numbers are refused, because orders share them.
    fn order_number(&self, column: usize) -> Result<String, RowError> {
        let number = self.required_text(column)?;
        cells::reject_rounded_id(&number)
            .and_then(|()| check_precision(&number))
            .map_err(|why| RowError::new(&self.columns.names[column], why))?;
        Ok(float_to_integer_text(&number).unwrap_or_else(|| number.into_owned()))
    }
}
