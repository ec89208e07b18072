//! Predicts where completing a task takes the customer, by deciding the command without committing
//! it.

use super::{TasksService, completion_command, parse_task_id};
use crate::executions::{FoundExecution, LookupTarget, find, parse_target, read_target};
use sojourn_engine::convert::event::status_to_proto;
use sojourn_engine::request::Reply;
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::executions::decide::{CommandKind, JourneyGate, Moment};
use sojourn_journey::executions::execution::Status as ExecutionStatus;
use sojourn_journey::executions::task;
use sojourn_node_runtime::errors::reply_to_status;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_proto::{rpc, v1};
use tonic::Status;

impl TasksService {
    pub(crate) async fn preview(
        &self,
        call: CallContext,
        request: v1::PreviewTaskRequest,
    ) -> Result<v1::PreviewTaskResponse, Status> {
        let (execution, action) = parse_task_id(&request.workspace, &request.id)?;
        let what = completion_command(action, &request.result, &request.failed, &request.reason)?;
        let target = parse_target(Some(execution))?;
        let read = move |shard, seen: ReadFreshness, target: &LookupTarget| {
            predict(&find(shard, &seen, target)?, action, what.clone())
        };
        let method = rpc::tasks::Preview;
        read_target(&self.api, &call, &target, (method, &request), None, read).await
    }
}

fn predict(
    found: &FoundExecution,
    action: u64,
    what: CommandKind,
) -> Result<v1::PreviewTaskResponse, Status> {
    let before = &*found.execution;
    let compiled = found.compiled_journey()?;
    let gate = match found.journey_state() {
        JourneyState::Held | JourneyState::Dropped => JourneyGate::Held,
        JourneyState::Active | JourneyState::Draining => JourneyGate::Open,
    };
    let moment = Moment { gate, ..Moment::now(sojourn_engine::clock::wall()) };
    let after = task::preview_completion(&compiled, before, &found.customer.customer, what, moment)
        .map_err(|refusal| reply_to_status(Reply::Refused(refusal.text)))?;

    let stage = compiled.stages.iter().find(|s| s.name == after.visit.stage);
    let status = match after.status {
        ExecutionStatus::Active if gate == JourneyGate::Held => ExecutionStatus::Held,
        status => status,
    };
    Ok(v1::PreviewTaskResponse {
        stage_title: stage.map_or(&after.visit.stage, |s| &s.title).clone(),
        moves: after.visit.number != before.visit.number || after.is_ended() != before.is_ended(),
        outdated: before.is_action_superseded(action),
        status: status_to_proto(status).into(),
        outcome: after.outcome.unwrap_or_default(),
        stage: after.visit.stage,
    })
}
