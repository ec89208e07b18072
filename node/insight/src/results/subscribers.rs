//! Adds up every shard's subscribers, and those who were gained and lost.

use super::ResultsService;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::subscribers::{Counting, count_subscribers};
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::Feature;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::{Code, Status};

/// The maximum number of periods in a request. The subscribers are scanned once for each.
const MAX_PERIODS: usize = 12;
/// How long a request reads customers before it reports its progress instead.
const MAX_READING_TIME: Duration = Duration::from_secs(2);

impl ResultsService {
    pub(super) async fn get_subscribers(
        &self,
        call: CallContext,
        request: v1::GetSubscribersRequest,
    ) -> Result<v1::GetSubscribersResponse, Status> {
        let api = &self.api;
        validate_workspace(&request.workspace)?;
        if request.periods.len() > MAX_PERIODS {
            return Err(invalid_field("periods", format!("expected at most {MAX_PERIODS}")));
        }
        // The nodes of the previous release cannot answer.
        if api.require_feature(Feature::PurchaseLedger).is_err() {
            return Ok(in_progress(v1::ResultsProgress { share: 0.0, awaits_upgrade: true }));
        }

        let give_up_at = Instant::now() + MAX_READING_TIME;
        let here = |shard: Arc<Shard>, until: Instant| {
            let api = api.clone();
            let request = request.clone();
            run_blocking_read(move || count_in_shard(&api, &shard, &request, until.min(give_up_at)))
        };
        let (parts, missing_shards) =
            every_shard(api, &call, &request, here, rpc::results::GetSubscribers).await?;

        if parts.iter().any(|part| part.progress.is_some()) {
            let shares = parts.iter().map(|part| part.progress.map_or(1.0, |one| one.share));
            let share = shares.sum::<f64>() / parts.len() as f64;
            return Ok(in_progress(v1::ResultsProgress { share, awaits_upgrade: false }));
        }

        let periods = vec![v1::SubscriberChange::default(); request.periods.len()];
        let mut all = v1::GetSubscribersResponse { periods, missing_shards, ..Default::default() };
        for part in parts {
            all.subscribers += part.subscribers;
            for (sum, period) in all.periods.iter_mut().zip(part.periods) {
                sum.gained += period.gained;
                sum.lost += period.lost;
            }
        }
        Ok(all)
    }
}

fn in_progress(progress: v1::ResultsProgress) -> v1::GetSubscribersResponse {
    v1::GetSubscribersResponse { progress: Some(progress), ..Default::default() }
}

fn count_in_shard(
    api: &ApiContext,
    shard: &Shard,
    request: &v1::GetSubscribersRequest,
    until: Instant,
) -> Result<v1::GetSubscribersResponse, Status> {
    if !api.catalog.group().is_current() {
        let text = "a node's suppression list may be out of date; try again";
        return Err(with_reason(Code::Unavailable, "lagging", text));
    }

    let periods = Vec::from_iter(request.periods.iter().map(|span| Time(span.from)..Time(span.to)));
    let counting = count_subscribers(shard, &api.catalog, &request.workspace, &periods, until)
        .map_err(|error| read_error_status(&error))?;
    Ok(match counting {
        Counting::Unfinished(share) => {
            in_progress(v1::ResultsProgress { share, awaits_upgrade: false })
        }
        Counting::Complete(counts) => v1::GetSubscribersResponse {
            subscribers: counts.subscribers,
            periods: (counts.periods.iter())
                .map(|period| v1::SubscriberChange { gained: period.gained, lost: period.lost })
                .collect(),
            ..Default::default()
        },
    })
}
