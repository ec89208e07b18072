//! Finds the currency of an event's amount, so that sums can keep to one.

use super::QueryScope;
use super::amounts::Amount;
use crate::log::Case;

/// Reads the currencies that events state.
pub(super) struct CurrencyReader {
    columns: Vec<usize>,
    /// The query's lower bound. The history before it may not have been read, so it must not count.
    since: Option<i64>,
}

impl CurrencyReader {
    pub fn new(scope: QueryScope<'_>) -> CurrencyReader {
        let fields = scope.query.currency_fields();
        let columns = fields.iter().filter_map(|field| scope.log.property_column(&field.key()));
        CurrencyReader {
            columns: columns.collect(),
            since: scope.query.earliest_needed_event_time(),
        }
    }

    /// The number of the value that gives an event's currency, or 0 if there is none. An event
    /// that states none has the latest one before it.
    pub fn read(&self, case: &Case<'_>, event: usize) -> u32 {
        let own = self.columns.iter().map(|column| case.value(event, *column).uninherited_value());
        let inherited = self.columns.iter().map(|column| self.latest_value(case, event, *column));
        own.chain(inherited).find(|value| *value != 0).unwrap_or_default()
    }

    fn latest_value(&self, case: &Case<'_>, event: usize, column: usize) -> u32 {
        let latest = case.value(event, column).latest();
        let Some(since) = self.since.filter(|_| latest != 0) else {
            return latest;
        };
        let mut recent = (0..=event).rev().take_while(|at| case.times[*at] >= since);
        let is_recent = recent.any(|at| case.value(at, column).uninherited_value() != 0);
        if is_recent { latest } else { 0 }
    }
}

/// Sets apart the amounts that are not in the query's currency.
pub(super) struct CurrencyFilter {
    reader: CurrencyReader,
    /// Indexed by the number of a value.
    is_foreign: Vec<bool>,
}

impl CurrencyFilter {
    /// Returns `None` unless the query selects a currency.
    pub fn new(scope: QueryScope<'_>) -> Option<CurrencyFilter> {
        let selected = scope.query.selected_currency()?;
        let codes = scope.log.values().map(str::trim);
        let is_foreign = codes.map(|code| !code.is_empty() && !code.eq_ignore_ascii_case(selected));
        Some(CurrencyFilter {
            reader: CurrencyReader::new(scope),
            is_foreign: is_foreign.collect(),
        })
    }

    pub fn apply(&self, case: &Case<'_>, event: usize, amount: Amount) -> Amount {
        match amount {
            Amount::Number(number) if self.is_foreign[self.reader.read(case, event) as usize] => {
                Amount::Foreign(number)
            }
            amount => amount,
        }
    }
}
