//! Broadcasts, which send one email to each member of an audience.
//! [`sojourn_engine::catalog::broadcasts`] has their states.

mod change;
mod defaults;
mod drafts;
mod duration;
mod edit;
mod email;
mod job;
mod progress;
mod read;
mod recipients;
mod register;
mod resend;
mod subject_test;
mod title;
mod web_version;

pub use read::is_broadcast_untracked;
pub(crate) use register::register;

use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::errors::with_reason;
use sojourn_proto::stored::CatalogBroadcast;
use tonic::{Code, Status};

/// Finds one of a workspace's broadcasts.
///
/// # Errors
/// There is no such broadcast.
pub fn find<'a>(
    state: &'a CatalogState,
    workspace: &str,
    name: &str,
) -> Result<&'a CatalogBroadcast, Status> {
    let found = state.broadcasts.get(workspace, name);
    found.map(|broadcast| &**broadcast).ok_or_else(|| {
        let text = format!(
            "there is no broadcast {name:?} in workspace {workspace}; list them with `sojourn broadcast list`"
        );
        with_reason(Code::NotFound, "not_found", text)
    })
}
