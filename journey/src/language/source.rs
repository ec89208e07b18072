//! Edits a YAML or JSON document in place, so that the rest keeps its layout and comments. Each
//! edit returns the new text, which must be parsed again before the next.

use crate::language::document;
use serde_saphyr::granit_parser::{Event, Parser, StructureStyle};
use std::ops::Range;

/// A value, and where it is in the text.
#[derive(Debug)]
pub(super) struct Source<'t> {
    text: &'t str,
    range: Range<usize>,
    kind: Kind,
    /// Whether a collection is written with commas.
    is_flow: bool,
    /// A list's items, or a map's keys and values in turn.
    children: Vec<Source<'t>>,
}

#[derive(Debug, PartialEq, Eq)]
enum Kind {
    Scalar(String),
    List,
    Map,
}

impl<'t> Source<'t> {
    /// # Errors
    /// The text is not a valid document.
    pub fn parse(text: &'t str) -> Result<Source<'t>, String> {
        // This also limits the depth of the tree.
        document::read(text).map_err(|error| format!("line {}: {}", error.line, error.message))?;

        let node = |range, kind, is_flow| Source { text, range, kind, is_flow, children: vec![] };
        let mut open = vec![node(0..0, Kind::List, false)];
        for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
            let Some(range) = span.byte_range() else { continue };
            let complete = match event {
                Event::SequenceStart { style, .. } => {
                    open.push(node(range, Kind::List, style == StructureStyle::Flow));
                    None
                }
                Event::MappingStart { style, .. } => {
                    open.push(node(range, Kind::Map, style == StructureStyle::Flow));
                    None
                }
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                    open.pop().map(|collection| collection.closed_at(range.start))
                }
                Event::Scalar { value, .. } => {
                    let end = range.start + text[range.clone()].trim_end().len();
                    Some(node(range.start..end, Kind::Scalar(value.into_owned()), false))
                }
                _ => None,
            };
            if let Some((child, parent)) = complete.zip(open.last_mut()) {
                parent.push(child);
            }
        }
        let root = open.pop().and_then(|mut document| document.children.pop());
        root.ok_or_else(|| "the text is empty".to_owned())
    }

    fn push(&mut self, mut child: Source<'t>) {
        // An omitted value ends with its key's colon.
        let is_value = self.kind == Kind::Map && self.children.len() % 2 == 1;
        if let Some(key) = self.children.last().filter(|_| is_value && child.range.is_empty()) {
            let after_key = &self.text[key.range.end..];
            let rest = after_key.trim_start_matches(' ').strip_prefix(':').unwrap_or(after_key);
            let end = self.text.len() - rest.len();
            child.range = end..end;
        }
        self.children.push(child);
    }

    fn closed_at(mut self, closer: usize) -> Source<'t> {
        // In `[key: value]`, the map has no brackets of its own.
        let opener = if self.kind == Kind::Map { '{' } else { '[' };
        if self.is_flow && self.text[self.range.start..].starts_with(opener) {
            self.range.end = closer + 1;
        } else if let Some((first, last)) = self.children.first().zip(self.children.last()) {
            self.range = first.range.start..last.range.end;
        }
        self
    }

    pub fn scalar(&self) -> Option<&str> {
        match &self.kind {
            Kind::Scalar(value) => Some(value),
            Kind::List | Kind::Map => None,
        }
    }

    pub fn is_map(&self) -> bool {
        self.kind == Kind::Map
    }

    /// A list's items. Any other value counts as a list of itself.
    pub fn items(&self) -> &[Source<'t>] {
        if self.kind == Kind::List { &self.children } else { std::slice::from_ref(self) }
    }

    fn entries(&self) -> &[[Source<'t>; 2]] {
        if self.is_map() { self.children.as_chunks().0 } else { &[] }
    }

    fn position_of(&self, key: &str) -> Option<usize> {
        self.entries().iter().position(|[name, _]| name.scalar() == Some(key))
    }

    pub fn get(&self, key: &str) -> Option<&Source<'t>> {
        self.position_of(key).map(|position| &self.entries()[position][1])
    }

    pub fn text_of(&self, key: &str) -> Option<&str> {
        self.get(key)?.scalar()
    }

    /// This value and every value within it, in the order of the text.
    pub fn descendants(&self) -> Vec<&Source<'t>> {
        let mut all = vec![self];
        all.extend(self.children.iter().flat_map(Source::descendants));
        all
    }

    fn splice(&self, range: Range<usize>, new: &str) -> String {
        [&self.text[..range.start], new, &self.text[range.end..]].concat()
    }

    fn column_of(&self, offset: usize) -> usize {
        self.text[..offset].chars().rev().take_while(|c| *c != '\n').count()
    }

    fn line_break(&self) -> &'static str {
        if self.text.contains("\r\n") { "\r\n" } else { "\n" }
    }

    /// Replaces a scalar that is not a block of lines.
    pub fn replace_scalar(&self, value: &str) -> String {
        let is_json = self.text[self.range.start..].starts_with('"');
        self.splice(self.range.clone(), &print_scalar(value, is_json))
    }

    /// Sets a key of a map that has other keys.
    pub fn set(&self, key: &str, value: &str) -> String {
        let (Some(first), Some(last)) = (self.children.first(), self.children.last()) else {
            return self.text.to_owned();
        };
        let is_json = self.text[first.range.start..].starts_with('"');
        let entry = format!("{}: {}", print_scalar(key, is_json), print_scalar(value, is_json));

        if let Some(position) = self.position_of(key) {
            let [name, old] = &self.entries()[position];
            self.splice(name.range.start..old.range.end, &entry)
        } else if self.is_flow {
            self.splice(last.range.end..last.range.end, &format!(", {entry}"))
        } else {
            let start = first.range.start;
            let indent = " ".repeat(self.column_of(start));
            self.splice(start..start, &format!("{entry}{}{indent}", self.line_break()))
        }
    }

    /// Adds an entry that is written out, such as `restart: true`, before the last key of a map.
    pub fn insert_entry(&self, entry: &str) -> Option<String> {
        let [last, _] = self.entries().last()?;
        let start = last.range.start;
        let indent = " ".repeat(self.column_of(start));
        let separator =
            if self.is_flow { ", ".to_owned() } else { format!("{}{indent}", self.line_break()) };
        Some(self.splice(start..start, &format!("{entry}{separator}")))
    }

    /// Removes a key of a map that has other keys.
    pub fn remove_key(&self, key: &str) -> String {
        let entries = self.entries().iter().map(|[name, value]| name.range.start..value.range.end);
        match self.position_of(key) {
            Some(position) => self.remove_part(&Vec::from_iter(entries), position),
            None => self.text.to_owned(),
        }
    }

    /// Removes an item of a list that has other items.
    pub fn remove_item(&self, position: usize) -> String {
        let items = self.children.iter().map(|item| item.range.clone());
        self.remove_part(&Vec::from_iter(items), position)
    }

    /// Removes a part with the punctuation on one side of it.
    fn remove_part(&self, parts: &[Range<usize>], position: usize) -> String {
        let own = &parts[position];
        let range = match (parts.get(position + 1), parts[..position].last()) {
            (_, Some(previous)) if self.is_flow => previous.end..own.end,
            (Some(next), _) => own.start..next.start,
            (None, Some(previous)) => self.end_of_line(previous.end)..self.end_of_line(own.end),
            (None, None) => own.clone(),
        };
        self.splice(range, "")
    }

    fn end_of_line(&self, offset: usize) -> usize {
        self.text[offset..].find(['\r', '\n']).map_or(self.text.len(), |length| offset + length)
    }

    /// Inserts a copy of a list's item `original` after the item `after`.
    pub fn copy_item(&self, original: usize, after: usize) -> String {
        let range = self.children[original].range.clone();
        let copy = &self.text[range.clone()];
        let end = self.children[after].range.end;
        if self.is_flow {
            return self.splice(end..end, &format!(", {copy}"));
        }

        // The copy keeps its column, to which its further lines are aligned.
        let dash = self.column_of(self.text[..range.start].rfind('-').unwrap_or_default());
        let gap = self.column_of(range.start).saturating_sub(dash + 1).max(1);
        let line = format!("{}{}-{}{copy}", self.line_break(), " ".repeat(dash), " ".repeat(gap));
        let end = self.end_of_line(end);
        self.splice(end..end, &line)
    }
}

fn print_scalar(value: &str, is_json: bool) -> String {
    let is_word = value.starts_with(|c: char| c.is_ascii_lowercase())
        && value.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && !["true", "false", "null"].contains(&value.to_lowercase().as_str());
    if is_json || value.contains(|c: char| c == '\'' || c.is_control()) {
        serde_json::Value::from(value).to_string()
    } else if is_word {
        value.to_owned()
    } else {
        format!("'{value}'")
    }
}
