//! Supervises the node's background jobs. Each has a name. A job that panics is restarted after a
//! delay, or stops the node if its state cannot be rebuilt. A restarted job shows in the log, the
//! cluster's status and the metrics.

mod owner_loop;

pub use owner_loop::OwnerLoop;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The delay before the first restart. It doubles with each further panic.
const INITIAL_RESTART_DELAY: Duration = Duration::from_secs(1);
/// The longest delay. A job that ran for longer than this starts again from
/// [`INITIAL_RESTART_DELAY`].
const MAX_RESTART_DELAY: Duration = Duration::from_secs(60);
/// How long a panic stays in the node's status.
pub(crate) const PANIC_REPORT_PERIOD: Duration = Duration::from_secs(600);
/// How many characters of a panic's message are kept.
const MAX_PANIC_MESSAGE_CHARS: usize = 500;

/// A background job that has not been started yet.
pub struct Job {
    name: &'static str,
    kind: Kind,
}

enum Kind {
    Restartable(Box<dyn FnMut() -> BoxFuture<'static, ()> + Send>),
    Essential(BoxFuture<'static, ()>),
}

impl Job {
    /// A job that starts again, from a clone of `context`, if it panics. It must be safe to
    /// interrupt at any point. A job that returns is finished, and is not restarted.
    pub fn restartable<C, F>(
        name: &'static str,
        context: &C,
        run: impl Fn(C) -> F + Send + 'static,
    ) -> Job
    where
        C: Clone + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let context = context.clone();
        let kind = Kind::Restartable(Box::new(move || Box::pin(run(context.clone()))));
        Job { name, kind }
    }

    /// A job that owns state which would be lost in a restart, so the node stops if it panics.
    pub fn essential(name: &'static str, run: impl Future<Output = ()> + Send + 'static) -> Job {
        let kind = Kind::Essential(Box::pin(run));
        Job { name, kind }
    }
}

/// The current state of one job.
#[derive(Clone, Default)]
pub struct JobState {
    /// False once it has finished, and while it waits for a restart.
    pub running: bool,
    /// How often it has panicked since the node started.
    pub panics: u64,
    latest_panic: Option<Panic>,
}

#[derive(Clone)]
struct Panic {
    message: String,
    /// The wall clock time, in microseconds.
    at: i64,
    instant: Instant,
}

/// The state of all jobs, for the node's status and metrics.
#[derive(Default)]
pub struct JobMonitor {
    states: Mutex<BTreeMap<&'static str, JobState>>,
    /// Why the node must stop.
    fatal: watch::Sender<Option<String>>,
}

impl JobMonitor {
    /// The state of every job, by name.
    pub fn states(&self) -> BTreeMap<&'static str, JobState> {
        self.states.lock().clone()
    }

    /// The jobs that have panicked recently.
    pub fn failures(&self) -> Vec<v1::JobFailure> {
        let states = self.states.lock();
        let failures = states.iter().filter_map(|(name, state)| {
            let panic = state.latest_panic.as_ref()?;
            (panic.instant.elapsed() < PANIC_REPORT_PERIOD).then(|| v1::JobFailure {
                job: (*name).to_owned(),
                error: panic.message.clone(),
                at: panic.at,
                panics: state.panics,
                running: state.running,
            })
        });
        failures.collect()
    }

    /// Waits until an essential job has panicked, and returns the reason to stop the node.
    pub async fn wait_for_fatal_panic(&self) -> String {
        let mut fatal = self.fatal.subscribe();
        let reason = fatal.wait_for(Option::is_some).await;
        reason.ok().and_then(|r| r.clone()).unwrap_or_default()
    }

    /// Runs a job once, and returns the message of its panic if there was one.
    async fn run_once(&self, name: &'static str, run: impl Future<Output = ()>) -> Option<String> {
        self.states.lock().entry(name).or_default().running = true;
        let payload = AssertUnwindSafe(run).catch_unwind().await.err();
        let message: Option<String> = payload.map(|payload| {
            let text = payload
                .downcast_ref::<&str>()
                .copied()
                .or_else(|| payload.downcast_ref::<String>().map(String::as_str))
                .unwrap_or("no message");
            text.chars().take(MAX_PANIC_MESSAGE_CHARS).collect()
        });
        let mut states = self.states.lock();
        let state = states.entry(name).or_default();
        state.running = false;
        if let Some(message) = &message {
            state.panics += 1;
            state.latest_panic = Some(Panic {
                message: message.clone(),
                at: clock::wall().0,
                instant: Instant::now(),
            });
        }
        message
    }

