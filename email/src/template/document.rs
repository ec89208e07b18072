//! Whole HTML documents: recognising one, and marking its language.

use super::language::{is_right_to_left, primary_subtag};
use sojourn_journey::language::template::html::{self, Token};
use sojourn_journey::language::template::{MARKER_CLOSE, MARKER_OPEN};

/// Whether `text` is a whole HTML document. Comments and placeholders for Liquid tags may precede
/// its first tag.
pub(super) fn is_document(text: &str) -> bool {
    // Text and markup between Liquid tags may belong to a `capture` rather than to the message.
    let mut after_liquid = false;
    let mut at_start = true;
    for token in html::tokens(text.trim_start_matches('\u{feff}')) {
        match token {
            _ if !at_start && !after_liquid => return false,
            Token::Comment(start) if start.to_ascii_lowercase().starts_with("<!doctype") => {
                return at_start;
            }
            Token::Tag(tag) if ["html", "head", "body"].contains(&tag.name.as_str()) => {
                return at_start;
            }
            Token::Tag(_) => at_start = false,
            Token::Text(text) if !text.trim().is_empty() => {
                after_liquid |= text.trim_start().starts_with(MARKER_OPEN);
                at_start = after_liquid && text.trim_end().ends_with(MARKER_CLOSE);
            }
            _ => {}
        }
    }
    false
}

/// Whether HTML has a root element or a body of its own.
pub(super) fn has_root_element(html: &str) -> bool {
    html::tokens(html)
        .any(|token| matches!(token, Token::Tag(tag) if tag.name == "html" || tag.name == "body"))
}

/// Sets `lang` and `dir` on the root element. An existing `lang` is replaced only if `is_certain`
/// and it names another language, which can happen with a shared layout.
pub(super) fn set_language(document: &mut String, language: &str, is_certain: bool) {
    let mut start = 0;
    let root = html::tokens(document).find_map(|token| match token {
        Token::Tag(tag) if tag.name == "html" || tag.name == "body" => Some(tag),
        other => {
            start += other.source().len();
            None
        }
    });
    let Some(root) = root else { return };
    let own = root.attribute("lang").filter(|own| !own.is_empty());
    let agrees =
        own.is_none_or(|own| primary_subtag(own).eq_ignore_ascii_case(primary_subtag(language)));
    let has_direction = root.attribute("dir").is_some();
    if (!is_certain && (own.is_some() || has_direction))
        || (own.is_some() && agrees && has_direction)
    {
        return;
    }
    let direction = if is_right_to_left(language) { "rtl" } else { "ltr" };
    let is_replaced = |name: &str| ["lang", "xml:lang", "dir"].contains(&name);
    let rewritten = root.rewrite(|attribute| is_replaced(&attribute.name).then(String::new));
    let rest = rewritten.trim_end_matches('>');
    let range = start..start + root.source.len();
    let marked = format!("{rest} lang=\"{language}\" dir=\"{direction}\">");
    document.replace_range(range, &marked);
}
