//! An import's folder: `record`, `uploads/N` for each file, and `rows/` with the problems and the
//! rejected rows of each file. Everything here blocks.

use prost::Message as _;
use sojourn_proto::stored::ImportRecord;
use sojourn_proto::v1::ImportRowProblem;
use std::fs::{self, File};
use std::io::{self, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

const RECORD_FILE: &str = "record";
const UPLOADS_DIR: &str = "uploads";
const ROWS_DIR: &str = "rows";
/// Each problem in this file follows its length, which has four bytes.
const PROBLEMS_FILE: &str = "problems";

pub(super) struct Folder(pub PathBuf);

impl Folder {
    /// The folders in a directory.
    pub fn all_in(dir: &Path) -> impl Iterator<Item = Folder> {
        let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
        paths.filter(|path| path.is_dir()).map(Folder)
    }

    /// Reads the record. If it is missing or damaged, the folder is deleted, because nothing else
    /// would remove its uploads.
    pub fn load(&self) -> io::Result<Option<ImportRecord>> {
        let bytes = match fs::read(self.0.join(RECORD_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            bytes => bytes?,
        };
        let record = ImportRecord::decode(bytes.as_slice()).ok().filter(|one| one.job.is_some());
        if record.is_none() {
            tracing::warn!(folder = %self.0.display(), "deleting an import without a valid record");
            self.delete()?;
        }
        Ok(record)
    }

    /// Replaces the record atomically.
    pub fn save(&self, record: &ImportRecord) -> io::Result<()> {
        let part = self.0.join(RECORD_FILE).with_extension("part");
        write_durably_at(&part, 0, &record.encode_to_vec())?;
        fs::rename(part, self.0.join(RECORD_FILE))?;
        File::open(&self.0)?.sync_all()
    }

    pub fn upload_path(&self, file: usize) -> PathBuf {
        self.0.join(UPLOADS_DIR).join(file.to_string())
    }

    pub fn rejected_path(&self, file: u32) -> PathBuf {
        self.0.join(ROWS_DIR).join(format!("{file}.csv"))
    }

    /// Writes problems at an offset, in place of any later ones, and returns where they end.
    pub fn write_problems(&self, offset: u64, problems: &[ImportRowProblem]) -> io::Result<u64> {
        let mut bytes = Vec::new();
        for problem in problems {
            bytes.extend((problem.encoded_len() as u32).to_le_bytes());
            problem.encode(&mut bytes)?;
        }
        if !bytes.is_empty() {
            write_durably_at(&self.0.join(ROWS_DIR).join(PROBLEMS_FILE), offset, &bytes)?;
        }
        Ok(offset + bytes.len() as u64)
    }

    /// The problems between two offsets.
    pub fn problems(&self, offset: u64, end: u64) -> io::Result<Problems> {
        if offset >= end {
            return Ok(Problems { file: None, offset, end });
        }
        let mut file = File::open(self.0.join(ROWS_DIR).join(PROBLEMS_FILE))?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(Problems { file: Some(BufReader::new(file)), offset, end })
    }

    pub fn delete_uploads(&self) -> io::Result<()> {
        delete_dir(&self.0.join(UPLOADS_DIR))
    }

    pub fn delete_rows(&self) -> io::Result<()> {
        delete_dir(&self.0.join(ROWS_DIR))
    }

    pub fn delete(&self) -> io::Result<()> {
        delete_dir(&self.0)
    }
}

/// Reads an import's problems in order. It ends after an error.
pub(super) struct Problems {
    file: Option<BufReader<File>>,
    /// Where the next problem starts.
    pub offset: u64,
    end: u64,
}

impl Iterator for Problems {
    type Item = io::Result<ImportRowProblem>;

    fn next(&mut self) -> Option<Self::Item> {
        let mut file = self.file.take().filter(|_| self.offset < self.end)?;
        let mut read = || {
            let mut prefix = [0; 4];
            file.read_exact(&mut prefix)?;
            let length = u64::from(u32::from_le_bytes(prefix));
            self.offset += prefix.len() as u64 + length;
            if self.offset > self.end {
                return Err(io::Error::from(io::ErrorKind::InvalidData));
            }

            let mut bytes = vec![0; length as usize];
            file.read_exact(&mut bytes)?;
            Ok(ImportRowProblem::decode(bytes.as_slice())?)
        };
        let problem = read();
        self.file = problem.is_ok().then_some(file);
        Some(problem)
    }
}

/// Makes `bytes` the end of a file, which is created if necessary.
pub(super) fn write_durably_at(path: &Path, offset: u64, bytes: &[u8]) -> io::Result<()> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent)?;
    let file = File::options().write(true).create(true).truncate(false).open(path)?;
    file.write_all_at(bytes, offset)?;
    file.set_len(offset + bytes.len() as u64)?;
    file.sync_all()
}

fn delete_dir(dir: &Path) -> io::Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        deleted => deleted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(line: u64) -> ImportRowProblem {
        ImportRowProblem { line, reason: "no key".to_owned(), ..Default::default() }
    }

    #[test]
    fn the_problems_of_a_repeated_page_replace_those_of_its_first_attempt() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder(dir.path().join("import"));
        let committed = folder.write_problems(0, &[problem(2)]).unwrap();
        folder.write_problems(committed, &[problem(3), problem(4), problem(5)]).unwrap();
        let end = folder.write_problems(committed, &[problem(3)]).unwrap();

        let lines = folder.problems(0, end).unwrap().map(|problem| problem.unwrap().line);
        assert_eq!(Vec::from_iter(lines), [2, 3]);
        assert!(folder.problems(1, end).unwrap().next().unwrap().is_err());
    }

    #[test]
    fn an_upload_without_a_valid_record_is_deleted_on_loading() {
        let dir = tempfile::tempdir().unwrap();
        let damaged = Folder(dir.path().join("damaged"));
        write_durably_at(&damaged.upload_path(0), 0, b"email\nann@example.org").unwrap();
        write_durably_at(&damaged.0.join(RECORD_FILE), 0, b"\xff").unwrap();
        let record = ImportRecord { job: Some(Default::default()), ..Default::default() };
        Folder(dir.path().join("whole")).save(&record).unwrap();

        let records = Folder::all_in(dir.path()).filter_map(|folder| folder.load().unwrap());
        assert_eq!(Vec::from_iter(records), [record]);
        assert!(!damaged.0.exists());
    }
}
