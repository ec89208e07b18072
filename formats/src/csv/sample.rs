//! Looks at the first rows of a table before they are read.

use crate::header::Header;
use crate::unpack::Stream;
use csv::ByteRecord;
use std::io::{self, BufRead as _, BufReader, Read};

/// How much of a file is sampled.
const SAMPLE_BYTES: usize = 64 << 10;

/// Moves the start of `reader` to the end of the header's text, and returns the complete rows there. A stream is not kept
/// waiting for more than its first read.
pub(super) fn first_rows(
    header: &mut Header,
    reader: &mut Stream,
    is_stream: bool,
    escape: Option<u8>,
) -> Vec<ByteRecord> {
    while header.text.len() < SAMPLE_BYTES {
        let count = match reader.fill_buf() {
            Ok(bytes) => {
                let count = bytes.len().min(SAMPLE_BYTES);
                header.text.extend_from_slice(&bytes[..count]);
                count
            }
            // The rows before the damage are still read.
            Err(error) => {
                *reader = Box::new(BufReader::new(Failed(error)));
                break;
            }
        };
        reader.consume(count);
        if count == 0 || is_stream {
            break;
        }
    }
    let text = &header.text[..];
    let mut builder = csv::ReaderBuilder::new();
    builder
        .flexible(true)
        .delimiter(header.separator)
        .escape(escape);
    let mut rows = Vec::from_iter(builder.from_reader(text).into_byte_records().flatten());
    if !text.ends_with(b"\n") && (is_stream || text.len() >= SAMPLE_BYTES) {
        rows.pop();
    }
    rows
}

struct Failed(io::Error);

impl Read for Failed {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::new(self.0.kind(), self.0.to_string()))
    }
}
