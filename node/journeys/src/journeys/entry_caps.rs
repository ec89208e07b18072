//! Reserves places under entry rules' caps, at the catalog's owner.

use prost::Message;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::cluster::ReserveEntryRequest;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::stored::EntryReservation;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// How long a signal waits for its reservation, during which the customer's other inputs wait too.
const WITHIN: Duration = Duration::from_secs(5);
/// The pause between attempts, for example while the catalog elects an owner.
const PAUSE: Duration = Duration::from_millis(100);

/// Returns whether the reservation has a place. Repeating it is safe, because its ticket takes at most one.
pub async fn reserve(api: &ApiContext, wanted: EntryReservation) -> Result<bool, String> {
    let until = Instant::now() + WITHIN;
    loop {
        let known = api.catalog.state().entry_caps.known_result(&wanted);
        if let Some(granted) = known {
            return Ok(granted);
        }
        match timeout_at(until, ask_owner(api, &wanted, until)).await {
            Ok(Err(_)) if Instant::now() + PAUSE < until => tokio::time::sleep(PAUSE).await,
            Ok(result) => return result,
            Err(_) => return Err("the catalog's owner did not respond in time".to_owned()),
        }
    }
}

async fn ask_owner(
    api: &ApiContext,
    wanted: &EntryReservation,
    until: Instant,
) -> Result<bool, String> {
    let membership = &api.membership;
    if membership.owns_catalog() {
        let granted = api.catalog.reserve_entry(wanted.clone(), until).await;
        return granted.map_err(|error| error.to_string());
    }
    let owner = membership.catalog_owner();
    let owner = owner.ok_or("the catalog has no owner")?;
    let channel = membership.transport.channel(owner);
    let mut peer = NodesClient::new(channel.map_err(|error| error.to_string())?);
    let reservation = wanted.encode_to_vec().into();
    let response = peer
        .reserve_entry(ReserveEntryRequest { reservation })
        .await;
    let response = response.map_err(|status| status.message().to_owned())?;
    Ok(response.into_inner().granted)
}
