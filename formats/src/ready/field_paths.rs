//! Finds the fields that an expression reads, with their positions in its source.

use std::ops::Range;

/// The root of the fields that a signal brings.
pub(super) const SIGNAL_DATA: &str = "signal.data";

/// One place where an expression reads a field.
pub(super) struct FieldRead {
    /// Where the whole path is written, including its root.
    pub at: Range<usize>,
    /// The names below the root.
    pub path: Vec<String>,
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// The reads of fields below `root`, in the order in which they are written.
pub(super) fn field_reads(source: &str, root: &str) -> Vec<FieldRead> {
    let mut reads = Vec::new();
    for (start, _) in source.match_indices(root) {
        if source[..start].ends_with(|c: char| is_name_char(c) || c == '.') {
            continue;
        }

        let mut path = Vec::new();
        let mut rest = &source[start + root.len()..];
        while let Some((name, after)) = next_name(rest) {
            path.push(name);
            rest = after;
        }
        if !path.is_empty() {
            reads.push(FieldRead { at: start..source.len() - rest.len(), path });
        }
    }
    reads
}

/// Reads `.name` or `["name"]`, and returns it with the rest. A method's name ends the path.
fn next_name(text: &str) -> Option<(String, &str)> {
    if let Some(quoted) = text.strip_prefix("['") {
        let (name, rest) = quoted.split_once("']")?;
        return Some((name.to_owned(), rest));
    }
    if let Some(quoted) = text.strip_prefix('[') {
        let mut strings = serde_json::Deserializer::from_str(quoted).into_iter::<String>();
        let name = strings.next()?.ok()?;
        return Some((name, quoted.get(strings.byte_offset()..)?.strip_prefix(']')?));
    }

    let plain = text.strip_prefix('.')?;
    let (name, rest) = plain.split_at(plain.find(|c| !is_name_char(c)).unwrap_or(plain.len()));
    (!name.is_empty() && !rest.starts_with('(')).then(|| (name.to_owned(), rest))
}

/// The lists in a signal that the expression of an event's items takes them from.
pub(super) fn item_lists(source: &str) -> Vec<FieldRead> {
    let mut reads = field_reads(source, SIGNAL_DATA);
    reads.retain(|read| {
        let rest = &source[read.at.end..];
        read.at.len() == source.len() || rest.starts_with(".map(") || rest.starts_with(".filter(")
    });
    reads
}

/// The paths below `signal.data` that an expression reads. It is not parsed, so this is cheap.
pub fn fields_read_by(source: &str) -> Vec<Vec<String>> {
    field_reads(source, SIGNAL_DATA).into_iter().map(|read| read.path).collect()
}
