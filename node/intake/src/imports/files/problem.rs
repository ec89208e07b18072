//! Why an import's files cannot be used as they are.

use sojourn_formats::{FileError, OpenError};
use sojourn_node_runtime::errors::with_reason;
use sojourn_proto::v1::ImportReading;
use tonic::{Code, Status};

/// A preview shows this in its reading. A review or a run fails with it, before any change.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    text: String,
    cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Options,
    File,
    Encoding,
}

impl Problem {
    pub fn in_options(text: impl Into<String>) -> Problem {
        Problem { text: text.into(), cause: Cause::Options }
    }

    pub fn in_file(text: impl Into<String>) -> Problem {
        Problem { text: text.into(), cause: Cause::File }
    }

    pub fn in_encoding(text: impl Into<String>) -> Problem {
        Problem { text: text.into(), cause: Cause::Encoding }
    }

    /// Adds this problem to what has been read so far.
    pub fn added_to(self, reading: ImportReading) -> ImportReading {
        ImportReading {
            problem: self.text,
            is_file_problem: self.cause != Cause::Options,
            needs_encoding: self.cause == Cause::Encoding,
            ..reading
        }
    }
}

impl From<FileError> for Problem {
    fn from(error: FileError) -> Problem {
        match error {
            FileError::Encoding(error) => Problem::in_encoding(error.without_flags()),
            FileError::Other(why) => Problem::in_file(why),
        }
    }
}

impl From<OpenError> for Problem {
    fn from(error: OpenError) -> Problem {
        match error {
            OpenError::File(why) => Problem::in_file(why),
            OpenError::Mapping(why) => Problem::in_options(why),
        }
    }
}

impl From<Problem> for ImportReading {
    fn from(problem: Problem) -> ImportReading {
        problem.added_to(ImportReading::default())
    }
}

impl From<Problem> for Status {
    fn from(Problem { text, cause }: Problem) -> Status {
        match cause {
            Cause::Options => with_reason(Code::InvalidArgument, "import_options", text),
            Cause::File => with_reason(Code::FailedPrecondition, "unreadable_file", text),
            Cause::Encoding => with_reason(Code::FailedPrecondition, "wrong_encoding", text),
        }
    }
}

impl From<Problem> for std::io::Error {
    fn from(problem: Problem) -> std::io::Error {
        std::io::Error::other(problem.text)
    }
}
