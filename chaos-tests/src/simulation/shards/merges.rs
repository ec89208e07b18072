//! The merge workload: clients that link, merge and unlink customers in a separate workspace. They
//! use the engine's real router over a simulated network ([`exchange`]), and
//! [`crate::invariants::simulation::merges`] checks the result.
//!
//! Each request picks its identifiers from one small pool, called a *family*. That makes
//! concurrent, chained and opposite merges common. Some signals also carry a new identifier, which
//! the router reserves for their customer ([`claims`]).

pub mod claims;
pub mod exchange;

use super::journey::{SIGNAL_TYPES, SOURCE};
use crate::invariants::simulation::merges::{self as invariants, AcknowledgedSignal, History};
use crate::simulation::record::Record;
use crate::simulation::{STEP_MICROS, Simulation};
use claims::{CrashingExchange, Victim};
use exchange::Exchange;
use sojourn_cluster::GroupId;
use sojourn_cluster::sim::Dice;
use sojourn_engine::bugs::{self, Bug};
use sojourn_engine::linking::audit;
use sojourn_engine::linking::route::Router;
use sojourn_engine::owner::Shard;
use sojourn_engine::owner::merge_pause::{pause_merges, resume_merges};
use sojourn_engine::request::{CustomerInput, Reply};
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::Attribution;
use sojourn_journey::linking::Settings;
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The workspace that links identifiers.
pub const WORKSPACE: &str = "linked";
/// The names of the linked identifiers in order of priority, each with its number of values per
/// family (pool of identifiers).
pub const IDENTIFIER_NAMES: [(&str, u64); 3] = [("crm", 2), ("email", 2), ("visitor", 3)];
/// The timeout of a request.
const DEADLINE: Duration = Duration::from_secs(3);
/// How often the clients move on to a new pool of identifiers, in microseconds.
const NEW_FAMILY_INTERVAL_MICROS: u64 = 1_200_000;

fn settings() -> Settings {
    Settings {
        names: IDENTIFIER_NAMES.iter().map(|(name, _)| (*name).to_owned()).collect(),
        ..Settings::default()
    }
}

/// Whether identifiers in this pool may be unlinked. A signal that is resent after an unlink may be
/// processed twice, so two pools in three have no unlinks and can be checked for duplicates.
fn has_unlinks(family: u64) -> bool {
    family % 3 == 2
}

pub struct Clients {
    dice: Dice,
    /// Every signal so far, with the number of the pool that its identifiers came from.
    signals: Vec<(u64, v1::Signal)>,
    commands: u64,
}

impl Clients {
    /// Uses a separate random generator, so that this workload does not consume the rest of the
    /// simulation's random numbers.
    pub fn new(seed: u64) -> Clients {
        Clients {
            dice: Dice::new(seed ^ super::OPERATOR_SEED_SALT.rotate_left(29)),
            signals: Vec::new(),
            commands: 0,
        }
    }

    fn identifier(&mut self, family: u64, (name, values): (&str, u64)) -> Identifier {
        let domain = if name == "email" { "@example.org" } else { "" };
        Identifier {
            name: name.to_owned(),
            value: format!("f{family}-{}{domain}", self.dice.below(values)),
        }
    }

    fn any_identifier(&mut self, family: u64) -> Identifier {
        let name = IDENTIFIER_NAMES[self.dice.below(3) as usize];
        self.identifier(family, name)
    }

