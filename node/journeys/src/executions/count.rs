//! Counts the executions that match a filter, optionally by stage. Counts are computed on demand.

use super::filter::{Filter, require_audiences, require_level};
use super::list::walk;
use super::{reading, unreadable};
use sojourn_engine::owner::Shard;
use sojourn_journey::execution::{Execution, Status as Stands};
use sojourn_journey::tally::{Distribution, Sketch};
use sojourn_journey::time::Time;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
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
    require_level(api, request.filter.as_ref())?;
    require_audiences(api, &request.workspace, request.filter.as_ref())?;
    let filter = Filter::of(&request.workspace, request.filter.clone()).await?;
    let filter = &Arc::new(filter.with_linked(api, call).await?);
    let by_stage = request.by_stage;
    let here = |shard: Arc<Shard>, until| {
        let filter = filter.clone();
        reading(move || of_shard(&shard, &filter, by_stage, until))
    };
    let (parts, missing_shards) =
        every_shard(api, call, request, here, rpc::executions::Count).await?;
    let mut all = v1::CountExecutionsResponse {
        missing_shards,
        ..Default::default()
    };
    let mut stages: BTreeMap<(String, String), v1::StageCount> = BTreeMap::new();
    for part in parts {
        all.count += part.count;
        all.at_least |= part.at_least;
        for stage in part.stages {
            let key = (stage.journey.clone(), stage.stage.clone());
            match stages.get_mut(&key) {
                Some(sum) => add(sum, &stage),
                None => drop(stages.insert(key, stage)),
            }
        }
    }
    all.stages = stages.into_values().collect();
    Ok(all)
}

fn add(sum: &mut v1::StageCount, part: &v1::StageCount) {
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

/// The middle one of the times that those inside have been there, in seconds.
pub(crate) fn median(stage: &v1::StageCount) -> f64 {
    let mut buckets = stage.times.clone();
    let zero = buckets.remove(&0).unwrap_or_default();
    Sketch { zero, buckets }.median()
}

fn of_shard(
    shard: &Arc<Shard>,
    filter: &Filter,
    by_stage: bool,
    until: Instant,
) -> Result<v1::CountExecutionsResponse, Status> {
    let mut count = 0;
    let mut journeys: BTreeMap<String, BTreeMap<String, (v1::StageCount, Sketch)>> =
        BTreeMap::new();
    let now = sojourn_engine::clock::wall();
    let stopped = walk(shard, filter, None, until, |_, e| {
        count += 1;
        if by_stage {
            let stages = journeys.entry(e.journey.clone()).or_default();
            let (stage, times) = stages.entry(e.visit.stage.clone()).or_default();
            add_one(stage, times, e, now);
        }
        true
    });
    let stopped = stopped.map_err(|e| unreadable(&e))?;
    let mut stages = Vec::new();
    for (journey, found) in journeys {
        for (stage, (counted, times)) in found {
            let mut buckets = times.buckets;
            if times.zero > 0 {
                // no length has this bucket
                buckets.insert(0, times.zero);
            }
            stages.push(v1::StageCount {
                journey: journey.clone(),
                stage,
                times: buckets,
                ..counted
            });
        }
    }
    Ok(v1::CountExecutionsResponse {
        count,
        at_least: stopped.is_some(),
        missing_shards: Vec::new(),
        stages,
    })
}

fn add_one(stage: &mut v1::StageCount, times: &mut Sketch, e: &Execution, now: Time) {
    stage.count += 1;
    stage.held += u64::from(e.status == Stands::Held);
    stage.overdue += u64::from(e.overdue);
    stage.stalled += u64::from(e.stalled);
    stage.incidents += u64::from(e.incident.is_some());
    if e.ended.is_none() {
        let here = now.since(e.visit.began.occurred).0.max(0);
        stage.longest = stage.longest.max(here);
        times.add(here);
    }
}
