//! Discards the rest of a request that was refused before its body had arrived.
//!
//! Closing a connection with unread data resets it. A client that is still writing then sees a
//! broken pipe instead of the refusal, and cannot tell whether its request was applied (RFC 9112,
//! section 9.6).

use axum::body::{Body, BodyDataStream, HttpBody};
use axum::extract::Request;
use axum::http::{Version, header};
use futures::{StreamExt, stream};
use std::task::{Poll, ready};
use std::time::Duration;

/// The connection is closed once either limit is reached.
const MAX_DISCARD_BYTES: usize = 64 << 20;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(10);
/// A body of this size fits in the sender's socket buffer, so the sender is already waiting for the
/// response.
const SMALL_BODY_BYTES: u64 = 16 << 10;

/// The part of a body that the handler has not read, if there is one.
struct UnreadBody(Option<BodyDataStream>);

impl Drop for UnreadBody {
    fn drop(&mut self) {
        if let Some(rest) = self.0.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(async { tokio::time::timeout(DISCARD_TIMEOUT, discard(rest)).await });
        }
    }
}

async fn discard(mut rest: BodyDataStream) {
    let mut bytes = 0;
    while bytes < MAX_DISCARD_BYTES
        && let Some(Ok(chunk)) = rest.next().await
    {
        bytes += chunk.len();
    }
}

pub(super) async fn discard_on_drop(request: Request) -> Request {
    let size = request.body().size_hint().upper();
    // HTTP/2 cancels only the stream, and a client that sends `Expect` is prepared for an early
    // response.
    if size.is_some_and(|bytes| bytes <= SMALL_BODY_BYTES)
        || request.version() >= Version::HTTP_2
        || request.headers().contains_key(header::EXPECT)
    {
        return request;
    }
    request.map(|body| {
        let mut unread = UnreadBody(Some(body.into_data_stream()));
        Body::from_stream(stream::poll_fn(move |context| {
            let Some(rest) = &mut unread.0 else {
                return Poll::Ready(None);
            };
            let chunk = ready!(rest.poll_next_unpin(context));
            if chunk.is_none() {
                unread.0 = None;
            }
            Poll::Ready(chunk)
        }))
    })
}
