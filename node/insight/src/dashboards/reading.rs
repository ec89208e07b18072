//! Computes the reports of a dashboard's cards and menus, from as little history as each needs.

use super::definition::{Card, Kind, Metric};
use super::emails;
use super::plan::CardPlan;
use crate::limits;
use crate::paths::{self, PathsService};
use serde::Deserialize;
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::executions::split::CONVERTED_OUTCOME;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::types::WarningRow;
use sojourn_paths::{Property, Query, is_unknown_name_warning};
use sojourn_proto::v1;
use std::ops::Range;
use tonic::Status;

const WEEK_MICROS: i64 = 7 * 86_400_000_000;
/// How much further back each attempt reads while a card's report does not know a name. The last
/// reads all history.
const RETRY_EXTENSIONS_MICROS: [Option<i64>; 3] =
    [Some(2 * WEEK_MICROS), Some(14 * WEEK_MICROS), None];

/// A report, and how much history it needs.
pub(super) struct PlannedReport {
    request: v1::PathReportRequest,
    /// The earliest time that it depends on, or `None` for all history.
    since: Option<i64>,
    /// The activities and properties whose absence its card does not warn about.
    optional_names: Vec<String>,
    is_about_broadcast: bool,
}

impl PlannedReport {
    pub fn over_all_history(request: v1::PathReportRequest) -> PlannedReport {
        PlannedReport {
            request,
            since: None,
            optional_names: Vec::new(),
            is_about_broadcast: false,
        }
    }

    pub fn for_card(plan: &CardPlan) -> PlannedReport {
        let request = plan.request();
        let Ok(query) = serde_json::from_str::<Query>(&request.config) else {
            return PlannedReport::over_all_history(request);
        };

        let mut optional_names = vec![emails::required_email_property()];
        if plan.card.kind == Kind::Emails {
            optional_names.extend(plan.card.axes().map(str::to_owned));
            optional_names.push(emails::FAILED_ACTIVITY.to_owned());
            optional_names.push(emails::credited_property());
            // It takes a sent email to tell whether emails have the property in a condition.
            if query.where_ == Default::default() {
                optional_names.push(emails::SENT_ACTIVITY.to_owned());
            }
            // The bounce rate's warnings are not shown, and failed emails lack some properties.
            let counts_failures =
                plan.card.activities.iter().any(|name| name == emails::FAILED_ACTIVITY);
            if counts_failures && !plan.credits_last_email {
                optional_names.extend(query.where_.properties().map(Property::key));
            }
        }
        PlannedReport {
            request,
            since: earliest_needed_time(plan, &query),
            optional_names,
            is_about_broadcast: plan.broadcast_start.is_some(),
        }
    }

    /// Whether a result says that a name is unknown, which may be true only of the period read.
    fn needs_more_history(&self, result: &v1::PathReportResult) -> bool {
        #[derive(Deserialize)]
        struct Warnings {
            warnings: Vec<WarningRow>,
        }

        let Some(response) = result.response.as_ref().filter(|_| self.since.is_some()) else {
            return false;
        };
        let Ok(Warnings { warnings }) = serde_json::from_str(&response.report) else {
            return true;
        };
        warnings.iter().any(|warning| {
            let is_optional = warning.name.iter().any(|name| self.optional_names.contains(name));
            let is_expected = self.is_about_broadcast && emails::is_expected_for_broadcast(warning);
            is_unknown_name_warning(&warning.kind) && !is_optional && !is_expected
        })
    }
}

/// The query's lower bound, if the card's data source can be read from a given time.
fn earliest_needed_time(plan: &CardPlan, query: &Query) -> Option<i64> {
    let card = &plan.card;
    // In a path definition, where a path starts depends on where the previous one ended.
    if card.paths.is_some() {
        return None;
    }
    match &plan.journey {
        None => {
            let period_start =
                query.earliest_needed_event_time().filter(|_| !may_count_opens_or_clicks(card));
            let broadcast_start = plan.broadcast_start.filter(|_| {
                counts_only(card, &emails::ACTIVITIES)
                    && query.ignores_events_before_first_counted()
            });
            period_start.max(broadcast_start)
        }
        Some(journey) if depends_on_older_executions(journey, card) => None,
        Some(_) => query.earliest_needed_execution_start(),
    }
}

/// Whether a card may count opens or clicks. They take their properties from an email of any age.
fn may_count_opens_or_clicks(card: &Card) -> bool {
    let reactions = [emails::OPENED_ACTIVITY, emails::CLICKED_ACTIVITY];
    match card.kind {
        Kind::Emails => card.activities.iter().any(|name| reactions.contains(&name.as_str())),
        _ => card.messages && !counts_only(card, &[emails::SENT_ACTIVITY, emails::FAILED_ACTIVITY]),
    }
}

