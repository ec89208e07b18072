//! An XML start tag, with its name and attributes.

use super::Error;
use quick_xml::XmlVersion::Implicit1_0;
use quick_xml::events::BytesStart;

pub(super) struct Tag<'a> {
    form: Form<'a>,
    pub line: u64,
}

enum Form<'a> {
    Any(BytesStart<'a>),
    Simple(&'a str, Simple),
}

/// The end offsets of the parts of `<NAME key="KEY" value="VALUE"/>`, when nothing in it needs
/// unescaping. Nearly all XES elements have this form, and the general parser takes several times
/// as long to read them.
#[derive(Clone, Copy)]
pub(super) struct Simple {
    name: usize,
    key: usize,
    value: usize,
}

const KEY: &str = " key=\"";
const VALUE: &str = "\" value=\"";
const END: &str = "\"/>";

impl Simple {
    /// Matches a whole tag, from `<` to `>`, against the simple form.
    pub fn of(text: &str) -> Option<Simple> {
        let bytes = text.as_bytes();
        let name = text.find('"')?.checked_sub(KEY.len() - 1)?;
        let key_begins = name + KEY.len();
        let key = key_begins + text[key_begins..].find('"')?;
        let value_begins = key + VALUE.len();
        let value = text.len().checked_sub(END.len())?;
        let is_simple = bytes.get(name..key_begins) == Some(KEY.as_bytes())
            && bytes.get(key..value_begins) == Some(VALUE.as_bytes())
            && bytes.get(value..) == Some(END.as_bytes())
            && value >= value_begins
            && !bytes[value_begins..value].contains(&b'"')
            && bytes[1..name].iter().all(u8::is_ascii_alphanumeric)
            && [b'&', b'\t', b'\n', b'\r'].iter().all(|sign| !bytes.contains(sign));
        is_simple.then_some(Simple { name, key, value })
    }
}

impl<'a> Tag<'a> {
    pub fn any(tag: BytesStart<'a>, line: u64) -> Tag<'a> {
        let form = Form::Any(tag);
        Tag { form, line }
    }

    pub fn simple(text: &'a str, simple: Simple, line: u64) -> Tag<'a> {
        let form = Form::Simple(text, simple);
        Tag { form, line }
    }

    /// The element's name without its namespace prefix.
    pub fn name(&self) -> &str {
        match &self.form {
            Form::Any(tag) => {
                let name = tag.name().into_inner();
                name.rsplit_once(':').map_or(name, |(_, name)| name)
            }
            Form::Simple(text, simple) => &text[1..simple.name],
        }
    }

    /// The values of these attributes.
    pub fn values<const N: usize>(&self, names: [&str; N]) -> Result<[Option<String>; N], Error> {
        let tag = match &self.form {
            Form::Any(tag) => tag,
            Form::Simple(text, at) => {
                return Ok(names.map(|name| match name {
                    "key" => Some(text[at.name + KEY.len()..at.key].to_owned()),
                    "value" => Some(text[at.key + VALUE.len()..at.value].to_owned()),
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
                let value = attribute
                    .normalized_value(Implicit1_0)
                    .map_err(|e| to_error(&format!("{:?}: {e}", attribute.value)))?;
                values[at] = Some(value.into_owned());
            }
        }
        Ok(values)
    }
}
