//! Limits a report that would add up several currencies to one.

use super::{PathsService, parse_query, reports};
use serde::Deserialize;
use serde_json::{Map, Value};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::types::WarningRow;
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The warning of a report that adds up several currencies. Its name lists them, the most common
/// first.
pub(crate) const MIXED_CURRENCIES_KIND: &str = "mixed_currencies";

/// Adds a currency to a request whose report would otherwise add up several.
///
/// # Errors
/// The paths cannot be read. An invalid request is left for the report itself to refuse.
pub(super) async fn select_currency(
    api: &PathsService,
    call: &CallContext,
    space: &str,
    request: &mut v1::PathReportRequest,
) -> Result<(), Status> {
    if !parse_query(&request.config).is_ok_and(|query| query.may_mix_currencies()) {
        return Ok(());
    }

    let report = with_warnings(&request.report);
    let trial = v1::PathReportRequest { workspace: space.to_owned(), report, ..request.clone() };
    let response = match reports::report(api, call, trial).await {
        Ok(response) => response,
        Err(status) if matches!(status.code(), Code::InvalidArgument | Code::NotFound) => {
            return Ok(());
        }
        Err(status) => return Err(status),
    };

    let view = api.catalog.newest_view();
    let main_currency = view.workspace_or_empty(space).purchase_rules.main_currency();
    if let Some(currency) = choose_currency([&response], main_currency.as_slice())
        && let Ok(mut config) = serde_json::from_str::<Map<String, Value>>(&request.config)
    {
        config.insert("currency".to_owned(), currency.into());
        request.config = Value::Object(config).to_string();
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
