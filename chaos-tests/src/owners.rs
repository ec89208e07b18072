//! Polls every node during a test, to check that a shard has only one owner at a time within a
//! term.
//!
//! Openraft 0.9 may elect a second leader with a higher node ID in the same term, once the first
//! has lost its majority. Two claims in one term are therefore a violation only if the lower ID's
//! comes after the higher one's.

use crate::cluster::{service, status};
use anyhow::{Result, bail};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The polling interval. A term lasts for at least one lease, which is 400 ms.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// When a node first claimed to own a shard in a term.
type Claims = BTreeMap<(u32, u64), BTreeMap<u64, Instant>>;

#[derive(Default)]
struct OwnerObservations {
    claims: Claims,
    answers: u64,
    wrong: Vec<String>,
}

/// The amount of evidence that an auditor collected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Audit {
    /// The number of status responses.
    pub answers: u64,
    /// The number of distinct pairs of shard and term that had an owner.
    pub terms: usize,
}

/// Polls nodes until it is finished or dropped.
pub struct Auditor {
    seen: Arc<Mutex<OwnerObservations>>,
    asking: JoinSet<()>,
    pause: Duration,
}

impl Auditor {
    /// Starts polling the nodes at these addresses, whether or not they respond.
    pub fn start(urls: impl IntoIterator<Item = String>) -> Result<Auditor> {
        let mut auditor = Auditor::with_interval(POLL_INTERVAL);
        for url in urls {
            auditor.add_node(&url)?;
        }
        Ok(auditor)
    }

    /// Creates an auditor with this polling interval and no nodes.
    pub fn with_interval(pause: Duration) -> Auditor {
        Auditor {
            seen: Arc::new(Mutex::new(OwnerObservations::default())),
            asking: JoinSet::new(),
            pause,
        }
    }

    /// Starts polling another node.
    pub fn add_node(&mut self, url: &str) -> Result<()> {
        let mut node = service(url)?;
        let seen = self.seen.clone();
        let pause = self.pause;
        self.asking.spawn(async move {
            loop {
                let asked = Instant::now();
                if let Ok(answer) = status(&mut node).await {
                    let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                    seen.answers += 1;
                    for shard in &answer.shards {
                        // A node is authoritative only about its own role.
                        let itself = shard.replicas.iter().find(|r| r.node == answer.node);
                        if itself.is_some_and(|r| r.role == "owner") {
                            seen.record_claim((shard.shard, shard.term), answer.node, asked);
                        }
                    }
                }
                tokio::time::sleep(pause).await;
            }
        });
        Ok(())
    }

    /// Stops polling. Fails if claims conflicted, or if no owner was ever seen.
    pub fn finish(self) -> Result<Audit> {
        drop(self.asking);
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(wrong) = seen.wrong.first() {
            bail!("{wrong} ({} such)", seen.wrong.len());
        }
        if seen.claims.is_empty() {
            bail!("no node was seen to own anything in {} answers", seen.answers);
        }
        Ok(Audit { answers: seen.answers, terms: seen.claims.len() })
    }
}

impl OwnerObservations {
    /// Records a claim to a shard and term, from a request that was sent at `asked`.
    fn record_claim(&mut self, of: (u32, u64), node: u64, asked: Instant) {
        let claims = self.claims.entry(of).or_default();
        let higher = claims.iter().find(|(other, first)| **other > node && **first < asked);
        if let Some((other, _)) = higher {
            self.wrong.push(format!(
                "node {node} claimed to own shard {} in term {} after node {other} had claimed it",
                of.0, of.1
            ));
        }
        claims.entry(node).or_insert_with(Instant::now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_owners_in_one_term_conflict_unless_the_higher_node_id_claims_last() {
        let mut seen = OwnerObservations::default();
        seen.record_claim((0, 1), 1, Instant::now());
        seen.record_claim((0, 1), 2, Instant::now());
        seen.record_claim((0, 2), 1, Instant::now());
        seen.record_claim((1, 1), 1, Instant::now());
        assert!(seen.wrong.is_empty(), "{:?}", seen.wrong);
        seen.record_claim((0, 1), 1, Instant::now());
        assert_eq!(seen.wrong.len(), 1, "{:?}", seen.wrong);
    }
}
