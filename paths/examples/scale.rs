//! Measures the CPU time and memory of reports on a large log. Reads XES from standard input, and
//! copies its cases as many times as the argument says.
//!
//! ```sh
//! zcat bpic2012.xes.gz | cargo run --release -p sojourn-paths --example scale -- 25
//! ```

use sojourn_paths::read::{Xes, key};
use sojourn_paths::{Event, LogBuilder, Query, report};
use std::error::Error;
use std::io::Write as _;

/// This process's CPU time in seconds, and its peak resident memory in MiB.
fn cpu_and_peak_memory() -> Result<(f64, f64), Box<dyn Error>> {
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit(')').next().unwrap_or_default();
    let ticks: Vec<f64> =
        fields.split_whitespace().skip(11).take(2).map(str::parse).collect::<Result<_, _>>()?;
    let status = std::fs::read_to_string("/proc/self/status")?;
    let most = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap_or_default()
        .trim()
        .trim_end_matches(" kB");
    Ok((ticks.iter().sum::<f64>() / 100.0, most.parse::<f64>()? / 1024.0))
}

fn main() -> Result<(), Box<dyn Error>> {
    let times: u32 = std::env::args().nth(1).as_deref().unwrap_or("1").parse()?;

    let mut events = Vec::new();
    let mut xes = Xes::new(std::io::stdin().lock());
    while let Some(event) = xes.next_event()? {
        let text = |key: &str| event.get(key).map(|value| value.text.clone());
        if let Some(case) = text(key::CASE)
            && let Some(activity) = text(key::ACTIVITY)
            && let Some(time) = text(key::TIME)
        {
            let time: jiff::Timestamp = time.parse()?;
            events.push((case, activity, time.as_microsecond()));
        }
    }

    let mut log = LogBuilder::default();
    for round in 0..times {
        for (case, activity, time) in &events {
            log.add(&Event {
                case: &format!("{case}-{round}"),
                activity,
                time: *time,
                start: None,
            })?;
        }
    }
    drop(events);
    let log = log.build();

    let (before, held) = cpu_and_peak_memory()?;
    let mut out = std::io::stdout();
    writeln!(
        out,
        "{} events, {} cases; {before:.1} s and {held:.0} MiB to read them",
        log.event_count(),
        log.case_count()
    )?;

    for name in ["dfg", "variants", "dfg,variants", "all"] {
        // Reset the peak memory, so that it measures only this query.
        std::fs::write("/proc/self/clear_refs", "5")?;
        let (before, held) = cpu_and_peak_memory()?;
        let found = report::compute(name, &log, &Query::default())?;
        let (after, most) = cpu_and_peak_memory()?;

        writeln!(
            out,
            "{name}: {:.2} s of CPU, {:.0} MiB more than the log, {} bytes of JSON",
            after - before,
            most - held,
            found.to_string().len()
        )?;
    }
    Ok(())
}
