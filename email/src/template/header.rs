//! The `Name: value` lines at the top of a template or layout.

use super::colour::Colour;
use super::error::{Part, SyntaxError};
use sojourn_journey::language::template::{Syntax, Template};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HeaderName {
    Layout,
    Language,
    From,
    ReplyTo,
    Colour,
    Preheader,
    Subject,
}

impl HeaderName {
    pub fn name(self) -> &'static str {
        match self {
            HeaderName::Layout => "Layout",
            HeaderName::Language => "Language",
            HeaderName::From => "From",
            HeaderName::ReplyTo => "Reply-To",
            HeaderName::Colour => "Colour",
            HeaderName::Preheader => "Preheader",
            HeaderName::Subject => "Subject",
        }
    }
}

/// A text split into its header lines and its body.
pub(super) struct Sections<'a> {
    pub syntax: Syntax,
    text: &'a str,
    values: BTreeMap<HeaderName, &'a str>,
    body: &'a str,
}

impl<'a> Sections<'a> {
    /// Splits a template at its first empty line. If the first line is `Subject:`, the header is
    /// only that line and the body follows directly, because such templates have never needed the
    /// empty line.
    pub fn split(text: &'a str, syntax: Syntax) -> Result<Sections<'a>, String> {
        let mut body = text.trim_start_matches('\u{feff}').trim_start();
        let mut values = BTreeMap::new();
        loop {
            let (line, rest) = body.split_once('\n').unwrap_or((body, ""));
            // `Language:` is a header only in Liquid texts. An older layout may start with that
            // word as ordinary text.
            let is_known = |key| key != HeaderName::Language || syntax == Syntax::Liquid;
            let Some((key, value)) = parse_header_line(line).filter(|(key, _)| is_known(*key))
            else {
                if values.is_empty() || line.trim().is_empty() {
                    break;
                }
                return Err(format!(
                    "{:?} is not a header line: expected Layout, Language, From, Reply-To, Colour, Preheader or Subject, or an empty line before the message",
                    line.trim().chars().take(60).collect::<String>()
                ));
            };
            if values.insert(key, value).is_some() {
                return Err(format!("there are two `{}:` lines", key.name()));
            }
            body = rest;
            if key == HeaderName::Subject && values.len() == 1 {
                break;
            }
        }
        Ok(Sections { syntax, text, values, body })
    }

    /// The value of a header line, unless it is missing or empty.
    pub fn get(&self, key: HeaderName) -> Option<&'a str> {
        let value = self.values.get(&key).copied();
        value.filter(|value| !value.is_empty())
    }

    pub fn body(&self) -> String {
        let body = self.body.replace("\r\n", "\n");
        body.trim_start_matches('\n').to_owned()
    }

    /// Parses a header line's value as a template. Error messages refer to the line as `name`.
    pub fn parse_line(&self, part: Part, name: &str, value: &str) -> Result<Template, SyntaxError> {
        Template::parse_as(value, self.syntax).map_err(|why| {
            let line = self
                .text
                .lines()
                .map(parse_header_line)
                .position(|line| line.is_some_and(|(_, found)| found == value));
            SyntaxError::new(part, format!("{name} {}", why.message)).at_line(line.unwrap_or(0) + 1)
        })
    }

    pub fn colour(&self) -> Result<Option<Colour>, SyntaxError> {
        self.get(HeaderName::Colour)
            .map(Colour::parse)
            .transpose()
            .map_err(|why| SyntaxError::new(Part::Colour, why))
    }

    /// Parses the body as a template, with `names` as extra variables. For errors, `part_of` maps a
    /// line number to the part that contains it, such as the footer, and to that part's name in the
    /// message.
    pub fn parse_body(
        &self,
        names: &[&str],
        part_of: impl Fn(usize) -> (Part, &'static str),
    ) -> Result<Template, SyntaxError> {
        Template::parse_with(&self.body(), self.syntax, names).map_err(|why| {
            let line = why.place.map(|(line, _)| line as usize);
            let (part, name) = part_of(line.unwrap_or(1));
            let above = self.first_body_line() - 1;
            SyntaxError::new(part, format!("{name} {}", why.message))
                .at_line(line.map_or(0, |line| above + line))
        })
    }

    /// The number of the line on which the body starts.
    pub fn first_body_line(&self) -> usize {
        let start = self.text.len() - self.body.trim_start_matches(['\r', '\n']).len();
        self.text[..start].matches('\n').count() + 1
    }

    /// A warning if the message starts with a line that was probably meant as a header.
    pub fn misplaced_header_warning(&self) -> Option<String> {
        let (key, _) = parse_header_line(self.body.lines().next()?)?;
        Some(format!(
            "the `{}:` line is part of the message: to make it a header, move it above `Subject:`",
            key.name()
        ))
    }
}

fn parse_header_line(line: &str) -> Option<(HeaderName, &str)> {
    let (name, value) = line.split_once(':')?;
    let key = match name.trim().to_ascii_lowercase().as_str() {
        "layout" => HeaderName::Layout,
        "language" => HeaderName::Language,
        "from" => HeaderName::From,
        "reply-to" | "reply_to" | "reply to" => HeaderName::ReplyTo,
        "colour" | "color" => HeaderName::Colour,
        "preheader" => HeaderName::Preheader,
        "subject" => HeaderName::Subject,
        _ => return None,
    };
    Some((key, value.trim()))
}
