//! Chooses the routes that a draft follows. A *route* is a path up to its goal, without repeats
//! and without returns to earlier steps.

use super::{ObservedPaths, PathSelection};
use crate::log::{Activity, Log};
use crate::report::ReportError;
use crate::report::variants::PathCounts;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// A route that a smaller share of the customers took is rare.
const MIN_ROUTE_SHARE_PERCENT: u64 = 1;

/// A route, and the number of customers who took it.
type RouteWithCount<'a> = (Vec<&'a str>, u64);

/// The routes of a draft.
pub(super) struct ChosenRoutes<'a> {
    /// The most frequent comes first.
    pub chosen: Vec<RouteWithCount<'a>>,
    /// Their steps in order of first appearance, followed by the goals.
    pub steps: Vec<&'a str>,
}

impl<'a> ChosenRoutes<'a> {
    /// Returns `None` if nobody took the selected paths.
    pub fn choose(
        paths: &'a ObservedPaths<'_>,
        along: &PathSelection,
    ) -> Result<Option<ChosenRoutes<'a>>, ReportError> {
        let count = || PathCounts::new(&paths.selected);
        let select = |counts| select_routes(paths, counts, along);
        let selected =
            paths.source.scope(&paths.selected).fold_and_finish("routes", count, select)?;
        let chosen: Vec<RouteWithCount<'a>> = selected
            .iter()
            .map(|(route, customers)| (route_of(paths, &paths.selected_steps, route), *customers))
            .collect();

        let mut seen = BTreeSet::new();
        let mut steps = Vec::from_iter(chosen.iter().flat_map(|(route, _)| route).copied());
        steps.retain(|step| !paths.is_goal(step) && seen.insert(*step));
        steps.extend(paths.goals.iter().map(String::as_str));
        Ok((!chosen.is_empty()).then_some(ChosenRoutes { chosen, steps }))
    }

    pub fn customer_count(&self) -> u64 {
        self.chosen.iter().map(|(_, customers)| customers).sum()
    }

    pub fn any_starts_at(&self, step: &str) -> bool {
        self.chosen.iter().any(|(route, _)| route[0] == step)
    }

    pub fn any_ends_at(&self, step: &str) -> bool {
        self.chosen.iter().any(|(route, _)| route[route.len() - 1] == step)
    }

    /// The steps that directly follow one, and how often, the most frequent first.
    pub fn steps_after(&self, step: &str) -> Vec<(&'a str, u64)> {
        let mut counts: BTreeMap<&'a str, u64> = BTreeMap::new();
        for (route, customers) in &self.chosen {
            for pair in route.windows(2).filter(|pair| pair[0] == step) {
                *counts.entry(pair[1]).or_default() += customers;
            }
        }
        let mut next = Vec::from_iter(counts);
        next.sort_by_key(|(_, times)| Reverse(*times));
        next
    }
}

/// The routes that `along` asks for, with their steps numbered as in `selected_steps`.
fn select_routes(
    paths: &ObservedPaths<'_>,
    taken: PathCounts,
    along: &PathSelection,
) -> Vec<(Vec<Activity>, u64)> {
    let steps = &paths.selected_steps;
    let taken = taken.into_ranked();
    let numbers = Vec::from_iter(taken.names.iter().map(|name| steps.find_activity(name)));
    let mut counts: BTreeMap<Vec<&str>, u64> = BTreeMap::new();
    for variant in taken.all {
        let path = Vec::from_iter(variant.path.iter().filter_map(|step| numbers[*step as usize]));
        *counts.entry(route_of(paths, steps, &path)).or_default() += variant.cases;
    }
    let mut chosen = Vec::from_iter(counts.into_iter().filter(|(route, _)| !route.is_empty()));
    chosen.sort_by_key(|(_, customers)| Reverse(*customers));

    match along {
        PathSelection::Top(most) => keep_common_routes(&mut chosen, paths, *most),
        PathSelection::Listed(listed) => {
            let wanted = Vec::from_iter(listed.iter().filter_map(|names| {
                let path = names.iter().map(|name| steps.find_activity(name));
                Some(route_of(paths, steps, &path.collect::<Option<Vec<_>>>()?))
            }));
            chosen.retain(|(route, _)| wanted.contains(route));
        }
    }

    let number =
        |route: &[&str]| route.iter().filter_map(|step| steps.find_activity(step)).collect();
    chosen.iter().map(|(route, customers)| (number(route), *customers)).collect()
}

/// The route of one of a log's paths. A goal starts no journey, so leading goals are skipped.
pub(super) fn route_of<'a>(
    paths: &ObservedPaths<'_>,
    log: &'a Log,
    path: &[Activity],
) -> Vec<&'a str> {
    let steps = path.iter().map(|activity| log.name(*activity));
    let recognised = steps.filter(|step| paths.triggers.has_triggers_for(step));
    let mut route = Vec::from_iter(recognised.skip_while(|step| paths.is_goal(step)));
    if let Some(goal) = route.iter().position(|step| paths.is_goal(step)) {
        route.truncate(goal + 1);
    }

    // Without a goal, nothing says that a return is no progress.
    if !paths.goals.is_empty() {
        let mut furthest = None;
        route.retain(|step| {
            let rank = paths.order.rank(step);
            let is_return = rank.is_some() && rank <= furthest;
            furthest = furthest.max(rank);
            !is_return
        });
    }
    route.dedup();
    route
}

/// Keeps the `most` frequent routes. If any converts, the most frequent of those is among them, and
/// the others are not rare and start where a conversion did.
fn keep_common_routes(
    routes: &mut Vec<RouteWithCount<'_>>,
    paths: &ObservedPaths<'_>,
    most: usize,
) {
    let converts = |route: &[&str]| route.last().is_some_and(|step| paths.is_goal(step));
    let Some(best) = routes.iter().find(|(route, _)| converts(route)).cloned() else {
        routes.truncate(most);
        return;
    };

    let converting = routes.iter().filter(|(route, _)| converts(route));
    let starts: BTreeSet<&str> = converting.map(|(route, _)| route[0]).collect();
    routes.retain(|(route, _)| starts.contains(route[0]));

    let everyone: u64 = routes.iter().map(|(_, customers)| customers).sum();
    routes.retain(|(route, customers)| {
        *route != best.0 && customers * 100 >= everyone * MIN_ROUTE_SHARE_PERCENT
    });
    routes.insert(0, best);
    routes.truncate(most);
    routes.sort_by_key(|(_, customers)| Reverse(*customers));
}
