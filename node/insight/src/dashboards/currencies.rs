//! Chooses the currency of a card that would otherwise add up several.

use serde::Deserialize;
use sojourn_paths::report::types::WarningRow;
use sojourn_proto::v1;

/// The warning of a report that adds up several currencies. Its name lists them, the most common
/// first.
pub(super) const MIXED_CURRENCIES_KIND: &str = "mixed_currencies";

/// If any of a card's reports mixes currencies, returns the first of the `preferred` ones that it
/// has, or else its most common one.
pub(super) fn choose_currency(
    results: &[v1::PathReportResult],
    preferred: [&str; 2],
) -> Option<String> {
    let mut reports = results.iter().filter_map(|result| result.response.as_ref());
    let mixed = reports.find_map(|response| mixed_currencies(&response.report))?;
    let codes = Vec::from_iter(mixed.split(", "));
    let chosen = preferred.into_iter().find(|code| codes.contains(code));
    chosen.or(codes.first().copied()).map(str::to_owned)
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
