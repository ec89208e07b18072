//! The limits of imports.

use sojourn_journey::data::time::Span;
use std::time::Duration;

/// The total size of an import's files, as uploaded.
pub const MAX_IMPORT_BYTES: u64 = 16 << 30;
pub const MAX_IMPORT_FILES: usize = 1_000;
pub const MAX_UPLOAD_CHUNK_BYTES: usize = 4 << 20;
/// Unfinished imports of a workspace, on each node.
pub const MAX_UNFINISHED_IMPORTS: usize = 20;
/// The imports that a list returns, and the ended ones of a workspace that a node remembers.
pub const MAX_LISTED_IMPORTS: usize = 100;
/// The previews that a node works on at once, and likewise its reviews and its runs.
pub const MAX_CONCURRENT_IMPORTS: usize = 2;
/// How long an import waits to be started, or for its node to come back.
pub const MAX_IMPORT_IDLE: Span = Span::from_seconds(24 * 3_600);
/// How long one page of rows waits for a busy or unavailable cluster.
pub const MAX_IMPORT_STALL: Duration = Duration::from_secs(3_600);
/// How long an import keeps its rejected rows after it has ended.
pub const REJECTED_ROWS_RETENTION: Span = Span::from_seconds(7 * 24 * 3_600);