    async fn supervise(self: Arc<Self>, Job { name, kind }: Job) {
        let mut start = match kind {
            Kind::Restartable(start) => start,
            Kind::Essential(run) => {
                if let Some(error) = self.run_once(name, run).await {
                    tracing::error!(job = name, error, "a background job panicked; stopping");
                    self.fatal.send_replace(Some(format!(
                        "the background job {name} panicked: {error}; restart the node, and please report this bug"
                    )));
                }
                return;
            }
        };

        let mut delay = INITIAL_RESTART_DELAY;
        loop {
            let started = Instant::now();
            // Creating the future can panic too.
            let Some(error) = self.run_once(name, async { start().await }).await else {
                return;
            };

            if started.elapsed() > MAX_RESTART_DELAY {
                delay = INITIAL_RESTART_DELAY;
            }
            let seconds = delay.as_secs();
            tracing::error!(
                job = name,
                error,
                "a background job panicked; restarting it in {seconds} s"
            );

            tokio::time::sleep(delay).await;
            delay = MAX_RESTART_DELAY.min(delay * 2);
        }
    }
}

/// The jobs that a node has started. Dropping this stops them.
#[derive(Default)]
pub struct Jobs {
    monitor: Arc<JobMonitor>,
    tasks: JoinSet<()>,
}

impl Jobs {
    /// The state of these jobs.
    pub fn monitor(&self) -> &Arc<JobMonitor> {
        &self.monitor
    }

    /// Starts a job.
    pub fn spawn(&mut self, job: Job) {
        let earlier = self.monitor.states.lock().insert(job.name, JobState::default());
        debug_assert!(earlier.is_none(), "two jobs are called {}", job.name);
        self.tasks.spawn(self.monitor.clone().supervise(job));
    }

    /// Stops all jobs and waits for them.
    pub async fn shutdown(&mut self) {
        self.tasks.shutdown().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_restart_delay_grows_with_each_panic_and_resets_after_a_long_run() {
        let mut jobs = Jobs::default();
        let begin = Instant::now();
        let starts = Arc::new(Mutex::new(Vec::new()));
        jobs.spawn(Job::restartable("flaky", &starts, move |starts| async move {
            starts.lock().push(begin.elapsed().as_secs());
            let attempt = starts.lock().len();
            match attempt {
                9 => tokio::time::sleep(Duration::from_secs(100)).await,
                10 => std::future::pending().await,
                _ => {}
            }
            panic!("attempt {attempt}");
        }));

        tokio::time::sleep(Duration::from_secs(300)).await;
        assert_eq!(*starts.lock(), [0, 1, 3, 7, 15, 31, 63, 123, 183, 284]);
        let [failure] = &jobs.monitor().failures()[..] else {
            panic!("expected one failure");
        };
        assert_eq!((&*failure.job, &*failure.error), ("flaky", "attempt 9"));
        assert_eq!((failure.panics, failure.running), (9, true));

        tokio::time::sleep(PANIC_REPORT_PERIOD).await;
        assert_eq!(jobs.monitor().failures(), []);
        assert_eq!(jobs.monitor().states()["flaky"].panics, 9);
    }

    #[tokio::test(start_paused = true)]
    async fn a_job_that_returns_is_neither_restarted_nor_reported_as_failed() {
        let mut jobs = Jobs::default();
        let runs = Arc::new(Mutex::new(0));
        jobs.spawn(Job::restartable("once", &runs, |runs| async move {
            *runs.lock() += 1;
        }));
        jobs.spawn(Job::essential("also_once", async {}));

        let fatal =
            tokio::time::timeout(MAX_RESTART_DELAY * 2, jobs.monitor().wait_for_fatal_panic());
        assert!(fatal.await.is_err());
        assert_eq!(*runs.lock(), 1);
        assert_eq!(jobs.monitor().failures(), []);
        assert!(jobs.monitor().states().values().all(|job| !job.running));
    }
}
