//! The cluster's key, from which the secrets in hook URLs and email links are derived. It is
//! created on first use.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use rand::RngExt as _;
use sojourn_proto::stored::catalog_change::Change;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// How often to check whether the key exists.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Creates the key if it is missing. Must run on the catalog's owner.
///
/// # Errors
/// The catalog cannot be changed now.
pub async fn ensure_cluster_key(api: &ApiContext, call: &CallContext) -> Result<(), Status> {
    if api.catalog.hooks().key().is_some() {
        return Ok(());
    }
    // A secret must not come from the seeded generator that simulations use.
    #[allow(clippy::disallowed_methods)]
    let key: [u8; 32] = rand::rng().random();
    let create = |state: &sojourn_engine::catalog::CatalogState| {
        let missing = state.hooks.key().is_none();
        Ok(missing.then(|| Change::Key(key.to_vec().into())))
    };
    api.catalog
        .change_without_awaiting_view("sojourn", call.time_left(), create)
        .await
        .map_err(errors::catalog_change_status)
}

/// Creates the key ahead of its first use.
pub async fn create_key_in_advance(api: Arc<ApiContext>) {
    while api.catalog.hooks().key().is_none() {
        if api.membership.owns_catalog()
            && let Err(status) = ensure_cluster_key(&api, &CallContext::internal()).await
        {
            tracing::debug!(%status, "the cluster's key has not been created yet");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
