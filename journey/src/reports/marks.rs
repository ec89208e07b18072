//! Evaluates conditions and values on single signals outside any journey, for reports.

mod fields;
mod items;

pub use fields::field_of;
pub use items::{ItemSources, SCALAR_ITEM_FIELD};

use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::language::expr::{EvalSettings, Expression, Scope, allowance};
use std::collections::BTreeMap;

/// The fields at the top of a signal's data that usually name its currency.
pub const USUAL_CURRENCY_FIELDS: [&str; 3] = ["currency", "Currency", "currency_code"];
/// The most conditions in one request. Each is parsed on its own thread.
const MAX_CONDITIONS: usize = 100;

/// The `where` conditions of a report's stages, keyed by numbers that the caller chooses.
#[derive(Debug, Default)]
pub struct Conditions {
    conditions: BTreeMap<u32, Expression>,
}

impl Conditions {
    /// Parses conditions, each given with its number and stage name. They may read only `signal`.
    ///
    /// # Errors
    /// Names the stage of the first invalid condition, and says why.
    pub fn read<'a>(
        texts: impl IntoIterator<Item = (u32, &'a str, &'a str)>,
    ) -> Result<Conditions, String> {
        allowance::with_limits(|| {
            let mut found = Conditions::default();
            for (number, stage, text) in texts {
                let wrong = |why: &str| format!("stage {stage}: where: {why}");
                if found.conditions.len() == MAX_CONDITIONS {
                    return Err(wrong("there are more than 100 conditions"));
                }
                let read = parse_signal_expression(text).map_err(|why| wrong(&why))?;
                found.conditions.insert(number, read);
            }
            Ok(found)
        })?
    }

    pub fn is_empty(&self) -> bool {
        self.conditions.is_empty()
    }

    /// Whether a signal meets the condition with this number. A missing value makes it false.
    pub fn is_met(&self, number: u32, signal: &Signal) -> bool {
        let Some(customer) = signal.identifiers.first() else {
            return false;
        };
        let customer = Customer::new(customer.clone());
        let scope = scope(signal, &customer);
        let condition = self.conditions.get(&number);
        condition.is_some_and(|condition| {
            condition.holds(&EvalSettings::for_reports(), &scope) == Ok(true)
        })
    }
}

/// Extracts a report's variables from signals. Each source is a field, such as `event.amount`, or
/// an expression.
#[derive(Debug, Default)]
pub struct VariableSources {
    /// The plain fields, each with its index among all sources.
    fields: Vec<(usize, String)>,
    expressions: Vec<(usize, Expression)>,
}

impl VariableSources {
    /// Reads sources, each with the name of its variable. Expressions may only use `signal`.
    ///
    /// # Errors
    /// Names the first variable that is invalid, and says why.
    pub fn read<'a>(
        texts: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<VariableSources, String> {
        allowance::with_limits(|| {
            let mut found = VariableSources::default();
            for (index, (name, text)) in texts.into_iter().enumerate() {
                let wrong = |why: &str| format!("variables: {name}: {why}");
                if index == MAX_CONDITIONS {
                    return Err(wrong("there are more than 100 variables"));
                }
                match field_of(text) {
                    Some(field) => found.fields.push((index, field.to_owned())),
                    None => {
                        let expression =
                            parse_signal_expression(text).map_err(|why| wrong(&why))?;
                        found.expressions.push((index, expression));
                    }
                }
            }
            Ok(found)
        })?
    }

    /// Returns the values as text, which is empty where the signal has none.
    pub fn values_of(&self, signal: &Signal) -> Vec<String> {
        let mut texts = vec![String::new(); self.fields.len() + self.expressions.len()];
        for (index, field) in &self.fields {
            if let Some(value) = fields::find(&signal.data, field) {
                texts[*index] = text_of(value.clone());
            }
        }
        self.evaluate(signal, &mut texts);
        texts
    }

