//! The `Secrets` service, which stores secrets that cannot be read back.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

/// Selects the workspace's secrets or the cluster's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SecretScope {
    /// The client's workspace, for its endpoints, hooks and integrations.
    Workspace,
    /// The cluster, for its login providers.
    Cluster,
}

impl Client {
    /// Creates a key for stored secrets in a single node's data directory, and returns its path.
    /// Backups omit the key.
    ///
    /// # Errors
    /// The cluster has several nodes, or the configuration names a key.
    pub async fn create_secrets_key(&self, actor: &str) -> Result<String, Error> {
        let request = v1::CreateSecretsKeyRequest { actor: actor.to_owned() };
        Ok(self.call_patiently(rpc::secrets::CreateKey, request).await?.file)
    }

    /// Lists secrets without their values, including those that are referenced but not set.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn secrets(&self, scope: SecretScope) -> Result<v1::ListSecretsResponse, Error> {
        match scope {
            SecretScope::Workspace => {
                let workspace = self.workspace.to_string();
                let request = v1::ListSecretsRequest { workspace };
                self.call(rpc::secrets::List, request).await
            }
            SecretScope::Cluster => {
                let request = v1::ListClusterSecretsRequest {};
                self.call(rpc::secrets::ListCluster, request).await
            }
        }
    }

    /// Creates a secret or replaces its value. Refer to it as `secret:NAME` in any setting that
    /// takes the path of a secret file.
    ///
    /// # Errors
    /// Fails if the nodes have no encryption key, or different ones.
    pub async fn set_secret(
        &self,
        scope: SecretScope,
        name: &str,
        value: &str,
        actor: &str,
    ) -> Result<v1::Secret, Error> {
        let [name, value, actor] = [name, value, actor].map(str::to_owned);
        match scope {
            SecretScope::Workspace => {
                let request = v1::SetSecretRequest {
                    workspace: self.workspace.to_string(),
                    name,
                    value,
                    actor,
                };
                self.call_patiently(rpc::secrets::Set, request).await
            }
            SecretScope::Cluster => {
                let request = v1::SetClusterSecretRequest { name, value, actor };
                self.call_patiently(rpc::secrets::SetCluster, request).await
            }
        }
    }

    /// Removes a secret. Returns false if it did not exist.
    ///
    /// # Errors
    /// Fails if the secret is in use, unless `force` is set.
    pub async fn remove_secret(
        &self,
        scope: SecretScope,
        name: &str,
        force: bool,
        actor: &str,
    ) -> Result<bool, Error> {
        let [name, actor] = [name, actor].map(str::to_owned);
        let response = match scope {
            SecretScope::Workspace => {
                let request = v1::RemoveSecretRequest {
                    workspace: self.workspace.to_string(),
                    name,
                    force,
                    actor,
                };
                self.call_patiently(rpc::secrets::Remove, request).await
            }
            SecretScope::Cluster => {
                let request = v1::RemoveClusterSecretRequest { name, force, actor };
                self.call_patiently(rpc::secrets::RemoveCluster, request).await
            }
        };
        Ok(response?.removed)
    }

    /// Re-encrypts the secrets of all workspaces with the first of the encryption keys that the
    /// nodes are configured with.
    ///
    /// # Errors
    /// Fails unless every node confirms that it has that key.
    pub async fn rekey_secrets(&self, actor: &str) -> Result<v1::RekeySecretsResponse, Error> {
        let actor = actor.to_owned();
        let request = v1::RekeySecretsRequest { actor };
        self.call_patiently(rpc::secrets::Rekey, request).await
    }
}
