//! Adds up the shards' hourly counts by calendar day. It reads no customers.

use super::JourneysService;
use crate::limits;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_journey::reports::tally::hourly::{HOUR, JourneyHourlyCounts, KEPT_HOURS};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::{errors, workspaces};
use sojourn_proto::rpc;
use sojourn_proto::v1::{
    DailyCounts, DailyPeriod, GetDailyCountsRequest, GetDailyCountsResponse, GoalSpan,
};
use std::sync::Arc;
use tonic::Status;

const DEFAULT_DAYS: u32 = 30;

impl JourneysService {
    pub(crate) async fn daily_counts(
        &self,
        call: CallContext,
        mut request: GetDailyCountsRequest,
    ) -> Result<GetDailyCountsResponse, Status> {
        let api = &*self.api;
        let space = validate_workspace(&request.workspace)?.to_owned();
        // Every shard must use the same days.
        request.at.get_or_insert(clock::wall().0);
        if request.time_zone.is_empty() {
            request.time_zone = workspaces::find(api, &api.catalog.state(), &space)?.time_zone;
        }
        let mut all = empty_response(&request)?;
        let here = |shard: Arc<Shard>, _| {
            std::future::ready(Ok(count_in_shard(&shard, &space, &request.journey, all.clone())))
        };
        let method = rpc::journeys::GetDailyCounts;
        let (parts, missing_shards) = every_shard(api, &call, &request, here, method).await?;
        all.missing_shards = missing_shards;
        for part in parts {
            merge_response(&mut all, part);
        }
        if call.shard.is_none() {
            finish_response(&mut all);
        }
        Ok(all)
    }
}

/// The last `days` days of a workspace and the period before them, as in its daily counts.
/// `time_zone` may be empty for the workspace's.
///
/// # Errors
/// There are too many days, or the time zone is unknown.
pub fn current_and_previous_period(
    api: &ApiContext,
    workspace: &str,
    days: u32,
    time_zone: &str,
) -> Result<[GoalSpan; 2], Status> {
    let time_zone = match time_zone {
        "" => workspaces::find(api, &api.catalog.state(), workspace)?.time_zone,
        name => name.to_owned(),
    };
    let at = Some(clock::wall().0);
    let all = empty_response(&GetDailyCountsRequest { time_zone, days, at, ..Default::default() })?;
    let periods = [all.current, all.previous].map(Option::unwrap_or_default);
    Ok(periods.map(|period| GoalSpan { from: period.from, to: period.to }))
}

/// Fills in one shard's counts.
fn count_in_shard(
    shard: &Shard,
    workspace: &str,
    journey: &str,
    mut all: GetDailyCountsResponse,
) -> GetDailyCountsResponse {
    let state = shard.context.state.lock();
    all.complete_since = state.hourly_counts_start().0;
    let first = (workspace.to_owned(), String::new());
    let journeys = state.hourly.journeys.range(first..);
    for ((_, name), counts) in journeys.take_while(|(key, _)| key.0 == workspace) {
        if !journey.is_empty() && name != journey {
            continue;
        }
        for period in all.days.iter_mut().chain(&mut all.previous) {
            let sum = sum_hourly_counts(counts, period);
            add_counts(period, name, &sum);
        }
        let imported = all.imported.entry(name.clone()).or_default();
        imported.skipped = counts.imported;
        imported.sent_since = counts.first_message_at.map(|at| at.0);
    }
    all
}

fn sum_hourly_counts(counts: &JourneyHourlyCounts, period: &DailyPeriod) -> DailyCounts {
    let mut sum = DailyCounts::default();
    let hours = period.from.div_euclid(HOUR)..period.to.div_euclid(HOUR);
    for (_, hour) in counts.hours.range(hours) {
        sum.entered += u64::from(hour.entered);
        sum.exited += u64::from(hour.exited);
        sum.converted += u64::from(hour.converted);
        sum.sent += u64::from(hour.sent);
        sum.sent_untracked += u64::from(hour.sent_untracked);
        sum.opened += u64::from(hour.opened);
        sum.clicked += u64::from(hour.clicked);
    }
    sum
}

