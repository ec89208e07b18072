//! Finds the constants that an expression compares a name with.

use super::Expression;
use super::division::operands;
use super::functions::Function;
use super::tree::{Node, Op, Root};
use crate::data::value::Value;
use crate::language::compiled::FactPath;

impl Expression {
    /// The constants that `path` is compared with, using `==`, `!=` or `in`.
    pub(crate) fn constants_compared_with(&self, path: &str) -> Vec<Value> {
        let mut found = Vec::new();
        collect_compared_constants(&self.node, path, &mut found);
        found
    }

    /// The names that are compared directly with a number.
    pub(crate) fn paths_compared_with_numbers(&self) -> Vec<FactPath> {
        let mut found = Vec::new();
        collect_operands_compared_with_numbers(&self.node, &mut found);
        let paths = found.into_iter().filter_map(|node| {
            let Node::Path(path) = node else { return None };
            let segments = std::iter::once(&path.name).chain(&path.fields);
            Some(FactPath(segments.cloned().collect()))
        });
        paths.collect()
    }

    /// Whether a time or a duration is compared with a number. `time_variables` names the variables
    /// of type `time`.
    pub(crate) fn compares_time_with_number(&self, time_variables: &[&str]) -> bool {
        let mut found = Vec::new();
        collect_operands_compared_with_numbers(&self.node, &mut found);
        found.into_iter().any(|node| is_time_or_duration(node, time_variables))
    }
}

fn is_time_or_duration(node: &Node, time_variables: &[&str]) -> bool {
    match node {
        Node::Literal(value) => matches!(value, Value::Timestamp(_) | Value::Duration(_)),
        Node::Call(function, _) => matches!(function, Function::ToTime | Function::ToDuration),
        Node::Path(path) => match (path.root, path.fields.as_slice()) {
            (Root::Now, []) => true,
            (Root::Signal, [field]) => field == "time",
            (Root::Execution, [field]) => field == "entered_at" || field == "started_at",
            (Root::Vars, [name]) => time_variables.contains(&name.as_str()),
            _ => path.is_purchase_time(),
        },
        Node::Negate(_) | Node::Binary(Op::Add | Op::Subtract, _) => {
            operands(node).into_iter().any(|operand| is_time_or_duration(operand, time_variables))
        }
        _ => false,
    }
}

fn is_number(node: &Node) -> bool {
    match node {
        Node::Literal(value) => matches!(value, Value::Int(_) | Value::Double(_)),
        Node::Negate(operand) => is_number(operand),
        Node::Binary(Op::Multiply, sides) => sides.iter().all(is_number),
        _ => false,
    }
}

/// Collects the operands that are compared with a constant number.
fn collect_operands_compared_with_numbers<'n>(node: &'n Node, found: &mut Vec<&'n Node>) {
    use Op::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, NotEqual};
    if let Node::Binary(Equal | NotEqual | Less | LessOrEqual | Greater | GreaterOrEqual, sides) =
        node
    {
        let [left, right] = sides.as_ref();
        found.extend(is_number(right).then_some(left));
        found.extend(is_number(left).then_some(right));
    }
    for operand in operands(node) {
        collect_operands_compared_with_numbers(operand, found);
    }
}

fn collect_compared_constants(node: &Node, path: &str, found: &mut Vec<Value>) {
    let operands: &[Node] = match node {
        Node::And(operands) | Node::Or(operands) => operands,
        Node::If(operands) => &operands[..],
        Node::Not(operand) => std::slice::from_ref(&**operand),
        Node::Binary(op @ (Op::Equal | Op::NotEqual | Op::In), sides) => {
            let is_it = |side: &Node| matches!(side, Node::Path(p) if p.text == path);
            match (op, sides.as_ref()) {
                (Op::In, [name, Node::Literal(Value::List(list))]) if is_it(name) => {
                    found.extend(list.iter().cloned());
                }
                (Op::In, [name, Node::List(list)]) if is_it(name) => {
                    found.extend(list.iter().filter_map(literal));
                }
                (Op::In, _) => {}
                (_, [name, other]) | (_, [other, name]) if is_it(name) => {
                    found.extend(literal(other));
                }
                _ => {}
            }
            &sides[..]
        }
        _ => &[],
    };

    for operand in operands {
        collect_compared_constants(operand, path, found);
    }
}

fn literal(node: &Node) -> Option<Value> {
    match node {
        Node::Literal(value) => Some(value.clone()),
        _ => None,
    }
}
