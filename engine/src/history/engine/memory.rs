//! An in-memory key-value store that behaves like a disk, for simulations.

use fjall::{KvPair, Result, UserKey, UserValue};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

/// A keyspace, a key and its new value, or `None` to delete it.
pub(crate) type Change = (Arc<str>, UserKey, Option<UserValue>);
type Table = BTreeMap<UserKey, UserValue>;
pub(crate) type Tables = BTreeMap<Arc<str>, Arc<Table>>;

/// A simulated disk. A crash loses any number of the latest unsynced batches. As in fjall's
/// journal, batches are atomic and keep their order.
#[derive(Default)]
pub struct SimulatedDisk {
    inner: Mutex<DiskState>,
}

#[derive(Default)]
struct DiskState {
    current: Tables,
    /// The synced data.
    synced: Tables,
    /// The unsynced batches, oldest first.
    unsynced: VecDeque<Vec<Change>>,
    /// The number of writes after which all writes fail.
    refuses_after: Option<u64>,
}

fn apply_changes(tables: &mut Tables, changes: &[Change]) {
    for (space, key, value) in changes {
        // Ignore writes to a keyspace that has since been dropped.
        let Some(table) = tables.get_mut(space) else {
            continue;
        };
        let table = Arc::make_mut(table);
        match value {
            Some(value) => drop(table.insert(key.clone(), value.clone())),
            None => drop(table.remove(key)),
        }
    }
}

impl DiskState {
    fn make_durable(&mut self, batches: usize) {
        for changes in self.unsynced.drain(..batches.min(self.unsynced.len())) {
            apply_changes(&mut self.synced, &changes);
        }
    }

    fn may_write(&mut self) -> Result<()> {
        match &mut self.refuses_after {
            None => Ok(()),
            Some(0) => Err(fjall::Error::Io(std::io::Error::other(
                "the simulated disk of history refuses",
            ))),
            Some(left) => {
                *left -= 1;
                Ok(())
            }
        }
    }
}

impl SimulatedDisk {
    /// Simulates a power failure. Of the `n` unsynced batches, only the oldest `kept(n)` survive.
    /// The store must not be in use. This also clears injected failures.
    pub fn crash(&self, kept: impl FnOnce(usize) -> usize) {
        let mut inner = self.inner.lock();
        let kept = kept(inner.unsynced.len());
        inner.make_durable(kept);
        inner.unsynced.clear();
        inner.current = inner.synced.clone();
        inner.refuses_after = None;
    }

    /// Makes writes fail after `writes` more, until the next crash.
    pub fn fail_after(&self, writes: u64) {
        self.inner.lock().refuses_after = Some(writes);
    }

    /// Cancels [`Self::fail_after`]. A store that has already seen a failed write stays unusable.
    pub fn heal(&self) {
        self.inner.lock().refuses_after = None;
    }

    pub(super) fn space(&self, name: &str) -> Arc<str> {
        let name: Arc<str> = name.into();
        let mut inner = self.inner.lock();
        inner.current.entry(name.clone()).or_default();
        inner.synced.entry(name.clone()).or_default();
        name
    }

    pub(super) fn drop_space(&self, name: &str) {
        let mut inner = self.inner.lock();
        inner.current.remove(name);
        inner.synced.remove(name);
    }

    pub(super) fn names(&self) -> Vec<String> {
        let inner = self.inner.lock();
        inner.current.keys().map(|name| name.to_string()).collect()
    }

    pub(super) fn tables(&self) -> Tables {
        self.inner.lock().current.clone()
    }

    pub(super) fn commit(&self, changes: Vec<Change>) -> Result<()> {
        let mut inner = self.inner.lock();
        inner.may_write()?;
        apply_changes(&mut inner.current, &changes);
        inner.unsynced.push_back(changes);
        Ok(())
    }

    pub(super) fn sync(&self) -> Result<()> {
        let mut inner = self.inner.lock();
        inner.may_write()?;
        inner.make_durable(usize::MAX);
        Ok(())
    }
}

pub(super) fn get(tables: &Tables, space: &str, key: &[u8]) -> Option<UserValue> {
    tables.get(space)?.get(key).cloned()
}

pub(super) fn range<K: AsRef<[u8]>>(
    tables: &Tables,
    space: &str,
    range: &impl RangeBounds<K>,
) -> std::vec::IntoIter<KvPair> {
    let Some(table) = tables.get(space) else {
        return Vec::new().into_iter();
    };
    let low = range.start_bound().map(AsRef::as_ref);
    let high = range.end_bound().map(AsRef::as_ref);
    let found: Vec<KvPair> = table
        .range::<[u8], (Bound<&[u8]>, Bound<&[u8]>)>((low, high))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    found.into_iter()
}

pub(super) fn prefix(tables: &Tables, space: &str, prefix: &[u8]) -> std::vec::IntoIter<KvPair> {
    let Some(table) = tables.get(space) else {
        return Vec::new().into_iter();
    };
    let from = (Bound::Included(prefix), Bound::Unbounded);
    let found: Vec<KvPair> = table
        .range::<[u8], (Bound<&[u8]>, Bound<&[u8]>)>(from)
        .take_while(|(key, _)| key.starts_with(prefix))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    found.into_iter()
}

#[cfg(test)]
mod tests {
    use super::super::{Batch, Db};
    use super::*;

    fn write(db: &Db, key: &str) -> Result<()> {
        let space = db.open_keyspace("some", Default::default)?;
        let mut batch = db.batch();
        batch.insert(&space, key, "there");
        batch.commit()
    }

    fn stored_keys(db: &Db) -> Result<Vec<String>> {
        let space = db.open_keyspace("some", Default::default)?;
        let text = |key: &[u8]| String::from_utf8_lossy(key).into_owned();
        space.iter().map(|row| row.map(|(key, _)| text(&key))).collect()
    }

    #[test]
    fn a_crash_loses_the_latest_unsynced_batches() -> Result<()> {
        for (kept, left) in [(0, "a"), (1, "ab"), (2, "abc")] {
            let memory: Arc<SimulatedDisk> = Arc::default();
            let db = Db::Memory(memory.clone());
            write(&db, "a")?;
            db.sync()?;
            write(&db, "b")?;
            write(&db, "c")?;
            assert_eq!(stored_keys(&db)?.concat(), "abc");
            memory.crash(|batches| {
                assert_eq!(batches, 2);
                kept
            });
            assert_eq!(stored_keys(&db)?.concat(), left);
        }
        Ok(())
    }

    #[test]
    fn ranges_and_prefixes_select_the_right_keys() -> Result<()> {
        let db = Db::Memory(Arc::default());
        for key in ["a", "ba", "bb", "c"] {
            write(&db, key)?;
        }
        let space = db.open_keyspace("some", Default::default)?;
        let keys = |rows: &mut dyn Iterator<Item = Result<KvPair>>| -> Result<String> {
            let keys: Result<Vec<String>> = rows
                .map(|row| row.map(|(key, _)| String::from_utf8_lossy(&key).into_owned()))
                .collect();
            keys.map(|keys| keys.join(" "))
        };
        assert_eq!(keys(&mut space.prefix("b"))?, "ba bb");
        assert_eq!(keys(&mut space.range("ba"..="c").rev())?, "c bb ba");
        let mut gone: Batch = db.batch();
        gone.remove(&space, "bb");
        let before = db.snapshot();
        gone.commit()?;
        assert_eq!(keys(&mut space.iter())?, "a ba c");
        assert_eq!(keys(&mut before.prefix(&space, "b")?)?, "ba bb");
        Ok(())
    }
}
