//! Validates an endpoint before it is stored in the catalog.

pub mod definition;
pub(super) mod trial;

use super::JourneysService;
use prost::Message;
use sojourn_engine::actions::endpoints::{BACKOFF_FIRST_MS, GoneEndpoint, secret_problem};
use sojourn_engine::actions::outgoing;
use sojourn_engine::catalog::{CatalogState, WorkspaceView};
use sojourn_engine::clock;
use sojourn_engine::secrets::SecretReader;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::language::compiled::Action;
use sojourn_journey::language::email_extras::endpoint_attachments;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_node::{self, PeerSelection};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, stored, v1};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tonic::Status;

/// The minimum rate, in attempts per second.
const MIN_RATE_PER_SECOND: f64 = 0.001;
/// The maximum rate, in attempts per second.
const MAX_RATE_PER_SECOND: f64 = 100_000.0;
/// The most attempts to one endpoint at once.
const MAX_CONCURRENCY: u32 = 10_000;
/// The highest failure threshold of a circuit breaker.
const MAX_BREAKER_FAILURES: u32 = 1_000_000;
/// The longest pause of a breaker: an hour.
const MAX_BREAKER_PAUSE_MS: u32 = 3_600_000;

/// Characters of the reason why an endpoint is disabled.
const MAX_REASON_CHARS: usize = 500;
/// The retry delay for recording a disabled endpoint in the catalog.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// How long to wait for the other nodes' endpoint states.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// The journeys of a workspace whose live version sends to an endpoint.
pub(crate) fn journeys_using(workspace: &WorkspaceView, endpoint: &str) -> Vec<String> {
    let there = |action: &Action| {
        let to = action.to.as_ref().map(|to| to.source.as_str());
        (action.kind.has_endpoint() && to == Some(endpoint))
            || endpoint_attachments(action).any(|(source, _)| source == endpoint)
    };
    let users = workspace.journeys.values().filter(|journey| {
        let open = journey.open_versions().filter(|_| !journey.deleted);
        let mut compiled = open.filter_map(|open| open.compiled.as_ref().ok());
        compiled.any(|compiled| compiled.actions().any(there))
    });
    users.map(|journey| journey.name.clone()).collect()
}

/// Checks that requests may be sent to a URL.
fn validate_url(field: &str, text: &str) -> Result<(), Status> {
    let checked = match reqwest::Url::parse(text) {
        Ok(url) if !url.username().is_empty() || url.password().is_some() => Err(
            "it contains a user name or password, which everyone who can view the endpoint would see; authenticate with \
             `auth` in a definition, or sign requests with secret_env or secret_file"
                .to_owned(),
        ),
        Ok(url) if matches!(url.scheme(), "http" | "https") && url.has_host() => outgoing::check_literal_address(text),
        Ok(_) => Err("expected http:// or https://".to_owned()),
        Err(why) => Err(why.to_string()),
    };
    checked.map_err(|why| errors::invalid_field(field, why))
}

/// Checks an endpoint's name, URL and limits. It reads the signing secret, so the caller must be
/// allowed to use that.
fn validate(secrets: &SecretReader, endpoint: v1::Endpoint) -> Result<v1::Endpoint, Status> {
    if let Err(why) = Identifier::new(&endpoint.name, "x") {
        return Err(errors::invalid_field("endpoint.name", why));
    }
    validate_url("endpoint.url", &endpoint.url)?;

    if !endpoint.secret_env.is_empty() && !endpoint.secret_file.is_empty() {
        return Err(errors::invalid_field(
            "endpoint.secret_file",
            "expected either secret_env or secret_file, not both",
        ));
    }
    if let Some(why) = secret_problem(secrets, &endpoint) {
        let field = match endpoint.secret_env.as_str() {
            "" => "endpoint.secret_file",
            _ => "endpoint.secret_env",
        };
        return Err(errors::invalid_field(field, why));
    }

    if endpoint.timeout_ms > 120_000 {
        return Err(errors::invalid_field("endpoint.timeout_ms", "expected at most 120000"));
    }
    if endpoint.attempts > 100 {
        return Err(errors::invalid_field("endpoint.attempts", "expected at most 100"));
    }
    let first = match endpoint.backoff_first_ms {
        0 => BACKOFF_FIRST_MS,
        first => first,
    };
    if endpoint.backoff_max_ms != 0 && first > endpoint.backoff_max_ms {
        return Err(errors::invalid_field(
            "endpoint.backoff_first_ms",
            format!(
                "it is {first}, more than endpoint.backoff_max_ms, which is {}",
                endpoint.backoff_max_ms
            ),
        ));
    }

    let rate = endpoint.rate;
    if rate != 0.0 && !(MIN_RATE_PER_SECOND..=MAX_RATE_PER_SECOND).contains(&rate) {
        return Err(errors::invalid_field(
            "endpoint.rate",
            format!(
                "it is {rate} per second: expected {MIN_RATE_PER_SECOND} to {MAX_RATE_PER_SECOND}, or 0 for no limit"
            ),
        ));
    }
    if endpoint.concurrency > MAX_CONCURRENCY {
        return Err(errors::invalid_field(
            "endpoint.concurrency",
            format!("expected at most {MAX_CONCURRENCY}"),
        ));
    }
    if endpoint.breaker_failures > MAX_BREAKER_FAILURES {
        return Err(errors::invalid_field(
            "endpoint.breaker_failures",
            format!("expected at most {MAX_BREAKER_FAILURES}"),
        ));
    }
    if endpoint.breaker_pause_ms > MAX_BREAKER_PAUSE_MS {
        return Err(errors::invalid_field(
            "endpoint.breaker_pause_ms",
            format!("expected at most {MAX_BREAKER_PAUSE_MS}"),
        ));
    }

    Ok(v1::Endpoint { put_at: clock::wall().0, disabled: None, ..endpoint })
}

