//! Warns about the amounts that sums leave out or may count twice.

use super::{Warning, count_have_phrase};
use crate::log::Case;
use crate::query::{CountingRules, GroupBy};
use crate::report::amounts::{Amount, AmountAudit, Measure};
use crate::report::counter::EventCounter;
use crate::report::parts::FilteredLogs;
use crate::report::touches::TouchFinder;
use crate::report::{QueryScope, ReportError};
use std::collections::BTreeSet;

/// `is_wanted` says whether a report was requested.
pub(super) fn warnings(
    parts: &FilteredLogs<'_>,
    is_wanted: impl Fn(&str) -> bool,
    has_attribution: bool,
) -> Result<Vec<Warning>, ReportError> {
    let query = parts.unfiltered().query;
    let mut found = Vec::new();
    let name = query.measure.as_deref().unwrap_or_default();

    let pivot = query.pivot.as_ref().map(|_| ("pivot", query.pivot_counting_rules()));
    let sums = pivot.into_iter().chain([("totals", query.totals_counting_rules())]);
    for (report, counting) in
        sums.filter(|(report, _)| query.measure.is_some() && is_wanted(report))
    {
        let scope = parts.scope(report)?;
        let counter = EventCounter::new(scope, counting)?;
        let Some(measure) = &counter.measure else {
            continue;
        };

        let by_activity =
            report == "pivot" && query.pivot_axes().any(|by| *by == GroupBy::Activity);
        found.extend(if counter.sums_events {
            event_sum_warnings(scope, (&counter, measure), counting, by_activity)
        } else {
            path_sum_warnings(scope, &counter, measure, name)
        });

        found.extend(currency_warning(scope, |case, summed| {
            if counter.path_amount(case).and_then(Amount::number).is_some() {
                summed.extend(counter.counted_events(case).next().map(|_| case.times.len() - 1));
            }
            counter.for_each_amount(case, |one, amount| {
                summed.extend(amount.number().map(|_| one.event))
            });
        }));
    }

    if has_attribution {
        found.extend(conversion_warnings(parts.scope("attribution")?, name)?);
    }
    Ok(found)
}

fn event_sum_warnings(
    scope: QueryScope<'_>,
    (counter, measure): (&EventCounter, &Measure),
    counting: CountingRules<'_>,
    by_activity: bool,
) -> Vec<Warning> {
    let name = scope.query.measure.as_deref().unwrap_or_default();
    let mut audits = vec![AmountAudit::default(); scope.log.names().len()];
    scope.for_each_case(|case| {
        counter.for_each_amount(case, |one, amount| {
            audits[case.activities[one.event] as usize].add(measure, case, one.event, amount);
        });
    });

    // Activities that never have an amount deserve a warning only if the query lists them.
    let is_named = !counting.activities.is_empty();
    let (audits, activities): (Vec<AmountAudit>, Vec<&str>) = audits
        .into_iter()
        .zip(scope.log.names())
        .filter(|(audit, _)| is_named || audit.has_values())
        .map(|(audit, activity)| (audit, &**activity))
        .unzip();
    let audit = audits.into_iter().fold(AmountAudit::default(), AmountAudit::merge);

    let mut found = audit_warnings(audit, name, is_named);
    if !is_named
        && !by_activity
        && let [first, second, ..] = &activities[..]
    {
        let message = format!(
            "sums combine the values of {name:?} from {} activities, including {first:?} and {second:?}; to add only some, \
             list them in `activities`",
            activities.len()
        );
        found.push(Warning::new("several_activities", message).with_subject(name, false));
    }
    found
}

fn audit_warnings(audit: AmountAudit, name: &str, is_named: bool) -> Vec<Warning> {
    let mut found = Vec::new();
    let mut warn = |kind: &'static str, count: u64, message: String| {
        if count > 0 {
            found.push(Warning::new(kind, message).with_subject(name, false));
        }
    };

    let message = format!(
        "{} no value of {name:?}; each event adds only its own, so these are left out of sums and means",
        count_have_phrase(audit.missing, "event")
    );
    warn("missing_amount", audit.missing, message);

    let message = format!(
        "{} a value of {name:?} that is not a number and is left out of sums",
        count_have_phrase(audit.texts, "event")
    );
    warn("not_numeric", audit.texts, message);

    let message = format!(
        "{} a value of {name:?} from earlier in the path; each amount counts once",
        count_have_phrase(audit.carried, "event")
    );
    warn("carried_amount", audit.carried, message);

    let message = format!(
        "{} a value of {name:?} that an earlier event has already added; each amount counts once",
        count_have_phrase(audit.repeated, "event")
    );
    warn("repeated_amount", audit.repeated, message);

    if is_named {
        let message = format!(
            "{} no amount, because no event of that activity carries {name:?}, and the path's value was missing or \
             already counted",
            count_have_phrase(audit.empty, "event")
        );
        warn("missing_amount", audit.empty, message);
    }
    found
}

