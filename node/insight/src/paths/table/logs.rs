//! The logs that have been built from a table. When records change, only their customers are built
//! again.

use super::customers::Customers;
use super::records::Records;
use super::signals;
use super::source::{Column, Needs, Source, Wanted};
use super::stages::{self, Renames};
use super::writer::{Writer, ordered};
use crate::limits;
use crate::paths::snapshot::Snapshot;
use parking_lot::Mutex;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_paths::LogBuilder;
use std::collections::HashSet;
use std::sync::Arc;

struct Built {
    wanted: Wanted,
    renames: Renames,
    snapshot: Arc<Snapshot>,
    /// The hashes that have changed since.
    changed: HashSet<u64>,
}

/// A table's logs, the most recently used last. Only the holder of the table's lock may add or
/// update one.
#[derive(Default)]
pub(super) struct Logs(Mutex<Vec<Built>>);

/// What logs are built from.
#[derive(Clone, Copy)]
pub(super) struct Contents<'a> {
    pub records: &'a Records,
    pub needs: &'a Needs,
    pub workspace: &'a WorkspaceView,
}

impl Logs {
    /// Estimates the memory that they occupy.
    pub fn bytes(&self) -> usize {
        self.0.lock().iter().map(|built| built.snapshot.bytes()).sum()
    }

    /// Drops the logs that no request is using.
    pub fn drop_unused(&self) {
        self.0.lock().retain(|built| Arc::strong_count(&built.snapshot) > 1);
    }

    pub fn clear(&self) {
        self.0.lock().clear();
    }

    /// Notes that records have changed. A log is dropped once a quarter of them have.
    pub fn invalidate(&self, hashes: &[u64], records: &Records) {
        self.0.lock().retain_mut(|built| {
            built.changed.extend(hashes);
            built.changed.len() <= records.all.len() / 4 + 64
        });
    }

    /// Returns a log if it is up to date.
    pub fn current(&self, wanted: &Wanted) -> Option<Arc<Snapshot>> {
        let mut all = self.0.lock();
        let at = all.iter().position(|built| {
            built.changed.is_empty()
                && built.wanted.source == wanted.source
                && built.wanted.columns.is_superset(&wanted.columns)
        })?;
        all[at..].rotate_left(1);
        all.last().map(|built| built.snapshot.clone())
    }

    /// Brings every log up to date, which leaves nothing of the records that are gone. This blocks.
    pub fn update_all(&self, contents: Contents<'_>) {
        let all = self.0.lock();
        let wanted: Vec<Wanted> = all.iter().map(|built| built.wanted.clone()).collect();
        drop(all);
        for one in wanted {
            self.build(one, contents);
        }
    }

    /// Returns an up-to-date log. This blocks.
    pub fn build(&self, mut wanted: Wanted, contents: Contents<'_>) -> Arc<Snapshot> {
        if let Some(snapshot) = self.current(&wanted) {
            return snapshot;
        }

        let records = contents.records;
        let renames = match &wanted.source {
            Source::Stages(source) => stages::renames(records, source),
            _ => Renames::new(),
        };

        let is_same = |built: &mut Built| built.wanted.source == wanted.source;
        let old = self.0.lock().extract_if(.., is_same).next();
        let widen =
            old.as_ref().filter(|old| old.changed.is_empty()).map(|old| old.snapshot.widener());
        let old = old.filter(|old| {
            let is_usable =
                old.wanted.columns.is_superset(&wanted.columns) && old.renames == renames;
            wanted.columns.extend(old.wanted.columns.iter().cloned());
            is_usable
        });

        // The old views and reports are freed before the log is copied.
        let log = match old.map(|old| (old.snapshot.log.clone(), old.changed)) {
            Some((old, changed)) => {
                let affected = records.connected(changed.into_iter().collect());
                let present =
                    affected.iter().filter_map(|hash| Some((*hash, records.all.get(hash)?)));
                let customers = Customers::new(present);
                let add =
                    |log: &mut LogBuilder| write(log, &wanted, &renames, &customers, contents);
                old.updated(|key| affected.contains(&key), add)
            }
            None => {
                let mut log = empty(&wanted);
                let customers =
                    Customers::new(records.all.iter().map(|(hash, record)| (*hash, record)));
                write(&mut log, &wanted, &renames, &customers, contents);
                log.build()
            }
        };
        let snapshot = Arc::new(match widen {
            Some(widen) => widen(log),
            None => Snapshot::new(log),
        });

        let mut all = self.0.lock();
        if all.len() >= limits::CACHED_LOGS {
            all.remove(0);
        }
        all.push(Built { wanted, renames, snapshot: snapshot.clone(), changed: HashSet::new() });
        snapshot
    }
}

fn empty(wanted: &Wanted) -> LogBuilder {
    let mut log = match &wanted.source {
        Source::Signals(signals) if signals.start().is_some() => LogBuilder::with_start(),
        _ => LogBuilder::default(),
    };
    let (events, constants) = ordered(&wanted.columns);
    log.variables(events.into_iter().map(Column::key));
    log.constants(constants.into_iter().map(Column::key));
    log
}

fn write(
    log: &mut LogBuilder,
    wanted: &Wanted,
    renames: &Renames,
    customers: &Customers<'_>,
    contents: Contents<'_>,
) {
    let writer = &mut Writer::new(log, contents.records, contents.needs, &wanted.columns);
    match &wanted.source {
        Source::Signals(source) => signals::write(writer, customers, source, contents.workspace),
        Source::Stages(source) => stages::write(writer, customers, source, renames),
        Source::Assigned(journey, split) => {
            signals::write_assigned(writer, customers, journey, split)
        }
    }
}
