//! A stand-in for node 2 of an earlier release, which only says what it is.

use anyhow::Result;
use futures::future::BoxFuture;
use sojourn_proto::cluster as wire;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

pub(super) struct OlderPeer {
    pub address: SocketAddr,
    /// Dropping it stops the server.
    running: oneshot::Sender<()>,
    server: JoinHandle<Result<(), tonic::transport::Error>>,
}

impl OlderPeer {
    /// Listens as a node that supports levels up to `supported`, in a cluster at `cluster_level`.
    pub(super) async fn start(
        address: SocketAddr,
        cluster: &str,
        supported: u32,
        cluster_level: u32,
    ) -> Result<OlderPeer> {
        let introduction = wire::Introduction {
            cluster: cluster.to_owned(),
            node: 2,
            level: supported,
            ..Default::default()
        };
        let status = wire::StatusResponse {
            node: 2,
            clock: crate::support::now(),
            events: supported,
            cluster_level,
            program: format!("earlier+{supported}"),
            ..Default::default()
        };
        let routes = axum::Router::new()
            .route("/sojourn.cluster.v1.Identity/Introduce", respond_with(introduction))
            .route("/sojourn.cluster.v1.Nodes/Status", respond_with(status));

        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        let (running, stopped) = oneshot::channel();
        let server = tonic::transport::Server::builder()
            .add_routes(routes.into())
            .serve_with_incoming_shutdown(TcpIncoming::from(listener), async {
                let _ = stopped.await;
            });
        Ok(OlderPeer { address, running, server: tokio::spawn(server) })
    }

    /// Returns once the address is free again.
    pub(super) async fn stop(self) -> Result<()> {
        drop(self.running);
        Ok(self.server.await??)
    }
}

fn respond_with<T: prost::Message + Clone + 'static>(response: T) -> axum::routing::MethodRouter {
    axum::routing::post(move |request: axum::extract::Request| async move {
        let mut grpc = tonic::server::Grpc::new(tonic_prost::ProstCodec::<T, ()>::default());
        grpc.unary(FixedResponse(response), request).await
    })
}

struct FixedResponse<T>(T);

impl<T: Clone + Send + 'static> tonic::server::UnaryService<()> for FixedResponse<T> {
    type Response = T;
    type Future = BoxFuture<'static, Result<Response<T>, Status>>;

    fn call(&mut self, _: Request<()>) -> Self::Future {
        let response = self.0.clone();
        Box::pin(async {
            // A node that polls for the status asks again at once.
            tokio::time::sleep(Duration::from_millis(100)).await;
            Ok(Response::new(response))
        })
    }
}
