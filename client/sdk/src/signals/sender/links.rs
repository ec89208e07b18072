//! The sender's links: one bidirectional signal stream per node, reopened with backoff when it
//! fails.

use super::MAX_RESPONSE_BYTES;
use super::routes::LinkId;
use super::signal_queue::backoff_delay;
use crate::connection::nodes::{Address, Nodes};
use crate::connection::presence;
use crate::connection::transport::{Channel, Transport};
use futures_util::{FutureExt as _, StreamExt as _};
use sojourn_proto::v1::{self, signals_client::SignalsClient};
use sojourn_types::internal::{ErrorExt as _, root_cause};
use sojourn_types::{Code, Error};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;

/// How long opening a stream may take before it is tried again.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

struct Stream {
    requests: mpsc::UnboundedSender<v1::StreamRequest>,
    answers: tonic::Streaming<v1::StreamResponse>,
    /// Completes when the node stops responding.
    lost: Pin<Box<dyn Future<Output = ()> + Send>>,
}

/// A stream that is being opened. It is kept across loop iterations, so that other events do not
/// restart it.
type OpenStreamFuture = Pin<Box<dyn Future<Output = Result<Stream, Error>> + Send>>;

enum LinkState {
    /// Backing off until this time.
    Down(Instant),
    Opening(OpenStreamFuture),
    Open(Box<Stream>),
}

struct Link {
    address: Address,
    transport: Transport,
    state: LinkState,
    failures: u32,
    /// The last attempt failed in a way that a retry cannot fix.
    failed_permanently: bool,
}

pub(super) enum LinkEvent {
    Opened,
    Answers(v1::StreamResponse),
    /// The link failed to open, so nothing was sent.
    Failed(Error),
    /// An open stream ended. The error is `None` if the server closed it normally.
    Broke(Option<Error>),
}

#[derive(Default)]
pub(super) struct Links {
    links: BTreeMap<LinkId, Link>,
    next: LinkId,
    /// The link to poll first. It rotates so that a busy link cannot starve the others.
    turn: LinkId,
}

impl Links {
    /// The links that are open.
    pub fn open_links(&self) -> BTreeMap<LinkId, Address> {
        self.links
            .iter()
            .filter(|(_, l)| matches!(l.state, LinkState::Open(_)))
            .map(|(id, l)| (*id, l.address.clone()))
            .collect()
    }

    pub fn any_open(&self) -> bool {
        self.links.values().any(|l| matches!(l.state, LinkState::Open(_)))
    }

    /// Whether every link's last attempt failed in a way that a retry cannot fix.
    pub fn all_failed_permanently(&self) -> bool {
        self.links.values().all(|l| l.failed_permanently)
    }

    /// Starts opening links to these addresses, unless they are backing off.
    pub fn connect_to(&mut self, nodes: &Nodes, addresses: &BTreeSet<Address>, now: Instant) {
        for address in addresses {
            let known = self.links.iter().find(|(_, l)| l.address == *address);
            let id = known.map_or(self.next, |(id, _)| *id);
            if id == self.next {
                self.next = self.next.wrapping_add(1);
            }
            let link = self.links.entry(id).or_insert_with(|| Link {
                address: address.clone(),
                transport: nodes.transport().clone(),
                state: LinkState::Down(now),
                failures: 0,
                failed_permanently: false,
            });
            if matches!(link.state, LinkState::Down(until) if until <= now) {
                let channel = nodes.channel(&link.address);
                link.state = LinkState::Opening(Box::pin(open_stream(channel)));
            }
        }
    }

    /// The earliest end of a backoff among these addresses.
    pub fn next_reconnect_at(&self, addresses: &BTreeSet<Address>) -> Option<Instant> {
        let down = self.links.values().filter_map(|l| match l.state {
            LinkState::Down(until) if addresses.contains(&l.address) => Some(until),
            _ => None,
        });
        down.min()
    }

    /// Closes the links that are not `needed`.
    pub fn retain(&mut self, needed: impl Fn(LinkId, &Address) -> bool) {
        self.links.retain(|id, link| needed(*id, &link.address));
    }

    /// Sends on an open link.
    pub fn send(&self, id: LinkId, request: v1::StreamRequest) {
        if let Some(Link { state: LinkState::Open(stream), .. }) = self.links.get(&id) {
            // A failed send can be ignored, because the response stream reports the failure.
            let _ = stream.requests.send(request);
        }
    }

