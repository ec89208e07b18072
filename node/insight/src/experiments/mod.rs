//! The Experiments service, which reports on splits from the shards' counters, and on their metrics
//! and signal goals from history.

mod email_revenue;
mod email_test;
mod metrics;
mod register;
mod signal_goal;

pub(crate) use register::register;

use crate::paths::PathsService;
use email_test::TestedEmails;
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::split::period_to_proto;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::reports::experiment::{self, PeriodResults};
use sojourn_node_journeys::journeys::{figures, find_published};
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use tonic::{Code, Status};

service!(ExperimentsService {
    /// Reads the signals for metrics.
    paths: PathsService,
});

impl ExperimentsService {
    pub(super) async fn get(
        &self,
        call: CallContext,
        request: v1::GetExperimentsRequest,
    ) -> Result<v1::GetExperimentsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let journey = find_published(&self.api, space, &request.journey)?;
        let mut names: BTreeSet<&str> = readable_versions(&journey)
            .flat_map(|(_, compiled)| compiled.splits())
            .map(|split| split.name.as_str())
            .collect();
        if !request.split.is_empty() {
            if !names.contains(request.split.as_str()) {
                return Err(unknown_split_error(&journey.name, &names));
            }
            names.retain(|name| *name == request.split);
        }
        if names.is_empty() {
            return Ok(v1::GetExperimentsResponse::default());
        }

        let (counters, _) = figures::exact_counters(&self.api, &call, space, &journey.name).await?;
        let emails = TestedEmails { api: &self.api, space, journey: &journey, counters: &counters };
        let mut experiments: Vec<_> = names.into_iter().map(|name| report(&emails, name)).collect();
        let revenue_call = (!request.skip_metrics).then_some((&self.paths, &call));
        emails.add_results(revenue_call, &mut experiments).await;
        if !request.skip_metrics {
            metrics::add_results(&self.paths, &call, space, journey.clone(), &mut experiments)
                .await?;
        }
        Ok(v1::GetExperimentsResponse { experiments })
    }

    pub(super) async fn sum_email_revenue(
        &self,
        call: CallContext,
        request: v1::SumEmailRevenueRequest,
    ) -> Result<v1::SumEmailRevenueResponse, Status> {
        email_revenue::sum(&self.paths, call, request).await
    }
}

/// All readable versions. Deleted ones are included, because their customers still count.
fn readable_versions(journey: &JourneyView) -> impl Iterator<Item = (u32, &CompiledJourney)> {
    journey.versions.values().filter_map(|one| Some((one.version, one.compiled.as_deref().ok()?)))
}

fn unknown_split_error(journey: &str, names: &BTreeSet<&str>) -> Status {
    let names: Vec<&str> = names.iter().copied().collect();
    let text = match names.as_slice() {
        [] => format!("journey {journey} has no splits"),
        names => format!(
            "journey {journey} has no split of that name: expected one of {}",
            names.join(", ")
        ),
    };
    with_reason(Code::NotFound, "not_found", text)
}

fn report(emails: &TestedEmails<'_>, name: &str) -> v1::Experiment {
    let TestedEmails { space, journey, counters, .. } = *emails;
    let with_counts = |&(version, compiled)| {
        let mut splits = counters.total(space, &journey.name, version).splits;
        (version, compiled, splits.remove(name).unwrap_or_default())
    };
    let content = |version| emails.versions(name, version).into_iter().map(|email| email.content);

    // An edit to a tested email starts a new period.
    let with_split = readable_versions(journey).filter(|(_, own)| own.split(name).is_some());
    let mut periods: Vec<_> = Vec::from_iter(with_split)
        .chunk_by(|one, next| content(one.0).eq(content(next.0)))
        .flat_map(|versions| experiment::results_by_period(name, versions.iter().map(with_counts)))
        .map(|period| describe_period(journey, period))
        .collect();
    for period in &mut periods {
        let defined = metrics::period_metrics(journey, name, period);
        period.metrics = defined.iter().map(metrics::without_results).collect();
        if let Some(goal) = signal_goal::period_goal(journey, period) {
            period.signal_goal = Some(crate::goals::goal_to_proto(goal));
            period.goals_unavailable = true;
            for group in &mut period.groups {
                group.rate = None;
                group.difference = None;
            }
        }
    }
    // A version can span two periods, and only the later one still gains customers.
    for index in 1..periods.len() {
        if periods[index - 1].versions.last() == periods[index].versions.first() {
            periods[index - 1].current = false;
        }
    }
    v1::Experiment { split: name.to_owned(), periods }
}

fn describe_period(journey: &JourneyView, period: PeriodResults) -> v1::ExperimentPeriod {
    let version = |number: Option<&u32>| journey.versions.get(number?);
    let mut open = journey.open_versions();
    v1::ExperimentPeriod {
        published_at: version(period.versions.first()).map_or(0, |first| first.at),
        current: open.any(|open| period.versions.contains(&open.version)),
        ..period_to_proto(period)
    }
}
