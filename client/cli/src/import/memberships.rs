//! Catches the mistakes that would give an import's accounts the wrong members.

use super::ImportArgs;
use super::plan::for_each_signal;
use crate::Output;
use crate::exit::CliError;
use sojourn_formats::{MatchedDepartures, ReadSettings};
use sojourn_sdk::Signal;
use std::path::Path;

/// Detects a `--left` that matches no row. If its value is misspelt, its departures are joins.
pub(super) struct DepartureCheck {
    /// The values of `--left`, until the user has been told about them.
    selectors: Vec<String>,
    matched: MatchedDepartures,
    has_join: bool,
}

impl DepartureCheck {
    /// Checks the files before anything is sent, and refuses input that can be read only once. With
    /// `--allow-unmatched-left`, a problem is only a warning.
    pub fn scan(
        args: &ImportArgs,
        mapping: &ReadSettings,
        output: &mut Output,
    ) -> Result<DepartureCheck, CliError> {
        let mut check = DepartureCheck {
            selectors: mapping.membership.left.clone(),
            matched: mapping.matched_departures.clone(),
            has_join: false,
        };
        if check.selectors.is_empty() {
            return Ok(check);
        }
        if args.files.iter().any(|path| is_stream(path)) {
            if args.allow_unmatched_left {
                return Ok(check);
            }
            return Err(CliError::usage(
                "--left cannot be checked against stdin or a pipe, and a misspelt value would turn departures into joins; \
                 nothing was imported. Save the input to a file, or pass --allow-unmatched-left",
            ));
        }

        for path in &args.files {
            for_each_signal(path, mapping, |signal| check.observe(signal))?;
        }
        if let Some(problem) = check.take_problem() {
            if !args.allow_unmatched_left {
                return Err(CliError::usage(format!(
                    "{problem}; nothing was imported. Check the value's spelling, or pass --allow-unmatched-left if no row has that value"
                )));
            }
            output.talk(format_args!("warning: {problem}"));
        }
        Ok(check)
    }

    pub fn observe(&mut self, signal: &Signal) {
        self.has_join |= signal.wire.member_of.iter().any(|entry| !entry.left);
    }

    /// Describes the problem with the rows so far, at most once.
    pub fn take_problem(&mut self) -> Option<String> {
        let mut unmatched = std::mem::take(&mut self.selectors);
        unmatched.retain(|selector| !self.matched.contains(selector));
        if unmatched.is_empty() || !self.has_join {
            return None;
        }
        Some(format!(
            "no row with an account matches --left {}, so departures may count as joins",
            unmatched.join(" or --left ")
        ))
    }
}

/// Whether an input can be read only once.
fn is_stream(path: &Path) -> bool {
    path.as_os_str() == "-" || (path.exists() && !path.is_file() && !path.is_dir())
}
