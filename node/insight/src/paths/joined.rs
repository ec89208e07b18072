//! Joins the traces of merged customers. Each piece stays on the shard where it was written.

use sojourn_paths::{Step, decode_steps, encode_steps};
use sojourn_proto::v1;
use std::collections::{BTreeMap, HashMap};

/// A trace, and the index of the shard whose type numbers it uses.
type TraceFragment = (usize, v1::CustomerTrace);

/// The customer that a record belongs to.
#[derive(Clone)]
struct OwningCustomer {
    shard: usize,
    hash: u64,
    key: v1::Identifier,
}

/// Replaces the pieces of each customer's signals, or of each execution's stages, with one trace on
/// the customer's shard.
pub(super) fn join_trace_fragments(shards: &mut [v1::ShardTraces], with_start: bool) {
    let mut homes: HashMap<u64, OwningCustomer> = HashMap::new();
    for (shard, traces) in shards.iter_mut().enumerate() {
        for v1::LinkedRecords { key, hash, linked } in std::mem::take(&mut traces.linked) {
            let key = key.unwrap_or_default();
            let home = OwningCustomer { shard, hash, key };
            homes.entry(hash).or_insert_with(|| home.clone());
            homes.extend(linked.into_iter().map(|record| (record, home.clone())));
        }
    }
    for signals in shards.iter_mut().flat_map(|shard| &mut shard.signals) {
        signals.hash = homes.get(&signals.hash).map_or(signals.hash, |home| home.hash);
    }

    let mut groups: BTreeMap<(u64, String), Vec<TraceFragment>> = BTreeMap::new();
    let continued = continued_executions(shards);
    for (shard, traces) in shards.iter_mut().enumerate() {
        for trace in std::mem::take(&mut traces.customers) {
            // An execution belongs to the customer who has its last piece, even after an unlink.
            let record = continued.get(&trace.execution).map_or(trace.hash, |last| last.hash);
            let home = homes.get(&record);
            if home.is_none() && !continued.contains_key(&trace.execution) {
                traces.customers.push(trace);
                continue;
            }
            let group = (home.map_or(record, |h| h.hash), trace.execution.clone());
            groups.entry(group).or_default().push((shard, trace));
        }
    }

    let mut paths: BTreeMap<u64, Vec<(i64, TraceFragment)>> = BTreeMap::new();
    let mut names = TypeTranslator::default();
    for ((hash, execution), pieces) in groups {
        let home = homes.get(&hash).or_else(|| continued.get(&execution));
        let joined = home
            .and_then(|home| concatenate_fragments(shards, &mut names, home, pieces, with_start));
        paths.entry(hash).or_default().extend(joined);
    }

    let mut taken: HashMap<u64, u32> = HashMap::new();
    let unjoined = shards.iter().flat_map(|shard| &shard.customers);
    for trace in unjoined.filter(|trace| paths.contains_key(&trace.hash)) {
        let highest = taken.entry(trace.hash).or_default();
        *highest = trace.path.max(*highest);
    }
    for (hash, mut all) in paths {
        all.sort_by_key(|(started, _)| *started);
        let first = taken.get(&hash).map_or(1, |highest| highest + 1);
        for (path, (_, (shard, trace))) in (first..).zip(all) {
            shards[shard].customers.push(v1::CustomerTrace { path, ..trace });
        }
    }

    for trace in shards.iter_mut().flat_map(|shard| &mut shard.customers) {
        trace.execution = String::new();
    }
}

/// The executions that continued on another record than they started on, and the last such record
/// of each.
fn continued_executions(shards: &[v1::ShardTraces]) -> HashMap<String, OwningCustomer> {
    let mut pieces = Vec::new();
    for (shard, traces) in shards.iter().enumerate() {
        let later = traces.customers.iter().filter(|trace| is_continuation(trace));
        pieces.extend(later.map(|trace| {
            let time = decode_steps(&trace.trace, false).last().map(|step| step.time);
            let key =
                v1::Identifier { name: trace.identifier.clone(), value: trace.customer.clone() };
            let hash = trace.hash;
            (time, trace.execution.clone(), OwningCustomer { shard, hash, key })
        }));
    }
    pieces.sort_by_key(|(time, ..)| *time);
    pieces.into_iter().map(|(_, id, home)| (id, home)).collect()
}

fn is_continuation(trace: &v1::CustomerTrace) -> bool {
    !trace.execution.is_empty() && trace.version == 0
}

/// Translates type numbers from one shard to another.
#[derive(Default)]
struct TypeTranslator(HashMap<(usize, u32, usize), u32>);

impl TypeTranslator {
    fn translate(
        &mut self,
        shards: &mut [v1::ShardTraces],
        from: usize,
        number: u32,
        to: usize,
    ) -> u32 {
        if from == to || number == 0 {
            return number;
        }
        *self.0.entry((from, number, to)).or_insert_with(|| {
            let Some(name) = shards[from].types.get(number as usize - 1).cloned() else {
                return 0;
            };
            let types = &mut shards[to].types;
            let index = types.iter().position(|known| *known == name).unwrap_or_else(|| {
                types.push(name);
                types.len() - 1
            });
            u32::try_from(index + 1).unwrap_or(0)
        })
    }
}

/// Joins pieces, and returns the trace with the time of its first step. Returns `None` for an
/// execution whose start is missing, because it was in another version or has expired.
fn concatenate_fragments(
    shards: &mut [v1::ShardTraces],
    names: &mut TypeTranslator,
    home: &OwningCustomer,
    mut pieces: Vec<TraceFragment>,
    with_start: bool,
) -> Option<(i64, TraceFragment)> {
    let first_time =
        |trace: &v1::CustomerTrace| decode_steps(&trace.trace, with_start).next().map(|s| s.time);
    pieces.sort_by_key(|(_, trace)| {
        (is_continuation(trace), trace.hash == home.hash, first_time(trace))
    });
    let (_, first) = pieces.first().filter(|(_, trace)| !is_continuation(trace))?;
    let version = first.version;
    let is_execution = !first.execution.is_empty();

    let mut steps: Vec<Step> = Vec::new();
    let mut changes = Vec::new();
    let mut ended_at = None;
    for (shard, piece) in pieces {
        for mut step in decode_steps(&piece.trace, with_start) {
            step.activity = names.translate(shards, shard, step.activity, home.shard);
            if is_execution {
                // Stages keep the order in which they were entered, even if a late signal caused a
                // move.
                step.time = steps.last().map_or(step.time, |last| last.time.max(step.time));
            }
            steps.push(step);
        }
        changes.extend(piece.changes);
        ended_at = ended_at.max(piece.ended_at);
    }

    changes.sort_by_key(|change| change.time);
    steps.sort_by_key(|step| step.time);
    let started = steps.first().map_or(0, |step| step.time);
    let trace = v1::CustomerTrace {
        customer: home.key.value.clone(),
        identifier: home.key.name.clone(),
        hash: home.hash,
        version,
        trace: encode_steps(steps, with_start).into(),
        changes,
        ended_at,
        ..Default::default()
    };
    Some((started, (home.shard, trace)))
}
