//! Decodes URL-encoded and multipart forms to JSON.
//!
//! Multipart forms are split here rather than by `multer`, which copies the whole body. An incoming
//! email can have 50 MiB, and a node's memory limit for them counts each body once. `multer` 3 also
//! takes a file for a text field if its name is not UTF-8, and takes the next part for the content
//! of a part that has only headers.

use super::UnreadableRequest;
use encoding_rs::{Encoding, UTF_8};
use serde_json::{Map, Value, json};

/// The maximum number of fields in a form.
pub(super) const MAX_FIELDS: usize = 10_000;
/// The maximum nesting depth of a field name such as `a[b][c]`. A deeper name is used as a flat
/// key.
const MAX_NAME_DEPTH: usize = 8;
/// The maximum length of a multipart boundary (RFC 2046, 5.1.1).
const MAX_BOUNDARY_BYTES: usize = 70;

/// Names and values, in the order of the request. A value is a string, or an object that describes
/// a file.
pub(super) type Fields = Vec<(String, Value)>;

fn push_field(fields: &mut Fields, name: String, value: Value) -> Result<(), UnreadableRequest> {
    if fields.len() == MAX_FIELDS {
        return Err(too_many_fields_error());
    }
    fields.push((name, value));
    Ok(())
}

fn too_many_fields_error() -> UnreadableRequest {
    UnreadableRequest::TooLarge(format!("a form may have at most {MAX_FIELDS} fields"))
}

fn decode_text(bytes: &[u8], charset: Option<&str>) -> Result<String, UnreadableRequest> {
    let encoding = match charset {
        None => UTF_8,
        Some(label) => Encoding::for_label_no_replacement(label.as_bytes()).ok_or_else(|| {
            UnreadableRequest::Unsupported(format!("the character set {label:?} is not supported"))
        })?,
    };
    let decoded = encoding.decode_without_bom_handling_and_without_replacement(bytes);
    decoded.map(String::from).ok_or_else(|| {
        UnreadableRequest::Malformed(format!(
            "a form field is not valid {}; name its character set in Content-Type",
            encoding.name()
        ))
    })
}

pub(super) fn parse_urlencoded(
    body: &[u8],
    charset: Option<&str>,
) -> Result<Fields, UnreadableRequest> {
    let mut fields = Fields::new();
    for (name, value) in split_urlencoded(body) {
        push_field(
            &mut fields,
            decode_text(&name, charset)?,
            decode_text(&value, charset)?.into(),
        )?;
    }
    Ok(fields)
}

/// The names and values of a URL-encoded form, as bytes.
pub(super) fn split_urlencoded(body: &[u8]) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    let decode = |part: &[u8]| -> Vec<u8> {
        let spaced: Vec<u8> = part.iter().map(|&b| if b == b'+' { b' ' } else { b }).collect();
        percent_encoding::percent_decode(&spaced).collect()
    };
    body.split(|b| *b == b'&').filter(|pair| !pair.is_empty()).map(move |pair| {
        let (name, value) = split_once(pair, b"=").unwrap_or((pair, &[]));
        (decode(name), decode(value))
    })
}

fn split_once<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = memchr::memmem::find(bytes, separator)?;
    Some((&bytes[..at], &bytes[at + separator.len()..]))
}

/// A parameter of a header such as `form-data; name="a;b"`.
pub(super) fn header_parameter(header: &str, name: &str) -> Option<String> {
    let mut quoted = false;
    let parts = header.split(|c: char| {
        quoted ^= c == '"';
        c == ';' && !quoted
    });
    let (_, value) = parts
        .filter_map(|part| part.split_once('='))
        .find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?;
    Some(value.trim().trim_matches('"').to_owned())
}

/// One field of a multipart form.
pub(super) struct Part<'a> {
    pub name: String,
    filename: Option<String>,
    content_type: String,
    pub content: &'a [u8],
}

/// Reads `multipart/form-data` (RFC 7578). A file is replaced by its name, type and size.
pub(super) fn parse_multipart(
    body: &[u8],
    content_type: &str,
) -> Result<Fields, UnreadableRequest> {
    let mut fields = Fields::new();
    for Part { name, filename, content_type: media, content } in
        split_multipart(body, content_type)?
    {
        let value = match filename {
            Some(file) => json!({ "filename": file, "content_type": media, "size": content.len() }),
            None => decode_text(content, header_parameter(&media, "charset").as_deref())?.into(),
        };
        fields.push((name, value));
    }
    Ok(fields)
}

