//! Finds the columns that describe an order's items, and decides where its total comes from.
//!
//! A heading such as `Total` can be the order's or the row's. The rows usually show which, and
//! otherwise the user has to say.

use super::GatherSettings;
use super::amounts::{self, AmountReader};
use crate::audience::snake_case;
use crate::header::find_column_index;

/// Usual headings, the most telling first, in lower case and without punctuation.
#[rustfmt::skip]
const ORDER_TOTAL_HEADINGS: [&str; 9] = [
    "ordertotal", "ordertotalamount", "grandtotal", "invoicetotal", "totalorderamount", "totalordervalue", "orderamount",
    "ordervalue", "bestellsumme",
];
#[rustfmt::skip]
const ITEM_TOTAL_HEADINGS: [&str; 9] = [
    "linetotal", "lineitemtotal", "itemtotal", "rowtotal", "lineamount", "itemamount", "producttotal", "extendedprice",
    "positionssumme",
];
/// Headings that can be either.
#[rustfmt::skip]
const AMOUNT_HEADINGS: [&str; 15] = [
    "total", "totalprice", "totalamount", "amount", "revenue", "sales", "netsales", "grosssales", "value", "gesamtbetrag",
    "betrag", "summe", "umsatz", "montant", "importe",
];
#[rustfmt::skip]
const PRICE_HEADINGS: [&str; 10] = [
    "lineitemprice", "unitprice", "itemprice", "itemcost", "productprice", "price", "einzelpreis", "preis", "prix", "precio",
];
#[rustfmt::skip]
const QUANTITY_HEADINGS: [&str; 13] = [
    "lineitemquantity", "itemquantity", "productquantity", "quantity", "qty", "quantityordered", "qtyordered",
    "quantityrefund", "units", "menge", "anzahl", "quantite", "cantidad",
];
#[rustfmt::skip]
const NAME_HEADINGS: [&str; 12] = [
    "lineitemname", "itemname", "productname", "producttitle", "itemtitle", "product", "item", "description", "artikel",
    "produkt", "produit", "producto",
];
const CURRENCY_HEADINGS: [&str; 5] =
    ["currency", "ordercurrency", "currencycode", "wahrung", "devise"];
/// Words that may follow a heading, as in `Total (EUR)`.
const UNIT_WORDS: [&str; 6] = ["usd", "eur", "gbp", "chf", "cad", "aud"];
/// The starts of headings, in snake case, that describe an item.
const ITEM_PREFIXES: [&str; 6] =
    ["item_", "lineitem_", "line_item_", "product_", "variant_", "sku_"];

/// The columns with a role in an order.
#[derive(Default)]
pub(crate) struct OrderColumns {
    pub order_total: Option<usize>,
    pub item_total: Option<usize>,
    pub price: Option<usize>,
    pub quantity: Option<usize>,
    pub name: Option<usize>,
    pub currency: Option<usize>,
    /// A column that becomes the order's total or the item's, once its values have been seen.
    unclear_amount: Option<usize>,
}

/// The column that names each row's currency.
pub(crate) fn currency_column(headings: &[String]) -> Option<usize> {
    let names = Vec::from_iter(headings.iter().map(|heading| comparable_heading(heading)));
    CURRENCY_HEADINGS.iter().find_map(|wanted| names.iter().position(|name| name == wanted))
}

/// What the orders with several rows show about the unclear amount.
#[derive(Default)]
pub(crate) struct AmountEvidence {
    /// The number of orders in which it has different values.
    varying_orders: u64,
    /// The number of orders that have it on several rows, always with the same value.
    repeating_orders: u64,
    /// It differs from the row's quantity times its price.
    differs_from_product: bool,
}

