//! The types of the reports, as described in docs/reference/path-reports.md. Durations are in
//! seconds, times are in RFC 3339 format, and a share of nothing is null.
//!
//! The JSON is public, so renaming a field is a breaking change. An `Option<Option<T>>` is a key
//! that can be either omitted or null; both are read back as `None`. The console's types are
//! generated from these, with their comments.

mod analytics;
mod basic;
mod differences;

pub use analytics::*;
pub use basic::*;
pub use differences::*;
