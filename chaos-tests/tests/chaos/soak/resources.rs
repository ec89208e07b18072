//! The resources that must level off, and the rule that tells a leak from noise.

use crate::support::guarded::http;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::Server;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

struct Resource {
    name: &'static str,
    /// How far its [floor] may rise from the middle third of the rounds to the last. For a count,
    /// this is less than a leak of one in each round would add.
    allowance: u64,
    read: fn(&NodeProbe) -> Result<u64>,
}

const RESOURCES: [Resource; 9] = [
    // Two write buffers of 8 MiB may still be filling.
    Resource { name: "heap in kB", allowance: 16_000, read: |node| node.status("RssAnon:") },
    Resource { name: "threads", allowance: 4, read: |node| node.status("Threads:") },
    Resource { name: "tasks", allowance: 4, read: |node| node.metric("sojourn_async_tasks") },
    // Table files pile up for a dozen rounds between compactions.
    Resource {
        name: "open files",
        allowance: 8,
        read: |node| node.count_descriptors(|target| target.starts_with('/')),
    },
    Resource {
        name: "deleted open files",
        allowance: 4,
        read: |node| node.count_descriptors(|target| target.ends_with("(deleted)")),
    },
    Resource {
        name: "connections",
        allowance: 4,
        read: |node| node.count_descriptors(|target| target.starts_with("socket:")),
    },
    Resource { name: "metric series", allowance: 4, read: |node| Ok(node.series().count() as u64) },
    Resource { name: "files", allowance: 8, read: |node| Ok(node.file_sizes().len() as u64) },
    // sled grows and shrinks by segments of 512 KiB.
    Resource {
        name: "disk in kB",
        allowance: 1_600,
        read: |node| Ok(node.file_sizes().iter().sum::<u64>() / 1_000),
    },
];

/// A resting node, as the operating system and Prometheus see it.
struct NodeProbe {
    process: PathBuf,
    data: PathBuf,
    metrics: String,
}

impl NodeProbe {
    async fn new(node: &Server, token: &str) -> Result<NodeProbe> {
        let (status, response) = http(node, "GET /metrics", token, &[], "").await?;
        ensure!(status == 200, "{response}");
        let (_, metrics) = response.split_once("\r\n\r\n").context("the metrics have no body")?;
        let process = node.process().context("the node is not running")?;
        Ok(NodeProbe {
            process: PathBuf::from(format!("/proc/{process}")),
            data: node.data(),
            metrics: metrics.to_owned(),
        })
    }

    fn status(&self, field: &str) -> Result<u64> {
        let status = std::fs::read_to_string(self.process.join("status"))?;
        let value = status.split_whitespace().skip_while(|word| *word != field).nth(1);
        Ok(value.with_context(|| format!("the process has no {field}"))?.parse()?)
    }

    fn count_descriptors(&self, is_counted: fn(&str) -> bool) -> Result<u64> {
        let descriptors = std::fs::read_dir(self.process.join("fd"))?.flatten();
        let targets = descriptors.flat_map(|descriptor| std::fs::read_link(descriptor.path()));
        Ok(targets.filter(|target| is_counted(&target.to_string_lossy())).count() as u64)
    }

    fn series(&self) -> impl Iterator<Item = &str> {
        self.metrics.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
    }

    fn metric(&self, name: &str) -> Result<u64> {
        let value = self.series().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(value.with_context(|| format!("there is no metric {name}"))?.parse()?)
    }

    /// Leaves out the Raft log and the history's journals. They are purged at fixed sizes, which
    /// this test is too small to reach.
    fn file_sizes(&self) -> Vec<u64> {
        let is_counted = |file: &PathBuf| {
            !file.extension().is_some_and(|extension| extension == "raftlog" || extension == "jnl")
        };
        let counted = files_under(&self.data).into_iter().filter(is_counted);
        counted.flat_map(std::fs::metadata).map(|file| file.len()).collect()
    }
}

fn files_under(path: &Path) -> Vec<PathBuf> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files_under(&entry.path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}

/// Each round's values, by node and by place in [`RESOURCES`]. A resource that cannot be read fails
/// the test only at its end, so that it hides no leak of another.
#[derive(Default)]
pub struct Readings(BTreeMap<(usize, usize), Result<Vec<u64>>>);

impl Readings {
    pub async fn take(&mut self, node_place: usize, node: &Server, token: &str) -> Result<()> {
        let probe = NodeProbe::new(node, token).await?;
        for (resource_place, resource) in RESOURCES.iter().enumerate() {
            let series = self.0.entry((node_place, resource_place)).or_insert(Ok(Vec::new()));
            match ((resource.read)(&probe), series.as_mut()) {
                (Ok(value), Ok(values)) => values.push(value),
                (Err(error), Ok(_)) => *series = Err(error),
                (_, Err(_)) => {}
            }
        }
        Ok(())
    }

    /// Describes every resource that keeps growing, or could not be read.
    pub fn leaks(&self) -> Vec<String> {
        let mut leaks = Vec::new();
        for ((node, resource_place), series) in &self.0 {
            let Resource { name, allowance, .. } = RESOURCES[*resource_place];
            match series {
                Ok(values) if rise(values) <= allowance => {}
                Ok(values) => leaks.push(format!(
                    "node {node}: {name} rose by {}, more than {allowance}: {values:?}",
                    rise(values)
                )),
                Err(error) => leaks.push(format!("node {node}: cannot read {name}: {error}")),
            }
        }
        leaks
    }
}

impl fmt::Display for Readings {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ((node, resource_place), series) in &self.0 {
            if let Ok(values) = series {
                writeln!(out, "node {node}, {}: {values:?}", RESOURCES[*resource_place].name)?;
            }
        }
        Ok(())
    }
}

/// How far the floor rose from the middle third of the values to the last. The first third fills
/// the caches and stores.
fn rise(values: &[u64]) -> u64 {
    let third = values.len() / 3;
    let (middle, last) = values[values.len() - 2 * third..].split_at(third);
    floor(last).saturating_sub(floor(middle))
}

/// The lowest value. Buffers fill and empty, and jobs come and go, but only a leak lifts the floor.
fn floor(values: &[u64]) -> u64 {
    values.iter().copied().min().unwrap_or(0)
}

#[test]
fn a_leak_lifts_the_floor_but_warming_up_and_spikes_do_not() {
    assert_eq!(rise(&[1, 2, 3, 4, 5, 6, 7, 8, 9]), 3);
    assert_eq!(rise(&[1, 9, 2, 12, 4, 15, 7, 18, 20]), 3);
    assert_eq!(rise(&[1, 20, 40, 50, 50, 50, 50, 90, 70]), 0);
}
