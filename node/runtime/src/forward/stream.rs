//! A long-lived, reconnecting stream of signals to one other node, shared by all customers.
//!
//! If it breaks, unanswered signals that were written to the connection have an unknown outcome,
//! and the rest are known not to have been sent. The queue decides the order.

use super::connections::Connection;
use super::context::FORWARDED_HEADER;
use super::queue::QueueEvent;
use crate::limits;
use parking_lot::Mutex;
use sojourn_cluster::NodeId;
use sojourn_proto::v1;
use sojourn_proto::v1::signals_client::SignalsClient;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataValue;
use tonic::{Request, Streaming};

/// The timeout for opening a stream.
const OPEN_TIMEOUT: Duration = Duration::from_secs(2);
/// The error of an abandoned stream.
const UNREACHABLE_MESSAGE: &str = "the node cannot be reached";
/// The maximum number of signals written to the stream at once.
const MAX_SIGNALS_PER_WRITE: usize = 256;

struct OpenStream {
    /// The in-flight limit bounds this channel. Blocking on it would stop acks from being read, and
    /// so stall the other node.
    requests: mpsc::UnboundedSender<v1::StreamRequest>,
    acks: Streaming<v1::StreamResponse>,
    written: Arc<Mutex<WrittenSignals>>,
}

/// The signals that have been written to the connection.
#[derive(Default)]
struct WrittenSignals {
    /// The numbers of its signals that are not answered.
    numbers: HashSet<u64>,
    /// Once this is set, the remaining signals are known not to have been sent.
    closed: bool,
}

/// Forwards signals to a node until the input ends and all are answered, or the stream is
/// abandoned.
pub(super) async fn run(
    me: NodeId,
    connection: Connection,
    mut signals: mpsc::UnboundedReceiver<v1::StreamRequest>,
    events: mpsc::UnboundedSender<QueueEvent>,
    given_up: CancellationToken,
) {
    let mut batch = Vec::with_capacity(MAX_SIGNALS_PER_WRITE);
    while signals.recv_many(&mut batch, MAX_SIGNALS_PER_WRITE).await > 0 {
        let waiting: HashSet<u64> = batch.iter().map(|s| s.number).collect();

        let opened = tokio::select! {
            opened = tokio::time::timeout(OPEN_TIMEOUT, open(me, &connection)) => opened
                .unwrap_or_else(|_| Err(format!("no stream within {} s", OPEN_TIMEOUT.as_secs()))),
            () = given_up.cancelled() => Err(UNREACHABLE_MESSAGE.into()),
        };
        let failure = match opened {
            Ok(stream) => {
                relay_signals(stream, &mut batch, waiting, &mut signals, &events, &given_up).await
            }
            Err(why) => Some((why, HashSet::new(), waiting)),
        };
        batch.clear();

        let Some((why, unknown, unsent)) = failure else {
            return;
        };
        let broken = QueueEvent::Broken {
            why: format!("the stream to {} broke: {why}", connection.address),
            unknown,
            unsent,
        };
        if events.send(broken).is_err() {
            return;
        }
    }
}

async fn open(me: NodeId, connection: &Connection) -> Result<OpenStream, String> {
    let (requests, outgoing) = mpsc::unbounded_channel::<v1::StreamRequest>();
    let given: Arc<Mutex<WrittenSignals>> = Arc::default();
    let notes = given.clone();
    let outgoing = UnboundedReceiverStream::new(outgoing).map_while(move |signal| {
        let mut given = notes.lock();
        (!given.closed).then(|| {
            given.numbers.insert(signal.number);
            signal
        })
    });
    let mut request = Request::new(outgoing);
    let metadata = request.metadata_mut();
    metadata.insert(FORWARDED_HEADER, MetadataValue::from(me));
    let mut client = SignalsClient::new(connection.channel.clone())
        .max_decoding_message_size(limits::MAX_PEER_RESPONSE_BYTES)
        .max_encoding_message_size(limits::MAX_MESSAGE_BYTES);
    // Write nothing until the stream is open, so that a failure here leaves no outcome unknown.
    let acks = client.stream(request).await;
    Ok(OpenStream {
        requests,
        acks: acks.map_err(|status| status.message().to_owned())?.into_inner(),
        written: given,
    })
}

/// Why a stream broke, the signals with an unknown outcome, and those that were never sent.
type StreamFailure = (String, HashSet<u64>, HashSet<u64>);

/// Carries signals on one stream; `None` when there are no more and all are answered.
async fn relay_signals(
    mut stream: OpenStream,
    batch: &mut Vec<v1::StreamRequest>,
    mut waiting: HashSet<u64>,
    signals: &mut mpsc::UnboundedReceiver<v1::StreamRequest>,
    events: &mpsc::UnboundedSender<QueueEvent>,
    given_up: &CancellationToken,
) -> Option<StreamFailure> {
    let mut more = true;
    let why = loop {
        for signal in batch.drain(..) {
            waiting.insert(signal.number);
            // If the stream has ended, reading its acks reports that.
            let _ = stream.requests.send(signal);
        }
        if !more && waiting.is_empty() {
            return None;
        }

        tokio::select! {
            answer = stream.acks.message() => match answer {
                Ok(Some(answer)) => {
                    let mut given = stream.written.lock();
                    for ack in &answer.acks {
                        waiting.remove(&ack.number);
                        given.numbers.remove(&ack.number);
                    }
                    drop(given);
                    if events.send(QueueEvent::Acks(answer.acks)).is_err() {
                        return None;
                    }
                }
                Ok(None) => break "the other side closed it".to_owned(),
                Err(status) => break status.message().to_owned(),
            },
            n = signals.recv_many(batch, MAX_SIGNALS_PER_WRITE), if more => more = n > 0,
            () = given_up.cancelled() => break UNREACHABLE_MESSAGE.to_owned(),
        }
    };

    let given = {
        let mut given = stream.written.lock();
        given.closed = true;
        std::mem::take(&mut given.numbers)
    };
    let (unknown, unsent) = waiting.into_iter().partition(|n| given.contains(n));
    Some((why, unknown, unsent))
}
