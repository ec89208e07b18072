//! Compares two expressions one signal type at a time.

use super::Expression;
use super::tree::{Node, Op};
use crate::data::value::Value;
use std::collections::BTreeSet;

/// Stands for all the signal types that neither expression names.
const ANY_OTHER_TYPE: &str = "";

impl Expression {
    /// Whether `other` differs only in its branches for signal types that `is_relevant` rejects.
    /// The result is false if in doubt.
    pub(crate) fn is_same_for_types(
        &self,
        other: &Expression,
        is_relevant: &dyn Fn(&str) -> bool,
    ) -> bool {
        if self.source.trim() == other.source.trim() {
            return true;
        }
        // A compiled pattern has no stable description.
        if self.source.contains("matches") || other.source.contains("matches") {
            return false;
        }

        let compare = |signal_type: &str| {
            let mut reducer = Reducer { signal_type, named_types: BTreeSet::new() };
            let is_same = reducer.reduce(&self.node) == reducer.reduce(&other.node);
            (is_same, reducer.named_types)
        };
        let (is_same, named_types) = compare(ANY_OTHER_TYPE);
        is_same && named_types.iter().all(|one| !is_relevant(one) || compare(one).0)
    }
}

/// What remains of an expression once the signal's type is known.
#[derive(Debug, PartialEq, Eq)]
enum Reduced {
    Known(bool),
    /// An operator or function with its operands, or the description of any other node.
    Open(String, Vec<Reduced>),
}

struct Reducer<'a> {
    signal_type: &'a str,
    /// The types that `signal.type` is compared with, including in branches that are not taken.
    named_types: BTreeSet<String>,
}

impl Reducer<'_> {
    fn reduce(&mut self, node: &Node) -> Reduced {
        if let Some((types, is_negated)) = type_test(node) {
            self.named_types.extend(types.iter().map(|one| (*one).to_owned()));
            return Reduced::Known(types.contains(&self.signal_type) != is_negated);
        }

        match node {
            Node::Not(operand) => match self.reduce(operand) {
                Reduced::Known(value) => Reduced::Known(!value),
                open @ Reduced::Open(..) => Reduced::Open("!".to_owned(), vec![open]),
            },
            Node::And(operands) => self.reduce_chain("&&", operands, false),
            Node::Or(operands) => self.reduce_chain("||", operands, true),
            Node::If(parts) => {
                let test = self.reduce(&parts[0]);
                let (then, otherwise) = (self.reduce(&parts[1]), self.reduce(&parts[2]));
                if test == Reduced::Known(true) || then == otherwise {
                    then
                } else if test == Reduced::Known(false) {
                    otherwise
                } else {
                    Reduced::Open("?".to_owned(), vec![test, then, otherwise])
                }
            }
            Node::Call(function, arguments) => {
                Reduced::Open(format!("{function:?}"), self.reduce_all(arguments))
            }
            _ => Reduced::Open(format!("{node:?}"), Vec::new()),
        }
    }

    fn reduce_all(&mut self, nodes: &[Node]) -> Vec<Reduced> {
        nodes.iter().map(|node| self.reduce(node)).collect()
    }

    /// Reduces `&&` or `||`. One operand with the value `decisive` settles the result.
    fn reduce_chain(&mut self, operator: &str, operands: &[Node], decisive: bool) -> Reduced {
        let mut rest = self.reduce_all(operands);
        if rest.contains(&Reduced::Known(decisive)) {
            return Reduced::Known(decisive);
        }

        rest.retain(|operand| matches!(operand, Reduced::Open(..)));
        if rest.is_empty() {
            Reduced::Known(!decisive)
        } else {
            Reduced::Open(operator.to_owned(), rest)
        }
    }
}

/// The types that `signal.type == …`, `!=` or `in` names, and whether the test is negated.
fn type_test(node: &Node) -> Option<(Vec<&str>, bool)> {
    let Node::Binary(operator, sides) = node else { return None };
    if !matches!(&sides[0], Node::Path(path) if path.text == "signal.type") {
        return None;
    }

    let types = match (operator, &sides[1]) {
        (Op::Equal | Op::NotEqual, only) => vec![literal_text(only)?],
        (Op::In, Node::List(items)) => {
            items.iter().map(literal_text).collect::<Option<Vec<_>>>()?
        }
        _ => return None,
    };
    Some((types, *operator == Op::NotEqual))
}

fn literal_text(node: &Node) -> Option<&str> {
    match node {
        Node::Literal(Value::String(text)) if !text.is_empty() => Some(text.as_str()),
        _ => None,
    }
}
