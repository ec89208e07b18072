//! Sends signals over one stream per node. A single queue preserves each customer's order,
//! whichever node receives their signals.

mod lanes;
mod links;
mod routes;
pub(crate) mod signal_queue;

use crate::connection::nodes::{Address, Nodes};
use crate::connection::topology::View;
use links::{LinkEvent, Links};
use routes::{LinkId, Routes};
use signal_queue::{LinkError, SignalQueue, Submission};
use sojourn_types::Error;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// The maximum size of a response. One response can hold the receipts for all signals in flight on
/// a stream.
pub(crate) const MAX_RESPONSE_BYTES: usize = sojourn_proto::rpc::MAX_RESPONSE_BYTES;

/// How often to check for waiting callers after all clients have been dropped.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Runs the sender until all clients have been dropped and no caller is waiting for a result.
pub(crate) async fn run(
    nodes: Arc<Nodes>,
    mut submits: mpsc::Receiver<Submission>,
    trouble: LinkError,
) {
    let mut queue = SignalQueue::new(trouble);
    let mut links = Links::default();
    let mut views = nodes.views();
    let mut view: Arc<View> = views.borrow_and_update().clone();
    let mut wanted: BTreeSet<Address> = nodes.all();
    let mut usable: Vec<LinkId> = Vec::new();
    let mut open = true;
    let mut batch = Vec::new();

    while open || !queue.is_idle() {
        let now = Instant::now();
        queue.tick(now);

        let needed = queue.wants_connection();
        if needed {
            links.connect_to(&nodes, &wanted, now);
        }
        for link in &usable {
            while let Some(request) = queue.next(*link, now) {
                links.send(*link, request);
            }
        }

        let room = if open { queue.free_capacity() } else { 0 };
        // Once all clients are dropped, nothing signals that a caller has stopped waiting, so poll.
        let look = (!open).then(|| now + IDLE_CHECK_INTERVAL);
        let reopen = links.next_reconnect_at(&wanted).filter(|_| needed);
        let wake = queue.next_tick_at().into_iter().chain(look).chain(reopen).min();

        let mut changed = false;
        tokio::select! {
            biased;
            (link, event) = links.next() => match event {
                LinkEvent::Answers(answers) => {
                    let now = Instant::now();
                    for ack in answers.acks {
                        queue.handle_response(link, ack.number, ack.result.and_then(|r| r.result), now);
                    }
                }
                LinkEvent::Opened => {
                    queue.link_error.set(None);
                    changed = true;
                }
                LinkEvent::Failed(error) => handle_link_failure(&mut queue, &links, Some(error)),
                LinkEvent::Broke(error) => {
                    changed = true;
                    queue.handle_broken_link(link);
                    handle_link_failure(&mut queue, &links, error);
                }
            },
            count = submits.recv_many(&mut batch, room.max(1)), if room > 0 => {
                open = count > 0;
                for submit in batch.drain(..) {
                    queue.add(submit);
                }
            }
            updated = views.changed(), if views.has_changed().is_ok() => if updated.is_ok() {
                view = views.borrow_and_update().clone();
                changed = true;
            },
            () = sleep_until(wake), if wake.is_some() => {}
        }

        if changed {
            close_unneeded_links(&nodes, &view, &mut links, &queue);
            wanted = wanted_addresses(&nodes, &view, &links);
            let routes = links.open_links();
            usable = routes.keys().copied().collect();
            queue.set_routes(Routes::new(&view, &routes));
        }
    }
}

/// Handles a link that broke or failed to open.
fn handle_link_failure(queue: &mut SignalQueue, links: &Links, error: Option<Error>) {
    let Some(error) = error else { return };
    if links.all_failed_permanently() {
        queue.fail_all(&error);
    }
    if !links.any_open() {
        queue.link_error.set(Some(error));
    }
}

/// The nodes to connect to: the shard owners, or all nodes while no link is open.
fn wanted_addresses(nodes: &Nodes, view: &View, links: &Links) -> BTreeSet<Address> {
    let owning: BTreeSet<Address> = view.owning().into_iter().cloned().collect();
    if owning.is_empty() || !links.any_open() {
        return nodes.all();
    }
    owning
}

/// Once a link to an owner is open, closes the links to removed nodes, nodes without shards, and
/// seeds that are aliases of another node. A link stays open while it has signals in flight.
fn close_unneeded_links(nodes: &Nodes, view: &View, links: &mut Links, queue: &SignalQueue) {
    let owning = view.owning();
    let straight = links.open_links().values().any(|a| owning.contains(a));
    let all = nodes.all();
    links.retain(|id, address| {
        let needed = if straight { owning.contains(address) } else { all.contains(address) };
        needed || !queue.is_link_idle(id)
    });
}

async fn sleep_until(wake: Option<Instant>) {
    match wake {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}
