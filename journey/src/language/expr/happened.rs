//! `happened(TYPE)` and `happened(TYPE, 30d)`: whether the customer has had a signal of a type.

use super::audience::{rewrite_arguments, string_arguments};
use super::tree::Node;
use crate::data::time::Span;
use crate::problem::shorten;
use cel::common::ast::CallExpr;
use std::borrow::Cow;

pub(super) const FUNCTION_NAME: &str = "happened";

/// The arguments of one call. They are literals, so that the types to record are known when a
/// journey is published.
#[derive(Debug)]
pub(super) struct HappenedCall {
    pub(super) kind: String,
    pub(super) within: Option<Span>,
    /// In an audience, the last argument can select signals by their data.
    pub(super) condition: Option<String>,
}

fn is_condition(argument: &str) -> bool {
    argument.contains("signal.") || argument.contains("signal[")
}

/// Puts quotes around bare arguments. A period such as `30d`, or a type with a hyphen, is not valid
/// CEL without them.
pub(super) fn quote_arguments(source: &str) -> Cow<'_, str> {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || "_.-".contains(c);
    rewrite_arguments(source, &[FUNCTION_NAME], |place, argument| match argument.trim() {
        bare if !bare.is_empty() && bare.chars().all(is_bare) => format!("\"{bare}\""),
        text if place > 0 && is_condition(text) => serde_json::Value::from(text).to_string(),
        _ => argument.to_owned(),
    })
}

pub(super) fn lower(call: &CallExpr) -> Result<HappenedCall, String> {
    let (kind, within, condition) = match string_arguments(call)[..] {
        [kind] => (kind, None, None),
        [kind, condition] if is_condition(condition) => (kind, None, Some(condition)),
        [kind, within] => (kind, Some(within), None),
        [kind, within, condition] if is_condition(condition) => {
            (kind, Some(within), Some(condition))
        }
        _ => {
            return Err(
                "calls `happened` incorrectly: it takes a signal type and an optional period, both written out, as in \
                 `happened(web.signup, 30d)`"
                    .to_owned(),
            );
        }
    };
    Ok(HappenedCall {
        kind: validate_signal_type(FUNCTION_NAME, kind)?,
        within: within.map(|text| parse_period(FUNCTION_NAME, text)).transpose()?,
        condition: condition.map(str::to_owned),
    })
}

/// Validates the signal type in a call of `function`.
pub(super) fn validate_signal_type(function: &str, kind: &str) -> Result<String, String> {
    let root = kind.split('.').next().unwrap_or_default();
    if !crate::data::identifier::is_name(kind)
        || crate::limits::RESERVED_APPLICATIONS.contains(&root)
    {
        return Err(format!(
            "calls `{function}` with `{}`, which is not a signal type; write the type out, as in `happened(web.signup)`",
            shorten(kind)
        ));
    }
    Ok(kind.to_owned())
}

/// Parses the period in a call of `function`.
pub(super) fn parse_period(function: &str, text: &str) -> Result<Span, String> {
    let period = crate::language::wait::parse_duration(text).ok().filter(|span| span.0 > 0);
    period.ok_or_else(|| {
        format!(
            "calls `{function}` with `{}`, which is not a period; expected one such as `90m`, `12h` or `30d`",
            shorten(text)
        )
    })
}

/// The signal type and period of each call.
pub(super) fn calls(node: &Node) -> Vec<(&str, Option<Span>)> {
    match node {
        Node::Happened(call) => vec![(call.kind.as_str(), call.within)],
        other => super::division::operands(other).into_iter().flat_map(calls).collect(),
    }
}

/// Whether a condition can become true through the passage of time alone, as
/// `!happened(web.login, 30d)` does.
pub(super) fn turns_true_with_time(node: &Node, negated: bool) -> bool {
    match node {
        Node::Happened(call) => negated && call.within.is_some(),
        Node::Not(operand) => turns_true_with_time(operand, !negated),
        Node::And(operands) | Node::Or(operands) => {
            operands.iter().any(|o| turns_true_with_time(o, negated))
        }
        // Any other operator may invert the result, so assume that any period can make the
        // condition true.
        other => has_period(other),
    }
}

fn has_period(node: &Node) -> bool {
    matches!(node, Node::Happened(call) if call.within.is_some())
        || super::division::operands(node).into_iter().any(has_period)
}
