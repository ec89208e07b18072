//! Captures a journey's report and executions, so that tests can check that they survive a restart.

use anyhow::Result;
use futures::StreamExt;
use sojourn_client::Client;
use sojourn_client::Filter;
use sojourn_client::wire::{ReportResponse, Status};

#[derive(Clone, Debug, PartialEq)]
pub struct JourneySnapshot {
    /// The report, without its log positions.
    pub report: ReportResponse,
    /// The ID, stage, visit, status and event count of every execution, sorted by ID.
    pub executions: Vec<(String, String, u32, Status, u64)>,
}

pub async fn journey_snapshot(client: &Client, journey: &str) -> Result<JourneySnapshot> {
    let mut report = client.report(journey, None).await?;
    report.positions.clear();
    let filter =
        Filter { journey: Some(journey.to_owned()), page_size: Some(1_000), ..Filter::default() };
    let mut executions = Vec::new();
    let mut list = std::pin::pin!(client.list(filter));
    while let Some(execution) = list.next().await {
        let e = execution?;
        let status = e.status();
        executions.push((e.id, e.stage, e.visit, status, e.events));
    }
    executions.sort();
    Ok(JourneySnapshot { report, executions })
}
