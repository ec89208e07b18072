//! Single numbers for a whole log.

use super::scope::Sum;
use super::statistics::{decimal, share, spread};
use super::types::{TotalAmounts, Totals};
use super::{ReportError, Scope};
use crate::log::Log;

pub(super) fn report(scope: Scope<'_>) -> Result<Totals, ReportError> {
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
    Ok(Totals {
        cases: log.cases() as u64,
        customers: customers(log),
        events: log.events(),
        duration: spread(&mut durations),
        converted: goals.is_some().then_some(converted),
        conversion: goals.map(|_| share(converted, log.cases() as u64)),
        value: measure.map(|_| TotalAmounts {
            amounts: sum.amounts(),
            min: range.map(|(min, _)| decimal(min)),
            max: range.map(|(_, max)| decimal(max)),
            not_numeric,
        }),
    })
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
