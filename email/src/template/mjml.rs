//! MJML templates and layouts. Each is compiled once, to an HTML document that still has its Liquid,
//! so customers' values never reach the MJML compiler.
//!
//! `parse` reads the elements and checks them against `grammar`, `cascade` works out their
//! attributes, `render` has `mrml` generate the HTML, and `nesting` puts a template in a layout.
//! `inline_styles` stands in for a CSS inliner.

mod cascade;
mod grammar;
mod inline_styles;
mod nesting;
mod parse;
mod render;
#[cfg(test)]
mod tests;

pub(super) use nesting::{MjmlLayout, MjmlTemplate};

use super::error::SyntaxError;
use super::header::Sections;
use sojourn_journey::language::template::Syntax;
use sojourn_journey::language::template::html::{self, Token};
use std::collections::BTreeMap;

/// The name of the element that stands for a layout's `{{ content }}` among its sections.
const CONTENT_SLOT_ELEMENT_NAME: &str = "slot";

/// Whether the text of a template or layout is meant as MJML: apart from comments, its body starts
/// with `<mjml>` or ends with `</mjml>`. Either is enough, so that a mistake at the other end is
/// reported.
pub fn is_mjml(text: &str) -> bool {
    let Ok(sections) = Sections::split(text, Syntax::Liquid) else { return false };
    let body = sections.body();
    let mut tokens = html::tokens(&body)
        .filter(|token| !matches!(token, Token::Comment(_)) && !token.source().trim().is_empty());

    let starts = matches!(tokens.next(), Some(Token::Tag(tag)) if tag.name == "mjml");
    let ends = matches!(tokens.last(), Some(Token::Tag(tag)) if tag.name == "mjml" && tag.closing);
    starts || ends
}

/// A warning if the HTML of a message still has MJML elements in it.
pub(super) fn uncompiled_mjml_warning(html: &str) -> Option<String> {
    let is_mjml_tag = |token| matches!(token, Token::Tag(tag) if tag.name.starts_with("mj-"));
    html::tokens(html).any(is_mjml_tag).then(|| {
        "mail clients cannot show MJML elements: put the whole message inside <mjml><mj-body>"
            .to_owned()
    })
}

type Attributes = BTreeMap<String, String>;

/// The parts of an `<mjml>` element.
#[derive(Clone, Debug, Default)]
struct Document {
    /// The Liquid tags above `<mjml>`.
    preamble: String,
    attributes: Attributes,
    head: Vec<Element>,
    body: Element,
}

#[derive(Clone, Debug, Default)]
struct Element {
    name: String,
    /// The line of the start tag in the template's whole text.
    line: usize,
    attributes: Attributes,
    children: Vec<Element>,
    /// The HTML, CSS or text inside an element such as `mj-text`, as it is written.
    content: String,
}

impl Element {
    fn with_content(name: &str, content: &str) -> Element {
        Element { name: name.to_owned(), content: content.to_owned(), ..Element::default() }
    }

    fn with_children(name: &str, children: Vec<Element>) -> Element {
        Element { name: name.to_owned(), children, ..Element::default() }
    }

    fn with_attribute(name: &str, attribute: &str, value: &str) -> Element {
        let attributes = Attributes::from([(attribute.to_owned(), value.to_owned())]);
        Element { name: name.to_owned(), attributes, ..Element::default() }
    }

    /// The value of an attribute; empty if it is not set.
    fn attribute(&self, name: &str) -> &str {
        self.attributes.get(name).map_or("", String::as_str)
    }

    /// The elements with this name inside this one, at any depth.
    fn descendants(&self, name: &str) -> Vec<&Element> {
        let mut found = Vec::new();
        for child in &self.children {
            found.extend((child.name == name).then_some(child));
            found.extend(child.descendants(name));
        }
        found
    }

    /// An error whose message continues a sentence that starts with this element.
    fn error(&self, why: &str) -> SyntaxError {
        let name = sojourn_journey::problem::shorten(&self.name);
        SyntaxError::from(format!("<{name}> {why}")).at_line(self.line)
    }
}