    /// Writes the values of the fields in a signal's JSON data to `texts`, which has an entry per
    /// source.
    ///
    /// # Errors
    /// The data is not valid JSON.
    pub fn read_fields(&self, json: &[u8], texts: &mut [String]) -> Result<(), String> {
        if self.fields.is_empty() || json.is_empty() {
            return Ok(());
        }
        fields::read(&self.fields, json, texts).map_err(|error| error.to_string())
    }

    pub fn has_expressions(&self) -> bool {
        !self.expressions.is_empty()
    }

    /// Writes the values of the expressions to `texts`, which has an entry per source.
    pub fn evaluate(&self, signal: &Signal, texts: &mut [String]) {
        let Some(key) = signal.identifiers.first().filter(|_| self.has_expressions()) else {
            return;
        };
        let customer = Customer::new(key.clone());
        let scope = scope(signal, &customer);
        for (index, expression) in &self.expressions {
            let value = expression.eval(&EvalSettings::for_reports(), &scope);
            texts[*index] = value.map(text_of).unwrap_or_default();
        }
    }
}

/// A value as reports see it. Only text, numbers and booleans count; anything else is empty.
pub fn text_of(value: Value) -> String {
    match value {
        Value::String(text) => text,
        Value::Bool(value) => value.to_string(),
        Value::Int(value) => value.to_string(),
        Value::Double(value) => value.to_string(),
        _ => String::new(),
    }
}

/// Whether a stored signal is all that an expression needs.
pub(crate) fn reads_only_signal(expression: &Expression) -> bool {
    let mut roots = expression.builtins().iter().map(|path| path.0.first());
    expression.mentioned_facts().is_empty()
        && !expression.reads_builtin("customer")
        && roots.all(|root| root.is_some_and(|root| root == "signal"))
}

fn parse_signal_expression(text: &str) -> Result<Expression, String> {
    let read = Expression::parse(text).map_err(|refused| refused.message)?;
    if !reads_only_signal(&read) {
        return Err("only `signal` is available there, as in signal.data.amount > 0".to_owned());
    }
    Ok(read)
}

fn scope<'a>(signal: &'a Signal, customer: &'a Customer) -> Scope<'a> {
    Scope { signal: Some(signal), customer, execution: None, now: signal.time.unwrap_or(Time(0)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::signal::Identifier;

    #[test]
    fn report_conditions_are_evaluated_against_signal_data() {
        let texts =
            [(2, "large", "signal.data.amount > 10"), (5, "online", "signal.source == 'web'")];
        let conditions = Conditions::read(texts).expect("they are right");
        let signal = |json: &str| Signal {
            identifiers: vec![Identifier::new("email", "ann@example.org").expect("an address")],
            data: match Value::from_json(json.as_bytes()) {
                Ok(Value::Map(data)) => data,
                other => panic!("{other:?}"),
            },
            ..Signal::new("web", "1", "shop.paid")
        };
        let fulfilled =
            |json: &str| [2, 5, 7].map(|number| conditions.is_met(number, &signal(json)));
        assert_eq!(fulfilled(r#"{"amount": 11}"#), [true, true, false]);
        assert_eq!(fulfilled(r#"{"amount": 10}"#), [false, true, false]);
        assert_eq!(fulfilled("{}"), [false, true, false]);
    }

    #[test]
    fn report_conditions_may_read_only_the_signal() {
        for (text, says) in [
            ("signal.data.amount >", "is not a valid expression"),
            ("customer.country == 'NL'", "only `signal` is available"),
            ("Shop.Order.total > 1", "only `signal` is available"),
            ("vars.amount > 1", "only `signal` is available"),
        ] {
            let why = Conditions::read([(3, "paid", text)]).expect_err(text);
            assert!(why.starts_with("stage paid: where: "), "{why}");
            assert!(why.contains(says), "{text}: {why}");
        }
    }
}
