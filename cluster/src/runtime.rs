//! The runtime for Raft: tokio, with randomness that a simulation can seed.
//!
//! Time comes from tokio's clock, so pausing the clock also pauses elections.

use crate::group::election::{HEARTBEAT_MS, LEASE_MS};
use openraft::{AsyncRuntime, OptionalSend, TokioInstant, TokioRuntime};
use rand_core::{Error, RngCore};
use std::cell::Cell;
use std::future::Future;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::sync::OnceLock;
use std::time::Duration;
use tokio::time::Instant;

thread_local! {
    // Each thread has its own random sequence. A simulation runs on one thread and seeds it.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
    static START: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Seeds this thread's random numbers, which makes Raft deterministic in a single-threaded
/// simulation.
///
/// Other threads are seeded by the operating system.
pub fn seed_thread(seed: u64) {
    STATE.with(|state| state.set(Some(seed)));
}

/// Ticks are aligned to multiples of this. It is shorter than the tick interval, so that a node's
/// groups do not all consider an election at the same moment.
const TICK_ALIGNMENT: Duration = Duration::from_millis(50);

/// Aligns this thread's ticks to `start`, for simulations in which each node has its own clock.
pub fn set_tick_origin(start: Instant) {
    START.with(|own| own.set(Some(start)));
}

/// Rounds `deadline` to the nearest multiple of [`TICK_ALIGNMENT`] so that a node's groups share
/// one timer wake-up, since waking costs more than the work of a tick. Always rounding up would
/// cause drift, because each tick is scheduled from the previous one.
pub(crate) fn align_to_tick(deadline: Instant) -> Instant {
    static PROCESS_ORIGIN: OnceLock<Instant> = OnceLock::new();
    let start = START.with(Cell::get).unwrap_or_else(|| *PROCESS_ORIGIN.get_or_init(Instant::now));
    let grid = TICK_ALIGNMENT.as_micros() as u64;
    let after = deadline.saturating_duration_since(start).as_micros() as u64;
    start + Duration::from_micros((after + grid / 2) / grid * grid)
}

/// Lengthens openraft's timeouts for appends and votes, which are recognised by their duration.
/// Other timeouts are unchanged.
///
/// openraft 0.9 gives an append one heartbeat interval and a vote one election timeout, and has no
/// separate settings. Both wait for the other node's disk, so with slow syncs no read would be
/// confirmed and no election won. In 0.9.26, these are its only timeouts below a second.
pub(crate) fn extend_raft_timeout(timeout: Duration) -> Duration {
    const APPEND_TIMEOUT: Duration = Duration::from_secs(1);
    const VOTE_TIMEOUT: Duration = Duration::from_secs(10);
    if timeout <= Duration::from_millis(HEARTBEAT_MS) {
        APPEND_TIMEOUT
    } else if timeout <= Duration::from_millis(LEASE_MS) {
        VOTE_TIMEOUT
    } else {
        timeout
    }
}

/// Random numbers of this thread (SplitMix64: not for secrets).
#[derive(Debug, Default, Clone, Copy)]
pub struct Rng;

impl Rng {
    pub fn draw(&mut self) -> u64 {
        STATE.with(|state| {
            let before = state.get().unwrap_or_else(|| RandomState::new().build_hasher().finish());
            let next = before.wrapping_add(0x9e37_79b9_7f4a_7c15);
            state.set(Some(next));
            mix(next)
        })
    }
}

/// SplitMix64's finaliser: spreads every bit of `z` over all 64.
pub(crate) fn mix(mut z: u64) -> u64 {
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

impl RngCore for Rng {
    fn next_u32(&mut self) -> u32 {
        (self.draw() >> 32) as u32
    }

    fn next_u64(&mut self) -> u64 {
        self.draw()
    }

    fn fill_bytes(&mut self, dest: &mut [u8]) {
        for chunk in dest.chunks_mut(8) {
            chunk.copy_from_slice(&self.draw().to_le_bytes()[..chunk.len()]);
        }
    }

    fn try_fill_bytes(&mut self, dest: &mut [u8]) -> Result<(), Error> {
        self.fill_bytes(dest);
        Ok(())
    }
}

/// openraft's runtime: tokio for tasks and time, [`Rng`] for randomness.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Runtime;

impl AsyncRuntime for Runtime {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = Rng;
    type OneshotSender<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotSender<T>;
    type OneshotReceiverError = <TokioRuntime as AsyncRuntime>::OneshotReceiverError;
    type OneshotReceiver<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotReceiver<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    /// openraft calls this only to wait for its next tick.
    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(align_to_tick(deadline))
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(extend_raft_timeout(duration), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Rng
    }

    fn oneshot<T: OptionalSend>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>) {
        TokioRuntime::oneshot()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearby_deadlines_round_to_the_same_tick() {
        let start = Instant::now();
        set_tick_origin(start);
        let after = |ms| start + Duration::from_millis(ms);
        // Deadlines at, just after and shortly before 150 ms all round to 150 ms.
        assert_eq!(align_to_tick(after(150)), after(150));
        assert_eq!(align_to_tick(after(150) + Duration::from_micros(900)), after(150));
        assert_eq!(align_to_tick(after(126)), after(150));
    }

    #[test]
    fn the_same_seed_draws_the_same_numbers() {
        seed_thread(7);
        let first: Vec<u64> = (0..4).map(|_| Rng.draw()).collect();
        seed_thread(7);
        let again: Vec<u64> = (0..4).map(|_| Rng.draw()).collect();
        seed_thread(8);
        assert_eq!(first, again);
        assert_ne!(first[0], Rng.draw());
    }
}
