//! The load generator, shared by the server and echo runs. In a closed loop, each virtual client
//! sends its next signal when the previous one is answered. In an open loop, signals start on
//! schedule regardless of responses.

mod stream;

use super::measure::RunStats;
use crate::exit::{CliError, Exit};
use bytes::Bytes;
use sojourn_proto::v1::{self, echo_client::EchoClient, signals_client::SignalsClient};
use sojourn_sdk::internal::{Address, Channel, place};
use sojourn_sdk::{Client, Error};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use stream::StreamDriver;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tonic::Status;

/// The maximum number of signals in flight in an open loop. Beyond it, the sender slows down.
/// Latencies still show the delay, because they are measured from the scheduled start.
const MAX_OPEN_LOOP_IN_FLIGHT: usize = 20_000;
/// How long to wait for outstanding responses at the end of a run.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LoadTarget {
    Server,
    Echo,
}

#[derive(Clone, Debug)]
pub(super) struct LoadSettings {
    pub workspace: String,
    pub run: String,
    pub customers: usize,
    pub data: Bytes,
    pub stream: bool,
    pub in_flight: usize,
    pub warm_up: Duration,
    pub measured: Duration,
    /// Signals per second of an open loop.
    pub open_loop_rate: Option<u64>,
}

pub(super) fn customer_id(run: &str, number: usize) -> String {
    format!("{run}-{number}")
}

pub(super) fn build_signal(
    load: &LoadSettings,
    customer_number: usize,
    kind: &str,
    id: String,
) -> v1::Signal {
    v1::Signal {
        id,
        source: "bench".to_owned(),
        r#type: kind.to_owned(),
        identifiers: vec![v1::Identifier {
            name: "bench_id".to_owned(),
            value: customer_id(&load.run, customer_number),
        }],
        data: load.data.clone(),
        ..Default::default()
    }
}

/// The connections to the server or the echo server. For a cluster, each node that owns a shard has
/// its own set.
pub(super) struct Connections {
    target: LoadTarget,
    nodes: Vec<(Address, Vec<Channel>)>,
    /// The client whose topology maps customers to nodes.
    cluster: Option<Client>,
    next_id: Arc<AtomicU64>,
}

/// The assignment of customers to nodes, fixed for one run.
struct CustomerAssignment {
    /// The index of each customer's node.
    node: Vec<usize>,
    /// Each node's customers.
    customers: Vec<Vec<usize>>,
}

impl Connections {
    /// Connects to a single server.
    pub async fn open(
        target: LoadTarget,
        url: &str,
        count: usize,
    ) -> Result<Connections, CliError> {
        Connections::connect_all(target, vec![url.into()], count, None).await
    }

    /// Connects to the client's cluster, so that each signal goes straight to its customer's owner.
    /// Falls back to the client's server if that reports no topology.
    pub async fn connect_to_cluster(
        client: &Client,
        count: usize,
    ) -> Result<Connections, CliError> {
        let view = client.nodes().view();
        let mut addresses: Vec<Address> = view.owning().into_iter().cloned().collect();
        if addresses.is_empty() {
            addresses.push(client.nodes().pick(None, &[]));
        }
        Connections::connect_all(LoadTarget::Server, addresses, count, Some(client.clone())).await
    }

    async fn connect_all(
        target: LoadTarget,
        addresses: Vec<Address>,
        count: usize,
        cluster: Option<Client>,
    ) -> Result<Connections, CliError> {
        let each = count.div_ceil(addresses.len());
        let transport =
            cluster.as_ref().map(|client| client.nodes().transport()).cloned().unwrap_or_default();
        let mut nodes = Vec::new();
        for address in addresses {
            let mut channels = Vec::new();
            for _ in 0..each {
                let connected = transport.connect(&address, Duration::from_secs(5)).await;
                channels.push(connected.map_err(|e| {
                    let text = format!("no server answers at {address}: {e}");
                    CliError::new(Exit::Unreachable, text)
                })?);
            }
            nodes.push((address, channels));
        }
        Ok(Connections { target, nodes, cluster, next_id: Arc::new(AtomicU64::new(0)) })
    }

