//! The error type for all communication with a server.

use sojourn_proto::v1;
use std::fmt;
use std::time::Duration;
use tonic_types::StatusExt as _;

/// The category of an error. Programs should branch on the code and show the message to users.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Code {
    /// The request is invalid, and retrying it will fail again.
    Invalid,
    /// The requested item does not exist.
    NotFound,
    /// The item's current state does not allow the request.
    Conflict,
    /// The caller is not authenticated, or does not have permission.
    Denied,
    /// The server does not support the request.
    Unsupported,
    /// The server is overloaded. Nothing was changed.
    Overloaded,
    /// No server that could handle the request was reachable. Nothing was changed.
    Unreachable,
    /// The deadline passed before a response arrived.
    Deadline,
    /// The caller cancelled the request.
    Cancelled,
    /// A bug in the server or in this library.
    Internal,
}

impl Code {
    /// Returns the code's name, such as `invalid` or `not_found`.
    pub fn word(self) -> &'static str {
        match self {
            Code::Invalid => "invalid",
            Code::NotFound => "not_found",
            Code::Conflict => "conflict",
            Code::Denied => "denied",
            Code::Unsupported => "unsupported",
            Code::Overloaded => "overloaded",
            Code::Unreachable => "unreachable",
            Code::Deadline => "deadline",
            Code::Cancelled => "cancelled",
            Code::Internal => "internal",
        }
    }

    fn from_grpc(code: tonic::Code) -> Code {
        use tonic::Code as C;
        match code {
            C::InvalidArgument | C::OutOfRange => Code::Invalid,
            C::NotFound => Code::NotFound,
            C::AlreadyExists | C::FailedPrecondition | C::Aborted => Code::Conflict,
            C::PermissionDenied | C::Unauthenticated => Code::Denied,
            C::Unimplemented => Code::Unsupported,
            C::ResourceExhausted => Code::Overloaded,
            C::Unavailable => Code::Unreachable,
            C::DeadlineExceeded => Code::Deadline,
            C::Cancelled => Code::Cancelled,
            C::Ok | C::Unknown | C::Internal | C::DataLoss => Code::Internal,
        }
    }
}

/// An invalid field in a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The path of the field, such as `signal.identifiers[0].value`.
    pub field: String,
    /// A description of the actual and expected values.
    pub description: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.description)
    }
}

/// A failed request.
///
/// ```
/// # use sojourn_types::{Code, Error};
/// let error = Error::new(Code::Unreachable, "no server answers at http://127.0.0.1:7410");
/// assert!(error.is_retryable() && !error.is_unknown());
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    code: Code,
    message: String,
    cause: String,
    violations: Vec<Violation>,
    retry_after: Option<Duration>,
    unknown: bool,
    unauthenticated: bool,
    routing: Option<RoutingFailure>,
}

/// Why a request did not reach the node that should handle it.
#[derive(Clone, Debug, PartialEq, Eq)]
enum RoutingFailure {
    /// The server named the owner, which has this address.
    Moved(Box<str>),
    /// No server responded, for this reason. The message does not name an address yet.
    NoAnswer(Box<str>),
}

impl Error {
    /// Creates an error with a code and a user-facing message.
    pub fn new(code: Code, message: impl Into<String>) -> Error {
        Error {
            code,
            message: message.into(),
            cause: String::new(),
            violations: Vec::new(),
            retry_after: None,
            unknown: false,
            unauthenticated: false,
            routing: None,
        }
    }

    /// Returns the error's category.
    pub fn code(&self) -> Code {
        self.code
    }

    /// Returns a message that says what failed and how to fix it.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns the server's machine-readable reason, such as `overloaded_shard` or
    /// `unknown_outcome`, or an empty string.
    pub fn cause(&self) -> &str {
        &self.cause
    }

