//! The evaluation tree, with names, functions and constants resolved.

use super::functions::Function;
use super::happened::HappenedCall;
use super::pattern::Pattern;
use super::purchases::RecentPurchases;
use crate::customers::audience::{AudienceKey, Measure};
use crate::data::value::Value;
use std::sync::Arc;

#[derive(Debug)]
pub(super) enum Node {
    Literal(Value),
    /// A name with constant fields: `signal.data.amount`, `Books.Invoice.Status`.
    Path(Path),
    /// The loop variable of the enclosing macro.
    Local,
    Select(Box<Node>, String),
    Index(Box<Node>, Box<Node>),
    Has(Box<Node>),
    Not(Box<Node>),
    Negate(Box<Node>),
    And(Vec<Node>),
    Or(Vec<Node>),
    If(Box<[Node; 3]>),
    Binary(Op, Box<[Node; 2]>),
    List(Vec<Node>),
    Map(Vec<(Node, Node)>),
    Call(Function, Vec<Node>),
    Matches(Box<Node>, Arc<Pattern>),
    Macro(Box<Macro>),
    Happened(HappenedCall),
    /// `happened`, `count` or `sum` in an audience's condition.
    Measure(Arc<Measure>),
    InAudience(AudienceKey),
    /// `subscribed` or `subscriber` in an audience's condition, with the key of the stored answer.
    Subscribed(String),
    RecentPurchases(RecentPurchases),
    FirstOrder,
    /// `subscriber` in a journey.
    Subscriber,
}

impl Node {
    /// Whether the node contains a path that starts with `root`, outside the filters of `happened`,
    /// `count` and `sum`.
    pub(super) fn reads(&self, root: Root) -> bool {
        match self {
            Node::Path(path) => path.root == root,
            _ => self.any_operand(&|node| node.reads(root)),
        }
    }

    /// Whether the node computes with a variable's value. Asking whether it exists does not count,
    /// and neither does returning it unchanged, if `is_result`.
    pub(super) fn computes_with_variable(&self, name: &str, is_result: bool) -> bool {
        match self {
            Node::Path(path) => {
                let is_variable =
                    path.name == "vars" && path.fields.first().is_some_and(|f| f == name);
                is_variable && !is_result
            }
            Node::Has(_) => false,
            Node::If(parts) => {
                parts[0].computes_with_variable(name, false)
                    || parts[1..].iter().any(|part| part.computes_with_variable(name, is_result))
            }
            _ => self.any_operand(&|node| node.computes_with_variable(name, false)),
        }
    }

    /// Whether any operand passes a test. The filters of `happened`, `count` and `sum` are not
    /// operands.
    fn any_operand(&self, test: &dyn Fn(&Node) -> bool) -> bool {
        match self {
            Node::Literal(_) | Node::Local | Node::Path(_) | Node::RecentPurchases(_) => false,
            Node::FirstOrder | Node::Subscriber => false,
            Node::Happened(_) | Node::Measure(_) | Node::InAudience(_) | Node::Subscribed(_) => {
                false
            }
            Node::Select(node, _) | Node::Matches(node, _) => test(node),
            Node::Has(node) | Node::Not(node) | Node::Negate(node) => test(node),
            Node::Index(from, index) => test(from) || test(index),
            Node::And(nodes) | Node::Or(nodes) | Node::List(nodes) | Node::Call(_, nodes) => {
                nodes.iter().any(test)
            }
            Node::If(parts) => parts.iter().any(test),
            Node::Binary(_, sides) => sides.iter().any(test),
            Node::Map(entries) => entries.iter().any(|(k, v)| test(k) || test(v)),
            Node::Macro(each) => {
                test(&each.range) || each.filter.iter().any(test) || test(&each.body)
            }
        }
    }

