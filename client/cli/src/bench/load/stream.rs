//! Generates closed-loop or open-loop load on one stream.

use super::{
    CustomerCycle, DRAIN_TIMEOUT, LoadSettings, LoadTarget, MAX_OPEN_LOOP_IN_FLIGHT, build_signal,
};
use crate::bench::measure::RunStats;
use prost::Message as _;
use sojourn_proto::v1::{self, echo_client::EchoClient, signals_client::SignalsClient};
use sojourn_sdk::Error;
use sojourn_sdk::internal::Channel;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Status;

pub(super) struct StreamDriver {
    pub target: LoadTarget,
    pub channel: Channel,
    pub ids: Arc<AtomicU64>,
    pub load: LoadSettings,
    /// This stream's virtual clients, numbered among its node's `step` clients.
    pub slots: Vec<usize>,
    pub step: usize,
    /// The customers that its node owns.
    pub customers: Arc<Vec<usize>>,
}

type RequestSender = mpsc::UnboundedSender<v1::StreamRequest>;

impl StreamDriver {
    async fn open_stream(
        &self,
    ) -> Result<(RequestSender, tonic::Streaming<v1::StreamResponse>), Status> {
        let (requests, receiver) = mpsc::unbounded_channel();
        let outgoing = UnboundedReceiverStream::new(receiver);
        let answers = match self.target {
            LoadTarget::Server => SignalsClient::new(self.channel.clone()).stream(outgoing).await?,
            LoadTarget::Echo => EchoClient::new(self.channel.clone()).stream(outgoing).await?,
        };
        Ok((requests, answers.into_inner()))
    }

    fn request(&self, number: u64, customer: usize) -> v1::StreamRequest {
        let id = format!("{}-{}", self.load.run, self.ids.fetch_add(1, Ordering::Relaxed));
        v1::StreamRequest {
            number,
            workspace: self.load.workspace.clone(),
            signal: build_signal(&self.load, customer, "bench.tick", id).encode_to_vec().into(),
        }
    }

    /// Runs a closed loop. A signal's number identifies the virtual client that sent it.
    pub async fn run_closed_loop(self) -> Result<RunStats, Status> {
        let (requests, mut answers) = self.open_stream().await?;
        let begin = Instant::now() + self.load.warm_up;
        let end = begin + self.load.measured;
        let mut run = RunStats::new();

        let mut turns: Vec<CustomerCycle> = self
            .slots
            .iter()
            .map(|s| CustomerCycle::new(*s, self.step, self.customers.len()))
            .collect();
        let mut started = vec![Instant::now(); turns.len()];
        let send = |number: usize, turn: &mut CustomerCycle| {
            // A failed send can be ignored, because the response stream reports the failure.
            let customer = self.customers[turn.next()];
            let _ = requests.send(self.request(number as u64, customer));
        };
        for (number, turn) in turns.iter_mut().enumerate() {
            send(number, turn);
        }

        let mut under_way = turns.len();
        while under_way > 0 {
            let waiting =
                tokio::time::timeout_at((end + DRAIN_TIMEOUT).into(), answers.message()).await;
            let Ok(message) = waiting else {
                run.record_failure(format!(
                    "{under_way} signals got no response within {} s",
                    DRAIN_TIMEOUT.as_secs()
                ));
                break;
            };
            let Some(message) = message? else {
                run.record_failure("the server closed the stream");
                break;
            };

            let now = Instant::now();
            for ack in message.acks {
                let number = usize::try_from(ack.number).unwrap_or(usize::MAX);
                let Some(turn) = turns.get_mut(number) else {
                    run.record_failure(format!(
                        "received a response to signal {number}, which was not sent"
                    ));
                    continue;
                };
                if started[number] >= begin && started[number] < end {
                    record_ack(&mut run, ack.result, now - started[number]);
                }
                if now < end {
                    started[number] = now;
                    send(number, turn);
                } else {
                    under_way -= 1;
                }
            }
        }
        Ok(run)
    }

    /// Runs an open loop: sends signals on schedule, and reads the responses concurrently.
    pub async fn run_open_loop(
        self,
        rate: f64,
        place: usize,
        count_of_streams: usize,
    ) -> Result<RunStats, Status> {
        let (requests, mut answers) = self.open_stream().await?;
        let first = Instant::now();
        let begin = first + self.load.warm_up;
        let end = begin + self.load.measured;
        let mut run = RunStats::new();
        let mut under_way: HashMap<u64, Instant> = HashMap::new();
        let mut sent = 0_u64;

        loop {
            let intended = first + Duration::from_secs_f64(sent as f64 / rate);
            let sending = intended < end;
            if !sending && under_way.is_empty() {
                return Ok(run);
            }
            let room = under_way.len() < MAX_OPEN_LOOP_IN_FLIGHT;
            tokio::select! {
                biased;
                () = tokio::time::sleep_until(intended.into()), if sending && room => {
                    let number = usize::try_from(sent).unwrap_or(usize::MAX);
                    let turn = (number * count_of_streams + place) % self.customers.len();
                    let customer = self.customers[turn];
                    under_way.insert(sent, intended);
                    // A failed send can be ignored, because the response stream reports the
                    // failure.
                    let _ = requests.send(self.request(sent, customer));
                    sent += 1;
                    if !sent.is_multiple_of(64) {
                        continue;
                    }
                    // A sender that is behind schedule never sleeps, so yield to let the connection
                    // make progress.
                    tokio::task::yield_now().await;
                }
                message = answers.message() => {
                    let Some(message) = message? else {
                        run.record_failure("the server closed the stream");
                        return Ok(run);
                    };
                    for ack in message.acks {
                        let Some(intended) = under_way.remove(&ack.number) else { continue };
                        if intended >= begin {
                            record_ack(&mut run, ack.result, intended.elapsed());
                        }
                    }
                }
                () = tokio::time::sleep_until((end + DRAIN_TIMEOUT).into()) => {
                    run.record_failure(format!("{} signals got no response within {} s", under_way.len(), DRAIN_TIMEOUT.as_secs()));
                    return Ok(run);
                }
            }
        }
    }
}

fn record_ack(run: &mut RunStats, result: Option<v1::ItemResult>, latency: Duration) {
    match result.and_then(|r| r.result) {
        Some(v1::item_result::Result::Receipt(_)) => run.record_response(latency),
        Some(v1::item_result::Result::Error(e)) => {
            run.record_failure(Error::of_item(&e).to_string())
        }
        None => run.record_failure("received a response without a result"),
    }
}
