//! A bounded queue whose requests are served in batches, one batch at a time.
//!
//! The first request starts a task that serves the queue until it is empty. A lone request is
//! therefore not delayed, and batches grow with the time that the previous one took. Requests whose
//! callers have given up are never served.

use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The most requests that wait in one queue.
const MAX_WAITING_REQUESTS: usize = 100_000;

/// Collects requests of type `T`, each of which gets a response of type `R`.
pub struct Batcher<T, R>(Arc<Mutex<Queue<T, R>>>);

struct Queue<T, R> {
    waiting: VecDeque<Waiter<T, R>>,
    is_served: bool,
}

/// A request whose caller is waiting.
pub struct Waiter<T, R> {
    pub request: T,
    /// The caller's deadline.
    pub until: Instant,
    response: oneshot::Sender<R>,
}

/// Why a request got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The request was not queued.
    #[error("too many requests are waiting for the catalog")]
    Full,
    /// The request may or may not have been served.
    #[error("the catalog did not respond before the deadline")]
    TimedOut,
}

/// The serving task's end of a queue.
pub struct Backlog<T, R> {
    queue: Arc<Mutex<Queue<T, R>>>,
    is_finished: bool,
}

impl<T, R> Default for Batcher<T, R> {
    fn default() -> Self {
        Batcher(Arc::new(Mutex::new(Queue { waiting: VecDeque::new(), is_served: false })))
    }
}

impl<T, R> Batcher<T, R> {
    /// Queues a request and waits for its response. Spawns `serve` unless the queue is already
    /// being served.
    ///
    /// # Errors
    /// The queue is full, or no response arrived by `until`.
    pub async fn submit<F: Future<Output = ()> + Send + 'static>(
        &self,
        request: T,
        until: Instant,
        serve: impl FnOnce(Backlog<T, R>) -> F,
    ) -> Result<R, SubmitError> {
        let (response, responded) = oneshot::channel();
        let was_served = {
            let mut queue = self.0.lock();
            let now = Instant::now();
            while queue.waiting.front().is_some_and(|w| w.has_given_up(now)) {
                queue.waiting.pop_front();
            }
            if queue.waiting.len() >= MAX_WAITING_REQUESTS {
                return Err(SubmitError::Full);
            }
            queue.waiting.push_back(Waiter { request, until, response });
            std::mem::replace(&mut queue.is_served, true)
        };
        if !was_served {
            tokio::spawn(serve(Backlog { queue: self.0.clone(), is_finished: false }));
        }
        match tokio::time::timeout_at(until, responded).await {
            Ok(Ok(response)) => Ok(response),
            _ => Err(SubmitError::TimedOut),
        }
    }
}

impl<T, R> Waiter<T, R> {
    fn has_given_up(&self, now: Instant) -> bool {
        self.until <= now || self.response.is_closed()
    }

    /// Sends the response, unless the caller has given up.
    pub fn respond(self, response: R) {
        let _ = self.response.send(response);
    }
}

impl<T, R> Backlog<T, R> {
    /// Whether any request is waiting. Once this returns false, the task must end, and the next
    /// request starts another.
    pub fn has_more(&mut self) -> bool {
        let mut queue = self.queue.lock();
        self.is_finished = queue.waiting.is_empty();
        queue.is_served = !self.is_finished;
        queue.is_served
    }

    /// Takes the oldest requests until their weight reaches `limit`. Requests for which `weigh`
    /// returns `None` stay in the queue.
    pub fn take(
        &self,
        limit: usize,
        mut weigh: impl FnMut(&T) -> Option<usize>,
    ) -> Vec<Waiter<T, R>> {
        let mut queue = self.queue.lock();
        let now = Instant::now();
        let mut batch = Vec::new();
        let mut skipped = Vec::new();
        let mut total = 0;

        while total < limit
            && let Some(waiter) = queue.waiting.pop_front()
        {
            if waiter.has_given_up(now) {
                continue;
            }
            match weigh(&waiter.request) {
                Some(weight) => {
                    total += weight;
                    batch.push(waiter);
                }
                None => skipped.push(waiter),
            }
        }

        for waiter in skipped.into_iter().rev() {
            queue.waiting.push_front(waiter);
        }
        batch
    }
}

/// Lets the next request start a new task if this one has panicked.
impl<T, R> Drop for Backlog<T, R> {
    fn drop(&mut self) {
        if !self.is_finished {
            self.queue.lock().is_served = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;
    use std::time::Duration;

    /// Responds with the whole batch. Odd and even numbers do not mix.
    async fn serve(mut backlog: Backlog<u32, Vec<u32>>) {
        while backlog.has_more() {
            let mut parity = None;
            let batch = backlog.take(2, |n| (*parity.get_or_insert(n % 2) == n % 2).then_some(1));
            let all: Vec<u32> = batch.iter().map(|waiter| waiter.request).collect();
            for waiter in batch {
                waiter.respond(all.clone());
            }
        }
    }

    #[tokio::test]
    async fn batches_are_bounded_and_leave_out_callers_who_gave_up() {
        let batcher = Batcher::default();
        let now = Instant::now();
        let ask = |n, seconds| batcher.submit(n, now + Duration::from_secs(seconds), serve);
        assert_eq!(ask(9, 600).now_or_never(), None);
        let asked = [ask(1, 600), ask(2, 600), ask(3, 0), ask(5, 600), ask(7, 600)];
        let expected =
            [Ok(vec![1, 5]), Ok(vec![2]), Err(SubmitError::TimedOut), Ok(vec![1, 5]), Ok(vec![7])];
        assert_eq!(futures::future::join_all(asked).await, expected);
        assert_eq!(ask(4, 600).await, Ok(vec![4]));
    }
}