/// The parts of a multipart form, without decoding their content.
pub(super) fn split_multipart<'a>(
    body: &'a [u8],
    content_type: &str,
) -> Result<Vec<Part<'a>>, UnreadableRequest> {
    let malformed = |why: &str| {
        UnreadableRequest::Malformed(format!("the body is not a valid multipart form: {why}"))
    };
    let boundary = header_parameter(content_type, "boundary")
        .filter(|boundary| (1..=MAX_BOUNDARY_BYTES).contains(&boundary.len()))
        .ok_or_else(|| malformed("Content-Type has no valid boundary"))?;

    let delimiter = format!("\r\n--{boundary}").into_bytes();
    let (_, mut rest) =
        split_once(body, &delimiter[2..]).ok_or_else(|| malformed("the boundary is missing"))?;

    let mut parts = Vec::new();
    while !rest.starts_with(b"--") {
        if parts.len() == MAX_FIELDS {
            return Err(too_many_fields_error());
        }
        let (part, next) = split_once(rest, &delimiter)
            .ok_or_else(|| malformed("the closing boundary is missing"))?;
        rest = next;

        let (head, content) = split_once(part, b"\r\n\r\n").unwrap_or((part, &[]));
        let head = String::from_utf8_lossy(head);
        let header = |name: &str| {
            let found = head
                .lines()
                .filter_map(|line| line.split_once(':'))
                .find(|(key, _)| key.eq_ignore_ascii_case(name));
            found.map_or("", |(_, value)| value.trim())
        };
        let disposition = header("content-disposition");

        let name =
            header_parameter(disposition, "name").ok_or_else(|| malformed("a part has no name"))?;
        parts.push(Part {
            name,
            filename: header_parameter(disposition, "filename"),
            content_type: header("content-type").to_owned(),
            content,
        });
    }
    Ok(parts)
}

/// The names and values of the text fields, sorted and joined, as Twilio and Zoho sign them.
pub(super) fn text_to_sign(fields: &Fields) -> String {
    let mut pairs: Vec<[&str; 2]> =
        fields.iter().filter_map(|(name, value)| Some([name.as_str(), value.as_str()?])).collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs.into_iter().flatten().collect()
}

/// Builds an object from fields. `a[b]` nests, and `a[]` or a repeated name makes a list.
pub(super) fn to_nested_object(fields: Fields) -> Value {
    let mut root = Map::new();
    for (name, value) in fields {
        let (path, is_list) = match name.strip_suffix("[]") {
            Some(path) => (path, true),
            None => (name.as_str(), false),
        };
        let keys = split_field_name(path).unwrap_or_else(|| vec![path]);
        if let Err(value) = insert(&mut root, &keys, value, is_list) {
            // `a` is already a string, so `a[b]` keeps its whole name.
            append_field_value(&mut root, &name, value, false);
        }
    }
    Value::Object(root)
}

fn split_field_name(name: &str) -> Option<Vec<&str>> {
    let (first, rest) = name.strip_suffix(']')?.split_once('[')?;
    let keys = std::iter::once(first).chain(rest.split("]["));
    let keys: Vec<&str> = keys.take(MAX_NAME_DEPTH + 1).collect();
    (keys.len() <= MAX_NAME_DEPTH && keys.iter().all(|key| !key.is_empty())).then_some(keys)
}

/// Inserts `value` under nested keys. Returns it as the error if a parent key already holds
/// something other than an object.
fn insert(
    map: &mut Map<String, Value>,
    keys: &[&str],
    value: Value,
    is_list: bool,
) -> Result<(), Value> {
    match keys {
        [] => Err(value),
        [last] => {
            append_field_value(map, last, value, is_list);
            Ok(())
        }
        [first, rest @ ..] => match map.entry(*first).or_insert_with(|| json!({})) {
            Value::Object(inner) => insert(inner, rest, value, is_list),
            _ => Err(value),
        },
    }
}

fn append_field_value(map: &mut Map<String, Value>, key: &str, value: Value, is_list: bool) {
    match map.get_mut(key) {
        Some(Value::Array(list)) => list.push(value),
        Some(first) => *first = Value::Array(vec![first.take(), value]),
        None if is_list => drop(map.insert(key.to_owned(), Value::Array(vec![value]))),
        None => drop(map.insert(key.to_owned(), value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_may_have_no_content_and_a_file_name_need_not_be_utf_8() {
        let body = b"--b\r\nContent-Disposition: form-data; name=note\r\n\
            \r\n--b\r\nContent-Disposition: form-data; name=cv; filename=\"caf\xe9\"\r\n\r\n\xff\xfe\
            \r\n--b--\r\n";
        let fields = parse_multipart(body, "multipart/form-data; boundary=b").unwrap();

        let file = json!({ "filename": "caf\u{FFFD}", "content_type": "", "size": 2 });
        assert_eq!(to_nested_object(fields), json!({ "note": "", "cv": file }));
    }
}
