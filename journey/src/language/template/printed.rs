//! A printed value. It remembers what filters such as `escape` did to it, so that its context does not encode it twice.

use super::liquid::Fragment;
use super::{escape_html, url};
use std::sync::Arc;

/// A joined text with more parts than this forgets them, and filters can no longer edit it as a link.
const MAX_KEPT_PARTS: usize = 256;
/// A dummy URL prefix, used to encode a value as a query parameter.
const PARAMETER: &str = "https:?";
/// A dummy URL prefix, used to encode a value as a path segment.
const SEGMENT: &str = "https://host/";

/// The encodings that a template's filters have applied. They never exempt a value from escaping.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Encoded {
    pub html: bool,
    pub url: bool,
    pub breaks: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Printed {
    pub text: String,
    pub encoded: Encoded,
    /// A joined text as a URL, with the values in it encoded.
    pub link: Option<String>,
    /// The fragments that `link` was joined from, flattened to one level.
    pub parts: Option<Arc<[Fragment]>>,
    /// Whether the value stands within a path segment or parameter of the text that it is a part of.
    pub is_component: bool,
}

impl From<String> for Printed {
    fn from(text: String) -> Printed {
        Printed::new(text, Encoded::default())
    }
}

impl Printed {
    pub fn new(text: String, encoded: Encoded) -> Printed {
        Printed {
            text,
            encoded,
            ..Printed::default()
        }
    }

    /// Joins the author's texts and values. If the result is used as a URL, a value cannot leave the parameter or extend
    /// the host that the author wrote before it. Elsewhere it may be a whole path or query, unless it is a component.
    pub fn join(parts: &[Fragment], encoded: Encoded) -> Printed {
        let mut link = String::new();
        let mut in_parameter = false;
        let written = |at: usize| match parts.get(at) {
            Some(Fragment::Text(text)) => text.as_str(),
            _ => "",
        };
        for (at, part) in parts.iter().enumerate() {
            let before = at.checked_sub(1).map_or("", written);
            match part {
                Fragment::Text(text) => link.push_str(text),
                Fragment::Value(value) if !in_parameter && ends_in_authority(before) => {
                    link.push_str(&value.in_url(before, written(at + 1)));
                }
                Fragment::Value(value) if value.is_component && !in_parameter => {
                    link.push_str(&value.in_url(SEGMENT, ""));
                }
                Fragment::Value(Printed {
                    link: Some(text),
                    is_component: false,
                    ..
                }) => link.push_str(text),
                Fragment::Value(value) if in_parameter => {
                    link.push_str(&value.in_url(PARAMETER, ""));
                }
                Fragment::Value(value) => link.push_str(&value.text),
            }
            in_parameter = ends_in_parameter(part, in_parameter);
        }
        let text: String = parts.iter().map(Fragment::text).collect();
        let link = (link != text).then_some(link);
        let parts = link.as_ref().map(|_| leaves(parts));
        Printed {
            parts: parts.filter(|p| p.len() <= MAX_KEPT_PARTS).map(Arc::from),
            link,
            ..Printed::new(text, encoded)
        }
    }

    /// The value for running text, if it is a joined text with URLs that mail clients would turn into links.
    pub fn bare_link(&self) -> Option<Printed> {
        let link = self.link.as_ref()?;
        let is_one_link = url::is_link(link) && !link.contains(char::is_whitespace);
        let Some(parts) = self.parts.as_ref().filter(|_| !is_one_link) else {
            let has_link = url::is_link(link) || link.contains("://");
            return has_link.then(|| Printed::new(link.clone(), self.encoded));
        };
        let mut text = String::new();
        for (at, part) in parts.iter().enumerate() {
            let after = parts.get(at + 1).map_or("", Fragment::text);
            let encoded = match part {
                Fragment::Text(_) => None,
                Fragment::Value(value) => url::in_word(url::last_word(&text))
                    .filter(|url| value.is_component || ends_in_authority(url))
                    .map(|url| value.in_url(&url, after)),
            };
            text.push_str(encoded.as_deref().unwrap_or(part.text()));
        }
        Some(Printed::new(text, self.encoded))
    }

    /// The value for HTML text or a quoted attribute.
    pub fn in_html(&self) -> String {
        let escape = if self.encoded.html {
            escape_once
        } else {
            escape_html
        };
        match self.encoded.breaks {
            true => escape(&self.text.replace("<br />\n", "\n").replace("<br />", "\n")),
            false => escape(&self.text),
        }
    }