    /// Waits for the next event on any link.
    pub async fn next(&mut self) -> (LinkId, LinkEvent) {
        std::future::poll_fn(|context| self.poll(context)).await
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<(LinkId, LinkEvent)> {
        // Start at `turn` and wrap around.
        for later in [true, false] {
            for (id, link) in &mut self.links {
                if (*id >= self.turn) == later
                    && let Poll::Ready(event) = link.poll(context)
                {
                    self.turn = id.wrapping_add(1);
                    return Poll::Ready((*id, event));
                }
            }
        }
        Poll::Pending
    }
}

impl Link {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<LinkEvent> {
        let mut event = match &mut self.state {
            LinkState::Down(_) => return Poll::Pending,
            LinkState::Opening(opening) => match std::task::ready!(opening.poll_unpin(context)) {
                Ok(stream) => {
                    self.state = LinkState::Open(Box::new(stream));
                    self.failed_permanently = false;
                    return Poll::Ready(LinkEvent::Opened);
                }
                Err(error) => LinkEvent::Failed(error),
            },
            LinkState::Open(stream) => match stream.answers.poll_next_unpin(context) {
                Poll::Ready(Some(Ok(answers))) => match token_rejection(&answers) {
                    // The token was rejected, but its file may have a new one. Reopen the stream
                    // and resend the signals.
                    Some(error) if self.transport.may_recover(&error) => {
                        LinkEvent::Broke(Some(error))
                    }
                    _ => {
                        self.failures = 0;
                        return Poll::Ready(LinkEvent::Answers(answers));
                    }
                },
                Poll::Ready(Some(Err(status))) => LinkEvent::Broke(Some(Error::of_status(&status))),
                Poll::Ready(None) => LinkEvent::Broke(None),
                Poll::Pending => {
                    std::task::ready!(stream.lost.poll_unpin(context));
                    LinkEvent::Broke(Some(Error::no_answer("its connection is silent")))
                }
            },
        };

        self.failed_permanently = false;
        if let LinkEvent::Failed(error) | LinkEvent::Broke(Some(error)) = &mut event {
            self.failed_permanently =
                !is_worth_reopening(error) && !self.transport.may_recover(error);
            *error = self.transport.explain(error.clone());
        }

        self.state = LinkState::Down(Instant::now() + backoff_delay(self.failures, None));
        self.failures = self.failures.saturating_add(1);
        Poll::Ready(event)
    }
}

/// Returns the error of a signal that arrived after the stream's token was revoked, but before the
/// stream was closed.
fn token_rejection(answers: &v1::StreamResponse) -> Option<Error> {
    answers.acks.iter().filter_map(|ack| ack.result.as_ref()?.result.as_ref()).find_map(|result| {
        match result {
            v1::item_result::Result::Error(item)
                if item.code == tonic::Code::Unauthenticated as i32 =>
            {
                Some(Error::of_item(item))
            }
            _ => None,
        }
    })
}

/// Opens a stream and waits for its headers. No signal is sent before they arrive, so a failure
/// here never leaves an outcome unknown.
async fn open_stream(channel: Channel) -> Result<Stream, Error> {
    let (requests, receiver) = mpsc::unbounded_channel();
    let lost =
        Box::pin(presence::wait_until_unresponsive(channel.clone(), presence::CALL_PROBE_INTERVAL));
    let mut client = SignalsClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES);
    let opening = client.stream(UnboundedReceiverStream::new(receiver));
    match tokio::time::timeout(OPEN_TIMEOUT, opening).await {
        Ok(Ok(response)) => Ok(Stream { requests, answers: response.into_inner(), lost }),
        Ok(Err(status)) => Err(stream_open_error(&status)),
        Err(_) => Err(Error::new(
            Code::Unreachable,
            format!("the server did not open a stream within {} s", OPEN_TIMEOUT.as_secs()),
        )),
    }
}

fn stream_open_error(status: &tonic::Status) -> Error {
    let error = Error::of_status(status);
    match error.code() {
        // No signal has been sent yet, so report an unreachable node rather than an unknown
        // outcome.
        Code::Internal | Code::Cancelled | Code::Deadline | Code::Unreachable => {
            Error::no_answer(&root_cause(status))
        }
        _ => error,
    }
}

/// Whether reopening the stream might succeed.
fn is_worth_reopening(error: &Error) -> bool {
    !matches!(error.code(), Code::Denied | Code::Unsupported | Code::Invalid)
}
