//! Tells the links that an email's author wrote from those that arrived as data.
//!
//! An action's own texts are rendered long before the email is sent, and their values are not marked.
//! A finished link is therefore compared with the links in the email's source.

use super::CLOSING_PUNCTUATION;
use sojourn_email::entities::decode;
use sojourn_email::template::{Library, layout_name, normalise_template_name};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compiled::Body;
use sojourn_journey::language::template::url;

/// Stands for a `{{ … }}` in a written link. A normalised URL has no braces.
const VALUE_MARK: &str = "{";
/// The pieces between the slashes of `https://host`, which values may not supply.
const ORIGIN_SEGMENTS: usize = 3;
/// Further and longer links get no tags.
const MAX_LINKS_PER_TEXT: usize = 1_000;
const MAX_LINK_BYTES: usize = 2_048;

/// The web links in the source of an email, normalised.
#[derive(Clone, Debug, Default)]
pub(super) struct WrittenLinks(Vec<String>);

impl WrittenLinks {
    /// Adds the links of a template and its layout, in every language.
    pub fn add_template(&mut self, templates: &Library, name: &str) {
        let name = normalise_template_name(name);
        for variant in templates.with_variants(&name) {
            let layouts = layout_name(variant).into_iter().flat_map(|n| templates.with_variants(n));
            layouts.chain([variant]).for_each(|saved| self.add_text(&saved.text));
        }
    }

    /// Adds the links in the definition of an action, including those that it passes in `with`.
    pub fn add_action(&mut self, body: &Body) {
        match body {
            Body::Plain(value) => self.add_value(value),
            Body::Text(text) | Body::Html(text) => self.add_text(&text.source),
            Body::List(items) => items.iter().for_each(|item| self.add_action(item)),
            Body::Map(fields) => fields.values().for_each(|field| self.add_action(field)),
        }
    }

    fn add_value(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.add_text(text),
            Value::List(items) => items.iter().for_each(|item| self.add_value(item)),
            Value::Map(fields) => fields.values().for_each(|field| self.add_value(field)),
            _ => {}
        }
    }

    pub fn add_text(&mut self, source: &str) {
        for (start, _) in source.match_indices("http").take(MAX_LINKS_PER_TEXT) {
            let end = source.floor_char_boundary(start + MAX_LINK_BYTES);
            let link = leading_link(&source[start..end]);
            // These characters may be part of the link, or the markup that ends it.
            if let Some(end) = link.find(['\'', ')', ']', '*']) {
                self.0.push(link[..end].trim_end_matches(CLOSING_PUNCTUATION).to_owned());
            }
            self.0.push(link.trim_end_matches(CLOSING_PUNCTUATION).to_owned());
        }
    }

    /// Whether the author wrote this link. Values may fill in the segments of its path, but not its
    /// host, query or fragment.
    pub fn contains(&self, link: &str) -> bool {
        let link = url::normalize(link);
        let (page, suffix) = split_after_path(link.trim_end_matches(CLOSING_PUNCTUATION));
        self.0.iter().any(|written| {
            let (written_page, written_suffix) = split_after_path(written);
            written_suffix == suffix && is_same_page(written_page, page)
        })
    }
}

/// The URL at the start of a template's source, with a mark for each value.
fn leading_link(mut source: &str) -> String {
    let ends_text = |c: char| c.is_whitespace() || matches!(c, '"' | '<' | '>' | '{' | '}');
    let mut link = String::new();
    loop {
        let (text, rest) = source.split_at(source.find(ends_text).unwrap_or(source.len()));
        link.push_str(&url::normalize(&decode(text)));

        let Some((_, after)) = rest.strip_prefix("{{").and_then(|rest| rest.split_once("}}"))
        else {
            return link;
        };
        link.push_str(VALUE_MARK);
        source = after;
    }
}

fn split_after_path(link: &str) -> (&str, &str) {
    link.split_at(link.find(['?', '#']).unwrap_or(link.len()))
}

fn is_same_page(written: &str, page: &str) -> bool {
    let is_same = |(place, (written, segment)): (usize, (&str, &str))| {
        written == segment || (place >= ORIGIN_SEGMENTS && written.contains(VALUE_MARK))
    };
    written.split('/').count() == page.split('/').count()
        && written.split('/').zip(page.split('/')).enumerate().all(is_same)
}
