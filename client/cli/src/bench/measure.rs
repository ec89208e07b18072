//! Benchmark measurements: latencies, counts, and a process's CPU time and memory. Process
//! statistics are available only on Linux.

use crate::exit::CliError;
use hdrhistogram::Histogram;
use std::time::Duration;

/// Clock ticks per second in `/proc/<pid>/stat`: 100 on every Linux (USER_HZ is part of its
/// interface).
const CLOCK_TICKS_PER_SECOND: f64 = 100.0;

#[derive(Clone, Debug)]
pub(super) struct RunStats {
    /// In microseconds.
    pub latencies: Histogram<u64>,
    pub errors: u64,
    /// The first error.
    pub error: Option<String>,
    pub elapsed: Duration,
    /// CPU seconds of the process measured.
    pub cpu: Option<f64>,
}

impl RunStats {
    pub fn new() -> RunStats {
        RunStats {
            latencies: new_latency_histogram(),
            errors: 0,
            error: None,
            elapsed: Duration::ZERO,
            cpu: None,
        }
    }

    pub fn record_response(&mut self, latency: Duration) {
        let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
        // Latencies above the histogram's range are recorded as its maximum.
        self.latencies.saturating_record(micros);
    }

    pub fn record_failure(&mut self, error: impl Into<String>) {
        self.errors += 1;
        self.error.get_or_insert_with(|| error.into());
    }

    pub fn merge(&mut self, other: RunStats) {
        // Cannot fail, because both histograms have the same bounds.
        let _ = self.latencies.add(&other.latencies);
        self.errors += other.errors;
        if self.error.is_none() {
            self.error = other.error;
        }
    }

    /// Responses per second.
    pub fn responses_per_second(&self) -> f64 {
        self.latencies.len() as f64 / self.elapsed.as_secs_f64().max(f64::MIN_POSITIVE)
    }

    /// CPU seconds per 10,000 responses.
    pub fn cpu_seconds_per_10k(&self) -> Option<f64> {
        let answers = self.latencies.len();
        self.cpu.filter(|_| answers > 0).map(|cpu| cpu * 10_000.0 / answers as f64)
    }
}

/// Covers 1 µs to one minute, with three significant digits.
fn new_latency_histogram() -> Histogram<u64> {
    #[allow(
        clippy::expect_used,
        reason = "the bounds are constants that the library accepts; a test makes one"
    )]
    Histogram::new_with_bounds(1, 60_000_000, 3).expect("the bounds are valid")
}

/// Repeated runs of one measurement, which report the median rate and the pooled latencies.
#[derive(Clone, Debug)]
pub(super) struct RoundsSummary {
    pub rate: f64,
    pub rates: Vec<f64>,
    pub cpu_per_10k: Option<f64>,
    pub all: RunStats,
}

impl RoundsSummary {
    pub fn from_runs(runs: Vec<RunStats>) -> RoundsSummary {
        let rates: Vec<f64> = runs.iter().map(RunStats::responses_per_second).collect();
        let cpus: Option<Vec<f64>> = runs.iter().map(RunStats::cpu_seconds_per_10k).collect();
        let mut all = RunStats::new();
        for run in runs {
            all.merge(run);
        }
        RoundsSummary { rate: median(&rates), cpu_per_10k: cpus.map(|c| median(&c)), rates, all }
    }
}

/// Returns 0 for an empty slice.
pub(super) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    match sorted.len() {
        0 => 0.0,
        n if n.is_multiple_of(2) => f64::midpoint(sorted[n / 2 - 1], sorted[n / 2]),
        n => sorted[n / 2],
    }
}

/// CPU seconds that a process has used so far.
pub(super) fn process_cpu_seconds(pid: u32) -> Result<f64, CliError> {
    let text = read_proc_file(pid, "stat")?;
    // The name in parentheses may contain spaces, so count from its end. utime and stime are fields
    // 14 and 15.
    let fields = text.rsplit_once(')').map_or("", |(_, rest)| rest);
    let ticks = |place: usize| fields.split_ascii_whitespace().nth(place - 3)?.parse::<f64>().ok();
    match (ticks(14), ticks(15)) {
        (Some(user), Some(system)) => Ok((user + system) / CLOCK_TICKS_PER_SECOND),
        _ => Err(CliError::failure(format!("/proc/{pid}/stat has an unexpected format"))),
    }
}

/// A process's current memory use, in bytes.
pub(super) fn process_memory_bytes(pid: u32) -> Result<u64, CliError> {
    let text = read_proc_file(pid, "status")?;
    let line = text.lines().find_map(|l| l.strip_prefix("VmRSS:"));
    line.and_then(|l| l.trim().strip_suffix("kB"))
        .and_then(|n| n.trim().parse::<u64>().ok())
        .map(|k| k * 1_024)
        .ok_or_else(|| CliError::failure(format!("/proc/{pid}/status has an unexpected format")))
}

fn read_proc_file(pid: u32, file: &str) -> Result<String, CliError> {
    std::fs::read_to_string(format!("/proc/{pid}/{file}")).map_err(|e| {
        CliError::failure(format!("cannot inspect process {pid}: {e}; check --server-pid"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_handles_empty_odd_and_even_samples() {
        assert_eq!(
            [median(&[]), median(&[3.0]), median(&[9.0, 1.0, 5.0]), median(&[4.0, 1.0])],
            [0.0, 3.0, 5.0, 2.5]
        );
    }

    #[test]
    fn repeated_runs_report_the_median_rate_and_pooled_latencies() {
        let run = |answers: u64, cpu: f64| {
            let mut run = RunStats::new();
            for _ in 0..answers {
                run.record_response(Duration::from_micros(100));
            }
            run.elapsed = Duration::from_secs(1);
            run.cpu = Some(cpu);
            run
        };
        let rounds = RoundsSummary::from_runs(vec![run(10, 0.1), run(30, 0.3), run(1_000, 0.1)]);
        assert!((rounds.rate - 30.0).abs() < 1e-9);
        assert_eq!(rounds.all.latencies.len(), 1_040);
        assert!((rounds.cpu_per_10k.unwrap_or_default() - 100.0).abs() < 1e-9);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn cpu_and_memory_usage_can_be_read_for_the_current_process() {
        let pid = std::process::id();
        let mut x = 1_u64;
        while process_cpu_seconds(pid).expect("our own process can be looked at") < 0.01 {
            x = std::hint::black_box(x.wrapping_mul(3));
        }
        assert!(process_memory_bytes(pid).expect("our own process can be looked at") > 1 << 20);
        assert!(process_cpu_seconds(u32::MAX).is_err_and(|t| t.text.contains("--server-pid")));
    }
}
