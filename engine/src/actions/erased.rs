//! Keeps the opt-outs of erased customers on the suppression list, as hashes.

use super::attempt::ActionContext;
use crate::catalog::address::hashed_address;
use crate::catalog::topics::REASON_LEFT;
use crate::erasure::late;
use crate::record_id::RecordId;
use crate::request::CustomerKey;
use sojourn_journey::data::signal::Signal;
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::collections::BTreeSet;

/// Whether an erased customer had this address.
pub(super) fn has_address(context: &ActionContext, workspace: &str, address: &str) -> bool {
    let catalog = context.endpoints.catalog_state();
    let listed = catalog.normalize_for_suppression(workspace, address);
    listed.is_ok_and(|listed| catalog.is_erased_address(workspace, &listed))
}

/// Records an opt-out signal for an erased customer. It suppresses the addresses in the signal or,
/// if there are none, the addresses that the customer had, and also lists the opt-out under the
/// customer's key. Returns false, and records nothing, if no address is known.
pub(super) async fn opt_out(
    context: &ActionContext,
    customer: &CustomerKey,
    signal: &Signal,
    at: i64,
) -> Result<bool, String> {
    let addresses = hashed_addresses(context, customer, signal);
    if addresses.is_empty() {
        return Ok(false);
    }
    let workspace = &*customer.workspace;
    let record = RecordId::from_key(workspace, &customer.key);
    let lasting = context.endpoints.catalog_state().entry_outlasting_erasure(
        workspace,
        record,
        REASON_LEFT,
        at,
    );
    let mut entries = vec![lasting];
    entries.extend(addresses.into_iter().map(|address| Suppression {
        address,
        reason: SuppressionReason::Unsubscribed.into(),
        at,
        ..Suppression::default()
    }));
    for entry in entries {
        context.authority.suppress(workspace, entry).await?;
    }
    Ok(true)
}

fn hashed_addresses(
    context: &ActionContext,
    customer: &CustomerKey,
    signal: &Signal,
) -> BTreeSet<String> {
    let catalog = context.endpoints.catalog_state();
    let workspace = &*customer.workspace;
    let mut hashed: BTreeSet<String> = late::addresses(signal)
        .into_iter()
        .filter_map(|address| catalog.normalize_for_suppression(workspace, &address).ok())
        .map(|a| hashed_address(workspace, &a))
        .collect();
    if hashed.is_empty() {
        let record = RecordId::from_key(workspace, &customer.key).to_string();
        hashed.extend(catalog.erasures.address_hashes_of(&record));
    }
    hashed
}
