//! An XML start tag, with its name and attributes.

use super::Error;
use super::markup::describe_causes;
use quick_xml::XmlVersion::Implicit1_0;
use quick_xml::events::BytesStart;

pub(super) struct Tag<'a> {
    form: TagForm<'a>,
    pub line: u64,
}

enum TagForm<'a> {
    Any(BytesStart<'a>),
    Simple(&'a str, SimpleTagOffsets),
}

/// The end offsets of the parts of `<NAME key="KEY" value="VALUE"/>`, when nothing in it needs
/// unescaping. Nearly all XES elements have this form, and the general parser takes several times
/// as long to read them.
#[derive(Clone, Copy)]
pub(super) struct SimpleTagOffsets {
    name: usize,
    key: usize,
    value: usize,
}

const KEY_PREFIX: &str = " key=\"";
const VALUE_PREFIX: &str = "\" value=\"";
const TAG_SUFFIX: &str = "\"/>";

impl SimpleTagOffsets {
    /// Matches a whole tag, from `<` to `>`, against the simple form.
    pub fn parse(text: &str) -> Option<SimpleTagOffsets> {
        let bytes = text.as_bytes();
        let name = text.find('"')?.checked_sub(KEY_PREFIX.len() - 1)?;
        let key_begins = name + KEY_PREFIX.len();
        let key = key_begins + text[key_begins..].find('"')?;
        let value_begins = key + VALUE_PREFIX.len();
        let value = text.len().checked_sub(TAG_SUFFIX.len())?;
        let is_simple = bytes.get(name..key_begins) == Some(KEY_PREFIX.as_bytes())
            && bytes.get(key..value_begins) == Some(VALUE_PREFIX.as_bytes())
            && bytes.get(value..) == Some(TAG_SUFFIX.as_bytes())
            && value >= value_begins
            && !bytes[value_begins..value].contains(&b'"')
            && bytes[1..name].iter().all(u8::is_ascii_alphanumeric)
            && b"&\t\n\r".iter().all(|sign| !bytes.contains(sign));
        is_simple.then_some(SimpleTagOffsets { name, key, value })
    }
}

impl<'a> Tag<'a> {
    pub fn from_parser(tag: BytesStart<'a>, line: u64) -> Tag<'a> {
        let form = TagForm::Any(tag);
        Tag { form, line }
    }

    pub fn from_offsets(text: &'a str, simple: SimpleTagOffsets, line: u64) -> Tag<'a> {
        let form = TagForm::Simple(text, simple);
        Tag { form, line }
    }

    /// The element's name without its namespace prefix.
    pub fn name(&self) -> &str {
        match &self.form {
            TagForm::Any(tag) => {
                let name = tag.name().into_inner();
                name.rsplit_once(':').map_or(name, |(_, name)| name)
            }
            TagForm::Simple(text, simple) => &text[1..simple.name],
        }
    }

    /// The values of these attributes.
    pub fn attribute_values<const N: usize>(
        &self,
        names: [&str; N],
    ) -> Result<[Option<String>; N], Error> {
        let tag = match &self.form {
            TagForm::Any(tag) => tag,
            TagForm::Simple(text, at) => {
                return Ok(names.map(|name| match name {
                    "key" => Some(text[at.name + KEY_PREFIX.len()..at.key].to_owned()),
                    "value" => Some(text[at.key + VALUE_PREFIX.len()..at.value].to_owned()),
                    _ => None,
                }));
            }
        };

        let mut values = [const { None }; N];
        // Skip the check for duplicate attributes, which takes quadratic time.
        for attribute in tag.attributes().with_checks(false) {
            let to_error = |e: &dyn std::fmt::Display| {
                Error::new(self.line, format!("<{}> cannot be read: {e}", self.name()))
            };
            let attribute = attribute.map_err(|e| to_error(&e))?;
            let name = attribute.key.local_name();
            if let Some(at) = names.iter().position(|wanted| *wanted == name.as_ref()) {
                let value = attribute.normalized_value(Implicit1_0).map_err(|e| {
                    to_error(&format!("{:?}: {}", attribute.value, describe_causes(&e)))
                })?;
                values[at] = Some(value.into_owned());
            }
        }
        Ok(values)
    }
}