/// Whether a card is a table of these activities' events, which does not look at what follows them.
fn counts_only(card: &Card, activities: &[&str]) -> bool {
    let is_table =
        matches!(card.kind, Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot | Kind::Emails);
    let reads_later_events = card.metric() == Metric::DropOffs
        || card.axes().any(|axis| ["next", "last"].contains(&axis));
    is_table
        && !reads_later_events
        && !card.activities.is_empty()
        && card.activities.iter().all(|name| activities.contains(&name.as_str()))
}

/// Whether an execution that a card does not count can still affect it. A migration can rename a
/// stage that the live version lacks, and stopping an execution as converted gives a goal to a
/// journey that has none.
fn depends_on_older_executions(journey: &JourneyView, card: &Card) -> bool {
    let live = journey.versions.values().find(|version| version.version == journey.live);
    let Some(live) = live.and_then(|version| version.compiled.as_ref().ok()) else {
        return true;
    };

    let keeps_all_stages = journey.versions.values().all(|version| {
        version.compiled.as_ref().is_ok_and(|compiled| {
            compiled
                .stages
                .iter()
                .all(|stage| live.stages.iter().any(|kept| kept.name == stage.name))
        })
    });
    let has_goal = live.stages.iter().any(|stage| stage.end.as_deref() == Some(CONVERTED_OUTCOME));
    !keeps_all_stages || (card.metric() == Metric::Conversion && !has_goal)
}

/// The reports of one card or menu.
struct ReportGroup {
    reports: Vec<PlannedReport>,
    /// Their places among the results of the whole run.
    positions: Range<usize>,
}

impl ReportGroup {
    fn needs_more_history(&self, results: &[v1::PathReportResult]) -> bool {
        let own = results.get(self.positions.clone()).unwrap_or_default();
        self.reports.iter().zip(own).any(|(report, result)| report.needs_more_history(result))
    }
}

/// Computes the reports of one run of a dashboard.
pub(super) struct DashboardReportRunner<'a> {
    pub api: &'a PathsService,
    pub call: &'a CallContext,
    pub workspace: &'a str,
    /// Empty for all customers.
    pub audience: &'a str,
}

impl DashboardReportRunner<'_> {
    /// Returns a result for each report, in order. A group holds the reports of one card or menu,
    /// which are computed together so that they see the same events.
    pub async fn compute(
        &self,
        groups: Vec<Vec<PlannedReport>>,
    ) -> Result<Vec<v1::PathReportResult>, Status> {
        let mut pending = Vec::new();
        let mut start = 0;
        for reports in groups {
            let positions = start..start + reports.len();
            start = positions.end;
            pending.push(ReportGroup { reports, positions });
        }
        let mut results = self.compute_in_batches(&pending).await?;

        for extension in RETRY_EXTENSIONS_MICROS {
            pending.retain(|group| group.needs_more_history(&results));
            for report in pending.iter_mut().flat_map(|group| &mut group.reports) {
                report.since =
                    report.since.zip(extension).map(|(since, by)| since.saturating_sub(by));
            }

            let repeated = self.compute_in_batches(&pending).await?;
            let positions = pending.iter().flat_map(|group| group.positions.clone());
            for (position, result) in positions.zip(repeated) {
                results[position] = result;
            }
        }
        Ok(results)
    }

    async fn compute_in_batches(
        &self,
        groups: &[ReportGroup],
    ) -> Result<Vec<v1::PathReportResult>, Status> {
        let mut results = Vec::new();
        for (reports, lower_bounds) in self.split_into_batches(groups) {
            let request = v1::PathReportsRequest { workspace: self.workspace.to_owned(), reports };
            let computed = paths::reports(self.api, self.call, request, &lower_bounds);
            results.extend(Box::pin(computed).await?.results);
        }
        Ok(results)
    }

    /// Packs whole groups into as few calls as possible.
    fn split_into_batches(&self, groups: &[ReportGroup]) -> Vec<ReportRequestBatch> {
        let mut batches: Vec<ReportRequestBatch> = Vec::new();
        for ReportGroup { reports: group, .. } in groups {
            let reports = group.iter().map(|report| {
                let audience = self.audience.to_owned();
                (v1::PathReportRequest { audience, ..report.request.clone() }, report.since)
            });
            match batches.last_mut() {
                Some(batch) if batch.0.len() + group.len() <= limits::MAX_REPORTS_PER_REQUEST => {
                    batch.extend(reports);
                }
                _ => batches.push(reports.unzip()),
            }
        }
        batches
    }
}

/// The reports of one call, and the lower bound of each.
type ReportRequestBatch = (Vec<v1::PathReportRequest>, Vec<Option<i64>>);
