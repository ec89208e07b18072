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
        let texts = attribute.key.len() + attribute.value.text.len();
        self.bytes += texts + size_of::<Attribute>();
        if self.bytes > LONGEST {
            return Err(Error::new(line, "its attributes exceed 16 MiB"));
        }
        self.list.push(attribute);
        Ok(())
    }
}
