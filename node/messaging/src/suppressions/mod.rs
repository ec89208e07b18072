//! The Suppressions service. The list is part of the catalog, and the catalog's owner answers reads
//! too, so that they include every acknowledged change.

pub(super) mod authority;
mod broadcast_limit;
mod capacity;
pub(super) mod consent;
pub(super) mod entries;
mod import;
pub(super) mod listing;
mod register;
mod senders;
pub(super) mod topics;
pub(super) mod tracking;

pub(crate) use register::register;

pub use authority::ClusterAuthority;
pub use consent::opt_out_address;

use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::{rpc, v1};
use tonic::Status;

service!(SuppressionsService);

/// The actor of the changes that readers make through the links in their emails.
pub(crate) const READER_ACTOR: &str = "unsubscribe link";

/// Adds entries to the suppression list, through the catalog's owner.
pub async fn add(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::AddSuppressionsRequest,
) -> Result<v1::AddSuppressionsResponse, Status> {
    let here = || entries::add(api, call, request);
    api.owners.at_catalog_owner(call, request, here, rpc::suppressions::Add).await
}

/// Removes an address's entries, through the catalog's owner, and returns their number.
pub async fn remove(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::RemoveSuppressionRequest,
) -> Result<u32, Status> {
    let here = || entries::remove(api, call, request);
    let response = api.owners.at_catalog_owner(call, request, here, rpc::suppressions::Remove);
    Ok(response.await?.removed)
}

async fn list(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListSuppressionsRequest,
) -> Result<v1::ListSuppressionsResponse, Status> {
    let here = || entries::list(api, call, request);
    api.owners.at_catalog_owner(call, request, here, rpc::suppressions::List).await
}

impl SuppressionsService {
    pub(crate) async fn list(
        &self,
        call: CallContext,
        request: v1::ListSuppressionsRequest,
    ) -> Result<v1::ListSuppressionsResponse, Status> {
        list(&self.api, &call, &request).await
    }

    pub(crate) async fn set_consent(
        &self,
        call: CallContext,
        request: v1::SetConsentRequest,
    ) -> Result<v1::SetConsentResponse, Status> {
        consent::set(&self.api, &call, &request).await
    }

    pub(crate) async fn import(
        &self,
        call: CallContext,
        request: v1::ImportSuppressionsRequest,
    ) -> Result<v1::ImportSuppressionsResponse, Status> {
        import::import(&self.api, &call, request).await
    }
}
