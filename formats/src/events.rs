//! Splits a file into JSON values. They can be JSON Lines, elements of an array, or pretty-printed
//! in sequence.
//!
//! In JSON Lines, a malformed value ends at the end of its line and reading continues. Otherwise, a
//! value ends at its closing bracket.

use std::io::{BufRead, Read as _};

/// The maximum size of a value in bytes. It is far above the server's limit, so that an oversized
/// event normally fails on its own instead of stopping the import.
const MAX_VALUE_BYTES: u64 = 16 << 20;

pub(super) struct JsonValueReader {
    reader: Box<dyn BufRead + Send>,
    form: Option<JsonLayout>,
    /// The current value, including surrounding whitespace.
    buffer: Vec<u8>,
    /// The line on which the current value starts.
    start_line: u64,
    /// The number of newlines read so far.
    newlines_read: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum JsonLayout {
    Lines,
    /// Values may span lines. Holds the line on which the enclosing array starts, if there is one.
    Values(Option<u64>),
}

impl JsonValueReader {
    pub fn new(reader: Box<dyn BufRead + Send>) -> JsonValueReader {
        JsonValueReader { reader, form: None, buffer: Vec::new(), start_line: 0, newlines_read: 0 }
    }

    /// The value that was read last.
    pub fn text(&self) -> &[u8] {
        let text = self.buffer.trim_ascii();
        // Allow a trailing comma, as in lines copied from an array.
        text.strip_suffix(b",").unwrap_or(text)
    }

    /// The 1-based line on which the current value starts.
    pub fn line(&self) -> u64 {
        self.start_line
    }

    /// The word for a value in error messages.
    pub fn value_noun(&self) -> &'static str {
        match self.form {
            Some(JsonLayout::Values(_)) => "event",
            _ => "line",
        }
    }

    /// Reads the next value; `false` at the end.
    pub fn advance(&mut self) -> Result<bool, String> {
        let form = match self.form {
            Some(form) => form,
            None => {
                let form = self.detect_layout()?;
                self.form = Some(form);
                form
            }
        };
        self.buffer.clear();
        match form {
            JsonLayout::Lines => self.next_line(),
            JsonLayout::Values(array) => self.next_value(array),
        }
    }

    fn fill(&mut self) -> Result<&[u8], String> {
        let ends = self.newlines_read;
        self.reader
            .fill_buf()
            .map_err(|e| format!("after line {ends}: cannot continue reading: {e}"))
    }

    /// Skips whitespace, and returns the next byte without consuming it.
    fn peek(&mut self) -> Result<Option<u8>, String> {
        loop {
            let bytes = self.fill()?;
            let Some(first) = bytes.first().copied() else {
                return Ok(None);
            };
            if !first.is_ascii_whitespace() {
                return Ok(Some(first));
            }
            self.newlines_read += u64::from(first == b'\n');
            self.reader.consume(1);
        }
    }

    /// Detects the layout. A file is JSON Lines unless it starts with an array or a multi-line
    /// object.
    fn detect_layout(&mut self) -> Result<JsonLayout, String> {
        let first = self.peek()?;
        let text = self.fill()?;
        let goes_on = || {
            let end = text.iter().position(|byte| *byte == b'\n')?;
            let line = serde_json::from_slice::<serde::de::IgnoredAny>(&text[..end]);
            let next = text[end..].trim_ascii_start().first();
            Some(line.is_err_and(|e| e.is_eof()) && next != Some(&b'{'))
        };
        Ok(match first {
            Some(b'[') => JsonLayout::Values(None),
            Some(b'{') if goes_on() == Some(true) => JsonLayout::Values(None),
            // `next_line` cannot split on the lone carriage returns of classic Mac OS.
            Some(b'{') if text.contains(&b'\r') && !text.contains(&b'\n') => {
                JsonLayout::Values(None)
            }
            _ => JsonLayout::Lines,
        })
    }

    fn next_line(&mut self) -> Result<bool, String> {
        loop {
            self.buffer.clear();
            let read = (&mut self.reader)
                .take(MAX_VALUE_BYTES)
                .read_until(b'\n', &mut self.buffer)
                .map_err(|e| {
                    format!("after line {}: cannot continue reading: {e}", self.newlines_read)
                })?;
            if read == 0 {
                return Ok(false);
            }
            self.newlines_read += 1;
            self.start_line = self.newlines_read;
            if read as u64 == MAX_VALUE_BYTES && !self.buffer.ends_with(b"\n") {
                return Err(format!("line {}: the line is longer than 16 MiB", self.start_line));
            }
            if !self.text().is_empty() {
                return Ok(true);
            }
        }
    }

    fn next_value(&mut self, mut array: Option<u64>) -> Result<bool, String> {
        loop {
            match (self.peek()?, array) {
                (None, None) => return Ok(false),
                (None, Some(line)) => {
                    return Err(format!(
                        "the array that starts on line {line} is never closed; is the file complete?"
                    ));
                }
                (Some(b'['), None) => array = Some(self.newlines_read + 1),
                (Some(b']'), Some(_)) => array = None,
                (Some(b','), _) => {}
                (Some(_), _) => break,
            }
            self.reader.consume(1);
        }

        self.form = Some(JsonLayout::Values(array));
        self.start_line = self.newlines_read + 1;
        self.buffer_value()?;
        Ok(true)
    }

    /// Copies the JSON value at the reader's position into the buffer.
    fn buffer_value(&mut self) -> Result<(), String> {
        let mut depth = 0_usize;
        let mut quoted = false;
        let mut escaped = false;

        loop {
            let begin = self.start_line;
            let bytes = self
                .reader
                .fill_buf()
                .map_err(|e| format!("line {begin}: cannot continue reading: {e}"))?;
            if bytes.is_empty() {
                return if depth == 0 && !quoted {
                    Ok(())
                } else {
                    Err(format!(
                        "the event that starts on line {begin} is never closed; is the file complete?"
                    ))
                };
            }

            let mut ended = false;
            let mut taken = 0;
            for byte in bytes {
                let outside = depth == 0 && !quoted;
                // A top-level scalar has no closing bracket, so it ends at the next delimiter.
                if outside
                    && matches!(byte, b',' | b']' | b' ' | b'\t' | b'\r' | b'\n')
                    && self.buffer.len() + taken > 0
                {
                    ended = true;
                    break;
                }
                taken += 1;
                if quoted {
                    quoted = escaped || *byte != b'"';
                    escaped = !escaped && *byte == b'\\';
                } else {
                    match byte {
                        b'"' => quoted = true,
                        b'{' | b'[' => depth += 1,
                        b'}' | b']' => depth = depth.saturating_sub(1),
                        _ => {}
                    }
                }
                if depth == 0 && matches!(byte, b'}' | b']') && !quoted {
                    ended = true;
                    break;
                }
            }

            let chunk = &bytes[..taken];
            let ends = chunk.iter().filter(|byte| **byte == b'\n').count() as u64;
            self.buffer.extend_from_slice(chunk);
            self.reader.consume(taken);
            self.newlines_read += ends;

            if ended {
                return Ok(());
            }
            if self.buffer.len() as u64 > MAX_VALUE_BYTES {
                return Err(format!("line {begin}: the event is longer than 16 MiB"));
            }
        }
    }
}