    /// Returns a recent signal to resend, or a new one with one to three identifiers.
    fn signal(&mut self, family: u64) -> (u64, v1::Signal) {
        let sent = self.signals.len() as u64;
        if sent > 0 && self.dice.once_in(3) {
            let back = self.dice.below(sent.min(40));
            return self.signals[(sent - 1 - back) as usize].clone();
        }

        let first = self.dice.below(3) as usize;
        let count = [1, 1, 1, 1, 2, 2, 3][self.dice.below(7) as usize];
        let identifiers = (first..first + count).map(|n| {
            let Identifier { name, value } = self.identifier(family, IDENTIFIER_NAMES[n % 3]);
            v1::Identifier { name, value }
        });
        let mut signal = v1::Signal {
            id: sent.to_string(),
            source: SOURCE.to_owned(),
            identifiers: identifiers.collect(),
            data: format!("{{\"n\": {}}}", sent % 11).into(),
            ..v1::Signal::default()
        };

        if self.dice.once_in(4) {
            // Add a new visitor ID. Up to four consecutive signals get the same one, so that two
            // customers may compete for it.
            let name = IDENTIFIER_NAMES[2].0.to_owned();
            let value = format!("f{family}-new-{}", sent / 4);
            signal.identifiers.retain(|other| other.name != name);
            signal.identifiers.push(v1::Identifier { name, value });
        }
        SIGNAL_TYPES[self.dice.below(SIGNAL_TYPES.len() as u64) as usize]
            .clone_into(&mut signal.r#type);
        if self.dice.once_in(10) {
            signal.attributes = r#"{"unsubscribed": true}"#.into();
        }

        self.signals.push((family, signal.clone()));
        (family, signal)
    }
}

impl Simulation {
    /// Delivers the requests that are due and, until the faults end, sometimes makes a new one.
    pub(in crate::simulation) fn merges_step(&mut self) {
        let Some(exchange) = self.common.as_ref().map(|common| common.exchange.clone()) else {
            return;
        };

        for (victim, kind) in exchange.take_crashes() {
            let id = match victim {
                Victim::Router(id) => Some(id),
                Victim::Owner(group) => self.owner(group),
            };
            if let Some(id) = id.filter(|_| self.now < self.plan.fault_phase * 1_000) {
                self.cut_power(id, kind);
            }
        }

        for request in exchange.take_due(self.now) {
            let stray = request.is_stray.then(|| 1 + self.linking.dice.below(self.plan.nodes));
            let node =
                stray.or_else(|| self.owner(request.group)).and_then(|id| self.nodes.get(&id));
            let replica = node.and_then(|node| node.replica(request.group));
            if let Some(node) = node
                && let Some(running) = replica.as_ref().and_then(|r| r.running_shard())
            {
                node.spawn((request.handle)(running.shard.clone()));
            }
        }

        let clients = &mut self.linking;
        let rate = self.plan.merges * 1_000;
        if rate == 0
            || self.now >= self.plan.fault_phase * 1_000
            || clients.dice.below(rate) >= STEP_MICROS
        {
            return;
        }
        let Some(node) = self.nodes.get(&(1 + clients.dice.below(self.plan.nodes))) else {
            return;
        };

        let family = (self.now / NEW_FAMILY_INTERVAL_MICROS).saturating_sub(clients.dice.below(2));
        clients.commands += 1;
        let id = clients.commands.to_string();
        let one = clients.any_identifier(family);
        let other = clients.any_identifier(family);
        let by = Attribution { actor: "operator".to_owned(), reason: "simulation".to_owned() };

        match clients.dice.below(30) {
            0 => node.spawn(back_up(exchange, self.plan.shards, self.record.clone())),
            1..=3 => node.spawn(async move {
                let mut router = Router::new(&*exchange, WORKSPACE, Instant::now() + DEADLINE);
                if router.merge(&settings(), (&one, &other), by, &id).await.is_ok() {
                    exchange.count("merged manually");
                }
            }),
            4..=7 if has_unlinks(family) => node.spawn(async move {
                let mut router = Router::new(&*exchange, WORKSPACE, Instant::now() + DEADLINE);
                if router.unlink(&one, &by, &id).await.is_ok() {
                    exchange.count("unlinked");
                }
            }),
            _ => {
                let records = CrashingExchange { exchange, node: node.id };
                node.spawn(send(records, clients.signal(family).1));
            }
        }
    }

    fn linked_history(&self) -> Result<History, String> {
        let mut history = History::default();
        for shard in self.groups.iter().filter_map(|group| self.owned_shard(*group)) {
            read_history(&shard, &mut history).map_err(|error| error.to_string())?;
        }
        Ok(history)
    }

    /// The merges and unlinks that have not finished.
    pub(super) fn unfinished_merges(&self) -> Vec<String> {
        self.groups
            .iter()
            .filter_map(|group| self.owned_shard(*group))
            .flat_map(|shard| audit::linked_records(&*shard).unwrap_or_default())
            .filter(|record| record.linking.has_unfinished_steps())
            .map(|record| format!("{} is still {:?}", record.customer.key, record.linking))
            .collect()
    }

