//! Stores cases in columns, so that reading or copying a million of them allocates nothing per
//! case.

use super::{Activity, CaseId, Ending, EventValue};
use crate::trace::Step;
use std::ops::Range;

/// Cases and their events. Activities are numbered in order of first appearance.
#[derive(Default)]
pub(super) struct CaseColumns {
    heads: Vec<CaseHeader>,
    identifiers: Vec<Box<str>>,
    names: String,
    activities: Vec<Activity>,
    times: Vec<i64>,
    /// Empty unless `with_start` is set.
    starts: Vec<i64>,
    /// `variables` entries per case.
    values: Vec<u32>,
    /// `columns` entries per event.
    cells: Vec<EventValue>,
    /// Whether any event has each activity.
    used: Vec<bool>,
    /// The number of properties, and how many of them belong to events.
    pub variables: usize,
    pub columns: usize,
    pub with_start: bool,
    pub last_time: Option<i64>,
}

/// A case's fixed-size fields, and where it ends in the other columns.
#[derive(Clone, Copy, Default)]
struct CaseHeader {
    key: u64,
    last_seen: i64,
    name_end: usize,
    events_end: usize,
    identifier: u32,
    path: u32,
    version: u32,
    ending: Ending,
}

/// One case, borrowed from the columns.
pub(super) struct Row<'a> {
    pub id: CaseId<'a>,
    pub path: u32,
    pub activities: &'a [Activity],
    pub times: &'a [i64],
    pub starts: &'a [i64],
    pub cells: &'a [EventValue],
    pub last_seen: i64,
}

impl Row<'_> {
    pub fn step(&self, at: usize) -> Step {
        Step { activity: self.activities[at], time: self.times[at], start: self.starts[at] }
    }
}

impl CaseColumns {
    /// Returns empty columns of the same shape.
    pub fn with_schema_of(other: &CaseColumns) -> CaseColumns {
        CaseColumns {
            variables: other.variables,
            columns: other.columns,
            with_start: other.with_start,
            ..CaseColumns::default()
        }
    }

    pub fn len(&self) -> usize {
        self.heads.len()
    }

    pub fn event_count(&self) -> usize {
        self.times.len()
    }

    pub fn is_used(&self, activity: Activity) -> bool {
        self.used.get(activity as usize) == Some(&true)
    }

    #[inline]
    pub fn mark_used(&mut self, activity: Activity) {
        if self.used.len() <= activity as usize {
            self.used.resize(activity as usize + 1, false);
        }
        self.used[activity as usize] = true;
    }

    /// The memory that the columns occupy.
    pub fn memory_bytes(&self) -> usize {
        size_of_val(&self.heads[..])
            + self.names.len()
            + size_of_val(&self.activities[..])
            + size_of_val(&self.times[..])
            + size_of_val(&self.starts[..])
            + size_of_val(&self.values[..])
            + size_of_val(&self.cells[..])
    }

    fn column_range(&self, at: usize, end: impl Fn(&CaseHeader) -> usize) -> Range<usize> {
        at.checked_sub(1).map_or(0, |at| end(&self.heads[at]))..end(&self.heads[at])
    }

    fn sort_key(&self, at: usize) -> (&[u8], u64, u32) {
        let name = &self.names.as_bytes()[self.column_range(at, |head| head.name_end)];
        (name, self.heads[at].key, self.heads[at].path)
    }

