//! When thousands of timers are due together, a node's shards take turns: each fires a few, and waits until they are decided.
//! A signal therefore never waits behind more than one turn, while the timers of a turn still share a log entry.
//! Audiences that change for many customers use the same turns.

use super::Scheduler;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// How many decisions one turn may ask for.
pub(crate) const DECISIONS: usize = 80;
/// A turn that takes longer is over: a shard that nobody answers does not hold up the others.
const LONGEST: Duration = Duration::from_millis(100);

/// The turns of one node: half as many at once as it has processors.
pub fn of_machine() -> Arc<Semaphore> {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    Arc::new(Semaphore::new((processors / 2).max(1)))
}

/// Waits for a turn, and runs `work` in it. Work that outlasts the turn continues without one.
pub(crate) async fn take<T>(all: Option<Arc<Semaphore>>, work: impl Future<Output = T>) -> T {
    let Some(all) = all else {
        return work.await;
    };
    let (permit, mut work) = (all.acquire().await, std::pin::pin!(work));
    let in_time = tokio::time::timeout(LONGEST, &mut work).await;
    drop(permit);
    match in_time {
        Ok(result) => result,
        Err(_) => work.await,
    }
}

/// The turn of a shard.
pub(super) struct Turn {
    _permit: OwnedSemaphorePermit,
    number: u64,
    begun: Instant,
    started: usize,
    /// Those that are not decided yet.
    open: usize,
}

/// What a scheduler knows of its turns; without `all` there are none, and it fires what is due.
#[derive(Default)]
pub(super) struct Turns {
    pub all: Option<Arc<Semaphore>>,
    now: Option<Turn>,
    count: u64,
    /// Something is due, and others have their turns.
    pub wanted: bool,
}

impl Turns {
    /// Those of a node.
    pub fn new(all: Option<Arc<Semaphore>>) -> Turns {
        Turns {
            all,
            ..Turns::default()
        }
    }

    /// The next one has come.
    pub fn begin(&mut self, permit: OwnedSemaphorePermit) {
        self.wanted = false;
        self.count += 1;
        self.now = Some(Turn {
            _permit: permit,
            number: self.count,
            begun: Instant::now(),
            started: 0,
            open: 0,
        });
    }

    /// Whether another timer may be fired now.
    pub fn has_room(&mut self) -> bool {
        let Some(all) = &self.all else {
            return true;
        };
        if self
            .now
            .as_ref()
            .is_some_and(|turn| turn.begun.elapsed() > LONGEST)
        {
            self.now = None;
        }
        if self.now.is_none() {
            match all.clone().try_acquire_owned() {
                Ok(permit) => self.begin(permit),
                Err(_) => self.wanted = true,
            }
        }
        self.now
            .as_ref()
            .is_some_and(|turn| turn.started < DECISIONS)
    }

    /// One was fired; gives the number of its turn.
    pub fn fired(&mut self) -> u64 {
        self.now.as_mut().map_or(0, |turn| {
            turn.started += 1;
            turn.open += 1;
            turn.number
        })
    }

    /// One was decided.
    pub fn decided(&mut self, number: u64) {
        if let Some(turn) = self.now.as_mut().filter(|turn| turn.number == number) {
            turn.open = turn.open.saturating_sub(1);
        }
        self.rest();
    }

    /// Ends the turn when nothing of it is under way.
    pub fn rest(&mut self) {
        if self.now.as_ref().is_some_and(|turn| turn.open == 0) {
            self.now = None;
        }
    }

    /// How long the turn may still take.
    pub fn left(&self) -> Option<Duration> {
        let turn = self.now.as_ref()?;
        Some(LONGEST.saturating_sub(turn.begun.elapsed()))
    }
}

impl Scheduler {
    /// The node's turns, if this shard is waiting for one.
    pub(super) fn wanted_turn(&self) -> Option<Arc<Semaphore>> {
        self.turns.all.clone().filter(|_| self.turns.wanted)
    }
}