    /// Assigns customers to their current owners. If the owner is unknown, any node will forward
    /// the signal.
    fn assign_customers(&self, load: &LoadSettings) -> CustomerAssignment {
        let view = self.cluster.as_ref().map(|c| c.nodes().view());
        let count = self.nodes.len();
        let node: Vec<usize> = (0..load.customers)
            .map(|number| {
                let name = customer_id(&load.run, number);
                let place = place(&load.workspace, "bench_id", &name);
                view.as_ref()
                    .zip(place)
                    .and_then(|(v, p)| v.owner(p))
                    .and_then(|o| self.nodes.iter().position(|(a, _)| a == o))
                    .unwrap_or(number % count)
            })
            .collect();
        let mut customers = vec![Vec::new(); count];
        for (number, node) in node.iter().enumerate() {
            customers[*node].push(number);
        }
        CustomerAssignment { node, customers }
    }

    /// One run: warms up, then measures.
    pub async fn run(&self, load: &LoadSettings) -> RunStats {
        match (load.stream, load.open_loop_rate) {
            (false, None) => self.run_closed_loop_calls(load).await,
            (false, Some(rate)) => self.run_open_loop_calls(load, rate).await,
            (true, _) => self.run_streams(load).await,
        }
    }

    fn next_signal(&self, load: &LoadSettings, customer: usize) -> v1::Signal {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        build_signal(load, customer, "bench.tick", format!("{}-{id}", load.run))
    }

    /// Runs a closed loop with one unary call per signal.
    async fn run_closed_loop_calls(&self, load: &LoadSettings) -> RunStats {
        let begin = Instant::now() + load.warm_up;
        let end = begin + load.measured;

        let mut clients = JoinSet::new();
        let shares = Arc::new(self.assign_customers(load));
        for slot in 0..load.in_flight {
            let channels: Vec<Channel> = self
                .nodes
                .iter()
                .map(|(_, channels)| channels[slot % channels.len()].clone())
                .collect();
            let shares = shares.clone();
            let load = load.clone();
            let target = self.target;
            let ids = self.next_id.clone();

            clients.spawn(async move {
                let mut run = RunStats::new();
                let mut turn = CustomerCycle::new(slot, load.in_flight, load.customers);
                loop {
                    let started = Instant::now();
                    if started >= end {
                        return run;
                    }
                    let id = format!("{}-{}", load.run, ids.fetch_add(1, Ordering::Relaxed));
                    let customer = turn.next();
                    let channel = channels[shares.node[customer]].clone();
                    let signal = build_signal(&load, customer, "bench.tick", id);
                    let answer = send_unary(target, channel, &load.workspace, signal).await;
                    if started >= begin {
                        match answer {
                            Ok(()) => run.record_response(started.elapsed()),
                            Err(status) => {
                                run.record_failure(Error::of_status(&status).to_string())
                            }
                        }
                    }
                }
            });
        }

        merge_runs(clients, load.measured).await
    }

