//! Reads the elements of an MJML document. Liquid is blanked out byte for byte, so that its quotes
//! and angle brackets are not taken for markup, and every position is also one in the source.

use super::{Attributes, CONTENT_SLOT_ELEMENT_NAME, Document, Element, SyntaxError, grammar};
use crate::template::layout::split_at_slot;
use sojourn_journey::language::template::Template;
use sojourn_journey::language::template::html::{self, Tag, Token};
use sojourn_journey::problem::shorten;
use std::collections::BTreeMap;

const MAX_DOCUMENT_ELEMENTS: usize = 2_000;
/// Replaces each byte of Liquid.
const LIQUID_MASK_CHAR: char = '\u{1}';

/// Whether a document is a layout's, and so has `{{ content }}`.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum DocumentRole {
    Template,
    Layout,
}

/// Reads a body that starts at `first_line` of its template's text.
pub(super) fn read(
    body: &Template,
    first_line: usize,
    role: DocumentRole,
) -> Result<Document, SyntaxError> {
    let source = body.source.as_str();
    let mut masked = String::with_capacity(source.len());
    let mut liquid = BTreeMap::new();
    for range in body.liquid_ranges() {
        masked.push_str(&source[masked.len()..range.start]);
        masked.extend(std::iter::repeat_n(LIQUID_MASK_CHAR, range.len()));
        liquid.insert(range.start, &source[range]);
    }
    masked.push_str(&source[masked.len()..]);

    let mut reader =
        Reader { source, masked: &masked, liquid, role, at: 0, line: first_line, elements: 0 };
    reader.read_document()
}

