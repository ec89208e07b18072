//! Stops an upgrade of the date parsing [`Rules`] from moving the timers of visits that began
//! before it.

use super::DecisionBuilder;
use crate::data::reading::Rules;
use crate::data::time::Time;
use crate::language::expr::{Base, Miss};

impl DecisionBuilder<'_> {
    /// Recomputes a due time with the parsing rules under which its visit began. A date that only
    /// the current rules can read is accepted if it is in the future. A past one remains an error,
    /// because its timer would fire at once.
    pub(super) fn due_again(
        &self,
        visit: u32,
        place: &str,
        compute: impl Fn(&Base) -> Result<Time, Miss>,
    ) -> Result<Time, Miss> {
        let base = &self.compiled.base;
        let began = match visit {
            0 => self.state.started.at,
            _ => self.state.visit.began.at,
        };
        if base.rules_at(began) == base.newest_rules() {
            return compute(base);
        }
        let earlier = compute(&base.with_rules(Rules::Earlier));
        if !matches!(earlier, Err(Miss::Error(_))) {
            return earlier;
        }
        let armed =
            self.state.timers.iter().find(|timer| timer.place == place).map(|timer| timer.due);
        match compute(&base.with_rules(Rules::Current)) {
            Ok(due) if due > self.at || Some(due) == armed => Ok(due),
            _ => earlier,
        }
    }
}
