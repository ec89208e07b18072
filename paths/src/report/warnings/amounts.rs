//! Warns about the amounts that sums leave out or may count twice.

use super::currencies::currency_warnings;
use super::{CheckResult, Warning, combine_checks, format_count_with_verb};
use crate::log::Case;
use crate::query::{Cohorts, CountingRules, GroupBy};
use crate::report::QueryScope;
use crate::report::amounts::{Amount, AmountAudit, Measure};
use crate::report::cohorts::CohortTracker;
use crate::report::counter::EventCounter;
use crate::report::counts::key_by_activity_name;
use crate::report::merge::{Merge as _, merge_fields};
use crate::report::parts::FilteredLogs;
use crate::report::totals::CustomerNumbering;
use crate::report::touches::TouchFinder;

/// `names` are the reports that were requested, including the warnings.
pub(super) fn warnings(parts: &FilteredLogs<'_>, names: &[&str]) -> CheckResult {
    let query = parts.unfiltered().query;
    if query.measure.is_none() {
        return Ok(Vec::new());
    }
    let is_wanted = |report: &str| names.len() == 1 || names.contains(&report);
    let scope_of =
        |report: &str| parts.scope(report).map(|scope| scope.with_namespace(("amounts", report)));

    let mut checks = Vec::new();
    if query.pivot.is_some() && is_wanted("pivot") {
        let by_activity = query.pivot_axes().any(|by| *by == GroupBy::Activity);
        checks.push(sum_warnings(scope_of("pivot")?, query.pivot_counting_rules(), by_activity));
    }
    if is_wanted("totals") {
        checks.push(sum_warnings(scope_of("totals")?, query.totals_counting_rules(), false));
    }
    if names.contains(&"attribution") {
        checks.push(conversion_warnings(scope_of("attribution")?));
    }
    if let Some(options) = &query.cohorts
        && (names.contains(&"cohorts") || names.contains(&"retention"))
    {
        checks.push(cohort_warnings(scope_of("cohorts")?, options));
    }
    combine_checks(checks)
}

/// The warnings for a pivot table or the totals.
fn sum_warnings(
    scope: QueryScope<'_>,
    counting: CountingRules<'_>,
    by_activity: bool,
) -> CheckResult {
    let counter = EventCounter::new(scope, counting)?;
    let Some(measure) = &counter.measure else {
        return Ok(Vec::new());
    };

    let amounts = if counter.sums_events {
        event_sum_warnings(scope, (&counter, measure), counting, by_activity)
    } else {
        path_sum_warnings(scope, &counter, measure)
    };
    let currencies = currency_warnings(scope, |case, summed| {
        if let Some(amount) = counter.path_amount(case) {
            let is_counted = counter.counted_events(case).next().is_some();
            summed.extend(is_counted.then(|| (case.times.len() - 1, amount)));
        }
        counter.for_each_amount(case, |one, amount| summed.push((one.event, amount)));
    });
    combine_checks(vec![amounts, currencies])
}

fn event_sum_warnings(
    scope: QueryScope<'_>,
    (counter, measure): (&EventCounter, &Measure),
    counting: CountingRules<'_>,
    by_activity: bool,
) -> CheckResult {
    let name = scope.query.measure.as_deref().unwrap_or_default();
    let mut audits = scope.fold("audits", || {
        let mut audits = vec![AmountAudit::default(); scope.log.names().len()];
        scope.for_each_case(|case| {
            counter.for_each_amount(case, |one, amount| {
                audits[case.activities[one.event] as usize].add(measure, case, one.event, amount);
            });
        });
        key_by_activity_name(scope.log, audits, Some)
    })?;

    // Activities that never have an amount deserve a warning only if the query lists them.
    let is_named = !counting.activities.is_empty();
    audits.retain(|_, audit| is_named || audit.has_values());
    let activities = Vec::from_iter(audits.keys());
    let mut audit = AmountAudit::default();
    audits.values().for_each(|one| audit.merge(*one));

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
    Ok(found)
}

fn audit_warnings(audit: AmountAudit, name: &str, is_named: bool) -> Vec<Warning> {
    let noun = if name.starts_with("item.") { "item" } else { "event" };
    let mut found = Vec::new();
    let mut warn = |kind: &'static str, count: u64, message: String| {
        if count > 0 {
            found.push(Warning::new(kind, message).with_subject(name, false));
        }
    };

    let message = format!(
        "{} no value of {name:?}; each {noun} adds only its own, so these are left out of sums and means",
        format_count_with_verb(audit.missing, noun)
    );
    warn("missing_amount", audit.missing, message);

    let message = format!(
        "{} a value of {name:?} that is not a number and is left out of sums",
        format_count_with_verb(audit.texts, noun)
    );
    warn("not_numeric", audit.texts, message);

    let message = format!(
        "{} a value of {name:?} from earlier in the path; each amount counts once",
        format_count_with_verb(audit.carried, "event")
    );
    warn("carried_amount", audit.carried, message);

    let message = format!(
        "{} a value of {name:?} that an earlier event has already added; each amount counts once",
        format_count_with_verb(audit.repeated, "event")
    );
    warn("repeated_amount", audit.repeated, message);

    if is_named {
        let message = format!(
            "{} no amount, because no event of that activity carries {name:?}, and the path's value was missing or \
             already counted",
            format_count_with_verb(audit.empty, "event")
        );
        warn("missing_amount", audit.empty, message);
    }
    found
}

