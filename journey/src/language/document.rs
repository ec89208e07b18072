//! Parses YAML or JSON into a tree in which every node has a source location. `definition`
//! interprets the keys.
//!
//! The whole tree is built before it is read, so every problem is reported and a misspelt key does
//! not hide the problems below it.

mod json;

pub use json::to_json;

use super::yaml::{self, Numeral};
use crate::data::value::Value;
use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_saphyr::{Location, Spanned};
use std::fmt;

/// The most bytes that a journey's text may have.
pub const MAX_DOCUMENT_BYTES: usize = 1024 * 1024;
/// The maximum nesting depth of a document.
pub const MAX_DEPTH: usize = 64;
/// The most values and keys that a document may have.
pub const MAX_VALUES: usize = 100_000;

/// A value with its source location.
#[derive(Clone, Debug)]
pub struct Node {
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1, in characters.
    pub column: u32,
    /// The column where a string's content starts, if it appears verbatim in the document.
    pub inner: Option<u32>,
    /// The source text of an unquoted scalar, such as `no` or `1.10`.
    pub plain: Option<String>,
    pub kind: NodeKind,
}

#[derive(Clone, Debug)]
pub enum NodeKind {
    /// Nothing, `~` or `null`.
    Null,
    /// `true` or `false`; `yes`, `no`, `on` and `off` are strings.
    Bool(bool),
    Int(i64),
    /// A floating-point number.
    Double(f64),
    /// An integer that does not fit in an `i64`.
    TooLarge,
    Text(String),
    List(Vec<Node>),
    /// A map in the order of the document, repeated keys included.
    Map(Vec<(Key, Node)>),
}

/// A map key with its source location.
#[derive(Clone, Debug)]
pub struct Key {
    pub name: String,
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1, in characters.
    pub column: u32,
}

/// A syntax error with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1.
    pub column: u32,
    pub message: String,
}

impl Node {
    /// The type's name for error messages.
    pub fn describe(&self) -> &'static str {
        match self.kind {
            NodeKind::Null => "nothing",
            NodeKind::Bool(_) => "true or false",
            NodeKind::Int(_) => "a whole number",
            NodeKind::Double(_) | NodeKind::TooLarge => "a number",
            NodeKind::Text(_) => "a text",
            NodeKind::List(_) => "a list",
            NodeKind::Map(_) => "a map",
        }
    }

    pub(crate) fn value(self) -> Result<Value, String> {
        Ok(match self.kind {
            NodeKind::Null => Value::Null,
            NodeKind::Bool(b) => Value::Bool(b),
            NodeKind::Int(i) => Value::Int(i),
            NodeKind::Double(d) => Value::Double(d),
            NodeKind::TooLarge => {
                return Err(format!(
                    "the whole number {} does not fit in 64 bits; put it in quotes",
                    crate::problem::shorten(self.plain.as_deref().unwrap_or_default())
                ));
            }
            NodeKind::Text(text) => Value::String(text),
            NodeKind::List(list) => {
                Value::List(list.into_iter().map(Node::value).collect::<Result<_, _>>()?)
            }
            NodeKind::Map(map) => {
                Value::Map(
                    map.into_iter()
                        .map(|(key, node)| Ok((key.name, node.value()?)))
                        .collect::<Result<_, String>>()?,
                )
            }
        })
    }
}

/// Parses a YAML or JSON document.
///
/// # Errors
/// If the text is not YAML, exceeds a limit of this module, or uses aliases, anchors or several
/// documents.
pub fn read(text: &str) -> Result<Node, SyntaxError> {
    if text.len() > MAX_DOCUMENT_BYTES {
        return Err(SyntaxError {
            line: 1,
            column: 1,
            message: format!(
                "the text has {} bytes; the limit for a journey is {MAX_DOCUMENT_BYTES}",
                text.len()
            ),
        });
    }
    let text = &*yaml::with_standard_tags(text);
    let tree: Spanned<RawNode> =
        serde_saphyr::from_str_with_options(text, yaml_parser_options())
            .map_err(|e| find_no_break_space(text).unwrap_or_else(|| to_syntax_error(&e)))?;
    Ok(to_node(tree, text))
}

/// Finds a no-break space in a line's indentation or after a colon or dash, as text copied from a
/// web page may have.
pub fn find_no_break_space(text: &str) -> Option<SyntaxError> {
    let is_misplaced = |line: &str| {
        line.trim_start_matches([' ', '-']).starts_with('\u{a0}') || line.contains(":\u{a0}")
    };
    let (line, found) = (1..).zip(text.lines()).find(|(_, line)| is_misplaced(line))?;
    let (column, _) = (1..).zip(found.chars()).find(|(_, c)| *c == '\u{a0}')?;
    let message = "this is a no-break space (U+00A0), but YAML needs an ordinary space; replace it"
        .to_owned();
    Some(SyntaxError { line, column, message })
}

