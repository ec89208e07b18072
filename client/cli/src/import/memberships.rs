//! Catches the mistakes that would give an import's accounts the wrong members.

use super::ImportArgs;
use super::plan::for_each_signal;
use crate::Output;
use crate::exit::CliError;
use sojourn_formats::ReadSettings;
use sojourn_sdk::Signal;

/// Detects a `--left` that matches no row. If its value is misspelt, every departure is a join.
#[derive(Default)]
pub(super) struct DepartureCheck {
    /// The value of `--left`, until the user has been told about it.
    selector: Option<String>,
    has_join: bool,
    has_departure: bool,
}

impl DepartureCheck {
    /// Checks the files before anything is sent, unless an input such as stdin can be read only
    /// once. With `--yes`, a problem is only a warning.
    pub fn scan(
        args: &ImportArgs,
        mapping: &ReadSettings,
        output: &mut Output,
    ) -> Result<DepartureCheck, CliError> {
        let selector = mapping.membership.left.clone();
        let mut check = DepartureCheck { selector, ..DepartureCheck::default() };
        if check.selector.is_none() || !args.files.iter().all(|path| path.is_file()) {
            return Ok(check);
        }

        for path in &args.files {
            for_each_signal(path, mapping, |signal| check.observe(signal))?;
        }
        if let Some(problem) = check.take_problem() {
            if !args.yes {
                return Err(CliError::usage(format!(
                    "{problem}; nothing was imported. Check the value's spelling, or pass --yes if nobody has left"
                )));
            }
            output.talk(format_args!("warning: {problem}"));
        }
        Ok(check)
    }

    pub fn observe(&mut self, signal: &Signal) {
        for entry in &signal.wire.member_of {
            self.has_join |= !entry.left;
            self.has_departure |= entry.left;
        }
    }

    /// Describes the problem with the rows so far, at most once.
    pub fn take_problem(&mut self) -> Option<String> {
        let selector = self.selector.take().filter(|_| self.has_join && !self.has_departure)?;
        Some(format!(
            "no row with an account matches --left {selector}, so they all count as joins"
        ))
    }
}