    /// The value for its place in a URL.
    pub fn in_url(&self, before: &str, after: &str) -> String {
        // A link within another link's parameter is decoded once before it is followed.
        let is_followed = |link: &&String| {
            url::is_link(link) || url::encode(before, link, after).ends_with(&url::normalize(link))
        };
        let link = self.link.as_ref().filter(is_followed);
        let mut text = link.unwrap_or(&self.text).clone();
        if self.encoded.html {
            for character in ["<", ">", "\"", "'", "&"] {
                text = text.replace(&escape_html(character), character);
            }
        }
        if self.encoded.url && link.is_none() && !before.trim().is_empty() {
            // Only the query of a web address reads `+` as a space.
            if before.starts_with("http") && before.contains('?') {
                return url::escape(&text, "%+*");
            }
            text = url_decode(&text).unwrap_or(text);
        }
        url::encode(before, &text, after)
    }
}

/// Whether a value after this text is in a URL's host, or is the recipient of `mailto:` or the like.
fn ends_in_authority(text: &str) -> bool {
    match text.split_once("://") {
        Some((_, host)) => !host.contains(['/', '?', '#', ' ', '\n']),
        None => ["mailto:", "tel:", "sms:"].contains(&text),
    }
}

/// Whether `part` ends inside the value of a URL parameter. `starts_in_one` is whether it starts inside such a value.
fn ends_in_parameter(part: &Fragment, starts_in_one: bool) -> bool {
    match part {
        Fragment::Text(text)
        | Fragment::Value(Printed {
            link: Some(text),
            is_component: false,
            ..
        }) => {
            let last = text.chars().rfind(|c| "?&#= \n".contains(*c));
            last.map_or(starts_in_one, |last| last == '=')
        }
        // A value may be the start of a URL, up to one of its parameters.
        Fragment::Value(Printed {
            text, is_component, ..
        }) => starts_in_one || (!is_component && text.ends_with('=') && text.contains('?')),
    }
}

/// Replaces joined values by their parts, and marks the values in parameters as components.
pub(super) fn leaves(parts: &[Fragment]) -> Vec<Fragment> {
    let mut leaves = Vec::with_capacity(parts.len());
    for part in parts {
        match part {
            Fragment::Value(Printed {
                parts: Some(inner),
                is_component: false,
                ..
            }) => leaves.extend_from_slice(inner),
            other => leaves.push(other.clone()),
        }
    }
    let mut in_parameter = false;
    for leaf in &mut leaves {
        if let Fragment::Value(value) = leaf {
            value.parts = None;
            value.is_component |= in_parameter && value.link.is_none();
        }
        in_parameter = ends_in_parameter(leaf, in_parameter);
    }
    leaves
}

/// Marks the values that a capture prints within a path or query, so that they stay there if a filter joins its parts.
pub(super) fn mark_components(parts: &mut [Fragment]) {
    let mut is_inside = false;
    for part in parts {
        match part {
            Fragment::Text(text) => {
                let ends_word = |c: char| c.is_whitespace() || "<>\"".contains(c);
                let word = text.rsplit(ends_word).next().unwrap_or_default();
                let path = word.split_once("://").map_or(word, |(_, rest)| rest);
                is_inside =
                    (is_inside && word.len() == text.len()) || path.contains(['/', '?', '#', '=']);
            }
            Fragment::Value(value) => value.is_component |= is_inside,
        }
    }
}

/// Escapes a text for HTML, but keeps its character references.
pub(super) fn escape_once(text: &str) -> String {
    let mut parts = text.split('&');
    let mut escaped = escape_html(parts.next().unwrap_or_default());
    for part in parts {
        let name = part.split_once(';').map_or("", |(name, _)| name);
        let is_reference = match name.strip_prefix('#') {
            Some(code) => !code.is_empty() && code.bytes().all(|b| b.is_ascii_digit()),
            None => !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphabetic()),
        };
        escaped.push_str(if is_reference { "&" } else { "&amp;" });
        escaped.push_str(&escape_html(part));
    }
    escaped
}

/// Decodes a form value; `None` if the result is not UTF-8.
pub(super) fn url_decode(text: &str) -> Option<String> {
    let text = text.replace('+', " ");
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let byte = part
            .get(..2)
            .and_then(|hex| u8::from_str_radix(hex, 16).ok());
        bytes.push(byte.unwrap_or(b'%'));
        bytes.extend(part.bytes().skip(byte.map_or(0, |_| 2)));
    }
    String::from_utf8(bytes).ok()
}
