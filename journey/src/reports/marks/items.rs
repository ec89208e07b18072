//! Reads the fields of the items in a signal's list, such as the products of an order.

use super::{field_of, fields, parse_signal_expression, scope, text_of};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::value::Value;
use crate::language::expr::{EvalSettings, Expression, allowance};
use std::borrow::Cow;

/// The field that stands for an item which is a single value, such as a tag.
pub const SCALAR_ITEM_FIELD: &str = "value";
/// The most fields that one request reads.
const MAX_ITEM_FIELDS: usize = 100;

#[derive(Debug)]
enum ListSource {
    Field(String),
    Expression(Expression),
}

#[derive(Debug)]
struct ItemList {
    text: String,
    source: ListSource,
    /// The fields to read, each with the caller's number for it.
    fields: Vec<(usize, String)>,
}

/// Extracts fields from the lists in signals. Each list is evaluated once for all of its fields.
#[derive(Debug, Default)]
pub struct ItemSources {
    lists: Vec<ItemList>,
}

impl ItemSources {
    /// Reads sources, each of which is a number that the caller chooses, a list and a field of its
    /// items. A list is a field such as `event.items`, or an expression that uses only `signal`.
    ///
    /// # Errors
    /// An expression is not valid, or there are too many fields.
    pub fn read<'a>(
        sources: impl IntoIterator<Item = (usize, &'a str, &'a str)>,
    ) -> Result<ItemSources, String> {
        allowance::with_limits(|| {
            let mut lists: Vec<ItemList> = Vec::new();
            for (count, (number, text, field)) in sources.into_iter().enumerate() {
                if count == MAX_ITEM_FIELDS {
                    return Err(format!("items: there are more than {MAX_ITEM_FIELDS} fields"));
                }
                let field = (number, field.to_owned());
                if let Some(list) = lists.iter_mut().find(|list| list.text == text) {
                    list.fields.push(field);
                    continue;
                }

                let source = match field_of(text) {
                    Some(name) => ListSource::Field(name.to_owned()),
                    None => ListSource::Expression(
                        parse_signal_expression(text).map_err(|why| format!("items: {why}"))?,
                    ),
                };
                lists.push(ItemList { text: text.to_owned(), source, fields: vec![field] });
            }
            Ok(ItemSources { lists })
        })?
    }

    pub fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    /// Calls `visit` with each source's number and its text for every item, which is empty where an
    /// item lacks the field. Skips the sources whose list the signal does not have.
    pub fn for_each_field(&self, signal: &Signal, mut visit: impl FnMut(usize, Vec<String>)) {
        for list in &self.lists {
            let found = list.source.evaluate(signal);
            let Some(Value::List(items)) = found.as_deref() else { continue };
            for (number, field) in &list.fields {
                visit(*number, items.iter().map(|item| field_text(item, field)).collect());
            }
        }
    }
}

impl ListSource {
    fn evaluate<'a>(&self, signal: &'a Signal) -> Option<Cow<'a, Value>> {
        match self {
            ListSource::Field(name) => fields::find(&signal.data, name).map(Cow::Borrowed),
            ListSource::Expression(expression) => {
                let customer = Customer::new(signal.identifiers.first()?.clone());
                let value =
                    expression.eval(&EvalSettings::for_reports(), &scope(signal, &customer));
                value.ok().map(Cow::Owned)
            }
        }
    }
}

fn field_text(item: &Value, field: &str) -> String {
    let value = match item {
        Value::Map(keys) => fields::find(keys, field),
        scalar => (field == SCALAR_ITEM_FIELD).then_some(scalar),
    };
    value.cloned().map(text_of).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::signal::Identifier;

    #[test]
    fn every_item_has_a_text_for_each_field_of_a_list_or_an_expression() {
        let json = r#"{"items": [{"name": "Mug", "size": {"eu": 4}}, {"n": 2}], "tags": ["a", 7], "one": 1}"#;
        let Ok(Value::Map(data)) = Value::from_json(json.as_bytes()) else {
            panic!("the data is an object");
        };
        let signal = Signal {
            identifiers: vec![Identifier::new("id", "ann").expect("an identifier")],
            data,
            ..Signal::new("web", "1", "shop.paid")
        };
        let sources = ItemSources::read([
            (0, "event.items", "name"),
            (1, "event.items", "size.eu"),
            (2, "signal.data.tags", "value"),
            (3, r#"signal.data.tags.map(t, {"label": string(t) + "!"})"#, "label"),
            (4, "event.one", "value"),
            (5, "signal.data.none.map(t, t)", "value"),
        ]);

        let mut found = Vec::new();
        sources.expect("the sources are valid").for_each_field(&signal, |number, texts| {
            found.push(format!("{number}: {}", texts.join("|")));
        });
        assert_eq!(found, ["0: Mug|", "1: 4|", "2: a|7", "3: a!|7!"]);
    }
}
