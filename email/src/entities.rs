//! Decodes HTML character references, such as `&amp;` and `&#39;`.

/// Decodes a text or an attribute's value. Both can hold a URL, in which `&copy=1` is not a
/// reference.
pub fn decode(text: &str) -> String {
    htmlize::unescape_attribute(text).into_owned()
}

/// Decodes the character reference at the start of `text`, whose `&` has already been consumed.
/// Also returns the remaining text.
pub fn decode_reference(text: &str) -> Option<(String, &str)> {
    let rest = match text.strip_prefix('#') {
        Some(number) => match number.strip_prefix(['x', 'X']) {
            Some(hex) => hex.trim_start_matches(|c: char| c.is_ascii_hexdigit()),
            None => number.trim_start_matches(|c: char| c.is_ascii_digit()),
        },
        None => text.trim_start_matches(|c: char| c.is_ascii_alphanumeric()),
    };
    let rest = rest.strip_prefix(';').unwrap_or(rest);

    let reference = format!("&{}", &text[..text.len() - rest.len()]);
    let characters = decode(&reference);
    (characters != reference).then_some((characters, rest))
}
