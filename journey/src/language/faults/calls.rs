//! Rewrites calls of `happened` in an expression's source.

use crate::customers::contact::reaction::Reaction;

const CALL_START: &str = "happened(";

/// One call of `happened`.
pub(super) struct Call<'a> {
    pub signal_type: &'a str,
    /// Whether it has more arguments than the type.
    pub has_period: bool,
    /// Whether a `!` comes directly before it.
    pub is_negated: bool,
}

/// What to write instead of a call.
pub(super) enum Replacement {
    /// The start of another call with the same arguments. It replaces any `!` too.
    Start(&'static str),
    /// A whole expression, in place of a call without a period and any `!`.
    Whole(&'static str),
}

/// Replaces the calls for which `replace` has a replacement.
pub(super) fn rewrite(source: &str, replace: impl Fn(&Call<'_>) -> Option<Replacement>) -> String {
    let mut rewritten = String::new();
    let mut copied = 0;
    for (at, _) in source.match_indices(CALL_START) {
        let before = &source[..at];
        let arguments = &source[at + CALL_START.len()..];
        let is_part_of_name = before.ends_with(|c: char| c.is_alphanumeric() || "_.".contains(c));
        let Some(length) = arguments.find([',', ')']).filter(|_| at >= copied && !is_part_of_name)
        else {
            continue;
        };

        let call = Call {
            signal_type: arguments[..length].trim().trim_matches(['"', '\'']),
            has_period: arguments[length..].starts_with(','),
            is_negated: before.ends_with('!'),
        };
        let (text, skipped) = match replace(&call) {
            Some(Replacement::Start(text)) => (text, 0),
            Some(Replacement::Whole(text)) => (text, length + 1),
            None => continue,
        };
        rewritten.push_str(&source[copied..at - usize::from(call.is_negated)]);
        rewritten.push_str(text);
        copied = at + CALL_START.len() + skipped;
    }
    rewritten + &source[copied..]
}

/// Turns each `!happened` of an open or a click into `ignored`.
pub(super) fn with_ignored(source: &str) -> String {
    rewrite(source, |call| {
        let is_reaction = Reaction::from_signal_type(call.signal_type).is_some();
        (call.is_negated && is_reaction).then_some(Replacement::Start("ignored("))
    })
}
