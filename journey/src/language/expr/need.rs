//! Statically determines what an expression can evaluate to when a value is always missing.

use super::functions::Function;
use super::tree::{Node, Path, Root};

/// Whether the result is always unknown if `root` is unavailable.
pub(super) fn is_always_unknown_without(node: &Node, root: Root) -> bool {
    needs_missing_path(node, &|path| path.root == root)
}

/// Whether the result is always unknown if the paths that `is_missing` accepts have no value.
pub(super) fn needs_missing_path(node: &Node, is_missing: &dyn Fn(&Path) -> bool) -> bool {
    let unknown = |node: &Node| needs_missing_path(node, is_missing);
    match node {
        Node::Literal(_) | Node::Local | Node::Has(_) | Node::Happened(_) => false,
        Node::Measure(_) | Node::InAudience(_) | Node::Subscribed(_) => false,
        Node::RecentPurchases(_) | Node::FirstOrder | Node::Subscriber => false,
        Node::Call(Function::HasTag, arguments) => arguments.first().is_some_and(unknown),
        Node::Path(path) => is_missing(path),
        Node::Select(operand, _)
        | Node::Not(operand)
        | Node::Negate(operand)
        | Node::Matches(operand, _) => unknown(operand),
        Node::Index(operand, index) => unknown(operand) || unknown(index),
        // A single known operand may decide the result.
        Node::And(operands) | Node::Or(operands) => operands.iter().all(unknown),
        Node::If(parts) => {
            let [condition, then, otherwise] = parts.as_ref();
            unknown(condition) || unknown(then) && unknown(otherwise)
        }
        Node::Binary(_, operands) => operands.iter().any(unknown),
        Node::List(elements) | Node::Call(_, elements) => elements.iter().any(unknown),
        Node::Map(entries) => entries.iter().any(|(k, v)| unknown(k) || unknown(v)),
        Node::Macro(call) => unknown(&call.range),
    }
}

/// Whether the condition can never be true if `root` is unavailable.
pub(super) fn never_holds(node: &Node, root: Root) -> bool {
    match node {
        Node::And(operands) => operands.iter().any(|o| never_holds(o, root)),
        Node::Or(operands) => operands.iter().all(|o| never_holds(o, root)),
        node => is_always_unknown_without(node, root),
    }
}
