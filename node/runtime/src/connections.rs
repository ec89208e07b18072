//! Keeps idle clients from using up the node's open files.
//!
//! Each public port gets a share of the limit on open files, and the rest stays free for storage
//! and peers. A port that is full closes its quietest connection, so a new one, such as a health
//! probe, always gets in. A client that vanishes without closing its connection, such as a phone
//! that loses its network, is found by TCP keepalive.

use futures::task::AtomicWaker;
use parking_lot::Mutex;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use socket2::{SockRef, TcpKeepalive};
use std::collections::HashMap;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep};

/// A connection is closed if the client has sent nothing at all within this time.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(10);
/// Probes a silent client, and closes its connection after two minutes without a reply. An idle
/// timeout would race with proxies that reuse their connections.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(60))
    .with_interval(Duration::from_secs(15))
    .with_retries(4);
/// macOS reports no hard limit, but may refuse a soft limit above this.
const MACOS_MAX_OPEN_FILES: u64 = 10_240;

/// Raises the soft limit on open files, often only 1,024, to the hard limit.
pub fn raise_open_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(MACOS_MAX_OPEN_FILES);
    if current.is_some_and(|current| current < wanted) {
        let current = Some(wanted);
        if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, maximum }) {
            tracing::warn!(%error, "cannot raise the limit on open files");
        }
    }
}

/// The number of files that this process may have open.
pub fn open_file_limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// The number of files that this process has open, including sockets.
pub fn count_open_files() -> io::Result<u64> {
    Ok(std::fs::read_dir("/dev/fd")?.count() as u64)
}

/// The open connections of one port.
pub struct Connections {
    capacity: usize,
    started: Instant,
    next_id: AtomicU64,
    open: Mutex<HashMap<u64, Arc<Activity>>>,
}

#[derive(Default)]
struct Activity {
    has_sent_data: AtomicBool,
    /// When it was accepted, read from or written to last, in microseconds since the port opened.
    last_active_micros: AtomicU64,
    evicted: AtomicBool,
    task: AtomicWaker,
}

impl Connections {
    /// For the gRPC port, which may use half of the open files.
    pub fn for_grpc() -> Arc<Connections> {
        Connections::new(open_file_limit() / 2)
    }

    /// For the HTTP port, which may use a quarter of the open files, or half of that if there is
    /// also a public port.
    pub fn for_http(has_public_port: bool) -> Arc<Connections> {
        Connections::new(open_file_limit() / if has_public_port { 8 } else { 4 })
    }

    fn new(capacity: u64) -> Arc<Connections> {
        Arc::new(Connections {
            capacity: usize::try_from(capacity).unwrap_or(usize::MAX),
            started: Instant::now(),
            next_id: AtomicU64::new(0),
            open: Mutex::default(),
        })
    }

    /// Tracks a new connection, and closes another if the port is full.
    pub fn admit(self: &Arc<Self>, stream: TcpStream) -> Connection {
        // If this fails, the connection still goes once the port is full.
        let _ = SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE);

        let connection = Connection {
            stream,
            id: self.next_id.fetch_add(1, Ordering::Relaxed),
            activity: Arc::default(),
            port: self.clone(),
            first_byte: Some(Box::pin(tokio::time::sleep(FIRST_BYTE_TIMEOUT))),
        };
        connection.touch();
        let mut open = self.open.lock();
        if open.len() >= self.capacity {
            evict_quietest(&mut open);
        }
        open.insert(connection.id, connection.activity.clone());
        connection
    }
}

fn evict_quietest(open: &mut HashMap<u64, Arc<Activity>>) {
    let has_spoken = |activity: &Activity| activity.has_sent_data.load(Ordering::Relaxed);
    // A few silent connections are just new. Many are a leak, and go before any that is in use.
    let silent = open.values().filter(|one| !has_spoken(one)).count();
    let is_leak = silent > open.len() / 4;
    let quietest = open
        .iter()
        .filter(|(_, one)| !(is_leak && has_spoken(one)))
        .min_by_key(|(_, one)| one.last_active_micros.load(Ordering::Relaxed));
    let id = quietest.map(|(id, _)| *id);
    if let Some(activity) = id.and_then(|id| open.remove(&id)) {
        activity.evicted.store(true, Ordering::Release);
        activity.task.wake();
    }
}

/// A client's connection. Reads and writes fail once it has been evicted, which makes the server
/// drop it.
pub struct Connection {
    stream: TcpStream,
    id: u64,
    activity: Arc<Activity>,
    port: Arc<Connections>,
    first_byte: Option<Pin<Box<Sleep>>>,
}

impl Connection {
    /// Waits for the first byte without consuming it.
    pub async fn peek(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        let peeked = std::future::poll_fn(|cx| {
            self.poll_io(cx, |stream, cx| stream.poll_peek(cx, &mut ReadBuf::new(&mut byte)))
        });
        match peeked.await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(byte[0]),
        }
    }

    fn touch(&self) {
        let now = u64::try_from(self.port.started.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.activity.last_active_micros.store(now, Ordering::Relaxed);
    }

    fn poll_io<T>(
        &mut self,
        cx: &mut Context<'_>,
        io: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        self.activity.task.register(cx.waker());
        if self.activity.evicted.load(Ordering::Acquire) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        io(Pin::new(&mut self.stream), cx).map(|result| {
            self.touch();
            result
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.port.open.lock().remove(&self.id);
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = self.poll_io(cx, |stream, cx| stream.poll_read(cx, buf));
        if let Some(timeout) = &mut self.first_byte {
            if read.is_ready() {
                self.first_byte = None;
                self.activity.has_sent_data.store(true, Ordering::Relaxed);
            } else if timeout.as_mut().poll(cx).is_ready() {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
        }
        read
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_io(cx, |stream, cx| stream.poll_write(cx, buf))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll_io(cx, |stream, cx| stream.poll_write_vectored(cx, bufs))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn a_vanished_client_is_given_up_within_two_minutes() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let _client = TcpStream::connect(listener.local_addr()?).await?;
        let connection = Connections::new(1).admit(listener.accept().await?.0);

        let socket = SockRef::from(&connection.stream);
        let probing = socket.tcp_keepalive_interval()? * socket.tcp_keepalive_retries()?;
        assert!(socket.keepalive()?);
        assert!(socket.tcp_keepalive_time()? + probing <= Duration::from_secs(120));
        Ok(())
    }
}
