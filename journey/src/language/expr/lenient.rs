//! Type coercion for audiences. Null counts as missing, and strings such as `"5"` and `"true"`
//! count as numbers and booleans, so a customer imported from a CSV file matches like one sent
//! through the API.

use super::EvalFailure;
use super::eval::EvalResult;
use super::tree::{Node, Op};
use crate::customers::address::is_blank;
use crate::data::reading;
use crate::data::value::Value;
use std::borrow::Cow;

/// Whether a node has read null from the data.
pub(super) fn is_missing(node: &Node, value: &Value) -> bool {
    matches!(value, Value::Null)
        && matches!(node, Node::Path(_) | Node::Select(..) | Node::Index(..))
}

/// Whether an operand is the literal `null`, or a list that contains it. In a test such as
/// `customer.plan == null`, a null on the other side must not count as missing.
pub(super) fn has_null_literal(node: &Node) -> bool {
    match node {
        Node::List(items) => items.iter().any(has_null_literal),
        other => matches!(other, Node::Literal(Value::Null)),
    }
}

/// Whether the string `text` represents the number or boolean `other`.
pub(super) fn text_represents(text: &Value, other: &Value) -> bool {
    match (text, other) {
        (Value::String(text), Value::Bool(truth)) => reading::parse_boolean(text) == Some(*truth),
        _ => reading::coerce_to_number(text).is_some_and(|number| number.same(other)),
    }
}

/// Converts a numeric string to a number. A blank string counts as missing, a formatted amount such
/// as `$40` is an error, and other values are returned unchanged.
pub(super) fn coerce_numeric_text<'a>(node: &Node, value: Cow<'a, Value>) -> EvalResult<'a> {
    match reading::coerce_to_number(&value) {
        Some(number) => Ok(Cow::Owned(number)),
        None if is_formatted_amount(&value) => Err(EvalFailure::Error(format!(
            "`{}` is text with separators or a currency; store it as a number such as 1500.00",
            node.source_name()
        ))),
        None => require_non_blank(node, value),
    }
}

/// Treats a blank value, such as an empty CSV cell, as missing.
pub(super) fn require_non_blank<'a>(node: &Node, value: Cow<'a, Value>) -> EvalResult<'a> {
    if is_blank(&value) { Err(EvalFailure::Unknown(vec![node.source_name()])) } else { Ok(value) }
}

/// Whether a value is a formatted amount such as `0,00` or `$40`. Comparing it as a plain string
/// would silently make `amount != 0` true for `0,00`.
fn is_formatted_amount(value: &Value) -> bool {
    let is_part = |c: char| c.is_ascii_digit() || " .,-$€£¥".contains(c);
    matches!(value, Value::String(text) if text.contains([',', '$', '€', '£', '¥']) && text.chars().all(is_part))
}

/// Whether a node reads a field, or combines fields with `+`.
pub(super) fn reads_data_field(node: &Node) -> bool {
    match node {
        Node::Path(_) | Node::Select(..) | Node::Index(..) | Node::Local => true,
        Node::Binary(Op::Add, sides) => sides.iter().all(reads_data_field),
        _ => false,
    }
}

fn is_number(value: &Value) -> bool {
    matches!(value, Value::Int(_) | Value::Double(_))
}

/// Whether an operation uses its operands as numbers if it can.
pub(super) fn prefers_numbers(op: Op, nodes: &[Node; 2], values: [&Value; 2]) -> bool {
    let has_number = values.into_iter().any(is_number);
    match op {
        _ if nodes.iter().any(has_null_literal) => false,
        Op::In => matches!(values[1], Value::List(items) if items.iter().any(is_number)),
        // Two numeric strings may be IDs such as "007" and "7", so convert them only if one operand
        // is already a number.
        Op::Equal | Op::NotEqual | Op::Add => has_number,
        Op::Multiply | Op::Divide | Op::Modulo => true,
        _ => has_number || nodes.iter().all(reads_data_field),
    }
}

/// Converts the operands of an operation that [prefers numbers](prefers_numbers). `*`, `/` and `%`
/// always convert them, `in` never does, and other operators do so only if at least one operand is
/// a number or a numeric string.
pub(super) fn coerce_operands<'a>(
    op: Op,
    nodes: &[Node; 2],
    values: [Cow<'a, Value>; 2],
) -> Result<[Cow<'a, Value>; 2], EvalFailure> {
    let is_numeric = match op {
        Op::In => false,
        Op::Multiply | Op::Divide | Op::Modulo => true,
        _ => values.iter().any(|value| reading::coerce_to_number(value).is_some()),
    };
    if !is_numeric {
        return Ok(values);
    }
    let [left, right] = values;
    Ok([coerce_numeric_text(&nodes[0], left)?, coerce_numeric_text(&nodes[1], right)?])
}
