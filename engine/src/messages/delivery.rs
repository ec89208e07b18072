//! Decides which details of a sent message are stored with the result of its action.

use super::{
    MessageTracker, SENT_SIGNAL, build_email_signal, is_customer_email, provider_id, recipients,
};
use crate::catalog::WorkspaceView;
use crate::request::CustomerInput;
use crate::shard::decision::delivery::Delivery;
use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::CustomerState;
use serde::{Deserialize, Serialize};
use sojourn_journey::customers::contact::addressed::is_addressed_to_customer;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::event::Action;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::action_kind::Destination;
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1::{MessageEvent, message_event::Kind};

/// Stored with a webhook's or call's result to show that the action counted as a message to the
/// customer at the time, even if the contact policy changes later. In records written before level
/// 11, it is always `{}`. So is that of an email to members, which shows that it is the account's
/// message.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct ChannelDelivery {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub provider_id: String,
}

impl ChannelDelivery {
    /// Reads what is stored with an action's result; `None` if that is empty or an email's.
    pub fn read(json: &[u8]) -> Option<ChannelDelivery> {
        serde_json::from_slice(json).ok()
    }
}

/// Whether a webhook or call is a message under the current contact policy and endpoints.
pub(super) fn is_on_channel(shard: &ShardContext, workspace: &str, action: &Action) -> bool {
    action.kind.can_be_message()
        && !action.kind.has_destination(Destination::Relay)
        && (shard.remote.is_channel(workspace, &action.to)
            || recipients::declared_recipient(&shard.view(), workspace, action).is_some())
}

/// The JSON to store with an action's result, if there is any.
pub(crate) fn json_to_store(
    shard: &ShardContext,
    record: &CustomerState,
    input: &CustomerInput,
) -> Option<String> {
    let CustomerInput::ActionResult { execution: key, action, result, .. } = input else {
        return None;
    };
    let execution: &Execution = record.execution(&key.journey, key.instance.as_deref(), key.run)?;
    let owed = execution.owed.iter().find(|owed| owed.number == *action)?;
    if owed.action.is_email_to_members() {
        return serde_json::to_string(&ChannelDelivery::default()).ok();
    }
    let is_addressed = || {
        let view = shard.view();
        let catalog = view.workspace_or_empty(&record.workspace);
        is_addressed_to_customer(
            catalog,
            (&record.customer, execution),
            &owed.action,
            shard.level(),
        )
    };
    if is_on_channel(shard, &record.workspace, &owed.action) || is_addressed() {
        let provider_id = match result {
            AttemptResult::Completed { result, .. } => {
                provider_id::find_in_result(result).unwrap_or_default()
            }
            _ => String::new(),
        };
        return serde_json::to_string(&ChannelDelivery { provider_id }).ok();
    }
    reported_delivery(record, input).map(|(.., json)| json)
}

/// For an input that reports a pending email as sent, returns the execution, the action's number
/// and the delivery as JSON.
fn reported_delivery<'a>(
    record: &'a CustomerState,
    input: &CustomerInput,
) -> Option<(&'a Execution, u64, String)> {
    let CustomerInput::ActionResult {
        execution: key,
        action,
        result: AttemptResult::Completed { result, .. },
        ..
    } = input
    else {
        return None;
    };
    let execution: &Execution = record.execution(&key.journey, key.instance.as_deref(), key.run)?;
    let owed = execution.owed.iter().find(|owed| owed.number == *action)?;
    let is_email = owed.action.kind.has_destination(Destination::Relay);
    is_email.then(|| (execution, *action, result.to_json()))
}

/// The event, without its time, of a pending email that a decision with this cause records as sent.
/// Returns `None` if the action is not an email.
pub(crate) fn describe_sent_email(
    workspace: &str,
    execution: &Execution,
    action: u64,
    cause: &Cause,
) -> Option<MessageEvent> {
    let mut event = MessageTracker::describe_pending(workspace, execution, action)?;
    event.set_kind(Kind::Sent);
    if let Cause::Action(cause) = cause
        && let Ok(delivery) = serde_json::from_slice::<Delivery>(&cause.delivery)
    {
        delivery.add_to(&mut event);
    }
    Some(event)
}

/// Builds the `email.sent` signal for a sent email that raised none, if a condition has started to
/// use that signal type since the relay accepted the email. The condition may have been backfilled
/// from history before this result was recorded, and would then miss the email.
pub(crate) fn build_missing_sent_signal(
    workspace: &WorkspaceView,
    record: &CustomerState,
    input: &CustomerInput,
) -> Option<CustomerInput> {
    if !workspace.audiences.uses_signal_type(SENT_SIGNAL)
        && !workspace.watchers.watches(SENT_SIGNAL)
    {
        return None;
    }
    let (execution, action, json) = reported_delivery(record, input)?;
    let delivery = serde_json::from_str::<Delivery>(&json).ok().filter(|one| !one.signalled)?;
    let mut event = MessageTracker::describe_pending(&record.workspace, execution, action)?;
    delivery.add_to(&mut event);
    let signal =
        build_email_signal(&event, &record.customer.key, SENT_SIGNAL, serde_json::json!({}));
    let (_, input) = CustomerInput::signal(&record.workspace, signal).ok()?;
    is_customer_email(&event).then_some(input)
}
