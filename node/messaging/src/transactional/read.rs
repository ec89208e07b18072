//! Reads the records and counts of transactional messages. Each message is one execution of its
//! template's journey.

use super::MessagesService;
use futures::{StreamExt, TryStreamExt, stream};
use sojourn_email::template::normalise_template_name;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_engine::messages::all_events_request;
use sojourn_journey::customers::transactional::{journey_name, template_of_journey};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::reports::tally::{JourneyTally, MessageTally};
use sojourn_node_journeys::customers::messages::{matches, read_messages};
use sojourn_node_journeys::executions::{ExecutionsService, list as executions};
use sojourn_node_journeys::journeys::figures::approximate_counters;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::PastRequest;
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The customers whose history is read for one page, and at the same time.
const MAX_PAGE_SIZE: u32 = 64;
const MAX_CONCURRENT_READS: usize = 16;
/// How far the clock of a shard that a customer is merged into may be behind.
const CLOCK_MARGIN_MICROS: i64 = 3_600_000_000;

pub(super) async fn get(
    service: &MessagesService,
    call: CallContext,
    request: v1::GetMessageRequest,
) -> Result<v1::GetMessageResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    // A record's own ID starts with its execution's.
    let id = request.message_id.split('.').next().unwrap_or_default();
    if id.parse::<ExecutionId>().is_err() {
        let why = "expected the ID that sending the message returned, not the ID of that request";
        return Err(invalid_field("message_id", why));
    }
    let not_found = || {
        let text = format!("there is no transactional message {id} in workspace {space}");
        with_reason(Code::NotFound, "not_found", text)
    };

    let reference =
        v1::ExecutionRef { workspace: space.to_owned(), id: id.to_owned(), ..Default::default() };
    let lookup = v1::GetExecutionRequest { execution: Some(reference), options: None };
    let found = Box::pin(ExecutionsService::from(service.api.clone()).get(call, lookup)).await;
    let execution = found
        .map_err(|status| if status.code() == Code::NotFound { not_found() } else { status })?
        .execution
        .filter(|execution| template_of_journey(&execution.journey).is_some())
        .ok_or_else(not_found)?;

    let record = Box::pin(read_record(&service.api, &call, space, execution)).await?;
    Ok(v1::GetMessageResponse { message: Some(record.ok_or_else(not_found)?) })
}

/// The record of an execution's email; `None` if its history has expired.
async fn read_record(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    execution: v1::Execution,
) -> Result<Option<v1::MessageRecord>, Status> {
    let key = identifier_from_proto(execution.customer.unwrap_or_default());
    let since = Some(execution.started_at - CLOCK_MARGIN_MICROS);
    let wanted = PastRequest { since, ..all_events_request() };
    let all = Box::pin(read_messages(api, call, space, &key, wanted)).await?;
    Ok(all.into_iter().rfind(|record| record.execution == execution.id))
}

pub(super) async fn list(
    service: &MessagesService,
    call: CallContext,
    request: v1::ListTransactionalMessagesRequest,
) -> Result<v1::ListMessagesResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let mut journeys = api.catalog.newest_view().workspace_or_empty(space).message_journeys();
    if !request.template.is_empty() {
        let wanted = journey_name(&normalise_template_name(&request.template));
        journeys.retain(|journey| *journey == wanted);
    }
    if journeys.is_empty() {
        return Ok(v1::ListMessagesResponse::default());
    }

    let newest_first = v1::ListExecutionsRequest {
        workspace: space.to_owned(),
        filter: Some(v1::ExecutionFilter { journeys, ..Default::default() }),
        order: v1::ExecutionOrder::Started.into(),
        descending: true,
        page_size: match request.page_size {
            size @ 1..=MAX_PAGE_SIZE => size,
            _ => MAX_PAGE_SIZE,
        },
        page_token: request.page_token.clone(),
        ..Default::default()
    };
    let page = Box::pin(executions::list(api, newest_first, &call)).await?;

    let call = &call;
    let reads = stream::iter(page.executions)
        .map(|execution| async move { Box::pin(read_record(api, call, space, execution)).await });
    let records: Vec<_> = reads.buffered(MAX_CONCURRENT_READS).try_collect().await?;
    let mut messages = Vec::from_iter(records.into_iter().flatten());
    messages.retain(|record| matches(record, request.only()));
    Ok(v1::ListMessagesResponse { messages, next_page_token: page.next_page_token })
}

pub(super) async fn list_templates(
    service: &MessagesService,
    call: CallContext,
    request: v1::ListMessageTemplatesRequest,
) -> Result<v1::ListMessageTemplatesResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let journeys = service.api.catalog.newest_view().workspace_or_empty(space).message_journeys();
    let counters = approximate_counters(&service.api, &call, space, "").await;

    let templates = journeys.iter().filter_map(|journey| {
        Some(to_counts(template_of_journey(journey)?, &counters.total(space, journey, 0)))
    });
    Ok(v1::ListMessageTemplatesResponse { templates: templates.collect() })
}

fn to_counts(template: &str, tally: &JourneyTally) -> v1::MessageTemplateCounts {
    let mut results = MessageTally::default();
    tally.messages.values().for_each(|counts| results.merge(counts));
    let skipped = results.skipped_count();
    let failed = results.unretried_failure_count();
    v1::MessageTemplateCounts {
        template: template.to_owned(),
        accepted: tally.started,
        waiting: tally.started.saturating_sub(results.sent + skipped + failed),
        sent: results.sent,
        skipped,
        failed,
    }
}
