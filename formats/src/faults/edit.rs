//! Changes single keys of a YAML document, and leaves its comments and layout alone.

use crate::meanings::scalar;
use sojourn_journey::language::document::{self, Key, Node, NodeKind};
use std::ops::Range;

/// A step on the way to a map.
#[derive(Clone, Copy)]
pub(super) enum Step {
    Key(&'static str),
    Item(usize),
}

/// The edits of one document. If one of them cannot be made, there is no result.
pub(super) struct Edits<'a> {
    text: &'a str,
    root: Option<Node>,
    changes: Vec<Option<(Range<usize>, String)>>,
}

impl<'a> Edits<'a> {
    pub fn new(text: &'a str) -> Edits<'a> {
        Edits { text, root: document::read(text).ok(), changes: Vec::new() }
    }

    pub fn has_key(&self, path: &[Step], key: &str) -> bool {
        self.entry(path, key).is_some()
    }

    /// Replaces the text that is the value of a key.
    pub fn replace_value(&mut self, path: &[Step], key: &str, value: &str) {
        let range = self.entry(path, key).and_then(|(key, node)| self.value_range(key, node));
        self.changes.push(range.map(|range| (range, scalar(value))));
    }

    /// Adds a key before the last one of a map. `entry` is YAML, such as `restart: true`.
    pub fn insert(&mut self, path: &[Step], entry: &str) {
        let change = self.find(path).and_then(|map| {
            let NodeKind::Map(entries) = &map.kind else { return None };
            let (last, _) = entries.last()?;
            let at = self.offset(last.line, last.column)?;
            let is_flow = self.text[..at].trim_end().ends_with(['{', ',']);
            let indent = " ".repeat(last.column as usize - 1);
            let separator = if is_flow { ", ".to_owned() } else { format!("\n{indent}") };
            Some((at..at, format!("{entry}{separator}")))
        });
        self.changes.push(change);
    }

    pub fn apply(self) -> Option<String> {
        let mut changes = self.changes.into_iter().collect::<Option<Vec<_>>>()?;
        changes.sort_by_key(|(range, _)| range.start);

        let mut edited = String::new();
        let mut copied = 0;
        for (range, replacement) in changes {
            edited.push_str(self.text.get(copied..range.start)?);
            edited.push_str(&replacement);
            copied = range.end;
        }
        Some(edited + &self.text[copied..])
    }

    fn find(&self, path: &[Step]) -> Option<&Node> {
        path.iter().try_fold(self.root.as_ref()?, |node, step| match (step, &node.kind) {
            (Step::Item(index), NodeKind::List(items)) => items.get(*index),
            (Step::Key(name), NodeKind::Map(entries)) => {
                entries.iter().find(|(key, _)| key.name == *name).map(|(_, value)| value)
            }
            _ => None,
        })
    }

    fn entry(&self, path: &[Step], name: &str) -> Option<&(Key, Node)> {
        let NodeKind::Map(entries) = &self.find(path)?.kind else { return None };
        entries.iter().find(|(key, _)| key.name == name)
    }

    fn offset(&self, line: u32, column: u32) -> Option<usize> {
        let mut lines = self.text.split_inclusive('\n');
        let start: usize = lines.by_ref().take((line as usize).checked_sub(1)?).map(str::len).sum();
        let (within, _) = lines.next()?.char_indices().nth((column as usize).checked_sub(1)?)?;
        Some(start + within)
    }

    fn value_range(&self, key: &Key, value: &Node) -> Option<Range<usize>> {
        let key_start = self.offset(key.line, key.column)?;
        let (_, after_colon) = self.text[key_start..].split_once(':')?;
        let source = after_colon.trim_start();
        let start = self.text.len() - source.len();

        let length = match (source.chars().next()?, &value.kind) {
            (quote @ ('"' | '\''), _) => quoted_length(source, quote)?,
            (_, NodeKind::Text(plain)) if source.starts_with(plain.as_str()) => plain.len(),
            _ => indented_length(source, key.column as usize),
        };
        Some(start..start + length)
    }
}

/// The length of the quoted scalar at the start of `source`.
fn quoted_length(source: &str, quote: char) -> Option<usize> {
    let mut characters = source.char_indices().skip(1).peekable();
    while let Some((at, character)) = characters.next() {
        let is_escape = match quote {
            '"' => character == '\\',
            _ => character == quote && characters.peek().is_some_and(|(_, next)| *next == quote),
        };
        if is_escape {
            characters.next();
        } else if character == quote {
            return Some(at + 1);
        }
    }
    None
}

/// The length of a scalar that continues on the lines which are indented further than its key.
fn indented_length(source: &str, key_column: usize) -> usize {
    let mut lines = source.split_inclusive('\n');
    let first = lines.next().map_or(0, str::len);
    let continues =
        |line: &&str| line.trim().is_empty() || line.len() - line.trim_start().len() >= key_column;
    let length = first + lines.take_while(continues).map(str::len).sum::<usize>();
    source[..length].trim_end().len()
}
