//! The techniques that keep the columns of orders and runs short.

use sojourn_journey::data::time::Time;

/// The texts and hashes that are stored once, and referred to by index.
#[derive(Default)]
pub(super) struct Tables {
    pub names: Vec<String>,
    pub hashes: Vec<u64>,
}

impl Tables {
    pub fn add_name(&mut self, name: &str) -> u32 {
        let known = self.names.iter().position(|known| known == name);
        let index = known.unwrap_or_else(|| {
            self.names.push(name.to_owned());
            self.names.len() - 1
        });
        index as u32
    }

    pub fn add_hash(&mut self, hash: u64) -> u32 {
        add_distinct(&mut self.hashes, hash)
    }

    pub fn name(&self, index: u32) -> Option<String> {
        self.names.get(index as usize).cloned()
    }

    pub fn hash(&self, index: u32) -> Option<u64> {
        self.hashes.get(index as usize).copied()
    }
}

/// Adds a value unless the list has it, and returns its index.
pub(super) fn add_distinct<T: PartialEq>(list: &mut Vec<T>, value: T) -> u32 {
    let index = list.iter().position(|known| *known == value).unwrap_or(list.len());
    if index == list.len() {
        list.push(value);
    }
    index as u32
}

/// The previous time in a sequence whose times are stored as differences.
#[derive(Default)]
pub(super) struct TimeCursor(pub i64);

impl TimeCursor {
    pub fn write(&mut self, time: Time) -> i64 {
        time.0.wrapping_sub(std::mem::replace(&mut self.0, time.0))
    }

    pub fn read(&mut self, difference: i64) -> Time {
        self.0 = self.0.wrapping_add(difference);
        Time(self.0)
    }
}

/// Reads a value that only some rows have. The outer `None` means that it is missing.
pub(super) fn read_if<T>(is_present: bool, read: impl FnOnce() -> Option<T>) -> Option<Option<T>> {
    if is_present { read().map(Some) } else { Some(None) }
}

/// The sum of the flags that are set.
pub(super) fn sum_flags(flags: &[(u32, bool)]) -> u32 {
    flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag).sum()
}