/// Whether a heading describes an item, even if no order in the file has two values under it.
pub(crate) fn is_item_heading(heading: &str) -> bool {
    let name = format!("{}_", snake_case(heading));
    ITEM_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

fn comparable_heading(heading: &str) -> String {
    let name = snake_case(heading);
    match name.rsplit_once('_') {
        Some((rest, unit)) if UNIT_WORDS.contains(&unit) => rest.replace('_', ""),
        _ => name.replace('_', ""),
    }
}

impl OrderColumns {
    /// Finds the named columns, and detects the others among those that are not `taken`.
    pub fn find(
        headings: &[String],
        settings: &GatherSettings,
        taken: &[usize],
    ) -> Result<OrderColumns, String> {
        let named = |flag: &str, name: &Option<String>| {
            name.as_ref().map(|name| find_column_index(headings, flag, name)).transpose()
        };
        let order_total = named("order-total", &settings.order_total)?;
        let item_total = named("item-total", &settings.item_total)?;
        let price = named("item-price", &settings.item_price)?;
        let quantity = named("item-quantity", &settings.item_quantity)?;

        let chosen = [order_total, item_total, price, quantity];
        let names = Vec::from_iter(headings.iter().map(|heading| comparable_heading(heading)));
        let detect = |known: &[&str]| {
            let is_free = |index: &usize| !taken.contains(index) && !chosen.contains(&Some(*index));
            known
                .iter()
                .find_map(|wanted| (0..names.len()).filter(is_free).find(|n| names[*n] == *wanted))
        };

        let mut columns = OrderColumns {
            order_total,
            item_total,
            price: price.or_else(|| detect(&PRICE_HEADINGS)),
            quantity: quantity.or_else(|| detect(&QUANTITY_HEADINGS)),
            name: detect(&NAME_HEADINGS),
            currency: currency_column(headings),
            unclear_amount: None,
        };
        if price.is_none() {
            columns.item_total = item_total.or_else(|| detect(&ITEM_TOTAL_HEADINGS));
        }

        // Any amount that the user has named decides the total.
        if order_total.or(item_total).or(price).is_none() {
            columns.order_total = detect(&ORDER_TOTAL_HEADINGS);
            if columns.order_total.is_none() {
                columns.unclear_amount = detect(&AMOUNT_HEADINGS);
            }
            // Without a quantity, a price could be that of the whole order.
            let others = columns.order_total.or(columns.item_total).or(columns.unclear_amount);
            if others.is_none() && columns.quantity.is_none() {
                columns.unclear_amount = columns.price.take();
            }
        }
        Ok(columns)
    }

    /// The columns that hold numbers.
    pub fn numeric(&self) -> impl Iterator<Item = usize> {
        [self.order_total, self.item_total, self.price, self.quantity, self.unclear_amount]
            .into_iter()
            .flatten()
    }

    /// Looks at an order with several rows. `cell` returns the text in a row and a column.
    pub fn observe(
        &self,
        evidence: &mut AmountEvidence,
        reader: &AmountReader,
        row_count: usize,
        cell: impl Fn(usize, usize) -> String,
    ) {
        let read = |row: usize, column: Option<usize>| reader.read(&cell(row, column?)).ok()?;
        let mut first = None;
        let mut repeats = false;
        let mut varies = false;
        for row in 0..row_count {
            let Some(amount) = read(row, self.unclear_amount) else { continue };
            repeats |= first.is_some();
            varies |= *first.get_or_insert(amount) != amount;

            if let Some((price, quantity)) = read(row, self.price).zip(read(row, self.quantity)) {
                evidence.differs_from_product |= (price * quantity - amount).abs() > 0.01;
            }
        }

        evidence.varying_orders += u64::from(varies);
        evidence.repeating_orders += u64::from(repeats && !varies);
    }

    /// Gives the unclear amount its role.
    ///
    /// # Errors
    /// It is the same on all rows of most orders, and no other column shows what it stands for.
    pub fn settle(&mut self, evidence: &AmountEvidence, headings: &[String]) -> Result<(), String> {
        let Some(column) = self.unclear_amount.take() else { return Ok(()) };
        let has_product = self.price.is_some() && self.quantity.is_some();
        let varies = evidence.varying_orders > 0;
        let repeats = evidence.repeating_orders > 0;

        // A few odd orders, such as those with a row for a refund, must not multiply all other totals.
        if varies && evidence.varying_orders >= evidence.repeating_orders {
            self.item_total = self.item_total.or(Some(column));
        } else if !varies
            && (!repeats || evidence.differs_from_product || self.item_total.is_some())
        {
            self.order_total = Some(column);
        } else if has_product && !evidence.differs_from_product {
            self.item_total = self.item_total.or(Some(column));
        } else {
            let orders = if varies { "most orders" } else { "each order" };
            let heading = &headings[column];
            let quoted = heading.replace('\'', r"'\''");
            return Err(format!(
                "column {heading:?} is the same on all rows of {orders}, so it could be the order's total or each \
                 item's amount; use --order-total '{quoted}' or --item-total '{quoted}'"
            ));
        }
        Ok(())
    }

    /// Where an order's total comes from; empty if it has none.
    pub fn describe_total(&self, headings: &[String]) -> String {
        let heading = |column: usize| format!("{:?}", headings[column]);
        match (self.order_total, self.item_total, self.price, self.quantity) {
            (Some(total), ..) => format!("{}, counted once", heading(total)),
            (None, Some(total), ..) | (None, None, Some(total), None) => {
                format!("the sum of {}", heading(total))
            }
            (None, None, Some(price), Some(quantity)) => {
                format!("the sum of {} times {}", heading(quantity), heading(price))
            }
            (None, None, None, _) => String::new(),
        }
    }
}

/// The numbers on one row of an order.
pub(crate) struct ItemAmounts {
    pub quantity: Option<f64>,
    pub price: Option<f64>,
    pub total: Option<f64>,
}

impl ItemAmounts {
    /// The row's own total, or else its quantity times its price.
    pub fn line_total(&self) -> Option<f64> {
        self.total.or_else(|| Some(amounts::round(self.price? * self.quantity?)))
    }
}
