//! Reads what the list says about one person from the catalog's owner.

use super::{entries, topics};
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{ConsentListing, ConsentListingRequest};
use tonic::Status;

/// A person's listing, including every acknowledged change.
pub(crate) async fn fetch(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    who: &Subscriber,
    with_topics: bool,
) -> Result<ConsentListing, Status> {
    if who.addresses.is_empty() && who.identifiers.is_empty() {
        return Ok(ConsentListing::default());
    }
    let request = ConsentListingRequest {
        workspace: space.to_owned(),
        addresses: who.addresses.iter().cloned().collect(),
        identifiers: who.identifiers.iter().map(identifier_to_proto).collect(),
        topics: with_topics,
    };
    let here = || get(api, call, &request);
    api.owners.at_catalog_owner(call, &request, here, rpc::suppressions::GetListing).await
}

/// Handles `Suppressions.GetListing`.
pub(super) async fn get(
    api: &ApiContext,
    call: &CallContext,
    request: &ConsentListingRequest,
) -> Result<ConsentListing, Status> {
    entries::wait_for_current_catalog(api, call).await?;
    let who = Subscriber {
        identifiers: request.identifiers.iter().cloned().map(identifier_from_proto).collect(),
        addresses: request.addresses.iter().cloned().collect(),
    };
    let space = &request.workspace;
    let policy = request.topics.then(|| topics::policy(api, space));
    Ok(api.catalog.state().consent_listing(space, &who, policy.as_deref()))
}
