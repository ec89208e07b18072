//! Finds the constants that an expression compares a name with.

use super::Expression;
use super::division::operands;
use super::tree::{Node, Op};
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
        collect_numeric(&self.node, &mut found);
        found
    }
}

fn is_number(node: &Node) -> bool {
    match node {
        Node::Literal(value) => matches!(value, Value::Int(_) | Value::Double(_)),
        Node::Negate(operand) => is_number(operand),
        _ => false,
    }
}

fn collect_numeric(node: &Node, found: &mut Vec<FactPath>) {
    use Op::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, NotEqual};
    if let Node::Binary(Equal | NotEqual | Less | LessOrEqual | Greater | GreaterOrEqual, sides) =
        node
        && let [Node::Path(path), other] | [other, Node::Path(path)] = sides.as_ref()
        && is_number(other)
    {
        let segments = std::iter::once(&path.name).chain(&path.fields);
        found.push(FactPath(segments.cloned().collect()));
    }
    for operand in operands(node) {
        collect_numeric(operand, found);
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
