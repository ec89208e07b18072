//! Decides which secrets a caller may name.
//!
//! A secret is named by its location and read by the node, so naming one is as good as reading it:
//! an endpoint sends it to any host. In a guarded cluster, a workspace is therefore confined to its
//! stored secrets and its own directory under `secrets.dir`.

use crate::context::ApiContext;
use crate::errors::{self, with_reason};
use crate::forward::context::CallContext;
use sojourn_engine::access::{ALL_WORKSPACES, Permission};
use sojourn_engine::secrets::{stored_secret_name, validate_name};
use std::path::{Component, Path};
use tonic::{Code, Status};

/// The maximum length of a variable's name or a file's path, in bytes.
const MAX_LOCATION_BYTES: usize = 4_096;

/// Checks that the caller may use the secret in `env` or `file`, and resolves a relative `file` in
/// the workspace's directory.
///
/// `workspace` is `None` for a secret of the whole cluster. `kept` means that the stored object
/// already names this secret and still uses it for the same destination, which needs no further
/// permission.
///
/// # Errors
/// The location is not valid, or it is outside the workspace's directory and the caller lacks
/// `cluster.access`.
pub fn authorize(
    api: &ApiContext,
    call: &CallContext,
    workspace: Option<&str>,
    field: &str,
    env: &str,
    file: &mut String,
    kept: bool,
) -> Result<(), Status> {
    if kept || (env.is_empty() && file.is_empty()) {
        return Ok(());
    }

    let is_invalid =
        |text: &str| text.len() > MAX_LOCATION_BYTES || text.contains(char::is_control);
    if is_invalid(env) || is_invalid(file) {
        let why = format!(
            "expected a location of at most {MAX_LOCATION_BYTES} bytes, without control characters"
        );
        return Err(errors::invalid_field(field, why));
    }

    if let Some(name) = stored_secret_name(file) {
        validate_name(name).map_err(|why| errors::invalid_field(field, why))?;
        if !env.is_empty() {
            let why = "expected either a stored secret or an environment variable, not both";
            return Err(errors::invalid_field(field, why));
        }
        return Ok(());
    }

    let home = api.secrets_dir.as_ref().zip(workspace).map(|(dir, workspace)| dir.join(workspace));
    if let Some(home) = home.as_ref().filter(|_| !file.is_empty()) {
        // Joining leaves an absolute path as it is.
        let path = home.join(file.as_str());
        *file = path.display().to_string();
        if env.is_empty() && is_inside_directory(&path, home) {
            return Ok(());
        }
    }

    let access = api.catalog.access();
    if (call.caller.require(&access, Permission::ClusterAccess, ALL_WORKSPACES)).is_ok() {
        return Ok(());
    }

    let named = match env {
        "" => format!("the file {file}"),
        _ => format!("the environment variable {env}"),
    };
    let remedy = match (home, workspace) {
        (Some(home), _) => format!("name a stored secret as `secret:NAME`, or a file in {}", home.display()),
        (None, Some(_)) => "name a stored secret as `secret:NAME`, or ask an operator to set `secrets.dir`, which gives each workspace a directory for secrets".to_owned(),
        (None, None) => "ask a super administrator".to_owned(),
    };
    Err(with_reason(
        Code::PermissionDenied,
        "secret_not_allowed",
        format!(
            "{field}: using {named} as a secret, or sending it to another host, needs the permission cluster.access; {remedy}"
        ),
    ))
}

/// Compares paths as text, because the file may not exist on this node yet. Only operators can
/// create links in the directory.
fn is_inside_directory(path: &Path, home: &Path) -> bool {
    path.strip_prefix(home).is_ok_and(|rest| {
        let is_name = |part: Component<'_>| matches!(part, Component::Normal(_));
        rest.file_name().is_some() && rest.components().all(is_name)
    })
}