/// Each endpoint's worst state on any node, with webhook counts summed over all nodes. Slow nodes
/// are left out.
pub(crate) async fn cluster_wide_states(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListEndpointsRequest,
    space: &str,
) -> Vec<v1::EndpointState> {
    let mut states = api.endpoints.states(space);
    if call.forwarded {
        return states;
    }
    let method = rpc::journeys::ListEndpoints;
    let responses = every_node::forward(
        api,
        call,
        request,
        method,
        PeerSelection::Responding,
        Some(PEER_TIMEOUT),
    )
    .await;
    for response in responses {
        for state in response.states {
            if let Some(known) = states.iter_mut().find(|s| s.name == state.name) {
                merge_state(known, state);
            }
        }
    }
    states
}

/// Merges in another node's state of an endpoint.
pub fn merge_state(known: &mut v1::EndpointState, other: v1::EndpointState) {
    let trouble = |s: &v1::EndpointState| {
        let breaker = match s.breaker() {
            v1::Breaker::Unspecified | v1::Breaker::Closed => 0,
            v1::Breaker::HalfOpen => 1,
            v1::Breaker::Open => 2,
        };
        (s.disabled, breaker, s.failures)
    };
    let sums = [
        (known.running, other.running),
        (known.waiting, other.waiting),
        (known.done, other.done),
        (known.failed, other.failed),
    ];
    let last_done_at = known.last_done_at.max(other.last_done_at);
    if trouble(&other) > trouble(known) {
        *known = other;
    }
    known.last_done_at = last_done_at;
    let [running, waiting, done, failed] = sums.map(|(a, b)| a.saturating_add(b));
    known.running = running;
    known.waiting = waiting;
    known.done = done;
    known.failed = failed;
}

/// The change that disables an endpoint after 410 Gone; `None` if the endpoint has changed since.
pub(crate) fn disabling_change(
    now: &CatalogState,
    workspace: &str,
    given: &v1::Endpoint,
    why: &str,
) -> Option<stored::PutEndpoint> {
    let key = (workspace.to_owned(), given.name.clone());
    let stored = now.endpoints.get(&key)?;
    let endpoint = v1::Endpoint::decode(stored.endpoint.clone()).ok()?;
    if endpoint != *given || endpoint.disabled.is_some() {
        return None;
    }
    let endpoint = v1::Endpoint {
        disabled: Some(v1::EndpointDisabled {
            at: clock::wall().0,
            why: why.chars().take(MAX_REASON_CHARS).collect(),
            by_restore: false,
        }),
        ..endpoint
    };
    Some(stored::PutEndpoint { endpoint: endpoint.encode_to_vec().into(), ..stored.clone() })
}

/// Disables endpoints that respond with 410 Gone, until the node stops. It records that in the
/// catalog, so that every node knows, even after a restart.
pub(super) async fn disable_gone_endpoints(
    api: Arc<ApiContext>,
    gone: &mut mpsc::UnboundedReceiver<GoneEndpoint>,
) {
    while let Some(gone) = gone.recv().await {
        let is_as_it_was = || {
            let view = api.catalog.newest_view();
            let workspace = view.workspace(&gone.workspace);
            workspace.and_then(|w| w.endpoints.get(&gone.endpoint.name)) == Some(&gone.endpoint)
        };
        while is_as_it_was() {
            let service = JourneysService { api: api.clone() };
            let request = v1::PutEndpointRequest {
                workspace: gone.workspace.clone(),
                endpoint: Some(gone.endpoint.clone()),
                actor: "sojourn".into(),
                disable: gone.why.clone(),
            };
            let call = CallContext::internal();
            let here = || service.put_endpoint(&call, &request);
            match api
                .owners
                .at_catalog_owner(&call, &request, here, rpc::journeys::PutEndpoint)
                .await
            {
                Ok(_) => break,
                Err(error) => {
                    tracing::debug!(endpoint = gone.endpoint.name, %error, "not disabled yet")
                }
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

#[cfg(test)]
mod tests;
