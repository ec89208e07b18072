//! Checks the workspace and source of each signal. The result of the last check is reused until the
//! workspace or the access state changes, so a signal in a stream costs an atomic load and a few
//! string comparisons.

use super::rule::{authorize, record_refusal};
use super::{AuthMethod, Caller};
use crate::context::ApiContext;
use crate::errors::with_reason;
use crate::forward::context::CallContext;
use sojourn_engine::access::{AccessState, Permission};
use sojourn_engine::clock;
use sojourn_proto::rpc::{Rpc, signals};
use std::sync::Arc;
use tokio::sync::watch;
use tonic::{Code, Status};

/// Authorises the signals of one request or stream.
pub struct SourceCheck {
    caller: Caller,
    operation: &'static str,
    is_forwarded: bool,
    /// `None` if the signals come from a node, which has already checked them.
    changes: Option<watch::Receiver<Arc<AccessState>>>,
    /// The workspace in which the caller was last allowed to send.
    allowed: Option<String>,
    sources: Option<Vec<String>>,
}

impl SourceCheck {
    /// Starts checking the signals of a call to the RPC or route `operation`.
    pub fn new(api: &ApiContext, call: &CallContext, operation: &'static str) -> SourceCheck {
        let trusted = call.forwarded || call.caller == Caller::NODE;
        SourceCheck {
            caller: call.caller,
            operation,
            is_forwarded: call.forwarded,
            changes: (!trusted).then(|| api.catalog.watch_access()),
            allowed: None,
            sources: None,
        }
    }

    /// Whether the signals come from a node, and not directly from an application.
    pub fn is_from_node(&self) -> bool {
        self.changes.is_none()
    }

    /// Whether another node has already accepted the signals. Those of a hook come from a node, but
    /// are not forwarded.
    pub fn is_forwarded(&self) -> bool {
        self.is_forwarded
    }

    /// Checks that the caller may send a signal with this source to this workspace.
    ///
    /// # Errors
    /// It may not.
    pub fn check(&mut self, api: &ApiContext, workspace: &str, source: &str) -> Result<(), Status> {
        let Some(changes) = &mut self.changes else {
            return Ok(());
        };
        let caller = self.caller;
        let operation = self.operation;
        let refuse = |status| record_refusal(api, &caller, operation, workspace, status);

        if self.allowed.as_deref() != Some(workspace) || changes.has_changed().unwrap_or(true) {
            self.allowed = None;
            let state = changes.borrow_and_update().clone();
            caller.check_still_valid(&state, clock::wall().0).map_err(refuse)?;
            authorize(&state, &caller, Permission::SignalsSend, Some(workspace)).map_err(refuse)?;

            // Opening the stream named no workspace, and a source says more about a program than
            // its user agent.
            let is_stream = [signals::Stream::PATH, signals::SendStream::PATH].contains(&operation);
            if caller.via == AuthMethod::Anonymous && is_stream {
                let callers = &api.observed.anonymous;
                let program = format!("source {source}");
                callers.count_call(caller.address, &program, workspace);
            }

            self.sources = caller.allowed_sources(&state);
            self.allowed = Some(workspace.to_owned());
        }

        match &self.sources {
            Some(sources) if !sources.iter().any(|allowed| allowed == source) => {
                let text = format!(
                    "these credentials cannot use the source {source:?}; the allowed sources are {sources:?}"
                );
                let status = with_reason(Code::PermissionDenied, "source_not_allowed", text);
                Err(refuse(status))
            }
            _ => Ok(()),
        }
    }
}
