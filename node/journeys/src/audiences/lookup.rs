//! Looks up a workspace's audiences in the catalog.

use sojourn_engine::catalog::View;
use sojourn_journey::customers::audience::Audiences;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use std::sync::Arc;
use tonic::{Code, Status};

pub(crate) fn audience_index(view: &View, space: &str) -> Arc<Audiences> {
    let workspace = view.workspace(space);
    workspace.map_or_else(Arc::default, |workspace| workspace.audiences.clone())
}

pub(crate) fn not_found(space: &str, name: &str) -> Status {
    let text = format!("workspace {space} has no audience {name:?}");
    with_reason(Code::NotFound, "not_found", text)
}

/// Returns an audience's revision.
///
/// # Errors
/// The audience does not exist.
pub fn revision_of(api: &ApiContext, space: &str, name: &str) -> Result<u64, Status> {
    let index = audience_index(&api.catalog.newest_view(), space);
    let saved = index.get(name).ok_or_else(|| not_found(space, name))?;
    Ok(saved.revision)
}
