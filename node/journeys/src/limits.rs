//! The limits of this crate's features, together with the runtime's.

pub use sojourn_node_runtime::limits::*;

/// Watches that other nodes have forwarded to this one. Each covers one shard.
pub const MAX_FORWARDED_WATCHES: usize = 8_192;
/// Drafts in a workspace.
pub const MAX_DRAFTS_PER_WORKSPACE: usize = 1_000;
/// Bytes of all drafts in all workspaces: every node has them in memory.
pub const MAX_TOTAL_DRAFT_BYTES: usize = 64 << 20;
/// The unsaved templates that one trial run may bring, and their total size.
pub const MAX_UNSAVED_TEMPLATES_PER_TRIAL: usize = 20;
pub const MAX_UNSAVED_TEMPLATE_BYTES_PER_TRIAL: usize = 256 << 10;
/// The templates that one draft of a journey may edit.
pub const MAX_EDITED_EMAILS: usize = 200;
/// Earlier revisions of one template.
pub const MAX_TEMPLATE_REVISIONS: usize = 50;
/// Bytes of one template's earlier revisions.
pub const MAX_TEMPLATE_HISTORY_BYTES: usize = 2 << 20;
/// Bytes of the earlier revisions of all templates in all workspaces.
pub const MAX_TOTAL_TEMPLATE_HISTORY_BYTES: usize = 64 << 20;
/// The default number of customers in a replay.
pub const DEFAULT_REPLAY_CUSTOMERS: usize = 1_000;
/// The maximum number of customers in a replay.
pub const MAX_REPLAY_CUSTOMERS: usize = 10_000;
/// The maximum number of decisions replayed per customer.
pub const MAX_REPLAY_DECISIONS_PER_CUSTOMER: usize = 10_000;
/// The maximum number of customers that a replay lists as ending differently.
pub const MAX_REPLAY_DIFFERENCES: usize = 100;
/// The maximum size of a test file's step results. The response, which also repeats the file, must
/// fit in 4 MiB.
pub const MAX_TEST_OUTPUT_BYTES: usize = 2 << 20;
/// The batches of one workspace that are listing, running or paused.
pub const MAX_UNFINISHED_BATCHES: usize = 10;
/// The unfinished counts of members that the catalog's owner keeps.
pub const MAX_UNFINISHED_COUNTS: usize = 64;
/// How long such a count can be continued after its last request.
pub const UNFINISHED_COUNT_LIFETIME: std::time::Duration = std::time::Duration::from_secs(120);
/// The addresses after which a shard ends one answer to such a count.
pub const MAX_ADDRESSES_PER_REVIEW_PAGE: usize = 200_000;
/// The execution IDs that a batch can name.
pub const MAX_BATCH_EXECUTION_IDS: usize = 1_000;
/// The size of a batch's operation and selection, which the catalog stores.
pub const MAX_BATCH_REQUEST_BYTES: usize = 64 << 10;
/// A batch's default rate, in executions per second.
pub const DEFAULT_BATCH_RATE_PER_SECOND: u32 = 1_000;
/// A batch's highest rate.
pub const MAX_BATCH_RATE_PER_SECOND: u32 = 100_000;
/// The broadcasts of one workspace. Finished ones count, because a name is sent only once.
pub const MAX_BROADCASTS_PER_WORKSPACE: usize = 10_000;
/// The broadcasts of one workspace that are scheduled, sending or paused.
pub const MAX_UNFINISHED_BROADCASTS: usize = 100;
/// The text of a broadcast's own email.
pub const MAX_BROADCAST_EMAIL_BYTES: usize = 256 << 10;
/// The rest of a broadcast's draft, including its subject.
pub const MAX_BROADCAST_SETTINGS_BYTES: usize = 16 << 10;
/// The subject that replaces an email's own.
pub const MAX_BROADCAST_SUBJECT_BYTES: usize = 1_000;
/// A broadcast's title.
pub const MAX_BROADCAST_TITLE_CHARS: usize = 200;
/// The copies that one broadcast keeps of what it sent.
pub const MAX_BROADCAST_COPIES_BYTES: usize = 1 << 20;
/// The most HTML in a broadcast's web version, in all of its languages.
pub const MAX_BROADCAST_WEB_PAGES_BYTES: usize = 1 << 20;
/// Weeks that one request can count.
pub const MAX_WEEKS_PER_REQUEST: u32 = 106;
/// Days that one request can count.
pub const MAX_DAYS_PER_REQUEST: u32 = 90;
/// Sample members on one page of an audience's preview.
pub const MAX_AUDIENCE_SAMPLES: u32 = 100;
/// Bytes of the file of a list.
pub const MAX_AUDIENCE_FILE_BYTES: usize = 8 << 20;
/// Bytes of the data that an enrolment adds to every member's signal.
pub const MAX_AUDIENCE_DATA_BYTES: usize = 4 << 10;
/// Journeys in a workspace.
pub const MAX_JOURNEYS_PER_WORKSPACE: usize = 10_000;
/// Bytes of the note of a version.
pub const MAX_NOTE_BYTES: usize = 1 << 10;
/// Pictures in a workspace.
pub const MAX_PICTURES_PER_WORKSPACE: usize = 1_000;
/// Bytes of a workspace's pictures.
pub const MAX_WORKSPACE_PICTURE_BYTES: usize = 32 << 20;
/// Bytes of all pictures, which every node keeps in memory.
pub const MAX_CLUSTER_PICTURE_BYTES: usize = 128 << 20;
