//! Reduces the account's values in a member's signal to those that the email reads. The rest are
//! none of the member's business, and must not reach their record.

use super::values::SenderValues;
use super::{ACCOUNT_FACT, SCOPED_KEY, SENDER_KEY, VALUES_KEY};
use crate::data::value::Value;
use crate::language::compiled::{Action, FactPath};
use crate::language::lint::templates;
use crate::language::outline::MOVE_KEY;
use crate::language::template::Template;
use std::collections::{BTreeMap, BTreeSet};

/// The names that Liquid can read from any map, and that depend on all of its fields.
const WHOLE_MAP_PROPERTIES: [&str; 3] = ["size", "first", "last"];

/// The paths that an email's texts read.
#[derive(Debug, Default)]
pub struct EmailReads(BTreeSet<Vec<String>>);

impl EmailReads {
    /// The paths in an action's own keys.
    pub fn of_action(action: &Action) -> EmailReads {
        let mut reads = EmailReads::default();
        for text in templates(action) {
            reads.add(text);
        }
        reads
    }

    /// Adds the paths in a part of a template or layout.
    pub fn add(&mut self, text: &Template) {
        for expression in text.expressions() {
            let paths = expression.mentioned_facts().iter().chain(expression.builtins());
            self.0.extend(paths.map(|path| path.0.clone()));
            self.0.extend(expression.bare_names().iter().map(|name| vec![name.clone()]));
        }
    }

    /// Removes the other values from the data of a member's signal.
    pub fn remove_unread_values(&self, data: &mut BTreeMap<String, Value>) {
        let Some(stored) = data.remove(VALUES_KEY) else { return };
        let mut values = SenderValues::from_value(stored);

        self.retain_fields(&path_of(&["vars"]), &mut values.vars);
        values.facts.retain(|name, value| {
            let path = match name.as_str() {
                ACCOUNT_FACT => path_of(&[ACCOUNT_FACT]),
                MOVE_KEY => path_of(&["execution"]),
                _ => name.parse().map_or_else(|_| path_of(&[name]), |path: FactPath| path.0),
            };
            self.retain_value(&path, value)
        });
        if let Some(signal) = &mut values.signal {
            self.retain_fields(&path_of(&["signal", "data"]), &mut signal.data);
        }

        data.insert(VALUES_KEY.to_owned(), values.into_value());
        if let Some(Value::Map(sender)) = data.get_mut(SENDER_KEY) {
            sender.insert(SCOPED_KEY.to_owned(), Value::Bool(true));
        }
    }

    /// Reduces the value at `path` to the parts that are read, and returns whether any path leads to it.
    fn retain_value(&self, path: &[String], value: &mut Value) -> bool {
        if let Value::Map(fields) = value {
            self.retain_fields(path, fields);
        }
        self.0.iter().any(|read| read.starts_with(path) || path.starts_with(read))
    }

    fn retain_fields(&self, path: &[String], fields: &mut BTreeMap<String, Value>) {
        let reads_all = self.0.iter().any(|read| match read.strip_prefix(path) {
            Some([name, ..]) => {
                WHOLE_MAP_PROPERTIES.contains(&name.as_str()) && !fields.contains_key(name)
            }
            _ => path.starts_with(read),
        });
        if !reads_all {
            fields.retain(|name, value| {
                self.retain_value(&[path, std::slice::from_ref(name)].concat(), value)
            });
        }
    }
}

fn path_of(segments: &[&str]) -> Vec<String> {
    segments.iter().map(|segment| (*segment).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::template::Syntax;

    const VALUES: &str = r#"{"values": {
        "vars": {"plan": "pro", "discount": 30},
        "facts": {
            "account": {"name": "Acme", "iban": "XX00", "billing": {"city": "Oslo", "vat": "NO1"}, "seats": [1, 2]},
            "$move": {"stage": "ending", "owner": "sam@example.org"},
            "Crm.Deal.amount": 900,
            "Crm.Deal.margin": 55
        },
        "signal": {"source": "crm", "id": "a", "type": "t", "data": {"days": 3, "note": "stingy"}}
    }}"#;
    const ALL: [&str; 11] =
        ["pro", "30", "Acme", "XX00", "Oslo", "NO1", "[1,2]", "sam@", "900", "55", "stingy"];

    #[test]
    fn a_member_gets_only_the_values_that_the_email_reads() {
        for (text, expected) in [
            ("Hello {{ customer.name }}", ""),
            ("{{ account.name }} is on {{ vars.plan }} for {{ signal.data.days }}", "pro Acme"),
            ("{{ account.billing.city }} {{ Crm.Deal.amount }}", "Oslo 900"),
            ("{% for seat in account.seats %}{{ seat }}{% endfor %}", "[1,2]"),
            ("{% if account.billing.size > 1 %}{{ execution.owner }}{% endif %}", "Oslo NO1 sam@"),
            ("{% assign team = account %}{{ team.name }}", "Acme XX00 Oslo NO1 [1,2]"),
            ("{{ signal.data.note }}", "stingy"),
        ] {
            let Ok(Value::Map(mut data)) = Value::from_json(VALUES.as_bytes()) else { panic!() };
            let mut reads = EmailReads::default();
            reads.add(&Template::read(text, Syntax::Liquid, &[]).expect(text));
            reads.remove_unread_values(&mut data);

            let json = Value::Map(data).to_json();
            let kept = Vec::from_iter(ALL.into_iter().filter(|value| json.contains(value)));
            assert_eq!(kept.join(" "), expected, "{text}: {json}");
        }
    }
}
