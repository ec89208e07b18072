//! Compares the history's table files with the checksums that fjall recorded when it wrote them.
//!
//! Opening the store reads only a small part of each table, so a damaged block would otherwise go
//! unnoticed until a query or backup needed it.

use super::engine::Db;
use super::{HistoryError, Store};
use fjall::{AbstractTree as _, Database, Keyspace};
use sojourn_cluster::blocking::block_in_place;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind};
use std::path::PathBuf;
use xxhash_rust::xxh3::Xxh3Default;

const BUFFER_BYTES: usize = 256 << 10;

/// A table file, which never changes once it is written. This value keeps neither the file nor the
/// store alive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableFile {
    path: PathBuf,
    checksum: u128,
}

impl TableFile {
    /// Reads the whole file, and returns its size. Blocks.
    ///
    /// # Errors
    /// It cannot be read or does not match its checksum. [`Store::verification_failed`] decides
    /// whether that is damage.
    pub fn verify(&self) -> io::Result<u64> {
        let mut file = BufReader::with_capacity(BUFFER_BYTES, File::open(&self.path)?);
        let mut hasher = Xxh3Default::new();
        let mut size = 0;
        while let bytes @ [_, ..] = file.fill_buf()? {
            let count = bytes.len();
            hasher.update(bytes);
            file.consume(count);
            size += count as u64;
        }
        if hasher.digest128() != self.checksum {
            let why = "it does not match its checksum";
            return Err(io::Error::new(ErrorKind::InvalidData, why));
        }
        Ok(size)
    }
}

impl Store {
    /// The table files that the store currently uses.
    pub fn table_files(&self) -> Vec<TableFile> {
        let Db::Fjall(db) = &self.db else {
            return Vec::new();
        };
        block_in_place(|| table_files_of(db))
    }

    /// Records an error of [`TableFile::verify`] as [damage](Store::damage), unless the file has
    /// been compacted away since it was listed.
    ///
    /// # Errors
    /// Returns `error` if it does not indicate damage, for example if too many files are open.
    pub fn verification_failed(&self, file: &TableFile, error: io::Error) -> io::Result<()> {
        if !self.table_files().contains(file) {
            return Ok(());
        }
        if !super::fault::is_damage(&error) {
            return Err(error);
        }
        self.faults.record_damage(format!("{}: {error}", file.path.display()));
        Ok(())
    }

    /// Verifies every table file without pausing. Blocks.
    pub(super) fn verify_tables(&self) -> Result<(), HistoryError> {
        let damaged = |why: String| self.faults.damage_error("verifying its files", why);
        for file in self.table_files() {
            if let Err(error) = file.verify() {
                self.verification_failed(&file, error)
                    .map_err(|error| damaged(error.to_string()))?;
            }
        }
        self.damage().map_or(Ok(()), |why| Err(damaged(why.to_owned())))
    }

    /// The first damage that a read or a verification has found since the store was opened. The
    /// store keeps accepting writes, and reads that do not need the damaged part succeed.
    pub fn damage(&self) -> Option<&str> {
        self.faults.damage()
    }
}

fn table_files_of(db: &Database) -> Vec<TableFile> {
    let spaces = db.supervisor.keyspaces.read();
    let spaces: Vec<Keyspace> =
        spaces.map(|all| all.values().cloned().collect()).unwrap_or_default();

    let mut files = Vec::new();
    for space in spaces {
        let version = space.tree.current_version();
        files.extend(version.iter_tables().map(|table| TableFile {
            path: table.path.to_path_buf(),
            checksum: table.checksum().into_u128(),
        }));
    }
    files
}
