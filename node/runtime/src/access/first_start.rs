//! Turns access control on for a new cluster and for `access.enabled`, and installs the first token.

use crate::config::Config;
use crate::folder::write_durably;
use crate::limits;
use crate::node_error::NodeError;
use sojourn_cluster::NodeId;
use sojourn_engine::access::token::{self, TokenKind};
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, SUPER_ADMIN};
use sojourn_engine::catalog::Catalog;
use sojourn_engine::clock;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{AccessChange, Account, Credential, Principal};
use sojourn_proto::v1;
use std::path::Path;

/// The file that remembers that a new cluster is guarded until the catalog does, in case the node
/// crashes in between.
const GUARD_MARKER_FILE: &str = "begin-guarded";
/// The service account of the first token.
const BOOTSTRAP_ACCOUNT: &str = "bootstrap";
/// How long the first token is valid, in microseconds.
const FIRST_TOKEN_LIFETIME_MICROS: i64 = 86_400_000_000;
/// The actor of changes that the configuration asks for.
pub const CONFIGURATION_ACTOR: &str = "configuration";

/// Records whether the cluster that is about to be created in this data directory requires
/// credentials.
///
/// # Errors
/// The directory cannot be written.
pub(crate) fn record_choice(dir: &Path, is_guarded: bool) -> Result<(), NodeError> {
    let marker = dir.join(GUARD_MARKER_FILE);
    let recorded = if is_guarded {
        write_durably(dir, GUARD_MARKER_FILE, "")
    } else if marker.exists() {
        // An interrupted start has chosen otherwise.
        std::fs::remove_file(marker)
    } else {
        Ok(())
    };
    recorded.map_err(|error| NodeError::other(&error))
}

/// Reads `access.first_token_file`.
fn read_first_token(path: &Path) -> Result<String, NodeError> {
    let invalid = |why: String| {
        NodeError::Usage(format!(
            "cannot use access.first_token_file {}: {why}; create it with `sojourn token new --offline`",
            path.display()
        ))
    };
    let text = std::fs::read_to_string(path).map_err(|error| invalid(error.to_string()))?;
    let id = token::parse(text.trim()).map_err(|error| invalid(error.to_string()))?;
    if id.kind() != TokenKind::Service {
        return Err(invalid("it is not a service account's token".to_owned()));
    }
    Ok(text.trim().to_owned())
}

fn add_administrator(
    state: &AccessState,
    secret: &str,
    change: &mut AccessChange,
) -> Result<(), String> {
    let id = state.next_principal_id();
    let now = clock::wall().0;
    change.put_principals.push(Principal {
        id,
        name: BOOTSTRAP_ACCOUNT.to_owned(),
        grants: vec![v1::Grant {
            workspace: ALL_WORKSPACES.to_owned(),
            profile: SUPER_ADMIN.to_owned(),
            ..v1::Grant::default()
        }],
        created_at: now,
        created_by: CONFIGURATION_ACTOR.to_owned(),
        account: Some(Account {
            workspace: ALL_WORKSPACES.to_owned(),
            description: "Created for access.first_token_file".to_owned(),
            ..Account::default()
        }),
        ..Principal::default()
    });

    change.put_credentials.push(Credential {
        created_by: CONFIGURATION_ACTOR.to_owned(),
        expires_at: Some(now + FIRST_TOKEN_LIFETIME_MICROS),
        ..token::new_credential(secret, id, now).map_err(|error| error.to_string())?
    });
    Ok(())
}

/// Applies the configuration to an open cluster whose only node is this one, before it serves any
/// request.
///
/// # Errors
/// The first token is invalid, or the catalog cannot be changed.
pub async fn apply_access_config(
    catalog: &Catalog,
    config: &Config,
    me: NodeId,
) -> Result<(), NodeError> {
    let state = catalog.state();
    let marker = config.data.dir.join(GUARD_MARKER_FILE);
    let is_alone =
        state.cluster.members().count() == 1 && catalog.group().members().voters.iter().eq([&me]);

    if is_alone && !state.access.guarded {
        let mut change = AccessChange {
            guard: config.access.enabled || marker.exists(),
            ..AccessChange::default()
        };
        if let Some(path) = &config.access.first_token_file
            && state.access.principals().len() == 0
        {
            let secret = read_first_token(path)?;
            add_administrator(&state.access, &secret, &mut change).map_err(NodeError::Other)?;
        }
        if change != AccessChange::default() {
            catalog
                .change_without_awaiting_view(
                    CONFIGURATION_ACTOR,
                    limits::MAX_REQUEST_DEADLINE,
                    |_| Ok(Some(Change::Access(change))),
                )
                .await
                .map_err(|error| NodeError::other(&error))?;
        }
    }

    if catalog.access().guarded {
        // A marker that stays behind has no effect.
        drop(std::fs::remove_file(marker));
    }
    Ok(())
}
