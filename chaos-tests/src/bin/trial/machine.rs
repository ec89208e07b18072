//! Describes the conditions of a measurement (commit, machine and load), and formats results.

use anyhow::{Context, Result};
use sojourn_chaos_tests::binary;
use std::io::Write;
use std::process::Command;
use std::time::Duration;

/// Prints and flushes a line of the report.
pub fn print_line(line: std::fmt::Arguments<'_>) -> Result<()> {
    let mut out = std::io::stdout().lock();
    writeln!(out, "{line}")?;
    Ok(out.flush()?)
}

pub fn print_header() -> Result<()> {
    print_line(format_args!("{}", describe_environment()?))
}

/// Describes the commit, the build, the machine and the current time.
pub fn describe_environment() -> Result<String> {
    let git = |args: &[&str]| -> Result<String> {
        let output = Command::new("git")
            .current_dir(binary::workspace())
            .args(args)
            .output()
            .context("git cannot be started")?;
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let changed = if git(&["status", "--porcelain", "--untracked-files=no"])?.is_empty() {
        ""
    } else {
        " and changes on top"
    };
    let mut build =
        if cfg!(debug_assertions) { "debug build".to_owned() } else { "release build".to_owned() };
    if let Some(server) = std::env::var_os("SOJOURN_BIN") {
        build += &format!(" running {}", server.display());
    }
    let processors = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    Ok(format!(
        "commit {}{changed}, {build}, {processors} processors, {}, {}",
        git(&["rev-parse", "--short", "HEAD"])?,
        load_averages()?,
        jiff::Timestamp::now().strftime("%F %TZ")
    ))
}

/// The machine's load averages.
pub fn load_averages() -> Result<String> {
    let text = std::fs::read_to_string("/proc/loadavg")?;
    let figures: Vec<&str> = text.split(' ').take(3).collect();
    Ok(format!("load {}", figures.join(" ")))
}

/// Formats a duration in milliseconds, or in seconds if it is at least ten seconds.
pub fn format_duration(time: Duration) -> String {
    if time < Duration::from_secs(10) {
        format!("{} ms", time.as_millis())
    } else {
        format!("{:.1} s", time.as_secs_f64())
    }
}

/// Formats the median and the maximum, or `-` if there are no values.
pub fn format_median_and_max(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    match (times.get(times.len().saturating_sub(1) / 2), times.last()) {
        (Some(middle), Some(worst)) => {
            format!("p50 {}, worst {}", format_duration(*middle), format_duration(*worst))
        }
        _ => "-".to_owned(),
    }
}

/// The CPU time that a process has used, in seconds.
pub fn process_cpu_seconds(process: Option<u32>) -> Result<f64> {
    let process = process.context("the server does not run")?;
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    // The process name may contain spaces, so fields are counted from its closing bracket.
    let rest = stat.rsplit_once(')').context("no such form of stat")?.1;
    let fields: Vec<&str> = rest.split_whitespace().collect();
    let ticks = |at: usize| fields.get(at).and_then(|f| f.parse::<u64>().ok());
    let all = ticks(11).zip(ticks(12)).context("no times in stat")?;
    Ok((all.0 + all.1) as f64 / 100.0)
}

/// The lower quartile, the median and the upper quartile of at least one value.
pub fn quartiles(values: impl Iterator<Item = f64>) -> [f64; 3] {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    [1, 2, 3].map(|quarter| values[values.len() * quarter / 4])
}
