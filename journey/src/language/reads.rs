//! The values that an expression or template reads, including those inside lists. Loop variables
//! are resolved, so `item.name` in a loop over `vars.items` reads the `name` of any item of that
//! list.

/// One step of a [`ValuePath`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Field(String),
    /// Any item of a list.
    Item,
}

/// The way to a value, starting with a root such as `signal` or `vars`.
pub(crate) type ValuePath = Vec<Step>;

/// A value that is read.
#[derive(Clone, Debug)]
pub(crate) struct FieldRead {
    /// How the author wrote it, such as `item.name`.
    pub source: String,
    pub path: ValuePath,
}

impl Step {
    pub(crate) fn name(&self) -> Option<&str> {
        match self {
            Step::Field(name) => Some(name),
            Step::Item => None,
        }
    }
}

/// A path with one more step.
pub(crate) fn extended(mut path: ValuePath, step: Step) -> ValuePath {
    path.push(step);
    path
}
