//! Benchmarks log writes, proposals, entry encoding and shard lookup.
//!
//! The log is in the temporary directory and is really synced, so fsync dominates the first two.
//! The network, journey logic and real state machines are not measured.

#[path = "../tests/common/mod.rs"]
mod common;

use bytes::Bytes;
use common::{config, default_deadline, open_owned_group, open_owned_shard};
use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use futures::future::join_all;
use prost::Message;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::ring::{Ring, RingNode, VIRTUAL_NODES, shard_of};
use sojourn_cluster::sim::Dice;
use sojourn_cluster::{
    EntryKind, Group, GroupId, HostConfig, Op, ShardId, format, log_env, open_log,
};
use sojourn_proto::cluster::LogEntry;
use std::hint::black_box;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The typical size of a decision.
const BODY_BYTES: usize = 256;
const SHARDS: u16 = 32;

/// A configuration that never triggers a checkpoint.
fn config_without_checkpoints(dir: &Path) -> HostConfig {
    HostConfig {
        checkpoint_log_bytes: u64::MAX,
        checkpoint_waiting_bytes: u64::MAX,
        checkpoint_every: Duration::from_secs(86_400),
        replay_bytes: u64::MAX,
        ..config(dir)
    }
}

fn entry(index: u64) -> Bytes {
    let record = LogEntry {
        index,
        term: 1,
        node: 1,
        kind: EntryKind::Decisions as i32,
        body: body(),
        ..LogEntry::default()
    };
    let mut bytes = vec![format::FORMAT];
    record.encode(&mut bytes).expect("a vector grows");
    bytes.into()
}

fn body() -> Bytes {
    Bytes::from(vec![b'x'; BODY_BYTES])
}

/// Writes the appends of several groups as one record with one fsync, as the log writer does.
fn bench_log_writes(c: &mut Criterion) {
    let mut benches = c.benchmark_group("log/write");
    for gathered in [1, 8, 64_u64] {
        let dir = tempfile::tempdir().expect("a folder");
        let system = Arc::new(log_env::DefaultFileSystem);
        let (log, _) = open_log(&config(dir.path()), system).expect("a log");
        let mut index = 0;
        benches.throughput(Throughput::Elements(gathered));
        benches.bench_function(BenchmarkId::from_parameter(gathered), |b| {
            b.iter_batched(
                || {
                    index += 1;
                    let append = |group| Op::Append {
                        group: GroupId(group),
                        first: index,
                        entries: vec![entry(index)],
                    };
                    (0..gathered).map(append).collect::<Vec<_>>()
                },
                |ops| log.write(&ops).expect("written"),
                BatchSize::SmallInput,
            );
        });
    }
    benches.finish();
}

/// Times concurrent proposals until they are applied, and prints how many shared an fsync. openraft
/// syncs a group's entries one at a time, so only entries of different groups are batched.
fn bench_proposals(c: &mut Criterion) {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let mut benches = c.benchmark_group("group/propose");
    let mut run = |name: &str, groups: u64, at_once: usize| {
        let dir = tempfile::tempdir().expect("a folder");
        let (host, groups) = runtime.block_on(async {
            let (host, first, _) = open_owned_shard(config_without_checkpoints(dir.path())).await;
            let mut all = vec![first];
            for id in 2..=groups {
                all.push(open_owned_group(&host, GroupId(id)).await);
            }
            (host, all)
        });

        let asked: Vec<&Group> = groups.iter().cycle().take(at_once).collect();
        let before = host.stats().log;
        benches.throughput(Throughput::Elements(at_once as u64));
        benches.bench_function(BenchmarkId::new(name, at_once), |b| {
            b.iter(|| {
                let all = asked
                    .iter()
                    .map(|group| group.propose(EntryKind::Decisions, body(), default_deadline()));
                for done in runtime.block_on(join_all(all)) {
                    done.expect("applied");
                }
            });
        });

        let log = host.stats().log;
        let entries = (log.entries - before.entries) as f64;
        let syncs = (log.syncs - before.syncs).max(1) as f64;
        eprintln!("group/propose/{name}/{at_once}: {:.1} entries an fsync", entries / syncs);
        runtime.block_on(host.close());
    };

    run("one group", 1, 1);
    run("one group", 1, 8);
    run("a group each", 8, 8);
    run("a group each", 64, 64);
    benches.finish();
}

fn bench_stored_format(c: &mut Criterion) {
    let bytes = entry(1 << 20);
    let decoded = format::decode_entry(&bytes).expect("an entry");
    c.bench_function("entry/encode", |b| {
        b.iter(|| format::encode_entry(black_box(&decoded)));
    });
    c.bench_function("entry/decode", |b| {
        b.iter(|| format::decode_entry(black_box(&bytes)).expect("an entry"));
    });
}

/// Looks up a key's shard, owner and voters, and computes a whole cluster's placement.
fn bench_placement(c: &mut Criterion) {
    let nodes: Vec<RingNode> =
        (1..=5).map(|id| RingNode { id, zone: format!("z{}", id % 3) }).collect();
    let ring = Ring::new(&nodes, VIRTUAL_NODES);
    let layout = Layout::new(1, ring.propose(SHARDS, 3)).expect("a layout");
    let mut dice = Dice::new(1);
    c.bench_function("place/shard", |b| {
        b.iter(|| shard_of(black_box(dice.roll()), SHARDS));
    });
    c.bench_function("place/voters", |b| {
        b.iter(|| {
            let shard: ShardId = shard_of(black_box(dice.roll()), layout.shards());
            layout.voters(shard).len()
        });
    });
    c.bench_function("place/propose 5 nodes", |b| {
        b.iter(|| black_box(&ring).propose(SHARDS, 3));
    });
}

criterion_group!(benches, bench_log_writes, bench_proposals, bench_stored_format, bench_placement);
criterion_main!(benches);
