//! Removes secrets from whatever a receiver sends back, before it reaches a timeline or a log.

use super::escapes;
use sojourn_journey::data::value::Value;

pub(super) const MASK: &str = "[redacted]";
/// Shorter secrets are not masked in results, where they would corrupt ordinary words.
const MIN_SECRET_LEN_IN_DATA: usize = 8;
/// A part of a URL that is at least this long may be a token.
const MIN_SECRET_LEN_IN_URL: usize = 16;
/// The number of characters of a response that an error quotes.
const MAX_QUOTED_CHARS: usize = 300;

/// The secrets that one request carried, longest first.
#[derive(Default)]
pub(super) struct Redactor(Vec<String>);

impl Redactor {
    pub fn add(&mut self, secret: &str) {
        if secret.is_empty() {
            return;
        }
        self.0.push(secret.to_owned());
        self.0.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        self.0.dedup();
    }

    /// Adds the parts of a URL that may be secret. With `is_secret`, that includes its whole path
    /// and query.
    pub fn add_url(&mut self, url: &url::Url, is_secret: bool) {
        let rest = &url[url::Position::BeforePath..];
        let is_token = |part: &&str| {
            let has_digit = part.contains(|c: char| c.is_ascii_digit());
            let is_long = part.len() >= MIN_SECRET_LEN_IN_URL;
            (is_long && (has_digit || is_secret))
                || (is_secret && has_digit && part.len() >= MIN_SECRET_LEN_IN_DATA)
        };
        for part in rest.split(['/', '?', '&', '=']).filter(is_token) {
            self.add(part);
        }
        if is_secret && rest != "/" {
            self.add(rest);
        }
    }

    fn mask(&self, text: &str, shortest: usize) -> String {
        self.0
            .iter()
            .filter(|secret| secret.len() >= shortest)
            .fold(text.to_owned(), |text, secret| {
                escapes::replace_in_any_encoding(&text, secret, MASK)
            })
    }

    /// Masks every secret in a text, however short.
    pub fn mask_text(&self, text: &str) -> String {
        self.mask(text, 0)
    }

    /// The start of a text as a single line, for an error message.
    pub fn quote(&self, text: &str) -> String {
        let masked = self.mask_text(text);
        let start = masked.trim().chars().take(MAX_QUOTED_CHARS);
        start.map(|c| if c.is_control() { ' ' } else { c }).collect()
    }

    /// Masks the secrets in a value's strings and keys.
    pub fn mask_value(&self, value: Value) -> Value {
        let mask = |text: &str| self.mask(text, MIN_SECRET_LEN_IN_DATA);
        match value {
            value if self.0.is_empty() => value,
            Value::String(text) => Value::String(mask(&text)),
            Value::List(list) => {
                Value::List(list.into_iter().map(|v| self.mask_value(v)).collect())
            }
            Value::Map(map) => {
                let entries = map.into_iter().map(|(k, v)| (mask(&k), self.mask_value(v)));
                Value::Map(entries.collect())
            }
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_masked_whichever_of_its_characters_are_escaped() {
        let mut redactor = Redactor::default();
        redactor.add("<a&'é 😀%41&");
        for echo in [
            "<a&'é 😀%41&",
            "&lt;a&amp;'é 😀%41&amp;",
            "&#60;a&#x26;&#039;&eacute; &#x1F600;&percnt;41&#38;",
            "&amp;lt;a&amp;amp;&amp;apos;é 😀%41&amp;amp;",
            r"\u003Ca\u0026amp;\'\u00e9 \ud83d\ude00%41\x26",
            "%26lt%3Ba%26amp%3b%26%2339%3Bé+😀%2541%26amp%3B",
            "%3ca%26%27%C3%A9+%f0%9f%98%80%2541%26",
        ] {
            assert_eq!(redactor.mask_text(&format!("&lt;{echo}%é")), "&lt;[redacted]%é");
        }
    }

    #[test]
    fn text_is_masked_once_partial_matches_exhaust_the_search_budget() {
        let mut redactor = Redactor::default();
        redactor.add(&("a".repeat(2_000) + "b"));
        assert!(redactor.mask_text(&"a".repeat(20_000)).ends_with(MASK));
        let references = "&a;".repeat(1_000);
        assert_eq!(redactor.mask_text(&references), references);
    }

    #[test]
    fn secrets_are_masked_in_every_encoding_and_before_truncation() {
        let mut redactor = Redactor::default();
        redactor.add("top/secret+1");
        let quoted = redactor.quote("top/secret+1 top%2Fsecret%2B1\ntop\\/secret+1");
        assert_eq!(quoted, "[redacted] [redacted] [redacted]");
        let long = format!("{}top/secret+1", "x".repeat(MAX_QUOTED_CHARS - 5));
        assert!(!redactor.quote(&long).contains("top"));
    }
}
