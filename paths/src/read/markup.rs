//! A streaming XML reader that tracks line numbers, strips namespace prefixes and limits the size
//! of each item.

use super::tag::{SimpleTagOffsets, Tag};
use super::{Error, MAX_ELEMENT_BYTES};
use quick_xml::errors::{Error as XmlError, IllFormedError, SyntaxError};
use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::{BytesRef, Event as Xml};
use std::borrow::Cow;
use std::io::{self, BufRead, Read};

/// The maximum nesting depth of elements.
const MAX_NESTING_DEPTH: usize = 256;

pub(super) struct XmlTokenizer<R> {
    reader: quick_xml::Reader<LineCountingReader<R>>,
    buffer: Vec<u8>,
    /// How many elements are open.
    depth: usize,
    last: PreviousToken,
}

/// The kind of the previous piece, which decides whether the whitespace after it is significant.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PreviousToken {
    /// A start tag. Whitespace is kept if it is the element's only content.
    Open,
    /// Text, which any following whitespace continues.
    Text,
    Other,
}

pub(super) enum XmlToken<'a> {
    /// A start tag.
    Open(Tag<'a>),
    /// A self-closing tag.
    Empty(Tag<'a>),
    /// An end tag.
    Close,
    Text(Cow<'a, str>),
    /// A comment, a declaration and the like.
    Other,
    /// The file ends, with no element open.
    End,
}

impl<R: BufRead> XmlTokenizer<R> {
    pub fn new(reader: R) -> XmlTokenizer<R> {
        let lines = LineCountingReader { reader, line: 1, left: MAX_ELEMENT_BYTES };
        XmlTokenizer {
            reader: quick_xml::Reader::from_reader(lines),
            buffer: Vec::new(),
            depth: 0,
            last: PreviousToken::Other,
        }
    }

    /// How many elements are open.
    pub fn depth(&self) -> usize {
        self.depth
    }

    /// The line up to which the file was read.
    pub fn line(&self) -> u64 {
        self.reader.get_ref().line
    }

    /// Reads the next piece, skipping whitespace between elements.
    pub fn next(&mut self) -> Result<XmlToken<'_>, Error> {
        let lines = self.reader.get_mut();
        lines.left = MAX_ELEMENT_BYTES;
        if self.last != PreviousToken::Text {
            lines.skip_whitespace(self.last == PreviousToken::Open);
        }
        let line = lines.line;
        self.buffer.clear();

        // The fast path bypasses the parser, so it is safe only inside the root element, and not
        // while the parser is reading text.
        if self.last != PreviousToken::Text
            && self.depth > 0
            && let Some(simple) = self.read_simple_tag()
        {
            self.last = PreviousToken::Other;
            let text = std::str::from_utf8(&self.buffer).unwrap_or_default();
            return Ok(XmlToken::Empty(Tag::from_offsets(text, simple, line)));
        }

        let piece = self
            .reader
            .read_event_into(&mut self.buffer)
            .map_err(|e| Error::new(line, describe_error(&e)))?;
        self.last = match piece {
            Xml::Start(_) => PreviousToken::Open,
            Xml::Text(_) | Xml::CData(_) | Xml::GeneralRef(_) => PreviousToken::Text,
            _ => PreviousToken::Other,
        };

        Ok(match piece {
            Xml::Start(tag) => {
                self.depth += 1;
                if self.depth > MAX_NESTING_DEPTH {
                    let text = format!("elements are nested more than {MAX_NESTING_DEPTH} deep");
                    return Err(Error::new(line, text));
                }
                XmlToken::Open(Tag::from_parser(tag, line))
            }
            Xml::End(_) => {
                self.depth = self.depth.saturating_sub(1);
                XmlToken::Close
            }
            Xml::Text(text) => XmlToken::Text(text.xml10_content()),
            Xml::CData(text) => XmlToken::Text(text.xml10_content()),
            Xml::GeneralRef(entity) => XmlToken::Text(Cow::Owned(resolve_entity(&entity, line)?)),
            Xml::Eof if self.depth == 0 => XmlToken::End,
            Xml::Eof => return Err(Error::new(line, TRUNCATED_FILE_ERROR)),
            Xml::Empty(tag) => XmlToken::Empty(Tag::from_parser(tag, line)),
            Xml::Comment(_) | Xml::Decl(_) | Xml::PI(_) | Xml::DocType(_) => XmlToken::Other,
        })
    }

    /// Consumes the next element into `buffer` if it qualifies for the [`SimpleTagOffsets`] fast
    /// path.
    fn read_simple_tag(&mut self) -> Option<SimpleTagOffsets> {
        let lines = self.reader.get_mut();
        let bytes = lines.fill_buf().ok()?;
        bytes.first().filter(|byte| **byte == b'<')?;
        let end = bytes.iter().position(|byte| *byte == b'>')? + 1;
        let simple = SimpleTagOffsets::parse(std::str::from_utf8(&bytes[..end]).ok()?)?;
        self.buffer.extend_from_slice(&bytes[..end]);
        lines.consume(end);
        Some(simple)
    }

    /// Skips ahead until only `depth` elements are open.
    pub fn skip_to_depth(&mut self, depth: usize) -> Result<(), Error> {
        while self.depth > depth {
            self.next()?;
        }
        Ok(())
    }
}

const TRUNCATED_FILE_ERROR: &str = "the file ends inside an element; is it complete?";

fn resolve_entity(entity: &BytesRef<'_>, line: u64) -> Result<String, Error> {
    let unknown = || Error::new(line, format!("unknown entity &{};", &**entity));
    match entity.resolve_char_ref() {
        Ok(Some(sign)) => Ok(sign.to_string()),
        Ok(None) => resolve_predefined_entity(entity).map(str::to_owned).ok_or_else(unknown),
        Err(_) => Err(unknown()),
    }
}

fn describe_error(error: &XmlError) -> String {
    match error {
        XmlError::Io(e) => format!("cannot continue reading: {e}"),
        XmlError::Syntax(SyntaxError::InvalidBangMarkup) => "unknown markup after <!".to_owned(),
        // All other syntax errors mean that the input ended inside some markup.
        XmlError::Syntax(_) => TRUNCATED_FILE_ERROR.to_owned(),
        XmlError::IllFormed(IllFormedError::MismatchedEndTag { expected, found }) => {
            format!("</{found}> closes an element that is not open, expected </{expected}>")
        }
        XmlError::IllFormed(IllFormedError::UnmatchedEndTag(found)) => {
            format!("</{found}> closes an element that is not open")
        }
        XmlError::IllFormed(IllFormedError::UnclosedReference) => {
            "found an & that does not start an entity; write it as &amp;".to_owned()
        }
        XmlError::Encoding(_) => "the text is not utf-8".to_owned(),
        other => format!("invalid XML: {}", describe_causes(other)),
    }
}

/// The details of an error, whose own message names only its kind.
pub(super) fn describe_causes(error: &XmlError) -> String {
    let causes = std::iter::successors(std::error::Error::source(error), |cause| cause.source());
    Vec::from_iter(causes.map(ToString::to_string)).join(": ")
}

/// A reader that counts lines, and fails if a single piece exceeds [`MAX_ELEMENT_BYTES`].
struct LineCountingReader<R> {
    reader: R,
    /// The 1-based line of the next byte.
    line: u64,
    /// How many bytes the piece may still have.
    left: usize,
}

impl<R: BufRead> LineCountingReader<R> {
    /// Skips whitespace that is directly followed by a tag. If `open` says that a start tag came
    /// last, whitespace before an end tag is kept, because it is the element's text.
    fn skip_whitespace(&mut self, open: bool) {
        // Leave I/O errors for the parser's next read to report.
        let Ok(bytes) = self.reader.fill_buf() else {
            return;
        };
        let blank = bytes.len() - bytes.trim_ascii_start().len();
        let passed = match &bytes[blank..] {
            [b'<', b'/', ..] | [b'<'] => !open,
            [b'<', ..] => true,
            _ => false,
        };
        if passed {
            self.line += count_newlines(&bytes[..blank]);
            self.reader.consume(blank);
        }
    }
}

impl<R: BufRead> BufRead for LineCountingReader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.left == 0 {
            return Err(io::Error::other("found no element in 16 MiB of text; is the file XML?"));
        }
        let bytes = self.reader.fill_buf()?;
        Ok(&bytes[..bytes.len().min(self.left)])
    }

    fn consume(&mut self, count: usize) {
        // The bytes being consumed are still buffered, so `fill_buf` returns them again.
        if let Ok(bytes) = self.reader.fill_buf() {
            self.line += count_newlines(bytes.get(..count).unwrap_or(bytes));
        }
        self.left = self.left.saturating_sub(count);
        self.reader.consume(count);
    }
}

impl<R: BufRead> Read for LineCountingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut bytes = self.fill_buf()?;
        let count = bytes.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

/// Counts newlines.
pub(super) fn count_newlines(bytes: &[u8]) -> u64 {
    // Fast path: most pieces have no newline.
    if !bytes.contains(&b'\n') {
        return 0;
    }
    bytes.iter().filter(|byte| **byte == b'\n').count() as u64
}
