//! Sends the HTTP/2 preface before a new connection is used.
//!
//! The peer's first response reveals a mismatch in TLS, certificates or protocol. Detecting it here
//! gives a clear connection error instead of an interrupted call later.

use super::wire::Wire;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The size of an HTTP/2 frame header: length (3 bytes), type, flags and stream ID (4 bytes).
const FRAME_HEADER_BYTES: usize = 9;
const SETTINGS_FRAME_TYPE: u8 = 4;
const GO_AWAY_FRAME_TYPE: u8 = 7;
/// The size of the stream ID and error code that precede a GOAWAY frame's message.
const GO_AWAY_PREFIX_BYTES: usize = 8;
/// The largest GOAWAY payload that is read.
const MAX_GO_AWAY_BYTES: usize = 1024;

/// A connection whose preface has already been sent. It discards the HTTP/2 client's own preface,
/// and replays the response that the probe consumed.
pub(super) struct ProbedConnection {
    wire: Wire,
    unsaid: usize,
    heard: Vec<u8>,
    read: usize,
}

fn unexpected_response_error(found: &[u8]) -> io::Error {
    let what = match found {
        [0x15 | 0x16, 3, ..] => "the other side uses TLS, but this node does not".to_owned(),
        _ => format!("the other side does not use HTTP/2; it sent {found:02x?}"),
    };
    io::Error::new(io::ErrorKind::InvalidData, what)
}

/// Sends the preface and checks the response.
pub(super) async fn probe(mut wire: Wire) -> io::Result<ProbedConnection> {
    wire.write_all(PREFACE).await?;
    wire.flush().await?;
    let mut heard = vec![0; FRAME_HEADER_BYTES];
    wire.read_exact(&mut heard).await?;
    if heard.get(3) != Some(&SETTINGS_FRAME_TYPE) {
        return Err(unexpected_response_error(&heard));
    }
    // A Sojourn server sends empty settings only when it is about to reject the client.
    if heard.starts_with(&[0, 0, 0]) {
        let mut head = [0; FRAME_HEADER_BYTES];
        wire.read_exact(&mut head).await?;
        heard.extend_from_slice(&head);
        let [a, b, c, kind, ..] = head;
        let length = u32::from_be_bytes([0, a, b, c]) as usize;
        if kind == GO_AWAY_FRAME_TYPE
            && (GO_AWAY_PREFIX_BYTES..=MAX_GO_AWAY_BYTES).contains(&length)
        {
            let mut words = vec![0; length];
            wire.read_exact(&mut words).await?;
            let words = words.get(GO_AWAY_PREFIX_BYTES..).unwrap_or_default();
            let words =
                format!("the other side closed the connection: {}", String::from_utf8_lossy(words));
            return Err(io::Error::new(io::ErrorKind::ConnectionRefused, words));
        }
    }
    Ok(ProbedConnection { wire, unsaid: PREFACE.len(), heard, read: 0 })
}

impl AsyncRead for ProbedConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if let Some(heard) = this.heard.get(this.read..).filter(|heard| !heard.is_empty()) {
            let some = heard.len().min(buf.remaining());
            buf.put_slice(&heard[..some]);
            this.read += some;
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut this.wire).poll_read(cx, buf)
    }
}

impl AsyncWrite for ProbedConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.unsaid > 0 && !buf.is_empty() {
            let some = self.unsaid.min(buf.len());
            self.unsaid -= some;
            return Poll::Ready(Ok(some));
        }
        Pin::new(&mut self.wire).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.unsaid > 0 {
            let first = bufs.iter().find(|buf| !buf.is_empty());
            return self.poll_write(cx, first.map_or(&[], |buf| buf));
        }
        Pin::new(&mut self.wire).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.wire.is_write_vectored()
    }
}
