//! Applies the corrections of one document, one after another.

use crate::language::source::Source;

/// A step on the way to a map.
#[derive(Clone, Copy)]
pub(super) enum Step {
    Key(&'static str),
    Item(usize),
}

pub(super) struct Edits {
    /// The text so far; `None` once an edit has failed.
    pub text: Option<String>,
}

impl Edits {
    pub fn new(text: &str) -> Edits {
        Edits { text: Some(text.to_owned()) }
    }

    pub fn has_key(&self, path: &[Step], key: &str) -> bool {
        self.with_map(path, |map| map.get(key).map(drop)).is_some()
    }

    pub fn replace_value(&mut self, path: &[Step], key: &str, value: &str) {
        self.text = self.with_map(path, |map| Some(map.set(key, value)));
    }

    /// Adds an entry that is written out, such as `restart: true`.
    pub fn insert(&mut self, path: &[Step], entry: &str) {
        self.text = self.with_map(path, |map| map.insert_entry(entry));
    }

    fn with_map<T>(&self, path: &[Step], work: impl Fn(&Source<'_>) -> Option<T>) -> Option<T> {
        let root = Source::parse(self.text.as_deref()?).ok()?;
        work(path.iter().try_fold(&root, |value, step| match step {
            Step::Key(name) => value.get(name),
            Step::Item(index) => value.items().get(*index),
        })?)
    }
}
