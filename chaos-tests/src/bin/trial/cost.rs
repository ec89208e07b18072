//! Measures how much linked identifiers and token authentication add to the CPU cost of a signal.
//!
//! Each configuration has its own node. The nodes take turns, and each ratio is the median over all
//! rounds, so a change in the machine's speed affects all configurations equally.

use crate::machine::{print_line, process_cpu_seconds, quartiles};
use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Signal;
use sojourn_client::wire::{self, signals_client::SignalsClient};
use std::path::PathBuf;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;

const CUSTOMERS: u64 = 2_000;
const MAX_IN_FLIGHT: usize = 64;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// Another build of `sojourn` to compare with
    #[arg(long, value_name = "FILE")]
    pub against: Option<PathBuf>,
    /// Signals per round
    #[arg(long, default_value_t = 10_000, value_name = "N")]
    pub signals: u64,
    /// Rounds per configuration
    #[arg(long, default_value_t = 15, value_name = "N")]
    pub rounds: usize,
    #[command(flatten)]
    pub cluster: crate::Cluster,
}

struct MeasuredServer {
    name: &'static str,
    server: Server,
    client: SignalsClient<Channel>,
    /// The identifier that the measured signals carry.
    identifier: &'static str,
    authorization: Option<AsciiMetadataValue>,
    /// Microseconds of CPU per signal, for each round.
    costs: Vec<f64>,
}

impl MeasuredServer {
    async fn start(name: &'static str, setup: Setup) -> Result<MeasuredServer> {
        let server = Server::start(setup).await?;
        server.client()?.publish(JOURNEY, "").await?;
        Ok(MeasuredServer {
            name,
            client: SignalsClient::connect(server.url()).await?,
            server,
            identifier: "crm_id",
            authorization: None,
            costs: Vec::new(),
        })
    }

    /// Gives every customer a second identifier, and sends the measured signals through
    /// `identifier`.
    async fn with_linking(mut self, identifier: &'static str) -> Result<MeasuredServer> {
        let settings = ["identity", "put", "crm_id", "visitor"];
        self.server.commands().expect_exit(0, &settings).await?;
        let client = self.server.client()?;
        let links = stream::iter(0..CUSTOMERS).map(|number| {
            let signal = Signal::new("l.tick").customer("crm_id", format!("c{number}"));
            client.send(signal.customer("visitor", format!("c{number}")))
        });
        let outcomes: Vec<_> = links.buffered(MAX_IN_FLIGHT).try_collect().await?;
        let done = |outcome| matches!(outcome, &sojourn_client::Outcome::Done(_));
        ensure!(outcomes.iter().all(done), "a link failed");
        self.identifier = identifier;
        Ok(self)
    }

    /// Turns on access control, and sends the measured signals with a token.
    async fn with_access_control(mut self) -> Result<MeasuredServer> {
        let token = crate::access::enable(&self.server, "sender").await?;
        self.authorization = Some(format!("Bearer {token}").parse()?);
        Ok(self)
    }

    /// Sends one round of unary calls, and returns the microseconds of CPU per signal.
    async fn round(&self, round: usize, signals: u64) -> Result<f64> {
        let before = process_cpu_seconds(self.server.process())?;
        let calls = stream::iter(0..signals)
            .map(|number| self.send(round, number))
            .buffer_unordered(MAX_IN_FLIGHT);
        calls.try_collect::<()>().await?;
        Ok((process_cpu_seconds(self.server.process())? - before) * 1e6 / signals as f64)
    }

    async fn send(&self, round: usize, number: u64) -> Result<()> {
        let signal = wire::Signal {
            id: format!("{round}-{number}"),
            source: "shop".into(),
            r#type: "l.tick".into(),
            identifiers: vec![wire::Identifier {
                name: self.identifier.into(),
                value: format!("c{}", number % CUSTOMERS),
            }],
            data: json!({ "text": "x".repeat(190) }).to_string().into(),
            ..Default::default()
        };
        let mut request = tonic::Request::new(wire::SendRequest {
            workspace: String::new(),
            signal: Some(signal),
        });
        if let Some(token) = self.authorization.clone() {
            request.metadata_mut().insert("authorization", token);
        }
        let response = self.client.clone().send(request).await?.into_inner();
        let receipt = response.receipt.context("no receipt")?;
        let moved = !receipt.duplicate && !receipt.no_match;
        let key = receipt.customer.map(|customer| customer.name);
        ensure!(moved && key.as_deref() == Some("crm_id"), "wrong receipt");
        Ok(())
    }
}

/// Returns each configuration's name and its CPU cost per signal in each round, in microseconds.
/// The `--against` build, if any, comes first.
pub async fn measure(args: &Args) -> Result<Vec<(&'static str, Vec<f64>)>> {
    ensure!(args.rounds > 0 && args.signals > 0, "nothing to measure");
    let start = |name| MeasuredServer::start(name, args.cluster.setup());
    let mut subjects = Vec::new();
    if args.against.is_some() {
        let setup = Setup { binary: args.against.clone(), ..args.cluster.setup() };
        subjects.push(MeasuredServer::start("The other build", setup).await?);
    }
    subjects.extend([
        start("One identifier").await?,
        start("Linking on, the key").await?.with_linking("crm_id").await?,
        start("Through a link").await?.with_linking("visitor").await?,
        start("With a token").await?.with_access_control().await?,
    ]);
    // Round 0 warms up the nodes.
    for round in 0..=args.rounds {
        for subject in &mut subjects {
            let cost = subject.round(round, args.signals).await?;
            subject.costs.extend((round > 0).then_some(cost));
        }
    }
    Ok(subjects.into_iter().map(|s| (s.name, s.costs)).collect())
}

pub async fn run(args: &Args) -> Result<bool> {
    let measured = measure(args).await?;
    print_line(format_args!(
        "| Configuration | CPU per signal | Ratio to the first row | Quartiles |\n| --- | --- | --- | --- |"
    ))?;
    for (name, costs) in &measured {
        let [_, cost, _] = quartiles(costs.iter().copied());
        let pairs = costs.iter().zip(&measured[0].1);
        let [low, ratio, high] = quartiles(pairs.map(|(cost, first)| cost / first));
        print_line(format_args!("| {name} | {cost:.0} µs | {ratio:.3} | {low:.3} to {high:.3} |"))?;
    }
    Ok(true)
}
