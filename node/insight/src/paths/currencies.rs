//! Limits a report that would add up several currencies to one.

use super::{PathsService, parse_query, reports};
use serde::Deserialize;
use serde_json::{Map, Value};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::types::WarningRow;
use sojourn_proto::v1;
use tonic::Status;

/// The warning of a report that adds up several currencies. Its name lists them, the most common
/// first.
pub(crate) const MIXED_CURRENCIES_KIND: &str = "mixed_currencies";

/// If any of these requests would add up several currencies, adds one to all that add up money, so
/// that their results can be compared.
///
/// # Errors
/// The paths cannot be read. An invalid request is left for its own report to refuse.
pub(super) async fn select_currency(
    api: &PathsService,
    call: &CallContext,
    space: &str,
    requests: &mut [v1::PathReportRequest],
) -> Result<(), Status> {
    let mut about_money = Vec::from_iter(requests.iter_mut().filter(|request| {
        parse_query(&request.config).is_ok_and(|query| query.may_mix_currencies())
    }));
    if about_money.is_empty() {
        return Ok(());
    }

    let trials = about_money.iter().map(|request| v1::PathReportRequest {
        report: with_warnings(&request.report),
        ..v1::PathReportRequest::clone(request)
    });
    let trials = v1::PathReportsRequest { workspace: space.to_owned(), reports: trials.collect() };
    let results = reports::reports(api, call, trials, &[]).await?.results;

    let view = api.catalog.newest_view();
    let main_currency = view.workspace_or_empty(space).purchase_rules.main_currency();
    let responses = results.iter().filter_map(|result| result.response.as_ref());
    let Some(currency) = choose_currency(responses, main_currency.as_slice()) else {
        return Ok(());
    };
    for request in &mut about_money {
        if let Ok(mut config) = serde_json::from_str::<Map<String, Value>>(&request.config) {
            config.insert("currency".to_owned(), currency.as_str().into());
            request.config = Value::Object(config).to_string();
        }
    }
    Ok(())
}

/// The names of some reports and of their warnings. A list that has them is unchanged, so that its
/// result is cached for the request itself.
fn with_warnings(names: &str) -> String {
    match names {
        "" => "all,warnings".to_owned(),
        _ if names.contains(',') && names.split(',').any(|name| name == "warnings") => {
            names.to_owned()
        }
        _ => format!("{names},warnings"),
    }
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
