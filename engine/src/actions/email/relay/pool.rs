//! Counts a relay's connections, and keeps the idle ones. An email whose own connection is refused
//! borrows the next one that becomes free, ahead of the queue.

use super::connection_limit::ConnectionLimit;
use super::{Connection, MAX_IDLE_TIME};
use crate::clock;
use parking_lot::Mutex;
use sojourn_journey::data::time::{Span, Time};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

/// The longest wait for another email's connection.
const BORROW_TIMEOUT: Duration = Duration::from_secs(60);
/// Connections are added once the relay has accepted this many emails in a row while others waited
/// for a connection. A shorter burst is over before they would help.
const BACKLOGGED_EMAILS_BEFORE_ADDING_CONNECTION: u32 = 24;
/// A connection beyond the baseline is closed when it has been idle for this long.
const EXTRA_CONNECTION_IDLE_TIMEOUT: Span = Span::from_seconds(2);

pub(super) struct ConnectionPool {
    /// The number of [`ConnectionSlot`]s.
    open: watch::Sender<u32>,
    state: Mutex<PoolState>,
}

struct PoolState {
    limit: ConnectionLimit,
    /// Connections that are ready for a message, with the time they were last used; oldest first.
    idle: Vec<(PooledConnection, Time)>,
    borrowers: VecDeque<oneshot::Sender<PooledConnection>>,
    /// The emails accepted in a row while others waited for a connection.
    backlog_streak: u32,
    /// The extra connections that are being opened. They have no slot yet.
    opening: u32,
    /// Whether one of them was refused. The relay's limit is known once the rest have finished.
    is_extra_refused: bool,
}

/// Counts a connection as open until it is dropped.
pub(super) struct ConnectionSlot(watch::Sender<u32>);

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.0.send_modify(|open| *open -= 1);
    }
}

pub(in crate::actions::email) struct PooledConnection {
    pub(super) smtp: Connection,
    pub(super) slot: ConnectionSlot,
}

impl ConnectionPool {
    /// `configured` is the `connections` setting, or 0 if it is not set.
    pub fn new(configured: u32) -> ConnectionPool {
        let state = PoolState {
            limit: ConnectionLimit::new(configured),
            idle: Vec::new(),
            borrowers: VecDeque::new(),
            backlog_streak: 0,
            opening: 0,
            is_extra_refused: false,
        };
        ConnectionPool { open: watch::Sender::new(0), state: Mutex::new(state) }
    }

    fn open_count(&self) -> u32 {
        *self.open.borrow()
    }

    /// How many emails may be sent at once.
    pub fn concurrency(&self) -> u32 {
        let state = self.state.lock();
        self.open_count().clamp(
            state.limit.baseline_connections(),
            state.limit.max_connections_at(Instant::now()),
        )
    }

    /// How many emails a long backlog would send at once.
    pub fn sustainable_concurrency(&self) -> u32 {
        self.state.lock().limit.sustainable_connections()
    }

    pub fn reserve_slot(&self) -> ConnectionSlot {
        self.open.send_modify(|open| *open += 1);
        ConnectionSlot(self.open.clone())
    }

    /// The most recently used idle connection, and when it was used.
    pub fn take_idle(&self) -> Option<(PooledConnection, Time)> {
        let now = clock::wall();
        let mut state = self.state.lock();
        state.idle.retain(|(_, used)| now.since(*used) < MAX_IDLE_TIME);
        state.idle.pop()
    }

    /// Closes the idle connections that have not been used after this time.
    pub fn close_connections_idle_since(&self, since: Time) {
        self.state.lock().idle.retain(|(_, used)| *used > since);
    }

    /// Gives a connection to a borrower, or keeps it for the next email if the limit allows.
    pub fn put_back(&self, mut connection: PooledConnection) {
        let now = Instant::now();
        let mut state = self.state.lock();
        let open = self.open_count();
        while let Some(borrower) = state.borrowers.pop_front() {
            match borrower.send(connection) {
                Ok(()) => return state.limit.record_refusal(open, now),
                Err(unwanted) => connection = unwanted,
            }
        }

        if open <= state.limit.max_connections_at(now) {
            state.idle.push((connection, clock::wall()));
        } else {
            // Close it under the lock, so that the next caller sees the lower count.
            drop(connection);
        }
    }

