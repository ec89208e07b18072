//! Decodes text files to UTF-8. No encoding is guessed, because a wrong guess garbles names without
//! an error.

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use std::fmt;
use std::io::{self, BufRead, Read};

/// A file has bytes that are not valid in its encoding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncodingError {
    /// The first line with such bytes, from 1.
    pub line: u64,
    pub(crate) encoding: &'static Encoding,
    /// The file's name, if it is one of several in an archive.
    entry: Option<String>,
}

impl EncodingError {
    /// Completes [`EncodingError::without_flags`] for the user of a command.
    #[doc(hidden)]
    pub const FLAG_ADVICE: &str =
        " with --encoding, such as windows-1252 (Western Europe) or windows-1250 (Central Europe)";

    /// The cause of a failed read, if it is the encoding.
    pub(crate) fn from_io(error: &io::Error) -> Option<&EncodingError> {
        error.get_ref()?.downcast_ref()
    }

    /// The message for someone who has uploaded the file, and so has no command line.
    pub fn without_flags(&self) -> String {
        let entry = self.entry.as_ref().map(|name| format!("{name}: ")).unwrap_or_default();
        format!(
            "{entry}line {} is not valid {}; save the file as UTF-8 (\"CSV UTF-8\" in a spreadsheet), or choose its \
             encoding",
            self.line,
            self.encoding.name()
        )
    }
}

impl fmt::Display for EncodingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.without_flags(), EncodingError::FLAG_ADVICE)
    }
}

impl std::error::Error for EncodingError {}

/// Why an uploaded file cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    /// The user can solve this by choosing an encoding.
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    /// Any other problem, with its remedy.
    #[error("{0}")]
    Other(String),
}

impl FileError {
    /// Names the file in an archive that the error is about.
    pub(crate) fn in_entry(self, name: &str) -> FileError {
        match self {
            FileError::Encoding(error) => {
                FileError::Encoding(EncodingError { entry: Some(name.to_owned()), ..error })
            }
            FileError::Other(why) => FileError::Other(format!("{name}: {why}")),
        }
    }
}

impl From<String> for FileError {
    fn from(why: String) -> FileError {
        FileError::Other(why)
    }
}

impl From<FileError> for String {
    fn from(error: FileError) -> String {
        error.to_string()
    }
}

/// Reads text as UTF-8. Invalid bytes cause an [`EncodingError`], once the text before them has been
/// consumed.
pub(super) struct Utf8Reader<R> {
    raw: R,
    decoder: Decoder,
    text: String,
    /// The number of bytes of `text` already consumed.
    taken: usize,
    /// The line on which `text` ends.
    line: u64,
    state: DecodeState,
}

enum DecodeState {
    Reading,
    Ended,
    Malformed,
}

impl<R: BufRead> Utf8Reader<R> {
    /// The encoding is that of the byte order mark, or else `chosen`, or else UTF-8. An XML
    /// declaration does not count, because editors save a file as UTF-8 without updating it.
    pub fn new(mut raw: R, chosen: Option<&'static Encoding>) -> io::Result<Utf8Reader<R>> {
        let start = raw.fill_buf()?;

        // The zero bytes of UTF-16 are valid UTF-8, so the decoder would let them through.
        let is_unmarked_utf_16 = Encoding::for_bom(start).is_none()
            && matches!(start, [a, 0, b, 0, ..] | [0, a, 0, b, ..] if *a != 0 && *b != 0);
        let state = if is_unmarked_utf_16 && chosen.is_none() {
            DecodeState::Malformed
        } else {
            DecodeState::Reading
        };

        let decoder = chosen.unwrap_or(UTF_8).new_decoder();
        Ok(Utf8Reader { raw, decoder, text: String::new(), taken: 0, line: 1, state })
    }

    /// Replaces `text` with the next part of the file.
    fn decode_more(&mut self) -> io::Result<()> {
        let bytes = self.raw.fill_buf()?;
        let is_last = bytes.is_empty();
        let follows_return = self.text.ends_with('\r');
        self.text.clear();
        self.taken = 0;

        let most = self.decoder.max_utf8_buffer_length_without_replacement(bytes.len());
        self.text.reserve(most.ok_or(io::ErrorKind::OutOfMemory)?);
        let (result, read) =
            self.decoder.decode_to_string_without_replacement(bytes, &mut self.text, is_last);
        self.raw.consume(read);

        self.line += count_line_ends(self.text.as_bytes(), follows_return);
        self.state = match result {
            DecoderResult::Malformed(..) => DecodeState::Malformed,
            _ if is_last => DecodeState::Ended,
            _ => DecodeState::Reading,
        };
        Ok(())
    }
}

/// Counts `\n`, `\r` and `\r\n`, of which the `\r` may have ended the previous text.
fn count_line_ends(text: &[u8], follows_return: bool) -> u64 {
    let is_after_return =
        |at: usize| at.checked_sub(1).map_or(follows_return, |before| text[before] == b'\r');
    let ends = memchr::memchr2_iter(b'\r', b'\n', text);
    ends.filter(|at| text[*at] == b'\r' || !is_after_return(*at)).count() as u64
}

impl<R: BufRead> BufRead for Utf8Reader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.taken == self.text.len() {
            match self.state {
                DecodeState::Reading => self.decode_more()?,
                DecodeState::Ended => break,
                DecodeState::Malformed => {
                    let encoding = self.decoder.encoding();
                    let error = EncodingError { line: self.line, encoding, entry: None };
                    return Err(io::Error::new(io::ErrorKind::InvalidData, error));
                }
            }
        }
        Ok(&self.text.as_bytes()[self.taken..])
    }

    fn consume(&mut self, count: usize) {
        self.taken += count;
    }
}

impl<R: BufRead> Read for Utf8Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut bytes = self.fill_buf()?;
        let count = bytes.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

/// Reads a decoded text to its end. Any failure other than its encoding is left for the reader of
/// its rows, which can say where it is.
pub(super) fn check_encoding(mut text: impl Read) -> Result<(), EncodingError> {
    let failure = io::copy(&mut text, &mut io::sink()).err();
    failure.as_ref().and_then(EncodingError::from_io).cloned().map_or(Ok(()), Err)
}
