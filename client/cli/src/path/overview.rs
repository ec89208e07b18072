//! `path overview`: prints the main reports as tables.

use crate::show::{count, decimal, span};
use crate::table::{Align, Table};
use serde_json::Value;

/// Activities of a path that are shown.
const STEPS: usize = 12;

/// What is shown.
pub(super) const REPORTS: &str = "summary,throughput,variants,bottlenecks,dropoff";

/// An overview: `top` paths, waits and ends.
pub(super) fn text(reports: &Value, top: usize) -> String {
    let (summary, time) = (&reports["summary"], &reports["throughput"]);
    if summary["cases"] == 0 {
        return "there are no events yet".to_owned();
    }
    let day = |field: &str| {
        text_of(&summary[field])
            .chars()
            .take(10)
            .collect::<String>()
    };
    let mut text = format!(
        "{} cases with {} events of {} activities, from {} to {}; median duration {}, 95th percentile {}\n",
        number(&summary["cases"]),
        number(&summary["events"]),
        number(&summary["activities"]),
        day("first_event"),
        day("last_event"),
        seconds(&time["median"]),
        seconds(&time["p95"]),
    );
    let tables = [
        paths(&reports["variants"]),
        waits(&reports["bottlenecks"], top),
        ends(&reports["dropoff"], &summary["cases"], top),
    ];
    for table in tables.into_iter().filter(|table| !table.is_empty()) {
        text.push_str(&format!("\n{table}\n"));
    }
    text.pop();
    text
}

fn paths(variants: &Value) -> Table {
    let mut table = Table::new(&[
        ("cases", Align::Right),
        ("together", Align::Right),
        ("median", Align::Right),
        ("path", Align::Left),
    ]);
    for variant in rows(&variants["top"]) {
        let path = rows(&variant["path"]);
        let mut steps: Vec<String> = path.iter().take(STEPS).map(text_of).collect();
        if path.len() > STEPS {
            steps.push(format!("{} more", path.len() - STEPS));
        }
        table.row([
            number(&variant["count"]),
            percent(variant["cum_share"].as_f64()),
            seconds(&variant["median"]),
            steps.join(" → "),
        ]);
    }
    table
}

fn waits(bottlenecks: &Value, top: usize) -> Table {
    let mut table = Table::new(&[
        ("total wait", Align::Right),
        ("on average", Align::Right),
        ("times", Align::Right),
        ("from", Align::Left),
        ("to", Align::Left),
    ]);
    for wait in rows(&bottlenecks["by_total_wait"]).iter().take(top) {
        let (times, sum) = (wait[2].as_f64(), wait[3].as_f64());
        let mean = sum.zip(times).map(|(sum, times)| sum / times);
        table.row([
            seconds(&wait[3]),
            mean.map_or_else(String::new, span),
            number(&wait[2]),
            text_of(&wait[0]),
            text_of(&wait[1]),
        ]);
    }
    table
}

fn ends(dropoff: &Value, cases: &Value, top: usize) -> Table {
    let mut table = Table::new(&[
        ("cases", Align::Right),
        ("share", Align::Right),
        ("end with", Align::Left),
    ]);
    let activities = dropoff.as_object().into_iter().flatten();
    let ends = activities.map(|(name, found)| (found["ends"].as_u64().unwrap_or_default(), name));
    let mut ends: Vec<_> = ends.filter(|(ends, _)| *ends > 0).collect();
    ends.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| a.1.cmp(b.1)));
    for (ends, name) in ends.into_iter().take(top) {
        let share = percent(cases.as_f64().map(|cases| ends as f64 / cases));
        table.row([count(ends), share, name.clone()]);
    }
    table
}

fn rows(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text_of(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn number(value: &Value) -> String {
    value.as_u64().map_or_else(String::new, count)
}

fn seconds(value: &Value) -> String {
    value.as_f64().map_or_else(String::new, span)
}

fn percent(share: Option<f64>) -> String {
    share.map_or_else(String::new, |share| {
        format!("{} %", decimal(share * 100.0, 1))
    })
}
