//! Cohort cards: for paths that started in the same week or month, the share that is active or converts in each later one.

use super::headings;
use super::table::{Key, Table};
use super::{NO_GOAL, count, named, noun, share};
use crate::dashboards::calendar::Grain;
use crate::dashboards::definition::Metric;
use crate::dashboards::plan::Plan;
use jiff::Timestamp;
use serde_json::json;
use sojourn_paths::report::types::Cohort;
use sojourn_proto::v1::{CardCell, CardResult, CardRow};

/// A cohort's counts and bounds for the periods that have started.
struct Progress<'a> {
    size: u64,
    counts: &'a [u64],
    bounds: &'a [Option<String>],
    complete: usize,
}

impl<'a> Progress<'a> {
    fn new(cohort: &'a Cohort, metric: Metric) -> Result<Progress<'a>, &'static str> {
        let counts = match metric {
            Metric::Conversion => Some(cohort.converted_in().ok_or(NO_GOAL)?),
            _ => cohort.active_in(),
        };
        match (counts, &cohort.bounds, cohort.started, cohort.complete) {
            (Some(counts), Some(bounds), Some(started), Some(complete))
                if !counts.is_empty() && bounds.len() > counts.len() =>
            {
                Ok(Progress {
                    size: cohort.size,
                    counts: &counts[..started.min(counts.len())],
                    bounds,
                    complete,
                })
            }
            _ => Err("the cohorts report does not describe its periods"),
        }
    }
}

pub(super) fn table(plan: &Plan, report: &[Cohort]) -> Result<Table, String> {
    let (unit, metric) = (plan.cohort_unit(), plan.card.metric());
    let (verb, selects) = match metric {
        Metric::Conversion => ("converting", "converted_at"),
        _ => ("active", "touching"),
    };
    let cohorts = report.iter().map(|cohort| Progress::new(cohort, metric));
    let cohorts = cohorts.collect::<Result<Vec<_>, _>>()?;
    let periods = cohorts
        .iter()
        .map(|cohort| cohort.counts.len())
        .max()
        .unwrap_or_default();
    let row = |cohort: &Progress<'_>| {
        let bounds = cohort.bounds;
        let range = |at: usize| json!({ "from": bounds[at], "to": bounds[at + 1] });
        let (size, members) = (cohort.size, json!({ "begun": range(0) }));
        let cell = |at: usize| {
            let Some(paths) = cohort.counts.get(at) else {
                return CardCell::default();
            };
            let mut condition = members.clone();
            condition[selects] = range(at);
            CardCell {
                incomplete: at >= cohort.complete,
                ..share((*paths, &condition), (size, &members))
            }
        };
        let start = bounds[0]
            .as_ref()
            .and_then(|time| time.parse::<Timestamp>().ok())
            .unwrap_or_default();
        let day = plan.setting.zone.to_datetime(start).date();
        let grain = Grain::named(unit).unwrap_or(Grain::Week);
        let cells = std::iter::once(count(size, &members)).chain((0..periods).map(cell));
        CardRow {
            heading: Some(headings::period(plan, grain, day)),
            cells: cells.collect(),
        }
    };
    let later = (0..periods).map(|at| named(format!("{} {at}", headings::title(unit))));
    let card = CardResult {
        metric: format!("{} {verb} in each {unit} after their start", noun(plan)),
        row_heading: headings::title(&format!("begun_{unit}")),
        columns: std::iter::once(named(noun(plan))).chain(later).collect(),
        rows: cohorts.iter().map(row).collect(),
        ..Default::default()
    };
    let keys = (Key::ordinals(cohorts.len()), Key::ordinals(1 + periods));
    Ok(Table::new(card, keys, Vec::new()))
}
