//! An error in a template or layout, with its position.

use sojourn_proto::v1;
pub(super) use sojourn_proto::v1::template_error::Part;
use std::fmt;

/// Why a text is not a valid template or layout.
#[derive(Debug)]
pub struct SyntaxError {
    message: String,
    part: Part,
    /// The line number in the whole text, starting at 1; 0 if unknown.
    line: usize,
}

impl SyntaxError {
    pub(super) fn new(part: Part, message: String) -> SyntaxError {
        SyntaxError { message, part, line: 0 }
    }

    pub(super) fn at_line(self, line: usize) -> SyntaxError {
        SyntaxError { line, ..self }
    }

    pub fn to_proto(&self) -> v1::TemplateError {
        v1::TemplateError {
            message: self.message.clone(),
            part: self.part.into(),
            line: self.line as u32,
        }
    }
}

impl From<String> for SyntaxError {
    fn from(message: String) -> SyntaxError {
        SyntaxError::new(Part::Unspecified, message)
    }
}

impl fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.message),
            line => write!(f, "{} (line {line})", self.message),
        }
    }
}
