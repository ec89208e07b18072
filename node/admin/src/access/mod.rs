//! The Access service: service accounts, tokens, profiles, and whether the cluster is guarded.

pub(super) mod accounts;
mod configured;
pub(super) mod profiles;
mod register;
pub(crate) mod state;
pub(super) mod tokens;

pub(crate) use register::register;

use crate::limits;
use sojourn_engine::access::{ALL_WORKSPACES, Permission, Permissions};
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use tonic::{Code, Status};

service!(AccessService);

impl AccessService {
    pub(super) async fn node_state(
        &self,
        call: CallContext,
        request: v1::GetNodeAccessRequest,
    ) -> Result<v1::GetNodeAccessResponse, Status> {
        let mut states = self.api.catalog.watch_access();
        let applied = states.wait_for(|state| state.position >= request.position);
        if tokio::time::timeout_at(call.until, applied).await.is_err() {
            let text = "this node has not applied the change yet";
            return Err(with_reason(Code::Unavailable, "behind", text));
        }
        let mut response = v1::GetNodeAccessResponse::default();
        if request.details {
            response.anonymous_callers = self.api.observed.anonymous.recent();
            response.obstacles = self.api.membership.listeners.security_problems().to_vec();
        }
        Ok(response)
    }
}

/// Validates a workspace name, or `*`.
fn workspace_or_wildcard(name: &str) -> Result<&str, Status> {
    match name {
        ALL_WORKSPACES => Ok(name),
        _ => validate_workspace(name),
    }
}

/// Validates the name of an account or profile, which has the same form as a workspace's.
fn validate_slug<'a>(field: &str, name: &'a str) -> Result<&'a str, Status> {
    if name.is_empty() || validate_workspace(name).is_err() {
        let text =
            "expected a lower-case letter followed by letters, digits, _ and -, at most 64 in all";
        return Err(errors::invalid_field(field, text));
    }
    Ok(name)
}

/// Validates a label or description.
fn validate_line(field: &str, text: &str) -> Result<(), Status> {
    let most = limits::MAX_ACCESS_TEXT_BYTES;
    if text.len() > most || text.chars().any(char::is_control) {
        let text = format!("expected one line of at most {most} bytes");
        return Err(errors::invalid_field(field, text));
    }
    Ok(())
}

/// Validates a list of names.
fn validate_names(field: &str, names: &[String]) -> Result<(), Status> {
    let most = limits::MAX_ACCESS_LIST_ITEMS;
    if names.len() > most || names.iter().any(String::is_empty) {
        let text = format!("expected at most {most} names, none of them empty");
        return Err(errors::invalid_field(field, text));
    }
    names.iter().try_for_each(|name| validate_line(field, name))
}

/// Parses a list of permission names.
fn parse_permissions(field: &str, list: &[String]) -> Result<Permissions, Status> {
    validate_names(field, list)?;
    for name in list {
        name.parse::<Permission>().map_err(|why| errors::invalid_field(field, why))?;
    }
    Ok(Permissions::from_names(list))
}

fn refusal_status(text: String) -> Status {
    with_reason(Code::FailedPrecondition, "refused", text)
}
