//! Collects the reasons why rows of a file could not be used.

use crate::Output;
use serde_json::{Value, json};
use sojourn_formats::RowError;

/// The skipped events, grouped by reason.
#[derive(Default)]
pub(crate) struct SkippedEvents(Vec<SkippedEventGroup>);

struct SkippedEventGroup {
    column: String,
    /// The message without the values that it quotes.
    cause: String,
    example: String,
    line: u64,
    events: u64,
}

impl SkippedEvents {
    pub fn add(&mut self, error: RowError, line: u64) {
        let cause = error_grouping_key(&error.message);
        let is_same = |r: &&mut SkippedEventGroup| r.column == error.column && r.cause == cause;
        match self.0.iter_mut().find(is_same) {
            Some(reason) => reason.events += 1,
            None => self.0.push(SkippedEventGroup {
                example: error.to_string(),
                column: error.column,
                cause,
                line,
                events: 1,
            }),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn json(&self) -> Value {
        self.0
            .iter()
            .map(|r| json!({ "events": r.events, "why": r.example, "first_line": r.line }))
            .collect()
    }

    /// Prints one warning per reason. `what` is the noun for the skipped items, such as `row`.
    pub fn print_warnings(&self, what: &str, output: &mut Output) {
        for reason in &self.0 {
            output.talk(format_args!(
                "warning: {} left out, the first on line {}: {}",
                match reason.events {
                    1 => format!("1 {what} is"),
                    n => format!("{n} {what}s are"),
                },
                reason.line,
                reason.example
            ));
        }
    }
}

/// The first words of a message, without the value that it quotes and without numbers, so that rows
/// which fail for the same reason have the same cause.
fn error_grouping_key(message: &str) -> String {
    const MAX_GROUPING_KEY_WORDS: usize = 6;
    let mut rest = String::new();
    let mut quoted = false;
    let mut escaped = false;
    for c in message.chars() {
        match c {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if !quoted && !c.is_ascii_digit() => rest.push(c),
            _ => {}
        }
    }
    rest.split_whitespace().take(MAX_GROUPING_KEY_WORDS).collect::<Vec<_>>().join(" ")
}
