//! Measures how closely cases follow the given model or, without one, the most frequent variants.

use super::align::Aligner;
use super::statistics::share;
use super::types::{Alignment, Conformance, ConformanceModel, EdgeCheck, PairCount};
use super::variants::{PathCounts, RankedPaths, Variant};
use super::{QueryScope, ReportError};
use crate::log::{Activity, Log};
use crate::query;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of variants from which the default model is built.
const MAX_MODEL_VARIANTS: usize = 10;
/// The default number of deviating edges to list.
const DEFAULT_DEVIATIONS_LISTED: usize = 50;
/// The number of variants whose alignment cost is listed.
const MAX_VARIANT_COSTS_LISTED: usize = 50;
/// By default, alignment is skipped if the total length of all variants exceeds this.
const DEFAULT_MAX_ALIGNED_EVENTS: u64 = 400_000;

/// The allowed edges, first activities and last activities.
#[derive(Default)]
pub(super) struct Model {
    pub edges: BTreeSet<(Activity, Activity)>,
    pub starts: BTreeSet<Activity>,
    pub ends: BTreeSet<Activity>,
}

impl Model {
    /// Resolves the query's model against a log, dropping the activities that never occur in it.
    fn from_query(log: &Log, given: &query::Model) -> Model {
        let numbers =
            |names: &[String]| names.iter().filter_map(|name| log.find_activity(name)).collect();
        let edges = given.edges.iter();
        Model {
            edges: edges
                .filter_map(|(from, to)| Some((log.find_activity(from)?, log.find_activity(to)?)))
                .collect(),
            starts: numbers(&given.starts),
            ends: numbers(&given.ends),
        }
    }

    fn from_variants(variants: &[Variant]) -> Model {
        let mut model = Model::default();
        for variant in variants {
            model.starts.extend(variant.path.first());
            model.ends.extend(variant.path.last());
            let pairs = variant.path.windows(2).map(|two| (two[0], two[1]));
            model.edges.extend(pairs);
        }
        model
    }

    fn to_report_model(&self, log: &Log) -> ConformanceModel {
        let name = |activity: &Activity| log.name(*activity).to_owned();
        ConformanceModel {
            edges: self.edges.iter().map(|(from, to)| (name(from), name(to))).collect(),
            starts: self.starts.iter().map(name).collect(),
            ends: self.ends.iter().map(name).collect(),
            from_top_variants: None,
            covers_cases: None,
        }
    }
}

pub(super) fn report(scope: QueryScope<'_>) -> Result<Conformance, ReportError> {
    let names = scope.fold_activity_names();
    let count_paths = || PathCounts::new(scope.log);
    let variants = scope.fold_and_finish("paths", count_paths, PathCounts::into_ranked)?;
    Ok(check_variants(&names?, &variants, scope.query))
}

/// `log` is used only for the names of the activities.
fn check_variants(log: &Log, variants: &RankedPaths, query: &query::Query) -> Conformance {
    let (model, shown) = match &query.model {
        Some(given) => {
            let model = Model::from_query(log, given);
            let shown = model.to_report_model(log);
            (model, shown)
        }
        None => {
            let top = &variants.all[..variants.count_covering_80_percent().min(MAX_MODEL_VARIANTS)];
            let model = Model::from_variants(top);
            let mut shown = model.to_report_model(log);
            shown.from_top_variants = Some(top.len() as u64);
            shown.covers_cases = Some(top.iter().map(|v| v.cases).sum());
            (model, shown)
        }
    };
    let lengths: u64 = variants.all.iter().map(|v| v.path.len() as u64).sum();
    let can_align = lengths <= query.align_limit.unwrap_or(DEFAULT_MAX_ALIGNED_EVENTS);
    Conformance {
        model: shown,
        edge_check: edge_check(
            log,
            variants,
            &model,
            query.deviations_top.unwrap_or(DEFAULT_DEVIATIONS_LISTED),
        ),
        alignment: can_align.then(|| alignment(variants, &model)),
    }
}

/// A case's start, its end and each of its steps count as one check.
fn edge_check(log: &Log, variants: &RankedPaths, model: &Model, listed: usize) -> EdgeCheck {
    let mut checks = 0;
    let mut violations = 0;
    let mut conforming = 0;
    let mut bad_edges: BTreeMap<(Activity, Activity), u64> = BTreeMap::new();
    let mut bad_starts: BTreeMap<Activity, u64> = BTreeMap::new();
    let mut bad_ends: BTreeMap<Activity, u64> = BTreeMap::new();

    for variant in &variants.all {
        checks += (variant.path.len() as u64 + 1) * variant.cases;
        let before = violations;
        let mut bad = |count: &mut u64| {
            *count += variant.cases;
            violations += variant.cases;
        };

        if let Some(start) = variant.path.first()
            && !model.starts.contains(start)
        {
            bad(bad_starts.entry(*start).or_default());
        }
        if let Some(end) = variant.path.last()
            && !model.ends.contains(end)
        {
            bad(bad_ends.entry(*end).or_default());
        }
        for two in variant.path.windows(2) {
            let pair = (two[0], two[1]);
            if !model.edges.contains(&pair) {
                bad(bad_edges.entry(pair).or_default());
            }
        }

        if violations == before {
            conforming += variant.cases;
        }
    }

    let mut bad_edges: Vec<_> = bad_edges.into_iter().collect();
    bad_edges.sort_by_key(|(_, n)| Reverse(*n));
    let bad_edges = bad_edges
        .into_iter()
        .take(listed)
        .map(|((from, to), n)| PairCount(log.name(from).to_owned(), log.name(to).to_owned(), n));
    let named = |all: BTreeMap<Activity, u64>| -> BTreeMap<String, u64> {
        all.into_iter().map(|(activity, n)| (log.name(activity).to_owned(), n)).collect()
    };

    EdgeCheck {
        checks,
        violations,
        fitness: share(checks - violations, checks),
        conforming_cases: conforming,
        bad_edges: bad_edges.collect(),
        bad_starts: named(bad_starts),
        bad_ends: named(bad_ends),
    }
}

fn alignment(variants: &RankedPaths, model: &Model) -> Alignment {
    let mut aligner = Aligner::new(model);
    let empty = aligner.cost(&[]);
    let mut costs = Vec::with_capacity(variants.len());
    let mut histogram: BTreeMap<u64, u64> = BTreeMap::new();
    let mut all_costs = 0;
    let mut all_lengths = 0;
    let mut cases = 0;
    let mut fitness = 0.0;

    for variant in &variants.all {
        let cost = aligner.cost(&variant.path);
        let length = variant.path.len() as u64 + empty;
        *histogram.entry(cost).or_default() += variant.cases;
        all_costs += cost * variant.cases;
        all_lengths += length * variant.cases;
        cases += variant.cases;
        fitness += (1.0 - cost as f64 / length as f64) * variant.cases as f64;
        costs.push(cost);
    }

    costs.truncate(MAX_VARIANT_COSTS_LISTED);
    Alignment {
        empty_trace_cost: empty,
        mean_fitness: (cases > 0).then(|| fitness / cases as f64),
        log_fitness: share(all_lengths - all_costs, all_lengths),
        cost_zero_cases: histogram.get(&0).copied().unwrap_or_default(),
        cost_histogram_cases: histogram
            .into_iter()
            .map(|(cost, cases)| (cost.to_string(), cases))
            .collect(),
        top_variant_costs: costs,
    }
}
