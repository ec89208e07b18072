//! The limits that the server's crates share, together with those of the engine. Reaching one
//! returns an error instead of blocking.

pub use sojourn_engine::limits::*;
pub use sojourn_proto::list_limits::MAX_BATCH_SIGNALS;

/// The maximum number of signals on this node that await an owner, or a remote owner's response.
pub const MAX_FORWARDED_SIGNALS: usize = 4_096;
/// The maximum total size of those signals.
pub const MAX_FORWARDED_BYTES: usize = 64 << 20;
/// The decoding limit for a message. The limits of individual RPCs are lower.
pub const MAX_MESSAGE_BYTES: usize = 16 << 20;
/// The decoding limit for another node's response. It fits a full page of the largest executions.
pub const MAX_PEER_RESPONSE_BYTES: usize = sojourn_proto::rpc::MAX_RESPONSE_BYTES;
/// The size limit for a request that carries no user content.
pub const MAX_SMALL_MESSAGE_BYTES: usize = 4 << 20;
/// Bytes in one batch.
pub const MAX_BATCH_BYTES: usize = 4 << 20;
/// Watches at once in one node.
pub const MAX_WATCHES_PER_NODE: usize = 256;
/// The default page size.
pub const DEFAULT_PAGE_SIZE: usize = 100;
/// The maximum page size.
pub const MAX_PAGE_SIZE: usize = 1_000;
/// The maximum bytes in a page, since gRPC clients accept 4 MiB by default. A single item may
/// exceed it.
pub const MAX_PAGE_BYTES: usize = 3 << 20;
/// People and service accounts in the cluster.
pub const MAX_PRINCIPALS: usize = 10_000;
/// Tokens and sessions in the cluster.
pub const MAX_CREDENTIALS: usize = 20_000;
/// Bytes of a draft with its tests, and of the tests of a version.
pub const MAX_DRAFT_BYTES: usize = 1 << 20;
/// The maximum number of titles in a workspace, which equals the number of types that a shard's
/// traces can distinguish.
pub const MAX_TITLES_PER_WORKSPACE: usize = 4_096;
/// Bytes of a title.
pub const MAX_TITLE_BYTES: usize = 400;
/// Free disk below which no signal is admitted.
pub const MIN_FREE_DISK_BYTES: u64 = 1 << 30;
/// Bytes on disk that the index of receipts may take in one node.
pub const MAX_DEDUP_INDEX_BYTES: u64 = 8 << 30;
/// Nodes of one cluster.
pub const MAX_NODES: usize = 64;
/// Tests of journeys, and replays, that one node runs at the same time.
pub const MAX_CONCURRENT_TRIALS: usize = 2;
/// Entries that one request adds to a suppression list.
pub const MAX_SUPPRESSIONS_PER_REQUEST: usize = 1_000;
/// Types in one workspace's signal catalogue. At each of the catalogue's limits, the least recently
/// seen make room.
pub const MAX_CATALOGUE_TYPES: usize = 1_000;
/// Data fields of one type in the catalogue, and likewise its fields inside lists, its identifiers
/// and its attributes.
pub const MAX_CATALOGUE_FIELDS_PER_TYPE: usize = 500;
/// Bytes of one workspace's catalogue, encoded.
pub const MAX_CATALOGUE_BYTES_PER_WORKSPACE: usize = 2 << 20;
/// Bytes of the catalogues of all workspaces, encoded. Every node keeps them in memory.
pub const MAX_TOTAL_CATALOGUE_BYTES: usize = 16 << 20;
/// Bytes of a field's path in the catalogue.
pub const MAX_CATALOGUE_PATH_BYTES: usize = 200;
/// Bytes kept of a field's example value.
pub const MAX_CATALOGUE_VALUE_BYTES: usize = 80;
/// Bytes of data up to which a signal is kept whole as its type's example.
pub const MAX_CATALOGUE_EXAMPLE_BYTES: usize = 32 << 10;
/// Items kept of each list in a larger example.
pub const MAX_SHORTENED_EXAMPLE_ITEMS: usize = 3;
/// Bytes kept of each text in a larger example.
pub const MAX_SHORTENED_EXAMPLE_TEXT_BYTES: usize = 500;
/// Signals that each node keeps for the live feed.
pub const MAX_FEED_SIGNALS: usize = 1_024;
/// Bytes of data and attributes up to which the live feed shows them.
pub const MAX_FEED_DATA_BYTES: usize = 4 << 10;
/// The default of `limits.disk_stall_seconds`.
pub const DEFAULT_DISK_STALL_SECONDS: u64 = 60;
/// Bytes of a configuration file.
pub const MAX_CONFIG_BYTES: u64 = 16 << 20;
