//! Reads the changes of consent from one of this node's replicas.

use super::GroupKey;
use crate::backups::BackupError;
use sojourn_cluster::Group;
use sojourn_engine::catalog::Catalog;
use sojourn_engine::catalog::consent::list_changes;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::replica::consent_changes;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::stored::ConsentSpan;
use std::sync::Arc;
use tokio::task::spawn_blocking;

/// How many customers one blocking task reads. A node that stops waits for that task.
const CUSTOMERS_PER_BLOCKING_TASK: usize = 1_024;

pub(super) enum Replica {
    Catalog(Arc<Catalog>),
    Shard(Arc<Shard>),
}

impl Replica {
    /// The replicas in whose groups this node votes.
    pub(super) fn all(node: &ClusterContext) -> Vec<Replica> {
        let shards = node.shards.all().into_iter().map(Replica::Shard);
        [Replica::Catalog(node.catalog.clone())]
            .into_iter()
            .chain(shards)
            .filter(|replica| replica.group().members().voters.contains(&node.me))
            .collect()
    }

    fn group(&self) -> &Group {
        match self {
            Replica::Catalog(catalog) => catalog.group(),
            Replica::Shard(shard) => &shard.group,
        }
    }

    pub(super) fn key(&self) -> GroupKey {
        match self {
            Replica::Catalog(_) => None,
            Replica::Shard(shard) => Some(shard.number.into()),
        }
    }

    /// The log index after which the journal has every change.
    pub(super) fn journal_start(&self) -> u64 {
        match self {
            Replica::Catalog(catalog) => catalog.suppression_journal().start(),
            Replica::Shard(shard) => shard.machine.consent_journal.lock().start(),
        }
    }

    /// The log index after which nothing has changed.
    pub(super) fn journal_end(&self) -> u64 {
        match self {
            Replica::Catalog(catalog) => catalog.suppression_journal().end(),
            Replica::Shard(shard) => shard.machine.consent_journal.lock().end(),
        }
    }

    /// Everything that has changed after a log index.
    pub(super) async fn changes(&self, after: u64) -> Result<ConsentSpan, BackupError> {
        // The time is read before the position, and that before the changes, so the span claims no
        // more than it has.
        let group = self.group();
        let now = clock::wall().0;
        let age = group.age().filter(|_| group.is_current());
        let applied = group.applied().borrow().map_or(0, |at| at.index);
        let mut span = ConsentSpan {
            shard: self.key(),
            after,
            up_to: applied.max(after),
            current_at: age.map_or(0, |age| now - age.as_micros() as i64),
            ..Default::default()
        };
        if self.journal_end() <= after {
            return Ok(span);
        }

        match self {
            Replica::Catalog(catalog) => {
                let catalog = catalog.clone();
                let read = spawn_blocking(move || {
                    let noted = catalog.suppression_journal().entries_after(after);
                    noted.unwrap_or_else(|| {
                        list_changes::snapshot(&catalog.state().suppressions, applied, now)
                    })
                });
                span.list = read.await.map_err(BackupError::store)?;
            }
            Replica::Shard(shard) => {
                let machine = shard.machine.clone();
                let hashes = spawn_blocking(move || {
                    consent_changes::possibly_changed_hashes(&machine, after)
                })
                .await
                .map_err(BackupError::store)?;
                for page in hashes.chunks(CUSTOMERS_PER_BLOCKING_TASK) {
                    let machine = shard.machine.clone();
                    let page = page.to_vec();
                    let read = spawn_blocking(move || {
                        let collect = |hash| {
                            consent_changes::collect_consent_changes(&machine, hash, &mut span)
                        };
                        page.into_iter().try_for_each(collect).map(|()| span)
                    })
                    .await
                    .map_err(BackupError::store)?;
                    span = read.map_err(BackupError::store)?;
                }
                // A replica that is being removed loses its history, and would seem to have no
                // changes.
                if let sojourn_cluster::Role::Closed { reason } = &*group.role().borrow() {
                    let number = shard.number;
                    return Err(BackupError::Store(format!("shard {number} is closed: {reason}")));
                }
            }
        }
        Ok(span)
    }
}
