//! Messages that are already out of date when they are created. A decision only marks its actions,
//! because the [send screen](crate::customers::contact::screen) alone knows which of them go to the
//! customer.

use crate::customers::contact::message::MessageOptions;
use crate::executions::execution::Execution;

/// Why a decision has marked actions as out of date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageWithdrawalReason {
    /// A timer fired while a signal that ends the stage was queued, such as a cart reminder when
    /// the purchase arrived during a pause.
    QueuedMove,
    /// A quiet change of membership caused the actions.
    QuietChange,
    /// The actions lead into a stage that a quiet change of membership has left at once. Below feature
    /// level 13, catching up uses this mark too.
    Overtaken,
    /// The actions belong to a stage that catching up has only passed, or follow a value that has
    /// been replaced. Messages lapse only if they are tied to their stage or named as demands.
    /// A [demand](crate::executions::demand) is withdrawn by its answer instead.
    Passed,
}

impl MessageWithdrawalReason {
    /// Whether a marked message with these options is withdrawn.
    fn applies_to(self, options: &MessageOptions) -> bool {
        match self {
            MessageWithdrawalReason::QueuedMove => options.can_lapse(),
            MessageWithdrawalReason::QuietChange => !options.required,
            MessageWithdrawalReason::Overtaken => {
                options.can_lapse() || options.lapses_if_overtaken
            }
            MessageWithdrawalReason::Passed => {
                options.only_in_stage.unwrap_or(options.is_named_as_demand)
                    || options.lapses_if_overtaken
            }
        }
    }

    pub(crate) fn reason(self) -> &'static str {
        match self {
            MessageWithdrawalReason::QueuedMove => {
                "the customer moved on while its timer was paused"
            }
            MessageWithdrawalReason::QuietChange => {
                "an import, a merge or a late change of membership moved the customer"
            }
            MessageWithdrawalReason::Overtaken | MessageWithdrawalReason::Passed => {
                "overtaken by a signal that had already arrived"
            }
        }
    }
}

impl Execution {
    /// The mark, if any, that withdraws the message with this event number.
    pub(crate) fn message_withdrawal_reason(
        &self,
        message: u64,
        options: &MessageOptions,
    ) -> Option<MessageWithdrawalReason> {
        [
            MessageWithdrawalReason::QueuedMove,
            MessageWithdrawalReason::QuietChange,
            MessageWithdrawalReason::Overtaken,
            MessageWithdrawalReason::Passed,
        ]
        .into_iter()
        .find(|mark| mark.applies_to(options) && self.has_withdrawal_mark(message, *mark))
    }
}
