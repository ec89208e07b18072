//! Finds separators in the content of a tag, outside its strings and brackets.

/// The offsets of the characters outside strings and brackets, including the outermost brackets
/// themselves. Backslash escapes apply only to strings inside brackets, because those belong to CEL
/// expressions; Liquid's own strings have no escapes.
pub(super) fn top_level_offsets(text: &str) -> impl Iterator<Item = usize> {
    let mut depth = 0_usize;
    let mut quote = None;
    let mut escaped = false;
    text.char_indices().filter_map(move |(at, c)| {
        let before = depth;
        match (quote, c) {
            (Some(_), _) if escaped => escaped = false,
            (Some(_), '\\') => escaped = depth > 0,
            (Some(open), _) if c == open => {
                quote = None;
                return None;
            }
            (None, '"' | '\'') => quote = Some(c),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
        (quote.is_none() && before.min(depth) == 0).then_some(at)
    })
}

/// Splits at the first separator, and returns `(before, separator, after)` with both sides trimmed.
/// A separator such as `or` matches only a whole word, and `|` does not match within `||`.
pub(super) fn split_at_separator<'t>(
    text: &'t str,
    separators: &[&'static str],
) -> Option<(&'t str, &'static str, &'t str)> {
    top_level_offsets(text).find_map(|at| {
        let (before, rest) = text.split_at(at);
        separators.iter().find_map(|&separator| {
            let after = rest.strip_prefix(separator)?;
            let extends = |c: char| match separator {
                "|" => c == '|',
                _ => separator.starts_with(char::is_alphabetic) && (is_name_part(c) || c == '.'),
            };
            let stands_alone = !before.ends_with(extends) && !after.starts_with(extends);
            stands_alone.then(|| (before.trim(), separator, after.trim()))
        })
    })
}

pub(super) fn split<'t>(mut text: &'t str, separators: &[&'static str]) -> Vec<&'t str> {
    let mut parts = Vec::new();
    while let Some((part, _, rest)) = split_at_separator(text, separators) {
        parts.push(part);
        text = rest;
    }
    parts.push(text.trim());
    parts
}

/// The content of the brackets that a text starts with, and what follows them.
pub(super) fn split_bracketed(text: &str, open: char, close: char) -> Option<(&str, &str)> {
    let inner = text.strip_prefix(open)?;
    let (inner, rest) = inner.split_at(top_level_offsets(text).nth(1)? - 1);
    Some((inner.trim(), rest.strip_prefix(close)?))
}

pub(super) fn is_name_part(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '-'
}

/// The name that a text starts with, and what follows it.
pub(super) fn split_name(text: &str) -> Option<(&str, &str)> {
    let after_first = text.strip_prefix(|c: char| c.is_ascii_alphabetic() || c == '_')?;
    let after_name = after_first.trim_start_matches(is_name_part);
    let rest = after_name.strip_prefix('?').unwrap_or(after_name);
    Some((&text[..text.len() - rest.len()], rest.trim_start()))
}