    /// Returns the invalid fields. The list is empty unless [`Error::is_invalid`] is true.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// Returns the retry delay that the server requested.
    pub fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }

    /// Returns true if the request may have been processed despite the error. Retry with the same
    /// ID, or check the result.
    pub fn is_unknown(&self) -> bool {
        self.unknown
    }

    /// Returns true if the same request may succeed later.
    pub fn is_retryable(&self) -> bool {
        matches!(self.code, Code::Overloaded | Code::Unreachable | Code::Deadline)
    }

    /// Returns true if the request was invalid. [`Error::violations`] lists the fields.
    pub fn is_invalid(&self) -> bool {
        self.code == Code::Invalid
    }

    /// Returns true if the requested item does not exist.
    pub fn is_not_found(&self) -> bool {
        self.code == Code::NotFound
    }

    /// Returns true if the credentials are missing, invalid, expired or revoked. Any other
    /// [`Code::Denied`] means that the caller lacks a permission.
    pub fn is_unauthenticated(&self) -> bool {
        self.unauthenticated
    }

    #[doc(hidden)]
    pub fn unknown(mut self) -> Error {
        self.unknown = true;
        self
    }

    /// Converts the error for one signal in a batch or stream.
    #[doc(hidden)]
    pub fn of_item(item: &v1::ItemError) -> Error {
        let code = tonic::Code::from_i32(item.code);
        Error {
            code: Code::from_grpc(code),
            message: item.message.clone(),
            cause: item.cause.clone(),
            violations: item
                .violations
                .iter()
                .map(|v| Violation { field: v.field.clone(), description: v.description.clone() })
                .collect(),
            retry_after: u64::try_from(item.retry_after_ms)
                .ok()
                .filter(|ms| *ms > 0)
                .map(Duration::from_millis),
            unknown: leaves_outcome_unknown(code),
            unauthenticated: code == tonic::Code::Unauthenticated,
            routing: None,
        }
    }

    /// Converts a gRPC status, and determines whether the server may have processed the request.
    #[doc(hidden)]
    pub fn of_status(status: &tonic::Status) -> Error {
        let mut error = Error::new(Code::from_grpc(status.code()), status_message(status));

        if let Some(bad) = status.get_details_bad_request() {
            error.violations = bad
                .field_violations
                .into_iter()
                .map(|v| Violation { field: v.field, description: v.description })
                .collect();
        }
        if let Some(info) = status.get_details_error_info() {
            error.cause = info.reason;
            let address = info.metadata.get("address").filter(|a| !a.is_empty());
            error.routing = address.map(|address| RoutingFailure::Moved(address.as_str().into()));
        }
        error.retry_after = status.get_details_retry_info().and_then(|r| r.retry_delay);
        error.unknown = leaves_outcome_unknown(status.code());
        error.unauthenticated = status.code() == tonic::Code::Unauthenticated;

        if error.code == Code::Unreachable && is_connect_error(status) {
            error = Error::no_answer(&root_cause(status));
        } else if std::error::Error::source(status).is_some()
            && matches!(status.code(), tonic::Code::Unavailable | tonic::Code::Unknown)
        {
            // The connection broke after the request was sent, so the outcome is unknown. tonic
            // often reports this as an `Unknown` status from the server.
            error.code = Code::Unreachable;
            error.message = format!("the connection broke: {}", root_cause(status));
            error.unknown = true;
        }
        error
    }
}

/// The methods of [`Error`] that only the SDK itself uses. A trait keeps them out of its public
/// API.
pub trait ErrorExt {
    /// The error for a connection that failed or fell silent.
    fn no_answer(reason: &str) -> Error;

    /// Replaces the message.
    fn with_message(self, message: impl Into<String>) -> Error;

    /// Adds the server's address to an error from [`Self::no_answer`]. Other errors are unchanged.
    fn at_server(self, address: &str) -> Error;

    /// Returns the address to retry at, if the server named one.
    fn owner_address(&self) -> Option<&str>;
}

impl ErrorExt for Error {
    fn no_answer(reason: &str) -> Error {
        Error {
            routing: Some(RoutingFailure::NoAnswer(reason.into())),
            ..Error::new(Code::Unreachable, format!("no server answers: {reason}"))
        }
    }

    fn with_message(mut self, message: impl Into<String>) -> Error {
        self.message = message.into();
        self
    }

    fn at_server(mut self, address: &str) -> Error {
        if let Some(RoutingFailure::NoAnswer(reason)) = &self.routing {
            self.message = format!("no server answers at {address}: {reason}");
            self.routing = None;
        }
        self
    }

