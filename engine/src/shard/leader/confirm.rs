//! Confirms leadership for responses that have no log entry, such as an unknown customer's
//! unmatched signal, a rejected command or a missing execution. Such a response could be stale if
//! another node had become the owner, so it is sent only after a majority has confirmed that this
//! node is still the leader. Concurrent responses share one confirmation, and a sole voter confirms
//! itself.

use crate::limits;
use crate::request::{Reply, Request};
use sojourn_cluster::{Group, ProposeError};
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The maximum number of replies per confirmation.
const MAX_REPLIES_PER_CONFIRMATION: usize = 1_024;

/// Queues replies for confirmation. If the leadership ends, their requests are rerouted, since
/// nothing was proposed.
pub type ConfirmationQueue = mpsc::UnboundedSender<(Request, Reply)>;

/// Confirms replies for the leadership of this term and node, until the channel closes or the node
/// loses the shard.
pub async fn run(
    group: Group,
    leader: (u64, u64),
    mut decided: mpsc::UnboundedReceiver<(Request, Reply)>,
) {
    let mut gathered = Vec::new();
    while decided.recv_many(&mut gathered, MAX_REPLIES_PER_CONFIRMATION).await > 0 {
        let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE;
        // A leader confirms reads only after applying an entry of its own term. The returned
        // position therefore identifies the current leadership, and must match the one that made
        // the replies.
        let read = group.read_index(until).await;
        let confirmed = match &read {
            Ok(at) => (at.term, at.node) == leader,
            Err(error) => {
                tracing::debug!(%error, replies = gathered.len(), "answers were not confirmed");
                false
            }
        };

        for (request, reply) in gathered.drain(..) {
            request.reply(if confirmed { reply } else { Reply::NotOwner });
        }
        if let Err(ProposeError::NotOwner { .. }) = read {
            // Later confirmations would fail too, so end the leadership.
            return;
        }
    }
}