    /// Waits for another connection after the relay has refused one, and remembers its limit.
    /// Returns `None` if no other connection works either. The caller must not hold a slot.
    pub async fn borrow_after_refusal(&self) -> Option<PooledConnection> {
        let (sender, receiver) = oneshot::channel();
        {
            let mut state = self.state.lock();
            if let Some((connection, _)) = state.idle.pop() {
                state.limit.record_refusal(self.open_count(), Instant::now());
                return Some(connection);
            }
            state.borrowers.retain(|borrower| !borrower.is_closed());
            state.borrowers.push_back(sender);
        }

        let mut open = self.open.subscribe();
        let all_closed = async move { open.wait_for(|open| *open == 0).await.is_ok() };
        tokio::select! {
            biased;
            connection = receiver => connection.ok(),
            _ = tokio::time::timeout(BORROW_TIMEOUT, all_closed) => None,
        }
    }

    pub fn has_borrowers(&self) -> bool {
        self.state.lock().borrowers.iter().any(|borrower| !borrower.is_closed())
    }

    /// Forgets the relay's limit, because its refusals were not about the number of connections.
    pub fn forget_connection_limit(&self) {
        self.state.lock().limit.forget_refusal();
    }

    /// Stops growing and gives up some extra connections, because the relay is overloaded.
    pub fn reduce_connections_after_overload(&self) {
        let mut state = self.state.lock();
        let open = self.open_count();
        state.backlog_streak = 0;
        if open > state.limit.baseline_connections() {
            state.limit.record_refusal(open, Instant::now());
        }
    }

    /// Decides after an accepted email whether to open an extra connection for the `waiting` ones.
    /// If so, the caller must report to [`ConnectionPool::finish_opening_extra_connection`].
    pub fn begin_opening_extra_connection_if_needed(&self, waiting: usize) -> bool {
        let mut state = self.state.lock();
        state.backlog_streak =
            if waiting == 0 { 0 } else { state.backlog_streak.saturating_add(1) };

        let has_lasted = state.backlog_streak >= BACKLOGGED_EMAILS_BEFORE_ADDING_CONNECTION;
        let should_open = (has_lasted || state.limit.is_reduced_below_initial())
            && waiting > state.opening as usize + state.idle.len()
            && !state.is_extra_refused
            && state.limit.allows_another_connection(
                self.open_count(),
                state.opening,
                Instant::now(),
            );
        state.opening += u32::from(should_open);
        should_open
    }

    /// Adds an extra connection; `None` if the relay refused it.
    pub fn finish_opening_extra_connection(&self, opened: Option<Connection>) {
        let now = Instant::now();
        let connection = opened.map(|smtp| PooledConnection { smtp, slot: self.reserve_slot() });
        {
            let mut state = self.state.lock();
            let open = self.open_count();
            state.opening -= 1;
            state.is_extra_refused |= connection.is_none();
            if !state.is_extra_refused {
                state.limit.forget_refusal_if_disproved(open, now);
            } else if state.opening == 0 {
                state.is_extra_refused = false;
                let accepted = open.max(state.limit.baseline_connections());
                state.limit.record_refusal(accepted, now);
            }
        }

        if let Some(connection) = connection {
            self.put_back(connection);
        }
    }

    /// Closes the connections beyond the baseline that are no longer used.
    pub fn close_unused_extra_connections(&self) {
        let now = clock::wall();
        let mut state = self.state.lock();
        let extras = self.open_count().saturating_sub(state.limit.baseline_connections());
        let unused = state
            .idle
            .partition_point(|(_, used)| now.since(*used) >= EXTRA_CONNECTION_IDLE_TIMEOUT);
        state.idle.drain(..unused.min(extras as usize));
    }
}
