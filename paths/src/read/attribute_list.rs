//! A size-limited set of attributes for one event or case.

use super::event::Attribute;
use super::{Error, MAX_ELEMENT_BYTES};

#[derive(Default)]
pub(super) struct AttributeList {
    pub list: Vec<Attribute>,
    bytes: usize,
}

impl AttributeList {
    /// Adds an attribute, or reports an error on `line` if the total size exceeds
    /// [`MAX_ELEMENT_BYTES`].
    pub fn push(&mut self, attribute: Attribute, line: u64) -> Result<(), Error> {
        self.bytes = self.check_size(&attribute, line)?;
        self.list.push(attribute);
        Ok(())
    }

    /// Returns the total size with `attribute` included, or an error if it would not fit.
    pub fn check_size(&self, attribute: &Attribute, line: u64) -> Result<usize, Error> {
        let texts = attribute.key.len() + attribute.value.text.len();
        let bytes = self.bytes + texts + size_of::<Attribute>();
        if bytes > MAX_ELEMENT_BYTES {
            return Err(Error::new(line, "its attributes exceed 16 MiB"));
        }
        Ok(bytes)
    }
}
