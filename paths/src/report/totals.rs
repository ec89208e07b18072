//! Single numbers for a whole log.

use super::scope::Sum;
use super::statistics::{decimal, share, spread};
use super::{ReportError, Scope};
use crate::log::Log;
use serde_json::{Value, json};

pub(super) fn report(scope: Scope<'_>) -> Result<Value, ReportError> {
    let (log, goals, measure) = (scope.log, scope.goals(), scope.measure()?);
    let mut durations = Vec::with_capacity(log.cases());
    let (mut converted, mut not_numeric) = (0_u64, 0_u64);
    let mut sum = Sum::default();
    let mut range: Option<(i128, i128)> = None;
    log.each(|case| {
        durations.push(case.duration());
        if let Some(goals) = &goals {
            converted += u64::from(goals.first(case.activities).is_some());
        }
        if let Some(measure) = &measure {
            not_numeric += u64::from(measure.is_text(case));
            sum.add(measure.amount(case));
            if let Some(amount) = measure.amount(case) {
                let (min, max) = range.unwrap_or((amount, amount));
                range = Some((min.min(amount), max.max(amount)));
            }
        }
    });
    let mut found = json!({
        "cases": log.cases(),
        "customers": customers(log),
        "events": log.events(),
        "duration": spread(&mut durations),
    });
    if goals.is_some() {
        found["converted"] = converted.into();
        found["conversion"] = share(converted, log.cases() as u64);
    }
    if measure.is_some() {
        let mut value = sum.to_json();
        value["min"] = range.map(|(min, _)| decimal(min)).into();
        value["max"] = range.map(|(_, max)| decimal(max)).into();
        value["not_numeric"] = not_numeric.into();
        found["value"] = value;
    }
    Ok(found)
}

/// Counts distinct customers. A customer's paths are adjacent in a log.
pub(super) fn customers(log: &Log) -> u64 {
    let (mut count, mut key, mut name) = (0, None, String::new());
    log.each(|case| {
        if key != Some(case.whose.key) || name != case.whose.name {
            count += 1;
            key = Some(case.whose.key);
            name.clear();
            name.push_str(case.whose.name);
        }
    });
    count
}
