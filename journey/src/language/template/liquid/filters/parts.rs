//! Tracks which parts of a filter's result are literal template text and which come from data, so
//! that data is always escaped.

use super::text::replace_newlines;
use super::{Arguments, edits};
use crate::data::value::Value;
use crate::language::template::escape_html;
use crate::language::template::liquid::evaluate::{Fragment, TrackedValue};
use crate::language::template::liquid::values::is_space;
use crate::language::template::printed::{AppliedEncodings, PrintedValue, escape_once};

/// A concatenation with more fragments than this is compacted, which keeps `append` cheap in a
/// loop.
const MAX_PARTS: usize = 32;

/// Records what a filter does to the encoding of its input.
pub(in crate::language::template::liquid) fn note_encoding(
    filter: &str,
    encoded: &mut AppliedEncodings,
) {
    match filter {
        "escape" | "escape_once" | "strip_html" => encoded.html = true,
        "url_encode" => encoded.url = true,
        "url_decode" => encoded.url = false,
        "newline_to_br" => encoded.breaks = true,
        "base64_encode" => *encoded = AppliedEncodings::default(),
        _ => {}
    }
}

/// Splits a filter's result into literal text and values, if possible. Also returns whether these
/// fragments are printed as a single value.
pub(in crate::language::template::liquid) fn keep_parts(
    filter: &str,
    a: &Arguments<'_>,
    result: &Value,
) -> Option<(Vec<Fragment>, bool)> {
    match (filter, a.rest) {
        ("append", [other]) => Some(concatenate([a.input, other])),
        ("prepend", [other]) => Some(concatenate([other, a.input])),
        ("escape", _) => escape(a.input, escape_html),
        ("escape_once", _) => escape(a.input, escape_once),
        ("strip_newlines", _) => {
            let mut parts = a.input.fragments.clone()?;
            for part in &mut parts {
                part.edit(|text| replace_newlines(text, ""));
            }
            Some((parts, a.input.is_joined))
        }
        ("strip" | "lstrip" | "rstrip", _) => {
            let mut parts = a.input.fragments.clone()?;
            if filter != "rstrip" {
                trim(parts.iter_mut(), |text| text.trim_start_matches(is_space));
            }
            if filter != "lstrip" {
                trim(parts.iter_mut().rev(), |text| text.trim_end_matches(is_space));
            }
            Some((parts, a.input.is_joined))
        }
        _ => Some((edits::trace_fragments(filter, a, result)?, true)),
    }
}

fn has_markup(datum: &TrackedValue) -> bool {
    let is_markup = |part: &Fragment| matches!(part, Fragment::Text(text) if text.contains(['<', '*', '[', '\n']));
    !datum.is_joined && datum.fragments.iter().flatten().any(is_markup)
}

/// Concatenates two operands. Also returns whether the result is printed as a single value, such as
/// a URL. That is the case unless an operand contains markup from a `capture`.
fn concatenate(sides: [&TrackedValue; 2]) -> (Vec<Fragment>, bool) {
    let is_joined = !sides.into_iter().any(has_markup);
    let parts = sides.map(|side| match &side.fragments {
        Some(parts) if is_joined => compact(parts, side.origin.encoded),
        Some(_) => side.to_fragments(),
        None if is_joined && side.origin.read.is_empty() => {
            vec![Fragment::Text(side.text().into_owned())]
        }
        None => {
            vec![Fragment::Value(PrintedValue::new(side.text().into_owned(), side.origin.encoded))]
        }
    });
    let mut all = Vec::new();
    for part in parts.into_iter().flatten() {
        edits::push(&mut all, part);
    }
    (all, is_joined)
}

/// If there are too many fragments, merges those before the last URL parameter into one.
fn compact(parts: &[Fragment], encoded: AppliedEncodings) -> Vec<Fragment> {
    if parts.len() <= MAX_PARTS {
        return parts.to_vec();
    }
    let is_name = |part: &Fragment| matches!(part, Fragment::Text(text) if text.contains('='));
    let last_name = parts.iter().rposition(is_name);
    let (head, tail) = parts.split_at(last_name.unwrap_or(parts.len()));
    let mut head = PrintedValue::join(head, encoded);
    if last_name.is_some() && head.link.is_none() {
        head.link = Some(head.text.clone());
    }
    [&[Fragment::Value(head)], tail].concat()
}

fn escape(input: &TrackedValue, escape: fn(&str) -> String) -> Option<(Vec<Fragment>, bool)> {
    let mut encoded = input.origin.encoded;
    encoded.html = true;
    let mut whole = Fragment::Value(PrintedValue::join(input.fragments.as_ref()?, encoded));
    whole.edit(escape);
    Some((vec![whole], false))
}

fn trim<'f>(parts: impl Iterator<Item = &'f mut Fragment>, trim: fn(&str) -> &str) {
    for part in parts {
        part.edit(|text| trim(text).to_owned());
        if !part.text().is_empty() {
            break;
        }
    }
}
