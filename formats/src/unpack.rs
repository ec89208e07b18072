//! Unwraps compressed files and archives, and converts workbooks and Parquet files to CSV, so that
//! every reader works on a stream of text. Formats are recognised by their first bytes, whatever
//! the file is called.

mod archive;
mod converted;
mod deadline;
mod merged;
mod parquet;
mod pipe;
mod source;
mod table;
mod workbook;
mod workbook_limits;

pub(super) use archive::CHOOSE_ENTRY_ADVICE;
pub use converted::convert_for_upload;
pub use deadline::{ReadTimeout, read_until};
pub(super) use source::SeekableSource;
pub(super) use workbook::sheet_note;

use super::header::CellType;
use super::notes::Notes;
use deadline::Deadline;
use std::io::{self, BufRead, BufReader, Read};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// Bytes read at once.
pub(super) const BUFFER_BYTES: usize = 256 << 10;
/// How many archives and compressions may be nested.
const MAX_COMPRESSION_LAYERS: usize = 3;
/// A file may expand to this many bytes, plus [`MAX_EXPANSION_RATIO`] times its size. Gzip alone
/// cannot exceed that.
const EXPANSION_ALLOWANCE_BYTES: u64 = 64 << 20;
const MAX_EXPANSION_RATIO: u64 = 2_000;
/// The most bytes that an upload may expand to.
const MAX_UNPACKED_UPLOAD_BYTES: u64 = 256 << 20;
/// The same for a file that an import job keeps on disk.
const MAX_UNPACKED_STORED_BYTES: u64 = 32 << 30;
/// The memory that an xz decoder may use, in KiB. `xz -9` needs 65 MiB.
const MAX_XZ_MEMORY_KIB: u32 = 129 << 10;

const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
const XZ_MAGIC: &[u8] = b"\xfd7zXZ\0";
const ZIP_MAGIC: [&[u8]; 2] = [b"PK\x03\x04", b"PK\x05\x06"];
/// The last byte starts a page header or the footer, which sets the file apart from text that
/// starts with `PAR1`.
const PARQUET_MAGIC: &[u8] = b"PAR1\x15";
const UNSUPPORTED_FORMATS: [(&[u8], &str); 5] = [
    (
        b"\xd0\xcf\x11\xe0",
        "it is an Excel 97-2003 (.xls) or password-protected workbook; save it as .xlsx without a password, or as CSV",
    ),
    (
        b"\x28\xb5\x2f\xfd",
        "it is compressed with Zstandard, which is not supported; decompress it first",
    ),
    (b"BZh91AY", "it is compressed with bzip2, which is not supported; decompress it first"),
    (b"7z\xbc\xaf\x27\x1c", "it is a 7-Zip archive, which is not supported; extract it first"),
    (b"Rar!\x1a\x07", "it is a RAR archive, which is not supported; extract it first"),
];

pub(super) type Stream = Box<dyn BufRead + Send>;

/// The caller's choices for opening a file.
#[derive(Clone, Debug, Default)]
pub(super) struct UnpackOptions {
    /// A workbook's sheet, or a file in an archive.
    pub sheet: Option<String>,
    /// Write a workbook's numbers with a decimal comma, like the text in its other cells.
    pub decimal_comma: bool,
    /// The most bytes that the file may expand to, whatever its size.
    pub max_bytes: Option<u64>,
}

impl UnpackOptions {
    /// The options for a file that an import job keeps on disk.
    pub fn for_stored_file() -> UnpackOptions {
        UnpackOptions { max_bytes: Some(MAX_UNPACKED_STORED_BYTES), ..UnpackOptions::default() }
    }

    /// Whether the file was sent in a single request, and must be read within it.
    pub fn is_within_request(&self) -> bool {
        self.max_bytes.is_some_and(|max| max <= MAX_UNPACKED_UPLOAD_BYTES)
    }

    /// The options for a file that someone has sent to a server in a single request.
    pub fn for_upload() -> UnpackOptions {
        UnpackOptions { max_bytes: Some(MAX_UNPACKED_UPLOAD_BYTES), ..UnpackOptions::default() }
    }
}

/// What unpacking has found out about a file.
#[derive(Default)]
pub(super) struct ContentInfo {
    /// The name of the file that was taken from an archive.
    pub entry: Option<String>,
    /// Whether the text is CSV that was converted from a workbook or Parquet.
    pub is_table: bool,
    /// Whether it came from a workbook, and so may have [cells without a
    /// value](crate::cells::is_error_or_uncalculated).
    pub is_workbook: bool,
    /// The column types of a Parquet file. They are set before its first byte is returned.
    pub forms: Arc<OnceLock<Vec<CellType>>>,
    /// A workbook's visible sheets.
    pub sheets: Vec<String>,
}

pub(super) struct Unpacker {
    pub options: UnpackOptions,
    pub limit: ExpansionLimit,
    pub notes: Notes,
    pub contents: ContentInfo,
}

/// How far a file may expand.
#[derive(Clone)]
pub(super) struct ExpansionLimit {
    pub read: Arc<AtomicU64>,
    pub size: Option<u64>,
    pub max_bytes: Option<u64>,
}

