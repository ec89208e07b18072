//! Reports why an uploaded file cannot be read.

use sojourn_formats::FileError;
use sojourn_node_runtime::errors;
use std::collections::HashMap;
use tonic::Status;

/// Refuses a request's `file`. A wrong encoding has a reason of its own and names its line, so that
/// a client can offer other encodings.
pub fn file_error_status(error: FileError) -> Status {
    match error {
        FileError::Encoding(error) => {
            let metadata = HashMap::from([("line".to_owned(), error.line.to_string())]);
            errors::invalid_field_with_reason(
                "file",
                &error.without_flags(),
                "wrong_encoding",
                metadata,
            )
        }
        FileError::Other(why) => errors::invalid_field("file", why),
    }
}