fn yaml_parser_options() -> serde_saphyr::Options {
    let mut budget = serde_saphyr::Budget::default();
    budget.max_aliases = 0;
    budget.max_anchors = 0;
    budget.max_depth = MAX_DEPTH;
    budget.max_documents = 1;
    budget.max_nodes = MAX_VALUES;
    budget.max_events = 2 * MAX_VALUES;
    budget.max_total_scalar_bytes = MAX_DOCUMENT_BYTES;
    budget.max_reader_input_bytes = Some(MAX_DOCUMENT_BYTES);
    budget.flow_nesting_limit = MAX_DEPTH;
    let mut options = yaml::literal_options();
    options.budget = Some(budget);
    // We check for duplicate keys ourselves, in order to report all of them.
    options.duplicate_keys = serde_saphyr::options::DuplicateKeyPolicy::PassThrough;
    options.merge_keys = serde_saphyr::options::MergeKeyPolicy::AsOrdinary;
    options.tag_policy = serde_saphyr::options::TagPolicy::RejectUnsupported;
    options.with_snippet = false;
    options
}

fn to_syntax_error(error: &serde_saphyr::Error) -> SyntaxError {
    use serde_saphyr::budget::BudgetBreach;
    const ALIASES_UNSUPPORTED: &str =
        "anchors (`&name`) and aliases (`*name`) are not supported; write the value out";
    let message = match error.without_snippet() {
        serde_saphyr::Error::Budget { breach, .. } => match breach {
            BudgetBreach::Aliases { .. } | BudgetBreach::Anchors { .. } => {
                ALIASES_UNSUPPORTED.to_owned()
            }
            BudgetBreach::Depth { .. } => format!("the text nests deeper than {MAX_DEPTH} levels"),
            BudgetBreach::Documents { .. } => {
                "the text has several YAML documents; expected one".to_owned()
            }
            BudgetBreach::Nodes { .. } | BudgetBreach::Events { .. } => {
                format!("the text has more than {MAX_VALUES} values")
            }
            _ => "the text is too large".to_owned(),
        },
        serde_saphyr::Error::MultipleDocuments { .. } => {
            "the text has several YAML documents; expected one".to_owned()
        }
        serde_saphyr::Error::Eof { .. } => "the text is empty".to_owned(),
        other => {
            let report = other.to_string();
            let first_line = report.lines().next().unwrap_or_default();
            let text = first_line.split(" at line ").next().unwrap_or(first_line);
            if text.contains("unknown anchor") {
                ALIASES_UNSUPPORTED.to_owned()
            } else if text.contains("recursion limit") {
                format!("the text nests deeper than {MAX_DEPTH} levels")
            } else {
                format!("the text cannot be read as YAML: {}", crate::problem::shorten(text))
            }
        }
    };

    let (line, column) = error.location().map_or((1, 1), |l| line_and_column(&l));
    SyntaxError { line, column, message: with_quoting_advice(message) }
}

/// Adds advice about quoting, because an expression's commas and brackets end an unquoted string in
/// a flow map.
pub fn with_quoting_advice(message: String) -> String {
    if message.contains("unsupported tag") {
        return format!("{message}; an expression that starts with `!` needs quotes");
    }
    let inside = ["flow mapping", "flow sequence"];
    if inside.iter().any(|what| message.contains(what)) {
        format!(
            "{message}; inside `{{ }}` and `[ ]`, text that contains a comma or a bracket needs quotes"
        )
    } else {
        message
    }
}

fn line_and_column(location: &Location) -> (u32, u32) {
    let bounded = |n: u64| u32::try_from(n).unwrap_or(u32::MAX).max(1);
    if *location == Location::UNKNOWN {
        (1, 1)
    } else {
        (bounded(location.line()), bounded(location.column()))
    }
}

