//! How YAML is read, for every kind of definition.
//!
//! Definitions are stored as text and parsed again when a node starts, so a text must keep its
//! meaning when the parser changes. The parser's own settings cannot make `0B10` a product code
//! where any value is allowed and a number where only a number is, so it accepts every spelling of
//! a number, and [`Numeral`] decides which of them are text.

use serde::de::DeserializeOwned;
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, Span};
use serde_saphyr::{Error, Options};
use std::borrow::Cow;
use std::ops::Range;

/// The type tags that may be written with one `!` in place of YAML's two.
const SHORT_TAGS: [&str; 8] =
    ["!binary", "!bool", "!float", "!int", "!map", "!null", "!seq", "!str"];

/// An unquoted word that the parser may read as a number, but that is not an ordinary one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Numeral {
    /// An integer with leading zeros or separators, such as `007` or `1_000`.
    Padded,
    /// A decimal integer of more than 64 bits, such as a parcel's tracking number.
    Long,
    /// A product code or a hash, such as `0B10`, `1_0.5` or 30 hexadecimal digits after `0x`.
    Code,
}

impl Numeral {
    /// Classifies `word`. Ordinary numbers, and words that are clearly text, give `None`.
    pub(crate) fn of(word: &str) -> Option<Numeral> {
        let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
        let is_numeric = unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.')
            && unsigned.chars().all(|c| c.is_ascii_alphanumeric() || "_.+-".contains(c));
        if !is_numeric {
            return None;
        }

        let (digits, radix) = match unsigned.split_at_checked(2) {
            Some(("0X" | "0O" | "0B", _)) => return Some(Numeral::Code),
            Some(("0x", digits)) => (digits, 16),
            Some(("0o", digits)) => (digits, 8),
            Some(("0b", digits)) => (digits, 2),
            _ => (unsigned, 10),
        };
        let has_separators = digits.contains('_');
        let has_leading_zero = radix == 10 && digits.len() > 1 && digits.starts_with('0');
        let digits = digits.replace('_', "");
        if digits.is_empty() || !digits.chars().all(|digit| digit.is_digit(radix)) {
            return has_separators.then_some(Numeral::Code);
        }

        let limit = if word.starts_with('-') { i64::MIN.unsigned_abs() } else { u64::MAX };
        let fits = u64::from_str_radix(&digits, radix).is_ok_and(|size| size <= limit);
        match (fits, has_separators || has_leading_zero) {
            (true, false) => None,
            (true, true) if !(has_separators && has_leading_zero) => Some(Numeral::Padded),
            (false, false) if radix == 10 => Some(Numeral::Long),
            _ => Some(Numeral::Code),
        }
    }
}

/// Parses a dashboard, a path definition or a contact policy.
///
/// # Errors
/// The text is not YAML, or does not describe a `T`.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    from_str_with(text, &[Numeral::Long, Numeral::Code], options())
}

/// Like [`from_str`], but `no`, `007` and `1_000` are text, as they are in journeys.
///
/// # Errors
/// The text is not YAML, or does not describe a `T`.
pub fn from_str_literally<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    from_str_with(text, &[Numeral::Padded, Numeral::Long, Numeral::Code], literal_options())
}

/// Quotes the numerals of the `quoted` kinds, so that they are numbers only in fields that take
/// nothing else.
fn from_str_with<T: DeserializeOwned>(
    text: &str,
    quoted: &[Numeral],
    options: Options,
) -> Result<T, Error> {
    let text = with_standard_tags(text);
    let text = edit(&text, |node| node.drop_meaningless_tag());
    let text = edit(&text, |node| node.quote_numeral(quoted));
    serde_saphyr::from_str_with_options(&text, options)
}

fn options() -> Options {
    serde_saphyr::options! {
        // `max: "3"` is a number where only a number is allowed.
        coerce_quoted_scalars: true,
        reject_tagged_field_names: false,
    }
}

/// The options under which `no` is text.
pub(crate) fn literal_options() -> Options {
    let mut options = options();
    options.strict_booleans = true;
    options
}

/// Rewrites the type tags that the parser would ignore or refuse. A line without tags keeps its
/// columns, so a reader that reports them uses this and asks [`Numeral`] about each number itself.
pub(crate) fn with_standard_tags(text: &str) -> Cow<'_, str> {
    if !text.contains('!') {
        return Cow::Borrowed(text);
    }
    let text = edit(text, |node| node.lengthen_tag());
    edit(&text, |node| node.obey_tag()).into()
}

