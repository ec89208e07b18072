//! The server's limits, together with those of the engine. Reaching one returns an error instead of blocking.

pub use sojourn_engine::limits::*;
pub use sojourn_proto::list_limits::BATCH_SIGNALS;

/// Signals that came in at this node and wait for the owner of their shard, or for its answer from another node.
pub const IN_FLIGHT_HOP: usize = 4_096;
/// Bytes of them.
pub const HOP_BYTES: usize = 64 << 20;
/// Bytes of one message that are decoded at all; our own limits answer below that.
pub const MESSAGE_BYTES: usize = 16 << 20;
/// Bytes of one answer of another node that are decoded at all: a full page of the largest executions.
pub const ANSWER_BYTES: usize = sojourn_proto::rpc::RESPONSE_BYTES;
/// The size limit for a request that carries no user content.
pub const SMALL_MESSAGE_BYTES: usize = 4 << 20;
/// Bytes in one batch.
pub const BATCH_BYTES: usize = 4 << 20;
/// Signals of one stream under way.
pub const STREAM_WINDOW: usize = 1_024;
/// Bytes of the signals of one stream under way.
pub const STREAM_BYTES: usize = 4 << 20;
/// The size of a path report, or of all reports in one response.
pub const REPORT_BYTES: usize = 15 << 20;
/// Path reports in one request.
pub const REPORTS_PER_REQUEST: usize = 50;
/// Path reports that a node computes at once. Each may copy the paths that it selects.
pub const REPORTS_AT_ONCE: usize = 2;
/// The memory for cached paths. Datasets in use are kept even if they need more.
pub const CACHED_PATH_BYTES: usize = 1 << 30;
/// Cached datasets per node.
pub const CACHED_DATASETS: usize = 64;
/// Cached reports per dataset.
pub const CACHED_REPORTS: usize = 64;
/// Cached results of path definitions per dataset.
pub const CACHED_VIEWS: usize = 2;
/// Variables that different reports may put in one dataset.
pub const SHARED_VARIABLES: usize = 16;
/// Watches at once in one node.
pub const WATCHES: usize = 256;
/// Watches of single shards that other nodes follow here for theirs.
pub const WATCHES_HANDED: usize = 8_192;
/// Executions in a page when none is asked for.
pub const PAGE: usize = 100;
/// Executions in a page at most.
pub const PAGE_MAX: usize = 1_000;
/// Bytes of a page, whatever its number of items: clients in other languages take messages of 4 MiB by default. One item may
/// be larger alone.
pub const PAGE_BYTES: usize = 3 << 20;
/// Rows in a page of an export.
pub const EXPORT_PAGE_ROWS: u32 = 10_000;
/// The size at which a page of an export is full. Its last row may exceed it.
pub const EXPORT_PAGE_BYTES: u32 = 2 << 20;
/// Journeys or signal types in the filter of an export.
pub const EXPORT_FILTER_NAMES: usize = 100;
/// Exports that one node streams as files at the same time.
pub const EXPORT_DOWNLOADS: usize = 4;
/// People and service accounts in the cluster.
pub const PRINCIPALS: usize = 10_000;
/// Tokens and sessions in the cluster.
pub const CREDENTIALS: usize = 20_000;
/// Unexpired tokens of one service account.
pub const ACCOUNT_TOKENS: usize = 100;
/// Custom profiles in a workspace.
pub const PROFILES: usize = 100;
/// Grants, sources or certificate names of one account or token.
pub const ACCESS_LIST_ITEMS: usize = 64;
/// Bytes of a description, label or certificate name.
pub const ACCESS_TEXT_BYTES: usize = 256;
/// Journeys in a workspace.
pub const JOURNEYS: usize = 10_000;
/// Bytes of the note of a version.
pub const NOTE_BYTES: usize = 1 << 10;
/// Bytes of a draft with its tests, and of the tests of a version.
pub const DRAFT_BYTES: usize = 1 << 20;
/// Drafts in a workspace.
pub const DRAFTS: usize = 1_000;
/// Bytes of all drafts in all workspaces: every node has them in memory.
pub const DRAFTS_BYTES: usize = 64 << 20;
/// Types with a title in a workspace: as many as a shard tells apart in paths.
pub const TITLES: usize = 4_096;
/// Bytes of a title.
pub const TITLE_BYTES: usize = 400;
/// Saved views in a workspace.
pub const VIEWS: usize = 1_000;
/// Bytes of the name of a view, and of its address.
pub const VIEW_BYTES: [usize; 2] = [200, 8 << 10];
/// Dashboards in a workspace.
pub const DASHBOARDS: usize = 50;
/// Bytes of a dashboard's file.
pub const DASHBOARD_BYTES: usize = 64 << 10;
/// Cards on a dashboard.
pub const DASHBOARD_CARDS: usize = 50;
/// Bytes of the computed cards of a dashboard.
pub const DASHBOARD_RESULT_BYTES: usize = 12 << 20;
/// Recipients of a dashboard's email.
pub const DASHBOARD_RECIPIENTS: usize = 20;
/// Steps of a funnel card.
pub const FUNNEL_CARD_STEPS: usize = 20;
/// Weeks or months for which a cohort card follows each cohort.
pub const COHORT_CARD_PERIODS: u32 = 52;
/// Empty periods that a card adds at either end of a time axis.
pub const CARD_EMPTY_PERIODS: usize = 400;
/// Free disk below which no signal is admitted.
pub const DISK_FREE_MIN: u64 = 1 << 30;
/// Bytes on disk that the index of receipts may take in one node.
pub const DEDUP_BYTES: u64 = 8 << 30;
/// Workspace records in one cluster, including those of deleted workspaces.
pub const WORKSPACES: usize = 1_000;
/// Bytes of a workspace's title, of one of its allowed origins, and of each line of its company details.
pub const WORKSPACE_TEXT_BYTES: usize = 200;
/// Lines of a company's postal address.
pub const ADDRESS_LINES: usize = 10;
/// Allowed origins of one workspace.
pub const ORIGINS: usize = 100;
/// The highest value of a quota.
pub const QUOTA: u64 = 999_999_999_999;
/// Nodes of one cluster.
pub const NODES: usize = 64;
/// Customers of a replay, unless another number is asked for.
pub const REPLAYED: usize = 1_000;
/// Customers of a replay at most.
pub const REPLAYED_MAX: usize = 10_000;
/// Recorded decisions of one customer that are replayed at most.
pub const REPLAYED_RECORDS: usize = 10_000;
/// Customers who end elsewhere that a replay names.
pub const REPLAY_NAMED: usize = 100;
/// Tests of journeys, and replays, that one node runs at the same time.
pub const TRIALS: usize = 2;
/// Bytes of all that the steps of a test file show: an answer may have 4 MiB, the file again included.
pub const TRIED_BYTES: usize = 2 << 20;
/// Backups that a node holds data for at the same time; one more ends the one that was idle longest.
pub const BACKUPS: usize = 4;
/// Bytes of the id and the place of a backup.
pub const BACKUP_NAME_BYTES: usize = 8 << 10;
/// Receipts of erasures in all workspaces. Every node keeps them in memory.
pub const ERASURES: usize = 100_000;
/// The batches of one workspace that are listing, running or paused.
pub const UNFINISHED_BATCHES: usize = 10;
/// The execution IDs that a batch can name.
pub const BATCH_NAMED_EXECUTIONS: usize = 1_000;
/// The size of a batch's operation and selection, which the catalog stores.
pub const BATCH_REQUEST_BYTES: usize = 64 << 10;
/// A batch's default rate, in executions per second.
pub const BATCH_RATE: u32 = 1_000;
/// A batch's highest rate.
pub const BATCH_RATE_MAX: u32 = 100_000;
/// Entries in the suppression lists of all workspaces. Every node keeps them in memory.
pub const SUPPRESSIONS: usize = 500_000;
/// Entries that one request adds to a suppression list.
pub const SUPPRESSIONS_AT_ONCE: usize = 1_000;
/// Bytes of a suppression file that is uploaded to the server.
pub const SUPPRESSION_FILE_BYTES: usize = 8 << 20;
/// Alerts that can fire at once in a workspace. Further ones wait for room.
pub const ALERTS_FIRING: usize = 200;
/// Resolved alerts that a workspace keeps.
pub const ALERTS_RESOLVED: usize = 100;
/// Alert rules in a workspace.
pub const ALERT_RULES: usize = 500;
/// Recipients of a workspace's alerts.
pub const ALERT_RECIPIENTS: usize = 10;
/// Bytes of an alert rule's subject, of a recipient, and of a notification's error.
pub const ALERT_TEXT_BYTES: usize = 500;
/// Weeks that one request can count.
pub const WEEKS: u32 = 106;
/// Bytes of an uploaded event log.
pub const EVENT_LOG_BYTES: usize = 15 << 20;
/// Rows of an uploaded event log.
pub const EVENT_LOG_ROWS: u64 = 500_000;
/// Bytes of an audience file.
pub const AUDIENCE_FILE_BYTES: usize = 8 << 20;
/// Bytes of the data that an enrolment adds to every member's signal.
pub const AUDIENCE_DATA_BYTES: usize = 4 << 10;
/// Types in one workspace's signal catalogue. At each of the catalogue's limits, the least recently seen make room.
pub const CATALOGUE_TYPES: usize = 1_000;
/// Data fields of one type in the catalogue, and likewise its identifiers and its attributes.
pub const CATALOGUE_FIELDS: usize = 200;
/// Bytes of one workspace's catalogue, encoded.
pub const CATALOGUE_WORKSPACE_BYTES: usize = 1 << 20;
/// Bytes of the catalogues of all workspaces, encoded. Every node keeps them in memory.
pub const CATALOGUE_BYTES: usize = 16 << 20;
/// Bytes of a field's path in the catalogue.
pub const CATALOGUE_PATH_BYTES: usize = 200;
/// Bytes kept of a field's example value.
pub const CATALOGUE_VALUE_BYTES: usize = 80;
/// Bytes of data up to which a signal is kept as its type's example.
pub const CATALOGUE_EXAMPLE_BYTES: usize = 2 << 10;
/// Signals that each node keeps for the live feed.
pub const FEED_SIGNALS: usize = 1_024;
/// Bytes of data and attributes up to which the live feed shows them.
pub const FEED_DATA_BYTES: usize = 4 << 10;
/// Signals in one response of the live feed.
pub const FEED_PAGE: u32 = 200;
