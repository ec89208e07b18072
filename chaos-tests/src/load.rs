//! Generates load through the SDK, and records each signal's outcome, timing and shard. It is
//! unaware of any faults.

use anyhow::{Context, Result, ensure};
use sojourn_client::{Client, Identifier, Outcome, Receipt, Signal};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

/// Two stages, and a transition from each to the other: every signal moves its customer.
pub const JOURNEY: &str = "\
journey: load
entry: [{ on: l.tick }]
stages:
  - stage: here
    transitions: [{ to: there, on: l.tick }]
  - stage: there
    transitions: [{ to: here, on: l.tick }]
";

/// How signals are sent.
#[derive(Clone, Copy, Debug)]
pub enum Pace {
    /// An open loop with this many signals per second.
    Rate(f64),
    /// A closed loop with this many signals in flight.
    InFlight(usize),
}

#[derive(Clone, Debug)]
pub struct Plan {
    pub pace: Pace,
    /// The number of customers, who receive signals in turn.
    pub customers: usize,
    /// The prefix of the customers' names. Concurrent loads need different ones.
    pub name: String,
    /// The number of each customer's first signal. A later load on the same customers must start
    /// higher to avoid duplicates.
    pub rounds_before: u64,
    /// Whether receipts are kept, to be checked afterwards.
    pub keep: bool,
}

/// An acknowledged signal.
#[derive(Clone, Copy, Debug)]
pub struct Ack {
    /// The shard that processed the signal.
    pub shard: u32,
    /// When it was scheduled to be sent.
    pub due: Instant,
    /// When its receipt arrived.
    pub at: Instant,
}

/// The results of a load.
#[derive(Debug, Default)]
pub struct LoadResults {
    /// In order of arrival.
    pub acks: Vec<Ack>,
    /// Empty unless [`Plan::keep`] is set.
    pub receipts: Vec<Receipt>,
    /// A description of each signal that got no receipt.
    pub failed: Vec<String>,
    /// The number of acknowledged signals per customer.
    pub acks_per_customer: BTreeMap<usize, u64>,
}

/// A load that runs until it is finished or dropped.
pub struct Load {
    books: Arc<Mutex<LoadResults>>,
    stop: watch::Sender<bool>,
    running: JoinHandle<Result<()>>,
}

impl Drop for Load {
    fn drop(&mut self) {
        self.running.abort();
    }
}

/// The identifier of a numbered customer in the load called `name`.
pub fn customer(name: &str, number: usize) -> Identifier {
    Identifier::new("load_id", format!("{name}-{number}"))
}

fn signal(plan: &Plan, number: usize, count: u64) -> Signal {
    let who = customer(&plan.name, number);
    Signal::with_id("l.tick", format!("{}-{count}", plan.name))
        .source("load")
        .customer(&who.name, &who.value)
}

impl LoadResults {
    fn record(&mut self, number: usize, due: Instant, keep: bool, outcome: Answer) {
        match outcome {
            Ok(Outcome::Done(receipt)) => {
                self.acks.push(Ack {
                    shard: receipt.position.map_or(0, |p| p.shard),
                    due,
                    at: Instant::now(),
                });
                *self.acks_per_customer.entry(number).or_default() += 1;
                if keep {
                    self.receipts.push(receipt);
                }
            }
            Ok(other) => self.failed.push(format!("customer {number}: {other:?}")),
            Err(error) => self.failed.push(format!("customer {number}: {error}")),
        }
    }

    /// The acknowledgements that arrived in a period.
    pub fn between(&self, from: Instant, until: Instant) -> impl Iterator<Item = &Ack> {
        self.acks.iter().filter(move |a| (from..until).contains(&a.at))
    }

    /// Acknowledgements per second in a period.
    pub fn rate(&self, from: Instant, until: Instant) -> f64 {
        let seconds = until.duration_since(from).as_secs_f64();
        self.between(from, until).count() as f64 / seconds.max(f64::MIN_POSITIVE)
    }

    /// Finds the longest time for which a shard acknowledged nothing, among the gaps that overlap a
    /// period. Returns the gap and the shard. A gap that is still open is measured up to `until`.
    pub fn longest_gap(&self, from: Instant, until: Instant) -> Option<(Duration, u32)> {
        let mut last: BTreeMap<u32, Instant> = BTreeMap::new();
        let mut longest: Option<(Duration, u32)> = None;
        let mut acks: Vec<&Ack> = self.acks.iter().collect();
        acks.sort_by_key(|a| a.at);
        let shards: Vec<u32> = {
            let mut shards: Vec<u32> = acks.iter().map(|a| a.shard).collect();
            shards.sort_unstable();
            shards.dedup();
            shards
        };
        let end = shards.iter().map(|shard| (*shard, until));
        let all = acks.iter().filter(|a| a.at < until).map(|a| (a.shard, a.at));
        for (shard, at) in all.chain(end) {
            let before = last.insert(shard, at).unwrap_or(at);
            if at >= from {
                longest = longest.max(Some((at.duration_since(before), shard)));
            }
        }
        longest
    }

