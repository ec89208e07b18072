//! Runs requests through their usual checks and handlers, but against a private copy of the
//! catalog.

use super::local::authorize_and_run;
use super::table::RpcTableRow;
use crate::context::ApiContext;
use crate::errors::{self, with_reason};
use crate::fields;
use crate::forward::context::CallContext;
use bytes::Bytes;
use sojourn_proto::v1;
use std::sync::Arc;
use tokio::time::Instant;
use tonic::{Code, Status};

/// The most steps in one rehearsal.
const MAX_STEPS: usize = 10_000;
/// The most bytes in the responses of all steps, which must fit into one message.
const MAX_TOTAL_RESPONSE_BYTES: usize = 48 << 20;

/// Rehearses a fixed set of RPCs.
#[derive(Clone)]
pub struct DryRunDispatcher {
    rows: Arc<[RpcTableRow]>,
}

impl DryRunDispatcher {
    pub(crate) fn new<'a>(rows: impl Iterator<Item = &'a RpcTableRow>) -> DryRunDispatcher {
        DryRunDispatcher { rows: rows.cloned().collect() }
    }

    /// Runs the steps in order. This must be called on the catalog's owner.
    ///
    /// # Errors
    /// There are too many steps, or they take too long. A step's own failure is part of the
    /// response.
    pub async fn run(
        &self,
        api: &ApiContext,
        call: &CallContext,
        request: &v1::RehearseRequest,
    ) -> Result<v1::RehearseResponse, Status> {
        let space = fields::validate_workspace(&request.workspace)?;
        if request.steps.len() > MAX_STEPS {
            let why = format!("expected at most {MAX_STEPS}");
            return Err(errors::invalid_field("steps", why));
        }

        let call = &CallContext { forwarded: false, ..call.for_upload() };
        let steps = async {
            let mut results = Vec::new();
            let mut bytes = 0;
            for step in &request.steps {
                let result = self.step(api, call, space, step).await;
                if Instant::now() >= call.until {
                    let why = "the check ran out of time; shorten the journey tests, or check fewer files at once";
                    return Err(with_reason(Code::FailedPrecondition, "too_slow", why));
                }

                let error = result.as_ref().err().map(errors::item_error);
                let response = result.unwrap_or_default();
                bytes += response.len();
                if bytes > MAX_TOTAL_RESPONSE_BYTES {
                    let why = format!("their responses exceed {MAX_TOTAL_RESPONSE_BYTES} bytes");
                    return Err(errors::invalid_field("steps", why));
                }
                results.push(v1::RehearsalResult { response, error });
            }
            Ok(v1::RehearseResponse { results })
        };

        api.catalog
            .rehearse(call.until, Box::pin(steps))
            .await
            .map_err(errors::catalog_change_status)?
    }

    async fn step(
        &self,
        api: &ApiContext,
        call: &CallContext,
        space: &str,
        step: &v1::RehearsalStep,
    ) -> Result<Bytes, Status> {
        let unsupported = || errors::invalid_field("method", "this method cannot be rehearsed");
        let row =
            self.rows.iter().find(|row| row.spec.path == step.method).ok_or_else(unsupported)?;
        let decode = row.decode.as_ref().ok_or_else(unsupported)?;

        if step.request.len() > row.spec.limit {
            let why = format!("expected at most {} bytes", row.spec.limit);
            return Err(errors::invalid_field("request", why));
        }
        let request = decode(step.request.clone())?;
        if fields::validate_workspace(request.workspace().unwrap_or_default())? != space {
            let why = format!("every step must be for workspace {space}");
            return Err(errors::invalid_field("workspace", why));
        }

        authorize_and_run(api, call, row, request).await
    }
}
