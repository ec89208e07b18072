//! However customers are divided into slices, every report equals that of the whole log.

use super::shops::{DAY, query};
use serde_json::{Value, json};
use sojourn_paths::draft::{DraftError, DraftSource, Nudge, PathSelection, SlicedDraft};
use sojourn_paths::report::{self, SlicedReports};
use sojourn_paths::{
    CaseId, CaseRows, Definition, Draft, Ending, Event, Log, LogBuilder, Query, SeenSignalTypes,
    Step,
};
use std::collections::BTreeSet;

/// 1 January 2026.
const START_SECONDS: i64 = 1_767_225_600;
const COMMON_TYPES: [&str; 5] = ["mail", "visit", "cart", "paid", "shipped"];
/// Most slices lack these. One looks like a pattern.
const RARE_TYPES: [&str; 4] = ["ad", "refund", "v*", "basket"];
const PROPERTIES: [&str; 6] =
    ["amount", "event.amount", "source", "event.source", "event.page", "event.currency"];
/// Two types share a title, and one has another's name as its title.
const TITLES: [(&str, &str); 4] =
    [("mail", "Campaign"), ("ad", "Campaign"), ("basket", "cart"), ("cart", "Added")];
const DEFINITION: &str = "paths: shop
touchpoints: [mail, visit, cart, paid, shipped, ad, refund, basket]
ends: { at: [shipped], after: 5d }";

pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        (mixed >> 33) as usize % limit
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }
}

/// A shop in which each customer's events depend only on the seed and the customer's number.
#[derive(Clone, Copy)]
struct Shop {
    seed: u64,
    customers: u64,
    has_executions: bool,
}

impl Shop {
    fn log_of(self, customers: impl IntoIterator<Item = u64>) -> Log {
        let mut log = LogBuilder::with_start_times();
        log.declare_event_properties(PROPERTIES.map(str::to_owned));
        log.declare_customer_properties(["customer.plan".to_owned()]);
        customers.into_iter().for_each(|customer| self.add_customer(&mut log, customer));
        log.build()
    }

    fn add_customer(self, log: &mut LogBuilder, key: u64) {
        use Ending::{Converted, DroppedOff, InProgress, Merged, Neutral, Unknown};
        let random = &mut Random(self.seed << 32 | key);
        // Pairs of customers have the same name.
        let name = &format!("c{}", key / 2);
        let values = &[log.intern_value(random.pick(&["", "free", "pro"]))];
        let mut id = CaseId { identifier: "user", name, key, version: 0, ending: Unknown, values };

        let paths = if self.has_executions { random.pick(&[1, 2]) } else { 1 };
        for path in 1..=paths {
            if self.has_executions {
                id.version = random.pick(&[1, 2, 10]);
                id.ending = random.pick(&[InProgress, DroppedOff, Neutral, Converted, Merged]);
            }
            let rows = random_events(log, random);
            log.add_rows(id, path, &rows);
        }
    }

    fn whole_log(self) -> Log {
        self.log_of(0..self.customers)
    }

    /// Slices of very different sizes, some of them empty.
    fn random_slices(self, random: &mut Random) -> Vec<Log> {
        let count = random.pick(&[1, 2, 4, 9]);
        let mut slices = vec![Vec::new(); count];
        for customer in 0..self.customers {
            let most = random.below(count) + 1;
            slices[random.below(most)].push(customer);
        }
        slices.rotate_left(random.below(count));
        slices.into_iter().map(|customers| self.log_of(customers)).collect()
    }
}

