//! Opens a file as a UTF-8 stream, counting the bytes read, unpacking it and decoding other
//! encodings.

use super::encoding::{EncodingError, Utf8Reader};
use super::notes::Notes;
use super::unpack::{
    BUFFER_BYTES, ContentInfo, ExpansionLimit, SeekableSource, Stream, UnpackOptions, Unpacker,
};
use bytes::Bytes;
use encoding_rs::{Encoding, UTF_8};
use std::io::{self, BufReader, Cursor, Read, Seek};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The most bytes in a file that is read whole, before and after unpacking. No request to a server
/// can be larger.
const MAX_TEXT_BYTES: u64 = 16 << 20;

/// An opened file.
pub(super) struct OpenedFile {
    pub reader: Stream,
    pub read: Arc<AtomicU64>,
    pub size: Option<u64>,
    /// Notes for the user about how the file is read.
    pub notes: Notes,
    pub contents: ContentInfo,
}

/// Opens a file, or the standard input for `-`.
pub(super) fn open_with(
    path: &Path,
    encoding: Option<&'static Encoding>,
    options: &UnpackOptions,
) -> io::Result<OpenedFile> {
    if path.as_os_str() == "-" {
        return from_stream(io::stdin(), encoding, options);
    }
    match open_file(path)? {
        (file, Some(size)) => from_seekable(file, size, encoding, options),
        (file, None) => from_stream(file, encoding, options),
    }
}

/// A file, and its size unless it is a pipe or a device.
pub(super) fn open_file(path: &Path) -> io::Result<(std::fs::File, Option<u64>)> {
    let file = std::fs::File::open(path)?;
    let meta = file.metadata()?;
    if meta.is_dir() {
        return Err(io::Error::new(
            io::ErrorKind::IsADirectory,
            "it is a directory, expected a file; name one of the files in it",
        ));
    }
    Ok((file, meta.is_file().then_some(meta.len())))
}

pub(super) fn from_bytes(
    bytes: Bytes,
    encoding: Option<&'static Encoding>,
    options: &UnpackOptions,
) -> io::Result<OpenedFile> {
    let size = bytes.len() as u64;
    from_seekable(Cursor::new(bytes), size, encoding, options)
}

pub(super) fn from_seekable(
    raw: impl Read + Seek + Send + 'static,
    size: u64,
    encoding: Option<&'static Encoding>,
    options: &UnpackOptions,
) -> io::Result<OpenedFile> {
    let read = Arc::new(AtomicU64::new(0));
    let source = SeekableSource::new(raw, size, read.clone());
    unpack_and_decode(source.clone(), Some(source), read, encoding, options)
}

fn from_stream(
    raw: impl Read + Send + 'static,
    encoding: Option<&'static Encoding>,
    options: &UnpackOptions,
) -> io::Result<OpenedFile> {
    let read = Arc::new(AtomicU64::new(0));
    let counted = CountingReader { raw, read: read.clone() };
    unpack_and_decode(counted, None, read, encoding, options)
}

fn unpack_and_decode(
    raw: impl Read + Send + 'static,
    source: Option<SeekableSource>,
    read: Arc<AtomicU64>,
    encoding: Option<&'static Encoding>,
    options: &UnpackOptions,
) -> io::Result<OpenedFile> {
    let size = source.as_ref().map(SeekableSource::size);
    let mut unpacker = Unpacker {
        options: options.clone(),
        limit: ExpansionLimit { read: read.clone(), size, max_bytes: options.max_bytes },
        notes: Notes::default(),
        contents: ContentInfo::default(),
    };
    let text = unpacker.unpack(Box::new(BufReader::with_capacity(BUFFER_BYTES, raw)), source)?;
    let Unpacker { options, notes, contents, .. } = unpacker;
    if let Some(sheet) = options.sheet {
        let text = format!("it has no sheet or entry called {sheet:?}");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
    }
    let reader: Stream =
        if contents.is_table { text } else { Box::new(Utf8Reader::new(text, encoding)?) };
    Ok(OpenedFile { reader, read, size, notes, contents })
}

/// Reads a whole text file, such as a mapping or a journey. It must be UTF-8, or UTF-16 with a byte
/// order mark.
///
/// # Errors
/// The file cannot be read, is not text, or is larger than 16 MiB. A pipe or compressed file is
/// read only up to that limit.
pub fn read_text(path: &Path) -> io::Result<String> {
    let raw = if path.as_os_str() == "-" {
        read_whole(io::stdin(), None)?
    } else {
        open_file(path).and_then(|(file, size)| read_whole(file, size))?
    };
    let options = UnpackOptions { max_bytes: Some(MAX_TEXT_BYTES), ..UnpackOptions::default() };
    let text = from_bytes(raw.into(), Some(UTF_8), &options)?.reader;
    let mut bytes = read_whole(text, None).map_err(advise_saving_as_utf_8)?;
    if !bytes.contains(&b'\n') {
        // Classic Mac OS ends lines with a lone carriage return.
        for byte in bytes.iter_mut().filter(|byte| **byte == b'\r') {
            *byte = b'\n';
        }
    }
    String::from_utf8(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Rewords an [`EncodingError`] for a file whose encoding the user cannot choose.
fn advise_saving_as_utf_8(error: io::Error) -> io::Error {
    let Some(EncodingError { line, encoding, .. }) = EncodingError::from_io(&error) else {
        return error;
    };
    let text = format!("line {line} is not valid {}; save the file as UTF-8", encoding.name());
    io::Error::new(io::ErrorKind::InvalidData, text)
}

fn read_whole(reader: impl Read, size: Option<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if size > Some(MAX_TEXT_BYTES)
        || reader.take(MAX_TEXT_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_TEXT_BYTES
    {
        let text = format!(
            "it is too large: the limit is {} MiB; check that it is the right file",
            MAX_TEXT_BYTES >> 20
        );
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}

struct CountingReader<R> {
    raw: R,
    read: Arc<AtomicU64>,
}

impl<R: Read> Read for CountingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.raw.read(buffer)?;
        self.read.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}
