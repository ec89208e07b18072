//! Converts a document to JSON, for programs that cannot read YAML.

use super::{Node, NodeKind, read};
use serde_json::{Value, to_string};

/// The largest integer that all JSON parsers represent exactly (RFC 8259, section 6).
const MAX_EXACT_INTEGER: u64 = (1 << 53) - 1;

/// Converts a document, keeping its key order; `None` if it is invalid. Numbers that JSON would
/// respell, such as `1.10`, or that many parsers would round become strings, so that nothing is
/// lost.
pub fn to_json(text: &str) -> Option<String> {
    let mut json = String::new();
    write(&read(text).ok()?, &mut json)?;
    Some(json)
}

fn write(node: &Node, into: &mut String) -> Option<()> {
    match &node.kind {
        NodeKind::Null => into.push_str("null"),
        NodeKind::Bool(value) => write_scalar(node, Value::from(*value), into)?,
        NodeKind::Int(value) if value.unsigned_abs() > MAX_EXACT_INTEGER => {
            into.push_str(&to_string(&value.to_string()).ok()?)
        }
        NodeKind::Int(value) => write_scalar(node, Value::from(*value), into)?,
        NodeKind::Double(value) => write_scalar(node, Value::from(*value), into)?,
        NodeKind::TooLarge => write_scalar(node, Value::Null, into)?,
        NodeKind::Text(text) => into.push_str(&to_string(text).ok()?),
        NodeKind::List(list) => {
            into.push('[');
            for (n, item) in list.iter().enumerate() {
                into.push_str(if n > 0 { "," } else { "" });
                write(item, into)?;
            }
            into.push(']');
        }
        NodeKind::Map(map) => {
            into.push('{');
            for (n, (key, value)) in map.iter().enumerate() {
                into.push_str(if n > 0 { "," } else { "" });
                into.push_str(&to_string(&key.name).ok()?);
                into.push(':');
                write(value, into)?;
            }
            into.push('}');
        }
    }
    Some(())
}

fn write_scalar(node: &Node, value: Value, into: &mut String) -> Option<()> {
    let json = value.to_string();
    let written = node.plain.as_deref().unwrap_or(&json);
    if written == json {
        into.push_str(&json);
    } else {
        into.push_str(&to_string(written).ok()?);
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::to_json;

    #[test]
    fn converting_to_json_preserves_key_order_and_spelling() {
        let yaml = "title: 1.10\nstages:\n  - stage: b\n    after: 3\n    a: [1.5, true, ~, no, 007, 99999999999999999999]\n";
        let json = r#"{"title":"1.10","stages":[{"stage":"b","after":3,"a":[1.5,true,null,"no","007","99999999999999999999"]}]}"#;
        assert_eq!(to_json(yaml).as_deref(), Some(json));
        assert_eq!(
            to_json("text: |\n  one \"two\"\n  three\n").as_deref(),
            Some("{\"text\":\"one \\\"two\\\"\\nthree\\n\"}")
        );
        assert_eq!(to_json(json).as_deref(), Some(json));
        assert_eq!(
            to_json("a: [9007199254740991, 9007199254740992]").as_deref(),
            Some(r#"{"a":[9007199254740991,"9007199254740992"]}"#)
        );
        assert_eq!(to_json("a: [1"), None);
    }
}
