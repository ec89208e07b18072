//! The files that a command uploads.

use crate::exit::CliError;
use sojourn_formats::convert_for_upload;
use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::path::Path;

/// The size of one request.
const CHUNK_BYTES: u64 = 2 << 20;

/// An open file of a known size.
pub(crate) struct Upload {
    /// The path as the user gave it.
    pub name: String,
    pub size: u64,
    file: File,
}

impl Upload {
    /// Opens a file. A pipe, or the standard input for `-`, is first copied to a temporary file.
    pub fn open(path: &Path) -> Result<Upload, CliError> {
        let name = path.display().to_string();
        let opened = open_or_copy(path).and_then(|mut file| {
            file.rewind()?;
            Ok((file.metadata()?.len(), file))
        });

        let (size, file) = opened.map_err(|error| unreadable(&name, &error))?;
        Ok(Upload { name, size, file })
    }

    /// The next bytes, up to the size that the file had when it was opened.
    pub(super) fn read_chunk(&mut self, offset: u64) -> Result<Vec<u8>, CliError> {
        let mut chunk = vec![0; CHUNK_BYTES.min(self.size - offset) as usize];
        self.file.read_exact(&mut chunk).map_err(|error| unreadable(&self.name, &error))?;
        Ok(chunk)
    }
}

fn unreadable(name: &str, error: &io::Error) -> CliError {
    CliError::failure(format!("{name} cannot be read: {error}"))
}

fn open_or_copy(path: &Path) -> io::Result<File> {
    if path.is_dir() {
        let text = "it is a directory, expected a file; name one of the files in it";
        return Err(io::Error::new(io::ErrorKind::IsADirectory, text));
    }
    if path.is_file() && path.as_os_str() != "-" {
        return convert_for_upload(path)?.map_or_else(|| File::open(path), Ok);
    }

    let mut copy = tempfile::NamedTempFile::new()?;
    if path.as_os_str() == "-" {
        io::copy(&mut io::stdin(), &mut copy)?;
    } else {
        io::copy(&mut File::open(path)?, &mut copy)?;
    }
    Ok(convert_for_upload(copy.path())?.unwrap_or_else(|| copy.into_file()))
}