fn to_node(raw: Spanned<RawNode>, text: &str) -> Node {
    let (line, column) = line_and_column(&raw.referenced);
    let span = raw.referenced.span();
    let start = span.byte_offset().and_then(|o| usize::try_from(o).ok());
    let length = span.byte_len().and_then(|l| usize::try_from(l).ok());
    let slice =
        start.zip(length).and_then(|(start, length)| text.get(start..start.saturating_add(length)));
    let word = || slice.map(|s| s.trim_end().trim_matches('"').to_owned());

    let mut node = Node { line, column, inner: None, plain: None, kind: NodeKind::Null };
    let is_number = matches!(raw.value, RawNode::Int(_) | RawNode::TooLarge | RawNode::Double(_));
    let is_text = |word: &&str| matches!(Numeral::of(word), Some(Numeral::Padded | Numeral::Code));
    if is_number && let Some(code) = slice.map(str::trim_end).filter(is_text) {
        return Node { inner: Some(column), kind: NodeKind::Text(code.to_owned()), ..node };
    }

    node.kind = match raw.value {
        RawNode::Null => NodeKind::Null,
        RawNode::Bool(b) => {
            node.plain = word();
            NodeKind::Bool(b)
        }
        RawNode::Int(i) => {
            node.plain = word();
            NodeKind::Int(i)
        }
        RawNode::TooLarge => {
            node.plain = word();
            NodeKind::TooLarge
        }
        RawNode::Double(d) => {
            node.plain = word();
            let whole = slice.map(str::trim_end).is_some_and(|w| {
                w.trim_start_matches(['-', '+']).chars().all(|c| c.is_ascii_digit())
            });
            if whole { NodeKind::TooLarge } else { NodeKind::Double(d) }
        }
        RawNode::Text(value) => {
            let verbatim_after = |skip: usize| {
                start.and_then(|s| text.get(s + skip..)).is_some_and(|t| t.starts_with(&value))
            };
            node.inner = if verbatim_after(0) {
                Some(column)
            } else if verbatim_after(1) {
                Some(column + 1)
            } else {
                None
            };
            NodeKind::Text(value)
        }
        RawNode::List(list) => NodeKind::List(list.into_iter().map(|n| to_node(n, text)).collect()),
        RawNode::Map(map) => NodeKind::Map(
            map.into_iter()
                .map(|(key, value)| {
                    let (line, column) = line_and_column(&key.referenced);
                    (Key { name: key.value, line, column }, to_node(value, text))
                })
                .collect(),
        ),
    };
    node
}

/// A free-form value with its location, inside a document that is deserialised with Serde.
#[derive(Deserialize)]
#[serde(transparent)]
pub(crate) struct LocatedValue(Spanned<RawNode>);

impl LocatedValue {
    /// Converts the value, given the source text of its document.
    ///
    /// # Errors
    /// An integer does not fit in 64 bits.
    pub(crate) fn value(&self, text: &str) -> Result<Value, String> {
        to_node(self.0.clone(), text).value()
    }

    /// The value's line and column.
    pub(crate) fn position(&self) -> (u64, u64) {
        (self.0.referenced.line(), self.0.referenced.column())
    }
}

/// The YAML parser's tree, before it is converted to [`Node`]s.
#[derive(Clone)]
enum RawNode {
    Null,
    Bool(bool),
    Int(i64),
    /// An integer that does not fit in an `i64`.
    TooLarge,
    Double(f64),
    Text(String),
    List(Vec<Spanned<RawNode>>),
    Map(Vec<(Spanned<String>, Spanned<RawNode>)>),
}

impl<'de> Deserialize<'de> for RawNode {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<RawNode, D::Error> {
        from.deserialize_any(RawVisitor)
    }
}

struct RawVisitor;

impl<'de> Visitor<'de> for RawVisitor {
    type Value = RawNode;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<RawNode, E> {
        Ok(RawNode::Null)
    }

