//! Test replicas with their own history on disk, and a shop that generates their decisions.

use bytes::Bytes;
use prost::Message;
use sojourn_cluster::format::encode_cover;
use sojourn_cluster::{EntryKind, GroupId, Machine, Position, ShardId};
use sojourn_engine::decision_id::DecisionId;
use sojourn_engine::history::{RetentionLimits, Store};
use sojourn_engine::shard::decision::{Decision, DecisionPart, id_hash_of};
use sojourn_engine::shard::env::ShardEnv;
use sojourn_engine::shard::queries::read::{self, Replica};
use sojourn_engine::shard::replica::customer::customer_of;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_engine::shard::replica::state::SharedState;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::{cluster, stored, v1};
use std::sync::Arc;
use tempfile::TempDir;

pub const SHARD: u16 = 3;

const JOURNEY: &str = "journey: visits
entry:
  - on: shop.opened
stages:
  - stage: inside
    transitions:
      - { to: gone, on: shop.closed }
  - { stage: gone, end: done }
";

pub fn group() -> GroupId {
    GroupId::of_shard(ShardId(SHARD))
}

pub fn retention_limits() -> RetentionLimits {
    RetentionLimits { ended: None, window: Span::from_seconds(7 * 86_400), bytes: 8 << 30 }
}

/// A replica and its disk.
pub struct TestReplica {
    pub dir: TempDir,
    pub machine: Arc<ShardMachine>,
}

impl Replica for TestReplica {
    fn shard(&self) -> u16 {
        self.machine.shard
    }
    fn state(&self) -> &SharedState {
        &self.machine.state
    }
    fn history(&self) -> &Arc<Store> {
        &self.machine.history
    }
}

/// A checkpoint's position and chunks.
pub type Snapshot = (Position, Vec<Vec<u8>>);

impl TestReplica {
    /// A replica on an empty disk, which replays from the first entry.
    pub fn new() -> TestReplica {
        let place = TestReplica::blank();
        place.machine.restore_begin();
        place.machine.restore_end(None).expect("nothing to restore");
        place
    }

    /// A replica on an empty disk that has not been opened yet.
    pub fn blank() -> TestReplica {
        let dir = tempfile::tempdir().expect("a folder");
        let machine = open(&dir);
        TestReplica { dir, machine }
    }

    /// Simulates a restart, without restoring the state yet.
    pub fn reopen(self) -> TestReplica {
        let TestReplica { dir, machine } = self;
        drop(machine);
        let machine = open(&dir);
        TestReplica { dir, machine }
    }

    pub fn store(&self) -> &Arc<Store> {
        &self.machine.history
    }

    pub fn applied(&self) -> u64 {
        self.machine.state.lock().applied
    }

    /// Writes and returns a full checkpoint.
    pub fn checkpoint(&self) -> Snapshot {
        let at = position(self.applied());
        let mut cut = self.machine.cut(at, true);
        cut.before(&encode_cover(&snapshot_cover(at))).expect("it is written");
        let mut chunks = Vec::new();
        while let Some(chunk) = cut.next_chunk() {
            chunks.push(chunk);
        }
        cut.done(true);
        (at, chunks)
    }

    /// The pieces of history after a position.
    pub fn pieces(&self, after: Option<Position>, upto: Position) -> Vec<Vec<u8>> {
        let mut given =
            self.machine.history_after(after, upto).expect("it has it").expect("it keeps history");
        let mut pieces = Vec::new();
        while let Some(piece) = given.next_piece().expect("it can be read") {
            pieces.push(piece);
        }
        pieces
    }

    /// Receives another replica's history up to a position, and returns its size in bytes.
    pub fn receive_history(&self, from: &TestReplica, upto: Position) -> usize {
        let pieces = from.pieces(self.machine.history_upto(), upto);
        for piece in &pieces {
            self.machine.take_history(piece).expect("it is taken");
        }
        self.machine.history_taken(upto).expect("it is complete");
        pieces.iter().map(Vec::len).sum()
    }

    pub fn install(&self, snapshot: &Snapshot) -> Result<(), String> {
        let (at, chunks) = snapshot;
        self.machine.restore_begin();
        for chunk in chunks {
            self.machine.restore_chunk(chunk)?;
        }
        self.machine.restore_end(Some(*at))
    }

    pub fn key(n: usize) -> Identifier {
        Identifier::new("id", &format!("customer {n}")).expect("an identifier")
    }

    pub fn hash_of(n: usize) -> u64 {
        customer_hash("default", &TestReplica::key(n))
    }

