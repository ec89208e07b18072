//! The limits of this crate's features, together with the runtime's.

pub use sojourn_node_runtime::limits::*;

/// Watches that other nodes have forwarded to this one. Each covers one shard.
pub const WATCHES_HANDED: usize = 8_192;
/// Drafts in a workspace.
pub const DRAFTS: usize = 1_000;
/// Bytes of all drafts in all workspaces: every node has them in memory.
pub const DRAFTS_BYTES: usize = 64 << 20;
/// Earlier revisions of one template.
pub const TEMPLATE_REVISIONS: usize = 50;
/// Bytes of one template's earlier revisions.
pub const TEMPLATE_HISTORY_BYTES: usize = 2 << 20;
/// Bytes of the earlier revisions of all templates in all workspaces.
pub const TEMPLATE_HISTORIES_BYTES: usize = 64 << 20;
/// The default number of customers in a replay.
pub const REPLAYED: usize = 1_000;
/// The maximum number of customers in a replay.
pub const REPLAYED_MAX: usize = 10_000;
/// The maximum number of decisions replayed per customer.
pub const REPLAYED_RECORDS: usize = 10_000;
/// The maximum number of customers that a replay lists as ending differently.
pub const REPLAY_NAMED: usize = 100;
/// The maximum size of a test file's step results. The response, which also repeats the file, must
/// fit in 4 MiB.
pub const TRIED_BYTES: usize = 2 << 20;
/// The batches of one workspace that are listing, running or paused.
pub const UNFINISHED_BATCHES: usize = 10;
/// The unfinished counts of members that the catalog's owner keeps.
pub const UNFINISHED_COUNTS: usize = 64;
/// How long such a count can be continued after its last request.
pub const UNFINISHED_COUNT_TIME: std::time::Duration = std::time::Duration::from_secs(120);
/// The addresses after which a shard ends one answer to such a count.
pub const REVIEWED_ADDRESSES: usize = 200_000;
/// The execution IDs that a batch can name.
pub const BATCH_NAMED_EXECUTIONS: usize = 1_000;
/// The size of a batch's operation and selection, which the catalog stores.
pub const BATCH_REQUEST_BYTES: usize = 64 << 10;
/// A batch's default rate, in executions per second.
pub const BATCH_RATE: u32 = 1_000;
/// A batch's highest rate.
pub const BATCH_RATE_MAX: u32 = 100_000;
/// The broadcasts of one workspace. Finished ones count, because a name is sent only once.
pub const BROADCASTS: usize = 10_000;
/// The broadcasts of one workspace that are scheduled, sending or paused.
pub const UNFINISHED_BROADCASTS: usize = 100;
/// Weeks that one request can count.
pub const WEEKS: u32 = 106;
/// Days that one request can count.
pub const DAYS: u32 = 90;
/// Sample members on one page of an audience's preview.
pub const AUDIENCE_SAMPLES: u32 = 100;
/// Bytes of the file of a list.
pub const AUDIENCE_FILE_BYTES: usize = 8 << 20;
/// Bytes of the data that an enrolment adds to every member's signal.
pub const AUDIENCE_DATA_BYTES: usize = 4 << 10;
/// Journeys in a workspace.
pub const JOURNEYS: usize = 10_000;
/// Bytes of the note of a version.
pub const NOTE_BYTES: usize = 1 << 10;
/// Pictures in a workspace.
pub const PICTURES: usize = 1_000;
/// Bytes of a workspace's pictures.
pub const WORKSPACE_PICTURE_BYTES: usize = 32 << 20;
/// Bytes of all pictures, which every node keeps in memory.
pub const CLUSTER_PICTURE_BYTES: usize = 128 << 20;
