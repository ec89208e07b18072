//! Carries out `add_tags` and `remove_tags` in a simulation, because later conditions read the tags.

use super::{Key, SIMULATED_SKIP_REASON, Simulation};
use crate::customers::turn::{SignalDelivery, TurnInput};
use crate::data::signal::{Identifier, Signal, TAGGED, TAGGED_SOURCE};
use crate::data::value::Value;
use crate::executions::decide::{AttemptResult, Moment};
use crate::executions::owed::ready_actions;
use std::collections::BTreeMap;

/// The most changes of one customer's tags after one input. This stops a journey that reacts to
/// each change with another.
const MAX_TAG_CHANGES_PER_INPUT: usize = 1_000;

struct ReadyTagAction {
    execution: Key,
    number: u64,
    attributes: BTreeMap<String, Value>,
}

impl Simulation<'_> {
    /// Runs the customer's tag actions that wait for no earlier action.
    pub(super) fn run_ready_tag_actions(&mut self, customer: &Identifier) {
        for _ in 0..MAX_TAG_CHANGES_PER_INPUT {
            let Some(action) = self.next_tag_action(customer) else { return };
            self.run_tag_action(customer, action);
            self.apply_immediate_action_results();
        }
        self.problems.push(format!("the tags of the customer {customer} change without end"));
    }

    fn next_tag_action(&self, customer: &Identifier) -> Option<ReadyTagAction> {
        self.unsettled_executions(customer).iter().find_map(|state| {
            let owed = ready_actions(state).find(|owed| owed.action.kind.changes_tags())?;
            let attributes = owed.action.tag_edit_signal_attributes()?;
            Some(ReadyTagAction {
                execution: Key::from_execution(state),
                number: owed.number,
                attributes,
            })
        })
    }

    fn run_tag_action(&mut self, customer: &Identifier, action: ReadyTagAction) {
        let id = format!("{}/{}", action.execution.id(&self.workspace), action.number);
        let signal = Signal {
            identifiers: vec![customer.clone()],
            attributes: action.attributes,
            edit_lists: true,
            ..Signal::new(TAGGED_SOURCE, id, TAGGED)
        };
        let now = Moment::now(self.now());
        let tagging = TurnInput::Signal(SignalDelivery::unrestricted(&signal));
        let result = match self.run_turn(customer, tagging, now) {
            Ok(_) => AttemptResult::Done { detail: SIMULATED_SKIP_REASON.to_owned() },
            Err(refusal) => AttemptResult::Failed { error: refusal.to_string() },
        };

        let execution = &action.execution.slot();
        let ended = TurnInput::ActionResult {
            execution,
            action: action.number,
            attempt: 1,
            result: &result,
        };
        // Ignore a refusal: the new tags may have ended the execution.
        let _ = self.run_turn(customer, ended, now);
    }
}
