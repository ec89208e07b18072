//! Validates a batch's operation and selection, and checks the permissions that the operation
//! needs.

use crate::executions::filter::Filter;
use crate::journeys::find_published;
use crate::limits;
use prost::Message;
use sojourn_engine::access::Permission;
use sojourn_engine::batch::selection::{self, BATCH_SIGNAL_SOURCE};
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::request::CustomerInput;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash};
use sojourn_node_runtime::access::rule::record_refusal;
use sojourn_node_runtime::access::signals::SourceCheck;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::CatalogBatch;
use sojourn_proto::v1::{self, batch_operation::Operation};
use std::sync::Arc;
use tonic::Status;

/// Checks that the caller could apply an operation to a single execution. The RPC's row has checked
/// `executions.act`.
pub(super) fn authorize(
    api: &ApiContext,
    call: &CallContext,
    rpc: &'static str,
    workspace: &str,
    operation: Option<&Operation>,
) -> Result<(), Status> {
    let needed: &[Permission] = match operation {
        Some(Operation::Override(_)) => &[Permission::ExecutionsOverride],
        Some(Operation::Migrate(_)) => {
            &[Permission::ExecutionsOverride, Permission::JourneysPublish]
        }
        Some(Operation::Signal(_)) => {
            // The catalog's owner checks again, although another node has forwarded the call.
            let direct = CallContext { forwarded: false, ..*call };
            return SourceCheck::new(api, &direct, rpc).check(api, workspace, BATCH_SIGNAL_SOURCE);
        }
        Some(Operation::Enrol(_)) => return authorize_sending(api, call, rpc, workspace),
        _ => &[],
    };
    require_permission(api, call, rpc, workspace, needed)
}

/// Checks that the caller may enrol an audience or send a broadcast.
pub(crate) fn authorize_sending(
    api: &ApiContext,
    call: &CallContext,
    rpc: &'static str,
    workspace: &str,
) -> Result<(), Status> {
    let needed = [Permission::ExecutionsAct, Permission::JourneysPublish];
    require_permission(api, call, rpc, workspace, &needed)
}

pub(crate) fn require_permission(
    api: &ApiContext,
    call: &CallContext,
    rpc: &'static str,
    workspace: &str,
    needed: &[Permission],
) -> Result<(), Status> {
    let access = api.catalog.access();
    for permission in needed {
        call.caller
            .require(&access, *permission, workspace)
            .map_err(|status| record_refusal(api, &call.caller, rpc, workspace, status))?;
    }
    Ok(())
}

/// Checks the form of a request, and returns the part of a batch's record that describes its
/// operation and selection.
pub(super) async fn build_record(request: v1::PreviewBatchRequest) -> Result<CatalogBatch, Status> {
    let space = validate_workspace(&request.workspace)?;
    if request.executions.len() > limits::MAX_BATCH_EXECUTION_IDS {
        let most = limits::MAX_BATCH_EXECUTION_IDS;
        let text = format!("expected at most {most} IDs; select more with a filter");
        return Err(invalid_field("executions", text));
    }
    if request.encoded_len() > limits::MAX_BATCH_REQUEST_BYTES {
        let most = limits::MAX_BATCH_REQUEST_BYTES;
        let text = format!("the operation and the selection together exceed {most} bytes");
        return Err(invalid_field("filter", text));
    }
    for (i, id) in request.executions.iter().enumerate() {
        id.parse::<ExecutionId>().map_err(|why| invalid_field(&format!("executions[{i}]"), why))?;
    }
    Filter::from_proto(space, request.filter.clone()).await?;

    let mut filter = request.filter.unwrap_or_default();
    let mut customers = Vec::new();
    for customer in std::mem::take(&mut filter.customers) {
        let customer = parse_identifier("filter.customers", Some(customer))?;
        customers.push(customer_hash(space, &customer));
    }

    let mut batch = CatalogBatch {
        workspace: space.to_owned(),
        operation: request.operation,
        filter: Some(filter),
        customers,
        executions: request.executions,
        ..CatalogBatch::default()
    };
    batch.content = xxhash_rust::xxh3::xxh3_64(&batch.encode_to_vec());
    Ok(batch)
}

/// Checks a batch against the workspace's journeys, so that a misspelt name fails instead of
/// selecting nothing.
pub(super) fn check_against_catalog(api: &ApiContext, batch: &CatalogBatch) -> Result<(), Status> {
    let space = &batch.workspace;
    let filter = batch.filter.clone().unwrap_or_default();
    let mut journeys = Vec::new();
    for name in &filter.journeys {
        journeys.push(find_published(api, space, name)?);
    }
    if journeys.is_empty()
        && let Some(all) = api.catalog.newest_view().workspace(space)
    {
        journeys.extend(all.journeys.values().cloned());
    }
    for stage in &filter.stages {
        require_stage(&journeys, "filter.stages", stage)?;
    }

    let view = api.catalog.newest_view();
    for number in &filter.batches {
        if !view.batches.in_workspace(space).any(|known| known.number == *number) {
            let text = format!(
                "the workspace has no batch {number}; `sojourn batch list` shows those that are kept"
            );
            return Err(invalid_field("filter.batches", text));
        }
    }

    match sojourn_engine::catalog::batches::operation(batch) {
        None => Err(invalid_field(
            "operation",
            "expected hold, resume, stop, override, retry, skip, signal or migrate",
        )),
        Some(Operation::Override(wanted)) => {
            require_stage(&journeys, "operation.override.to", &wanted.to)
        }
        Some(Operation::Stop(stop)) => match &stop.outcome {
            Some(outcome) => sojourn_journey::executions::decide::check_outcome(outcome)
                .map_err(|refusal| invalid_field("operation.stop.outcome", refusal.text)),
            None => Ok(()),
        },
        Some(Operation::Signal(signal)) => {
            let anyone = v1::Identifier { name: "id".to_owned(), value: "1".to_owned() };
            let checked = CustomerInput::signal(space, selection::signal(1, signal, anyone));
            checked.map(drop).map_err(|mut wrong| {
                for violation in &mut wrong {
                    violation.field.insert_str(0, "operation.");
                }
                errors::invalid_fields(&wrong)
            })
        }
        Some(Operation::Migrate(migration)) => match filter.journeys.as_slice() {
            [journey] => crate::migrations::validate(api, space, journey, migration).map(drop),
            _ => Err(invalid_field("filter.journeys", "a migration needs exactly one journey")),
        },
        Some(Operation::Enrol(_)) => {
            Err(invalid_field("operation", "enrol an audience with Audiences.EnrolAudience"))
        }
        Some(_) => Ok(()),
    }
}

fn require_stage(journeys: &[Arc<JourneyView>], field: &str, stage: &str) -> Result<(), Status> {
    let mut compiled = journeys
        .iter()
        .flat_map(|j| j.versions.values())
        .filter_map(|version| version.compiled.as_ref().ok());
    if compiled.any(|compiled| compiled.by_name.contains_key(stage)) {
        return Ok(());
    }
    let text = format!("none of the selected journeys has a stage {stage:?}; check its spelling");
    Err(invalid_field(field, text))
}