/// Events on whole days, so that many times and waits are equal.
fn random_events(log: &mut LogBuilder, random: &mut Random) -> CaseRows {
    let mut rows = CaseRows::default();
    rows.start_case(PROPERTIES.len());
    let mut day = random.below(60) as i64;
    for _ in 0..=random.below(8) {
        let is_rare = random.below(25) == 0;
        let kind = random.pick(if is_rare { &RARE_TYPES[..] } else { &COMMON_TYPES[..] });
        let has_amount = kind == "paid" || random.below(40) == 0;
        let amount = if has_amount { random.pick(&["", "10", "0.1", "-3.7", "n/a"]) } else { "" };
        let source = random.pick(&["", "", "ads", "news", "shop"]);
        let page = format!("page {}", random.below(900));
        let currency = if random.below(30) == 0 { "USD" } else { "EUR" };
        for (column, text) in [amount, amount, source, source, &page, currency].iter().enumerate() {
            rows.set(column, log.intern_value(text));
        }

        day += random.pick(&[0, 1, 1, 2, 7]);
        let time = (START_SECONDS + day * DAY) * 1_000_000;
        let start = time - random.pick(&[0, 60, 2 * DAY]) * 1_000_000;
        rows.add(Step { activity: log.intern_activity(kind).expect("a free name"), time, start });
        rows.end_signal();
    }
    rows
}

/// Picks one of the listed values for each key. `null` omits the key.
fn pick_options(random: &mut Random, choices: Value) -> Value {
    let choices = choices.as_object().expect("an object").iter();
    choices
        .map(|(key, values)| (key.clone(), random.pick(values.as_array().expect("a list"))))
        .filter(|(_, value)| !value.is_null())
        .collect()
}

/// The options that decide which paths and steps all reports see.
fn random_selection(random: &mut Random) -> Value {
    let filters = json!([
        null, null, null, null,
        { "lacks": "v*" }, { "has": ["cart", "Refund"] }, { "open": false },
        { "where": { "event.source": "ads" } },
        { "cell": { "activities": "shipped", "metric": "value" } },
        { "funnel": { "steps": ["visit", "paid"], "window_s": 20 * DAY, "lost": 1 } },
    ]);
    let choices = json!({
        "filter": filters,
        "goals": [null, "paid", "paid", ["paid", "refund"]],
        "measure": ["amount", "event.amount"],
        "currency": [null, "EUR"],
        "as_of": [null, "2026-03-10"],
        "during": [null, null, { "from": "2026-01-15", "to": "2026-03-01" }],
        "where": [null, null, null, { "customer.plan": "pro" }, { "first_time": true }],
        "ends": [null, { "at": "shipped" }, { "after_s": 10 * DAY }],
        "hide": [null, null, null, "shipped"],
        "repeats": [null, null, "merge"],
        "step_name": [null, null, null, null, null, "event.source", "event.page"],
    });
    pick_options(random, choices)
}

fn random_config(random: &mut Random) -> Value {
    let pivot = json!({
        "rows": ["activity", "next", "week", "event.page", "event.page", "version", "first_time"],
        "columns": [null, "last", "weekday", "begun_month", "event.page", "vars.source"],
        "activities": [null, null, "paid", "shipped"],
        "after": [null, null, null, { "event": "visit" }],
        "rank": [null, { "metric": "value" }, { "metric": "times" }, { "metric": "wait" }],
    });
    let funnel = json!({
        "steps": [["visit", "paid"], [["mail", "ad", "visit"], "cart", "paid"]],
        "window_s": [null, 9 * DAY],
        "by": [null, "event.source", "event.page", "first", "customer.plan", "version"],
        "over": [null, "month"],
        "same": [null, null, "event.source"],
        "histogram": [null, true, [DAY, 3 * DAY]],
    });
    let attribution = json!({
        "channel": [null, "event.source", "event.page"],
        "window_s": [7 * DAY],
        "credit": ["next", "every"],
        "count_cases": [false, true],
    });
    let others = json!({
        "pivot": [pick_options(random, pivot)],
        "funnel": [pick_options(random, funnel)],
        "attribution": [pick_options(random, attribution)],
        "cohorts": [null, { "period": "week", "return": "cart" }, { "start": "paid", "sum": "paid" }],
        "compare": [{ "group": { "has": "cart" } }, { "group": { "open": true } }],
        "drift": [{}, { "days": 35, "before": 50 }],
        "volume": [{}, { "ranges": [{ "to": "2026-02-01" }] }],
        "anchor_from": ["cart", "refund"],
        "anchor_to": ["paid", "Campaign"],
        "stages": [[["buying", "cart|paid"], ["refunding", "refund"]]],
        "session_gap_s": [DAY],
        "variants_top": [5],
        "cases_top": [0, 7],
        "align_limit": [300],
    });

    let mut config = random_selection(random);
    for (key, value) in pick_options(random, others).as_object().expect("an object") {
        config[key] = value.clone();
    }
    if config["funnel"]["by"].as_str().is_some_and(|by| by.starts_with("event.")) {
        config["funnel"]["split_at"] = random.pick(&[json!("first"), json!("last"), json!(1)]);
    }
    config
}

