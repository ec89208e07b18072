//! Splits a condition's source text at top-level `&&` or `||` operators, outside brackets and
//! strings.

/// The operator that joins the parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Connective {
    All,
    Any,
}

/// Splits `source`, or returns it as a single part. Redundant parentheses are ignored, so
/// `a && (b && c)` has three parts.
pub(super) fn split_condition(source: &str) -> (Connective, Vec<&str>) {
    let (joined, parts) = split_outermost(source);
    if parts.len() < 2 {
        return (joined, parts);
    }
    let mut flat = Vec::new();
    for part in parts {
        match split_condition(part) {
            (inner, more) if inner == joined && more.len() > 1 => flat.extend(more),
            _ => flat.push(part),
        }
    }
    (joined, flat)
}

/// Split once, at the outermost level.
fn split_outermost(source: &str) -> (Connective, Vec<&str>) {
    let source = strip_outer_parentheses(source.trim());
    let marks = find_delimiters(source);
    let has = |wanted: &[u8]| marks.iter().any(|m| m.text == wanted && m.depth == 0);
    if has(b"?") {
        return (Connective::All, vec![source]);
    }
    let (joined, by): (Connective, &[u8]) =
        if has(b"||") { (Connective::Any, b"||") } else { (Connective::All, b"&&") };
    let mut parts = Vec::new();
    let mut from = 0;
    for mark in marks.iter().filter(|m| m.depth == 0 && m.text == by) {
        parts.push(source[from..mark.at].trim());
        from = mark.at + 2;
    }
    parts.push(source[from..].trim());
    (joined, parts)
}

struct Delimiter {
    at: usize,
    depth: usize,
    text: &'static [u8],
}

/// Finds each `&&`, `||`, `?` and closing bracket outside strings and comments.
fn find_delimiters(source: &str) -> Vec<Delimiter> {
    let bytes = source.as_bytes();
    let mut marks = Vec::new();
    let mut i = 0;
    let mut depth = 0usize;
    while i < bytes.len() {
        match bytes[i] {
            b'"' | b'\'' => {
                i = skip_string_literal(bytes, i);
                continue;
            }
            b'/' if bytes.get(i + 1) == Some(&b'/') => {
                while i < bytes.len() && bytes[i] != b'\n' {
                    i += 1;
                }
                continue;
            }
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => {
                depth = depth.saturating_sub(1);
                marks.push(Delimiter { at: i, depth, text: b")" });
            }
            b'?' => marks.push(Delimiter { at: i, depth, text: b"?" }),
            b'&' if bytes.get(i + 1) == Some(&b'&') => {
                marks.push(Delimiter { at: i, depth, text: b"&&" });
                i += 1;
            }
            b'|' if bytes.get(i + 1) == Some(&b'|') => {
                marks.push(Delimiter { at: i, depth, text: b"||" });
                i += 1;
            }
            _ => {}
        }
        i += 1;
    }
    marks
}

/// The offset after the string literal at `start`, which may be triple-quoted or raw.
pub(super) fn skip_string_literal(bytes: &[u8], start: usize) -> usize {
    let quote = bytes[start];
    let raw = bytes[..start]
        .iter()
        .rev()
        .take(2)
        .take_while(|b| b.is_ascii_alphabetic())
        .any(|b| b.eq_ignore_ascii_case(&b'r'));
    let triple = bytes[start..].starts_with(&[quote; 3]);
    let mut i = start + if triple { 3 } else { 1 };
    while i < bytes.len() {
        if bytes[i] == b'\\' && !raw {
            i += 2;
        } else if triple && bytes[i..].starts_with(&[quote; 3]) {
            return i + 3;
        } else if !triple && bytes[i] == quote {
            return i + 1;
        } else {
            i += 1;
        }
    }
    bytes.len()
}

/// Strips parentheses that enclose the whole source.
fn strip_outer_parentheses(source: &str) -> &str {
    let mut source = source;
    while source.starts_with('(') {
        let closing = find_delimiters(source).into_iter().find(|m| m.depth == 0 && m.text == b")");
        match closing {
            Some(mark) if mark.at + 1 == source.len() => source = source[1..mark.at].trim(),
            _ => break,
        }
    }
    source
}

#[cfg(test)]
mod tests {
    use super::{Connective, split_condition};

    #[test]
    fn a_condition_splits_at_its_outermost_operator() {
        let cases: &[(&str, Connective, &[&str])] = &[
            ("a == 1", Connective::All, &["a == 1"]),
            ("a == 1 && b", Connective::All, &["a == 1", "b"]),
            ("a || b && c", Connective::Any, &["a", "b && c"]),
            ("(a && b)", Connective::All, &["a", "b"]),
            ("((a || b))", Connective::Any, &["a", "b"]),
            ("(a) && (b)", Connective::All, &["(a)", "(b)"]),
            ("(a && b) && (c || d)", Connective::All, &["a", "b", "(c || d)"]),
            ("(a || b) && c", Connective::All, &["(a || b)", "c"]),
            ("a == \"x && y\" && b", Connective::All, &["a == \"x && y\"", "b"]),
            ("a == 'x\\'&&' && b", Connective::All, &["a == 'x\\'&&'", "b"]),
            ("a == r'\\' && b", Connective::All, &["a == r'\\'", "b"]),
            ("a == '''x ' && y''' && b", Connective::All, &["a == '''x ' && y'''", "b"]),
            ("a ? b && c : d", Connective::All, &["a ? b && c : d"]),
            ("l.any(x, x && y) && z", Connective::All, &["l.any(x, x && y)", "z"]),
            ("a // && b\n && c", Connective::All, &["a // && b", "c"]),
        ];
        for (source, joined, expected) in cases {
            assert_eq!(split_condition(source), (*joined, expected.to_vec()), "{source}");
        }
    }
}
