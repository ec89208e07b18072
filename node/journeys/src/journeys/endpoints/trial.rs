//! The Endpoints service, which previews or makes one call outside any journey.

use super::definition::destination_urls;
use sojourn_engine::actions::EndpointTestCall;
use sojourn_engine::catalog::View;
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::endpoint::Definition;
use sojourn_journey::problem::shorten;
use sojourn_node_runtime::errors::{invalid_field, overloaded, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tonic::{Code, Status};

/// The most bytes of a call's inputs.
const MAX_INPUT_BYTES: usize = 256 * 1024;
/// A call stops waiting this long before its deadline, so that it is still audited and answered.
const DEADLINE_MARGIN: Duration = Duration::from_millis(500);

/// The most real requests that a node tries at once.
pub(crate) const MAX_CONCURRENT_TRIALS: usize = 8;
/// When a caller that got no turn should try again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

service!(EndpointsService {
    /// Limits the requests that are tried at once.
    turns: Arc<Semaphore>,
});

fn not_sent_error(why: impl std::fmt::Display) -> Status {
    let text = format!("the request was not sent: {why}");
    with_reason(Code::FailedPrecondition, "refused", text)
}

fn find<'a>(view: &'a View, space: &str, name: &str) -> Result<&'a v1::Endpoint, Status> {
    view.workspace(space).and_then(|w| w.endpoints.get(name)).ok_or_else(|| {
        let name = shorten(name);
        let text = format!("there is no endpoint {name}; `sojourn endpoint list` shows them");
        with_reason(Code::NotFound, "not_found", text)
    })
}

fn parse_inputs(json: &str) -> Result<BTreeMap<String, Value>, String> {
    if json.len() > MAX_INPUT_BYTES {
        return Err(format!("expected at most {MAX_INPUT_BYTES} bytes"));
    }
    if json.trim().is_empty() {
        return Ok(BTreeMap::new());
    }
    match Value::from_json(json.as_bytes()) {
        Ok(Value::Map(map)) => Ok(map),
        Ok(other) => Err(format!("expected a JSON object, found {}", other.kind())),
        Err(error) => Err(format!("expected a JSON object: {error}")),
    }
}

impl EndpointsService {
    fn build_test_call<'a>(
        &'a self,
        space: &'a str,
        endpoint: &'a v1::Endpoint,
        request: &v1::TryEndpointRequest,
    ) -> Result<EndpointTestCall<'a>, Status> {
        let inputs = parse_inputs(&request.inputs).map_err(|why| invalid_field("inputs", why))?;
        EndpointTestCall::new(&self.api.actions, space, endpoint, &request.operation, inputs)
            .map_err(|why| invalid_field("operation", why))
    }

    /// Why nothing may be sent to an endpoint, whatever the call.
    fn blocking_reason(&self, view: &View, space: &str, endpoint: &v1::Endpoint) -> Option<String> {
        if self.api.actions.is_sandbox(space) {
            return None;
        }
        let name = &endpoint.name;
        if endpoint.disabled.is_some() {
            let state = self.api.catalog.state();
            return Some(state.cluster.explain_disabled_endpoint(space, name));
        }
        let plain = Definition::default();
        let definition = view.workspace(space)?.definitions.get(name);
        let urls = destination_urls(endpoint, definition.map_or(&plain, |known| &**known));
        urls.iter().find_map(|(_, url)| self.api.endpoints.check_destination(space, url).err())
    }

    pub(crate) async fn preview(
        &self,
        _: CallContext,
        request: v1::TryEndpointRequest,
    ) -> Result<v1::TryEndpointResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let view = self.api.catalog.newest_view();
        let endpoint = find(&view, space, &request.endpoint)?;
        Ok(v1::TryEndpointResponse {
            warnings: Vec::from_iter(self.blocking_reason(&view, space, endpoint)),
            ..self.build_test_call(space, endpoint, &request)?.preview()
        })
    }

    pub(crate) async fn send(
        &self,
        call: CallContext,
        request: v1::TryEndpointRequest,
    ) -> Result<v1::TryEndpointResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let view = self.api.catalog.newest_view();
        let endpoint = find(&view, space, &request.endpoint)?;
        let trial = self.build_test_call(space, endpoint, &request)?;

        let _turn =
            self.turns.try_acquire().map_err(|_| overloaded("overloaded_trials", RETRY_DELAY))?;
        if self.api.topology.is_suspended() {
            let why = "the cluster was restored and is suspended until you run `sojourn cluster begin-restored`";
            return Err(not_sent_error(why));
        }
        if let Some(why) = self.blocking_reason(&view, space, endpoint) {
            return Err(not_sent_error(why));
        }

        let mut who = Subscriber::default();
        who.addresses.extend(trial.recipients().map_err(not_sent_error)?);
        let listing =
            self.api.actions.authority.consent_listing(space, who, false).await.map_err(|why| {
                not_sent_error(format_args!("the suppression list cannot be read: {why}"))
            })?;
        if let Some(v1::Suppression { address, .. }) = listing.entries.first() {
            return Err(not_sent_error(format_args!("{address} is on the suppression list")));
        }

        self.api.require_sending(space, "the request")?;
        if call.time_left() <= DEADLINE_MARGIN {
            return Err(not_sent_error("the deadline leaves no time for a response"));
        }
        Ok(trial.send(call.until - DEADLINE_MARGIN).await)
    }
}
