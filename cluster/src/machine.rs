//! The interface to the state machine that a group replicates.
//!
//! It defines when entries are delivered, but not what they mean.

use crate::id::Position;
use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The type of a log entry. The numbers are stored and must never change; 6 to 15 are reserved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[repr(u8)]
pub enum EntryKind {
    /// Decisions about customers. Applied by the state machine.
    Decisions = 1,
    /// Appended by each new leader, which becomes the owner once it has applied this entry. Handled
    /// by this crate.
    Barrier = 2,
    /// Sets the catalog position for the shard's later decisions. Applied by the state machine.
    CatalogAt = 3,
    /// Makes every replica hash its state. Applied by the state machine.
    Verify = 4,
    /// Has no effect. Handled by this crate.
    NoOp = 5,
}

impl EntryKind {
    /// The kind with this stored number; `None` for one that this version does not know.
    pub fn from_number(number: u32) -> Option<Self> {
        Some(match number {
            1 => Self::Decisions,
            2 => Self::Barrier,
            3 => Self::CatalogAt,
            4 => Self::Verify,
            5 => Self::NoOp,
            _ => return None,
        })
    }
}

/// An entry as [`Machine::apply`] takes it.
#[derive(Debug, Clone)]
pub struct MachineEntry {
    pub at: Position,
    pub kind: EntryKind,
    pub body: Bytes,
}

/// A hash of an entry's position and content. It is stored, so it must never change.
pub fn entry_hash(at: Position, kind: EntryKind, body: &[u8]) -> u64 {
    let fields = [at.term, at.node, at.index, kind as u64].map(u64::to_le_bytes);
    xxh3_64_with_seed(body, xxh3_64(fields.as_flattened()))
}

/// The replicated state machine of one group.
///
/// Methods may block on in-memory work, but must not wait for the network.
pub trait Machine: Send + Sync + 'static {
    /// Applies a committed entry and returns the reply for its proposer. Calls are serialised, in
    /// log order.
    ///
    /// This cannot fail, so the machine must record an invalid entry itself. A panic closes only
    /// this replica, with the panic message as the reason.
    fn apply(&self, at: Position, kind: EntryKind, body: &Bytes) -> Bytes;

    /// Captures the state at `at` for a checkpoint. It runs between two entries and blocks `apply`,
    /// so it must be quick.
    ///
    /// Unless `full` is set, the cut holds only the changes since the last successful one (see
    /// [`Cut::done`]).
    fn cut(&self, at: Position, full: bool) -> Box<dyn Cut>;

    /// Whether the next checkpoint must be a full one, because earlier ones hold data that must not
    /// be kept or sent to other nodes.
    fn needs_full_cut(&self) -> bool {
        false
    }

    /// A multiplier for the host's `checkpoint_every` interval. Checkpoints triggered by the log's
    /// size are unaffected.
    fn checkpoint_intervals(&self) -> u32 {
        1
    }

    /// The size of the history that is buffered in memory until the next checkpoint.
    fn waiting_bytes(&self) -> u64;

    /// Lets the machine release memory once the group has become idle. The state must not change.
    fn rest(&self) {}

    /// Clears the state before a restore, a rebuild or a replay of the whole log.
    fn restore_begin(&self);

    /// Restores one chunk. The base's chunks come first, then each delta's. An error marks the
    /// checkpoint as damaged.
    fn restore_chunk(&self, chunk: &[u8]) -> Result<(), String>;

    /// Finishes restoring the checkpoint at `at`. `None` means that there is no checkpoint and the
    /// whole log will be replayed. An error marks the checkpoint as damaged.
    fn restore_end(&self, at: Option<Position>) -> Result<(), String>;

    /// Rebuilds the state from history when no checkpoint is readable. Returns the manifest passed
    /// to the newest durable `Cut::before`, up to which history is complete, or `None` if there is
    /// no history.
    fn rebuild(&self) -> Result<Option<Rebuilt>, String>;

    /// A hash of the state, which is equal on replicas that have applied the same entries.
    fn hash(&self) -> u128;

    /// The position up to which local history is durable and contiguous, or `None` if there is no
    /// history.
    fn history_upto(&self) -> Option<Position> {
        None
    }

    /// Whether the local history covers every applied entry. While it has gaps, this replica votes
    /// but does not stand for election.
    fn history_is_whole(&self) -> bool {
        true
    }

    /// Reads the durable history for a snapshot, from just after `after` (or from the start) to at
    /// least `upto`. Returns `None` if this machine keeps no history. After an error, the snapshot
    /// is retried later.
    fn history_after(
        &self,
        after: Option<Position>,
        upto: Position,
    ) -> Result<Option<Box<dyn HistoryPieces>>, String> {
        let _ = (after, upto);
        Ok(None)
    }

    /// Stores a piece of another node's history. It must be durable before [`Self::history_upto`]
    /// includes it.
    ///
    /// Pieces arrive in order, and resume from `history_upto` after an interruption. They may
    /// overlap existing history, and entries may be applied concurrently. An error rejects the
    /// snapshot.
    fn take_history(&self, piece: &[u8]) -> Result<(), String> {
        let _ = piece;
        Err("this state machine keeps no history".to_owned())
    }

    /// Makes the received history durable up to `upto`, before the state at that position arrives.
    /// An error rejects the snapshot.
    fn history_taken(&self, upto: Position) -> Result<(), String> {
        let _ = upto;
        Err("this state machine keeps no history".to_owned())
    }
}

/// A machine's history, piece by piece. Used on a thread that may block.
pub trait HistoryPieces: Send {
    /// The next piece, about 256 KiB, at most 1 MiB; `None` after the last.
    fn next_piece(&mut self) -> Result<Option<Vec<u8>>, String>;
}

/// A point-in-time view of a machine's state. It is read on a blocking thread, concurrently with
/// `apply`.
pub trait Cut: Send {
    /// Runs before the chunks are read. It must durably store the history up to the cut, and the
    /// opaque `manifest` (position and membership) for [`Machine::rebuild`] to return. After an
    /// error, the checkpoint is retried later.
    fn before(&mut self, manifest: &[u8]) -> Result<(), String>;

    /// The next uncompressed chunk, or `None` after the last. Aim for 4 to 16 KiB, although a large
    /// record may need more.
    fn next_chunk(&mut self) -> Option<Vec<u8>>;

    /// Reports the outcome. If `ok`, the checkpoint is durable and the next delta is relative to
    /// this cut.
    fn done(self: Box<Self>, ok: bool);
}

#[derive(Debug, Clone)]
pub struct Rebuilt {
    /// The manifest given to the newest durable [`Cut::before`].
    pub manifest: Vec<u8>,
}
