//! `path overview`: prints the main reports as tables.

use super::report_set::ReportSet;
use crate::exit::CliError;
use crate::show::{count, decimal, duration_from_seconds};
use crate::table::{Align, Table};
use sojourn_paths::report::key;
use sojourn_paths::report::types::{Bottlenecks, Dropoff, Variants, Wait};
use std::collections::BTreeMap;

/// The most activities to show of each path.
const MAX_STEPS_SHOWN: usize = 12;

/// The reports that the overview is made from.
pub(super) const REQUIRED_REPORTS: &str = "summary,throughput,variants,bottlenecks,dropoff";

/// Formats a summary, followed by the `top` paths, bottlenecks and drop-off points.
pub(super) fn format_overview(found: &ReportSet, top: usize) -> Result<String, CliError> {
    let summary = found.read(&key::SUMMARY)?;
    let time = found.read(&key::THROUGHPUT)?;
    if summary.cases == 0 {
        return Ok("there are no events yet".to_owned());
    }

    let day =
        |time: Option<String>| -> String { time.unwrap_or_default().chars().take(10).collect() };
    let mut text = format!(
        "{} cases with {} events of {} activities, from {} to {}; median duration {}, 95th percentile {}\n",
        count(summary.cases),
        count(summary.events),
        count(summary.activities),
        day(summary.first_event),
        day(summary.last_event),
        time.median.map_or_else(String::new, duration_from_seconds),
        time.p95.map_or_else(String::new, duration_from_seconds),
    );

    let tables = [
        variants_table(found.read(&key::VARIANTS)?),
        bottlenecks_table(found.read(&key::BOTTLENECKS)?, top),
        dropoff_table(found.read(&key::DROPOFF)?, summary.cases, top),
    ];
    for table in tables.into_iter().filter(|table| !table.is_empty()) {
        text.push_str(&format!("\n{table}\n"));
    }
    text.pop();
    Ok(text)
}

fn variants_table(variants: Variants) -> Table {
    let mut table = Table::new(&[
        ("cases", Align::Right),
        ("together", Align::Right),
        ("median", Align::Right),
        ("path", Align::Left),
    ]);
    for variant in variants.top {
        let mut steps = variant.path;
        if steps.len() > MAX_STEPS_SHOWN {
            let more = steps.split_off(MAX_STEPS_SHOWN).len();
            steps.push(format!("{more} more"));
        }
        table.row([
            count(variant.count),
            format_percent(variant.cum_share),
            duration_from_seconds(variant.median),
            steps.join(" → "),
        ]);
    }
    table
}

fn bottlenecks_table(bottlenecks: Bottlenecks, top: usize) -> Table {
    let mut table = Table::new(&[
        ("total wait", Align::Right),
        ("on average", Align::Right),
        ("times", Align::Right),
        ("from", Align::Left),
        ("to", Align::Left),
    ]);
    for Wait(from, to, times, sum) in bottlenecks.by_total_wait.into_iter().take(top) {
        table.row([
            duration_from_seconds(sum),
            duration_from_seconds(sum / times as f64),
            count(times),
            from,
            to,
        ]);
    }
    table
}

fn dropoff_table(dropoff: BTreeMap<String, Dropoff>, cases: u64, top: usize) -> Table {
    let mut ends: Vec<_> = dropoff.into_iter().filter(|(_, row)| row.ends > 0).collect();
    ends.sort_by(|a, b| b.1.ends.cmp(&a.1.ends).then_with(|| a.0.cmp(&b.0)));
    let has_progress = ends.iter().any(|(_, row)| row.in_progress.is_some());
    let mut columns = vec![("cases", Align::Right), ("share", Align::Right)];
    columns.extend(has_progress.then_some(("in progress", Align::Right)));
    columns.extend(has_progress.then_some(("dropped off", Align::Right)));
    columns.push(("end with", Align::Left));
    let mut table = Table::new(&columns);
    for (name, row) in ends.into_iter().take(top) {
        let mut cells = vec![count(row.ends), format_percent(row.ends as f64 / cases as f64)];
        cells.extend(row.in_progress.map(count));
        cells.extend(row.dropped.map(count));
        cells.push(name);
        table.row(cells);
    }
    table
}

pub(super) fn format_percent(share: f64) -> String {
    format!("{} %", decimal(share * 100.0, 1))
}
