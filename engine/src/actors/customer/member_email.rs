//! Tells a member's shard whether the account's execution still wants the email that it sent them.

use super::draft::Response;
use super::state::PendingState;
use crate::request::Reply;
use crate::request::linking::Answer;
use crate::shard::queries::read;
use sojourn_journey::customers::contact::message::SendStatus;
use sojourn_journey::customers::contact::screen::SendScreen;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::member_email::Sender;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::execution::Execution;

/// Answers `Yes` if the email may be sent, `Skipped` if it is withdrawn, and `Refused` if it must wait.
pub(super) async fn check_sender(state: &PendingState, json: &str) -> Result<Response, Reply> {
    let value = Value::from_json(json.as_bytes()).map_err(Reply::internal)?;
    let sender = Sender::from_value(&value).ok_or_else(|| Reply::internal("invalid sender"))?;
    let id = sender.execution_id(&state.customer_key.workspace);

    let Some(record) = state.unerased_record().cloned() else {
        return Ok(Answer::Skipped("withdrawn: the account has been erased".into()).into());
    };
    if let Some(to) = record.linking.moved_to(id) {
        return Ok(Answer::Pointer(to.clone()).into());
    }
    if record.linking.is_frozen() {
        return Ok(Answer::Busy.into());
    }

    let account = record.customer.clone();
    let mut execution = record.execution_by_id(id).cloned();
    if execution.is_none() {
        execution =
            state.read_blocking(move |shard, _| read::execution_by_id(shard, &record, id)).await?;
    }
    let answer = match execution {
        Some(execution) => screen(state, &account, &execution, &sender),
        None => Answer::Skipped("withdrawn: the account's execution no longer exists".into()),
    };
    Ok(answer.into())
}

fn screen(
    state: &PendingState,
    account: &Customer,
    execution: &Execution,
    sender: &Sender,
) -> Answer {
    let workspace = &*state.customer_key.workspace;
    let view = state.context.view();
    let catalog = view.workspace_or_empty(workspace);
    let is_swept = || {
        let sweeps = &state.context.state.lock().audiences;
        sweeps.is_swept(workspace, catalog.audiences.fingerprint())
    };
    let screen = SendScreen {
        catalog,
        customer: account,
        execution,
        is_channel: &|_| false,
        is_swept: &is_swept,
        template_text: &|_| String::new(),
        now: state.next_decision_time(),
        resumed: None,
    };

    match screen.status_for_members(&sender.to_pending_action(execution)) {
        SendStatus::Wanted | SendStatus::Queued => Answer::Yes,
        SendStatus::Paused(why) => Answer::Refused(format!("waiting for the account ({why})")),
        SendStatus::Withdrawn(reason) => Answer::Skipped(reason),
    }
}