fn path_sum_warnings(
    scope: QueryScope<'_>,
    counter: &EventCounter,
    measure: &Measure,
    name: &str,
) -> Vec<Warning> {
    let goals = scope.goals();
    let mut texts = 0_u64;
    let mut repeats = 0_u64;
    let mut inherited = 0_u64;
    let mut previous = (0, None);

    scope.for_each_case(|case| {
        if counter.counted_events(case).next().is_none() {
            return;
        }
        let amount = measure.path_amount(case);
        texts += u64::from(amount == Amount::Text);

        let is_goal = |activity: &&u32| goals.as_ref().is_some_and(|g| g.contains(**activity));
        let conversions = case.activities.iter().filter(is_goal).take(2).count();
        repeats += u64::from(conversions > 1);

        // A variable keeps its value from one of a customer's paths to the next, so a sum can count
        // one order twice.
        let amount = amount.number();
        let (path, earlier) = std::mem::replace(&mut previous, (case.path, amount));
        // If a filter has removed the previous path, its value is unknown.
        let is_new = case.path == 1 || path + 1 == case.path && earlier != amount;
        inherited += u64::from(amount.is_some() && !is_new && conversions == 0);
    });

    let mut found = Vec::new();
    if texts > 0 {
        let message = format!(
            "{} a value of {name:?} that is not a number and is left out of sums",
            count_have_phrase(texts, "path")
        );
        found.push(Warning::new("not_numeric", message).with_subject(name, false));
    }
    found.extend(repeat_conversions_warning(repeats));
    if inherited > 0 {
        let message = format!(
            "sums may be too high, because {} a value of {name:?} that may be left over from the customer's previous path; \
             to avoid this, include only converted paths, or those with the activity that sets it",
            count_have_phrase(inherited, "path")
        );
        found.push(Warning::new("inherited_values", message).with_subject(name, false));
    }
    found
}

fn conversion_warnings(scope: QueryScope<'_>, name: &str) -> Result<Vec<Warning>, ReportError> {
    let options = scope.query.attribution.clone().unwrap_or_default();
    let channels = TouchFinder::new(scope, &options)?;
    let Some(channels @ TouchFinder { measure: Some(measure), .. }) = &channels else {
        return Ok(Vec::new());
    };
    let mut audit = AmountAudit::default();
    scope.for_each_case(|case| {
        for (goal, amount) in channels.conversions(case) {
            audit.add(measure, case, goal, amount);
        }
    });
    let mut found = audit_warnings(audit, name, true);
    found.extend(currency_warning(scope, |case, summed| {
        summed.extend(
            channels
                .conversions(case)
                .into_iter()
                .filter_map(|(goal, amount)| amount.number().map(|_| goal)),
        );
    }));
    Ok(found)
}

/// Warns about amounts that are not in the query's `currency`. `find` lists the events of a case
/// that added one.
fn currency_warning(
    scope: QueryScope<'_>,
    find: impl Fn(&Case<'_>, &mut Vec<usize>),
) -> Option<Warning> {
    let QueryScope { log, query, .. } = scope;
    let expected = query.currency.as_ref()?;
    // A measure such as `amount_usd` has been converted already.
    if has_word(query.measure.as_ref()?, expected) {
        return None;
    }

    let columns: Vec<usize> = query
        .currency_fields()
        .into_iter()
        .filter_map(|field| log.property_column(&field.key()))
        .collect();
    let texts: Vec<&str> = log.values().collect();
    let mut summed = Vec::new();
    let mut others = BTreeSet::<&str>::new();

    scope.for_each_case(|case| {
        find(case, &mut summed);
        for event in summed.drain(..) {
            let mut stated = columns
                .iter()
                .map(|column| texts[case.value(event, *column).latest() as usize].trim());
            others.extend(
                stated
                    .find(|text| !text.is_empty())
                    .filter(|text| !text.eq_ignore_ascii_case(expected)),
            );
        }
    });

    let listed = Vec::from_iter(others.into_iter().take(5)).join(", ");
    let message = format!(
        "amounts in {listed} are counted as {expected} without being converted; select one currency with `where`"
    );
    (!listed.is_empty()).then(|| Warning::new("other_currencies", message))
}

/// Whether a name in snake case or camel case contains a word, ignoring case.
fn has_word(name: &str, wanted: &str) -> bool {
    let mut spaced = String::new();
    for (at, letter) in name.char_indices() {
        let before = &name[..at];
        let after = &name[at + letter.len_utf8()..];
        if letter.is_uppercase()
            && (before.ends_with(char::is_lowercase) || after.starts_with(char::is_lowercase))
        {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    spaced
        .split(|letter: char| !letter.is_alphabetic())
        .any(|word| word.eq_ignore_ascii_case(wanted))
}

fn repeat_conversions_warning(paths: u64) -> Option<Warning> {
    let message = format!(
        "{} several conversions, but each path counts once; to count every conversion, limit a sum to the goal's \
         `activities`, or use a path definition that ends paths at the goal",
        count_have_phrase(paths, "path")
    );
    (paths > 0).then(|| Warning::new("repeat_conversions", message))
}

#[cfg(test)]
mod tests {
    use super::has_word;

    #[test]
    fn a_currency_code_matches_only_a_whole_word_of_a_measure_name() {
        for name in ["event.net_eur", "netEur", "netEUR", "eurNet", "EURNet"] {
            assert!(has_word(name, "EUR"), "{name}");
        }
        for name in ["event.valeur", "VALEUR", "netEurope", "coût"] {
            assert!(!has_word(name, "EUR"), "{name}");
        }
    }
}
