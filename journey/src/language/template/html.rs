//! A small HTML tokenizer: enough to find the text, tags and attributes of an email. It accepts any
//! input, and concatenating the tokens reproduces that input.

use std::ops::Range;

/// Elements whose content is not markup.
const RAW_TEXT_ELEMENTS: [&str; 4] = ["script", "style", "title", "textarea"];

/// A piece of an HTML document.
#[derive(Debug)]
pub enum Token<'a> {
    /// Text between tags. Character references such as `&amp;` are not decoded.
    Text(&'a str),
    Tag(Tag<'a>),
    /// The content of a `script`, `style`, `title` or `textarea` element.
    RawText(&'a str),
    /// A comment or doctype. Outlook reads the markup in a conditional comment (`<!--[if mso]>`),
    /// so only its opening and closing parts are comments here.
    Comment(&'a str),
}

/// A start or end tag.
#[derive(Debug)]
pub struct Tag<'a> {
    /// The tag as written.
    pub source: &'a str,
    /// The element's name in lower case.
    pub name: String,
    /// Whether this is an end tag.
    pub closing: bool,
    attributes: Vec<Attribute<'a>>,
}

/// An attribute of a tag.
#[derive(Debug)]
pub struct Attribute<'a> {
    /// The name in lower case.
    pub name: String,
    /// The value without its quotes. Character references are not decoded.
    pub value: &'a str,
    /// The byte range of the whole attribute in the tag's source.
    span: Range<usize>,
}

impl<'a> Token<'a> {
    /// The token as written.
    pub fn source(&self) -> &'a str {
        match self {
            Token::Text(source) | Token::RawText(source) | Token::Comment(source) => source,
            Token::Tag(tag) => tag.source,
        }
    }
}

impl<'a> Tag<'a> {
    pub fn attribute(&self, name: &str) -> Option<&'a str> {
        let found = self.attributes.iter().find(|a| a.name == name);
        found.map(|attribute| attribute.value)
    }

    /// The attributes, in the order in which they are written.
    pub fn attributes(&self) -> &[Attribute<'a>] {
        &self.attributes
    }

    /// The tag's source, with each attribute replaced by the text that `edit` returns for it. An
    /// empty text removes it.
    pub fn rewrite(&self, mut edit: impl FnMut(&Attribute<'a>) -> Option<String>) -> String {
        let mut rewritten = String::with_capacity(self.source.len());
        let mut copied = 0;
        for attribute in &self.attributes {
            let Some(replacement) = edit(attribute) else {
                continue;
            };
            let before = &self.source[copied..attribute.span.start];
            rewritten.push_str(if replacement.is_empty() { before.trim_end() } else { before });
            rewritten.push_str(&replacement);
            copied = attribute.span.end;
        }
        rewritten.push_str(&self.source[copied..]);
        rewritten
    }

    /// Reads the tag at the start of `html`. A tag that is never closed takes the rest of the
    /// input.
    fn read(html: &'a str) -> Tag<'a> {
        let until = |from: usize, stop: &dyn Fn(char) -> bool| {
            html[from..].find(stop).map_or(html.len(), |n| from + n)
        };
        let is_space = |c: char| c.is_ascii_whitespace();

        let closing = html.starts_with("</");
        let name_start = 1 + usize::from(closing);
        let mut at = until(name_start, &|c| is_space(c) || c == '/' || c == '>');
        let name = html[name_start..at].to_ascii_lowercase();

        let mut attributes = Vec::new();
        loop {
            let start = until(at, &|c| !is_space(c) && c != '/');
            let Some(first) = html[start..].chars().next().filter(|c| *c != '>') else {
                return Tag {
                    source: &html[..html.len().min(start + 1)],
                    name,
                    closing,
                    attributes,
                };
            };

            let name_end = until(start + first.len_utf8(), &|c| is_space(c) || "/>=".contains(c));
            let mut value = "";
            at = name_end;
            let equals = until(name_end, &|c| !is_space(c));
            if html[equals..].starts_with('=') {
                let from = until(equals + 1, &|c| !is_space(c));
                let quote = html[from..].chars().next().filter(|c| "\"'".contains(*c));
                if let Some(quote) = quote {
                    let length = html[from + 1..].find(quote);
                    let end = length.map_or(html.len(), |n| from + 1 + n);
                    value = &html[from + 1..end];
                    at = html.len().min(end + 1);
                } else {
                    at = until(from, &|c| is_space(c) || c == '>');
                    value = &html[from..at];
                }
            }

            attributes.push(Attribute {
                name: html[start..name_end].to_ascii_lowercase(),
                value,
                span: start..at,
            });
        }
    }
}

/// Splits a document into tokens.
pub fn tokens(html: &str) -> impl Iterator<Item = Token<'_>> {
    let mut rest = html;
    let mut raw_text_of: Option<String> = None;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let token = match raw_text_of.take() {
            Some(element) => Token::RawText(&rest[..find_end_tag(rest, &element)]),
            None => next_token(rest),
        };
        if let Token::Tag(tag) = &token
            && !tag.closing
            && RAW_TEXT_ELEMENTS.contains(&tag.name.as_str())
        {
            raw_text_of = Some(tag.name.clone());
        }
        rest = &rest[token.source().len()..];
        Some(token)
    })
}

fn next_token(html: &str) -> Token<'_> {
    let through = |end: &str| {
        let found = html[2..].find(end);
        &html[..found.map_or(html.len(), |n| 2 + n + end.len())]
    };
    if html.starts_with("<!--") && !html.starts_with("<!--[if") {
        return Token::Comment(through("-->"));
    }
    if html.starts_with("<!") || html.starts_with("<?") {
        return Token::Comment(through(">"));
    }
    if starts_markup(html) {
        return Token::Tag(Tag::read(html));
    }
    let end = html.match_indices('<').map(|(at, _)| at).find(|at| starts_markup(&html[*at..]));
    Token::Text(&html[..end.unwrap_or(html.len())])
}

fn starts_markup(html: &str) -> bool {
    match html.as_bytes() {
        [b'<', b'!' | b'?', ..] => true,
        [b'<', b'/', first, ..] | [b'<', first, ..] => first.is_ascii_alphabetic(),
        _ => false,
    }
}

/// The position of an element's end tag, or the end of the input.
fn find_end_tag(html: &str, element: &str) -> usize {
    let found = html.match_indices("</").map(|(at, _)| at).find(|at| {
        let name = html.get(at + 2..at + 2 + element.len());
        name.is_some_and(|name| name.eq_ignore_ascii_case(element))
    });
    found.unwrap_or(html.len())
}
