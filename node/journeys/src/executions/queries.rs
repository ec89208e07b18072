//! The entry points of clients' queries. They resolve `identifiers` as a signal's are resolved, and
//! add warnings. Both happen on the node that receives the query, so the shards' owners see an
//! ordinary request.

use super::target::unknown_journey_message;
use super::{ExecutionsService, count, list, orders, run_blocking_read};
use crate::linking::customer_or_empty;
use sojourn_engine::convert::signal::is_blank_secondary_identifier;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::{Code, Status};

/// The most warnings in one response.
const MAX_WARNINGS: usize = 10;

pub(super) async fn get(
    service: &ExecutionsService,
    call: CallContext,
    request: v1::GetExecutionRequest,
) -> Result<v1::GetExecutionResponse, Status> {
    let v1::GetExecutionRequest { execution, options } = request;
    let read = |execution| service.get(call, v1::GetExecutionRequest { execution, options });
    read_first_match(service, &call, execution, read).await
}

pub(super) async fn why(
    service: &ExecutionsService,
    call: CallContext,
    request: v1::WhyRequest,
) -> Result<v1::WhyResponse, Status> {
    let v1::WhyRequest { execution, options } = request;
    let read = |execution| service.why(call, v1::WhyRequest { execution, options });
    read_first_match(service, &call, execution, read).await
}

pub(super) async fn timeline(
    service: &ExecutionsService,
    call: CallContext,
    mut request: v1::TimelineRequest,
) -> Result<v1::TimelineResponse, Status> {
    // A page token is valid for only one customer, so choose the customer without it.
    if let Some(reference) = request.execution.take_if(|sent| !sent.identifiers.is_empty()) {
        let options = request.options;
        let require_timeline = |execution: Option<v1::ExecutionRef>| async move {
            let first_entry = v1::TimelineRequest {
                execution: execution.clone(),
                page_size: 1,
                options,
                ..Default::default()
            };
            service.timeline(call, first_entry).await.map(|_| execution)
        };
        request.execution =
            read_first_match(service, &call, Some(reference), require_timeline).await?;
    }

    if !std::mem::take(&mut request.describe_orders) {
        return service.timeline(call, request).await;
    }
    let named = request.execution.as_ref().map_or("", |reference| &reference.workspace);
    let workspace = validate_workspace(named)?.to_owned();
    let mut page = service.timeline(call, request).await?;
    let api = service.api.clone();
    run_blocking_read(move || {
        orders::describe(&api, &workspace, &mut page.entries);
        Ok(page)
    })
    .await
}

pub(super) async fn list(
    api: &ApiContext,
    call: CallContext,
    mut request: v1::ListExecutionsRequest,
) -> Result<v1::ListExecutionsResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let mut warnings = Vec::new();
    if request.page_token.is_empty() {
        let journeys = request.filter.iter().flat_map(|filter| &filter.journeys);
        warnings = unknown_journey_warnings(api, space, journeys.chain([&request.journey]));
    }

    let sent = std::mem::take(&mut request.identifiers);
    let reached = customers_reached_by(api, &call, space, "identifiers", &sent).await?;
    if !reached.is_empty() {
        let customers = &mut request.filter.get_or_insert_default().customers;
        if !customers.is_empty() {
            return Err(errors::invalid_field(
                "filter.customers",
                "cannot be combined with `identifiers`",
            ));
        }
        customers.extend(reached.iter().map(|customer| identifier_to_proto(&customer.key)));
    }

    let mut page = list::list(api, request, &call).await?;
    if !reached.is_empty() {
        // The filter also matches other customers whose signals have carried one of these keys.
        let keys = Vec::from_iter(
            reached
                .iter()
                .flat_map(|customer| customer.owned_identifiers())
                .map(identifier_to_proto),
        );
        page.executions.retain(|e| e.customer.as_ref().is_some_and(|key| keys.contains(key)));
    }
    page.warnings = warnings;
    Ok(page)
}

pub(super) async fn count(
    api: &ApiContext,
    call: CallContext,
    request: v1::CountExecutionsRequest,
) -> Result<v1::CountExecutionsResponse, Status> {
    let mut counted = count::count(api, &request, &call).await?;
    let journeys = request.filter.iter().flat_map(|filter| &filter.journeys);
    counted.warnings =
        unknown_journey_warnings(api, validate_workspace(&request.workspace)?, journeys);
    Ok(counted)
}

fn unknown_journey_warnings<'a>(
    api: &ApiContext,
    workspace: &str,
    journeys: impl Iterator<Item = &'a String>,
) -> Vec<String> {
    let view = api.catalog.newest_view();
    let unknown = journeys.filter_map(|journey| unknown_journey_message(&view, workspace, journey));
    unknown.take(MAX_WARNINGS).collect()
}

/// Reads an execution. If the reference has `identifiers`, tries each customer that they reach
/// until one has it.
async fn read_first_match<T, F: Future<Output = Result<T, Status>>>(
    api: &ApiContext,
    call: &CallContext,
    reference: Option<v1::ExecutionRef>,
    read: impl Fn(Option<v1::ExecutionRef>) -> F,
) -> Result<T, Status> {
    let mut reference = match reference {
        Some(r) if !r.identifiers.is_empty() && r.customer.is_none() && r.id.is_empty() => r,
        other => return read(other).await,
    };
    let sent = std::mem::take(&mut reference.identifiers);
    let space = validate_workspace(&reference.workspace)?;
    let reached = customers_reached_by(api, call, space, "execution.identifiers", &sent).await?;
    let mut missing = None;
    for customer in reached {
        reference.customer = Some(identifier_to_proto(&customer.key));
        match read(Some(reference.clone())).await {
            Err(status) if status.code() == Code::NotFound => missing = missing.or(Some(status)),
            result => return result,
        }
    }
    Err(missing.unwrap_or_else(|| Status::internal("the identifiers reached no customer")))
}

/// The customer to whom a signal with these identifiers belongs, followed by those that it would
/// merge with them.
pub async fn customers_reached_by(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    field: &str,
    sent: &[v1::Identifier],
) -> Result<Vec<Customer>, Status> {
    if sent.len() > MAX_SIGNAL_IDENTIFIERS {
        let why = format!("expected at most {MAX_SIGNAL_IDENTIFIERS} identifiers");
        return Err(errors::invalid_field(&format!("{field}[{MAX_SIGNAL_IDENTIFIERS}]"), why));
    }
    let sent = sent
        .iter()
        .enumerate()
        .filter(|(index, sent)| !is_blank_secondary_identifier(*index, sent))
        .map(|(index, sent)| parse_identifier(&format!("{field}[{index}]"), Some(sent.clone())))
        .collect::<Result<Vec<_>, Status>>()?;
    let Some(first) = sent.first() else {
        return Ok(Vec::new());
    };

    let view = api.catalog.newest_view();
    let Some(settings) = view.identity(workspace) else {
        return Ok(vec![Customer::new(first.clone())]);
    };
    let route = match settings.route(&sent) {
        Ok(Some(route)) => route.identifiers,
        // A signal with only placeholders is refused, but a query just finds nothing.
        Ok(None) | Err(_) => vec![first.clone()],
    };

    let mut reached: Vec<Customer> = Vec::new();
    for connecting in &route {
        if reached.iter().any(|ours| ours.owns(connecting)) {
            continue;
        }
        let theirs = customer_or_empty(api, call, workspace, connecting).await?;
        if reached.iter().all(|ours| settings.conflict(ours, &theirs, &route, connecting).is_none())
        {
            reached.push(theirs);
        }
    }
    Ok(reached)
}