/// The paths whose amounts are doubtful.
#[derive(Clone, Default)]
struct PathAudit {
    texts: u64,
    /// The paths with several conversions.
    repeats: u64,
    inherited: u64,
}
merge_fields!(PathAudit { texts, repeats, inherited });

fn audit_paths(scope: QueryScope<'_>, counter: &EventCounter, measure: &Measure) -> PathAudit {
    let goals = scope.goals();
    let mut texts = 0_u64;
    let mut repeats = 0_u64;
    let mut inherited = 0_u64;
    let mut customers = CustomerNumbering::default();
    let mut previous = ((0, 0), None);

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
        let customer = customers.number(case);
        let (path, earlier) = std::mem::replace(&mut previous, ((customer, case.path), amount));
        // If a filter has removed the previous path, its value is unknown.
        let is_new = case.path <= 1 || path == (customer, case.path - 1) && earlier != amount;
        inherited += u64::from(amount.is_some() && !is_new && conversions == 0);
    });
    PathAudit { texts, repeats, inherited }
}

fn path_sum_warnings(
    scope: QueryScope<'_>,
    counter: &EventCounter,
    measure: &Measure,
) -> CheckResult {
    let name = scope.query.measure.as_deref().unwrap_or_default();
    let PathAudit { texts, repeats, inherited } =
        scope.fold("paths", || audit_paths(scope, counter, measure))?;

    let mut found = Vec::new();
    if texts > 0 {
        let message = format!(
            "{} a value of {name:?} that is not a number and is left out of sums",
            format_count_with_verb(texts, "path")
        );
        found.push(Warning::new("not_numeric", message).with_subject(name, false));
    }
    found.extend(repeat_conversions_warning(repeats));
    if inherited > 0 {
        let message = format!(
            "sums may be too high, because {} a value of {name:?} that may be left over from the customer's previous path; \
             to avoid this, include only converted paths, or those with the activity that sets it",
            format_count_with_verb(inherited, "path")
        );
        found.push(Warning::new("inherited_values", message).with_subject(name, false));
    }
    Ok(found)
}

fn conversion_warnings(scope: QueryScope<'_>) -> CheckResult {
    let options = scope.query.attribution.clone().unwrap_or_default();
    let channels = TouchFinder::new(scope, &options)?;
    let Some(channels @ TouchFinder { measure: Some(measure), .. }) = &channels else {
        return Ok(Vec::new());
    };
    listed_amount_warnings(scope, measure, |case| channels.conversions(case))
}

fn cohort_warnings(scope: QueryScope<'_>, options: &Cohorts) -> CheckResult {
    let tracker = CohortTracker::new(scope, options)?;
    let Some(measure) = tracker.measure() else {
        return Ok(Vec::new());
    };
    listed_amount_warnings(scope, measure, |case| {
        tracker.find_start(case).map(|start| tracker.amounts(case, start)).unwrap_or_default()
    })
}

/// `list_amounts` returns the position and amount of each event that a case adds to a sum.
fn listed_amount_warnings(
    scope: QueryScope<'_>,
    measure: &Measure,
    list_amounts: impl Fn(&Case<'_>) -> Vec<(usize, Amount)>,
) -> CheckResult {
    let name = scope.query.measure.as_deref().unwrap_or_default();
    let audit = scope.fold("audit", || {
        let mut audit = AmountAudit::default();
        scope.for_each_case(|case| {
            for (event, amount) in list_amounts(case) {
                audit.add(measure, case, event, amount);
            }
        });
        audit
    });
    let currencies = currency_warnings(scope, |case, summed| summed.extend(list_amounts(case)));
    combine_checks(vec![audit.map(|audit| audit_warnings(audit, name, true)), currencies])
}

fn repeat_conversions_warning(paths: u64) -> Option<Warning> {
    let message = format!(
        "{} several conversions, but each path counts once; to count every conversion, limit a sum to the goal's \
         `activities`, or use a path definition that ends paths at the goal",
        format_count_with_verb(paths, "path")
    );
    (paths > 0).then(|| Warning::new("repeat_conversions", message))
}
