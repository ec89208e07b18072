//! Describes the orders in a page of a timeline. The ledger keeps no products, so they are read
//! from each signal, by the workspace's meanings.

use crate::meanings;
use sojourn_engine::convert::signal::signal_from_stored;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::reading::{coerce_to_number, parse_boolean};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::{EvalSettings, Expression, Scope, allowance};
use sojourn_journey::problem::shorten;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::timeline_entry::cause::Cause;
use sojourn_proto::v1::{self, timeline_order::Product};
use std::collections::BTreeMap;

const PURCHASE_MEANINGS: [&str; 2] = ["order.placed", "payment.received"];
/// The most products that an order names.
const MAX_PRODUCTS: usize = 20;

/// Sets `order` in each entry whose signal is a purchase. This parses expressions, so it blocks.
pub(super) fn describe(api: &ApiContext, workspace: &str, entries: &mut [v1::TimelineEntry]) {
    let meanings = meanings::list(api, workspace).meanings;
    describe_by_meanings(&meanings, entries);
}

fn describe_by_meanings(meanings: &[v1::SignalMeaning], entries: &mut [v1::TimelineEntry]) {
    let mut reader = OrderReader::new();
    for entry in entries {
        let Some(Cause::Signal(sent)) = entry.cause.as_ref().and_then(|c| c.cause.as_ref()) else {
            continue;
        };
        let is_purchase = |one: &&v1::SignalMeaning| {
            one.r#type == sent.r#type && PURCHASE_MEANINGS.contains(&one.meaning.as_str())
        };
        let order = meanings.iter().filter(is_purchase).find_map(|meaning| {
            let signal = signal_from_stored(sent.clone()).ok()?;
            reader.read(meaning, &signal, Time(entry.occurred))
        });
        entry.order = order;
    }
}

struct OrderReader<'a> {
    settings: EvalSettings,
    /// Meanings read only the signal, but every scope has a customer.
    nobody: Customer,
    /// By their source; `None` if it is invalid.
    parsed: BTreeMap<&'a str, Option<Expression>>,
}

impl<'a> OrderReader<'a> {
    fn new() -> Self {
        OrderReader {
            settings: EvalSettings::for_reports(),
            nobody: Customer::new(Identifier { name: String::new(), value: String::new() }),
            parsed: BTreeMap::new(),
        }
    }

    /// `None` unless the signal meets the meaning's condition.
    fn read(
        &mut self,
        meaning: &'a v1::SignalMeaning,
        signal: &Signal,
        at: Time,
    ) -> Option<v1::TimelineOrder> {
        if !meaning.condition.is_empty() && !is_true(&self.value(&meaning.condition, signal, at)?) {
            return None;
        }

        let mut field = |name: &str| self.value(meaning.fields.get(name)?, signal, at);
        let total = field("total").as_ref().and_then(to_number);
        let currency = field("currency").map(|code| shorten(code.to_text().trim()).to_uppercase());
        let mut products = match field("items") {
            Some(Value::List(items)) => Vec::from_iter(items.iter().filter_map(to_product)),
            _ => Vec::new(),
        };

        let more_products = products.len().saturating_sub(MAX_PRODUCTS) as u32;
        products.truncate(MAX_PRODUCTS);
        let currency = currency.unwrap_or_default();
        Some(v1::TimelineOrder { total, currency, products, more_products })
    }

    fn value(&mut self, source: &'a str, signal: &Signal, at: Time) -> Option<Value> {
        let parse = || allowance::without_limits(|| Expression::parse(source)).ok();
        let expression = self.parsed.entry(source).or_insert_with(parse).as_ref()?;
        let scope = Scope { signal: Some(signal), ..Scope::for_customer(&self.nobody, at) };
        expression.eval(&self.settings, &scope).ok().filter(|value| *value != Value::Null)
    }
}

fn is_true(value: &Value) -> bool {
    parse_boolean(&value.to_text()) == Some(true)
}

fn to_number(value: &Value) -> Option<f64> {
    match coerce_to_number(value)? {
        Value::Int(number) => Some(number as f64),
        Value::Double(number) => Some(number),
        _ => None,
    }
}

fn to_product(item: &Value) -> Option<Product> {
    let Value::Map(fields) = item else { return None };
    let text = |name: &str| {
        let value = fields.get(name).filter(|value| **value != Value::Null)?;
        Some(shorten(value.to_text().trim())).filter(|text| !text.is_empty())
    };

    let name = text("name")?;
    Some(Product {
        name: match text("variant") {
            Some(variant) => format!("{name} ({variant})"),
            None => name,
        },
        quantity: fields.get("quantity").and_then(to_number),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order_of(kind: &str, data: &'static str) -> Option<v1::TimelineOrder> {
        let fields = [
            ("total", "signal.data.sum"),
            ("currency", "signal.data.currency"),
            ("items", "signal.data.lines"),
        ];
        let meaning = v1::SignalMeaning {
            r#type: "shop.order".into(),
            meaning: "order.placed".into(),
            condition: "signal.data.state != \"draft\"".into(),
            fields: fields.map(|(name, source)| (name.to_owned(), source.to_owned())).into(),
            ..Default::default()
        };
        let signal = v1::Signal { r#type: kind.into(), data: data.into(), ..Default::default() };
        let cause =
            v1::timeline_entry::Cause { cause: Some(Cause::Signal(signal)), ..Default::default() };

        let mut entries = [v1::TimelineEntry { cause: Some(cause), ..Default::default() }];
        describe_by_meanings(&[meaning], &mut entries);
        entries[0].order.take()
    }

    #[test]
    fn an_order_has_its_total_and_products() {
        let data = r#"{"state": "new", "sum": "129.50", "currency": "gbp", "lines": [
            {"name": "Wool rug", "variant": "Blue", "quantity": 2}, {"name": "Lamp"}, {"name": null}]}"#;
        let products = vec![
            Product { name: "Wool rug (Blue)".into(), quantity: Some(2.0) },
            Product { name: "Lamp".into(), quantity: None },
        ];
        let expected = v1::TimelineOrder {
            total: Some(129.5),
            currency: "GBP".into(),
            products,
            more_products: 0,
        };
        assert_eq!(order_of("shop.order", data), Some(expected));
    }

    #[test]
    fn only_signals_with_the_meaning_are_orders() {
        assert_eq!(order_of("shop.order", r#"{"state": "draft", "sum": 5}"#), None);
        assert_eq!(order_of("shop.cart", r#"{"state": "new", "sum": 5}"#), None);
        assert_eq!(order_of("shop.order", r#"{"state": "new"}"#), Some(Default::default()));
    }
}
