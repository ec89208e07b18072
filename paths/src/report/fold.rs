//! Lets one function compute a report from either a whole log or slices of its customers.
//!
//! A report reads cases only inside [`QueryScope::fold`]. On a whole log, that simply returns what
//! was counted. On slices, the function runs once for each, and `fold` merges the slice's result
//! and stops the function with [`ReportError::NeedsPass`]. After the pass, the function runs on an
//! empty slice, and `fold` returns the merged result. If the function then reaches a further fold,
//! it needs another pass.

use super::merge::Merge;
use super::{QueryScope, ReportError};
use crate::log::{ActivityNames, Log, LogBuilder};
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::sync::Arc;

/// Percentiles in slices are exact up to this many events, at 8 bytes for each duration. It is about
/// as many as fit in a table of 1 GiB, so that less memory for reports gives the same answers.
const MAX_EVENTS_FOR_EXACT_PERCENTILES: u64 = 30_000_000;

/// Values of any type, by the hash of their label.
#[derive(Default)]
struct LabelledValues(RefCell<HashMap<u64, Box<dyn Any + Send>>>);

const TYPE_MISMATCH_PANIC_MESSAGE: &str = "a label is always used with the same type";

impl LabelledValues {
    fn get<T: Clone + 'static>(&self, key: u64) -> Option<T> {
        Some(
            self.0
                .borrow()
                .get(&key)?
                .downcast_ref::<T>()
                .expect(TYPE_MISMATCH_PANIC_MESSAGE)
                .clone(),
        )
    }

    fn remove<T: 'static>(&self, key: u64) -> Option<T> {
        Some(*self.0.borrow_mut().remove(&key)?.downcast().expect(TYPE_MISMATCH_PANIC_MESSAGE))
    }

    fn insert(&self, key: u64, value: Box<dyn Any + Send>) {
        self.0.borrow_mut().insert(key, value);
    }
}

/// What the folds over one sliced log have found so far.
#[derive(Default)]
pub(crate) struct SliceFoldState {
    /// The results of this pass's folds, for the slices so far.
    partial: LabelledValues,
    /// The results of earlier passes, before and after they are finished.
    merged: LabelledValues,
    finished: LabelledValues,
    /// The folds that the current slice has reached.
    reached: RefCell<HashSet<u64>>,
    /// The facts that this pass is gathering, and those of earlier passes.
    assumed_facts: LabelledValues,
    known_facts: LabelledValues,
    /// Whether a fact changed after an earlier slice of this pass had relied on it.
    has_wrong_assumption: Cell<bool>,
    /// The newest event of the first pass, and whether a report has relied on it.
    last_time: Option<i64>,
    is_last_time_used: Cell<bool>,
    seen_names: RefCell<HashMap<&'static str, ActivityNames>>,
    completed_passes: usize,
    /// The cases in this pass, before the current slice and including it.
    earlier_cases: usize,
    cases: usize,
    /// The events in this pass, including the current slice.
    events: u64,
    /// Replaces [`MAX_EVENTS_FOR_EXACT_PERCENTILES`].
    pub max_exact_events: Option<u64>,
    empty_slice: Option<Log>,
}

impl SliceFoldState {
    /// Call this before running reports on a slice.
    pub fn start_slice(&mut self, slice: &Log) {
        self.reached.get_mut().clear();
        self.earlier_cases = self.cases;
        self.cases += slice.case_count();
        self.events += slice.event_count();
        self.empty_slice.get_or_insert_with(|| slice.without_cases(&ActivityNames::default()));

        if self.completed_passes == 0 && slice.last_time() > self.last_time {
            self.last_time = slice.last_time();
            if self.is_last_time_used.get() {
                self.mark_earlier_slices_stale();
            }
        }
    }

    /// Completes the folds of this pass. Returns the empty slice on which to finish the reports.
    pub fn finish_pass(&mut self) -> Log {
        let results = self.partial.0.take();
        if !self.has_wrong_assumption.take() {
            self.merged.0.get_mut().extend(results);
        }
        self.known_facts.0.get_mut().extend(self.assumed_facts.0.take());

        self.reached.get_mut().clear();
        self.completed_passes += 1;
        self.earlier_cases = 0;
        self.cases = 0;
        self.events = 0;
        self.empty_slice.clone().unwrap_or_else(|| LogBuilder::default().build())
    }

    /// Whether a report has used a fact that no complete pass has confirmed.
    pub fn has_unconfirmed_assumptions(&self) -> bool {
        !self.assumed_facts.0.borrow().is_empty()
    }

