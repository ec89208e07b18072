//! The shipped log, which continues a backup with the entries that were committed after it. See
//! docs/decisions/0039-continuous-backup.md.
//!
//! [`files`] names the objects, and [`format`] encodes them.

pub mod files;
pub mod format;
