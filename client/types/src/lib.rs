//! Signals, receipts and errors: the values that the SDK shares with the file readers.
//!
//! The SDK re-exports the types at the root of this crate, so their methods and trait
//! implementations are part of its public API. Put anything that applications should not see in
//! [`internal`].

#![warn(missing_docs)]

mod error;
mod history;
mod receipt;
mod signal;
mod toml_errors;

pub use error::{Code, Error, Violation};
pub use history::History;
pub use receipt::{FATES, Fate, Outcome, Part, Position, Receipt};
pub use signal::{Identifier, Signal};

/// Items for Sojourn's own crates. They may change in any release.
pub mod internal {
    pub use crate::error::{ErrorExt, ExplainedError, root_cause};
    pub use crate::receipt::strongest;
    pub use crate::signal::{kind_of, to_json_object};
    pub use crate::toml_errors::no_break_space;
}
