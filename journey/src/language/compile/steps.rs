//! Compiles the entries of `all` and `sequence` triggers.

use super::{JourneyCompiler, MAX_LIST_ITEMS};
use crate::language::definition::{Location, Shorthand, SignalType, Step};
use crate::language::expr::Expression;

/// The signal type of each entry, and its own `where`.
type Steps = (Vec<String>, Vec<Option<Expression>>);

impl JourneyCompiler<'_> {
    pub(super) fn compile_pattern_steps(
        &mut self,
        written: &[Shorthand<SignalType, Step>],
        key: &str,
        place: &Location,
    ) -> Option<Steps> {
        if written.is_empty() {
            self.problems
                .error(place, format!("`{key}` is empty; at least one signal type is expected"));
        }
        self.check_limit(written.len(), MAX_LIST_ITEMS, "signal types in one pattern", place);

        let mut kinds = Vec::new();
        let mut filters = Vec::new();
        let mut bare = Vec::new();
        for step in written {
            match step {
                Shorthand::Short(kind) => {
                    bare.push(kind.clone());
                    kinds.push(self.listen_to_types(std::slice::from_ref(kind)).pop());
                    filters.push(Some(None));
                }
                Shorthand::Full(step) => {
                    kinds.push(self.step_trigger(step));
                    filters.push(self.compile_condition(step.where_.as_ref()));
                }
            }
        }
        if key == "all" {
            self.check_distinct(&bare, key);
        }

        let kinds = kinds.into_iter().collect::<Option<_>>()?;
        Some((kinds, filters.into_iter().collect::<Option<_>>()?))
    }
}
