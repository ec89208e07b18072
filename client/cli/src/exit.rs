//! Exit codes and command errors. docs/cli.md lists the codes.

use sojourn_formats::OpenError;
use sojourn_sdk::{Code, Error};
use std::process::ExitCode;

/// How a command ended, as the shell sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    Done,
    /// The request was refused, or a check failed.
    No,
    /// The command line is wrong.
    Usage,
    /// The request may or may not have taken effect.
    Unknown,
    /// The server was unreachable or overloaded.
    Unreachable,
    /// A bug in Sojourn.
    Bug,
    /// Ctrl-C.
    Interrupted,
}

impl Exit {
    pub fn code(self) -> u8 {
        match self {
            Exit::Done => 0,
            Exit::No => 1,
            Exit::Usage => 2,
            Exit::Unknown => 3,
            Exit::Unreachable => 4,
            Exit::Bug => 70,
            Exit::Interrupted => 130,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// Why a command stopped: its message and its exit code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CliError {
    pub exit: Exit,
    pub text: String,
}

impl CliError {
    pub fn new(exit: Exit, text: impl Into<String>) -> CliError {
        CliError { exit, text: text.into() }
    }

    pub fn failure(text: impl Into<String>) -> CliError {
        CliError::new(Exit::No, text)
    }

    pub fn usage(text: impl Into<String>) -> CliError {
        CliError::new(Exit::Usage, text)
    }

    /// Converts a failed command. If its outcome is unknown, the message says how to retry it with
    /// the same ID.
    pub fn from_command(error: Error, id: &str) -> CliError {
        let mut failed = CliError::from(error);
        if failed.exit == Exit::Unknown {
            failed.text += &format!("; it is safe to repeat the command with --command-id {id}");
        }
        failed
    }

    /// Converts a failed query. A query changes nothing, so its outcome is never unknown.
    pub fn from_query(error: Error) -> CliError {
        let exit = match error.code() {
            Code::Unreachable | Code::Overloaded | Code::Deadline => Exit::Unreachable,
            Code::Internal => Exit::Bug,
            _ => Exit::No,
        };
        CliError::new(exit, user_message(&error))
    }
}

impl From<Error> for CliError {
    /// Converts a failed write, whose outcome may be unknown.
    fn from(error: Error) -> CliError {
        if error.is_unknown() {
            let text = format!(
                "outcome unknown: {}; check the result before trying again",
                user_message(&error)
            );
            return CliError::new(Exit::Unknown, text);
        }
        CliError::from_query(error)
    }
}

impl From<OpenError> for CliError {
    /// A mapping that does not fit its file is a usage error.
    fn from(error: OpenError) -> CliError {
        match error {
            OpenError::File(text) => CliError::failure(text),
            OpenError::Mapping(text) => CliError::usage(text),
        }
    }
}

/// Formats an error for the user, with the retry delay if the server is overloaded.
fn user_message(error: &Error) -> String {
    let mut text = error.to_string();
    if text.is_empty() {
        text = format!("the server returned {} without a message", error.code().word());
    }
    match error.retry_after() {
        Some(after) if error.code() == Code::Overloaded => {
            format!("{text}; retry in {:.1} s", after.as_secs_f64())
        }
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_become_exit_codes() {
        let cases = [
            (Error::new(Code::Unreachable, "x"), Exit::Unreachable),
            (Error::new(Code::Overloaded, "x"), Exit::Unreachable),
            (Error::new(Code::Deadline, "x").unknown(), Exit::Unknown),
            (Error::new(Code::NotFound, "x"), Exit::No),
            (Error::new(Code::Invalid, "x"), Exit::No),
            (Error::new(Code::Internal, "x"), Exit::Bug),
            (Error::new(Code::Internal, "x").unknown(), Exit::Unknown),
        ];
        for (error, exit) in cases {
            assert_eq!(CliError::from(error.clone()).exit, exit, "{error:?}");
        }
        let text = || "x".to_owned();
        assert_eq!(CliError::from(OpenError::Mapping(text())).exit, Exit::Usage);
        assert_eq!(CliError::from(OpenError::File(text())).exit, Exit::No);
        assert_eq!(
            CliError::from_query(Error::new(Code::Deadline, "x").unknown()).exit,
            Exit::Unreachable
        );
    }
}