    /// Whether the result may contain the value of a path that `is_wanted` accepts. A path that
    /// only selects a branch, like `a` in `a ? b : c`, does not count.
    pub(super) fn may_return(&self, is_wanted: &dyn Fn(&str) -> bool) -> bool {
        let any = |nodes: &[Node]| nodes.iter().any(|node| node.may_return(is_wanted));
        match self {
            Node::Path(path) => is_wanted(&path.text),
            Node::If(parts) => any(&parts[1..]),
            Node::Binary(Op::Add, sides) => any(&sides[..]),
            Node::Call(_, nodes) | Node::List(nodes) => any(nodes),
            Node::Select(from, _) | Node::Index(from, _) => from.may_return(is_wanted),
            Node::Map(entries) => entries.iter().any(|(_, value)| value.may_return(is_wanted)),
            Node::Macro(each) => each.range.may_return(is_wanted),
            _ => false,
        }
    }

    /// Whether the node uses `+` to append data to a string whose literal parts `is_wanted`
    /// accepts, as in `"https://a.org/?q=" + vars.query`.
    pub(super) fn appends_value(&self, is_wanted: &dyn Fn(&str) -> bool) -> bool {
        let any = |nodes: &[Node]| nodes.iter().any(|node| node.appends_value(is_wanted));
        match self {
            Node::Binary(Op::Add, sides) => {
                let is_value = matches!(sides[1], Node::Local | Node::Select(..))
                    || sides[1].may_return(&|_| true);
                (is_value && is_wanted(&sides[0].literal_text())) || any(&sides[..])
            }
            Node::If(parts) => any(&parts[1..]),
            Node::Call(_, nodes) | Node::List(nodes) => any(nodes),
            Node::Select(from, _) | Node::Index(from, _) => from.appends_value(is_wanted),
            Node::Macro(each) => each.body.appends_value(is_wanted),
            _ => false,
        }
    }

    fn literal_text(&self) -> String {
        match self {
            Node::Literal(Value::String(text)) => text.clone(),
            Node::Binary(Op::Add, sides) => sides.iter().map(Node::literal_text).collect(),
            Node::If(parts) => parts[1..].iter().map(Node::literal_text).collect(),
            _ => String::new(),
        }
    }

    /// The source name of a value, for reporting it as missing.
    pub(super) fn source_name(&self) -> String {
        match self {
            Node::Path(path) => path.text.clone(),
            Node::Local => "…".to_owned(),
            Node::Select(operand, field) => format!("{}.{field}", operand.source_name()),
            Node::Index(operand, index) => match index.as_ref() {
                Node::Literal(Value::Int(i)) => format!("{}[{i}]", operand.source_name()),
                Node::Literal(Value::String(s)) => format!("{}[{s:?}]", operand.source_name()),
                other => format!("{}[{}]", operand.source_name(), other.source_name()),
            },
            _ => "(…)".to_owned(),
        }
    }
}

/// The first segment of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Root {
    Signal,
    Customer,
    Vars,
    Execution,
    Now,
    Action,
    /// A fact, whose path starts with an application's name.
    Fact,
}

impl Root {
    pub(super) fn from_name(name: &str) -> Root {
        match name {
            "signal" => Root::Signal,
            "customer" => Root::Customer,
            "vars" => Root::Vars,
            "execution" => Root::Execution,
            "now" => Root::Now,
            "action" => Root::Action,
            _ => Root::Fact,
        }
    }
}

#[derive(Debug)]
pub(super) struct Path {
    pub(super) root: Root,
    /// The root as it is written.
    pub(super) name: String,
    /// The segments after the root.
    pub(super) fields: Vec<String>,
    /// The formatted path, which is the key of a fact and the name that `why` reports as missing.
    pub(super) text: String,
}

/// Binary operators that do not short-circuit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Op {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    In,
}

/// A macro call, written `range.kind(x, filter, body)`.
#[derive(Debug)]
pub(super) struct Macro {
    pub(super) kind: MacroKind,
    pub(super) range: Node,
    pub(super) filter: Option<Node>,
    pub(super) body: Node,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MacroKind {
    All,
    /// Also written `any`.
    Exists,
    ExistsOne,
    Map,
    Filter,
}

impl MacroKind {
    pub(super) fn from_name(name: &str) -> Option<MacroKind> {
        Some(match name {
            "all" => MacroKind::All,
            "exists" | "any" => MacroKind::Exists,
            "exists_one" => MacroKind::ExistsOne,
            "map" => MacroKind::Map,
            "filter" => MacroKind::Filter,
            _ => return None,
        })
    }
}