/// Prepares a test file, whose fields are read by Serde. Numerals that are text in a journey are
/// quoted, so that they are numbers only in fields that take nothing else. Each moves the later
/// columns of its line by two.
pub(crate) fn with_codes_quoted(text: &str) -> String {
    edit(&with_standard_tags(text), |node| node.quote_numeral(&[Numeral::Padded, Numeral::Code]))
}

/// Applies at most one edit to each node, up to the first syntax error. Reading the result reports
/// that error.
fn edit(text: &str, change: impl Fn(&SourceNode<'_>) -> Option<Edit>) -> String {
    let events = Parser::new_from_str(text).map_while(Result::ok);
    let edits = events.filter_map(|(event, span)| change(&SourceNode { text, event, span }));

    let mut edited = String::new();
    let mut copied = 0;
    for (range, replacement) in edits {
        edited.push_str(&text[copied..range.start]);
        edited.push_str(&replacement);
        copied = range.end;
    }
    edited + &text[copied..]
}

/// A range of bytes, and the text that replaces it.
type Edit = (Range<usize>, String);

/// One of the parser's events, with its place in `text`.
struct SourceNode<'t> {
    text: &'t str,
    event: Event<'t>,
    span: Span,
}

impl SourceNode<'_> {
    /// Writes `!str` as `!!str`, and likewise for the other [`SHORT_TAGS`].
    fn lengthen_tag(&self) -> Option<Edit> {
        let range = self.span.tag_span()?.byte_range()?;
        let tag = &self.text[range.clone()];
        SHORT_TAGS.contains(&tag).then(|| (range, format!("!{tag}")))
    }

    /// Lets a tag win over its value's spelling: `!!null x` is null, and `!!int 1_0` a number.
    fn obey_tag(&self) -> Option<Edit> {
        let (value, _) = self.event.scalar().filter(|(value, _)| !value.is_empty())?;
        match self.event.tag()?.core_suffix()? {
            "null" => Some((self.span.byte_range()?, "~".to_owned())),
            _ => self.quote_numeral(&[Numeral::of(value)?]),
        }
    }

    /// Removes a value's tag if it names no type. After a bare `!`, the value is quoted text.
    fn drop_meaningless_tag(&self) -> Option<Edit> {
        let (value, _) = self.event.scalar().filter(|(value, _)| !value.is_empty())?;
        let tag = self.span.tag_span()?.byte_range()?;
        let source = self.span.byte_range()?;
        let name = &self.text[tag.clone()];
        let is_adjacent = self.text[tag.end..source.start].trim_matches(' ').is_empty();
        if !is_adjacent || name.starts_with("!!") || name.starts_with("!<") {
            return None;
        }

        match name {
            "!" => Some((tag.start..source.end, serde_json::Value::from(value).to_string())),
            _ => Some((tag.start..source.start, String::new())),
        }
    }

    fn quote_numeral(&self, kinds: &[Numeral]) -> Option<Edit> {
        let (value, ScalarStyle::Plain { .. }) = self.event.scalar()? else { return None };
        let range = self.span.byte_range()?;
        kinds.contains(&Numeral::of(value)?).then(|| (range, format!("\"{value}\"")))
    }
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
    fn a_field_that_takes_only_a_number_reads_every_spelling_of_one() {
        #[derive(Debug, Deserialize)]
        struct Cap {
            at_most: u32,
        }

        for three in ["0X3", "0B11", "0O3", "0x3", "0b1_1", "!!int 0X3", "! 3", "!count '3'"] {
            let text = format!("at_most: {three}");
            assert_eq!(from_str::<Cap>(&text).map(|cap| cap.at_most).ok(), Some(3), "{three}");
        }
        assert_eq!(from_str_literally::<f64>("007").ok(), Some(7.0));
    }

    #[test]
    fn a_tag_wins_over_the_spelling_of_its_value() {
        let text = "[!!null x, !null 'x', !!int 1_0, !!float 007, 1_0, 007]";
        let expected = json!([null, null, 10, 7.0, "1_0", "007"]);
        assert_eq!(from_str_literally::<Value>(text).ok(), Some(expected));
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
