//! Cohort cards: for paths that started in the same week or month, the share that is active or converts in each later one.

use super::headings;
use super::{NO_GOAL, count, items, named, noun, share, text, whole};
use crate::dashboards::calendar::Grain;
use crate::dashboards::definition::Metric;
use crate::dashboards::plan::Plan;
use jiff::Timestamp;
use serde_json::{Value, json};
use sojourn_proto::v1::{CardCell, CardResult, CardRow};

pub(super) fn table(plan: &Plan, report: &Value) -> Result<CardResult, String> {
    let unit = plan.cohort_unit();
    let (verb, key, selects) = match plan.card.metric() {
        Metric::Conversion => ("converting", format!("converted_in_{unit}"), "converted_at"),
        _ => ("active", format!("active_in_{unit}"), "touching"),
    };
    let cohorts = items(report);
    if cohorts.iter().any(|cohort| cohort[&key].is_null()) {
        return Err(NO_GOAL.to_owned());
    }
    let started = |cohort: &Value| {
        items(&cohort[&key])
            .len()
            .min(whole(&cohort["started"]) as usize)
    };
    let periods = cohorts.iter().map(started).max().unwrap_or_default();
    let row = |cohort: &Value| {
        let bounds = &cohort["bounds"];
        let range = |at: usize| json!({ "from": bounds[at], "to": bounds[at + 1] });
        let (size, members) = (whole(&cohort["size"]), json!({ "begun": range(0) }));
        let cell = |at: usize| {
            if at >= started(cohort) {
                return CardCell::default();
            }
            let mut condition = members.clone();
            condition[selects] = range(at);
            CardCell {
                incomplete: at as u64 >= whole(&cohort["complete"]),
                ..share((whole(&cohort[&key][at]), &condition), (size, &members))
            }
        };
        let start = text(&bounds[0]).parse::<Timestamp>().unwrap_or_default();
        let day = plan.setting.zone.to_datetime(start).date();
        let grain = Grain::named(unit).unwrap_or(Grain::Week);
        let cells = std::iter::once(count(size, &members)).chain((0..periods).map(cell));
        CardRow {
            heading: Some(headings::period(plan, grain, day)),
            cells: cells.collect(),
        }
    };
    let later = (0..periods).map(|at| named(format!("{} {at}", headings::title(unit))));
    Ok(CardResult {
        metric: format!("{} {verb} in each {unit} after their start", noun(plan)),
        row_heading: headings::title(&format!("begun_{unit}")),
        columns: std::iter::once(named(noun(plan))).chain(later).collect(),
        rows: cohorts.iter().map(row).collect(),
        ..Default::default()
    })
}
