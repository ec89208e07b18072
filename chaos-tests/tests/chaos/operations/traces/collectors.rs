//! Collectors that need credentials, that hang or that are missing, and unusable settings.

use super::receiver::{GRPC, HTTP, Receiver, exporting_to};
use super::{caller, created};
use crate::support::certificates::{Authority, text};
use crate::support::{ensure_contains, send};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use tokio::net::{TcpListener, TcpSocket};

async fn count_spans(server: &Server, outcome: &str) -> Result<u64> {
    server.gauge(&format!("sojourn_trace_spans_total{{outcome=\"{outcome}\"}}")).await
}

async fn wait_for_log(server: &Server, words: &str) -> Result<()> {
    until(words, HEALTHY_TIMEOUT, async || Ok(server.stderr().contains(words).then_some(()))).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn trace_export_over_grpc_and_http_supports_mutual_tls_headers_and_compression() -> Result<()>
{
    let authority = Authority::new("tracing")?;
    let stranger = Authority::new("stranger")?;
    let collector = authority.issue("127.0.0.1")?;
    let node = authority.issue("node")?;
    let files = [collector.cert, collector.key, authority.pem()];
    let Some(receiver) = Receiver::start_with_tls(&files).await? else { return Ok(()) };

    for (number, protocol) in [(1, GRPC), (2, HTTP)] {
        let setup = receiver
            .setup(protocol)
            .env("OTEL_EXPORTER_OTLP_CERTIFICATE", &text(&authority.pem()))
            .env("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", &text(&node.cert))
            .env("OTEL_EXPORTER_OTLP_CLIENT_KEY", &text(&node.key))
            .env("OTEL_EXPORTER_OTLP_HEADERS", "Authorization=Basic%20a2V5==,team=crm")
            .env("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")
            .env("OTEL_SERVICE_NAME", "journeys");
        let server = Server::start(setup.clone()).await?;
        send(&server.client()?, created("ann").traceparent(caller(number))).await?;

        let span = receiver.signal_from(&caller(number)).await?;
        let headers = &span["headers"];
        ensure!(headers["authorization"] == "Basic a2V5==" && headers["team"] == "crm", "{span}");
        // gRPC hides its encoding from the handler.
        ensure!(protocol == GRPC || headers["content-encoding"] == "gzip", "{span}");
        ensure!(span["resource"]["service.name"] == "journeys", "{span}");

        let distrusting =
            setup.env("OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", &text(&stranger.pem()));
        let server = Server::start(distrusting).await?;
        send(&server.client()?, created("ann")).await?;
        wait_for_log(&server, "exporting spans failed").await?;
        ensure!(count_spans(&server, "exported").await? == 0);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_collector_that_never_responds_blocks_neither_signals_nor_shutdown() -> Result<()> {
    for protocol in [GRPC, HTTP] {
        let silent = TcpListener::bind("127.0.0.1:0").await?;
        let setup = exporting_to(&format!("http://{}", silent.local_addr()?), protocol);
        let mut server = Server::start(setup.env("OTEL_BSP_MAX_QUEUE_SIZE", "8")).await?;
        let client = server.client()?;
        send(&client, created("first")).await?;
        let _connection = tokio::time::timeout(HEALTHY_TIMEOUT, silent.accept()).await??;

        // That export lasts for an hour, so a signal that waited for it would get no receipt.
        for number in 0..50 {
            send(&client, created(&number.to_string())).await?;
        }
        ensure!(count_spans(&server, "dropped").await? >= 50 * 4 - 8);
        ensure!(count_spans(&server, "failed").await? == 0);
        ensure!(server.stop().await?.success(), "{}", server.stderr());
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_collector_is_logged_and_gets_spans_once_it_starts() -> Result<()> {
    // A socket that is bound but not listening keeps its port and refuses connections.
    let socket = TcpSocket::new_v4()?;
    socket.bind("127.0.0.1:0".parse()?)?;
    let server =
        Server::start(exporting_to(&format!("http://{}", socket.local_addr()?), HTTP)).await?;
    let client = server.client()?;
    send(&client, created("ann")).await?;
    wait_for_log(&server, "exporting spans failed").await?;

    let listener = socket.listen(16)?;
    let accept_all = axum::Router::new().fallback(|_: axum::body::Bytes| std::future::ready(()));
    tokio::spawn(async move { axum::serve(listener, accept_all).await });
    send(&client, created("bob")).await?;
    until("an export", HEALTHY_TIMEOUT, async || {
        Ok((count_spans(&server, "exported").await? > 0).then_some(()))
    })
    .await?;
    ensure!(count_spans(&server, "failed").await? > 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_stopping_node_exports_its_last_spans() -> Result<()> {
    let Some(receiver) = Receiver::start().await? else { return Ok(()) };
    let setup = receiver.setup(HTTP).env("OTEL_BSP_SCHEDULE_DELAY", "3600000");
    let mut server = Server::start(setup).await?;
    send(&server.client()?, created("ann").traceparent(caller(1))).await?;
    ensure!(receiver.spans()?.is_empty());

    server.stop().await?;
    receiver.signal_from(&caller(1)).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_an_invalid_setting_warns_and_runs_without_tracing() -> Result<()> {
    let server = Server::start(exporting_to("not a URL", HTTP)).await?;
    send(&server.client()?, created("ann")).await?;
    wait_for_log(&server, "tracing is off").await?;
    ensure_contains(&server.stderr(), "OTEL_EXPORTER_OTLP_ENDPOINT is invalid")
}
