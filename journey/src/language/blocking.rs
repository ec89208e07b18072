//! Entry rules that exist only to block a later entry, as when an invoice is paid before its failure
//! is reported.

use super::compiled::CompiledJourney;
use crate::executions::split::NEUTRAL_OUTCOME;

impl CompiledJourney {
    /// Whether an entry rule leads straight to an end without actions, besides the ordinary ones.
    /// Other runs may end there too, because a goal can tell them apart by their messages.
    pub(crate) fn has_blocking_entries(&self) -> bool {
        let ends_at_once = |stage: usize| {
            let stage = &self.stages[stage];
            stage.end.is_some() && stage.enter.is_empty()
        };
        self.entry.iter().any(|rule| ends_at_once(rule.stage))
            && !self.entry.iter().all(|rule| ends_at_once(rule.stage))
    }

    /// Whether nothing but such a rule leads to this stage. Nobody has really entered the journey
    /// through it, so the counts by day and week leave its runs out.
    pub fn is_blocking_stage(&self, name: &str) -> bool {
        let Some(index) = self.stages.iter().position(|stage| stage.name == name) else {
            return false;
        };
        let stage = &self.stages[index];
        if stage.end.as_deref() != Some(NEUTRAL_OUTCOME) || !stage.enter.is_empty() {
            return false;
        }

        let transitions = self.stages.iter().flat_map(|stage| &stage.transitions);
        let deadlines =
            self.stages.iter().flat_map(|stage| &stage.deadlines).chain(&self.deadlines);
        let mut targets =
            transitions.map(|way| way.to).chain(deadlines.map(|deadline| deadline.to));
        self.entry.iter().any(|rule| rule.stage == index)
            && self.entry.iter().any(|rule| rule.stage != index)
            && self.actions().any(|action| action.kind.can_be_message())
            && !targets.any(|to| to == Some(index))
    }
}
