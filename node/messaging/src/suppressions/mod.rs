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

use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::dispatch::at_catalog_owner;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::{rpc, v1};
use tonic::Status;

service!(SuppressionsService);

/// The actor of the changes that readers make through the links in their emails.
pub(crate) const READER_ACTOR: &str = "unsubscribe link";
const REQUIRED_FEATURE: Option<Feature> = Some(Feature::Suppressions);

/// Treats a cluster that has no list yet as having an empty one.
fn default_if_unsupported<T: Default>(result: Result<T, Status>) -> Result<T, Status> {
    match result {
        Err(status) if errors::reason(&status).as_deref() == Some("earlier_version") => {
            Ok(T::default())
        }
        result => result,
    }
}

/// An owner that runs an earlier release would ignore a request's topic, and act on full opt-outs
/// instead.
fn require_topics(api: &ApiContext, has_topic: bool) -> Result<(), Status> {
    if has_topic { api.require_feature(Feature::Topics) } else { Ok(()) }
}

/// Adds entries to the suppression list, through the catalog's owner.
pub async fn add(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::AddSuppressionsRequest,
) -> Result<v1::AddSuppressionsResponse, Status> {
    require_topics(api, request.suppressions.iter().any(|entry| !entry.topic.is_empty()))?;
    let here = || entries::add(api, call, request);
    at_catalog_owner(api, call, rpc::suppressions::Add, REQUIRED_FEATURE, request, here).await
}

/// Removes an address's entries, through the catalog's owner, and returns their number.
pub async fn remove(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::RemoveSuppressionRequest,
) -> Result<u32, Status> {
    let here = || entries::remove(api, call, request);
    let response =
        at_catalog_owner(api, call, rpc::suppressions::Remove, REQUIRED_FEATURE, request, here);
    Ok(response.await?.removed)
}

async fn list(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListSuppressionsRequest,
) -> Result<v1::ListSuppressionsResponse, Status> {
    let here = || entries::list(api, call, request);
    default_if_unsupported(
        at_catalog_owner(api, call, rpc::suppressions::List, REQUIRED_FEATURE, request, here).await,
    )
}

impl SuppressionsService {
    pub(crate) async fn check_add(
        &self,
        _: &CallContext,
        request: &v1::AddSuppressionsRequest,
    ) -> Result<(), Status> {
        require_topics(&self.api, request.suppressions.iter().any(|entry| !entry.topic.is_empty()))
    }

    pub(crate) async fn check_remove(
        &self,
        _: &CallContext,
        request: &v1::RemoveSuppressionRequest,
    ) -> Result<(), Status> {
        require_topics(&self.api, !request.topic.is_empty())
    }

    pub(crate) async fn list(
        &self,
        call: CallContext,
        request: v1::ListSuppressionsRequest,
    ) -> Result<v1::ListSuppressionsResponse, Status> {
        require_topics(&self.api, request.topic.as_ref().is_some_and(|topic| !topic.is_empty()))?;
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
