//! An external merge sort for encoded rows. Rows beyond a memory limit spill to temporary files.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Seek as _, Write as _};

/// A row's sort key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SortKey {
    /// Rows that belong together, such as a customer's, share this number.
    pub group: u64,
    pub time: i64,
    pub order: u64,
}

/// The start and end offsets of an encoded row in [`Sorter::text`].
type ByteRange = (usize, usize);

pub(crate) struct Sorter {
    /// The encoded rows that are still in memory, concatenated.
    text: Vec<u8>,
    places: Vec<(SortKey, ByteRange)>,
    /// The sorted runs that have spilled to disk.
    spilled_runs: Vec<File>,
    max_memory_bytes: usize,
}

impl Sorter {
    pub fn new(max_memory_bytes: usize) -> Sorter {
        Sorter { text: Vec::new(), places: Vec::new(), spilled_runs: Vec::new(), max_memory_bytes }
    }

    /// Adds the row that `encode` appends to its argument. Call [`Sorter::spill`] once the sorter
    /// [is full](Sorter::is_full).
    pub fn push(&mut self, key: SortKey, encode: impl FnOnce(&mut Vec<u8>)) {
        let begin = self.text.len();
        encode(&mut self.text);
        self.places.push((key, (begin, self.text.len())));
    }

    pub fn is_full(&self) -> bool {
        self.text.len() + size_of_val(self.places.as_slice()) > self.max_memory_bytes
    }

    /// The keys of the rows that are still in memory.
    pub fn unsorted_keys(&mut self) -> impl Iterator<Item = &mut SortKey> {
        self.places.iter_mut().map(|(key, _)| key)
    }

    /// Sorts the rows in memory, and moves them to a temporary file.
    pub fn spill(&mut self) -> io::Result<()> {
        let file = self.write_sorted_run().map_err(temporary_file_error)?;
        self.spilled_runs.push(file);
        Ok(())
    }

    fn write_sorted_run(&mut self) -> io::Result<File> {
        self.places.sort_unstable();
        let mut file = BufWriter::new(crate::temporary::temporary_file()?);
        for (key, (begin, end)) in self.places.drain(..) {
            file.write_all(&key.group.to_le_bytes())?;
            file.write_all(&key.time.to_le_bytes())?;
            file.write_all(&key.order.to_le_bytes())?;
            file.write_all(&((end - begin) as u64).to_le_bytes())?;
            file.write_all(&self.text[begin..end])?;
        }
        self.text.clear();

        let mut file = file.into_inner().map_err(io::IntoInnerError::into_error)?;
        file.rewind()?;
        Ok(file)
    }

    /// Finishes sorting, and returns a reader for the rows.
    pub fn finish(mut self) -> io::Result<Sorted> {
        if self.spilled_runs.is_empty() {
            self.places.sort_unstable();
            return Ok(Sorted(Storage::Memory {
                text: self.text,
                places: self.places.into_iter(),
            }));
        }

        self.spill()?;
        let mut runs = Vec::new();
        let mut next = BinaryHeap::new();
        for file in self.spilled_runs {
            let mut run =
                SortedRun { file: BufReader::with_capacity(64 << 10, file), text: Vec::new() };
            if let Some(key) = run.advance().map_err(temporary_file_error)? {
                next.push(Reverse((key, runs.len())));
            }
            runs.push(run);
        }
        Ok(Sorted(Storage::Files { runs, next }))
    }
}

/// The output of a [`Sorter`].
pub(crate) struct Sorted(Storage);

enum Storage {
    Memory {
        text: Vec<u8>,
        places: std::vec::IntoIter<(SortKey, ByteRange)>,
    },
    Files {
        runs: Vec<SortedRun>,
        /// A min-heap of each run's next sort key and its index in `runs`.
        next: BinaryHeap<Reverse<(SortKey, usize)>>,
    },
}

impl Sorted {
    /// The key of the next row.
    pub fn peek(&self) -> Option<SortKey> {
        match &self.0 {
            Storage::Memory { places, .. } => places.as_slice().first().map(|(key, _)| *key),
            Storage::Files { next, .. } => next.peek().map(|Reverse((key, _))| *key),
        }
    }

    /// Decodes the next row; `None` at the end.
    pub fn next_with<T>(
        &mut self,
        decode: impl FnOnce(&[u8]) -> io::Result<T>,
    ) -> io::Result<Option<(SortKey, T)>> {
        match &mut self.0 {
            Storage::Memory { text, places } => {
                let Some((key, (begin, end))) = places.next() else {
                    return Ok(None);
                };
                Ok(Some((key, decode(&text[begin..end])?)))
            }
            Storage::Files { runs, next } => {
                let Some(Reverse((key, index))) = next.pop() else {
                    return Ok(None);
                };
                let row = decode(&runs[index].text)?;
                if let Some(following) = runs[index].advance().map_err(temporary_file_error)? {
                    next.push(Reverse((following, index)));
                }
                Ok(Some((key, row)))
            }
        }
    }
}

/// A sorted run in a temporary file.
struct SortedRun {
    file: BufReader<File>,
    /// The row that was read last.
    text: Vec<u8>,
}

impl SortedRun {
    /// Reads the next row into `text`, and returns its sort key.
    fn advance(&mut self) -> io::Result<Option<SortKey>> {
        if self.file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let mut number = || {
            let mut bytes = [0; 8];
            self.file.read_exact(&mut bytes).map(|()| bytes)
        };
        let key = SortKey {
            group: u64::from_le_bytes(number()?),
            time: i64::from_le_bytes(number()?),
            order: u64::from_le_bytes(number()?),
        };
        let length = u64::from_le_bytes(number()?);
        self.text.clear();
        (&mut self.file).take(length).read_to_end(&mut self.text)?;
        Ok(Some(key))
    }
}

/// The error for a row that cannot be decoded.
pub(crate) fn changed_file_error() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a temporary file was changed")
}

fn temporary_file_error(e: io::Error) -> io::Error {
    let folder = std::env::temp_dir();
    io::Error::new(
        e.kind(),
        format!(
            "the rows do not fit in memory, and a temporary file in {} cannot be used: {e}; choose another directory \
             with the environment variable TMPDIR",
            folder.display()
        ),
    )
}