    /// Runs an open loop with one unary call per signal.
    async fn run_open_loop_calls(&self, load: &LoadSettings, rate: u64) -> RunStats {
        let room = Arc::new(Semaphore::new(MAX_OPEN_LOOP_IN_FLIGHT));
        let shares = self.assign_customers(load);
        let first = Instant::now();
        let begin = first + load.warm_up;
        let end = begin + load.measured;

        // Calls return only their latency, because creating and merging a `RunStats`'s histogram
        // costs more than the call.
        let mut calls: JoinSet<Option<Result<Duration, String>>> = JoinSet::new();
        let mut all = RunStats::new();
        let count = |all: &mut RunStats, done| match done {
            Ok(Some(Ok(latency))) => all.record_response(latency),
            Ok(Some(Err(error))) => all.record_failure(error),
            // The call started during the warm-up.
            Ok(None) => {}
            Err(e) => all.record_failure(format!("a call failed: {e}")),
        };

        let mut sent = 0_u64;
        loop {
            let intended = first + Duration::from_secs_f64(sent as f64 / rate as f64);
            if intended >= end {
                break;
            }
            if intended > Instant::now() {
                tokio::time::sleep_until(intended.into()).await;
            }
            let Ok(permit) = room.clone().acquire_owned().await else {
                break;
            };

            let number = usize::try_from(sent).unwrap_or(usize::MAX);
            let customer = number % load.customers;
            let (_, channels) = &self.nodes[shares.node[customer]];
            let channel = channels[number % channels.len()].clone();
            let signal = self.next_signal(load, customer);
            let target = self.target;
            let workspace = load.workspace.clone();
            calls.spawn(async move {
                let answer = send_unary(target, channel, &workspace, signal).await;
                drop(permit);
                (intended >= begin).then(|| match answer {
                    Ok(()) => Ok(intended.elapsed()),
                    Err(status) => Err(Error::of_status(&status).to_string()),
                })
            });
            sent += 1;

            while let Some(done) = calls.try_join_next() {
                count(&mut all, done);
            }
        }

        while let Some(done) = calls.join_next().await {
            count(&mut all, done);
        }
        all.elapsed = load.measured;
        all
    }

    /// Runs a closed or open loop, dividing the signals among one stream per connection.
    async fn run_streams(&self, load: &LoadSettings) -> RunStats {
        let shares = self.assign_customers(load);
        let customers: Vec<Arc<Vec<usize>>> = shares.customers.into_iter().map(Arc::new).collect();

        // Interleave the nodes' connections, so that even a low concurrency reaches every node.
        let mut places: Vec<(usize, Channel)> = Vec::new();
        for round in 0.. {
            let before = places.len();
            for (node, (_, channels)) in self.nodes.iter().enumerate() {
                if !customers[node].is_empty()
                    && let Some(channel) = channels.get(round)
                {
                    places.push((node, channel.clone()));
                }
            }
            if places.len() == before || places.len() >= load.in_flight {
                break;
            }
        }
        places.truncate(load.in_flight);
        let count = places.len();

        // Returns the indexes of the streams and virtual clients that share a node's customers.
        let of_node = |node: usize| {
            let streams: Vec<usize> = places
                .iter()
                .enumerate()
                .filter(|(_, (n, _))| *n == node)
                .map(|(place, _)| place)
                .collect();
            let slots: Vec<usize> =
                (0..load.in_flight).filter(|slot| streams.contains(&(slot % count))).collect();
            (streams, slots)
        };

        let mut running = JoinSet::new();
        for (place, (node, channel)) in places.iter().enumerate() {
            let (of_streams, of_slots) = of_node(*node);
            let mine = of_slots.iter().enumerate().filter(|(_, slot)| *slot % count == place);
            let rate = load.open_loop_rate.map(|rate| rate as f64 / count as f64);
            let number = of_streams.iter().position(|p| *p == place).unwrap_or(0);
            let streams = of_streams.len();
            let stream = StreamDriver {
                target: self.target,
                channel: channel.clone(),
                ids: self.next_id.clone(),
                load: load.clone(),
                slots: mine.map(|(number, _)| number).collect(),
                step: of_slots.len(),
                customers: customers[*node].clone(),
            };

            running.spawn(async move {
                let done = match rate {
                    None => stream.run_closed_loop().await,
                    Some(rate) => stream.run_open_loop(rate, number, streams).await,
                };
                done.unwrap_or_else(|status| {
                    let mut run = RunStats::new();
                    run.record_failure(Error::of_status(&status).to_string());
                    run
                })
            });
        }
        merge_runs(running, load.measured).await
    }
}

async fn merge_runs(mut runs: JoinSet<RunStats>, measured: Duration) -> RunStats {
    let mut all = RunStats::new();
    while let Some(done) = runs.join_next().await {
        merge_task_result(&mut all, done);
    }
    all.elapsed = measured;
    all
}

fn merge_task_result(all: &mut RunStats, done: Result<RunStats, tokio::task::JoinError>) {
    match done {
        Ok(run) => all.merge(run),
        Err(e) => all.record_failure(format!("a virtual client failed: {e}")),
    }
}

