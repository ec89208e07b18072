//! Single numbers for a whole log.

use super::amounts::{Amount, Sum};
use super::counter::EventCounter;
use super::statistics::{from_millionths, share, spread};
use super::types::{TotalAmounts, Totals};
use super::{QueryScope, ReportError};
use crate::log::{Case, Log};

pub(super) fn report(scope: QueryScope<'_>) -> Result<Totals, ReportError> {
    let counter = EventCounter::new(scope, scope.query.totals_counting_rules())?;
    let goals = scope.goals();

    let mut durations = Vec::new();
    let mut customers = CustomerNumbering::default();
    let mut events = 0_u64;
    let mut converted = 0_u64;
    let mut not_numeric = 0_u64;
    let mut sum = Sum::default();
    let mut merged = 0;
    let mut range: Option<(i128, i128)> = None;

    scope.for_each_case(|case| {
        let counted = counter.counted_events(case).count() as u64;
        if counted == 0 {
            return;
        }

        events += counted;
        customers.number(case);
        durations.push(counter.duration(case));
        merged += u64::from(case.is_merged());
        if let Some(goals) = &goals {
            converted += u64::from(goals.conversion_index(case).is_some());
        }

        let mut add = |amount: Amount| {
            not_numeric += u64::from(amount == Amount::Text);
            if let Some(amount) = amount.number() {
                sum.add(amount, durations.len() as u32);
                let (min, max) = range.unwrap_or((amount, amount));
                range = Some((min.min(amount), max.max(amount)));
            }
        };
        match counter.path_amount(case) {
            Some(amount) => add(amount),
            None => counter.for_each_amount(case, |_, amount| add(amount)),
        }
    });

    let cases = durations.len() as u64;
    Ok(Totals {
        cases,
        customers: customers.count.into(),
        events,
        duration: spread(&mut durations),
        converted: goals.is_some().then_some(converted),
        conversion: goals.map(|_| share(converted, cases - merged)),
        value: counter.measure.map(|_| TotalAmounts {
            amounts: sum.amounts(),
            min: range.map(|(min, _)| from_millionths(min)),
            max: range.map(|(_, max)| from_millionths(max)),
            not_numeric,
        }),
    })
}

/// Numbers customers from 1, relying on their paths being adjacent in a log.
#[derive(Default)]
pub(super) struct CustomerNumbering {
    count: u32,
    key: Option<u64>,
    name: String,
}

impl CustomerNumbering {
    /// The number of the next case's customer.
    pub fn number(&mut self, case: &Case<'_>) -> u32 {
        if self.key != Some(case.id.key) || self.name != case.id.name {
            self.count += 1;
            self.key = Some(case.id.key);
            self.name.clear();
            self.name.push_str(case.id.name);
        }
        self.count
    }
}

/// Counts distinct customers.
pub(super) fn count_customers(log: &Log) -> u64 {
    let mut customers = CustomerNumbering::default();
    log.for_each_case(|case| {
        customers.number(case);
    });
    customers.count.into()
}