impl ExpansionLimit {
    /// Checks a number of expanded bytes against an allowance of `ratio` times the file's size.
    fn check(&self, bytes: u64, ratio: u64) -> io::Result<()> {
        if let Some(max) = self.max_bytes.filter(|max| bytes > *max) {
            return Err(invalid_file(format!(
                "it expands to more than {} MiB; split it",
                max >> 20
            )));
        }
        let size = self.size.unwrap_or_else(|| self.read.load(Ordering::Relaxed));
        if bytes > size.saturating_mul(ratio).saturating_add(EXPANSION_ALLOWANCE_BYTES) {
            return Err(invalid_file(format!(
                "it expands to more than {ratio} times its size; if you trust it, extract it or save it as CSV first"
            )));
        }
        Ok(())
    }

    pub fn apply(&self, raw: impl Read + Send + 'static) -> Stream {
        let limit = self.clone();
        Box::new(BufReader::with_capacity(
            BUFFER_BYTES,
            LimitedReader { raw, limit, count: 0, deadline: Deadline::current() },
        ))
    }
}

struct LimitedReader<R> {
    raw: R,
    limit: ExpansionLimit,
    count: u64,
    deadline: Deadline,
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.deadline.check()?;
        let count = self.raw.read(buffer)?;
        self.count += count as u64;
        self.limit.check(self.count, MAX_EXPANSION_RATIO)?;
        Ok(count)
    }
}

impl Unpacker {
    /// Removes all layers of compression and archiving from `stream`. `source` gives random access
    /// to the same bytes, if available.
    pub fn unpack(
        &mut self,
        mut stream: Stream,
        mut source: Option<SeekableSource>,
    ) -> io::Result<Stream> {
        for _ in 0..=MAX_COMPRESSION_LAYERS {
            let start = stream.fill_buf()?;
            if let Some((_, why)) =
                UNSUPPORTED_FORMATS.iter().find(|(magic, _)| start.starts_with(magic))
            {
                return Err(invalid_file(*why));
            }

            let is_gzip = start.starts_with(GZIP_MAGIC);
            let is_xz = start.starts_with(XZ_MAGIC);
            let is_zip = ZIP_MAGIC.iter().any(|magic| start.starts_with(magic));
            let is_parquet = start.starts_with(PARQUET_MAGIC);
            let is_converted = start.starts_with(converted::MAGIC);
            let source = source.take();
            stream = if is_gzip {
                self.limit.apply(flate2::bufread::MultiGzDecoder::new(stream))
            } else if is_xz {
                self.limit.apply(pipe::spawn_decoder("xz file", move |out| {
                    let mut xz =
                        lzma_rust2::XzReader::new_mem_limit(stream, true, MAX_XZ_MEMORY_KIB);
                    io::copy(&mut xz, out).map(drop).map_err(|e| damaged_file("xz file", e))
                })?)
            } else if is_zip {
                let source = source.map_or_else(|| SeekableSource::copy_of(stream), Ok)?;
                archive::open(source, self)?
            } else if is_parquet {
                let source = source.map_or_else(|| SeekableSource::copy_of(stream), Ok)?;
                self.contents.is_table = true;
                self.limit.apply(parquet::open(
                    source,
                    self.contents.forms.clone(),
                    self.limit.max_bytes,
                )?)
            } else if is_converted {
                let types = converted::read_column_types(&mut stream)?;
                self.contents.forms.get_or_init(|| types);
                self.contents.is_table = true;
                stream
            } else {
                return Ok(stream);
            };
            if self.contents.is_table {
                return Ok(stream);
            }
        }

        Err(invalid_file(format!(
            "it has more than {MAX_COMPRESSION_LAYERS} layers of compression; extract it first"
        )))
    }
}

/// The sheets of a workbook, or the data files in a ZIP archive. Other files have none.
pub(super) fn sheet_or_entry_names(source: SeekableSource, limit: &ExpansionLimit) -> Vec<String> {
    archive::sheet_or_entry_names(source, limit).unwrap_or_default()
}

/// A file name in lower case, without the extension of its compression.
pub(super) fn name_without_compression(name: &str) -> String {
    let name = name.to_lowercase();
    let bare = [".gz", ".xz", ".zip"].iter().find_map(|end| name.strip_suffix(end));
    bare.unwrap_or(&name).to_owned()
}

/// Finds a name exactly, or else ignoring case.
fn find_name<'a>(names: &'a [String], wanted: &str) -> Option<&'a String> {
    let exact = names.iter().find(|name| *name == wanted);
    exact.or_else(|| names.iter().find(|name| name.to_lowercase() == wanted.to_lowercase()))
}

/// The first few names, for a message.
pub(super) fn format_names(names: &[String]) -> String {
    const MAX_NAMES_SHOWN: usize = 20;
    let shown: Vec<String> =
        names.iter().take(MAX_NAMES_SHOWN).map(|name| format!("{name:?}")).collect();
    match names.len().saturating_sub(MAX_NAMES_SHOWN) {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

fn invalid_file(message: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message.into())
}

fn damaged_file(what: &str, cause: impl std::fmt::Display) -> io::Error {
    invalid_file(format!(
        "the {what} cannot be read ({cause}); check that it is complete, or export it again"
    ))
}