fn add_counts(period: &mut DailyPeriod, journey: &str, counts: &DailyCounts) {
    if *counts == DailyCounts::default() {
        return;
    }
    let own = period.journeys.entry(journey.to_owned()).or_default();
    for sum in [own, period.total.get_or_insert_default()] {
        sum.entered += counts.entered;
        sum.exited += counts.exited;
        sum.converted += counts.converted;
        sum.sent += counts.sent;
        sum.sent_untracked += counts.sent_untracked;
        sum.opened += counts.opened;
        sum.clicked += counts.clicked;
    }
}

fn merge_response(all: &mut GetDailyCountsResponse, part: GetDailyCountsResponse) {
    all.complete_since = all.complete_since.max(part.complete_since);
    let sums = all.days.iter_mut().chain(&mut all.previous);
    for (sum, period) in sums.zip(part.days.iter().chain(&part.previous)) {
        for (journey, counts) in &period.journeys {
            add_counts(sum, journey, counts);
        }
    }
    for (journey, theirs) in part.imported {
        let ours = all.imported.entry(journey).or_default();
        ours.skipped += theirs.skipped;
        ours.sent_since = ours.sent_since.into_iter().chain(theirs.sent_since).min();
    }
}

/// Completes the response once every shard has been added.
fn finish_response(all: &mut GetDailyCountsResponse) {
    if let Some(current) = &mut all.current {
        for (journey, counts) in all.days.iter().flat_map(|day| &day.journeys) {
            add_counts(current, journey, counts);
        }
    }
    all.imported.retain(|_, imported| imported.skipped > 0);
    if all.complete_since > 0 {
        // Messages may have been sent before counting started.
        for imported in all.imported.values_mut() {
            imported.sent_since = None;
        }
    }
    let expired = clock::wall().0 - KEPT_HOURS * HOUR;
    all.complete_since = all.complete_since.max(expired);
}

/// The response with its periods and no counts.
fn empty_response(request: &GetDailyCountsRequest) -> Result<GetDailyCountsResponse, Status> {
    let zone = sojourn_journey::data::reading::parse_zone_name(&request.time_zone)
        .map_err(|why| errors::invalid_field("time_zone", why))?;
    let days = match request.days {
        0 => DEFAULT_DAYS,
        days if days <= limits::MAX_DAYS_PER_REQUEST => days,
        _ => {
            let why = format!("expected at most {}", limits::MAX_DAYS_PER_REQUEST);
            return Err(errors::invalid_field("days", why));
        }
    };
    let mut all = build_periods(request.at(), &zone, days.into())
        .map_err(|_| errors::invalid_field("at", "the time is out of range"))?;
    all.time_zone.clone_from(&request.time_zone);
    Ok(all)
}

fn build_periods(
    at: i64,
    zone: &TimeZone,
    days: i64,
) -> Result<GetDailyCountsResponse, jiff::Error> {
    let full_hour = |time: i64| time + (-time).rem_euclid(HOUR);
    let now = Timestamp::from_microsecond(at)?.to_zoned_datetime(zone.clone());
    let start = |day: i64| -> Result<i64, jiff::Error> {
        let midnight = now.date().checked_add(day.days())?.to_zoned_datetime(zone.clone())?;
        Ok(full_hour(midnight.timestamp().as_microsecond()))
    };
    let period = |from: i64, to: i64| DailyPeriod {
        from,
        to: to.max(from),
        total: Some(DailyCounts::default()),
        ..Default::default()
    };
    let day = |n: i64| -> Result<_, jiff::Error> { Ok(period(start(n)?, start(n + 1)?)) };
    let earlier = now.checked_sub(days.days())?.timestamp().as_microsecond();
    Ok(GetDailyCountsResponse {
        days: (1 - days..=0).map(day).collect::<Result<_, _>>()?,
        current: Some(period(start(1 - days)?, start(1)?)),
        previous: Some(period(start(1 - 2 * days)?, full_hour(earlier + 1))),
        ..Default::default()
    })
}
