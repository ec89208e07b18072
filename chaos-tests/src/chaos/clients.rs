//! Clients that call different nodes with different deadlines, and record every result. They are
//! unaware of the faults.
//!
//! Each customer belongs to one worker, which sends their signals in order, singly or pipelined.
//! Other workers read the customer and resend acknowledged signals.

use crate::history::{Answer, Attempt, CustomerRead, ExecutionRead, History, JOURNEY, SOURCE};
use crate::hook::Hook;
use crate::invariants::latest;
use anyhow::{Context, Result};
use rand::RngExt;
use rand::rngs::StdRng;
use sojourn_client::{Client, Identifier, Read, Signal};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// How many acknowledged signals are kept for resending.
const MAX_REMEMBERED_SIGNALS: usize = 2_000;
/// The deadlines of calls during a chaos run. Some are meant to expire.
const DEADLINES: [Duration; 3] =
    [Duration::from_millis(1_500), Duration::from_secs(4), Duration::from_secs(10)];
/// The deadline of calls once the faults have ended.
pub const POST_FAULT_DEADLINE: Duration = Duration::from_secs(30);

/// The journey, whose versions differ only in their title. Every signal causes a transition in
/// every stage. One stage sends a webhook, and another has a timer that leads to it.
pub fn journey(version: u32) -> String {
    let transitions = |own: &str| {
        [
            ("there", "c.there"),
            ("called", "c.call"),
            ("waiting", "c.wait"),
            ("done", "c.end"),
            ("here", "c.here"),
        ]
        .iter()
        .map(|(to, on)| {
            // A signal for the current stage goes to `again`, so that it still starts a new visit.
            let to = if *to == own { "again" } else { to };
            format!("      - {{ to: {to}, on: {on} }}\n")
        })
        .collect::<String>()
    };

    let entries: String = KINDS.iter().map(|(kind, _)| format!("  - on: {kind}\n")).collect();
    let mut text =
        format!("journey: {JOURNEY}\ntitle: Version {version}\nentry:\n{entries}stages:\n");
    for stage in ["here", "there", "again", "called", "waiting"] {
        text.push_str(&format!("  - stage: {stage}\n"));
        if stage == "called" {
            text.push_str(
                "    enter:\n      - webhook: { to: hook, body: { who: \"{{ customer.id }}\" } }\n",
            );
        }
        text.push_str(&format!("    transitions:\n{}", transitions(stage)));
        if stage == "waiting" {
            text.push_str("      - { to: called, after: 2s }\n");
        }
    }
    text.push_str("  - { stage: done, end: converted }\n");
    text
}

/// The signal types and their weights.
const KINDS: [(&str, u32); 5] =
    [("c.here", 35), ("c.there", 35), ("c.call", 12), ("c.wait", 13), ("c.end", 5)];

/// A customer's identifier. The values cover several scripts and special characters.
fn name(number: usize) -> Identifier {
    let value = match number % 6 {
        0 => format!("plain-{number}"),
        1 => format!("Zoë {number}"),
        2 => format!("李雷/{number}"),
        3 => format!("Ωμέγα.{number}"),
        // A combining accent, which the server normalises.
        4 => format!("noe\u{308}l-{number}"),
        _ => format!("😀{number}"),
    };
    Identifier::new("id", value)
}

struct SharedClientState {
    begun: Instant,
    history: Mutex<History>,
    /// Acknowledged signals, with their customers.
    given: Mutex<VecDeque<(usize, Signal)>>,
    customers: AtomicUsize,
    numbers: Vec<AtomicU64>,
    clients: Vec<Client>,
    calm: AtomicBool,
    stop: watch::Sender<bool>,
    hook: Arc<Hook>,
}