    /// The highest latency among the signals acknowledged in a period, measured from their
    /// scheduled time.
    pub fn slowest(&self, from: Instant, until: Instant) -> Option<Duration> {
        self.between(from, until).map(|a| a.at.duration_since(a.due)).max()
    }
}

type Answer = Result<Outcome, sojourn_client::Error>;

impl Load {
    pub fn start(client: Client, plan: Plan) -> Load {
        let books = Arc::new(Mutex::new(LoadResults::default()));
        let (stop, stopped) = watch::channel(false);
        let kept = books.clone();
        let running = tokio::spawn(async move {
            match plan.pace {
                Pace::Rate(rate) => run_open_loop(&client, &plan, rate, &kept, stopped).await,
                Pace::InFlight(count) => {
                    run_closed_loop(&client, &plan, count, &kept, stopped).await
                }
            }
        });
        Load { books, stop, running }
    }

    /// Inspects the results so far.
    pub fn inspect<T>(&self, look: impl FnOnce(&LoadResults) -> T) -> T {
        look(&self.books.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The number of acknowledged signals so far.
    pub fn acknowledged_count(&self) -> usize {
        self.inspect(|books| books.acks.len())
    }

    /// Stops sending, waits for the signals in flight and returns the results.
    pub async fn finish(mut self) -> Result<LoadResults> {
        self.stop.send_replace(true);
        (&mut self.running).await.context("the load's task")??;
        Ok(std::mem::take(&mut *self.books.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

async fn run_open_loop(
    client: &Client,
    plan: &Plan,
    rate: f64,
    books: &Arc<Mutex<LoadResults>>,
    stopped: watch::Receiver<bool>,
) -> Result<()> {
    ensure!(rate > 0.0 && plan.customers > 0, "nothing is to be sent");

    let begun = Instant::now();
    let mut waiting = JoinSet::new();
    let mut count = 0_u64;
    while !*stopped.borrow() {
        let due = begun + Duration::from_secs_f64(count as f64 / rate);
        tokio::time::sleep_until(due.into()).await;
        let number = usize::try_from(count)? % plan.customers;
        let round = plan.rounds_before + count / plan.customers as u64;
        // Signals are enqueued in order, but may complete in any order.
        let pending = client.enqueue(signal(plan, number, round)).await;
        let books = books.clone();
        let keep = plan.keep;
        waiting.spawn(async move {
            let answer = match pending {
                Ok(pending) => pending.await,
                Err(error) => Err(error),
            };
            let mut books = books.lock().unwrap_or_else(PoisonError::into_inner);
            books.record(number, due, keep, answer);
        });

        while let Some(done) = waiting.try_join_next() {
            done?;
        }
        count += 1;
    }

    while let Some(done) = waiting.join_next().await {
        done?;
    }
    Ok(())
}

async fn run_closed_loop(
    client: &Client,
    plan: &Plan,
    in_flight: usize,
    books: &Arc<Mutex<LoadResults>>,
    stopped: watch::Receiver<bool>,
) -> Result<()> {
    ensure!(
        in_flight > 0 && plan.customers >= in_flight,
        "{} customers are too few for {in_flight} signals in flight",
        plan.customers
    );

    let mut senders = JoinSet::new();
    for sender in 0..in_flight {
        let client = client.clone();
        let plan = plan.clone();
        let books = books.clone();
        let stopped = stopped.clone();
        // Each sender has its own customers, so that senders never wait for each other.
        senders.spawn(async move {
            for round in plan.rounds_before.. {
                for number in (sender..plan.customers).step_by(in_flight) {
                    if *stopped.borrow() {
                        return;
                    }
                    let due = Instant::now();
                    let answer = client.send(signal(&plan, number, round)).await;
                    let mut books = books.lock().unwrap_or_else(PoisonError::into_inner);
                    books.record(number, due, plan.keep, answer);
                }
            }
        });
    }

    while let Some(done) = senders.join_next().await {
        done?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_measured_per_shard() {
        let begun = Instant::now();
        let at = |ms: u64| begun + Duration::from_millis(ms);
        let ack =
            |(shard, ms): (u32, u64)| Ack { shard, due: at(ms.saturating_sub(5)), at: at(ms) };
        let acks = [(0, 10), (1, 10), (0, 20), (1, 20), (0, 400), (1, 900), (0, 950)];
        let books =
            LoadResults { acks: acks.into_iter().map(ack).collect(), ..LoadResults::default() };
        let gap = |from, until| {
            let longest = books.longest_gap(at(from), at(until));
            longest.map(|(gap, shard)| (gap.as_millis() as u64, shard))
        };
        assert_eq!(gap(30, 1_000), Some((880, 1)));
        assert_eq!(gap(30, 500), Some((480, 1)), "not over yet");
        assert_eq!(gap(0, 15), Some((5, 1)));
        assert_eq!(gap(901, 1_000), Some((550, 0)));
        let slowest = books.slowest(at(0), at(1_000));
        assert_eq!(slowest, Some(Duration::from_millis(5)));
    }
}