    /// Returns the violations of the merge and batch invariants. Call this only after all merges
    /// and batches have finished.
    pub(in crate::simulation) fn merge_violations(&mut self) -> Vec<String> {
        let Some(common) = self.common.as_ref().filter(|_| self.plan.merges > 0) else {
            return Vec::new();
        };
        let history = match self.linked_history() {
            Ok(history) => history,
            Err(error) => return vec![format!("history can be read: {error}")],
        };
        let books = common.exchange.results();
        let repeatable = self
            .linking
            .signals
            .iter()
            .filter(|(family, _)| has_unlinks(*family))
            .map(|(_, signal)| signal.id.clone())
            .collect();
        self.faults.extend(books.counts);
        let pointers = history.records.iter().filter(|r| r.pointer().is_some());
        self.faults.insert("linked", pointers.count() as u64);
        let claims = history.decisions.iter().filter(|d| d.is_claim());
        self.faults.insert("claimed", claims.count() as u64);
        let mut broken = invariants::check(&history, &books.acknowledged, &repeatable);
        broken.extend(self.batch_violations(&history));
        broken
    }
}

async fn send(records: CrashingExchange, signal: v1::Signal) {
    let id = signal.id.clone();
    let opts_out = !signal.attributes.is_empty();
    let Ok((_, input)) = CustomerInput::signal(WORKSPACE, signal) else {
        return;
    };
    let route = match &input {
        CustomerInput::Signal { signal, .. } => settings().route(&signal.identifiers),
        _ => Ok(None),
    };
    let Ok(Some(route)) = route else { return };
    let mut router = Router::new(&records, WORKSPACE, Instant::now() + DEADLINE);
    if let Reply::Receipt(receipt) = router.send(&settings(), &route, Arc::new(input)).await
        // A signal that matches no customer is not stored, and its receipt has no decision.
        && !receipt.decision.is_empty()
    {
        records.exchange.acknowledge(AcknowledgedSignal {
            id,
            strongest: route.identifiers[0].clone(),
            opts_out,
        });
    }
}

/// Captures each shard's linked records in turn, as a backup does, and checks that they are
/// consistent about every merge.
async fn back_up(exchange: Arc<Exchange>, shards: u64, record: Arc<Record>) {
    let groups = (1..=shards).map(GroupId);
    let pauses = !bugs::has(Bug::BackupWithoutPause);
    let mut before = Vec::new();
    for group in groups.clone().filter(|_| pauses) {
        let pause = |shard: Arc<Shard>| async move { Some(pause_merges(&shard).await) };
        before.push(exchange.call_once(group, pause).await);
    }

    let mut after = Vec::new();
    let mut records = Vec::new();
    for group in groups {
        let mark = |shard: Arc<Shard>| async move {
            let confirmed = shard.group.read_index(Instant::now() + DEADLINE).await;
            let records = audit::linked_records(&*shard).ok();
            let steps = resume_merges(&shard);
            Some((steps, records.filter(|_| confirmed.is_ok())?))
        };
        let marked = exchange.call_once(group, mark).await;
        after.push(marked.as_ref().map(|(steps, _)| *steps));
        records.extend(marked.into_iter().flat_map(|(_, records)| records));
        tokio::time::sleep(Duration::from_millis(150)).await;
    }

    if after.contains(&None) || (pauses && before != after) {
        return;
    }
    exchange.count("backup of merges");
    for disagreement in audit::disagreements(&records) {
        record.fail(format!("the marks of a backup agree: {disagreement}"));
    }
}

fn read_history(shard: &Shard, history: &mut History) -> Result<(), ReadError> {
    let hashes: Vec<u64> = {
        let state = shard.context.state.lock();
        state.buckets.iter().map(|(hash, _)| *hash).collect()
    };
    for hash in hashes {
        let (bucket, _) = read::bucket(shard, hash)?;
        for record in bucket.iter().filter(|record| record.workspace == WORKSPACE) {
            history.records.push(record.clone());
            for stored in read::records(shard, hash, 0)? {
                history.decisions.push(Decision::decode(&stored.bytes)?);
            }
        }
    }
    let counters = shard.context.state.lock().counters.for_journey(WORKSPACE, "");
    history.counters.merge(&counters);
    Ok(())
}