    /// All readable data of the first `n` customers, and of the shard as a whole.
    pub fn contents(&self, n: usize) -> ReplicaContents {
        let applied = self.applied();
        let mut timelines = Vec::new();
        let mut receipts = Vec::new();
        let mut customers = Vec::new();

        for n in 0..n {
            let hash = TestReplica::hash_of(n);
            let records = read::records(self, hash, 0).expect("they can be read");
            for record in &records {
                let decision = Decision::decode(&record.bytes).expect("a decision");
                if let Some(id) = decision.id_hash {
                    let found = read::original_decision(self, hash, id)
                        .expect("it can be read")
                        .map(|f| (f.index, f.decision.encode()));
                    assert_eq!(found, Some((record.index, record.bytes.clone())));
                    receipts.push(record.index);
                }
            }
            timelines.push(records.into_iter().map(|r| (r.index, r.sub, r.bytes)).collect());
            customers.push(read::bucket(self, hash).expect("it can be read").0);
        }

        let all = (u64::MAX, u64::MAX, u32::MAX);
        let ended = read::ended_executions(self, (0, 0, 0), all, usize::MAX)
            .expect("they can be read")
            .into_iter()
            .map(|e| (e.key, (*e.execution).clone()));

        let mut unmatched: Vec<stored::UnmatchedSignal> = Vec::new();
        let waiting =
            self.machine.state.lock().history_buffer.unmatched_before((u64::MAX, 0), usize::MAX);
        for note in &waiting {
            unmatched.push(stored::UnmatchedSignal::decode(&note.bytes[..]).expect("a signal"));
        }
        let before = waiting.last().map_or((applied + 1, 0), |n| (n.index, n.sub));
        let read = self.store().visit_unmatched(SHARD, before, |signal| {
            unmatched.push(signal);
            true
        });
        read.expect("they can be read");

        ReplicaContents {
            hash: self.machine.hash(),
            timelines,
            receipts,
            customers,
            ended: ended.collect(),
            unmatched,
        }
    }

    /// Asserts that two replicas return the same data.
    #[track_caller]
    pub fn assert_same_data(&self, other: &TestReplica, n: usize) {
        let mine = self.contents(n);
        let theirs = other.contents(n);
        assert_eq!(mine.receipts, theirs.receipts);
        assert_eq!(mine.unmatched, theirs.unmatched);
        assert!(mine == theirs, "they differ");
        let mine = self.machine.state.lock();
        let theirs = other.machine.state.lock();
        assert_eq!(mine.counters, theirs.counters);
        assert_eq!(
            (mine.customers, mine.evicted, mine.ignored, mine.catalog),
            (theirs.customers, theirs.evicted, theirs.ignored, theirs.catalog)
        );
    }
}

type Timeline = Vec<(u64, u32, Bytes)>;

/// All of a replica's readable data.
#[derive(Debug, PartialEq)]
pub struct ReplicaContents {
    pub hash: u128,
    pub timelines: Vec<Timeline>,
    pub receipts: Vec<u64>,
    pub customers: Vec<Arc<sojourn_engine::shard::replica::customer::Bucket>>,
    pub ended: Vec<((u64, u64, u32), sojourn_journey::executions::execution::Execution)>,
    pub unmatched: Vec<stored::UnmatchedSignal>,
}

fn open(dir: &TempDir) -> Arc<ShardMachine> {
    let store = Store::open(&dir.path().join("history")).expect("it opens");
    Arc::new(ShardMachine::new(SHARD, Arc::new(store), retention_limits(), ShardEnv::real()))
}

/// The position of an entry. The leader changes every hundred entries.
pub fn position(index: u64) -> Position {
    Position { term: 1 + index / 100, node: 1 + index / 100 % 3, index }
}

pub fn snapshot_cover(at: Position) -> cluster::Cover {
    cluster::Cover {
        group: group().0,
        at: Some(cluster::LogPosition { term: at.term, node: at.node, index: at.index }),
        ..cluster::Cover::default()
    }
}

/// Generates decisions for a shop journey from a replica's state, as an owner would.
pub struct DecisionGenerator {
    journey: CompiledJourney,
    counter: u64,
    began: Time,
    noise: u64,
    /// The size of each signal's data, in bytes.
    pub padding: usize,
}

impl DecisionGenerator {
    pub fn new() -> DecisionGenerator {
        let checked = Journey::compile(JOURNEY, &CompileContext::default()).expect("it compiles");
        DecisionGenerator {
            journey: checked.compiled,
            counter: 0,
            began: sojourn_engine::clock::wall(),
            noise: 7,
            padding: 0,
        }
    }

    fn data(&mut self) -> Bytes {
        let mut data = Vec::with_capacity(self.padding + 8);
        while data.len() < self.padding {
            self.noise = self.noise.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
            data.extend_from_slice(&self.noise.to_be_bytes());
        }
        data.into()
    }

