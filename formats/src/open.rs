//! Opens a file as a UTF-8 stream, counting the bytes read, unpacking it and decoding other encodings.

use super::encoding::Decoded;
use super::notes::Notes;
use super::unpack::{BUFFER, Contents, Limit, Options, Source, Stream, Unpacker};
use bytes::Bytes;
use encoding_rs::{Encoding, UTF_8};
use std::io::{self, BufReader, Cursor, Read, Seek};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// An opened file.
pub(super) struct Opened {
    pub reader: Stream,
    pub read: Arc<AtomicU64>,
    pub size: Option<u64>,
    /// What its user should know of how it is read.
    pub notes: Notes,
    pub contents: Contents,
}

/// Opens a file, or the standard input for `-`.
pub(super) fn open(path: &Path, encoding: Option<&'static Encoding>) -> io::Result<Opened> {
    open_with(path, encoding, &Options::default())
}

pub(super) fn open_with(
    path: &Path,
    encoding: Option<&'static Encoding>,
    options: &Options,
) -> io::Result<Opened> {
    if path.as_os_str() == "-" {
        return from_stream(io::stdin(), encoding, options);
    }
    let file = std::fs::File::open(path)?;
    let meta = file.metadata()?;
    if meta.is_dir() {
        return Err(io::Error::new(
            io::ErrorKind::IsADirectory,
            "it is a directory, expected a file; name one of the files in it",
        ));
    }
    match meta.is_file() {
        true => from_seekable(file, meta.len(), encoding, options),
        false => from_stream(file, encoding, options),
    }
}

pub(super) fn from_bytes(
    bytes: Bytes,
    encoding: Option<&'static Encoding>,
    options: &Options,
) -> io::Result<Opened> {
    let size = bytes.len() as u64;
    from_seekable(Cursor::new(bytes), size, encoding, options)
}

pub(super) fn from_seekable(
    raw: impl Read + Seek + Send + 'static,
    size: u64,
    encoding: Option<&'static Encoding>,
    options: &Options,
) -> io::Result<Opened> {
    let read = Arc::new(AtomicU64::new(0));
    let source = Source::new(raw, size, read.clone());
    decode(source.clone(), Some(source), read, encoding, options)
}

fn from_stream(
    raw: impl Read + Send + 'static,
    encoding: Option<&'static Encoding>,
    options: &Options,
) -> io::Result<Opened> {
    let read = Arc::new(AtomicU64::new(0));
    let counted = Counted {
        raw,
        read: read.clone(),
    };
    decode(counted, None, read, encoding, options)
}

fn decode(
    raw: impl Read + Send + 'static,
    source: Option<Source>,
    read: Arc<AtomicU64>,
    encoding: Option<&'static Encoding>,
    options: &Options,
) -> io::Result<Opened> {
    let size = source.as_ref().map(Source::size);
    let mut unpacker = Unpacker {
        options: options.clone(),
        limit: Limit {
            read: read.clone(),
            size,
            max_bytes: options.max_bytes,
        },
        notes: Notes::default(),
        contents: Contents::default(),
    };
    let text = unpacker.unpack(Box::new(BufReader::with_capacity(BUFFER, raw)), source)?;
    let Unpacker {
        options,
        notes,
        contents,
        ..
    } = unpacker;
    if let Some(sheet) = options.sheet {
        let text = format!("it has no sheet or entry called {sheet:?}");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
    }
    let encoding = if contents.is_table {
        Some(UTF_8)
    } else {
        encoding
    };
    let reader = Box::new(Decoded::new(text, encoding, notes.clone())?);
    Ok(Opened {
        reader,
        read,
        size,
        notes,
        contents,
    })
}

/// All of a text file, such as a mapping or a journey: in UTF-8, or in UTF-16 with a byte order mark.
pub fn read_text(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    open(path, Some(UTF_8))?.reader.read_to_end(&mut bytes)?;
    if !bytes.contains(&b'\n') {
        // the line ends of old Macs
        for byte in bytes.iter_mut().filter(|byte| **byte == b'\r') {
            *byte = b'\n';
        }
    }
    String::from_utf8(bytes).map_err(|e| {
        let before = &e.as_bytes()[..e.utf8_error().valid_up_to()];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        let text = format!("line {line} is not utf-8; save the file as utf-8");
        io::Error::new(io::ErrorKind::InvalidData, text)
    })
}

struct Counted<R> {
    raw: R,
    read: Arc<AtomicU64>,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.raw.read(buffer)?;
        self.read.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}
