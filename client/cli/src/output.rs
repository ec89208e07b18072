//! All command output goes through this module: results to stdout and diagnostics to stderr.

use serde_json::Value;
use std::io::{IsTerminal as _, Write};
use std::sync::{Arc, Mutex};

/// Where a command speaks.
pub struct Output {
    data: Box<dyn Write + Send>,
    talk: Box<dyn Write + Send>,
    json: bool,
    terminal: bool,
}

impl Output {
    /// To the standard streams. Whether data is for programs is set by the command line that is run.
    pub fn standard() -> Output {
        Output {
            data: Box::new(std::io::stdout()),
            talk: Box::new(std::io::stderr()),
            json: false,
            terminal: std::io::stderr().is_terminal(),
        }
    }

    /// Into memory: what was written is in [`Captured`]. Never a terminal.
    pub fn captured() -> (Output, Captured) {
        let captured = Captured::default();
        let output = Output {
            data: Box::new(captured.data.clone()),
            talk: Box::new(captured.talk.clone()),
            json: false,
            terminal: false,
        };
        (output, captured)
    }

    pub(super) fn for_programs(&mut self, json: bool) {
        self.json = json;
    }

    /// Whether data is wanted for programs.
    pub fn json(&self) -> bool {
        self.json
    }

    /// Whether a person watches the talk, so that a progress bar makes sense.
    pub fn terminal(&self) -> bool {
        self.terminal
    }

    /// A line (or lines) of data.
    pub fn data(&mut self, text: impl std::fmt::Display) {
        // A closed pipe (`| head`) is not a failure of the command.
        let _ = writeln!(self.data, "{text}");
        let _ = self.data.flush();
    }

    /// Where data goes that is written as a stream.
    pub(super) fn stream(&mut self) -> &mut (dyn Write + Send) {
        &mut *self.data
    }

    /// Data for programs: one JSON document, indented.
    pub fn value(&mut self, value: &Value) {
        self.data(format!("{value:#}"));
    }

    /// One of many JSON documents, a line each.
    pub fn line(&mut self, value: &Value) {
        self.data(value);
    }

    /// Names the shards that an answer is without.
    pub(super) fn missing(&mut self, shards: &[u32]) {
        if !shards.is_empty() {
            let shards: Vec<String> = shards.iter().map(u32::to_string).collect();
            let shards = shards.join(", ");
            self.talk(format_args!(
                "results exclude the shards that currently have no owner: {shards}"
            ));
        }
    }

    /// Whether someone can answer questions.
    pub(super) fn is_interactive(&self) -> bool {
        self.terminal && !self.json && std::io::stdin().is_terminal()
    }

    /// Asks a yes-or-no question; anything but yes is no. `None` if there is no terminal to ask on, or output is for programs.
    pub(super) fn confirm(&mut self, question: &str) -> Option<bool> {
        if !self.is_interactive() {
            return None;
        }
        // a question that cannot be shown or read gets no yes
        let _ = write!(self.talk, "{question} [y/N] ");
        let _ = self.talk.flush();
        let mut answer = String::new();
        let _ = std::io::stdin().read_line(&mut answer);
        Some(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
    }

    /// Something for the person at the keyboard.
    pub fn talk(&mut self, text: impl std::fmt::Display) {
        // when this fails there is nowhere left to report it
        let _ = writeln!(self.talk, "{text}");
    }
}

/// What was written to a captured [`Output`].
#[derive(Clone, Default)]
pub struct Captured {
    data: Buffer,
    talk: Buffer,
}

impl Captured {
    /// What went to the standard output.
    pub fn data(&self) -> String {
        self.data.text()
    }

    /// What went to the standard error.
    pub fn talk(&self) -> String {
        self.talk.text()
    }
}

#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Buffer {
    fn text(&self) -> String {
        let bytes = self
            .0
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner);
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
            .extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
