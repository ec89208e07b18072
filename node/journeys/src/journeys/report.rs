//! Builds the response of `Journeys.Report`.

use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::event::status_to_proto;
use sojourn_journey::reports::tally::JourneyTally;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::Status;

/// Adds the metrics that have no counters, by scanning the active executions.
pub(crate) async fn add_active_execution_metrics(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ReportRequest,
    report: &mut v1::ReportResponse,
) -> Result<(), Status> {
    let version = Some(request.version).filter(|v| *v > 0);
    let wanted = v1::CountExecutionsRequest {
        workspace: request.workspace.clone(),
        filter: Some(v1::ExecutionFilter {
            journeys: vec![request.journey.clone()],
            versions: version.into_iter().collect(),
            statuses: vec![v1::Status::Active as i32, v1::Status::Held as i32],
            ..Default::default()
        }),
        by_stage: true,
    };
    let found = crate::executions::count::count(api, &wanted, call).await?;

    for shard in found.missing_shards {
        if !request.partial {
            let shard = u16::try_from(shard).unwrap_or(u16::MAX);
            return Err(api.owners.not_owner(shard));
        }
        if !report.missing_shards.contains(&shard) {
            report.missing_shards.push(shard);
        }
    }

    report.inside_at_least = found.at_least;
    for inside in found.stages {
        let stage = report.stages.iter_mut().find(|s| s.stage == inside.stage);
        let Some(stage) = stage else { continue };
        stage.held = inside.held;
        stage.overdue = inside.overdue;
        stage.stalled = inside.stalled;
        stage.incidents = inside.incidents;
        stage.here_median_seconds = crate::executions::count::median_seconds(&inside);
        stage.here_longest_seconds = inside.longest as f64 / 1e6;
    }
    Ok(())
}

/// The report of a journey: its stages in the author's order, then those of other versions.
pub(crate) fn report(
    journey: &JourneyView,
    version: u32,
    counters: &JourneyTally,
    positions: Vec<v1::Position>,
) -> v1::ReportResponse {
    let mut names: Vec<(String, String, bool)> = journey
        .versions
        .get(&if version == 0 { journey.live } else { version })
        .and_then(|v| v.compiled.as_ref().ok())
        .map(|c| {
            c.stages.iter().map(|s| (s.name.clone(), s.title.clone(), s.end.is_some())).collect()
        })
        .unwrap_or_default();
    for name in counters.stages.keys() {
        if !names.iter().any(|(n, _, _)| n == name) {
            names.push((name.clone(), name.clone(), false));
        }
    }

    let stages = names
        .into_iter()
        .map(|(stage, title, end)| {
            let c = counters.stages.get(&stage).cloned().unwrap_or_default();
            let mean =
                if c.completed == 0 { 0.0 } else { c.sum_micros as f64 / c.completed as f64 / 1e6 };
            v1::StageReport {
                stage,
                title,
                here: c.here,
                entered: c.entered,
                completed: c.completed,
                migrated_in: c.migrated_in,
                migrated_out: c.migrated_out,
                mean_seconds: mean,
                median_seconds: c.time.median(),
                p90_seconds: c.time.quantile(0.9),
                end,
                ..Default::default()
            }
        })
        .collect();

    v1::ReportResponse {
        journey: journey.name.clone(),
        started: counters.started,
        active: counters.active(),
        stages,
        outcomes: counters
            .outcomes
            .iter()
            .map(|((status, outcome, stage), count)| v1::OutcomeReport {
                status: status_to_proto(*status) as i32,
                outcome: outcome.clone(),
                stage: stage.clone(),
                count: *count,
            })
            .collect(),
        flows: counters
            .flows
            .iter()
            .map(|((from, to), count)| v1::FlowReport {
                from: from.clone(),
                to: to.clone(),
                count: *count,
                ..Default::default()
            })
            .collect(),
        positions,
        overrides: counters.overrides,
        incidents: counters.incidents,
        migrated_in: counters.migrated_in(),
        migrated_out: counters.migrated_out(),
        ..Default::default()
    }
}