/// Cycles through a virtual client's customers. Clients share no customers unless they outnumber
/// them.
struct CustomerCycle {
    slot: usize,
    at: usize,
    step: usize,
    customers: usize,
}

impl CustomerCycle {
    /// Creates the cycle for virtual client `slot` out of `step` clients. There must be at least
    /// one customer.
    fn new(slot: usize, step: usize, customers: usize) -> CustomerCycle {
        CustomerCycle { slot: slot % customers, at: slot % customers, step, customers }
    }

    fn next(&mut self) -> usize {
        let customer = self.at;
        self.at += self.step;
        if self.at >= self.customers {
            self.at = self.slot;
        }
        customer
    }
}

async fn send_unary(
    target: LoadTarget,
    channel: Channel,
    workspace: &str,
    signal: v1::Signal,
) -> Result<(), Status> {
    let request = v1::SendRequest { workspace: workspace.to_owned(), signal: Some(signal) };
    match target {
        LoadTarget::Server => SignalsClient::new(channel).send(request).await.map(drop),
        LoadTarget::Echo => EchoClient::new(channel).send(request).await.map(drop),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{echo, padded_payload};
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_echo_server_responds_to_calls_and_streams_in_closed_and_open_loops() {
        let (address, server) = echo::bind_echo_server().await.expect("a port is free");
        let server = tokio::spawn(server);
        let connections = Connections::open(LoadTarget::Echo, &format!("http://{address}"), 2)
            .await
            .expect("the echo is there");

        for (stream, open) in [(false, None), (true, None), (false, Some(400)), (true, Some(400))] {
            let load = LoadSettings {
                workspace: "default".to_owned(),
                run: "r".to_owned(),
                customers: 10,
                data: padded_payload(200),
                stream,
                in_flight: 4,
                warm_up: Duration::from_millis(50),
                measured: Duration::from_millis(500),
                open_loop_rate: open,
            };
            let run = connections.run(&load).await;
            let answers = run.latencies.len();
            assert_eq!(run.errors, 0, "{stream} {open:?}: {:?}", run.error);
            match open {
                Some(_) => assert!((190..=210).contains(&answers), "{stream}: {answers}"),
                None => assert!(answers > 100, "{stream}: {answers}"),
            }
        }
        server.abort();

        let load = LoadSettings {
            workspace: "default".to_owned(),
            run: "r".to_owned(),
            customers: 1,
            data: padded_payload(0),
            stream: false,
            in_flight: 1,
            warm_up: Duration::ZERO,
            measured: Duration::from_millis(50),
            open_loop_rate: None,
        };
        // The echo server lacks the real service, so every call must count as an error.
        let (address, server) = echo::bind_echo_server().await.expect("a port is free");
        let server = tokio::spawn(server);
        let wrong = Connections::open(LoadTarget::Server, &format!("http://{address}"), 1)
            .await
            .expect("the echo is there");
        let run = wrong.run(&load).await;
        assert_eq!(run.latencies.len(), 0);
        assert!(run.errors > 0 && run.error.is_some());
        server.abort();
    }

    #[test]
    fn virtual_clients_share_no_customers_unless_they_outnumber_them() {
        let load = |customers, in_flight| LoadSettings {
            workspace: String::new(),
            run: String::new(),
            customers,
            data: Bytes::new(),
            stream: false,
            in_flight,
            warm_up: Duration::ZERO,
            measured: Duration::ZERO,
            open_loop_rate: None,
        };
        let of = |slot, load: &LoadSettings| -> std::collections::BTreeSet<usize> {
            let mut turn = CustomerCycle::new(slot, load.in_flight, load.customers);
            (0..50).map(|_| turn.next()).collect()
        };
        let enough = load(10, 4);
        let all: Vec<_> = (0..4).map(|slot| of(slot, &enough)).collect();
        assert_eq!(all.iter().map(std::collections::BTreeSet::len).sum::<usize>(), 10);
        let few = load(2, 4);
        assert_eq!(of(3, &few), [1].into());
    }
}
