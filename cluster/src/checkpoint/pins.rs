//! Pins generations that must not be deleted because they are being written, sent or received.
//!
//! Each group has its own pins, which are independent of its manifest.

use super::{CheckpointStore, StoreFault};
use crate::id::GroupId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A reference count for each pinned generation.
#[derive(Debug, Default, Clone)]
pub(crate) struct Pins {
    held: Arc<Mutex<BTreeMap<u64, usize>>>,
    /// The most recently reserved generation number.
    last: Arc<AtomicU64>,
}

/// Keeps generations pinned until it is dropped.
#[derive(Debug)]
pub(crate) struct Pin {
    pins: Pins,
    numbers: Vec<u64>,
}

impl Pins {
    /// Reserves the number of a new generation. The numbers of unfinished generations are never
    /// reused, even after their chunks are removed, because a crash can bring those chunks back.
    pub(crate) fn reserve(
        &self,
        store: &dyn CheckpointStore,
        group: GroupId,
    ) -> Result<(u64, Pin), StoreFault> {
        // The store may be waiting for a sync, and async code takes `held`. If this result is out
        // of date by the time of the lock, `last` covers the generations that were added.
        let stored = store.generations(group)?.last().copied().unwrap_or(0);

        let mut held = self.held.lock();
        let number = stored.max(self.last.load(Ordering::Relaxed)) + 1;
        self.last.store(number, Ordering::Relaxed);
        held.insert(number, 1);
        drop(held);
        let pin = Pin { pins: self.clone(), numbers: vec![number] };
        Ok((number, pin))
    }

    pub(crate) fn hold(&self, numbers: impl IntoIterator<Item = u64>) -> Pin {
        let numbers: Vec<u64> = numbers.into_iter().collect();
        let mut held = self.held.lock();
        for number in &numbers {
            *held.entry(*number).or_default() += 1;
        }
        drop(held);
        Pin { pins: self.clone(), numbers }
    }

    pub(crate) fn is_free(&self) -> bool {
        self.held.lock().is_empty()
    }

    pub(crate) fn is_held(&self, number: u64) -> bool {
        self.held.lock().contains_key(&number)
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        let mut held = self.pins.held.lock();
        for number in &self.numbers {
            if let Some(count) = held.get_mut(number) {
                *count -= 1;
                if *count == 0 {
                    held.remove(number);
                }
            }
        }
    }
}
