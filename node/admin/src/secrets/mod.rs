//! The Secrets service, which encrypts values and stores them in the catalog. Nothing here returns
//! or logs a value.

pub(crate) mod keys;
mod register;
mod uses;

pub(crate) use register::register;

use crate::limits;
use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::actions::signature;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::secrets::{key_id_of, validate_name};
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::secret_change::Step;
use sojourn_proto::stored::{SealedSecret, SecretChange};
use sojourn_proto::v1;
use tonic::{Code, Status};

service!(SecretsService);

pub(crate) fn refusal_status(why: String) -> Status {
    with_reason(Code::FailedPrecondition, "refused", why)
}

fn secret_catalog_change(scope: &str, step: Step) -> Change {
    Change::Secret(SecretChange { workspace: scope.to_owned(), step: Some(step) })
}

fn validate_secret_name(name: &str) -> Result<&str, Status> {
    validate_name(name).map_err(|why| errors::invalid_field("name", why))?;
    Ok(name)
}

/// A scope is a workspace, or `*` for the secrets of login providers.
impl SecretsService {
    fn describe(&self, scope: &str) -> Vec<v1::Secret> {
        let catalog = &self.api.catalog;
        let state = catalog.state();
        let reader = catalog.secret_reader(scope);
        let mut named = uses::by_secret(&state, scope);
        for secret in state.secrets.in_workspace(scope) {
            named.entry(secret.name.clone()).or_default();
        }
        let describe = |(name, used_by): (String, _)| {
            let stored = state.secrets.get(scope, &name);
            let problem = stored.and_then(|_| reader.decrypt(&name).err());
            v1::Secret {
                saved_at: stored.map(|secret| secret.at),
                actor: stored.map(|s| s.actor.clone()).unwrap_or_default(),
                key_id: stored.map(|s| key_id_of(&s.sealed)).unwrap_or_default(),
                problem: problem.unwrap_or_default(),
                name,
                used_by,
            }
        };
        named.into_iter().map(describe).collect()
    }

    fn list_in_scope(&self, scope: &str) -> v1::ListSecretsResponse {
        let unavailable = self.api.catalog.secret_keys().load().err();
        v1::ListSecretsResponse {
            secrets: self.describe(scope),
            unavailable: unavailable.unwrap_or_default(),
        }
    }

    async fn set_in_scope(
        &self,
        call: &CallContext,
        (scope, name): (&str, &str),
        value: &str,
        by: &str,
    ) -> Result<v1::Secret, Status> {
        let name = validate_secret_name(name)?;
        let by = validate_actor(by)?;
        if value.trim().is_empty() || value.len() > limits::MAX_SECRET_BYTES {
            let why = format!(
                "expected text of at most {} bytes that is not blank",
                limits::MAX_SECRET_BYTES
            );
            return Err(errors::invalid_field("value", why));
        }
        if let Some(endpoint) =
            uses::find_endpoint_signing_with(&self.api.catalog.state(), scope, name)
            && let Err(why) = signature::derive_signing_keys(value)
        {
            let why = format!("endpoint {endpoint} signs its requests with this secret, and {why}");
            return Err(errors::invalid_field("value", why));
        }

        let keyring =
            keys::load_shared_keyring(&self.api, call, keys::RequiredNodes::Reachable).await?;
        let sealed = keyring.seal(scope, name, value.as_bytes());
        let step = Step::Set(SealedSecret {
            name: name.to_owned(),
            sealed: sealed.map_err(refusal_status)?.into(),
        });

        let prepare = |state: &CatalogState| {
            let is_new = state.secrets.get(scope, name).is_none();
            if is_new
                && state.secrets.in_workspace(scope).count() >= limits::MAX_SECRETS_PER_WORKSPACE
            {
                return Err(format!(
                    "the limit of {} stored secrets has been reached; remove those that are no longer used",
                    limits::MAX_SECRETS_PER_WORKSPACE
                ));
            }
            Ok(Some(secret_catalog_change(scope, step)))
        };
        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;

        let mut all = self.describe(scope).into_iter();
        Ok(all.find(|secret| secret.name == name).unwrap_or_default())
    }

    async fn remove_from_scope(
        &self,
        call: &CallContext,
        (scope, name): (&str, &str),
        force: bool,
        by: &str,
    ) -> Result<v1::RemoveSecretResponse, Status> {
        let name = validate_secret_name(name)?;
        let by = validate_actor(by)?;

        let mut removed = false;
        let prepare = |state: &CatalogState| {
            if state.secrets.get(scope, name).is_none() {
                return Ok(None);
            }
            if let Some(users) = uses::by_secret(state, scope).remove(name)
                && !force
            {
                let users = users.iter().map(|one| format!("{} {}", one.kind, one.name));
                return Err(format!(
                    "the secret {name} is used by {}; change or delete those first, or add --force to let their requests fail",
                    Vec::from_iter(users).join(", ")
                ));
            }
            removed = true;
            Ok(Some(secret_catalog_change(scope, Step::Remove(name.to_owned()))))
        };

        self.api
            .catalog
            .change_without_awaiting_view(by, call.time_left(), prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(v1::RemoveSecretResponse { removed })
    }

    async fn list(
        &self,
        _: CallContext,
        request: v1::ListSecretsRequest,
    ) -> Result<v1::ListSecretsResponse, Status> {
        Ok(self.list_in_scope(validate_workspace(&request.workspace)?))
    }

    async fn list_cluster(
        &self,
        _: CallContext,
        _: v1::ListClusterSecretsRequest,
    ) -> Result<v1::ListSecretsResponse, Status> {
        Ok(self.list_in_scope(ALL_WORKSPACES))
    }

    async fn set(
        &self,
        call: &CallContext,
        request: &v1::SetSecretRequest,
    ) -> Result<v1::Secret, Status> {
        let secret = (validate_workspace(&request.workspace)?, request.name.as_str());
        self.set_in_scope(call, secret, &request.value, &request.actor).await
    }

    async fn set_cluster(
        &self,
        call: &CallContext,
        request: &v1::SetClusterSecretRequest,
    ) -> Result<v1::Secret, Status> {
        let secret = (ALL_WORKSPACES, request.name.as_str());
        self.set_in_scope(call, secret, &request.value, &request.actor).await
    }

    async fn remove(
        &self,
        call: &CallContext,
        request: &v1::RemoveSecretRequest,
    ) -> Result<v1::RemoveSecretResponse, Status> {
        let secret = (validate_workspace(&request.workspace)?, request.name.as_str());
        self.remove_from_scope(call, secret, request.force, &request.actor).await
    }

    async fn remove_cluster(
        &self,
        call: &CallContext,
        request: &v1::RemoveClusterSecretRequest,
    ) -> Result<v1::RemoveSecretResponse, Status> {
        let secret = (ALL_WORKSPACES, request.name.as_str());
        self.remove_from_scope(call, secret, request.force, &request.actor).await
    }
}
