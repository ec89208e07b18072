//! Counts the executions that match a filter, optionally by stage.

use super::filter::{Filter, require_audiences};
use super::rows::{Selection, select};
use super::run_blocking_read;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::filter::FilterableState;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Status as Stands;
use sojourn_journey::reports::tally::Sketch;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

/// Counts in every shard.
///
/// # Errors
/// A field is wrong; a shard cannot be read.
pub(crate) async fn count(
    api: &ApiContext,
    request: &v1::CountExecutionsRequest,
    call: &CallContext,
) -> Result<v1::CountExecutionsResponse, Status> {
    require_audiences(api, &request.workspace, request.filter.as_ref())?;
    let filter = Filter::from_proto(&request.workspace, request.filter.clone()).await?;
    let filter = &Arc::new(filter.with_linked_identifiers(api, call).await?);
    let by_stage = request.by_stage;
    let here = |shard: Arc<Shard>, until| {
        let filter = filter.clone();
        run_blocking_read(move || {
            select(&shard, &filter, until, |found| count_selection(found, by_stage))
        })
    };
    let (parts, missing_shards) =
        every_shard(api, call, request, here, rpc::executions::Count).await?;
    let mut all = v1::CountExecutionsResponse { missing_shards, ..Default::default() };
    for part in &parts {
        all.count += part.count;
        all.at_least |= part.at_least;
    }
    all.stages = sum_by_stage(parts.into_iter().flat_map(|part| part.stages));
    Ok(all)
}

/// Adds up the counts of each stage.
fn sum_by_stage(parts: impl Iterator<Item = v1::StageCount>) -> Vec<v1::StageCount> {
    let mut stages: BTreeMap<(String, String), v1::StageCount> = BTreeMap::new();
    for part in parts {
        let key = (part.journey.clone(), part.stage.clone());
        match stages.get_mut(&key) {
            Some(sum) => add_stage_count(sum, &part),
            None => drop(stages.insert(key, part)),
        }
    }
    stages.into_values().collect()
}

fn add_stage_count(sum: &mut v1::StageCount, part: &v1::StageCount) {
    sum.count += part.count;
    sum.held += part.held;
    sum.overdue += part.overdue;
    sum.stalled += part.stalled;
    sum.incidents += part.incidents;
    sum.longest = sum.longest.max(part.longest);
    for (bucket, n) in &part.times {
        *sum.times.entry(*bucket).or_default() += n;
    }
}

/// The median time that the running executions have spent in a stage, in seconds.
pub(crate) fn median_seconds(stage: &v1::StageCount) -> f64 {
    let mut buckets = stage.times.clone();
    let zero = buckets.remove(&0).unwrap_or_default();
    Sketch { zero, buckets }.median()
}

fn count_selection(
    found: &Selection<'_>,
    by_stage: bool,
) -> Result<v1::CountExecutionsResponse, ReadError> {
    let mut response = v1::CountExecutionsResponse::default();
    if !by_stage {
        let is_complete = found.count(&[], |_, _, count| response.count += count)?;
        response.at_least = !is_complete;
        return Ok(response);
    }
    let now = sojourn_engine::clock::wall();
    let mut groups = vec![StateGroup::default(); found.distinct_states().len()];
    let is_complete = found.count(&[], |state, times, count| {
        let group = &mut groups[state];
        group.count += count;
        if times.recorded_end_time().is_none() {
            let here = now.since(Time(times.entered)).0.max(0);
            group.longest = group.longest.max(here);
            group.times.add(here);
        }
    })?;

    response.at_least = !is_complete;
    response.count = groups.iter().map(|group| group.count).sum();
    let used = groups.into_iter().zip(found.distinct_states()).filter(|(group, _)| group.count > 0);
    response.stages = sum_by_stage(used.map(|(group, standing)| group.into_proto(standing)));
    Ok(response)
}

/// The executions that have one standing.
#[derive(Clone, Default)]
struct StateGroup {
    count: u64,
    longest: i64,
    times: Histogram,
}

/// Counts durations in the buckets of a [`Sketch`], without searching its map for each one.
#[derive(Clone, Default)]
struct Histogram {
    /// Consecutive runs of buckets. A run is allocated when it is first used.
    runs: Vec<Option<Box<[u32; BUCKETS_PER_DOUBLING]>>>,
}

/// The buckets that cover a doubling of the duration.
const BUCKETS_PER_DOUBLING: usize = 256;

impl Histogram {
    fn add(&mut self, micros: i64) {
        let bucket = Sketch::bucket(micros) as usize;
        if self.runs.len() <= bucket / BUCKETS_PER_DOUBLING {
            self.runs.resize(bucket / BUCKETS_PER_DOUBLING + 1, None);
        }
        let run = self.runs[bucket / BUCKETS_PER_DOUBLING]
            .get_or_insert_with(|| Box::new([0; BUCKETS_PER_DOUBLING]));
        run[bucket % BUCKETS_PER_DOUBLING] += 1;
    }

    fn buckets(&self) -> BTreeMap<i32, u64> {
        self.runs
            .iter()
            .enumerate()
            .filter_map(|(number, run)| Some((number * BUCKETS_PER_DOUBLING, run.as_deref()?)))
            .flat_map(|(first, run)| (first as i32..).zip(run))
            .filter(|(_, count)| **count > 0)
            .map(|(bucket, n)| (bucket, u64::from(*n)))
            .collect()
    }
}

impl StateGroup {
    fn into_proto(self, standing: &FilterableState<String>) -> v1::StageCount {
        let all_if = |is: bool| if is { self.count } else { 0 };
        v1::StageCount {
            journey: standing.journey.clone(),
            stage: standing.stage.clone(),
            count: self.count,
            held: all_if(standing.status == Stands::Held),
            overdue: all_if(standing.overdue),
            stalled: all_if(standing.stalled),
            incidents: all_if(standing.incident),
            longest: self.longest,
            times: self.times.buckets(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::reports::tally::Distribution;

    #[test]
    fn the_histogram_puts_durations_in_the_same_buckets_as_the_quantile_sketch() {
        let mut histogram = Histogram::default();
        let mut sketch = Sketch::default();
        let doublings = (0..63).flat_map(|bits| [(1 << bits) - 1, 1 << bits]);
        for micros in doublings.chain([i64::MAX, 0, 86_400_000_000, 86_400_000_001]) {
            histogram.add(micros);
            sketch.add(micros);
        }
        sketch.buckets.insert(0, sketch.zero);
        assert_eq!(histogram.buckets(), sketch.buckets);
    }
}
