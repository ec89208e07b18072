//! Warns about the amounts that a sum leaves out because of their currency, or that it mixes.

use super::{CheckResult, Warning};
use crate::log::Case;
use crate::report::QueryScope;
use crate::report::amounts::Amount;
use crate::report::currencies::CurrencyReader;
use crate::report::statistics::from_millionths;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The most currencies that are told apart. More can only come from a field that is not a currency.
const MAX_CURRENCIES: usize = 200;
/// The most currencies that a warning names.
const MAX_LISTED_CURRENCIES: usize = 20;

/// The number of amounts and their sum, by currency.
type CurrencyTotals = BTreeMap<String, (u64, i128)>;

/// `find` lists the amounts of a case, each with the position of its event.
pub(super) fn currency_warnings(
    scope: QueryScope<'_>,
    find: impl Fn(&Case<'_>, &mut Vec<(usize, Amount)>),
) -> CheckResult {
    let selected = scope.query.selected_currency();
    if selected.is_none() && !scope.query.may_mix_currencies() {
        return Ok(Vec::new());
    }

    let totals = scope.fold("currencies", || add_up_currencies(scope, find))?;
    let mut totals = Vec::from_iter(totals.into_iter().take(MAX_CURRENCIES));
    totals.retain(|(code, _)| selected.is_none_or(|own| !code.eq_ignore_ascii_case(own)));
    totals.sort_by_key(|(_, (count, _))| Reverse(*count));
    totals.truncate(MAX_LISTED_CURRENCIES);

    let codes = Vec::from_iter(totals.iter().map(|(code, _)| code.as_str())).join(", ");
    let warning = match selected {
        Some(selected) if !totals.is_empty() => {
            let sums =
                totals.iter().map(|(code, (_, sum))| format!("{} {code}", from_millionths(*sum)));
            let sums = Vec::from_iter(sums).join(", ");
            let message = format!(
                "amounts in currencies other than {selected} are left out; they add up to {sums}"
            );
            Some(Warning::new("other_currencies", message))
        }
        None if totals.len() > 1 => {
            let message = format!(
                "amounts in {codes} are added up without being converted; select one with `currency`"
            );
            Some(Warning::new("mixed_currencies", message).with_subject(&codes, false))
        }
        _ => None,
    };
    Ok(Vec::from_iter(warning))
}

fn add_up_currencies(
    scope: QueryScope<'_>,
    find: impl Fn(&Case<'_>, &mut Vec<(usize, Amount)>),
) -> CurrencyTotals {
    let reader = CurrencyReader::new(scope);
    let mut by_value: BTreeMap<u32, (u64, i128)> = BTreeMap::new();
    let mut amounts = Vec::new();
    scope.for_each_case(|case| {
        find(case, &mut amounts);
        for (event, amount) in amounts.drain(..) {
            if let Amount::Number(number) | Amount::Foreign(number) = amount {
                let (count, sum) = by_value.entry(reader.read(case, event)).or_default();
                *count += 1;
                *sum += number;
            }
        }
    });

    let texts: Vec<&str> = scope.log.values().collect();
    let mut totals = CurrencyTotals::new();
    for (value, (count, sum)) in by_value.into_iter().filter(|(value, _)| *value != 0) {
        let total = totals.entry(texts[value as usize].trim().to_uppercase()).or_default();
        *total = (total.0 + count, total.1 + sum);
    }
    totals.remove("");
    totals.into_iter().take(MAX_CURRENCIES).collect()
}
