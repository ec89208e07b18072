//! The gRPC port: the public services (also as gRPC-Web), a health service that mirrors readiness,
//! and reflection.

mod reflection;

use crate::access::require_any_identity;
use crate::context::ApiContext;
use crate::health::readiness;
use crate::http::SameOriginLayer;
use crate::listeners::GrpcPorts;
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_proto::rpc::SERVICES;
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

/// How often health is compared with readiness.
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Serves the public services until `closing` is cancelled.
pub fn listen(
    registry: &crate::registry::Registry<'_>,
    ports: GrpcPorts,
    pages: SameOriginLayer,
    closing: CancellationToken,
) -> futures::future::BoxFuture<'static, ()> {
    let api = registry.api.clone();
    let services = registry.public_services();
    Box::pin(async move {
        if let Err(error) = serve(&api, services, ports, pages, closing).await {
            tracing::error!(
                error = describe_error_chain(error.as_ref()),
                "the gRPC listener closed"
            );
        }
    })
}

async fn serve(
    api: &Arc<ApiContext>,
    services: Routes,
    ports: GrpcPorts,
    pages: SameOriginLayer,
    closing: CancellationToken,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let (health, health_service) = tonic_health::server::health_reporter();
    // Set the status before the first request can arrive.
    report_health(&health, serving_status(api)).await;

    let served = tonic::transport::Server::builder()
        .accept_http1(true)
        .http2_keepalive_interval(Some(Duration::from_secs(20)))
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20)
        .layer(ports.admission)
        .layer(pages)
        .layer(tonic_web::GrpcWebLayer::new())
        .add_routes(services)
        .add_service(health_service.accept_compressed(Gzip))
        .add_service(InterceptedService::new(reflection::v1(), require_any_identity(api)))
        .add_service(InterceptedService::new(reflection::v1alpha(), require_any_identity(api)))
        .serve_with_incoming_shutdown(ports.incoming, closing.cancelled_owned());

    tokio::select! {
        ended = served => ended?,
        () = follow_readiness(api, &health) => {}
    }
    Ok(())
}

fn serving_status(api: &ApiContext) -> ServingStatus {
    match readiness::check_node(api) {
        Ok(()) => ServingStatus::Serving,
        Err(_) => ServingStatus::NotServing,
    }
}

async fn report_health(health: &HealthReporter, status: ServingStatus) {
    for service in SERVICES.iter().chain(&[""]) {
        health.set_service_status(service, status).await;
    }
}

/// Keeps the health status in step with readiness. Never returns.
async fn follow_readiness(api: &ApiContext, health: &HealthReporter) {
    let mut reported = None;
    loop {
        let status = serving_status(api);
        if reported != Some(status) {
            report_health(health, status).await;
            reported = Some(status);
        }
        let pause = tokio::time::sleep(HEALTH_CHECK_INTERVAL);
        match status {
            ServingStatus::Serving => {
                api.membership.stopping.run_until_cancelled(pause).await.unwrap_or_default()
            }
            _ => pause.await,
        }
    }
}
