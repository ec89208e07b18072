//! The top-level fields of a JSON object or a form. Values stay bytes, because a provider can pass
//! on each part of an email in its original character set.

use crate::hook::evaluate::check_structure_size;
use crate::hook::request::looks_like_json;
use crate::hook::{Request, UnreadableRequest, form};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The bytes of a field that are read. A message's headers come first, and are far shorter.
const MAX_FIELD_BYTES: usize = 512 << 10;
/// A longer field is not a signature, a token or a time.
const MAX_SHORT_FIELD_BYTES: usize = 2 << 10;

#[derive(Default)]
pub(super) struct RequestFields(BTreeMap<String, Vec<u8>>);

impl RequestFields {
    pub fn with_field(name: &str, value: &[u8]) -> RequestFields {
        let mut fields = RequestFields::default();
        fields.insert(name.to_owned(), value);
        fields
    }

    pub fn read(request: &Request) -> Result<RequestFields, UnreadableRequest> {
        let content_type = request.header("content-type");
        let mut fields = RequestFields::default();
        if looks_like_json(&request.body) {
            fields.insert_json_object(&request.body)?;
        } else if content_type.to_ascii_lowercase().contains("multipart/form-data") {
            for part in form::split_multipart(&request.body, content_type)? {
                fields.insert(part.name, part.content);
            }
        } else {
            for (name, value) in form::split_urlencoded(&request.body).take(form::MAX_FIELDS) {
                fields.insert(String::from_utf8_lossy(&name).into_owned(), &value);
            }
        }
        Ok(fields)
    }

    fn insert(&mut self, name: String, value: &[u8]) {
        self.0.entry(name).or_insert_with(|| value[..value.len().min(MAX_FIELD_BYTES)].to_vec());
    }

    /// A string becomes its text, and any other value stays JSON.
    fn insert_json_object(&mut self, body: &[u8]) -> Result<(), UnreadableRequest> {
        check_structure_size(body)?;
        // The parser's own message can quote the body.
        let object: BTreeMap<String, &RawValue> = serde_json::from_slice(body).map_err(|_| {
            UnreadableRequest::Malformed("the body is not a valid JSON object".to_owned())
        })?;

        for (name, value) in object.into_iter().filter(|(_, value)| value.get() != "null") {
            let text = serde_json::from_str::<String>(value.get());
            self.insert(name, text.as_deref().unwrap_or(value.get()).as_bytes());
        }
        Ok(())
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Empty if the field is missing.
    pub fn bytes(&self, name: &str) -> &[u8] {
        self.0.get(name).map(Vec::as_slice).unwrap_or_default()
    }

    /// `None` if the field is missing, or is not UTF-8.
    pub fn text(&self, name: &str) -> Option<&str> {
        std::str::from_utf8(self.0.get(name)?).ok()
    }

    /// Null if the field is missing, or is not JSON.
    pub fn json(&self, name: &str) -> Value {
        serde_json::from_str(&String::from_utf8_lossy(self.bytes(name))).unwrap_or_default()
    }

    /// A JSON object with the text of each field that could be part of a signature.
    pub fn short_fields_as_json(&self) -> Vec<u8> {
        let mut object = Map::new();
        for (name, value) in &self.0 {
            if name.len() + value.len() <= MAX_SHORT_FIELD_BYTES {
                object.insert(name.clone(), String::from_utf8_lossy(value).into_owned().into());
            }
        }
        Value::Object(object).to_string().into_bytes()
    }
}
