//! Random logs with variables, and checks of a report's numbers against them.

use super::NAMES;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;
use sojourn_paths::{Event, Log, LogBuilder, report};
use std::collections::BTreeSet;

/// 20 December 2025. Logs run across a new year and changes to daylight saving time.
const START_SECONDS: i64 = 1_766_188_800;
/// Events are multiples of this many seconds apart, so that waits often equal a window.
pub const EVENT_SPACING_SECONDS: i64 = 37 * 3_600 + 900;
pub const GOAL: usize = 1;
pub const ZONES: [&str; 4] = ["UTC", "Asia/Kathmandu", "America/Santiago", "Europe/Amsterdam"];

#[derive(Clone, Debug)]
pub struct Path {
    /// Activities with their times in seconds.
    pub events: Vec<(usize, i64)>,
    pub plan: &'static str,
    pub amount: &'static str,
}

impl Path {
    pub fn goal(&self) -> Option<usize> {
        self.events.iter().position(|event| event.0 == GOAL)
    }

    pub fn amount(&self) -> Option<f64> {
        self.amount.parse().ok().filter(|amount: &f64| amount.is_finite())
    }

    pub fn last(&self) -> (usize, i64) {
        self.events[self.events.len() - 1]
    }
}

pub struct Sample {
    pub paths: Vec<Path>,
    log: Log,
    zone: TimeZone,
    config: Value,
}

pub fn arbitrary_paths() -> impl Strategy<Value = Vec<Path>> {
    let events =
        (0..70_i64, vec((0..NAMES.len(), 0..5_i64), 1..8)).prop_map(|(mut tick, events)| {
            let timed = events.into_iter().map(|(activity, wait)| {
                tick += wait;
                (activity, START_SECONDS + tick * EVENT_SPACING_SECONDS)
            });
            timed.collect::<Vec<_>>()
        });
    let plans = select(vec!["", "free", "pro"]);
    let amounts = select(vec!["", "10", "0.25", "-3.5", "n/a", "NaN"]);
    let path =
        (events, plans, amounts).prop_map(|(events, plan, amount)| Path { events, plan, amount });
    vec(path, 1..14)
}

fn time(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).expect("a time")
}

pub fn expect_array(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

pub fn assert_near(found: &Value, expected: f64) {
    let number = found.as_f64().unwrap_or_default();
    assert!((number - expected).abs() < 1e-5, "expected {expected}, found {found}");
}

impl Sample {
    pub fn new(paths: Vec<Path>, zone: &str, mut config: Value) -> Sample {
        let mut log = LogBuilder::default();
        log.declare_event_properties(["amount".to_owned(), "plan".to_owned()]);
        for (number, path) in paths.iter().enumerate() {
            let case = &number.to_string();
            log.set_event_value(case, path.events[0].1 * 1_000_000, 0, path.amount);
            log.set_event_value(case, path.events[0].1 * 1_000_000, 1, path.plan);
            for (activity, time) in &path.events {
                let activity = NAMES[*activity];
                let time = time * 1_000_000;
                log.add(&Event { case, activity, time, start: None }).expect("no reserved name");
            }
        }
        config["time_zone"] = zone.into();
        config["goals"] = NAMES[GOAL].into();
        config["measure"] = "amount".into();
        // Use the built-in zones, as reports do. The system's may differ before 1970.
        let zone = jiff::tz::TimeZoneDatabase::bundled().get(zone).expect("a zone");
        Sample { paths, log: log.build(), zone, config }
    }

    pub fn report(&self, name: &str, filter: Value) -> Value {
        let mut config = self.config.clone();
        config["filter"] = filter;
        let query = serde_json::from_value(config).expect("a query");
        report::compute(name, &self.log, &query).expect("a report")
    }

    /// Checks a count, and the filter behind it, against the paths that `counts` accepts.
    pub fn check(&self, found: &Value, filter: Value, counts: impl Fn(&Path) -> bool) {
        let expected: BTreeSet<String> = (0..self.paths.len())
            .filter(|at| counts(&self.paths[*at]))
            .map(|at| at.to_string())
            .collect();
        assert_eq!(found.as_u64().unwrap_or_default(), expected.len() as u64, "{filter}");
        let selected = self.report("cases", filter.clone());
        let selected = expect_array(&selected["cases"])
            .iter()
            .map(|row| row["case"].as_str().expect("a name").to_owned());
        assert_eq!(selected.collect::<BTreeSet<_>>(), expected, "{filter}");
    }

    /// Whether the pivot table sums per event.
    pub fn sums_events(&self) -> bool {
        let pivot = &self.config["pivot"];
        pivot["activities"].is_string()
            || pivot["rows"] == "activity"
            || pivot["columns"] == "activity"
    }

    pub fn now(&self) -> i64 {
        self.paths.iter().map(|path| path.last().1).max().expect("a path")
    }

    pub fn local_time(&self, seconds: i64) -> ZonedDateTime {
        time(seconds).to_zoned_datetime(self.zone.clone())
    }

    pub fn period(&self, unit: &str, seconds: i64) -> String {
        let local = self.local_time(seconds);
        let format = match unit {
            "hour" => "%H",
            "weekday" => "%u",
            "day" => "%Y-%m-%d",
            "week" => "%G-W%V",
            "month" => "%Y-%m",
            "quarter" => "%Y-Q%q",
            _ => "%Y",
        };
        local.strftime(format).to_string()
    }

    pub fn key(&self, by: &str, path: &Path, at: usize) -> String {
        match by {
            "activity" => NAMES[path.events[at].0].to_owned(),
            "next" => path.events.get(at + 1).map_or("__END__", |next| NAMES[next.0]).to_owned(),
            "first" => NAMES[path.events[0].0].to_owned(),
            "last" => NAMES[path.last().0].to_owned(),
            "version" => "0".to_owned(),
            "vars.plan" => path.plan.to_owned(),
            by => match by.strip_prefix("begun_") {
                Some(unit) => self.period(unit, path.events[0].1),
                None => self.period(by, path.events[at].1),
            },
        }
    }
}
