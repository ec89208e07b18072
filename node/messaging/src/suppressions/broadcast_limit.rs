//! Counts this node's broadcast emails towards their relays' daily limits, at the catalog's owner.
//! One request is in flight, and the next one carries the emails that have arrived meanwhile.

use sojourn_engine::catalog::batcher::{Backlog, Batcher, Waiter};
use sojourn_journey::data::time::Time;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::stored::BroadcastLimitUse;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The timeout of one request to the catalog's owner.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_EMAILS_PER_REQUEST: usize = 1_000;

struct CountRequest {
    relay: String,
    /// Set to stop counting an email that was counted at this time.
    returned: Option<Time>,
}

/// When an email counts, `None` if the limit has been reached, or why that is unknown.
type CountResult = Result<Option<Time>, String>;

#[derive(Default)]
pub(super) struct BroadcastCounter(Batcher<CountRequest, CountResult>);

impl BroadcastCounter {
    /// Counts one more email or, with `returned`, one fewer.
    pub(super) async fn change(
        &self,
        api: Arc<ApiContext>,
        relay: &str,
        returned: Option<Time>,
    ) -> CountResult {
        let request = CountRequest { relay: relay.to_owned(), returned };
        // Outlast the request ahead and this one, because an email that gives up may still count.
        let until = Instant::now() + REQUEST_TIMEOUT * 3;
        let submitted = self.0.submit(request, until, |backlog| serve(api, backlog)).await;
        submitted.unwrap_or_else(|error| Err(error.to_string()))
    }
}

async fn serve(api: Arc<ApiContext>, mut backlog: Backlog<CountRequest, CountResult>) {
    while backlog.has_more() {
        let mut relay = None;
        let batch = backlog.take(MAX_EMAILS_PER_REQUEST, |request| {
            (*relay.get_or_insert_with(|| request.relay.clone()) == request.relay).then_some(1)
        });
        let Some(relay) = relay else { continue };

        let mut wanted = BroadcastLimitUse { relay, ..Default::default() };
        for waiter in &batch {
            match waiter.request.returned {
                Some(at) => wanted.returned.push(at.0),
                None => wanted.count += 1,
            }
        }
        let answer = tokio::time::timeout(REQUEST_TIMEOUT, ask_owner(&api, wanted)).await;
        let silent = |_| Err("the catalog's owner did not respond in time".to_owned());
        respond(batch, answer.unwrap_or_else(silent));
    }
}

/// Gives the room that was found to the emails that asked first.
fn respond(
    batch: Vec<Waiter<CountRequest, CountResult>>,
    mut answer: Result<BroadcastLimitUse, String>,
) {
    for waiter in batch {
        let result = match &mut answer {
            Ok(granted) if granted.count > 0 && waiter.request.returned.is_none() => {
                granted.count -= 1;
                Ok(Some(Time(granted.at)))
            }
            Ok(_) => Ok(None),
            Err(why) => Err(why.clone()),
        };
        waiter.respond(result);
    }
}

async fn ask_owner(
    api: &ApiContext,
    wanted: BroadcastLimitUse,
) -> Result<BroadcastLimitUse, String> {
    let membership = &api.membership;
    if membership.owns_catalog() {
        let counted = api.catalog.use_broadcast_limit(wanted, REQUEST_TIMEOUT).await;
        return counted.map_err(|error| error.to_string());
    }

    let owner = membership.catalog_owner().ok_or("the catalog has no owner")?;
    let channel = membership.transport.channel(owner).map_err(|error| error.to_string())?;
    let response = NodesClient::new(channel).use_broadcast_limit(wanted).await;
    response.map(tonic::Response::into_inner).map_err(|status| status.message().to_owned())
}