    fn visit_none<E>(self) -> Result<RawNode, E> {
        Ok(RawNode::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<RawNode, D::Error> {
        RawNode::deserialize(from)
    }

    fn visit_bool<E>(self, v: bool) -> Result<RawNode, E> {
        Ok(RawNode::Bool(v))
    }

    fn visit_i64<E>(self, v: i64) -> Result<RawNode, E> {
        Ok(RawNode::Int(v))
    }

    fn visit_u64<E>(self, v: u64) -> Result<RawNode, E> {
        Ok(i64::try_from(v).map_or(RawNode::TooLarge, RawNode::Int))
    }

    fn visit_i128<E>(self, v: i128) -> Result<RawNode, E> {
        Ok(i64::try_from(v).map_or(RawNode::TooLarge, RawNode::Int))
    }

    fn visit_u128<E>(self, v: u128) -> Result<RawNode, E> {
        Ok(i64::try_from(v).map_or(RawNode::TooLarge, RawNode::Int))
    }

    fn visit_f64<E: Error>(self, v: f64) -> Result<RawNode, E> {
        if v.is_finite() {
            Ok(RawNode::Double(v))
        } else {
            Err(E::custom("a number must be finite"))
        }
    }

    fn visit_str<E>(self, v: &str) -> Result<RawNode, E> {
        Ok(RawNode::Text(v.to_owned()))
    }

    fn visit_string<E>(self, v: String) -> Result<RawNode, E> {
        Ok(RawNode::Text(v))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<RawNode, A::Error> {
        let mut list = Vec::new();
        while let Some(value) = seq.next_element()? {
            list.push(value);
        }
        Ok(RawNode::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<RawNode, A::Error> {
        let mut map = Vec::new();
        while let Some(key) = access.next_key()? {
            map.push((key, access.next_value()?));
        }
        Ok(RawNode::Map(map))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_node(node: &Node) -> String {
        let value = match &node.kind {
            NodeKind::Null => "null".to_owned(),
            NodeKind::Bool(b) => b.to_string(),
            NodeKind::Int(i) => i.to_string(),
            NodeKind::Double(d) => format!("{d:?}"),
            NodeKind::TooLarge => "too large".to_owned(),
            NodeKind::Text(t) => format!("{t:?}"),
            NodeKind::List(l) => {
                format!("[{}]", l.iter().map(format_node).collect::<Vec<_>>().join(" "))
            }
            NodeKind::Map(m) => {
                let entries: Vec<String> = m
                    .iter()
                    .map(|(k, v)| format!("{}@{}:{} {}", k.name, k.line, k.column, format_node(v)))
                    .collect();
                format!("{{{}}}", entries.join(" "))
            }
        };
        format!("{value}@{}:{}", node.line, node.column)
    }

    #[test]
    fn every_node_has_its_source_location() {
        let cases = [
            ("a: no", "{a@1:1 \"no\"@1:4}@1:1"),
            (
                "a: [1, 2.5, true, ~, 'x']",
                "{a@1:1 [1@1:5 2.5@1:8 true@1:13 null@1:19 \"x\"@1:22]@1:4}@1:1",
            ),
            ("é: x\nb:\n  - c: 1", "{é@1:1 \"x\"@1:4 b@2:1 [{c@3:5 1@3:8}@3:5]@3:3}@1:1"),
            ("{\"a\": {\"b\": \"c\"}}", "{a@1:2 {b@1:8 \"c\"@1:13}@1:7}@1:1"),
            ("a: 99999999999999999999", "{a@1:1 too large@1:4}@1:1"),
            ("a: 1\na: 2", "{a@1:1 1@1:4 a@2:1 2@2:4}@1:1"),
            ("a: 007", "{a@1:1 \"007\"@1:4}@1:1"),
            ("a: 0B10", "{a@1:1 \"0B10\"@1:4}@1:1"),
            ("a: 0xa3f5c2d19b7e4f60a1", "{a@1:1 \"0xa3f5c2d19b7e4f60a1\"@1:4}@1:1"),
            ("a: !str 5\nb: 6", "{a@1:1 \"5\"@1:10 b@2:1 6@2:4}@1:1"),
            ("a: !!int 1_0", "{a@1:1 10@1:10}@1:1"),
            ("a: !!float \"3\"", "{a@1:1 3.0@1:12}@1:1"),
            ("a: !!null x", "{a@1:1 null@1:11}@1:1"),
            ("<<: {a: 1}", "{<<@1:1 {a@1:6 1@1:9}@1:5}@1:1"),
        ];
        for (text, expected) in cases {
            assert_eq!(
                read(text).map(|n| format_node(&n)).map_err(|e| e.message),
                Ok(expected.to_owned()),
                "{text}"
            );
        }
    }

    #[test]
    fn syntax_errors_are_reported_with_their_location() {
        let deep = "[".repeat(100);
        let large = "a".repeat(MAX_DOCUMENT_BYTES + 1);
        let cases = [
            ("a: *x", "anchors"),
            ("a: &x 1", "anchors"),
            ("a: 1\n---\nb: 2", "several YAML documents"),
            ("a: [1", "cannot be read"),
            ("a: b: c", "cannot be read"),
            ("a:\n\tb: 1", "cannot be read"),
            ("a: \"open", "cannot be read"),
            ("a: !foo 1", "cannot be read"),
            ("? [a]\n: 1", "cannot be read"),
            ("a: .nan", "cannot be read"),
            (&deep, "deeper than 64"),
            (&large, "1048577 bytes"),
        ];
        for (text, expected) in cases {
            let error = read(text).map(|n| format_node(&n)).expect_err(expected);
            assert!(
                error.message.contains(expected),
                "{}: {error:?}",
                crate::problem::shorten(text)
            );
            assert!(error.line >= 1 && error.column >= 1, "{error:?}");
        }
    }
}
