//! The limits of this crate's features, together with the runtime's.

pub use sojourn_node_runtime::limits::*;

/// Entries in the suppression lists of all workspaces, beyond which manual ones are rejected.
pub const MAX_SUPPRESSIONS: usize = 5_000_000;
/// Bytes of a suppression file that is uploaded to the server.
pub const MAX_SUPPRESSION_FILE_BYTES: usize = 8 << 20;
/// Bytes of one picture.
pub const MAX_PICTURE_BYTES: usize = 1 << 20;
