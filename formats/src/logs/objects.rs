//! Reads an OCEL log's objects in a first pass, because they can come after the events that refer
//! to them.

use crate::OpenError;
use crate::open::{self, OpenedFile};
use crate::unpack::UnpackOptions;
use encoding_rs::UTF_8;
use sojourn_paths::read::Objects;
use std::io::{self, BufReader, Seek as _};

/// Reads a log's objects, and returns them with the log rewound to its start. If the log cannot be
/// reopened, it is copied to a temporary file.
pub fn read_objects(
    mut opened: OpenedFile,
    reopen: Option<&dyn Fn() -> io::Result<OpenedFile>>,
) -> Result<(Objects, OpenedFile), OpenError> {
    let unreadable = |e: io::Error| OpenError::File(e.to_string());
    let read = |reader| Objects::read(reader).map_err(|e| OpenError::File(e.to_string()));
    if let Some(reopen) = reopen {
        let objects = read(opened.reader)?;
        return Ok((objects, reopen().map_err(unreadable)?));
    }
    let mut copied = || -> io::Result<_> {
        let mut copy = crate::temporary::temporary_file()?;
        let size = io::copy(&mut opened.reader, &mut copy)?;
        copy.rewind()?;
        Ok((copy, size))
    };
    let (mut copy, size) = copied().map_err(unreadable)?;
    let same = copy.try_clone().map_err(unreadable)?;
    let objects = read(Box::new(BufReader::new(same)))?;
    copy.rewind().map_err(unreadable)?;
    let again = open::from_seekable(copy, size, Some(UTF_8), &UnpackOptions::default())
        .map_err(unreadable)?;
    let notes = opened.notes;
    Ok((objects, OpenedFile { notes, ..again }))
}
