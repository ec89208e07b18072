//! Finds the events of a decision that a goal depends on, apart from signals and emails.

use crate::messages::ChannelDelivery;
use crate::shard::decision::{Decision, DecisionPart};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{ActionOutcome, Event, EventKind};
use sojourn_journey::executions::execution::Status;
use sojourn_journey::linking::MERGED_OUTCOME;
use sojourn_proto::stored::past_run_event::Kind;
use sojourn_proto::stored::{PastRunEvent, cause::Cause};
use sojourn_proto::v1;

/// The input of a decision, whether that is being drafted or has been read from history.
#[derive(Clone, Copy)]
pub(crate) struct DecidedInput<'a> {
    pub cause: &'a Cause,
    pub at: Time,
    pub occurred: Time,
}

impl<'a> From<&'a Decision> for DecidedInput<'a> {
    fn from(decision: &'a Decision) -> Self {
        DecidedInput { cause: &decision.cause, at: decision.at, occurred: decision.occurred }
    }
}

impl DecidedInput<'_> {
    /// The run events in one execution's part of the decision. `email_to_members` gives the version
    /// and the place of the action with a number, if that is such an email.
    pub fn run_events(
        self,
        execution: ExecutionId,
        part: &DecisionPart,
        email_to_members: impl Fn(u64) -> Option<(u32, String)>,
    ) -> impl Iterator<Item = PastRunEvent> {
        part.events.iter().filter_map(move |event| {
            let (kind, (version, place)) =
                match &event.what {
                    EventKind::Started { version, .. } if !self.is_imported(event) => {
                        (Kind::Started, (*version, String::new()))
                    }
                    EventKind::Ended {
                        status: Status::Stopped, outcome: Some(outcome), ..
                    } if outcome == MERGED_OUTCOME => (Kind::Merged, Default::default()),
                    EventKind::Ended { .. } => (Kind::Ended, Default::default()),
                    EventKind::Settled { action, outcome: ActionOutcome::Done { .. }, .. }
                        if self.is_result_of_channel_message(*action) =>
                    {
                        (Kind::MessageSent, email_to_members(*action).unwrap_or_default())
                    }
                    _ => return None,
                };
            Some(PastRunEvent {
                kind: kind.into(),
                execution: execution.to_string(),
                journey: part.journey.clone(),
                instance: part.instance.clone(),
                version,
                place,
                occurred: self.occurred.0,
                at: self.at.0,
            })
        })
    }

    /// Whether an event replays imported history, which dates it before its decision.
    fn is_imported(self, event: &Event) -> bool {
        event.at != self.at
            || matches!(self.cause, Cause::Signal(sent) if sent.history() != v1::History::Unspecified)
    }

    /// Whether an action counted as a message although it is not an email to the customer.
    fn is_result_of_channel_message(self, action: u64) -> bool {
        matches!(self.cause, Cause::Action(cause)
            if cause.action == action && ChannelDelivery::read(&cause.delivery).is_some())
    }
}