    fn owner_address(&self) -> Option<&str> {
        match &self.routing {
            Some(RoutingFailure::Moved(address)) => Some(address),
            _ => None,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        for violation in &self.violations {
            if !self.message.contains(&violation.description) {
                write!(f, "; {violation}")?;
            }
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

/// Returns the server's message. A response that is not gRPC, or that does not know the service,
/// usually comes from the wrong port of a node.
fn status_message(status: &tonic::Status) -> String {
    let message = status.message();
    let hint = "is this the address where a node serves gRPC to clients (`--listen`)?";
    if message.starts_with("grpc-status header missing") {
        format!("the service at this address does not speak gRPC; {hint}")
    } else if message.is_empty() && status.code() == tonic::Code::Unimplemented {
        format!(
            "the service at this address does not know this call; {hint} If so, it runs a different version"
        )
    } else {
        message.to_owned()
    }
}

/// Returns true for codes that leave the outcome unknown.
fn leaves_outcome_unknown(code: tonic::Code) -> bool {
    use tonic::Code as C;
    matches!(code, C::DeadlineExceeded | C::Cancelled | C::Unknown | C::Internal | C::DataLoss)
}

/// Returns true if no connection was made, so that nothing was sent.
fn is_connect_error(status: &tonic::Status) -> bool {
    let mut source = std::error::Error::source(status);
    while let Some(error) = source {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        source = error.source();
    }
    false
}

/// Returns the innermost error in a chain, which is usually the most actionable.
pub fn root_cause(error: &(dyn std::error::Error + 'static)) -> String {
    let mut last = error;
    while let Some(source) = last.source() {
        last = source;
    }
    match last.downcast_ref::<ExplainedError>() {
        Some(advice) => advice.0.clone(),
        None => last.to_string().to_lowercase(),
    }
}

/// A connection error that this library has already worded for users.
#[derive(Debug)]
pub struct ExplainedError(pub String);

impl fmt::Display for ExplainedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ExplainedError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_error_keeps_its_violations_and_retry_delay() {
        let error = Error::of_item(&v1::ItemError {
            code: tonic::Code::InvalidArgument as i32,
            message: "signal.id is empty".into(),
            cause: "field".into(),
            retry_after_ms: 250,
            violations: vec![v1::FieldViolation {
                field: "signal.id".into(),
                description: "empty".into(),
            }],
        });
        assert!(error.is_invalid() && !error.is_unknown() && !error.is_retryable());
        assert_eq!(error.violations()[0].to_string(), "signal.id: empty");
        assert_eq!(error.retry_after(), Some(Duration::from_millis(250)));
    }

    #[test]
    fn a_broken_connection_is_retryable_with_an_unknown_outcome() {
        let broken = std::io::Error::new(std::io::ErrorKind::ConnectionReset, "Reset by peer");
        let ours = tonic::Status::from_error(Box::new(broken));
        assert_eq!(ours.code(), tonic::Code::Unknown, "as tonic says it");
        let error = Error::of_status(&ours);
        assert_eq!(error.code(), Code::Unreachable);
        assert!(error.is_unknown() && error.is_retryable(), "{error:?}");
        assert_eq!(error.to_string(), "the connection broke: reset by peer");
        let theirs = Error::of_status(&tonic::Status::unknown("no idea"));
        assert!(theirs.code() != Code::Unreachable && !theirs.is_retryable());
    }

    #[test]
    fn only_some_codes_leave_the_outcome_unknown() {
        let cases = [
            (tonic::Code::DeadlineExceeded, true),
            (tonic::Code::Internal, true),
            (tonic::Code::ResourceExhausted, false),
            (tonic::Code::Unavailable, false),
            (tonic::Code::InvalidArgument, false),
        ];
        for (code, unknown) in cases {
            let item = v1::ItemError { code: code as i32, ..Default::default() };
            assert_eq!(Error::of_item(&item).is_unknown(), unknown, "{code:?}");
        }
    }

    #[test]
    fn the_servers_address_is_added_only_to_connection_errors() {
        let error = Error::no_answer("connection refused").at_server("http://a:1");
        assert_eq!(error.message(), "no server answers at http://a:1: connection refused");
        assert!(error.is_retryable() && !error.is_unknown());
        assert_eq!(error.clone().at_server("http://b:2"), error);
        let lookalike = Error::of_status(&tonic::Status::unavailable("no server answers: relay"));
        assert_eq!(lookalike.clone().at_server("http://a:1"), lookalike);
    }
}
