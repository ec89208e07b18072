//! The note that a node leaves in its data directory when damage has stopped it.
//!
//! Some damage shows only while a node runs, or only to its peers. `sojourn repair` reads the note,
//! so that it has a remedy for everything that the node can find.

use super::write_durably;
use std::fs;
use std::io;
use std::path::Path;

pub(super) const NOTE_FILE: &str = "damage-found";

/// Starts the line that holds [`DamageNote::witness`].
const WITNESS_ADDRESS_PREFIX: &str = "\nwitness ";

/// Why a node has stopped.
pub struct DamageNote {
    pub what: String,
    /// The peer address of the node that exposed the damage, in case the directory remembers none.
    pub witness: Option<String>,
}

impl DamageNote {
    /// # Errors
    /// The directory cannot be written.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        let witness =
            self.witness.as_ref().map(|address| format!("{WITNESS_ADDRESS_PREFIX}{address}"));
        write_durably(dir, NOTE_FILE, &format!("{}{}", self.what, witness.unwrap_or_default()))
    }

    /// Reads the note, unless the node has started since it was written.
    pub fn read(dir: &Path) -> Option<DamageNote> {
        let text = fs::read_to_string(dir.join(NOTE_FILE)).ok()?;
        let (what, witness) = match text.trim().rsplit_once(WITNESS_ADDRESS_PREFIX) {
            Some((what, address)) => (what, Some(address.to_owned())),
            None => (text.trim(), None),
        };
        Some(DamageNote { what: what.to_owned(), witness })
    }
}

/// Deletes the note, if there is one.
pub fn remove_note(dir: &Path) -> io::Result<()> {
    match fs::remove_file(dir.join(NOTE_FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
