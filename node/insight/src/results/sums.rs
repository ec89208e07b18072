//! Adds up the sums of all shards.

use super::revenue::{add_revenue, sort_revenue};
use super::scope::Scope;
use super::{counts_purchases, shard};
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_journey::feature::Feature;
use sojourn_node_journeys::meanings;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// How long a request waits for results that are being counted. A small workspace takes less, so
/// its pages never show the progress.
const MAX_COUNTING_WAIT: Duration = Duration::from_secs(1);
const COUNTING_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long after an upgrade the job that saves a workspace's first purchase rules is waited for.
const FIRST_RULES_WAIT_MICROS: i64 = 60_000_000;

/// Returns the figures of all time as `current`, and those of the request's `periods`. It ignores
/// `days`. Every journey whose live goal is a signal is listed, and lacks `goal` only while that
/// is being counted.
pub(crate) async fn read_sums(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::GetResultsRequest,
) -> Result<v1::GetResultsResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let scope = Scope::new(api, space, &request.journey, &request.broadcast, request.version)?;
    // The nodes of the previous release have no sums to ask for.
    if api.require_feature(Feature::PurchaseLedger).is_err() {
        let progress = v1::ResultsProgress { share: 0.0, awaits_upgrade: true };
        return Ok(v1::GetResultsResponse { progress: Some(progress), ..Default::default() });
    }

    let patience = MAX_COUNTING_WAIT.min(call.time_left() / 4);
    let give_up_at = Instant::now() + patience;
    let here = |shard: Arc<Shard>, _| {
        std::future::ready(Ok(shard::read(api, &shard, space, &scope, &request.periods)))
    };
    let (parts, missing_shards) = loop {
        let (parts, missing) = if are_definitions_pending(api, space) {
            let progress = Some(v1::ResultsProgress { share: 0.0, awaits_upgrade: false });
            (vec![v1::GetResultsResponse { progress, ..Default::default() }], Vec::new())
        } else {
            every_shard(api, call, request, here, rpc::results::Get).await?
        };
        let is_counted = parts.iter().all(|part| part.progress.is_none());
        if is_counted || call.shard.is_some() || Instant::now() >= give_up_at {
            break (parts, missing);
        }
        tokio::time::sleep(COUNTING_POLL_INTERVAL).await;
    };

    let view = api.catalog.newest_view();
    let workspace = view.workspace_or_empty(space);
    let main_currency = workspace.purchase_rules.main_currency().unwrap_or_default();
    let mut all = add_parts(parts);
    for period in all.current.iter_mut().chain(&mut all.periods) {
        finish_period(period, main_currency);
    }
    Ok(v1::GetResultsResponse {
        counts_purchases: counts_purchases(workspace),
        main_currency: main_currency.to_owned(),
        missing_shards,
        ..all
    })
}

/// Whether this node's view has yet to get the workspace's goals or purchase rules. Every record
/// follows empty definitions, so their sums would look complete.
fn are_definitions_pending(api: &ApiContext, space: &str) -> bool {
    let view = api.catalog.newest_view();
    let state = api.catalog.state();
    let saved_at = state.purchase_rules.in_workspace(space).next().map(|rules| rules.revision);

    let lacks_upgrade = view.upgraded_at != state.upgraded_at;
    let lacks_rules = saved_at.is_some_and(|revision| revision > view.position);
    if view.position < state.position && (lacks_upgrade || lacks_rules) {
        return true;
    }

    let now = clock::wall().0;
    let has_just_upgraded =
        state.upgraded_at.is_some_and(|at| now.saturating_sub(at) < FIRST_RULES_WAIT_MICROS);
    saved_at.is_none() && has_just_upgraded && meanings::list(api, space).purchase.is_some()
}

fn add_parts(parts: Vec<v1::GetResultsResponse>) -> v1::GetResultsResponse {
    if parts.iter().any(|part| part.progress.is_some()) {
        let shares = parts.iter().map(|part| part.progress.map_or(1.0, |one| one.share));
        let share = shares.sum::<f64>() / parts.len() as f64;
        let progress = v1::ResultsProgress { share, awaits_upgrade: false };
        return v1::GetResultsResponse { progress: Some(progress), ..Default::default() };
    }

    let mut parts = parts.into_iter();
    let mut all = parts.next().unwrap_or_default();
    for part in parts {
        let sums = all.current.iter_mut().chain(&mut all.periods);
        for (sum, period) in sums.zip(part.current.into_iter().chain(part.periods)) {
            add_period(sum, period);
        }
        all.links = all.links.zip(part.links).map(|(sum, links)| add_links(sum, links));
    }
    if let Some(counted) = &mut all.links {
        counted.links.sort_by_key(|link| Reverse(link.clicks));
    }
    all
}

fn add_period(sum: &mut v1::ResultsPeriod, added: v1::ResultsPeriod) {
    for revenue in &added.revenue {
        add_revenue(&mut sum.revenue, revenue);
    }
    add_goals(&mut sum.journeys, &added.journeys);

    let lists = [(&mut sum.journeys, added.journeys), (&mut sum.broadcasts, added.broadcasts)];
    for (sums, added) in lists {
        for (name, results) in added {
            let sum = sums.entry(name).or_default();
            for revenue in &results.revenue {
                add_revenue(&mut sum.revenue, revenue);
            }
            for one in results.emails {
                let sum = shard::email_revenue(sum, one.email.unwrap_or_default());
                one.revenue.iter().for_each(|revenue| add_revenue(sum, revenue));
            }
        }
    }
}

/// A goal is counted only once every shard has counted it.
fn add_goals(
    sums: &mut BTreeMap<String, v1::JourneyResults>,
    added: &BTreeMap<String, v1::JourneyResults>,
) {
    for (name, results) in sums {
        let theirs = added.get(name).and_then(|results| results.goal);
        results.goal = results.goal.zip(theirs).map(|(ours, theirs)| v1::GoalCounts {
            executions: ours.executions + theirs.executions,
            reached: ours.reached + theirs.reached,
            reached_before_message: ours.reached_before_message + theirs.reached_before_message,
            pending: ours.pending + theirs.pending,
            reached_in_period: ours.reached_in_period + theirs.reached_in_period,
            rate: None,
        });
    }
}

fn add_links(sum: v1::LinkResults, added: v1::LinkResults) -> v1::LinkResults {
    let mut by_url: BTreeMap<String, u64> = BTreeMap::new();
    for link in sum.links.into_iter().chain(added.links) {
        *by_url.entry(link.url).or_default() += link.clicks;
    }
    v1::LinkResults {
        links: by_url.into_iter().map(|(url, clicks)| v1::LinkClicks { url, clicks }).collect(),
        other_clicks: sum.other_clicks + added.other_clicks,
    }
}

/// Sorts the lists, and computes the rates.
fn finish_period(period: &mut v1::ResultsPeriod, main_currency: &str) {
    sort_revenue(&mut period.revenue, main_currency);
    for results in period.journeys.values_mut().chain(period.broadcasts.values_mut()) {
        sort_revenue(&mut results.revenue, main_currency);
        for one in &mut results.emails {
            sort_revenue(&mut one.revenue, main_currency);
        }
        results.emails.sort_by_cached_key(|one| {
            one.email.clone().map(|email| (email.place, email.stage, email.label))
        });
        if let Some(goal) = results.goal.as_mut().filter(|goal| goal.executions > 0) {
            goal.rate = Some(goal.reached as f64 / goal.executions as f64);
        }
    }
}
