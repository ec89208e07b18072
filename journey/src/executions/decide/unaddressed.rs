//! Skips [messages without an address](crate::executions::unaddressed), and sends them if it arrives
//! in time.

use super::DecisionBuilder;
use super::unrendered::system_attribution;
use crate::customers::contact::message::action_at;
use crate::data::signal::Signal;
use crate::executions::event::{self, EventKind};
use crate::executions::execution::{FailedAction, RenderContext};
use crate::executions::unaddressed::{AddressKind, missing_address};
use crate::language::action_kind::Destination;
use crate::language::compiled::Action;
use crate::language::expr::EvalFailure;

impl DecisionBuilder<'_> {
    /// The address for lack of which a message must be skipped. Imported history skips all actions
    /// anyway.
    pub(super) fn missing_address(
        &self,
        action: &Action,
        signal: Option<&Signal>,
    ) -> Option<AddressKind> {
        if self.replay.is_some() {
            return None;
        }
        missing_address(action, &self.compiled.base, &self.scope(signal))
    }

    /// Records the skip, and keeps what is needed to send the message later.
    pub(super) fn skip_unaddressed(
        &mut self,
        action: &Action,
        signal: Option<&Signal>,
        kind: AddressKind,
    ) {
        // Without its signal, the message is never rendered again.
        let retryable = self.render_context(action, signal);
        let lacks_value = retryable.is_some();
        let Some(context) = retryable.or_else(|| self.render_context(action, None)) else {
            return;
        };

        // The message record needs the endpoint or call, which is the message's channel.
        let channel =
            action.to.as_ref().filter(|_| !action.kind.has_destination(Destination::Relay));
        let to = channel.and_then(|to| to.render(&self.compiled.base, &self.scope(signal)).ok());
        self.emit(EventKind::Unrendered {
            action: event::Action { to: to.unwrap_or_default(), ..self.unrendered_action(action) },
            error: kind.skip_reason().to_owned(),
            context: Box::new(RenderContext { lacks_value, lacks_address: true, ..context }),
        });
        self.trim_failed_actions();
    }

    /// Sends a skipped message if its address has arrived. Returns whether it did.
    pub(super) fn retry_unaddressed(&mut self, skipped: &FailedAction) -> bool {
        let defined = action_at(self.compiled, &skipped.action.place);
        let (Some(defined), Some(context), None) = (defined, &skipped.unrendered, &skipped.carried)
        else {
            return false;
        };
        let signal = context.signal.as_ref();

        self.state.set_round(context.round);
        let has_address = self.missing_address(defined, signal).is_none();
        let miss = has_address.then(|| self.render_action(defined, signal).err()).flatten();
        if let Some(miss) = &miss {
            self.replace_with_failure(skipped, defined, signal, miss);
        }
        self.state.set_round(None);

        let by = system_attribution("the address has arrived");
        has_address && miss.is_none() && self.render_again(skipped, by).is_ok()
    }

    /// Now that the message has a recipient, any other missing value is a real failure.
    fn replace_with_failure(
        &mut self,
        skipped: &FailedAction,
        defined: &Action,
        signal: Option<&Signal>,
        miss: &EvalFailure,
    ) {
        let decides = !self.state.is_ended() && !self.state.is_action_superseded(skipped.number);
        let by = system_attribution("the address has arrived");
        self.emit(EventKind::Retried { action: skipped.number, new_key: false, by });

        let replacement = self.state.next;
        self.record_render_failure(defined, signal, miss);
        self.pass_on_withdrawal_marks(skipped.number, replacement);
        if decides {
            self.await_result(defined, replacement, "failed");
        }
    }

    /// Drops the messages whose address has not arrived in time. They are already counted as
    /// skipped, and an awaited one keeps its status, so this also applies during a hold.
    pub(super) fn end_overdue_address_waits(&mut self) {
        let is_overdue =
            |failed: &&FailedAction| failed.address_deadline().is_some_and(|due| due <= self.at);
        let overdue = self.state.failed.iter().filter(is_overdue);
        for action in Vec::from_iter(overdue.map(|failed| failed.number)) {
            let by = system_attribution("no address arrived in time");
            self.emit(EventKind::Skipped { action, by });
        }
    }
}
