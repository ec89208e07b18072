//! Stops an upgrade of the date parsing [`ParsingRules`] from moving the timers of visits that
//! began before it.

use super::DecisionBuilder;
use crate::data::reading::ParsingRules;
use crate::data::time::Time;
use crate::language::expr::{EvalFailure, EvalSettings};

impl DecisionBuilder<'_> {
    /// Recomputes a due time with the parsing rules under which its visit began. A date that only
    /// the current rules can read is accepted if it is in the future. A past one remains an error,
    /// because its timer would fire at once.
    pub(super) fn recompute_due_time(
        &self,
        visit: u32,
        place: &str,
        compute: impl Fn(&EvalSettings) -> Result<Time, EvalFailure>,
    ) -> Result<Time, EvalFailure> {
        let base = &self.compiled.base;
        let began = match visit {
            0 => self.state.started.at,
            _ => self.state.visit.began.at,
        };
        if base.rules_at(began) == base.newest_rules() {
            return compute(base);
        }
        let earlier = compute(&base.with_rules(ParsingRules::Earlier));
        if !matches!(earlier, Err(EvalFailure::Error(_))) {
            return earlier;
        }
        let armed =
            self.state.timers.iter().find(|timer| timer.place == place).map(|timer| timer.due);
        match compute(&base.with_rules(ParsingRules::Current)) {
            Ok(due) if due > self.at || Some(due) == armed => Ok(due),
            _ => earlier,
        }
    }
}
