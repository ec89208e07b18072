//! Counts entries, exits, conversions and deadlines by calendar week.

use super::filter::Filter;
use super::rows::{Selection, select};
use super::{ExecutionsService, run_blocking_read};
use crate::limits;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_journey::customers::plan::Catalog;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, ActivityCounts, CountByWeekResponse, PeriodCounts};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

const DEFAULT_WEEKS: u32 = 12;

impl ExecutionsService {
    pub(crate) async fn count_by_week(
        &self,
        call: CallContext,
        mut request: v1::CountByWeekRequest,
    ) -> Result<CountByWeekResponse, Status> {
        let api = &*self.api;
        let selected =
            v1::ExecutionFilter { journeys: request.journeys.clone(), ..Default::default() };
        let filter = Arc::new(Filter::from_proto(&request.workspace, Some(selected)).await?);
        // Every shard must use the same weeks.
        request.at.get_or_insert(clock::wall().0);
        if request.time_zone.is_empty() {
            let found = sojourn_node_runtime::workspaces::find(
                api,
                &api.catalog.state(),
                &filter.workspace,
            );
            request.time_zone = found?.time_zone;
        }

        let mut all = empty_response(&request)?;
        let here = |shard: Arc<Shard>, until| {
            let filter = filter.clone();
            let counts = all.clone();
            let view = api.catalog.newest_view();
            run_blocking_read(move || {
                let workspace = view.workspace_or_empty(&filter.workspace);
                select(&shard, &filter, until, |found| count(counts, found, workspace))
            })
        };
        let method = rpc::executions::CountByWeek;
        let (parts, missing_shards) = every_shard(api, &call, &request, here, method).await?;

        all.missing_shards = missing_shards;
        for mut part in parts {
            all.at_least |= part.at_least;
            for (sum, period) in period_counts_mut(&mut all).zip(period_counts_mut(&mut part)) {
                for (journey, counts) in &period.journeys {
                    add_counts(sum, journey, counts);
                }
            }
        }
        Ok(all)
    }
}

fn period_counts_mut(all: &mut CountByWeekResponse) -> impl Iterator<Item = &mut PeriodCounts> {
    let others = all.previous_to_date.iter_mut().chain(&mut all.next_week);
    all.weeks.iter_mut().chain(others)
}

fn count(
    mut all: CountByWeekResponse,
    found: &Selection<'_>,
    catalog: &dyn Catalog,
) -> Result<CountByWeekResponse, ReadError> {
    // The periods overlap, so count in the slices between their boundaries.
    let mut bounds: Vec<i64> = period_counts_mut(&mut all).flat_map(|p| [p.from, p.to]).collect();
    bounds.sort_unstable();
    bounds.dedup();
    let slice = |at: i64| bounds.partition_point(|bound| *bound <= at);

    let mut journeys = BTreeMap::new();
    let standings: Vec<(usize, bool, bool)> = found
        .distinct_states()
        .iter()
        .map(|standing| {
            let next = journeys.len();
            let journey = *journeys.entry(standing.journey.as_str()).or_insert(next);
            let version = catalog.version(&standing.journey, standing.version);
            let is_blocking = version.is_some_and(|one| one.is_blocking_stage(&standing.stage));
            (journey, standing.outcome == "converted", is_blocking)
        })
        .collect();

    let mut counts = vec![vec![ActivityCounts::default(); bounds.len() + 1]; journeys.len()];
    let is_complete = found.count(&bounds, |state, times, count| {
        let (journey, is_converted, is_blocking) = standings[state];
        if is_blocking {
            return;
        }
        let counts = &mut counts[journey];
        counts[slice(times.started)].entered += count;
        if let Some(ended) = times.end_time(true) {
            let counts = &mut counts[slice(ended)];
            counts.exited += count;
            counts.converted += count * u64::from(is_converted);
        }
        if let Some(due) = times.earliest_deadline() {
            counts[slice(due)].due += count;
        }
    })?;
    all.at_least = !is_complete;

    for period in period_counts_mut(&mut all) {
        let within = slice(period.from)..slice(period.to);
        for (journey, number) in &journeys {
            let slices = counts[*number].get(within.clone()).unwrap_or_default();
            for one in slices.iter().filter(|c| **c != ActivityCounts::default()) {
                add_counts(period, journey, one);
            }
        }
    }
    Ok(all)
}

fn add_counts(period: &mut PeriodCounts, journey: &str, counts: &ActivityCounts) {
    let own = period.journeys.entry(journey.to_owned()).or_default();
    for sum in [own, period.total.get_or_insert_default()] {
        sum.entered += counts.entered;
        sum.exited += counts.exited;
        sum.converted += counts.converted;
        sum.due += counts.due;
    }
}

/// The response with its periods and no counts.
fn empty_response(request: &v1::CountByWeekRequest) -> Result<CountByWeekResponse, Status> {
    let zone = sojourn_journey::data::reading::parse_zone_name(&request.time_zone)
        .map_err(|why| errors::invalid_field("time_zone", why))?;
    let weeks = match request.weeks {
        0 => DEFAULT_WEEKS,
        weeks if weeks <= limits::MAX_WEEKS_PER_REQUEST => weeks,
        _ => {
            let why = format!("expected at most {}", limits::MAX_WEEKS_PER_REQUEST);
            return Err(errors::invalid_field("weeks", why));
        }
    };
    let mut all = build_periods(request.at(), &zone, weeks.into())
        .map_err(|_| errors::invalid_field("at", "the time is out of range"))?;
    all.time_zone.clone_from(&request.time_zone);
    Ok(all)
}

fn build_periods(at: i64, zone: &TimeZone, weeks: i64) -> Result<CountByWeekResponse, jiff::Error> {
    let now = Timestamp::from_microsecond(at)?.to_zoned_datetime(zone.clone());
    let weekday = i64::from(now.weekday().to_monday_zero_offset());
    let monday = now.date().checked_sub(weekday.days())?;
    let start = |week: i64| -> Result<i64, jiff::Error> {
        let day = monday.checked_add(week.weeks())?.to_zoned_datetime(zone.clone())?;
        Ok(day.timestamp().as_microsecond())
    };
    let period = |from, to| PeriodCounts {
        from,
        to,
        total: Some(ActivityCounts::default()),
        ..Default::default()
    };
    let week = |n: i64| -> Result<_, jiff::Error> { Ok(period(start(n)?, start(n + 1)?)) };
    let week_ago = now.checked_sub(1.week())?.timestamp().as_microsecond();
    let minute = week_ago - week_ago.rem_euclid(60_000_000);
    Ok(CountByWeekResponse {
        weeks: (1 - weeks..=0).map(week).collect::<Result<_, _>>()?,
        previous_to_date: Some(period(start(-1)?, minute)),
        next_week: Some(week(1)?),
        ..Default::default()
    })
}
