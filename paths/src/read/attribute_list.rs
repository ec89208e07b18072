//! A size-limited set of attributes for one event or case.

use super::event::Attribute;
use super::{Error, LONGEST};

#[derive(Default)]
pub(super) struct Kept {
    pub list: Vec<Attribute>,
    bytes: usize,
}

impl Kept {
    /// Adds an attribute, or reports an error on `line` if the total size exceeds [`LONGEST`].
    pub fn push(&mut self, attribute: Attribute, line: u64) -> Result<(), Error> {
        self.bytes = self.check_size(&attribute, line)?;
        self.list.push(attribute);
        Ok(())
    }

    /// Returns the total size with `attribute` included, or an error if it would not fit.
    pub fn check_size(&self, attribute: &Attribute, line: u64) -> Result<usize, Error> {
        let texts = attribute.key.len() + attribute.value.text.len();
        let bytes = self.bytes + texts + size_of::<Attribute>();
        if bytes > LONGEST {
            return Err(Error::new(line, "its attributes exceed 16 MiB"));
        }
        Ok(bytes)
    }
}