    // Once this is inlined, the compiler drops the fields that a caller does not read.
    #[inline(always)]
    pub fn row(&self, at: usize) -> Row<'_> {
        let head = &self.heads[at];
        let events = self.column_range(at, |head| head.events_end);
        let starts = if self.with_start { &self.starts } else { &self.times };
        Row {
            id: CaseId {
                identifier: &self.identifiers[head.identifier as usize],
                name: &self.names[self.column_range(at, |head| head.name_end)],
                key: head.key,
                version: head.version,
                ending: head.ending,
                values: &self.values[at * self.variables..][..self.variables],
            },
            path: head.path,
            activities: &self.activities[events.clone()],
            times: &self.times[events.clone()],
            cells: &self.cells[events.start * self.columns..events.end * self.columns],
            starts: &starts[events],
            last_seen: head.last_seen,
        }
    }

    /// Appends a case, unless it has no events.
    pub fn push(
        &mut self,
        id: CaseId<'_>,
        path: u32,
        steps: impl Iterator<Item = Step>,
        cells: &[EventValue],
        last_seen: Option<i64>,
    ) {
        let before = self.event_count();
        for step in steps {
            self.mark_used(step.activity);
            self.activities.push(step.activity);
            self.times.push(step.time);
            if self.with_start {
                self.starts.push(step.start);
            }
        }
        if self.event_count() == before {
            return;
        }

        self.last_time = self.last_time.max(self.times.last().copied());
        let known = self.identifiers.iter().position(|known| **known == *id.identifier);
        let identifier = known.unwrap_or_else(|| {
            self.identifiers.push(id.identifier.into());
            self.identifiers.len() - 1
        });

        self.names.push_str(id.name);
        self.values.extend_from_slice(id.values);
        self.values.resize((self.len() + 1) * self.variables, 0);

        self.cells.extend_from_slice(cells);
        let all = self.event_count() * self.columns;
        self.cells.resize(all, EventValue::default());

        self.heads.push(CaseHeader {
            key: id.key,
            last_seen: last_seen.unwrap_or(self.times[self.event_count() - 1]),
            name_end: self.names.len(),
            events_end: self.event_count(),
            identifier: identifier as u32,
            path,
            version: id.version,
            ending: id.ending,
        });
    }

    fn copy_case(&mut self, from: &CaseColumns, at: usize) {
        let row = from.row(at);
        self.push(
            row.id,
            row.path,
            (0..row.times.len()).map(|at| row.step(at)),
            row.cells,
            Some(row.last_seen),
        );
    }

    /// Marks the value numbers up to `last` that are in use. Number 0 always is.
    pub fn used_values(&self, last: usize) -> Vec<bool> {
        let mut used = vec![false; last + 1];
        used[0] = true;
        let of_events = self.cells.iter().map(|cell| cell.latest());
        for value in of_events.chain(self.values.iter().copied()) {
            used[value as usize] = true;
        }
        used
    }

    /// Replaces each value's number with its entry in `numbers`.
    pub fn renumber_values(&mut self, numbers: &[u32]) {
        for cell in &mut self.cells {
            cell.renumber(numbers);
        }
        for value in &mut self.values {
            *value = numbers[*value as usize];
        }
    }

    /// Makes room for all cases of `other`.
    pub fn reserve(&mut self, other: &[&CaseColumns]) {
        let sum = |len: fn(&CaseColumns) -> usize| other.iter().map(|cases| len(cases)).sum();
        self.heads.reserve_exact(sum(CaseColumns::len));
        self.names.reserve_exact(sum(|c| c.names.len()));
        self.activities.reserve_exact(sum(CaseColumns::event_count));
        self.times.reserve_exact(sum(CaseColumns::event_count));
        self.starts.reserve_exact(sum(|c| c.starts.len()));
        self.values.reserve_exact(sum(|c| c.values.len()));
        self.cells.reserve_exact(sum(|c| c.cells.len()));
    }

    fn sorted_indexes(&self) -> Vec<usize> {
        let mut indexes: Vec<usize> = (0..self.len()).collect();
        indexes.sort_by_cached_key(|at| self.sort_key(*at));
        indexes
    }

    /// Sorts the cases by name, key and path.
    pub fn sorted(self) -> CaseColumns {
        if (0..self.len()).is_sorted_by_key(|at| self.sort_key(at)) {
            self
        } else {
            self.merge_with(&CaseColumns::with_schema_of(&self), |_| true)
        }
    }

    /// Returns these cases together with those of `sorted` whose key `keep` accepts, all in order.
    pub fn merge_with(&self, sorted: &CaseColumns, keep: impl Fn(u64) -> bool) -> CaseColumns {
        let mut all = CaseColumns::with_schema_of(self);
        all.reserve(&[self, sorted]);
        let mut added = self.sorted_indexes().into_iter().peekable();
        for at in (0..sorted.len()).filter(|at| keep(sorted.heads[*at].key)) {
            while let Some(new) = added.next_if(|new| self.sort_key(*new) < sorted.sort_key(at)) {
                all.copy_case(self, new);
            }
            all.copy_case(sorted, at);
        }
        added.for_each(|new| all.copy_case(self, new));
        all
    }
}
