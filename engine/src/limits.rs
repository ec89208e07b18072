//! The engine's limits. Reaching one returns an error instead of blocking. The language's limits
//! are in `sojourn_journey::limits`.

use sojourn_journey::data::time::Span;
use std::time::Duration;

/// The maximum number of inputs in flight per node.
pub const MAX_INPUTS_PER_NODE: usize = 8_192;
/// The maximum number of inputs in flight per shard.
pub const MAX_INPUTS_PER_SHARD: usize = 1_024;
/// The maximum number of inputs in flight per customer.
pub const MAX_INPUTS_PER_CUSTOMER: usize = 64;
/// The maximum number of awake customers per node. Beyond this, the least recently used are
/// passivated. A customer with one execution takes about 15 KB, half of it for the actor. At most
/// half of them may be customers with only one signal (see `actors::arrivals`).
pub const MAX_AWAKE_CUSTOMERS: usize = 25_000;
/// How long a customer may be idle before it is passivated and packed.
pub const CUSTOMER_IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The default deadline of a request.
pub const DEFAULT_REQUEST_DEADLINE: Duration = Duration::from_secs(5);
/// The longest deadline that is honoured.
pub const MAX_REQUEST_DEADLINE: Duration = Duration::from_secs(60);
/// The maximum size of a decision, with all of its parts. A log entry can hold 16 MiB.
pub const MAX_DECISION_BYTES: usize = 8 << 20;
/// The maximum number of bytes read from a webhook's response.
pub const MAX_WEBHOOK_ANSWER_BYTES: usize = 64 << 10;
/// The maximum size of a response that decides an action's success or result.
pub const MAX_EVALUATED_RESPONSE_BYTES: usize = 1 << 20;
/// A shard rejects signals while it has more than this many bytes of history waiting for a
/// checkpoint.
pub const MAX_BUFFERED_HISTORY_BYTES: u64 = 128 << 20;
/// How long unmatched signals are listed.
pub const UNMATCHED_RETENTION_DAYS: u32 = 30;
/// How long event streams can read an event.
pub const STREAM_RETENTION: Span = Span::from_seconds(30 * 86_400);
/// The size at which one shard's page of an event stream is full.
pub const STREAM_PAGE_BYTES: usize = 512 << 10;
/// How many recent signals that reached no execution each shard keeps in memory.
pub const NO_MATCH_SAMPLE_SIZE: usize = 32;
/// The maximum number of evictions that a shard starts at once.
pub const MAX_CONCURRENT_EVICTIONS: usize = 64;
/// The maximum number of events in a customer's trace. A full trace drops its oldest eighth.
pub const MAX_EVENTS_PER_TRACE: usize = 4_096;
/// The maximum number of distinct signal types in a shard's traces.
pub const MAX_TRACED_SIGNAL_TYPES: usize = 4_096;
/// A trace shorter than this is known to be complete, because a full trace drops only an eighth of
/// its signals.
pub const MIN_TRUNCATED_TRACE_EVENTS: usize = MAX_EVENTS_PER_TRACE - MAX_EVENTS_PER_TRACE / 8;
/// The longest value of a property that reports show in full.
pub const MAX_REPORT_PROPERTY_BYTES: usize = 1_024;
/// How many bytes of a customer's decisions an email report buffers undecoded, in case it never
/// needs to decode them.
pub const DEFERRED_DECISION_BYTES: usize = 1 << 20;
/// The size at which one shard's page of report data is full.
pub const TRACE_PAGE_BYTES: usize = 2 << 20;
/// How many recent changes a shard remembers per workspace for incremental reports. A report that
/// falls further behind rereads all customers.
pub const MAX_REPORT_JOURNAL_CHANGES: usize = 1 << 18;
/// How long a workspace's list of changes and cached paths are kept after the last report. This is
/// over a day, so that a daily report stays incremental.
pub const JOURNAL_IDLE_TIMEOUT: Duration = Duration::from_secs(26 * 3_600);
/// How long a backup may pause a shard's merges.
pub const MAX_MERGE_PAUSE: Duration = Duration::from_secs(10);
/// The most executions in one batch, and the most results that are kept of all finished batches
/// together.
pub const MAX_EXECUTIONS_PER_BATCH: u64 = 1_000_000;
/// The maximum size of all batch lists of one shard, which share a chunk of its checkpoint: 2
/// million executions, or 6.4 million members.
pub const MAX_BATCH_LIST_BYTES_PER_SHARD: usize = 58_000_000;
/// How many finished batches are kept for each workspace.
pub const BATCHES_KEPT_PER_WORKSPACE: usize = 100;
/// How many finished batches are kept across all workspaces.
pub const BATCHES_KEPT_IN_CLUSTER: usize = 500;
/// The length at which the reason for a batch's result is cut off.
pub const MAX_BATCH_REASON_BYTES: usize = 400;
/// How many of the most common reasons for skipped or refused items a batch shows.
pub const BATCH_REASONS_SHOWN: usize = 10;
/// How long a merge may stay unfinished before it is reported as a health problem.
pub const STUCK_MERGE_THRESHOLD: Duration = Duration::from_secs(30);
/// After a merge, how long to wait for the result of an action attempt that was already running
/// before trying again.
pub const ADOPTED_ATTEMPT_WAIT: Span = Span::from_seconds(5 * 60);
/// How many of a customer's recent messages a merge carries over for frequency caps.
pub const MAX_MESSAGES_PER_MERGE: usize = 1_000;
/// The most messages per channel that a customer's record keeps for frequency caps. Beyond that,
/// they are counted from history.
pub const MAX_LOGGED_SENDS_PER_CHANNEL: usize = 128;
/// The most channels for which a customer's record keeps recent messages.
pub const MAX_LOGGED_CHANNELS_PER_CUSTOMER: usize = 16;
