//! References to the files that an email carries.

use super::Keys;
use crate::data::value::Value;
use crate::language::definition::is_slug;
use std::collections::BTreeMap;

/// The most files that one email may have.
pub const MAX_ATTACHMENTS: usize = 10;
const MAX_NAME_BYTES: usize = 200;

/// A file that is fetched when its email is sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Attachment {
    /// The name that the reader sees. It has no path and no invisible characters.
    pub name: String,
    pub source: AttachmentSource,
}

#[derive(Clone, Debug, PartialEq)]
pub enum AttachmentSource {
    /// A URL on one of the workspace's attachment hosts.
    Url(String),
    /// The response to an endpoint's operation.
    Operation { endpoint: String, operation: String, inputs: BTreeMap<String, Value> },
}

/// Reads the value of `attach`: a list of attachments, a single one, or null.
///
/// # Errors
/// An attachment is invalid, or there are more than [`MAX_ATTACHMENTS`].
pub fn read_attachments(value: &Value) -> Result<Vec<Attachment>, String> {
    let items = match value {
        Value::List(items) => items.as_slice(),
        Value::Null => &[],
        only => std::slice::from_ref(only),
    };
    if items.len() > MAX_ATTACHMENTS {
        return Err(format!(
            "the email has {} attachments; at most {MAX_ATTACHMENTS} are allowed",
            items.len()
        ));
    }
    items.iter().map(read_attachment).collect()
}

fn read_attachment(value: &Value) -> Result<Attachment, String> {
    let keys =
        Keys::read("an attachment", value, &["name", "url", "endpoint", "operation", "with"])?;
    let name = safe_file_name(&keys.required_text("name")?)?;
    let has = |key: &str| keys.values.contains_key(key);

    let source = if has("url") && (has("endpoint") || has("operation") || has("with")) {
        return Err("an attachment has either `url`, or `endpoint` and `operation`".to_owned());
    } else if has("endpoint") {
        read_operation(&keys)?
    } else {
        let url = keys.required_text("url")?;
        let scheme = url.split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
        if !matches!(scheme.as_deref(), Some("https" | "http")) {
            return Err("an attachment's `url` must start with https:// or http://".to_owned());
        }
        AttachmentSource::Url(url)
    };
    Ok(Attachment { name, source })
}

fn read_operation(keys: &Keys<'_>) -> Result<AttachmentSource, String> {
    let operation = keys.required_text("operation")?;
    if !is_slug(&operation) {
        return Err("an attachment's `operation` must be a fixed name, such as get_pdf".to_owned());
    }
    let endpoint = keys.required_text("endpoint")?;
    if endpoint.contains('{') {
        return Err("an attachment's `endpoint` must be a fixed name".to_owned());
    }
    let inputs = match keys.values.get("with") {
        None | Some(Value::Null) => BTreeMap::new(),
        Some(Value::Map(inputs)) => inputs.clone(),
        Some(_) => {
            return Err("an attachment's `with` must be a map of the operation's inputs".to_owned());
        }
    };
    Ok(AttachmentSource::Operation { endpoint, operation, inputs })
}

/// Replaces the characters that file systems refuse, as in the invoice number `2027/001`, and drops
/// those that could disguise the extension.
fn safe_file_name(name: &str) -> Result<String, String> {
    let is_invisible = |character: char| {
        character.is_control()
            || matches!(character, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let safe =
        name.replace(is_invisible, "").replace(['/', '\\', ':', '*', '?', '"', '<', '>', '|'], "-");
    if safe.trim_matches(['.', ' ']).is_empty() || safe.len() > MAX_NAME_BYTES {
        return Err(format!(
            "an attachment's `name` must be a file name of at most {MAX_NAME_BYTES} bytes"
        ));
    }
    Ok(safe)
}
