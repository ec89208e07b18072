//! Checks the settings of an event stream.

use crate::{limits, notify};
use sojourn_engine::actions::Notice;
use sojourn_engine::event_stream::{DEFAULT_EVENT_TYPES, MESSAGE_TYPES};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields;
use sojourn_proto::v1::EventStream;
use tonic::Status;

/// Returns the settings with their lists in order, so that equal settings compare equal.
pub(super) fn normalize_settings(
    api: &ApiContext,
    workspace: &str,
    stream: Option<EventStream>,
) -> Result<EventStream, Status> {
    let mut stream = stream.ok_or_else(|| invalid_field("stream", "this field is required"))?;
    let invalid = |field: &str, why: String| Err(invalid_field(&format!("stream.{field}"), why));
    // Streams are named like workspaces.
    if stream.name.is_empty() || fields::validate_workspace(&stream.name).is_err() {
        let expected =
            "expected a lowercase letter, then letters, digits, _ and -, at most 64 bytes";
        return invalid("name", expected.to_owned());
    }

    for names in [&mut stream.journeys, &mut stream.types] {
        names.sort();
        names.dedup();
    }
    let types = [&DEFAULT_EVENT_TYPES[..], &MESSAGE_TYPES].concat();
    if let Some(kind) = stream.types.iter().find(|t| !types.contains(&t.as_str())) {
        let known = types.join(", ");
        let why = format!("there is no event type {kind:.64}; expected one of {known}");
        return invalid("types", why);
    }

    if stream.batch_size > limits::MAX_STREAM_BATCH_EVENTS {
        let expected = format!("expected at most {}", limits::MAX_STREAM_BATCH_EVENTS);
        return invalid("batch_size", expected);
    }
    if stream.journeys.len() > limits::MAX_STREAM_JOURNEYS {
        let expected = format!("expected at most {}", limits::MAX_STREAM_JOURNEYS);
        return invalid("journeys", expected);
    }

    let view = api.catalog.newest_view();
    let known = view.workspace_or_empty(workspace);
    let is_unknown = |name: &&String| {
        !known.journeys.contains_key(*name)
            || sojourn_journey::customers::broadcast::broadcast_of_journey(name).is_some()
    };
    if let Some(name) = stream.journeys.iter().find(is_unknown) {
        let why = format!("there is no journey {name:.64}; publish it first");
        return invalid("journeys", why);
    }

    let Some(endpoint) = known.endpoints.get(&stream.endpoint) else {
        return invalid("endpoint", notify::unknown_endpoint_message(&stream.endpoint));
    };
    let sender = api.endpoints.sender(workspace, endpoint);
    if let Err(why) = post_request(b"{}".to_vec()).preview(&sender) {
        let why = format!("a stream needs an endpoint without operations: {why}");
        return invalid("endpoint", why);
    }
    Ok(stream)
}

/// Why nothing can be sent to an endpoint at the moment.
pub(super) fn undeliverable_reason(
    api: &ApiContext,
    workspace: &str,
    name: &str,
) -> Option<String> {
    let view = api.catalog.newest_view();
    let known = view.workspace(workspace).filter(|known| !known.sandbox)?;
    let endpoint = known.endpoints.get(name)?;
    if endpoint.disabled.is_some() {
        return Some(notify::disabled_endpoint_message(api, workspace, name));
    }
    let url = endpoint.url.parse().ok()?;
    api.endpoints.check_destination(workspace, &url).err()
}

/// The request that posts a body.
pub(super) fn post_request(body: Vec<u8>) -> Notice {
    Notice { id: sojourn_engine::event_stream::batch_id(&body), body, call: b"{}".to_vec() }
}
