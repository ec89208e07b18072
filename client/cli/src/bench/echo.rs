//! The benchmark baseline: a tonic server that accepts the same messages as a real one and
//! immediately returns a receipt of typical size. Like a real server, it runs in its own process,
//! so it competes for CPU in the same way.

use crate::Output;
use crate::exit::{CliError, Exit};
use sojourn_proto::v1::{self, echo_server};
use std::pin::Pin;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Response, Status, Streaming};

/// A service that returns a fixed receipt for every signal.
struct EchoService {
    receipt: v1::Receipt,
}

impl EchoService {
    fn new() -> EchoService {
        let hash = "0123456789abcdef";
        EchoService {
            receipt: v1::Receipt {
                signal_id: "00000000-0000-7000-8000-000000000000".into(),
                source: "bench".into(),
                customer: Some(v1::Identifier {
                    name: "bench_id".into(),
                    value: "000000000000-00000".into(),
                }),
                decision: "1-1-123456".into(),
                position: Some(v1::Position { shard: 7, index: 123_456 }),
                at: 1_800_000_000_000_000,
                occurred: 1_800_000_000_000_000,
                parts: vec![v1::ReceiptPart {
                    execution: format!("{hash}-{hash}-1"),
                    journey: "bench".into(),
                    instance: String::new(),
                    run: 1,
                    fate: Some(v1::Fate {
                        fate: Some(v1::fate::Fate::Moved(v1::fate::Moved {
                            from: "here".into(),
                            to: "there".into(),
                            via: Vec::new(),
                        })),
                    }),
                }],
                ..Default::default()
            },
        }
    }
}

#[tonic::async_trait]
impl echo_server::Echo for EchoService {
    async fn send(
        &self,
        _: Request<v1::SendRequest>,
    ) -> Result<Response<v1::SendResponse>, Status> {
        Ok(Response::new(v1::SendResponse { receipt: Some(self.receipt.clone()) }))
    }

    type StreamStream = Pin<Box<dyn Stream<Item = Result<v1::StreamResponse, Status>> + Send>>;

    async fn stream(
        &self,
        request: Request<Streaming<v1::StreamRequest>>,
    ) -> Result<Response<Self::StreamStream>, Status> {
        let receipt = self.receipt.clone();
        let answers = request.into_inner().map(move |request| {
            let number = request?.number;
            let result = Some(v1::item_result::Result::Receipt(receipt.clone()));
            Ok(v1::StreamResponse {
                acks: vec![v1::Ack { number, result: Some(v1::ItemResult { result }) }],
            })
        });
        Ok(Response::new(Box::pin(answers)))
    }
}

/// Serves until stdin closes, which happens when the parent process exits.
pub(super) async fn serve(output: &mut Output) -> Result<Exit, CliError> {
    let (address, server) = bind_echo_server().await?;
    output.data(format_args!("http://{address}"));
    let parent = async {
        let mut nothing = [0_u8; 64];
        let mut input = tokio::io::stdin();
        while input.read(&mut nothing).await.is_ok_and(|n| n > 0) {}
    };
    tokio::select! {
        () = parent => Ok(Exit::Done),
        ended = server => ended.map(|()| Exit::Done),
    }
}

/// Binds a free port and returns the future that serves it.
pub(super) async fn bind_echo_server() -> Result<
    (std::net::SocketAddr, impl Future<Output = Result<(), CliError>> + Send + use<>),
    CliError,
> {
    let to_error =
        |e: &dyn std::fmt::Display| CliError::failure(format!("cannot run the echo server: {e}"));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.map_err(|e| to_error(&e))?;
    let address = listener.local_addr().map_err(|e| to_error(&e))?;
    let incoming = tonic::transport::server::TcpIncoming::from(listener).with_nodelay(Some(true));
    let server = tonic::transport::Server::builder()
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(8 << 20)
        .add_service(echo_server::EchoServer::new(EchoService::new()))
        .serve_with_incoming(incoming);
    Ok((address, async move {
        server.await.map_err(|e| CliError::failure(format!("cannot run the echo server: {e}")))
    }))
}

/// An echo server in a child process, which is killed on drop.
pub(super) struct EchoProcess {
    pub url: String,
    pub pid: Option<u32>,
    /// Keeps the child's stdin open, since the child exits when it closes. Dropping this kills the
    /// process.
    _process: Option<tokio::process::Child>,
}

impl EchoProcess {
    /// Uses an echo server that is already running.
    pub fn external(url: &str) -> EchoProcess {
        EchoProcess { url: url.to_owned(), pid: None, _process: None }
    }

    /// Starts the current executable as an echo server.
    pub async fn start() -> Result<EchoProcess, CliError> {
        let to_error = |e: &dyn std::fmt::Display| {
            CliError::failure(format!("cannot start the echo server: {e}; skip it with --no-echo"))
        };
        let program = std::env::current_exe().map_err(|e| to_error(&e))?;
        let mut process = tokio::process::Command::new(program)
            .args(["bench", "echo-server"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .map_err(|e| to_error(&e))?;
        let output = process.stdout.take().ok_or_else(|| to_error(&"it has no standard output"))?;
        let mut url = String::new();
        BufReader::new(output).read_line(&mut url).await.map_err(|e| to_error(&e))?;
        let url = url.trim().to_owned();
        if url.is_empty() {
            return Err(to_error(&"it did not print its address"));
        }
        Ok(EchoProcess { url, pid: process.id(), _process: Some(process) })
    }
}