fn lock_ignoring_poison<T>(it: &Mutex<T>) -> MutexGuard<'_, T> {
    it.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SharedClientState {
    fn now(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Adds a customer, and returns their number.
    fn add_customer(&self) -> usize {
        let mut history = lock_ignoring_poison(&self.history);
        let number = history.customers.len();
        history.customers.push(name(number));
        self.customers.store(number + 1, Ordering::Relaxed);
        number
    }

    /// A client with a deadline for one call.
    fn client(&self, which: usize, chance: &mut StdRng) -> Client {
        let deadline = if self.calm.load(Ordering::Relaxed) {
            POST_FAULT_DEADLINE
        } else {
            DEADLINES[chance.random_range(0..DEADLINES.len())]
        };
        self.clients[which].with_deadline(deadline)
    }

    /// Enqueues a signal, and returns a future that records its outcome. This lets the caller
    /// pipeline signals in order.
    async fn send(
        self: &Arc<Self>,
        which: usize,
        client: Client,
        customer: usize,
        signal: Signal,
        wrong: bool,
    ) -> impl Future<Output = Answer> + use<> {
        let number = self.numbers[which].fetch_add(1, Ordering::Relaxed);
        let id = signal.signal_id().to_owned();
        let begun = self.now();
        let pending = client.enqueue(signal.clone()).await;
        let shared = self.clone();

        async move {
            let answer = match pending {
                Ok(pending) => pending.await,
                Err(error) => Err(error),
            };
            let answer = Answer::from_result(answer);
            let attempt = Attempt {
                customer,
                id,
                client: which,
                number,
                begun,
                ended: shared.now(),
                answer: answer.clone(),
                wrong,
            };
            lock_ignoring_poison(&shared.history).attempts.push(attempt);

            if answer.stored_receipt().is_some() {
                let mut given = lock_ignoring_poison(&shared.given);
                if given.len() == MAX_REMEMBERED_SIGNALS {
                    given.pop_front();
                }
                given.push_back((customer, signal));
            }
            answer
        }
    }

    async fn read_customer(&self, which: usize, client: Client, customer: usize) {
        let begun = self.now();
        let who = latest(&name(customer), JOURNEY);
        let read = client.get(&who, Read::default());
        let saw = match read.await {
            Ok(answer) => {
                let index = answer.position.map_or(0, |p| p.index);
                let place =
                    answer.execution.map(|e| ExecutionRead { run: e.run, events: e.events });
                Ok((place.unwrap_or_default(), index))
            }
            Err(error) if error.is_not_found() => Ok((ExecutionRead::default(), 0)),
            Err(error) => Err(error.to_string()),
        };
        let look = CustomerRead { customer, client: which, begun, ended: self.now(), saw };
        lock_ignoring_poison(&self.history).reads.push(look);
    }
}

/// Clients that run until they are stopped.
pub struct Clients {
    shared: Arc<SharedClientState>,
    workers: JoinSet<()>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    /// The maximum number of calls per second, over all clients.
    pub rate: f64,
    /// The number of concurrent workers.
    pub workers: usize,
    /// Each worker's initial number of customers.
    pub customers: usize,
}

impl Clients {
    /// Starts a client for each comma-separated list of addresses. It connects to the first address
    /// first.
    pub fn start(servers: &[String], load: Load, seed: u64, hook: Arc<Hook>) -> Result<Clients> {
        let clients = servers
            .iter()
            .map(|s| Ok(Client::builder(s).connect_lazy()?))
            .collect::<Result<Vec<Client>>>()
            .context("clients of the cluster")?;

        let shared = Arc::new(SharedClientState {
            begun: Instant::now(),
            history: Mutex::default(),
            given: Mutex::default(),
            customers: AtomicUsize::new(0),
            numbers: clients.iter().map(|_| AtomicU64::new(0)).collect(),
            clients,
            calm: AtomicBool::new(false),
            stop: watch::channel(false).0,
            hook,
        });

        let mut workers = JoinSet::new();
        let pause = Duration::from_secs_f64(load.workers as f64 / load.rate.max(0.1));
        for number in 0..load.workers {
            let own = (0..load.customers.max(1)).map(|_| (shared.add_customer(), 0)).collect();
            let worker = Worker {
                shared: shared.clone(),
                which: number % servers.len().max(1),
                chance: crate::chance::rng_from_seed(seed ^ (number as u64 + 1) << 32),
                own,
            };
            workers.spawn(worker.run(pause));
        }
        Ok(Clients { shared, workers })
    }

    /// Microseconds since the clients started.
    pub fn now(&self) -> u64 {
        self.shared.now()
    }

    pub fn started_at(&self) -> Instant {
        self.shared.begun
    }

    /// The number of successful signals and reads so far.
    pub fn successful_calls(&self) -> usize {
        let history = lock_ignoring_poison(&self.shared.history);
        let looks = history.reads.iter().filter(|l| l.saw.is_ok()).count();
        let receipts = history.attempts.iter().filter(|a| a.answer.stored_receipt().is_some());
        receipts.count() + looks
    }

    /// Switches to the long deadline, because the faults have ended and every call must now
    /// succeed.
    pub fn use_long_deadline(&self) {
        self.shared.calm.store(true, Ordering::Relaxed);
    }

    /// Waits for the calls in flight, and returns the history. Fails if a worker panicked or does
    /// not stop in time.
    pub async fn finish(mut self) -> Result<History> {
        self.shared.stop.send_replace(true);
        let ending = async {
            while let Some(done) = self.workers.join_next().await {
                done?;
            }
            anyhow::Ok(())
        };
        let ended = tokio::time::timeout(POST_FAULT_DEADLINE * 3, ending).await;
        ended.context("a call was not answered long after its deadline")??;
        Ok(std::mem::take(&mut *lock_ignoring_poison(&self.shared.history)))
    }
}

/// Performs one random operation at a time.
struct Worker {
    shared: Arc<SharedClientState>,
    which: usize,
    chance: StdRng,
    /// This worker's customers, each with the number of signals created for them so far.
    own: Vec<(usize, u64)>,
}

impl Worker {
    async fn run(mut self, pause: Duration) {
        let mut stop = self.shared.stop.subscribe();
        let mut due = Instant::now();
        loop {
            // A worker that falls behind does not try to catch up.
            due = (due + pause.mul_f64(self.chance.random_range(0.5..1.5))).max(Instant::now());
            let paced = tokio::time::timeout_at(due.into(), stop.wait_for(|stop| *stop));
            if paced.await.is_ok() {
                return;
            }
            match self.chance.random_range(0..100) {
                0..25 => self.read_customer().await,
                25..35 => self.resend_acknowledged().await,
                35..45 => self.send_pipelined().await,
                45..50 => self.send_twice_concurrently().await,
                50..52 => self.send_invalid().await,
                52 => self.own.push((self.shared.add_customer(), 0)),
                _ => self.next().await,
            }
        }
    }

    /// Creates the next signal for one of this worker's customers.
    fn signal(&mut self, of: usize) -> (usize, Signal) {
        let all: u32 = KINDS.iter().map(|(_, weight)| weight).sum();
        let mut drawn = self.chance.random_range(0..all);
        let found = KINDS.iter().find(|(_, weight)| {
            let this = drawn < *weight;
            drawn = drawn.saturating_sub(*weight);
            this
        });
        let kind = found.map_or("c.here", |(kind, _)| kind);
        let (customer, count) = &mut self.own[of];
        *count += 1;
        let who = name(*customer);
        let mut signal = Signal::with_id(kind, format!("{customer}-{count}"))
            .source(SOURCE)
            .customer(who.name, who.value)
            .data_bytes(format!("{{\"n\":{count},\"text\":\"größer\"}}"));
        // Give a third of the signals the same event time, to exercise ties.
        if self.chance.random_ratio(1, 3)
            && let Ok(time) = jiff::Timestamp::from_second(1_700_000_000)
        {
            signal = signal.time(time);
        }
        if kind == "c.call" && self.chance.random_ratio(1, 6) {
            self.shared.hook.answer_next(&[503]);
        }
        (*customer, signal)
    }

    fn own_customer(&mut self) -> usize {
        self.chance.random_range(0..self.own.len())
    }

    fn any_client(&mut self) -> (usize, Client) {
        let which = self.chance.random_range(0..self.shared.clients.len());
        (which, self.shared.client(which, &mut self.chance))
    }

    async fn next(&mut self) {
        let of = self.own_customer();
        let (customer, signal) = self.signal(of);
        let client = self.shared.client(self.which, &mut self.chance);
        let answer =
            self.shared.send(self.which, client, customer, signal.clone(), false).await.await;
        // Resend half of the signals with an unknown outcome, through a random client.
        if matches!(answer, Answer::Unknown(_)) && self.chance.random_ratio(1, 2) {
            let (which, client) = self.any_client();
            self.shared.send(which, client, customer, signal, false).await.await;
        }
    }

    /// Pipelines several signals for one customer.
    async fn send_pipelined(&mut self) {
        let of = self.own_customer();
        let client = self.shared.client(self.which, &mut self.chance);
        let mut answers = Vec::new();
        for _ in 0..self.chance.random_range(2..5) {
            let (customer, signal) = self.signal(of);
            let sent = self.shared.send(self.which, client.clone(), customer, signal, false);
            answers.push(sent.await);
        }
        futures::future::join_all(answers).await;
    }

    /// Sends one signal twice concurrently.
    async fn send_twice_concurrently(&mut self) {
        let of = self.own_customer();
        let (customer, signal) = self.signal(of);
        let client = self.shared.client(self.which, &mut self.chance);
        let one = self.shared.send(self.which, client, customer, signal.clone(), false).await;
        let (which, client) = self.any_client();
        let other = self.shared.send(which, client, customer, signal, false).await;
        tokio::join!(one, other);
    }

    /// Resends any acknowledged signal through a random client.
    async fn resend_acknowledged(&mut self) {
        let drawn = self.chance.random_range(0..MAX_REMEMBERED_SIGNALS);
        let given = {
            let given = lock_ignoring_poison(&self.shared.given);
            let place = drawn.checked_rem(given.len());
            place.and_then(|place| given.get(place).cloned())
        };
        if let Some((customer, signal)) = given {
            let (which, client) = self.any_client();
            self.shared.send(which, client, customer, signal, false).await.await;
        }
    }

    /// Sends an invalid signal.
    async fn send_invalid(&mut self) {
        let of = self.own_customer();
        let (customer, signal) = self.signal(of);
        let wrong = if self.chance.random_ratio(1, 2) {
            signal.data_bytes("{ no json")
        } else {
            signal.data_bytes(format!("{{\"much\":\"{}\"}}", "x".repeat(300 << 10)))
        };
        let client = self.shared.client(self.which, &mut self.chance);
        self.shared.send(self.which, client, customer, wrong, true).await.await;
    }

    async fn read_customer(&mut self) {
        let all = self.shared.customers.load(Ordering::Relaxed);
        let customer = if self.chance.random_ratio(1, 2) {
            self.own[self.chance.random_range(0..self.own.len())].0
        } else {
            self.chance.random_range(0..all.max(1))
        };
        let (which, client) = self.any_client();
        self.shared.read_customer(which, client, customer).await;
    }
}