    /// Decides a signal or an eviction.
    pub fn decide(&mut self, on: &impl Replica, n: usize, kind: &str) -> Decision {
        let key = TestReplica::key(n);
        let hash = customer_hash("default", &key);
        let (bucket, returned) = read::bucket(on, hash).expect("it can be read");
        let known = customer_of(&bucket, "default", &key);

        self.counter += 1;
        let at = self.began.plus(Span(i64::try_from(self.counter).expect("few")));
        let sent = v1::Signal {
            id: format!("signal {}", self.counter),
            source: "shop".to_owned(),
            r#type: kind.to_owned(),
            data: self.data(),
            ..v1::Signal::default()
        };
        let signal = Signal {
            time: Some(at),
            identifiers: vec![key.clone()],
            ..Signal::new(sent.source.clone(), sent.id.clone(), kind)
        };
        let cause = match kind {
            "leaves" => stored::cause::Cause::Leave(stored::LeaveCause::default()),
            _ => stored::cause::Cause::Signal(sent),
        };

        let moment = Moment::for_signal(&signal, at);
        let active = known.and_then(|k| k.executions.first());
        let runs = known.map_or(0, |k| k.customer.runs.iter().map(|r| r.run).max().unwrap_or(0));
        let customer = known.map_or_else(|| Customer::new(key.clone()), |k| (*k.customer).clone());
        let (run, events) = match (kind, active) {
            ("shop.opened", None) => {
                let run = runs + 1;
                (run, enter(&self.journey, 1, &customer, &signal, None, run, moment))
            }
            ("leaves", _) | (_, None) => (runs, Vec::new()),
            (_, Some(e)) => {
                let input = ExecutionInput::Signal(&signal);
                let events = decide_events(&self.journey, e, &customer, input, moment);
                (e.run, events.expect("it is decided"))
            }
        };

        let part = DecisionPart {
            origin: None,
            journey: "visits".to_owned(),
            instance: None,
            run,
            events,
            fate: None,
        };
        Decision {
            id: DecisionId { term: 1, node: 1, epoch: 1, counter: self.counter },
            previous: known.and_then(|k| k.last),
            workspace: "default".to_owned(),
            customer: key,
            hash,
            at,
            occurred: at,
            id_hash: id_hash_of(hash, &cause),
            cause,
            change: Default::default(),
            replaced: Default::default(),
            parts: if part.events.is_empty() { Vec::new() } else { vec![part] },
            catalog: 1,
            content: self.counter,
            time_ahead: false,
            notes: Vec::new(),
            returned,
            traced: true,
            counted: None,
            outcome: None,
        }
    }
}

/// The log of the shard, and the replica that is up to date.
pub struct TestShard {
    pub shop: DecisionGenerator,
    pub first: TestReplica,
    pub log: Vec<(u64, Bytes)>,
    next: u64,
}

/// Encodes an entry whose decisions were made by this term's leader.
pub fn body_of(mut decisions: Vec<Decision>, (term, node): (u64, u64)) -> Bytes {
    for decision in &mut decisions {
        decision.id.term = term;
        decision.id.node = node;
    }
    let entry = stored::Decisions {
        decisions: decisions.iter().map(Decision::encode).collect(),
        node,
        epoch: 1,
        entry: 0,
        audit: Vec::new(),
    };
    entry.encode_to_vec().into()
}

impl TestShard {
    pub fn new() -> TestShard {
        TestShard {
            shop: DecisionGenerator::new(),
            first: TestReplica::new(),
            log: Vec::new(),
            next: 3,
        }
    }

    /// Sends one signal to each customer, all in one entry.
    pub fn send(&mut self, customers: impl IntoIterator<Item = usize>, kind: &str) {
        let decisions: Vec<Decision> =
            customers.into_iter().map(|n| self.shop.decide(&self.first, n, kind)).collect();
        let at = position(self.next);
        let body = body_of(decisions, (at.term, at.node));
        self.log.push((self.next, body.clone()));
        self.first.machine.apply(at, EntryKind::Decisions, &body);
        // Leave a gap for other kinds of entry.
        self.next += 3;
    }

    /// Applies the log to a replica, up to the index `to`.
    pub fn apply_log_up_to(&self, replica: &TestReplica, to: u64) {
        TestShard::replay(&self.log, replica, to);
    }

    /// Applies the log to a replica, up to the index `to`.
    pub fn replay(log: &[(u64, Bytes)], replica: &TestReplica, to: u64) {
        let applied = replica.applied();
        for (index, body) in log {
            if *index > applied && *index <= to {
                let at = position(*index);
                replica.machine.apply(at, EntryKind::Decisions, body);
            }
        }
    }

    pub fn apply_whole_log(&self, replica: &TestReplica) {
        self.apply_log_up_to(replica, u64::MAX);
    }

    /// Creates thirty customers, each with an unmatched signal. Of every ten, three are active,
    /// three have ended and four are evicted.
    pub fn populate(&mut self) {
        self.send(0..30, "shop.opened");
        self.send(0..30, "shop.sang");
        self.send((0..30).filter(|n| n % 10 > 2), "shop.closed");
        self.send((0..30).filter(|n| n % 10 > 5), "leaves");
    }
}

impl TestReplica {
    /// The log index and ID hash of every signal in history.
    pub fn ids(&self) -> Vec<(u64, u128)> {
        let mut ids = Vec::new();
        let read = self.store().for_each_record(SHARD, |_, record| {
            let decision = Decision::decode(&record.bytes).expect("a decision");
            ids.extend(decision.id_hash.map(|id| (record.index, id)));
            Ok(())
        });
        read.expect("they can be read");
        assert!(!ids.is_empty());
        ids
    }
}
