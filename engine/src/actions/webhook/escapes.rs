//! Finds a text whose characters may be escaped for HTML, JSON or a URL. Encoders disagree on which
//! characters they escape and how, so each character is matched in all of its spellings.

use sojourn_email::entities;

/// How many times a character may have been escaped, as in HTML within JSON.
const MAX_ESCAPE_DEPTH: usize = 3;
/// The search's budget of comparisons per byte. Only text with many partial matches needs more than
/// two.
const SEARCH_STEPS_PER_BYTE: usize = 8;
/// No character reference is longer than this.
const MAX_REFERENCE_BYTES: usize = 40;

/// Replaces every occurrence of `wanted`, escaped or not. If the search exceeds its budget, the
/// rest of the text is replaced too, so that no secret can slip through.
pub(super) fn replace_in_any_encoding(text: &str, wanted: &str, with: &str) -> String {
    let Some(first) = wanted.chars().next() else {
        return text.to_owned();
    };
    let mut replaced = String::new();
    let mut copied = 0;
    let mut steps = SEARCH_STEPS_PER_BYTE * (text.len() + wanted.len());
    for (at, _) in text.match_indices([first, '&', '%', '\\', '+']) {
        if at >= copied
            && let Some(rest) = strip_escaped_prefix(&text[at..], wanted, &mut steps)
        {
            replaced.extend([&text[copied..at], with]);
            copied = text.len() - rest.len();
        }
    }
    replaced + &text[copied..]
}

/// Strips the longest possibly escaped form of `wanted` from the start of `text`, and returns the
/// rest. Returns an empty string if `steps` runs out.
fn strip_escaped_prefix<'t>(text: &'t str, wanted: &str, steps: &mut usize) -> Option<&'t str> {
    let mut rests = vec![text];
    for character in wanted.chars() {
        let Some(left) = steps.checked_sub(rests.len()) else {
            return Some("");
        };
        *steps = left;
        let all = rests.into_iter().flat_map(first_char_decodings);
        rests = all.filter(|(read, _)| *read == character).map(|(_, rest)| rest).collect();
        if rests.is_empty() {
            return None;
        }
        rests.sort_by_key(|rest| rest.len());
        rests.dedup_by_key(|rest| rest.len());
    }
    rests.first().copied()
}

/// Decodes the first character of `text` with zero to [`MAX_ESCAPE_DEPTH`] levels of unescaping.
/// Yields each result with the remaining text.
fn first_char_decodings(text: &str) -> impl Iterator<Item = (char, &str)> {
    let all = std::iter::successors(split_first(text), |&(read, rest)| match read {
        '&' => decode_html_escape(rest),
        '%' => decode_percent_escape(rest),
        '\\' => decode_backslash_escape(rest),
        '+' => Some((' ', rest)),
        _ => None,
    });
    all.take(1 + MAX_ESCAPE_DEPTH)
}

fn split_first(text: &str) -> Option<(char, &str)> {
    let mut characters = text.chars();
    Some((characters.next()?, characters.as_str()))
}

fn parse_hex_prefix(text: &str, digits: usize) -> Option<(u16, &str)> {
    let (number, rest) = text.split_at_checked(digits)?;
    Some((u16::from_str_radix(number, 16).ok()?, rest))
}

fn decode_html_escape(text: &str) -> Option<(char, &str)> {
    let start = &text[..text.floor_char_boundary(MAX_REFERENCE_BYTES)];
    // In a URL, an HTML reference's `#` and `;` are percent-encoded too, as in `%2339%3B`.
    if let Some(end) = start.to_ascii_lowercase().find("%3b")
        && let Some((read, "")) =
            entities::decode_reference(&(start[..end].replace("%23", "#") + ";"))
    {
        return Some((read.parse().ok()?, &text[end + "%3b".len()..]));
    }
    let (read, after) = entities::decode_reference(start)?;
    Some((read.parse().ok()?, &text[start.len() - after.len()..]))
}

fn decode_percent_escape(mut text: &str) -> Option<(char, &str)> {
    let mut bytes = [0; 4];
    for length in 1..=4 {
        let (byte, rest) = parse_hex_prefix(text, 2)?;
        bytes[length - 1] = byte as u8;
        if let Ok(character) = std::str::from_utf8(&bytes[..length]) {
            return Some((character.parse().ok()?, rest));
        }
        text = rest.strip_prefix("%25").or(rest.strip_prefix('%'))?;
    }
    None
}

fn decode_backslash_escape(text: &str) -> Option<(char, &str)> {
    let (code, rest) = split_first(text)?;
    let character = match code {
        'u' | 'x' => {
            let (unit, rest) = parse_hex_prefix(rest, if code == 'u' { 4 } else { 2 })?;
            if let Some(character) = char::from_u32(unit.into()) {
                return Some((character, rest));
            }
            let (low, rest) =
                parse_hex_prefix(rest.trim_start_matches('\\').strip_prefix('u')?, 4)?;
            return Some((char::decode_utf16([unit, low]).next()?.ok()?, rest));
        }
        'b' => '\x08',
        'f' => '\x0C',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        _ if code.is_ascii_punctuation() => code,
        _ => return None,
    };
    Some((character, rest))
}
