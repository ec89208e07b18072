//! **A shard has one owner.** No replica applies decisions from two owners in one term (the metric
//! `owner_conflicts`). Decisions by deposed owners are ignored, and occur only during faults
//! (`decisions_ignored`).

use std::collections::BTreeMap;

/// One reading of a node's metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// The node's index.
    pub place: usize,
    /// The process ID. Counters restart from 0 in each process.
    pub process: u32,
    /// Microseconds since the start of the run.
    pub at: u64,
    /// Decisions by a second owner in the same term.
    pub conflicts: u64,
    /// Decisions that were not applied because their owner had been deposed.
    pub ignored: u64,
}

/// Reports the processes that ever saw two owners, or that ignored decisions after the faults ended
/// at `calm`.
pub fn check(samples: &[Sample], calm: u64) -> Vec<String> {
    let mut broken = Vec::new();
    let mut of: BTreeMap<(usize, u32), Vec<&Sample>> = BTreeMap::new();
    for sample in samples {
        of.entry((sample.place, sample.process)).or_default().push(sample);
    }
    for ((place, process), samples) in of {
        if let Some(two) = samples.iter().find(|s| s.conflicts > 0) {
            broken.push(format!(
                "one owner: process {process} at place {place} counts {} decisions of a second owner at {} µs",
                two.conflicts, two.at
            ));
        }
        let (before, after): (Vec<&Sample>, Vec<&Sample>) =
            samples.into_iter().partition(|s| s.at < calm);
        // A process that started after the faults has no earlier sample.
        let first = before.last().map_or(0, |s| s.ignored);
        if let Some(more) = after.iter().find(|s| s.ignored > first) {
            broken.push(format!(
                "one owner: process {process} at place {place} ignored {} decisions by {} µs, {first} of them before the \
                 faults were over",
                more.ignored, more.at
            ));
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_two_owners_and_ignored_decisions_after_recovery() {
        let sample =
            |process, at, conflicts, ignored| Sample { place: 0, process, at, conflicts, ignored };
        for (what, samples, wanted) in [
            ("nothing", vec![sample(1, 5, 0, 0), sample(1, 15, 0, 0)], 0),
            ("faults", vec![sample(1, 5, 0, 3), sample(1, 15, 0, 3), sample(2, 15, 0, 0)], 0),
            ("two owners", vec![sample(1, 5, 1, 0)], 1),
            ("in calm times", vec![sample(1, 5, 0, 3), sample(1, 15, 0, 4)], 1),
            ("by a new process", vec![sample(1, 5, 0, 3), sample(2, 15, 0, 1)], 1),
        ] {
            let found = check(&samples, 10);
            assert_eq!(found.len(), wanted, "{what}: {found:?}");
        }
    }
}
