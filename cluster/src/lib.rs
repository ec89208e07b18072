//! Ordering and placement for a replicated, sharded state machine.
//!
//! [`ring`] and [`layout`] map keys to shards and shards to nodes. Each shard is a Raft [`Group`],
//! and all of a node's groups share one log (see [`Host`]). Checkpoints make restarts fast. The
//! caller supplies the [`Machine`] to replicate, so this crate is independent of journeys.
//!
//! Groups with several voters communicate over a [`transport`], and a replica that is too far
//! behind receives a snapshot.

pub mod background;
pub mod blocking;
pub mod bugs;
mod checkpoint;
mod env;
mod error;
mod fitness;
pub mod format;
mod group;
mod host;
pub mod id;
pub mod layout;
mod log;
mod machine;
mod network;
pub mod planner;
pub mod repair;
mod replica;
pub mod ring;
pub mod runtime;
pub mod sim;
mod snapshot;
mod stats;
#[cfg(test)]
mod suite;
pub mod transport;
mod types;
mod wire;

pub use checkpoint::sled_store::SetAside;
pub use checkpoint::sled_store::inspect::stored_chunks;
pub use checkpoint::{CheckpointStore, EachChunk, StoreFault};
pub use env::{Env, Executor};
pub use error::{
    CheckpointError, Failure, ForgetError, OpenError, ProposeError, REBUILD_ADVICE, damage_advice,
};
pub use fitness::Fitness;
pub use fitness::disk::{DiskWatch, RunningWrite};
pub use group::{
    AppliedEntries, Export, Group, HeldCheckpoint, LogTrust, MemberError, Members, Proposed, Role,
    ShippedMark, TransferError,
};
pub use host::{Host, HostConfig, OpenLog, OpenReport, open_checkpoints, open_log};
pub use id::{GroupId, NodeId, Position, ShardId};
pub use log::engine::LogFiles;
pub use log::scan::{FileQueue, FileScan, FileTail, TornTail};
pub use log::{LogStore, MetaKey, Op, StoreError};
pub use machine::{Cut, EntryKind, HistoryPieces, Machine, MachineEntry, Rebuilt, entry_hash};
pub use raft_engine::env as log_env;
pub use replica::{Opened, Source};
pub use stats::{GroupFigures, HostStats, LogFigures, SYNC_BUCKETS_US};
#[doc(hidden)] // for fuzzing
pub use wire::validate_frame;
