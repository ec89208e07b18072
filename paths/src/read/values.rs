//! Streams the values of a JSON object, whose arrays may not fit in memory.

use super::markup::count_newlines;
use super::{Error, MAX_ELEMENT_BYTES};
use std::io::{self, BufRead};

pub(super) struct JsonScanner<R> {
    reader: R,
    /// The line of the next byte, from 1.
    line: u64,
    /// The value that was read last.
    text: Vec<u8>,
    /// Whether the opening brace has been read.
    begun: bool,
}

impl<R: BufRead> JsonScanner<R> {
    pub fn new(reader: R) -> JsonScanner<R> {
        JsonScanner { reader, line: 1, text: Vec::new(), begun: false }
    }

    pub fn line(&self) -> u64 {
        self.line
    }

    /// The next non-whitespace byte, or `None` at the end.
    fn peek(&mut self) -> Result<Option<u8>, Error> {
        loop {
            let line = self.line;
            let bytes = self.reader.fill_buf().map_err(|e| read_error(line, &e))?;
            let blank = bytes.len() - bytes.trim_ascii_start().len();
            let end = bytes.is_empty();
            let next = bytes.get(blank).copied();
            self.line += count_newlines(&bytes[..blank]);
            self.reader.consume(blank);
            if end || next.is_some() {
                return Ok(next);
            }
        }
    }

    /// Consumes the next non-whitespace byte, which must be `sign`. `what` describes it in the
    /// error.
    fn expect(&mut self, sign: u8, what: &str) -> Result<(), Error> {
        match self.peek()? {
            Some(next) if next == sign => {
                self.reader.consume(1);
                Ok(())
            }
            Some(_) => Err(Error::new(self.line, format!("expected {what}"))),
            None => Err(self.truncated_error()),
        }
    }

    fn truncated_error(&self) -> Error {
        Error::new(self.line, "the file ends unexpectedly; is it complete?")
    }

    /// Reads the object's next key and its colon. Returns `None` at the closing brace.
    pub fn next_key(&mut self) -> Result<Option<String>, Error> {
        if !self.begun {
            self.expect(b'{', "an event log in OCEL, which starts with { or <")?;
            self.begun = true;
        }
        loop {
            match self.peek()? {
                Some(b',') => self.reader.consume(1),
                Some(b'}') => {
                    self.reader.consume(1);
                    return Ok(None);
                }
                Some(b'"') => break,
                Some(_) => return Err(Error::new(self.line, "expected a key")),
                None => return Err(self.truncated_error()),
            }
        }
        let (line, text) = self.next_value()?;
        let key = serde_json::from_slice(text)
            .map_err(|e| Error::new(line, format!("cannot read a key: {e}")))?;
        self.expect(b':', "a colon after the key")?;
        Ok(Some(key))
    }

    /// Consumes an array's opening bracket.
    pub fn open_list(&mut self, name: &str) -> Result<(), Error> {
        self.expect(b'[', &format!("a list for {name}"))
    }

    /// Advances to the array's next element, or consumes its closing bracket and returns `false`.
    pub fn next_element(&mut self) -> Result<bool, Error> {
        loop {
            match self.peek()? {
                Some(b',') => self.reader.consume(1),
                Some(b']') => {
                    self.reader.consume(1);
                    return Ok(false);
                }
                Some(_) => return Ok(true),
                None => return Err(self.truncated_error()),
            }
        }
    }

    /// The next value, with the line on which it begins.
    pub fn next_value(&mut self) -> Result<(u64, &[u8]), Error> {
        self.peek()?;
        let line = self.line;
        self.text.clear();
        self.scan(true)?;
        Ok((line, &self.text))
    }

    /// Skips the next value.
    pub fn skip_value(&mut self) -> Result<(), Error> {
        self.peek()?;
        self.scan(false)
    }

    fn scan(&mut self, keep: bool) -> Result<(), Error> {
        let begin = self.line;
        let mut scan = ValueEndFinder::default();
        loop {
            let line = self.line;
            let bytes = self.reader.fill_buf().map_err(|e| read_error(line, &e))?;
            if bytes.is_empty() {
                return Err(self.truncated_error());
            }
            let taken = bytes.iter().position(|byte| scan.ends_before(*byte));
            let passed = &bytes[..taken.unwrap_or(bytes.len())];
            if keep {
                self.text.extend_from_slice(passed);
            }
            self.line += count_newlines(passed);
            let count = passed.len();
            self.reader.consume(count);
            if taken.is_some() {
                return Ok(());
            }
            if self.text.len() > MAX_ELEMENT_BYTES {
                return Err(Error::new(begin, "a value is larger than 16 MiB"));
            }
        }
    }
}

fn read_error(line: u64, error: &io::Error) -> Error {
    Error::new(line, format!("cannot continue reading: {error}"))
}

/// A state machine that finds the end of a JSON value.
#[derive(Default)]
struct ValueEndFinder {
    depth: usize,
    quoted: bool,
    escaped: bool,
    /// Whether the value's last byte has been consumed.
    ended: bool,
    begun: bool,
}

impl ValueEndFinder {
    /// Returns `true` if the value ended before this byte, and otherwise consumes the byte.
    fn ends_before(&mut self, byte: u8) -> bool {
        if self.ended {
            return true;
        }

        if self.quoted {
            self.quoted = self.escaped || byte != b'"';
            self.escaped = !self.escaped && byte == b'\\';
            self.ended = !self.quoted && self.depth == 0;
            return false;
        }

        match byte {
            b'"' => self.quoted = true,
            b'{' | b'[' => self.depth += 1,
            // A delimiter ends a number or literal. If no value has started, it is consumed so that
            // the reader still advances.
            b'}' | b']' | b',' | b':' if self.depth == 0 => {
                self.ended = true;
                return self.begun;
            }
            b'}' | b']' => {
                self.depth -= 1;
                self.ended = self.depth == 0;
            }
            _ if self.depth == 0 && byte.is_ascii_whitespace() => return true,
            _ => {}
        }
        self.begun = true;
        false
    }
}
