//! Wraps a state machine so that a test can observe it or inject failures.

use crate::{Cut, EntryKind, HistoryPieces, Machine, Position, Rebuilt};
use bytes::Bytes;
use std::sync::Arc;

/// The points at which a test can step in.
pub trait Interceptor: Send + Sync + 'static {
    /// Runs after `machine` has applied the entry at `at`.
    fn after_apply(&self, _machine: &dyn Machine, _at: Position) {}

    /// Runs before the machine receives a piece of history.
    ///
    /// # Errors
    /// An error rejects the piece.
    fn before_history(&self, _piece: &[u8]) -> Result<(), String> {
        Ok(())
    }
}

/// A machine that calls `interceptor` and otherwise behaves like `inner`.
pub struct Intercepted<M, I> {
    /// The real machine.
    pub inner: Arc<M>,
    /// The test's hooks.
    pub interceptor: I,
}

// Every method must be forwarded. Falling back to a trait default would bypass the real machine's
// implementation.
#[deny(clippy::missing_trait_methods)]
impl<M: Machine, I: Interceptor> Machine for Intercepted<M, I> {
    fn apply(&self, at: Position, kind: EntryKind, body: &Bytes) -> Bytes {
        let reply = self.inner.apply(at, kind, body);
        self.interceptor.after_apply(&*self.inner, at);
        reply
    }

    fn cut(&self, at: Position, full: bool) -> Box<dyn Cut> {
        self.inner.cut(at, full)
    }

    fn needs_full_cut(&self) -> bool {
        self.inner.needs_full_cut()
    }

    fn checkpoint_intervals(&self) -> u32 {
        self.inner.checkpoint_intervals()
    }

    fn rest(&self) {
        self.inner.rest();
    }

    fn waiting_bytes(&self) -> u64 {
        self.inner.waiting_bytes()
    }

    fn restore_begin(&self) {
        self.inner.restore_begin();
    }

    fn restore_chunk(&self, chunk: &[u8]) -> Result<(), String> {
        self.inner.restore_chunk(chunk)
    }

    fn restore_end(&self, at: Option<Position>) -> Result<(), String> {
        self.inner.restore_end(at)
    }

    fn rebuild(&self) -> Result<Option<Rebuilt>, String> {
        self.inner.rebuild()
    }

    fn hash(&self) -> u128 {
        self.inner.hash()
    }

    fn history_upto(&self) -> Option<Position> {
        self.inner.history_upto()
    }

    fn history_is_whole(&self) -> bool {
        self.inner.history_is_whole()
    }

    fn history_after(
        &self,
        after: Option<Position>,
        upto: Position,
    ) -> Result<Option<Box<dyn HistoryPieces>>, String> {
        self.inner.history_after(after, upto)
    }

    fn take_history(&self, piece: &[u8]) -> Result<(), String> {
        self.interceptor.before_history(piece)?;
        self.inner.take_history(piece)
    }

    fn history_taken(&self, upto: Position) -> Result<(), String> {
        self.inner.history_taken(upto)
    }
}