    /// The time of the newest event in any slice. It is assumed like a [`QueryScope::fold_speculatively`].
    pub fn assumed_last_time(&self) -> Option<i64> {
        self.is_last_time_used.set(true);
        self.last_time
    }

    fn is_too_large_for_exact_percentiles(&self) -> bool {
        self.events > self.max_exact_events.unwrap_or(MAX_EVENTS_FOR_EXACT_PERCENTILES)
    }

    fn mark_earlier_slices_stale(&self) {
        if self.earlier_cases > 0 {
            self.has_wrong_assumption.set(true);
        }
    }
}

fn hash_label(namespace: u64, label: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    (namespace, label).hash(&mut hasher);
    hasher.finish()
}

impl QueryScope<'_> {
    /// The same scope with separate labels, for calling a function that folds more than once.
    pub fn with_namespace(mut self, name: impl Hash) -> Self {
        self.namespace = hash_label(self.namespace, name);
        self
    }

    /// Returns what `count` finds in all slices together. `label` must be unique in the scope's
    /// namespace. Folds share a pass if all are called before the first error is returned.
    ///
    /// # Errors
    /// [`ReportError::NeedsPass`], until every slice has been counted.
    pub fn fold<T>(self, label: &str, count: impl FnOnce() -> T) -> Result<T, ReportError>
    where
        T: Merge + Clone + Send + Sync + 'static,
    {
        self.fold_and_finish(label, count, |merged| merged).map(Arc::unwrap_or_clone)
    }

    /// Like [`Self::fold`], but keeps only what `finish` makes of the merged result, and shares it
    /// with later passes instead of copying it.
    pub fn fold_and_finish<T, U>(
        self,
        label: &str,
        count: impl FnOnce() -> T,
        finish: impl FnOnce(T) -> U,
    ) -> Result<Arc<U>, ReportError>
    where
        T: Merge + Send + 'static,
        U: Send + Sync + 'static,
    {
        let Some(folds) = self.folds else {
            return Ok(Arc::new(finish(count())));
        };
        let key = hash_label(self.namespace, label);
        let is_unique = folds.reached.borrow_mut().insert(key);
        assert!(is_unique, "two folds have the label {label:?}");

        if let Some(merged) = folds.merged.remove(key) {
            folds.finished.insert(key, Box::new(Arc::new(finish(merged))));
        }
        if let Some(finished) = folds.finished.get(key) {
            return Ok(finished);
        }

        let mut partial: T = folds.partial.remove(key).unwrap_or_default();
        partial.merge(count());
        if folds.is_too_large_for_exact_percentiles() {
            partial.sketch_durations();
        }
        folds.partial.insert(key, Box::new(partial));
        Err(ReportError::NeedsPass)
    }

    /// Returns a small fact about all slices, such as the activities that carry a property, without
    /// waiting for a pass. It assumes that the remaining slices add nothing, and if one does, the
    /// pass is repeated.
    ///
    /// All reports share the label. `find` must read only the unfiltered log, and merging its
    /// result twice must change nothing.
    pub fn fold_speculatively<T>(self, label: &str, find: impl FnOnce() -> T) -> T
    where
        T: Merge + Clone + PartialEq + Send + 'static,
    {
        let Some(folds) = self.folds else {
            return find();
        };
        let key = hash_label(0, label);
        if let Some(known) = folds.known_facts.get(key) {
            return known;
        }

        let assumed: T = folds.assumed_facts.remove(key).unwrap_or_default();
        let mut fact = assumed.clone();
        fact.merge(find());
        if fact != assumed {
            folds.mark_earlier_slices_stale();
        }
        folds.assumed_facts.insert(key, Box::new(fact.clone()));
        fact
    }

    /// Makes every name in an unfiltered log mean the same in all slices. `label` is that of a
    /// [`Self::fold_speculatively`].
    pub fn disambiguate_names(self, label: &'static str, log: Log) -> Log {
        let ambiguous = self.fold_speculatively(label, || {
            let names = log.activity_names();
            let Some(folds) = self.folds else {
                return names.ambiguous_names();
            };
            let mut seen_by_label = folds.seen_names.borrow_mut();
            let seen = seen_by_label.entry(label).or_default();
            seen.merge(names);
            seen.ambiguous_names()
        });
        log.with_literal_names(ambiguous)
    }

    /// Returns a log without cases that has the activities and aliases of all slices.
    pub fn fold_activity_names(self) -> Result<Log, ReportError> {
        let names = self.fold("activity names", || self.log.activity_names())?;
        Ok(self.log.without_cases(&names))
    }
}
