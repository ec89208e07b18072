//! The UTM tags of a broadcast, which tell web analytics that a visit came from its email.

use sojourn_email::content::RenderedContent;
use sojourn_email::entities::decode;
use sojourn_journey::language::template::html::{self, Token};
use sojourn_journey::language::template::{escape_html, url};
use std::collections::BTreeMap;

/// Punctuation that may follow a URL in the text part.
const CLOSING_PUNCTUATION: [char; 9] = [')', '>', '.', ',', ';', ':', '!', '?', '"'];
const MAX_CLOSING_PUNCTUATION_CHARS: usize = 4;

/// A broadcast's name needs no escaping in a URL.
fn query_string_for_broadcast(broadcast: &str) -> String {
    format!("utm_source=sojourn&utm_medium=email&utm_campaign={broadcast}")
}

fn split_fragment(link: &str) -> (&str, &str) {
    link.split_at(link.find('#').unwrap_or(link.len()))
}

/// A link with the tags; `None` if it is not a web link, or its author has tagged it.
fn add_utm_tags_if_untagged_web_link(link: &str, broadcast: &str) -> Option<String> {
    url::split_scheme(link).filter(|(scheme, _)| scheme == "http" || scheme == "https")?;
    let (page, fragment) = split_fragment(link);
    let is_tag = |parameter: &str| {
        ["utm_source=", "utm_medium=", "utm_campaign="].iter().any(|key| parameter.starts_with(key))
    };
    let separator = match page.split_once('?') {
        Some((_, query)) if query.split('&').any(is_tag) => return None,
        Some(_) => '&',
        None => '?',
    };
    Some(format!("{page}{separator}{}{fragment}", query_string_for_broadcast(broadcast)))
}

/// A link as its author wrote it, if the broadcast has tagged it.
pub fn without_utm_tags(link: &str, broadcast: &str) -> Option<String> {
    let (page, fragment) = split_fragment(link);
    let page = page
        .strip_suffix(query_string_for_broadcast(broadcast).as_str())?
        .strip_suffix(['?', '&'])?;
    Some(format!("{page}{fragment}"))
}

/// Tags the web links in both parts of an email.
pub(super) fn tag_links(content: &mut RenderedContent, broadcast: &str) {
    let Some(source) = &content.html else { return };
    let mut replacements = BTreeMap::new();
    let mut rewritten = String::with_capacity(source.len());
    for token in html::tokens(source) {
        match &token {
            Token::Tag(tag) if tag.name == "a" || tag.name == "area" => {
                rewritten.push_str(&tag.rewrite(|attribute| {
                    let old = decode((attribute.name == "href").then_some(attribute.value)?);
                    let new = add_utm_tags_if_untagged_web_link(old.trim(), broadcast)?;
                    let href = format!("href=\"{}\"", escape_html(&new));
                    // The text part encodes a URL, unless it is also the link's label.
                    replacements.insert(url::normalize(&old), url::normalize(&new));
                    replacements.insert(old.trim().to_owned(), new);
                    Some(href)
                }));
            }
            _ => rewritten.push_str(token.source()),
        }
    }
    content.html = Some(rewritten);

    if let Some(text) = &mut content.text {
        *text = text
            .split_inclusive(char::is_whitespace)
            .map(|word| {
                replace_link_in_word(word, &replacements).unwrap_or_else(|| word.to_owned())
            })
            .collect();
    }
}

/// Replaces the link in one word of the text part.
fn replace_link_in_word(word: &str, replacements: &BTreeMap<String, String>) -> Option<String> {
    let (before, rest) = word.split_at(word.find("http")?);
    let mut link = rest.trim_end();
    for _ in 0..=MAX_CLOSING_PUNCTUATION_CHARS {
        if let Some(new) = replacements.get(link) {
            return Some(format!("{before}{new}{}", &rest[link.len()..]));
        }
        link = link.strip_suffix(CLOSING_PUNCTUATION)?;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const TAGS: &str = "utm_source=sojourn&utm_medium=email&utm_campaign=may";

    #[test]
    fn utm_tags_are_appended_to_a_links_query_and_can_be_removed() {
        for (link, expected) in [
            ("https://a.org", "https://a.org?TAGS"),
            ("http://a.org/?b=1#top", "http://a.org/?b=1&TAGS#top"),
            ("https://a.org/#/cart?b=1", "https://a.org/?TAGS#/cart?b=1"),
            ("https://a.org/?utm_content=logo", "https://a.org/?utm_content=logo&TAGS"),
        ] {
            let expected = expected.replace("TAGS", TAGS);
            assert_eq!(without_utm_tags(&expected, "may").as_deref(), Some(link));
            assert_eq!(add_utm_tags_if_untagged_web_link(link, "may"), Some(expected));
        }
    }

    #[test]
    fn utm_tags_are_not_added_to_tagged_links_or_non_web_links() {
        for link in ["https://a.org/?b=1&utm_source=x", "mailto:a@a.org", "unsubscribe:", "#top"] {
            assert_eq!(add_utm_tags_if_untagged_web_link(link, "may"), None, "{link}");
        }
    }

    #[test]
    fn utm_tags_are_added_only_to_links_in_the_html_and_text_parts() {
        let html = r#"<link href="https://a.org/f"><a href="https://a.org/?b=1&amp;c=2">Go</a>"#;
        let mut content = RenderedContent {
            html: Some(html.to_owned()),
            text: Some("Go (https://a.org/?b=1&c=2).\nhttps://a.org/f".to_owned()),
            ..RenderedContent::default()
        };
        tag_links(&mut content, "may");

        let escaped = format!("c=2&{TAGS}").replace('&', "&amp;");
        assert_eq!(content.html, Some(html.replace("c=2", &escaped)));
        let text = format!("Go (https://a.org/?b=1&c=2&{TAGS}).\nhttps://a.org/f");
        assert_eq!(content.text, Some(text));
    }
}