/// Returns the answer, and the number of passes that it took.
fn compute_in_slices(
    names: &str,
    slices: &[Log],
    definition: Option<&Definition>,
    query: &Query,
) -> (Value, usize) {
    run_passes(SlicedReports::new(names, definition, query).expect("known reports"), slices)
}

/// Computes reports as if a log of more than `events` were too large for exact percentiles.
fn compute_exactly_up_to(events: u64, names: &str, slices: &[Log], query: &Query) -> Value {
    let reports = SlicedReports::new(names, None, query).expect("known reports");
    run_passes(reports.with_max_exact_events(events), slices).0
}

pub fn run_passes(mut reports: SlicedReports, slices: &[Log]) -> (Value, usize) {
    for pass in 1..10 {
        for slice in slices {
            let mut view = |definition: Option<&Definition>| {
                definition.map_or_else(|| slice.clone(), |one| one.to_path_log(slice))
            };
            reports.add_slice(&mut view).expect("a valid query");
        }
        if let Some(answer) = reports.finish_pass().expect("a valid query") {
            return (answer, pass);
        }
    }
    panic!("the reports keep asking for passes");
}

/// Gives the slices their titles once all types are known, as a server does if any is ambiguous.
fn with_titles(slices: &[Log], show: bool) -> Vec<Log> {
    let mut seen = SeenSignalTypes::default();
    slices.iter().for_each(|slice| drop(seen.record_slice_and_add_seen_types(slice)));
    slices
        .iter()
        .map(|slice| seen.record_slice_and_add_seen_types(slice).with_titles(TITLES, show))
        .collect()
}

/// Describes the first place at which two reports differ.
fn first_difference(whole: &Value, sliced: &Value) -> Option<String> {
    if whole == sliced {
        return None;
    }
    let inner = match whole {
        Value::Object(fields) => fields.iter().find_map(|(key, value)| {
            Some(format!("/{key}{}", first_difference(value, &sliced[key])?))
        }),
        Value::Array(items) => items.iter().enumerate().find_map(|(index, item)| {
            Some(format!("/{index}{}", first_difference(item, &sliced[index])?))
        }),
        _ => None,
    };
    inner.or_else(|| Some(format!(" is {whole}, but in slices {sliced}")))
}

/// `SOJOURN_SEEDS=0..1000` runs more.
fn seeds() -> std::ops::Range<u64> {
    let range = std::env::var("SOJOURN_SEEDS").unwrap_or_else(|_| "0..40".to_owned());
    let (first, end) = range.split_once("..").expect("SOJOURN_SEEDS is a range such as 0..1000");
    first.parse().expect("a first seed")..end.parse().expect("an end seed")
}

