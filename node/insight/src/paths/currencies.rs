//! Limits a report that would add up several currencies to one.

use super::{PathsService, reports};
use serde::Deserialize;
use serde_json::{Map, Value};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::types::WarningRow;
use sojourn_proto::v1;
use tonic::Status;

/// The warning of a report that adds up several currencies. Its name lists them, the most common
/// first.
pub(crate) const MIXED_CURRENCIES_KIND: &str = "mixed_currencies";

/// Computes a report, and computes it again in one currency if it has found several.
pub(super) async fn report_in_one_currency(
    api: &PathsService,
    call: &CallContext,
    space: &str,
    mut request: v1::PathReportRequest,
) -> Result<v1::PathReportResponse, Status> {
    let response = reports::report(api, call, request.clone()).await?;
    if !select_currency(api, space, &mut request, &response) {
        return Ok(response);
    }
    reports::report(api, call, request).await
}

/// Like [`report_in_one_currency`], for several reports.
pub(super) async fn reports_in_one_currency(
    api: &PathsService,
    call: &CallContext,
    space: &str,
    mut request: v1::PathReportsRequest,
) -> Result<v1::PathReportsResponse, Status> {
    let computed = reports::reports(api, call, request.clone(), &[]).await?;
    let mut has_changed = false;
    for (one, result) in request.reports.iter_mut().zip(&computed.results) {
        if let Some(response) = &result.response {
            has_changed |= select_currency(api, space, one, response);
        }
    }
    if !has_changed {
        return Ok(computed);
    }
    reports::reports(api, call, request, &[]).await
}

/// Adds a currency to a request whose `response` mixes several, and returns whether it did.
fn select_currency(
    api: &PathsService,
    space: &str,
    request: &mut v1::PathReportRequest,
    response: &v1::PathReportResponse,
) -> bool {
    let view = api.catalog.newest_view();
    let main_currency = view.workspace_or_empty(space).purchase_rules.main_currency();
    let Some(currency) = choose_currency([response], main_currency.as_slice()) else {
        return false;
    };

    // The configuration has been validated, so it is either an object or empty.
    let mut config: Map<String, Value> = serde_json::from_str(&request.config).unwrap_or_default();
    config.insert("currency".to_owned(), currency.into());
    request.config = Value::Object(config).to_string();
    true
}

/// If any of the reports mixes currencies, returns the first of the `preferred` ones that it has,
/// or else its most common one.
pub(crate) fn choose_currency<'a>(
    reports: impl IntoIterator<Item = &'a v1::PathReportResponse>,
    preferred: &[&str],
) -> Option<String> {
    let mixed = reports.into_iter().find_map(|response| mixed_currencies(&response.report))?;
    let codes = Vec::from_iter(mixed.split(", "));
    let chosen = preferred.iter().find(|code| codes.contains(code));
    chosen.or(codes.first()).map(|code| (*code).to_owned())
}

fn mixed_currencies(report: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Warnings {
        warnings: Vec<WarningRow>,
    }

    // Most reports have one currency, and need not be parsed.
    if !report.contains(MIXED_CURRENCIES_KIND) {
        return None;
    }
    let Warnings { warnings } = serde_json::from_str(report).ok()?;
    warnings.into_iter().find(|warning| warning.kind == MIXED_CURRENCIES_KIND)?.name
}
