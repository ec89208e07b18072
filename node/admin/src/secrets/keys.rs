//! Checks that the nodes share a key, and moves the stored secrets to a new one.

use super::{SecretsService, refusal_status, secret_catalog_change};
use sojourn_cluster::blocking;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::secrets::Keyring;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_node;
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::secret_change::Step;
use sojourn_proto::stored::{SealedSecret, SealedSecrets};
use sojourn_proto::{rpc, v1};
use std::collections::BTreeSet;
use std::time::Duration;
use tonic::Status;

/// How long a node may take to list its keys. The change itself needs the rest of the request's
/// deadline.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// The nodes that must confirm that they have a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequiredNodes {
    /// Those that respond, so that a leaked secret can be replaced while a node is down.
    Reachable,
    All,
}

pub(super) async fn list_node_keys(
    service: &SecretsService,
    _: CallContext,
    _: v1::GetNodeKeysRequest,
) -> Result<v1::GetNodeKeysResponse, Status> {
    let keys = service.api.catalog.secret_keys().load();
    Ok(v1::GetNodeKeysResponse { key_ids: keys.map(|keys| keys.ids()).unwrap_or_default() })
}

/// Loads this node's keys, and checks that the other nodes can decrypt what they encrypt.
pub(crate) async fn load_shared_keyring(
    api: &ApiContext,
    call: &CallContext,
    confirm: RequiredNodes,
) -> Result<Keyring, Status> {
    let me = api.membership.me;
    let names = api.topology.cluster().names();
    let this_node = names.node(me);
    let keyring = api
        .catalog
        .secret_keys()
        .load()
        .map_err(|why| refusal_status(format!("{this_node} cannot encrypt secrets: {why}")))?;
    let id = keyring.current_id();

    let request = v1::GetNodeKeysRequest {};
    let responses = every_node::forward_to_members_noting_failures(
        api,
        call,
        &request,
        rpc::secrets::GetNodeKeys,
        NODE_TIMEOUT,
    )
    .await;
    for (node, response) in responses {
        let node = names.node(node);
        match response {
            Some(response) if !response.key_ids.contains(&id) => {
                return Err(refusal_status(format!(
                    "{node} lacks the key {id}, with which {this_node} encrypts secrets; an operator must give every \
                     node the same `secrets.key_file`"
                )));
            }
            None if confirm == RequiredNodes::All => {
                return Err(refusal_status(format!(
                    "{node} has not confirmed that it has the key {id}; start it or remove it, then try again"
                )));
            }
            _ => {}
        }
    }
    Ok(keyring)
}

pub(super) async fn create(
    service: &SecretsService,
    call: &CallContext,
    request: &v1::CreateSecretsKeyRequest,
) -> Result<v1::CreateSecretsKeyResponse, Status> {
    let catalog = &service.api.catalog;
    let by = validate_actor(&request.actor)?;
    let mut file = String::new();
    // The catalog's turn keeps out other requests for a key, and nodes that join.
    let create = |state: &CatalogState| {
        if state.cluster.members().count() > 1 {
            let why = "the cluster has several nodes; give them all the same `secrets.key_file`";
            return Err(why.to_owned());
        }
        let path = blocking::block_in_place(|| catalog.secret_keys().create())
            .map_err(|error| format!("cannot create a key: {error}"))?;
        file = path.display().to_string();
        Ok(None)
    };
    catalog
        .change_without_awaiting_view(by, call.time_left(), create)
        .await
        .map_err(errors::catalog_change_status)?;
    Ok(v1::CreateSecretsKeyResponse { file })
}

pub(super) async fn rekey(
    service: &SecretsService,
    call: &CallContext,
    request: &v1::RekeySecretsRequest,
) -> Result<v1::RekeySecretsResponse, Status> {
    let catalog = &service.api.catalog;
    let by = validate_actor(&request.actor)?;
    let keyring = load_shared_keyring(&service.api, call, RequiredNodes::All).await?;
    let mut response =
        v1::RekeySecretsResponse { key_id: keyring.current_id(), ..Default::default() };

    // A node that has just become the owner may not have applied every secret yet, so this goes
    // through the log.
    let mut scopes = BTreeSet::new();
    let collect = |state: &CatalogState| {
        let outdated = state.secrets.all().filter(|secret| !keyring.is_current(&secret.sealed));
        scopes.extend(outdated.map(|secret| secret.workspace.clone()));
        Ok(None)
    };
    catalog
        .change_without_awaiting_view(by, call.time_left(), collect)
        .await
        .map_err(errors::catalog_change_status)?;

    for scope in &scopes {
        let prepare = |state: &CatalogState| {
            let mut secrets = Vec::new();
            let all = state.secrets.in_workspace(scope);
            for old in all.filter(|secret| !keyring.is_current(&secret.sealed)) {
                let name = old.name.clone();
                let Ok(value) = keyring.open(scope, &name, &old.sealed) else {
                    response.unreadable.push(format!("{scope}/{name}"));
                    continue;
                };
                let sealed = keyring.seal(scope, &name, &value)?.into();
                secrets.push(SealedSecret { name, sealed });
                response.encrypted += 1;
            }
            let has_any = !secrets.is_empty();
            Ok(has_any
                .then(|| secret_catalog_change(scope, Step::Rekey(SealedSecrets { secrets }))))
        };
        catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
    }

    response.encrypted += crate::people::reseal_keys(&service.api, call, &keyring).await?;
    let access = catalog.access();
    let left = access.sealed_values();
    if let count @ 1.. = left.filter(|sealed| !keyring.is_current(sealed)).count() {
        let keys = format!("the one-time code keys of {count} of the cluster's people");
        response.unreadable.push(keys);
    }
    Ok(response)
}
