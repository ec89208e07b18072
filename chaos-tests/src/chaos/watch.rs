//! Samples each node's metrics during a chaos run.

use crate::cluster::Cluster;
use crate::http::get;
use crate::invariants::history::one_owner::Sample;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// The sampling interval.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Default)]
struct Inner {
    /// Each node's HTTP address and process ID.
    addresses: Mutex<BTreeMap<usize, (SocketAddr, u32)>>,
    samples: Mutex<Vec<Sample>>,
}

/// Samples metrics until it is dropped.
pub struct MetricsSampler {
    inner: Arc<Inner>,
    begun: Instant,
    looking: JoinHandle<()>,
}

impl Drop for MetricsSampler {
    fn drop(&mut self) {
        self.looking.abort();
    }
}

impl MetricsSampler {
    /// Starts without any nodes. Sample times are relative to `begun`.
    pub fn start(begun: Instant) -> MetricsSampler {
        let inner = Arc::new(Inner::default());
        let looked = inner.clone();
        let looking = tokio::spawn(async move {
            loop {
                looked.sample_nodes(begun).await;
                tokio::time::sleep(SAMPLE_INTERVAL).await;
            }
        });
        MetricsSampler { inner, begun, looking }
    }

    /// Replaces the sampled nodes with those that are running now.
    pub fn track_running_nodes(&self, cluster: &Cluster) {
        let running = cluster.running().into_iter().filter_map(|place| {
            let node = cluster.node(place);
            Some((place, (node.addresses().http, node.process()?)))
        });
        let mut addresses = self.inner.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        *addresses = running.collect();
    }

    /// Takes a sample immediately.
    pub async fn sample_now(&self) {
        self.inner.sample_nodes(self.begun).await;
    }

    pub fn samples(&self) -> Vec<Sample> {
        let samples = self.inner.samples.lock().unwrap_or_else(PoisonError::into_inner);
        samples.clone()
    }
}

impl Inner {
    async fn sample_nodes(&self, begun: Instant) {
        let addresses = self.addresses.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let asked = addresses.into_iter().map(|(place, (address, process))| async move {
            // The node may be paused or dead.
            let (_, text) = tokio::time::timeout(SAMPLE_INTERVAL * 2, get(address, "/metrics"))
                .await
                .ok()?
                .ok()?;
            Some(Sample {
                place,
                process,
                at: u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX),
                conflicts: value(&text, "sojourn_owner_conflicts_total")?,
                ignored: value(&text, "sojourn_decisions_ignored_total")?,
            })
        });
        let seen = futures::future::join_all(asked).await;
        let mut samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        samples.extend(seen.into_iter().flatten());
    }
}

/// Reads a metric that has no labels.
fn value(metrics: &str, name: &str) -> Option<u64> {
    let found = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    found?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::value;

    #[test]
    fn parses_a_node_metric() {
        let text = "# HELP x\nsojourn_may_own 1\nsojourn_owner_conflicts_total 3\n";
        assert_eq!(value(text, "sojourn_owner_conflicts_total"), Some(3));
        assert_eq!(value(text, "sojourn_owner"), None);
    }
}
