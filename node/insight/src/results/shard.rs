//! Reads one shard's sums into a response.

use super::revenue::{add_revenue, currency_results};
use super::scope::Scope;
use crate::goals::signal_goal;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::results::{self, GoalSums, Progress, WorkspaceSums};
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::results::from_millionths;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::reports::tally::hourly::HOUR;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;

/// Returns the figures of all time and of each period, or else the progress of their counting.
pub(super) fn read(
    api: &ApiContext,
    shard: &Shard,
    space: &str,
    scope: &Scope,
    periods: &[v1::GoalSpan],
) -> v1::GetResultsResponse {
    let view = api.catalog.newest_view();
    let workspace = view.workspace_or_empty(space);
    let progress = results::progress(&shard.context, space, &workspace.results);
    let lacks_goal = scope.journey.iter().any(|name| progress.uncounted_goals.contains(name));
    if !progress.is_revenue_counted || lacks_goal {
        let progress = v1::ResultsProgress { share: progress.share, awaits_upgrade: false };
        return v1::GetResultsResponse { progress: Some(progress), ..Default::default() };
    }

    let spans = std::iter::once(None).chain(periods.iter().map(Some));
    let mut all = Vec::from_iter(spans.map(|span| empty_period(scope, span)));
    results::with_sums(&shard.context, space, |sums| {
        add_revenue_sums(&mut all, sums, workspace, scope);
        add_goal_sums(&mut all, sums, workspace, scope, &progress);
    });

    let broadcast = scope.journey.as_deref().and_then(broadcast_of_journey);
    let has_links = |name: &&str| {
        workspace.broadcasts.get(*name).is_some_and(|record| results::counts_links(record))
    };
    let mut all = all.into_iter();
    v1::GetResultsResponse {
        current: all.next(),
        periods: all.collect(),
        links: broadcast.filter(has_links).map(|name| read_links(shard, space, name)),
        ..Default::default()
    }
}

fn empty_period(scope: &Scope, span: Option<&v1::GoalSpan>) -> v1::ResultsPeriod {
    let mut period = v1::ResultsPeriod {
        from: span.map(|span| span.from),
        to: span.map(|span| span.to),
        ..Default::default()
    };
    if let Some(journey) = &scope.journey {
        journey_results(&mut period, journey);
    }
    period
}

/// A period's bounds, or `None` for all time.
fn bounds(period: &v1::ResultsPeriod) -> Option<(Time, Time)> {
    period.from.zip(period.to).map(|(from, to)| (Time(from), Time(to.max(from))))
}

/// Finds or adds the entry of a journey, or of the broadcast that it was generated for.
fn journey_results<'a>(
    period: &'a mut v1::ResultsPeriod,
    journey: &str,
) -> &'a mut v1::JourneyResults {
    match broadcast_of_journey(journey) {
        Some(broadcast) => period.broadcasts.entry(broadcast.to_owned()).or_default(),
        None => period.journeys.entry(journey.to_owned()).or_default(),
    }
}

/// Finds or adds the revenue of one of a journey's emails.
pub(super) fn email_revenue(
    results: &mut v1::JourneyResults,
    email: v1::GoalEmail,
) -> &mut Vec<v1::CurrencyResults> {
    let email = Some(email);
    let position = results.emails.iter().position(|one| one.email == email).unwrap_or_else(|| {
        results.emails.push(v1::EmailResults { email, revenue: Vec::new() });
        results.emails.len() - 1
    });
    &mut results.emails[position].revenue
}

fn add_revenue_sums(
    periods: &mut [v1::ResultsPeriod],
    sums: &WorkspaceSums,
    workspace: &WorkspaceView,
    scope: &Scope,
) {
    let main_currency = workspace.purchase_rules.main_currency().unwrap_or_default();
    let requested = scope.journey.as_ref().filter(|name| broadcast_of_journey(name).is_none());
    let requested_view = requested.and_then(|name| workspace.journeys.get(name));

    for (key, series) in &sums.revenue {
        let (email, rule) = key.credit.as_ref().map(|(email, rule)| (email, *rule)).unzip();
        if !scope.includes_credit(email) {
            continue;
        }
        let currency = if key.currency.is_empty() { main_currency } else { &key.currency };
        let listed_email = email.filter(|_| requested.is_some());
        let row = listed_email.map(|email| scope.reported_email(requested_view, email));

        for period in &mut *periods {
            let sum = bounds(period).map_or(series.total(), |(from, to)| series.during(from, to));
            if sum.orders == 0 {
                continue;
            }
            let orders = v1::OrderTotal {
                orders: to_count(sum.orders),
                amount: from_millionths(sum.amount),
                without_amount: to_count(sum.without_amount),
            };
            let added = currency_results(currency, rule, orders);

            add_revenue(&mut period.revenue, &added);
            let Some(email) = email else { continue };
            let results = journey_results(period, &email.journey);
            add_revenue(&mut results.revenue, &added);
            if let Some(row) = &row {
                add_revenue(email_revenue(results, row.clone()), &added);
            }
        }
    }
}

fn add_goal_sums(
    periods: &mut [v1::ResultsPeriod],
    sums: &WorkspaceSums,
    workspace: &WorkspaceView,
    scope: &Scope,
    progress: &Progress,
) {
    let now = clock::wall();
    for (name, _) in workspace.results.goal_fingerprints() {
        if !scope.includes(name, scope.version) {
            continue;
        }
        let journey = workspace.journeys.get(name);
        let goal = journey.and_then(|journey| signal_goal(journey, journey.live));
        let within = goal.and_then(|goal| goal.within.as_ref()).map(|(span, _)| *span);
        let versions = sums.goals.range((name.to_owned(), 0)..=(name.to_owned(), u32::MAX));
        let versions = versions.filter(|((_, version), _)| scope.includes(name, *version));

        for period in &mut *periods {
            let mut counts = v1::GoalCounts::default();
            for (_, runs) in versions.clone() {
                add_runs(&mut counts, runs, bounds(period), within, now);
            }
            let is_counted = !progress.uncounted_goals.contains(name);
            journey_results(period, name).goal = is_counted.then_some(counts);
        }
    }
}

/// `within` is the goal's period.
fn add_runs(
    counts: &mut v1::GoalCounts,
    runs: &GoalSums,
    bounds: Option<(Time, Time)>,
    within: Option<Span>,
    now: Time,
) {
    let found = bounds.map_or(runs.counts.total(), |(from, to)| runs.counts.during(from, to));
    counts.executions += to_count(found.executions);
    counts.reached += to_count(found.reached);
    counts.reached_before_message += to_count(found.before_message);
    counts.reached_in_period += to_count(found.conversions);

    // Entries are kept by the hour, so this includes all of the oldest hour that has open ones.
    let open_since = within.map(|within| Time(now.0.saturating_sub(within.0).saturating_sub(HOUR)));
    let open_in_period = bounds.map_or(u64::MAX, |(from, to)| {
        let from = open_since.map_or(from, |since| since.clamp(from, to));
        to_count(runs.counts.during(from, to).open)
    });
    counts.pending += runs.pending(now).min(open_in_period);
}

fn read_links(shard: &Shard, space: &str, broadcast: &str) -> v1::LinkResults {
    let counted = results::link_clicks(&shard.context, space, broadcast);
    let links = counted.links.into_iter().map(|(url, clicks)| v1::LinkClicks { url, clicks });
    v1::LinkResults { links: links.collect(), other_clicks: counted.other }
}

fn to_count(sum: i64) -> u64 {
    u64::try_from(sum).unwrap_or_default()
}