/// What can be found between elements.
enum MarkupItem<'a> {
    Start(Tag<'a>),
    End(String),
    /// A Liquid tag that prints nothing itself.
    LiquidTag(&'a str),
    /// A comment that holds a Liquid tag, or markup for Outlook.
    ActiveComment(&'a str),
    /// Text, or Liquid that prints some.
    Text(&'a str),
}

struct Reader<'a> {
    source: &'a str,
    masked: &'a str,
    /// Liquid's tags and outputs, by their position.
    liquid: BTreeMap<usize, &'a str>,
    role: DocumentRole,
    at: usize,
    line: usize,
    elements: usize,
}

impl<'a> Reader<'a> {
    fn read_document(&mut self) -> Result<Document, SyntaxError> {
        let mut document = Document::default();
        let root = loop {
            match self.next_item() {
                Some((_, MarkupItem::LiquidTag(tag))) => document.preamble.push_str(tag),
                Some((line, MarkupItem::Start(tag))) if tag.name == "mjml" => {
                    let root = self.start_element(&tag, line)?;
                    break self.finish_element(root, &tag)?;
                }
                other => {
                    let line = other.map_or(self.line, |(line, _)| line);
                    return Err(error_at(
                        line,
                        "MJML must start with <mjml>: put header lines above `Subject:`, and everything else inside <mjml><mj-body>",
                    ));
                }
            }
        };
        if let Some((line, _)) = self.next_item() {
            return Err(error_at(line, "nothing can follow </mjml>: move it into <mj-body>"));
        }

        document.attributes = root.attributes;
        for child in root.children {
            if child.name == "mj-head" {
                document.head = child.children;
            } else {
                document.body = child;
            }
        }
        Ok(document)
    }

    /// Moves past this many bytes, and returns them as they are written.
    fn advance(&mut self, length: usize) -> &'a str {
        let passed = &self.source[self.at..self.at + length];
        self.at += length;
        self.line += passed.matches('\n').count();
        passed
    }

    fn rest(&self) -> &'a str {
        &self.masked[self.at..]
    }

    /// The next item and its line. Whitespace and comments without an effect are skipped.
    fn next_item(&mut self) -> Option<(usize, MarkupItem<'a>)> {
        loop {
            let rest =
                self.rest().trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
            self.advance(self.rest().len() - rest.len());
            let line = self.line;

            let item = if let Some(liquid) = self.liquid.get(&self.at).copied() {
                classify_liquid(self.advance(liquid.len()))
            } else if rest.starts_with("<!--") {
                let comment = self.advance(rest.find("-->").map_or(rest.len(), |end| end + 3));
                let is_active =
                    ["{%", "<!--[if", "[endif]"].iter().any(|part| comment.contains(part));
                is_active.then_some(MarkupItem::ActiveComment(comment))
            } else {
                let token = html::tokens(rest).next()?;
                let written = self.advance(token.source().len());
                match token {
                    Token::Tag(tag) if tag.closing => Some(MarkupItem::End(tag.name)),
                    Token::Tag(tag) => Some(MarkupItem::Start(tag)),
                    Token::Comment(_) if !written.starts_with("<![") => None,
                    _ => Some(MarkupItem::Text(written)),
                }
            };
            if let Some(item) = item {
                return Some((line, item));
            }
        }
    }

    /// The element that a start tag opens, without its content or children.
    fn start_element(&mut self, tag: &Tag<'a>, line: usize) -> Result<Element, SyntaxError> {
        self.elements += 1;
        if self.elements > MAX_DOCUMENT_ELEMENTS {
            let why =
                format!("the MJML has more than {MAX_DOCUMENT_ELEMENTS} elements: shorten it");
            return Err(error_at(line, &why));
        }

        let mut element =
            Element { name: tag.name.replace(LIQUID_MASK_CHAR, "?"), line, ..Element::default() };
        element.attributes = self.read_attributes(tag).map_err(|why| element.error(&why))?;
        grammar::check_attributes(&element)?;
        Ok(element)
    }

    fn read_attributes(&self, tag: &Tag<'a>) -> Result<Attributes, String> {
        let mut attributes = Attributes::new();
        for attribute in tag.attributes() {
            let name = &attribute.name;
            if name.contains(LIQUID_MASK_CHAR) {
                return Err("has Liquid between its attributes: put it inside an attribute's quotes, or around the element".to_owned());
            }
            if name.contains(['"', '\'', '<']) {
                return Err("is not a valid tag: check its quotes and its closing `>`".to_owned());
            }
            if attribute.value.contains(LIQUID_MASK_CHAR)
                && grammar::compiler_needs_attribute_value(name)
            {
                return Err(format!(
                    "cannot have Liquid in `{}`, which is needed to lay out the email: use `{{% if %}}` to choose between two elements",
                    shorten(name)
                ));
            }
            attributes
                .entry(name.clone())
                .or_insert_with(|| self.unmask_and_escape_quotes(attribute.value));
        }
        Ok(attributes)
    }

    /// The source of a slice of the masked text, escaped for use between double quotes.
    fn unmask_and_escape_quotes(&self, slice: &'a str) -> String {
        if slice.is_empty() {
            return String::new();
        }
        let pieces = slice.split('"').map(|piece| {
            let range = self.masked.substr_range(piece).expect("a slice of the masked text");
            &self.source[range]
        });
        Vec::from_iter(pieces).join("&quot;")
    }

    /// Reads what is inside an element, and its end tag.
    fn finish_element(
        &mut self,
        mut element: Element,
        tag: &Tag<'a>,
    ) -> Result<Element, SyntaxError> {
        if !is_self_closing(tag) {
            if grammar::TEXT_CONTENT_ELEMENTS.contains(&element.name.as_str()) {
                element.content = self.read_content(&element)?;
            } else {
                element.children = self.read_children(&element)?;
            }
        }
        grammar::check_children(&element)?;
        Ok(element)
    }

    /// Reads the end of a child of `mj-attributes`, which only carries attributes.
    fn finish_attribute_defaults_element(
        &mut self,
        element: Element,
        tag: &Tag<'a>,
    ) -> Result<Element, SyntaxError> {
        let is_empty = is_self_closing(tag)
            || matches!(self.next_item(), Some((_, MarkupItem::End(name))) if name == element.name);
        if is_empty {
            Ok(element)
        } else {
            Err(element.error("must be empty inside <mj-attributes>: end its tag with `/>`"))
        }
    }

    fn read_content(&mut self, element: &Element) -> Result<String, SyntaxError> {
        let rest = self.rest();
        let mut length = 0;
        for token in html::tokens(rest) {
            match token {
                Token::Tag(tag) if tag.closing && tag.name == element.name => {
                    let content = self.advance(length).trim();
                    self.advance(tag.source.len());
                    // The title is repeated in an attribute.
                    return Ok(match element.name.as_str() {
                        "mj-title" => self.unmask_and_escape_quotes(rest[..length].trim()),
                        _ => content.to_owned(),
                    });
                }
                Token::Tag(tag) if tag.name.starts_with("mj-") && !tag.closing => {
                    let inner = shorten(&tag.name);
                    let why =
                        format!("cannot contain <{inner}>: add </{}> before it", element.name);
                    return Err(element.error(&why));
                }
                other => length += other.source().len(),
            }
        }
        Err(unclosed_error(element))
    }

    fn read_children(&mut self, parent: &Element) -> Result<Vec<Element>, SyntaxError> {
        let name = parent.name.as_str();
        // The order of the head's elements is not kept, so a condition could not enclose one.
        let allows_liquid = name != "mj-head" && grammar::can_contain(name, "mj-raw");

        let mut children = Vec::new();
        loop {
            let (line, item) = self.next_item().ok_or_else(|| unclosed_error(parent))?;
            children.push(match item {
                MarkupItem::End(end) if end == name => return Ok(children),
                MarkupItem::End(end) => {
                    let why = format!("expected </{name}> to close line {}, but found </{}>", parent.line, shorten(&end));
                    return Err(error_at(line, &why));
                }
                MarkupItem::Start(tag) => self.read_child(name, &tag, line)?,
                MarkupItem::LiquidTag(text) | MarkupItem::ActiveComment(text) if allows_liquid => {
                    Element::with_content("mj-raw", text)
                }
                MarkupItem::LiquidTag(text) | MarkupItem::ActiveComment(text) => {
                    let why = format!("`{}` cannot be directly inside <{name}>: move it into an element's content or attribute", shorten(text));
                    return Err(error_at(line, &why));
                }
                MarkupItem::Text(text) => self.content_slot_element(name, text).ok_or_else(|| {
                    let why = format!("`{}` would not be shown inside <{name}>: put it in an <mj-text>", shorten(text.trim()));
                    error_at(line, &why)
                })?,
            });
        }
    }

    fn read_child(
        &mut self,
        parent: &str,
        tag: &Tag<'a>,
        line: usize,
    ) -> Result<Element, SyntaxError> {
        let child = self.start_element(tag, line)?;
        grammar::check_placement(&child, parent)?;
        if parent == "mj-attributes" {
            return self.finish_attribute_defaults_element(child, tag);
        }

        let child = self.finish_element(child, tag)?;
        let slot =
            self.content_slot_element(parent, &child.content).filter(|_| child.name == "mj-raw");
        Ok(slot.unwrap_or(child))
    }

    /// The element for `text`, if that is a layout's `{{ content }}` in a place that can show it.
    fn content_slot_element(&self, parent: &str, text: &str) -> Option<Element> {
        if self.role != DocumentRole::Layout || split_at_slot(text) != Some(("", "")) {
            return None;
        }
        if grammar::can_contain(parent, "mj-section") {
            return Some(Element::with_content(CONTENT_SLOT_ELEMENT_NAME, text));
        }
        grammar::can_contain(parent, "mj-text").then(|| Element::with_content("mj-text", text))
    }
}

/// The item for a Liquid tag or output; `None` for a comment.
fn classify_liquid(liquid: &str) -> Option<MarkupItem<'_>> {
    let Some(inner) = liquid.strip_prefix("{%") else {
        return Some(MarkupItem::Text(liquid));
    };
    let inner = inner.trim_start_matches('-').trim_start();
    let is_any_of = |names: &[&str]| names.iter().any(|name| inner.starts_with(name));
    if is_any_of(&["comment", "doc", "#"]) {
        None
    } else if is_any_of(&["raw", "echo", "cycle", "increment", "decrement", "tablerow"]) {
        Some(MarkupItem::Text(liquid))
    } else {
        Some(MarkupItem::LiquidTag(liquid))
    }
}

fn is_self_closing(tag: &Tag<'_>) -> bool {
    tag.source.trim_end_matches('>').trim_end().ends_with('/')
}

fn unclosed_error(element: &Element) -> SyntaxError {
    element.error(&format!("is never closed: add </{}>", element.name))
}

fn error_at(line: usize, message: &str) -> SyntaxError {
    SyntaxError::from(message.to_owned()).at_line(line)
}
