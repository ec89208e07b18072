//! Stops the messages of a journey with `exit: leaves` when the customer is not in the audience.
//! The exit rule alone is not enough: it fires only after the `settle` period or at the next move,
//! and never for a completed execution whose last message is still pending.

use super::message::SendStatus;
use super::screen::SendScreen;
use crate::customers::audience::{AudienceKey, parse_notice_type};
use crate::customers::customer::Customer;
use crate::executions::execution::Status;
use crate::language::compiled::Action;

impl SendScreen<'_> {
    /// Withdraws a message if the customer is outside an audience named in an `exit: leaves` rule,
    /// and pauses it while their membership is unknown.
    pub(super) fn status_by_membership(&self, message: &Action) -> SendStatus {
        let options = &message.options;
        let execution = self.execution;
        // After an exit, only the messages that the exit itself caused get this far, and they must
        // still be sent.
        let ignores_exits = (options.required && options.only_in_stage != Some(true))
            || execution.status == Status::Exited;
        let version = self.catalog.version(&execution.journey, execution.version);
        let Some(version) = version.filter(|_| !ignores_exits) else {
            return SendStatus::Wanted;
        };

        let mut standing = SendStatus::Wanted;
        for exit in &version.exit {
            for kind in &exit.on {
                let Some((audience, false)) = parse_notice_type(kind) else {
                    continue;
                };
                match self.is_member(audience) {
                    Some(true) => {}
                    _ if !exit.holds_for_non_member(
                        &version,
                        audience,
                        self.customer,
                        execution,
                        self.now,
                    ) => {}
                    Some(false) => {
                        let why =
                            format!("withdrawn: the customer is not in the audience `{audience}`");
                        return SendStatus::Withdrawn(why.into());
                    }
                    None => standing = SendStatus::Paused("paused: the audience is being computed"),
                }
            }
        }

        standing
    }

    /// Whether the customer is in the audience. Returns `None` if the record predates a revision of
    /// the audience that could change the answer. Applying that revision may need the customer's
    /// history, which is not available here.
    fn is_member(&self, audience: &str) -> Option<bool> {
        let is_in = |customer: &Customer| {
            customer.audiences.is_member(AudienceKey::from_name(audience), self.now)
        };
        let recorded = is_in(self.customer);
        let audiences = self.catalog.audiences();
        let position = self.customer.audiences.record().position;
        if audiences.get(audience).is_none_or(|s| s.revision <= position) {
            return Some(recorded);
        }
        let fill = audiences.start_backfill(self.customer);
        if fill.needs_signal_types() && !(self.is_swept)() {
            return None;
        }
        let mut updated = self.customer.clone();
        audiences.catch_up(&mut updated, fill, self.now);
        (is_in(&updated) == recorded).then_some(recorded)
    }
}
