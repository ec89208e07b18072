//! Dashboards: their file format, the Path Finder reports behind their cards, and their email reports.
//!
//! The console, the CLI and emails all show the tables that [`run`] returns, so their numbers agree.

mod calendar;
mod cards;
pub(crate) mod definition;
pub(crate) mod delivery;
mod email;
mod plan;
pub(crate) mod recipients;
mod register;
pub(crate) mod schedule;
pub(crate) mod service;

pub(crate) use register::register;

use crate::limits;
use calendar::Period;
use definition::Dashboard;
use jiff::Timestamp;
use plan::{Plan, Setting};
use prost::Message as _;
use sojourn_engine::catalog::TextKind;
use sojourn_node_journeys::executions::reading;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::{Code, Status};

pub(crate) use plan::check_source;

/// The current time.
pub(crate) fn now() -> Timestamp {
    Timestamp::from_microsecond(sojourn_engine::clock::wall().0).unwrap_or_default()
}

/// The text of a saved dashboard.
///
/// # Errors
/// The dashboard does not exist.
pub(crate) fn saved(api: &ApiContext, workspace: &str, name: &str) -> Result<String, Status> {
    let all = api.catalog.texts(TextKind::Dashboard);
    let text = all.get(workspace, name).map(|one| one.text.clone());
    text.ok_or_else(|| errors::with_reason(Code::NotFound, "not_found", missing(name)))
}

/// The message for a dashboard that does not exist.
pub(crate) fn missing(name: &str) -> String {
    format!("there is no dashboard {name:?}; list them with `sojourn dashboard list`")
}

/// Parses a dashboard on a thread that may block. Its cards are not validated.
///
/// # Errors
/// The text is not a dashboard.
pub(crate) async fn parse(text: String) -> Result<Dashboard, Status> {
    reading(move || Dashboard::read(&text).map_err(|why| errors::invalid_field("text", why))).await
}

/// The name of a dashboard's time zone, which defaults to its workspace's.
pub(crate) fn time_zone(api: &ApiContext, workspace: &str, dashboard: &Dashboard) -> String {
    let state = api.catalog.state();
    let of_workspace = state.workspaces.get(workspace).map(|w| &w.time_zone);
    let mut names = dashboard.time_zone.iter().chain(of_workspace);
    let name = names.find(|name| !name.is_empty());
    name.map_or("UTC", String::as_str).to_owned()
}

/// Computes every card with one call to Path Finder. A card that fails carries its own error. `period` and `zone`
/// override the dashboard's unless they are empty. Periods such as `yesterday` count from `now`.
///
/// # Errors
/// The period or time zone is invalid, or Path Finder is unavailable.
pub(crate) async fn run(
    api: &crate::paths::PathsService,
    call: &CallContext,
    workspace: &str,
    dashboard: Dashboard,
    (period, zone): (&str, &str),
    now: Timestamp,
) -> Result<v1::RunDashboardResponse, Status> {
    let zone_name = match zone {
        "" => time_zone(api, workspace, &dashboard),
        name => name.to_owned(),
    };
    let zone = calendar::zone(&zone_name).map_err(|why| errors::invalid_field("time_zone", why))?;
    let period = match period {
        "" => dashboard.period.as_deref().unwrap_or("all"),
        period => period,
    };
    let period = Period::read(period, zone.to_datetime(now).date());
    let period = period.map_err(|why| errors::invalid_field("period", why))?;
    let response = v1::RunDashboardResponse {
        title: dashboard.title().to_owned(),
        time_zone: zone_name.clone(),
        period: period.to_string(),
        ..Default::default()
    };
    let setting = Setting {
        workspace: workspace.to_owned(),
        zone,
        zone_name,
        period,
        now,
    };
    let context = api.clone();
    let planned = reading(move || {
        let plans = dashboard.cards.into_iter().map(|card| {
            let blank = v1::CardResult {
                title: card.title.clone(),
                r#type: card.kind.name().to_owned(),
                ..Default::default()
            };
            (blank, Plan::new(&context, card, &setting))
        });
        Ok(plans.collect::<Vec<_>>())
    });
    let planned = planned.await?;
    let plans = planned.iter().filter_map(|(_, plan)| plan.as_ref().ok());
    let request = v1::PathReportsRequest {
        workspace: workspace.to_owned(),
        reports: plans.map(Plan::request).collect(),
    };
    let results = match request.reports.is_empty() {
        true => Vec::new(),
        false => {
            let reports = crate::paths::reports(api, call, request);
            Box::pin(reports).await?.results
        }
    };
    reading(move || Ok(assemble(response, planned, results))).await
}

/// Adds the cards to a response. `results` has one entry for each card that has a plan.
fn assemble(
    mut response: v1::RunDashboardResponse,
    planned: Vec<(v1::CardResult, Result<Plan, String>)>,
    results: Vec<v1::PathReportResult>,
) -> v1::RunDashboardResponse {
    let mut results = results.into_iter();
    let mut room = limits::DASHBOARD_RESULT_BYTES;
    for (blank, plan) in planned {
        let card = plan.and_then(|plan| {
            let result = results.next().unwrap_or_default();
            let report = result.response.ok_or(result.error)?;
            response.missing_shards.extend(report.missing_shards);
            response.dropped = response.dropped.max(report.dropped);
            let card = cards::table(&plan, &report.report)?;
            room = room.checked_sub(card.encoded_len()).ok_or(
                "the dashboard has too many cells; choose a shorter period, or group by week or month",
            )?;
            Ok(card)
        });
        response.cards.push(match card {
            Ok(card) => v1::CardResult {
                title: blank.title,
                r#type: blank.r#type,
                ..card
            },
            Err(error) => v1::CardResult { error, ..blank },
        });
    }
    response.missing_shards.sort_unstable();
    response.missing_shards.dedup();
    response
}
