//! Calls public RPCs within this process on a caller's behalf, with their usual checks and routing.

use super::erased::run;
use super::table::{DecodedRequest, Reply, RpcTableRow};
use crate::access::Rule;
use crate::context::ApiContext;
use crate::forward::context::CallContext;
use crate::{audit, fields, workspaces};
use bytes::Bytes;
use sojourn_engine::audit::with_operation;
use std::sync::Arc;
use tonic::Status;

/// Lets a background job use other features as their clients do.
#[derive(Clone)]
pub struct LocalDispatcher {
    rows: Arc<[RpcTableRow]>,
}

impl LocalDispatcher {
    pub(crate) fn new(rows: &[RpcTableRow]) -> LocalDispatcher {
        LocalDispatcher { rows: rows.into() }
    }

    /// Calls the unary RPC with this path. The audit trail attributes its changes to the caller,
    /// but has no row for the call itself.
    ///
    /// # Errors
    /// The caller lacks the RPC's permission, or its handler fails.
    pub async fn call(
        &self,
        api: &ApiContext,
        call: CallContext,
        path: &str,
        request: Bytes,
    ) -> Result<Bytes, Status> {
        let row = self.rows.iter().find(|row| row.spec.path == path);
        let row = row.ok_or_else(|| unsupported(path))?;
        let request = row.decode.as_ref().ok_or_else(|| unsupported(path))?(request)?;

        let workspace = fields::validate_workspace(request.workspace().unwrap_or_default())?;
        let operation = audit::new_operation(api, &call.caller, path, workspace);
        with_operation(operation, authorize_and_run(api, &call, row, request)).await
    }
}

/// Runs a request that did not arrive on a port.
pub(super) async fn authorize_and_run(
    api: &ApiContext,
    call: &CallContext,
    row: &RpcTableRow,
    mut request: Box<dyn DecodedRequest>,
) -> Result<Bytes, Status> {
    let access = api.catalog.access();
    match row.spec.rule {
        Rule::Needs(permission) => {
            let workspace = fields::validate_workspace(request.workspace().unwrap_or_default())?;
            call.caller.require(&access, permission, workspace)?;
            workspaces::require_usable(api, workspace, permission)?;
        }
        Rule::Public | Rule::AnyIdentity => {}
        Rule::NodesOnly => return Err(unsupported(row.spec.path)),
    }
    if let Some(actor) = request.actor_mut() {
        call.caller.set_actor(&access, actor);
    }

    if let Some(check) = request.check(call) {
        check.await?;
    }
    match run(api, call, &row.spec, request.prepare(*call)).await? {
        Reply::Message(response) => Ok(response),
        Reply::Stream(_) => Err(unsupported(row.spec.path)),
    }
}

fn unsupported(path: &str) -> Status {
    Status::internal(format!("{path} cannot be called within the server; please report this bug"))
}
