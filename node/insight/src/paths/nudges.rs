//! Generates a nudge with the workspace's website and the revenue that its signals mean.

use super::generate::warning_code;
use sojourn_formats::meanings::find_kind;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::meanings;
use sojourn_node_runtime::context::ApiContext;
use sojourn_paths::draft::{DraftError, DraftSource, Nudge, NudgeOptions, RevenueRule};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::Status;

/// The meanings that earn revenue, each with the field that has the amount.
const EARNING_MEANINGS: [(&str, &str); 3] =
    [("order.placed", "total"), ("payment.received", "total"), ("deal.won", "amount")];

/// What a nudge needs to know about its workspace.
#[derive(Default)]
pub(super) struct NudgeContext {
    website: Option<String>,
    revenue_rules: Vec<RevenueRule>,
}

impl NudgeContext {
    pub async fn read(api: &Arc<ApiContext>, workspace: &str) -> Result<NudgeContext, Status> {
        let settings = api.catalog.state().workspaces.get(workspace).cloned();
        let company = settings.and_then(|settings| settings.company).unwrap_or_default();
        let website = Some(company.website).filter(|website| Nudge::is_valid_link(website));

        let api = api.clone();
        let workspace = workspace.to_owned();
        let listed = run_blocking_read(move || Ok(meanings::list(&api, &workspace))).await?;
        let revenue_rules = listed.events.iter().filter_map(revenue_rule).collect();
        Ok(NudgeContext { website, revenue_rules })
    }

    pub fn generate(
        &self,
        source: DraftSource<'_>,
        name: &str,
        asked: &v1::NudgeOptions,
    ) -> Result<v1::PathDraftResponse, DraftError> {
        let options = NudgeOptions {
            template: unless_empty(&asked.template),
            link: unless_empty(&asked.link).or(self.website.as_deref()),
            amount: unless_empty(&asked.amount),
            revenue_rules: &self.revenue_rules,
        };
        let nudge = Nudge::with_options(source, name, &asked.step, options)?;

        Ok(v1::PathDraftResponse {
            text: nudge.text,
            warnings: nudge.warnings,
            warning_codes: nudge.query_warnings.into_iter().map(warning_code).collect(),
            nudge: Some(v1::NudgeSummary {
                wait_seconds: nudge.wait_seconds,
                continued: nudge.continued,
                continued_in_time: nudge.continued_in_time,
                holdout_percent: Nudge::HOLDOUT_PERCENT,
                later_steps: nudge.later_steps,
                replay: Some(v1::NudgeReplay {
                    customers: nudge.replay.customers,
                    stalled: nudge.replay.stalled,
                    emailed: nudge.replay.emailed,
                    estimated: nudge.replay.is_estimated,
                }),
                amount: nudge.amount.unwrap_or_default(),
            }),
            ..Default::default()
        })
    }
}

fn revenue_rule(event: &v1::BusinessEvent) -> Option<RevenueRule> {
    let (_, amount) = EARNING_MEANINGS.into_iter().find(|(name, _)| *name == event.meaning)?;
    let field = |name: &str| event.fields.get(name).cloned();
    Some(RevenueRule {
        on: event.on.clone(),
        condition: unless_empty(&event.revenue_condition).map(str::to_owned),
        amount: field(amount)?,
        currency: field("currency"),
        once_per: field(find_kind(&event.meaning)?.key()?.name),
    })
}

fn unless_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}
