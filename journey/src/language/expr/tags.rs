//! `has_tag`, and the conditions that should use it.

use super::division::operands;
use super::eval::{EvalResult, Evaluator, bool_value, budgeted_size};
use super::functions::Function;
use super::tree::{Node, Op, Root};
use super::{EvalFailure, Expression};
use crate::data::list::{TAGS_ATTRIBUTE, has_item, is_named_like_tags, items_of};
use crate::data::value::Value;
use std::borrow::Cow;
use std::collections::BTreeSet;

impl<'a> Evaluator<'a> {
    /// Evaluates the operand of a function on text. An edit turns tags from text into a list, which
    /// such a function then reads as `vip, trade`.
    pub(super) fn eval_text_operand(&mut self, node: &'a Node) -> EvalResult<'a> {
        let value = self.eval(node)?;
        if matches!(*value, Value::List(_)) && tag_attribute_read_by(node).is_some() {
            return Ok(Cow::Owned(Value::String(items_of(&value).join(", "))));
        }
        Ok(value)
    }

    /// A missing list has no tags, so that `!has_tag("vip")` includes the untagged.
    pub(super) fn eval_has_tag(&mut self, tag: &'a Node, list: &'a Node) -> EvalResult<'a> {
        let tag = self.eval(tag)?;
        if matches!(*tag, Value::List(_) | Value::Map(_)) {
            return Err(EvalFailure::Error(format!(
                "`has_tag` needs one tag, found {}",
                tag.kind()
            )));
        }
        let list = match self.eval(list) {
            Err(EvalFailure::Unknown(_)) => return Ok(bool_value(false)),
            list => list?,
        };

        self.charge(budgeted_size(&tag) + list.size() / 8)?;
        Ok(bool_value(has_item(&list, &tag.to_text())))
    }
}

impl Expression {
    /// The customer attributes with tags that the expression searches with `contains` or `in`, which
    /// go wrong if the tags are stored as text.
    pub fn tag_attributes_searched_without_has_tag(&self) -> BTreeSet<&str> {
        let mut names = BTreeSet::new();
        let mut pending = vec![&self.node];
        while let Some(node) = pending.pop() {
            names.extend(match node {
                Node::Call(Function::Contains, arguments) => {
                    arguments.first().and_then(tag_attribute_read_by)
                }
                // The console writes its "contains" as `string(customer.tags).matches("(?i)vip")`.
                Node::Matches(text, _) if matches!(**text, Node::Call(Function::ToText, _)) => {
                    tag_attribute_read_by(text)
                }
                Node::Binary(Op::In, sides) => tag_attribute_read_by(&sides[1]),
                _ => None,
            });
            pending.extend(operands(node));
        }
        names
    }
}

/// The customer attribute with tags that a node reads.
pub(super) fn tag_attribute_read_by(node: &Node) -> Option<&str> {
    match node {
        Node::Call(Function::Lower | Function::Upper | Function::ToText, arguments) => {
            tag_attribute_read_by(arguments.first()?)
        }
        Node::Path(path) => match (path.root, path.fields.as_slice()) {
            (Root::Customer, [name]) if is_named_like_tags(name) => Some(name),
            _ => None,
        },
        _ => None,
    }
}

/// The message and advice for a [searched
/// attribute](Expression::tag_attributes_searched_without_has_tag) that holds text.
pub fn tags_as_text_warning(attribute: &str) -> (String, String) {
    let message = format!(
        "`customer.{attribute}` is stored as text, in which `contains(\"vip\")` also finds non-vip, and `in` finds nothing"
    );
    let list =
        if attribute == TAGS_ATTRIBUTE { String::new() } else { format!(", customer.{attribute}") };
    (message, format!("use `has_tag(\"vip\"{list})`, which compares whole tags in any letter case"))
}