#[test]
fn every_report_is_the_same_in_slices_as_on_the_whole_log() {
    let definition = Definition::read(DEFINITION).expect("a definition");
    let mut covered = BTreeSet::from(["all".to_owned()]);
    let mut differences = Vec::new();
    for seed in seeds() {
        let random = &mut Random(seed);
        let customers = random.pick(&[0, 3, 12, 12, 30, 30, 30, 250]);
        let shop = Shop { seed, customers, has_executions: seed % 3 == 0 };
        let definition = (seed % 3 == 1).then_some(&definition);
        let config = random_config(random);
        let query =
            definition.iter().fold(query(config.clone()), |query, one| one.apply_defaults(query));

        let mut log = shop.whole_log();
        let mut slices = shop.random_slices(random);
        if random.below(3) == 0 {
            log = log.with_titles(TITLES, definition.is_none());
            slices = with_titles(&slices, definition.is_none());
        }

        // Some warnings are given only for reports that are requested by name.
        for names in ["all,cases,warnings,retention,goal_progress", "funnel,cohorts,warnings"] {
            let whole = match definition {
                None => report::compute(names, &log, &query),
                Some(one) => {
                    report::compute_with_definition(names, one, &query, |one| one.to_path_log(&log))
                }
            };
            let whole = whole.unwrap_or_else(|error| panic!("{error}: {config}"));
            let (sliced, _) = compute_in_slices(names, &slices, definition, &query);
            let difference = first_difference(&whole, &sliced);
            differences.extend(difference.map(|text| format!("seed {seed}: {text}\n{config}")));
            covered.extend(whole.as_object().expect("several reports").keys().cloned());
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert_eq!(covered, BTreeSet::from(report::REPORT_NAMES.map(str::to_owned)));
}

#[test]
fn dashboard_card_reports_need_at_most_two_passes_over_the_slices() {
    let shop = Shop { seed: 1, customers: 200, has_executions: false };
    // The first slice has the type `v*`, which would repeat the first pass if it appeared later.
    let slices = [0..150, 150..160, 160..200].map(|customers| shop.log_of(customers));
    let query = query(json!({
        "as_of": "2026-04-01",
        "goals": "paid",
        "measure": "event.amount",
        "pivot": { "rows": "event.page", "columns": "month", "rank": { "metric": "value" } },
        "funnel": { "steps": ["visit", "paid"], "window_s": DAY, "by": "event.page", "over": "week" },
    }));
    let passes = |names| compute_in_slices(names, &slices, None, &query).1;

    assert_eq!(passes("summary,totals,dfg,variants,sankey,cases,goal_progress"), 1);
    for name in ["pivot,warnings", "funnel,warnings", "cohorts,retention", "attribution,warnings"] {
        assert!(passes(name) <= 2, "{name} takes {} passes", passes(name));
    }
}

#[test]
fn percentiles_in_slices_are_exact_up_to_a_number_of_events_and_then_labelled_estimates() {
    // Customer `n` pays `n` seconds after visiting.
    let log_of = |customers: std::ops::Range<i64>| {
        let mut log = LogBuilder::default();
        for customer in customers {
            for (activity, time) in [("visit", 0), ("paid", customer * 1_000_000)] {
                let event = Event { case: &customer.to_string(), activity, time, start: None };
                log.add(&event).expect("a free name");
            }
        }
        log.build()
    };
    let names = "throughput,totals,dfg,variants,bottlenecks,warnings";
    let query = Query::default();
    let in_slices = |slices: &[Log]| compute_exactly_up_to(40_001, names, slices, &query);

    let log = log_of(0..20_001);
    let whole = report::compute(names, &log, &query).expect("reports");
    assert_eq!(whole["throughput"]["median"], 10_000.0);
    assert!(!whole.to_string().contains("approximate"));

    let slices = [log_of(7..20_001), log_of(0..7)];
    assert_eq!(compute_in_slices(names, &slices, None, &query).0, whole);
    assert_eq!(compute_exactly_up_to(40_002, names, &slices, &query), whole);

    let sliced = in_slices(&slices);
    assert_eq!(sliced, in_slices(&[log]));
    assert_eq!(sliced["warnings"][0]["kind"], "approximate_percentiles");
    for figure in ["/throughput", "/totals/duration", "/dfg/0", "/variants/top/0", "/bottlenecks"] {
        assert_eq!(sliced.pointer(figure).expect(figure)["approximate"], true, "{figure}");
    }
    for exact in ["n", "sum", "mean", "min", "max"] {
        assert_eq!(sliced["throughput"][exact], whole["throughput"][exact], "{exact}");
    }
    for (percentile, truth) in [("median", 10_000.0), ("p95", 19_000.0)] {
        let estimate = sliced["throughput"][percentile].as_f64().expect("a number");
        assert!((estimate - truth).abs() <= truth * 0.002, "{percentile} is {estimate}");
    }
}

#[test]
fn duration_histograms_and_stall_counts_are_exact_in_sliced_reports() {
    let mut log = LogBuilder::default();
    for customer in 0..30_000 {
        let visited = START_SECONDS + customer * 90;
        for (activity, second) in [("visit", visited), ("paid", visited + customer * 7 % 9_001)] {
            let time = second * 1_000_000;
            let event = Event { case: &customer.to_string(), activity, time, start: None };
            log.add(&event).expect("a free name");
        }
    }
    let log = log.build();
    let funnel = json!({ "steps": ["visit", "paid"], "mode": "loose", "histogram": true });
    let query = query(json!({ "funnel": funnel, "drift": {} }));

    let whole = report::compute("funnel,drift", &log, &query).expect("reports");
    let sliced = compute_exactly_up_to(0, "funnel,drift", &[log], &query);
    for counts in ["/funnel/0/time_to_convert/bins", "/drift/stalls/0"] {
        assert_eq!(sliced.pointer(counts).expect(counts), whole.pointer(counts).expect(counts));
    }
}

#[test]
fn a_title_shared_by_signal_types_in_different_slices_is_detected_as_ambiguous() {
    let mut seen = SeenSignalTypes::default();
    seen.record_slice_and_add_seen_types(&super::shops::log("ann mail 01-01"));
    assert!(!seen.has_ambiguous_names(TITLES));
    seen.record_slice_and_add_seen_types(&super::shops::log("bob ad 01-01"));
    assert!(seen.has_ambiguous_names(TITLES));
}

/// Checks that `generate` has the same outcome in slices, and returns whether it succeeded.
fn assert_same_journey_in_slices<T: PartialEq + std::fmt::Debug>(
    seed: u64,
    generate: &dyn Fn(DraftSource<'_>) -> Result<T, DraftError>,
) -> bool {
    let random = &mut Random(seed);
    let shop = Shop { seed, customers: 30, has_executions: false };
    let definition = (seed % 2 == 1).then(|| Definition::read(DEFINITION).expect("a definition"));
    let query = query(random_selection(random));
    let query = definition.iter().fold(query, |query, one| one.apply_defaults(query));
    let log = shop.whole_log().with_titles(TITLES, false);
    let whole = generate(DraftSource::new(&log, definition.as_ref(), &query));

    let slices = with_titles(&shop.random_slices(random), false);
    let mut draft = SlicedDraft::new(definition.as_ref(), &query);
    let mut run_pass = || {
        slices.iter().try_for_each(|slice| draft.add_slice(slice, generate))?;
        draft.finish_pass(generate)
    };
    let sliced = (0..10).find_map(|_| run_pass().transpose()).expect("a last pass");

    let [whole, sliced] = [whole, sliced].map(|result| result.map_err(|error| error.to_string()));
    assert_eq!(whole, sliced, "seed {seed}");
    whole.is_ok()
}

#[test]
fn drafts_and_nudges_are_the_same_in_slices_as_on_the_whole_log() {
    let draft = |source: DraftSource<'_>| Draft::new(source, "draft", &PathSelection::Top(3));
    let nudge = |source: DraftSource<'_>| Nudge::new(source, "nudge", "visit", None);
    let drafts = (0..24).filter(|seed| assert_same_journey_in_slices(*seed, &draft)).count();
    let nudges = (0..24).filter(|seed| assert_same_journey_in_slices(*seed, &nudge)).count();
    assert!(drafts >= 6 && nudges >= 6, "only {drafts} drafts and {nudges} nudges were compared");
}
