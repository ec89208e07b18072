//! The settings of the YAML parser, for every kind of definition.
//!
//! Definitions are stored as text and parsed again when a node starts, so a text must keep its
//! meaning when the parser changes. This module overrides the parser's defaults where they
//! would change it.

use serde::de::DeserializeOwned;
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, Span};
use serde_saphyr::{Error, Options};
use std::borrow::Cow;

/// The type tags that may be written with one `!` in place of YAML's two.
const SHORT_TAGS: [&str; 8] =
    ["!binary", "!bool", "!float", "!int", "!map", "!null", "!seq", "!str"];

/// Parses a dashboard, a path definition or a contact policy.
///
/// # Errors
/// The text is not YAML, or does not describe a `T`.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    from_str_with(text, options())
}

/// Like [`from_str`], but `no`, `007` and `1_000` are text, as they are in journeys.
///
/// # Errors
/// The text is not YAML, or does not describe a `T`.
pub fn from_str_literally<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    from_str_with(text, literal_options())
}

fn from_str_with<T: DeserializeOwned>(text: &str, options: Options) -> Result<T, Error> {
    let text = with_standard_tags(text);
    serde_saphyr::from_str_with_options(&with_long_integers_quoted(&text), options)
}

fn options() -> Options {
    serde_saphyr::options! {
        // `max: "3"` is a number where only a number is allowed.
        coerce_quoted_scalars: true,
        // A product code such as `0B10` or `0X12` is text.
        lowercase_radix_prefixes_only: true,
        reject_tagged_field_names: false,
    }
}

/// The options under which `no`, `007` and `1_000` are text.
pub(crate) fn literal_options() -> Options {
    let mut options = options();
    options.strict_booleans = true;
    options.leading_zero_numbers_as_strings = true;
    options.allow_numeric_underscores = false;
    options
}

/// Writes `!str` as `!!str`, and likewise for the other [`SHORT_TAGS`]. The parser would otherwise
/// ignore or refuse them.
pub(crate) fn with_standard_tags(text: &str) -> Cow<'_, str> {
    if !SHORT_TAGS.iter().any(|tag| text.contains(tag)) {
        return Cow::Borrowed(text);
    }
    let tags = events(text).filter_map(|(_, span)| span.tag_span()?.byte_range());
    let short_tags = tags.filter(|tag| SHORT_TAGS.contains(&&text[tag.clone()]));
    insert(text, '!', short_tags.map(|tag| tag.start))
}

/// Quotes the integers that do not fit in 64 bits, such as a parcel's tracking number. JSON values
/// cannot hold them as numbers.
fn with_long_integers_quoted(text: &str) -> Cow<'_, str> {
    let long_integers = events(text).filter_map(|(event, span)| match event {
        Event::Scalar { value, style: ScalarStyle::Plain { .. }, tag: None, .. }
            if is_long_integer(&value) =>
        {
            span.byte_range()
        }
        _ => None,
    });
    insert(text, '"', long_integers.flat_map(|word| [word.start, word.end]))
}

/// Whether `word` is an integer that needs more than 64 bits.
fn is_long_integer(word: &str) -> bool {
    let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
    let (digits, radix) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (digits, 16),
        Some(("0o", digits)) => (digits, 8),
        Some(("0b", digits)) => (digits, 2),
        _ => (unsigned, 10),
    };
    let digits = digits.replace('_', "");
    if digits.is_empty() || !digits.chars().all(|digit| digit.is_digit(radix)) {
        return false;
    }

    let limit = if word.starts_with('-') { i64::MIN.unsigned_abs() } else { u64::MAX };
    !u64::from_str_radix(&digits, radix).is_ok_and(|size| size <= limit)
}

/// The parser's events, up to the first syntax error. Reading the text reports that error.
fn events(text: &str) -> impl Iterator<Item = (Event<'_>, Span)> {
    Parser::new_from_str(text).map_while(Result::ok)
}

/// Inserts `character` at each of the byte `offsets`, which must be in ascending order.
fn insert(text: &str, character: char, offsets: impl Iterator<Item = usize>) -> Cow<'_, str> {
    let mut edited = String::new();
    let mut copied = 0;
    for offset in offsets {
        edited.push_str(&text[copied..offset]);
        edited.push(character);
        copied = offset;
    }
    if edited.is_empty() { Cow::Borrowed(text) } else { Cow::Owned(edited + &text[copied..]) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use serde_json::{Value, json};

    #[test]
    fn a_number_or_boolean_may_be_quoted_where_nothing_else_is_allowed() {
        #[derive(Debug, PartialEq, Deserialize)]
        struct Card {
            limit: u32,
            wide: bool,
            share: f64,
            any: Value,
        }

        let card = from_str("{ limit: '10', wide: \"true\", share: '0.5', any: '10' }");
        assert_eq!(card.ok(), Some(Card { limit: 10, wide: true, share: 0.5, any: json!("10") }));
    }

    #[test]
    fn codes_that_resemble_numbers_stay_text() {
        for code in [
            "0B10",
            "0X12",
            "94001118992231974284",
            "9400111899223197428494001118992231974284",
            "-9223372036854775809",
            "99_999_999_999_999_999_999",
            "0xa3f5c2d19b7e4f60a1b2c3d4e5f60718",
        ] {
            let text = format!("\u{feff}é: {code} # note\nlist: [{code}, {code} ]\n{code}: 1");
            let expected = json!({ "é": code, "list": [code, code], code: 1 });
            assert_eq!(from_str::<Value>(&text).ok().as_ref(), Some(&expected), "{code}");
            assert_eq!(from_str_literally::<Value>(&text).ok(), Some(expected), "{code}");
        }
    }

    #[test]
    fn integers_of_up_to_64_bits_stay_numbers() {
        let read = from_str::<Value>("[18446744073709551615, -9223372036854775808, 0x10]");
        assert_eq!(read.ok(), Some(json!([u64::MAX, i64::MIN, 16])));
    }

    #[test]
    fn a_type_tag_may_have_one_exclamation_mark() {
        let text =
            "\u{feff}é: !str 5\nb: !!str 6\nc: !seq [!int '7']\nd: say !str\ne: '!str' # !str";
        let expected = json!({ "é": "5", "b": "6", "c": [7], "d": "say !str", "e": "!str" });
        assert_eq!(from_str::<Value>(text).ok(), Some(expected));
    }
}
