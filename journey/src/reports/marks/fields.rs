//! Reads single fields of a signal's data. A field's name has dots between its levels, and a key
//! may contain dots too.

use crate::data::value::Value;
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};

/// The data field that a variable reads, such as `item.sku` for `event.item.sku` or
/// `signal.data.item.sku`. Returns `None` for any other expression.
pub fn field_of(source: &str) -> Option<&str> {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_')
    };
    source.strip_prefix("event.").or_else(|| {
        let field = source.trim().strip_prefix("signal.data.")?;
        field.split('.').all(is_name).then_some(field)
    })
}

/// Finds a field in parsed data.
pub(super) fn find<'a>(data: &'a BTreeMap<String, Value>, field: &str) -> Option<&'a Value> {
    data.get(field).or_else(|| {
        field.match_indices('.').rev().find_map(|(at, _)| match data.get(&field[..at])? {
            Value::Map(inner) => find(inner, &field[at + 1..]),
            _ => None,
        })
    })
}

/// Writes each field of a JSON object to its index in `texts`, and skips the rest without
/// allocating.
pub(super) fn read(
    fields: &[(usize, String)],
    json: &[u8],
    texts: &mut [String],
) -> Result<(), serde_json::Error> {
    let root = FieldVisitor { fields, path: None, texts };
    // Validating the text once is cheaper than validating each key and value.
    let json = std::str::from_utf8(json).map_err(serde_json::Error::custom)?;
    root.deserialize(&mut serde_json::Deserializer::from_str(json))
}

/// Reads the value at a path that is, or leads to, a wanted field.
struct FieldVisitor<'a> {
    fields: &'a [(usize, String)],
    path: Option<&'a str>,
    texts: &'a mut [String],
}

impl FieldVisitor<'_> {
    fn write(&mut self, value: &dyn Display) {
        for (index, field) in self.fields {
            if Some(field.as_str()) == self.path {
                self.texts[*index].clear();
                let _ = write!(self.texts[*index], "{value}"); // writing to a String cannot fail
            }
        }
    }
}

impl<'de> DeserializeSeed<'de> for FieldVisitor<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

macro_rules! write_values {
    ($($visit:ident($kind:ty)),*) => {$(
        fn $visit<E>(mut self, value: $kind) -> Result<(), E> {
            self.write(&value);
            Ok(())
        }
    )*};
}

impl<'de> Visitor<'de> for FieldVisitor<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    write_values!(
        visit_bool(bool),
        visit_i64(i64),
        visit_u64(u64),
        visit_f64(f64),
        visit_str(&str)
    );

    fn visit_unit<E>(self) -> Result<(), E> {
        self.visit_nothing();
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<(), A::Error> {
        self.visit_nothing();
        IgnoredAny.visit_seq(list).map(drop)
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        self.write(&"");
        let fields = self.fields;
        let parent = self.path;
        while let Some(path) = map.next_key_seed(KeyVisitor { fields, parent })? {
            if path.is_none() {
                map.next_value::<IgnoredAny>()?;
                continue;
            }
            map.next_value_seed(FieldVisitor { fields, path, texts: self.texts })?;
        }
        Ok(())
    }
}

impl FieldVisitor<'_> {
    /// Clears the field, because the last of two duplicate keys wins even if it has no usable
    /// value.
    fn visit_nothing(mut self) {
        self.write(&"");
    }
}

/// Reads an object key, and returns its full path if it is a wanted field or contains one.
struct KeyVisitor<'a> {
    fields: &'a [(usize, String)],
    parent: Option<&'a str>,
}

impl<'de, 'a> DeserializeSeed<'de> for KeyVisitor<'a> {
    type Value = Option<&'a str>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_str(self)
    }
}

impl<'a> Visitor<'_> for KeyVisitor<'a> {
    type Value = Option<&'a str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E>(self, key: &str) -> Result<Self::Value, E> {
        Ok(self.fields.iter().find_map(|(_, field)| {
            let inner = match self.parent {
                Some(parent) => field.strip_prefix(parent)?.strip_prefix('.')?,
                None => field.as_str(),
            };
            // Test the length first, which rules out most fields without comparing them.
            let (start, rest) = inner.split_at_checked(key.len())?;
            ((rest.is_empty() || rest.starts_with('.')) && start == key)
                .then(|| &field[..field.len() - rest.len()])
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::super::text_of;
    use super::*;

    #[test]
    fn reading_json_directly_gives_the_same_fields_as_parsing_it() {
        let names = ["a", "ab", "item", "item.sku", "item.size.eu", "x.y", "é\"", "list"];
        let fields: Vec<(usize, String)> =
            names.map(String::from).into_iter().enumerate().collect();
        for (json, expected) in [
            (r#"{"a":20.0,"ab":"1,5","b":{"a":3}}"#, "20|1,5||||||"),
            (r#"{"item":{"sku":7,"size":{"eu":4.5e1}},"x.y":true}"#, "|||7|45|true||"),
            (r#"{"item":"plain","x":{"y":-3},"\u00e9\"":"\n"}"#, "||plain|||-3|\n|"),
            (r#"{"a":1,"a":null,"list":[{"a":2}],"item.size":{"eu":1}}"#, "||||1|||"),
        ] {
            let mut texts = vec![String::new(); names.len()];
            read(&fields, json.as_bytes(), &mut texts).expect(json);
            assert_eq!(texts.join("|"), expected, "{json}");
            let Ok(Value::Map(data)) = Value::from_json(json.as_bytes()) else {
                panic!("{json} is an object");
            };
            let parsed =
                names.map(|name| find(&data, name).cloned().map(text_of).unwrap_or_default());
            assert_eq!(parsed.join("|"), expected, "{json}");
        }
    }

    #[test]
    fn only_a_plain_dotted_path_is_treated_as_a_signal_field() {
        assert_eq!(field_of("signal.data.item.sku"), Some("item.sku"));
        assert_eq!(field_of("event.Order total"), Some("Order total"));
        for computed in ["signal.data.a + 1", "signal.data.a.size()", "signal.type"] {
            assert_eq!(field_of(computed), None);
        }
    }
}
