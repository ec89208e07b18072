//! Finds divisions that may silently drop a fraction.
//!
//! Dividing two whole numbers truncates, and a number from data is whole or not depending on
//! whether the sender wrote `3` or `3.0`. Lint warns wherever both operands may be whole and at
//! least one comes from data.

use super::functions::Function;
use super::tree::{Node, Op, Root};
use crate::data::value::Value;
use std::collections::BTreeSet;

/// The names of the variables that never hold a whole number.
pub(super) type FractionalVariables<'a> = BTreeSet<&'a str>;

/// The dividend and divisor of each division that may truncate, formatted for a warning.
pub(super) fn find_truncating_divisions(
    node: &Node,
    fractional: &FractionalVariables<'_>,
) -> Vec<(String, String)> {
    let mut found = Vec::new();
    // Each node is paired with whether it is the argument of `int(…)`, which says that truncation
    // is intended.
    let mut pending = vec![(node, false)];
    while let Some((node, intended)) = pending.pop() {
        if let Node::Binary(Op::Divide, sides) = node
            && !intended
            && may_be_whole_number(node, fractional)
            && reads_data(node)
        {
            found.push((describe_operand(&sides[0]), describe_operand(&sides[1])));
        }
        let is_int = matches!(node, Node::Call(Function::ToInt, _));
        let operands = operands(node).into_iter().rev();
        pending.extend(operands.map(|operand| (operand, is_int)));
    }
    found
}

pub(super) fn may_be_whole_number(node: &Node, fractional: &FractionalVariables<'_>) -> bool {
    match node {
        Node::Literal(value) => matches!(value, Value::Int(_)),
        Node::Path(path) => match (path.root, path.fields.as_slice()) {
            (Root::Vars, [name]) => !fractional.contains(name.as_str()),
            (root, _) => root != Root::Now && !path.is_purchase_amount(),
        },
        Node::Local | Node::Select(..) | Node::Index(..) | Node::Measure(_) => true,
        Node::RecentPurchases(_) => true,
        Node::Negate(operand) => may_be_whole_number(operand, fractional),
        Node::If(parts) => parts[1..].iter().any(|part| may_be_whole_number(part, fractional)),
        Node::Binary(Op::Add | Op::Subtract | Op::Multiply | Op::Divide | Op::Modulo, sides) => {
            sides.iter().all(|side| may_be_whole_number(side, fractional))
        }
        Node::Call(function, _) => matches!(
            function,
            Function::Size | Function::ToInt | Function::IndexOf | Function::Part(_)
        ),
        Node::Binary(..)
        | Node::Has(_)
        | Node::Not(_)
        | Node::And(_)
        | Node::Or(_)
        | Node::List(_)
        | Node::Map(_)
        | Node::Matches(..)
        | Node::Happened(_)
        | Node::InAudience(_)
        | Node::Subscribed(_)
        | Node::FirstOrder
        | Node::Subscriber
        | Node::Macro(_) => false,
    }
}

fn reads_data(node: &Node) -> bool {
    matches!(node, Node::Path(_) | Node::Local) || operands(node).into_iter().any(reads_data)
}

pub(super) fn operands(node: &Node) -> Vec<&Node> {
    match node {
        Node::Literal(_) | Node::Path(_) | Node::Local | Node::Happened(_) => Vec::new(),
        Node::Measure(_) | Node::InAudience(_) | Node::Subscribed(_) => Vec::new(),
        Node::RecentPurchases(_) | Node::FirstOrder | Node::Subscriber => Vec::new(),
        Node::Select(operand, _)
        | Node::Has(operand)
        | Node::Not(operand)
        | Node::Negate(operand)
        | Node::Matches(operand, _) => vec![operand],
        Node::Index(list, index) => vec![list, index],
        Node::And(nodes) | Node::Or(nodes) | Node::List(nodes) | Node::Call(_, nodes) => {
            nodes.iter().collect()
        }
        Node::If(parts) => parts.iter().collect(),
        Node::Binary(_, sides) => sides.iter().collect(),
        Node::Map(entries) => entries.iter().flat_map(|(k, v)| [k, v]).collect(),
        Node::Macro(call) => {
            let parts = [Some(&call.range), call.filter.as_ref(), Some(&call.body)];
            parts.into_iter().flatten().collect()
        }
    }
}

/// An operand as written if it is a name or a number, and `…` otherwise.
fn describe_operand(node: &Node) -> String {
    match node {
        Node::Literal(value) => value.to_json(),
        Node::Path(path) => path.text.clone(),
        _ => "…".to_owned(),
    }
}
