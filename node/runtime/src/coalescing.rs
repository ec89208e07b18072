//! A client connection that yields before writing, so that the responses for one log entry are sent
//! together.
//!
//! tokio immediately runs the most recently woken task, so each response would otherwise cost its
//! own system call and packet. `disable_lifo_slot` would also work, but it needs a compiler flag
//! that `cargo install` does not set.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

/// Vectored writes are left out on purpose: without them, h2 buffers frames of up to 1 KiB instead
/// of 256 B.
pub struct CoalescingStream<S> {
    stream: S,
    /// Whether the task has yielded since the last flush.
    yielded: bool,
}

impl<S> CoalescingStream<S> {
    pub fn new(stream: S) -> Self {
        CoalescingStream { stream, yielded: false }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for CoalescingStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if !std::mem::replace(&mut self.yielded, true) {
            // Polling this once reschedules the task behind the others.
            std::task::ready!(std::pin::pin!(tokio::task::yield_now()).poll(cx));
        }
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.yielded = false;
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for CoalescingStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl<S: Connected> Connected for CoalescingStream<S> {
    type ConnectInfo = S::ConnectInfo;

    fn connect_info(&self) -> Self::ConnectInfo {
        self.stream.connect_info()
    }
}
