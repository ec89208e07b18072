//! Mock services of which the commands need only one method.

use super::MockCluster;
use sojourn_client::wire as v1;
use sojourn_proto::codec::RawCodec;
use sojourn_proto::rpc::{self, Rpc};
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Bytes, Service, http};
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::{Request, Response, Status};

/// A service that implements only the method `R`, and ignores its request.
#[derive(Clone)]
pub struct OneMethod<R: Rpc> {
    world: MockCluster,
    respond: fn(&MockCluster) -> R::Response,
}

impl NamedService for OneMethod<rpc::access::WhoAmI> {
    const NAME: &'static str = "sojourn.v1.Access";
}

impl NamedService for OneMethod<rpc::linking::GetSettings> {
    const NAME: &'static str = "sojourn.v1.Linking";
}

impl NamedService for OneMethod<rpc::signalcatalogue::ListTypes> {
    const NAME: &'static str = "sojourn.v1.SignalCatalogue";
}

/// Reports the cluster's ID and feature level.
pub fn access(world: &MockCluster) -> OneMethod<rpc::access::WhoAmI> {
    let respond = |world: &MockCluster| {
        let state = world.state();
        v1::WhoAmIResponse {
            cluster: state.admin.status.cluster.clone(),
            feature_level: state.feature_level,
            ..Default::default()
        }
    };
    OneMethod { world: world.clone(), respond }
}

/// Reports that linking is off.
pub fn linking(world: &MockCluster) -> OneMethod<rpc::linking::GetSettings> {
    OneMethod { world: world.clone(), respond: |_| Default::default() }
}

/// Reports that no signal type is in use.
pub fn signal_catalogue(world: &MockCluster) -> OneMethod<rpc::signalcatalogue::ListTypes> {
    OneMethod { world: world.clone(), respond: |_| Default::default() }
}

impl<R: Rpc> Service<http::Request<Body>> for OneMethod<R> {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        if request.uri().path() != R::PATH {
            return Box::pin(ready(
                Ok(Status::unimplemented("not part of this world").into_http()),
            ));
        }
        let response = prost::Message::encode_to_vec(&(self.respond)(&self.world));
        let method = FixedResponse(response.into());
        Box::pin(async move { Ok(Grpc::new(RawCodec).unary(method, request).await) })
    }
}

struct FixedResponse(Bytes);

impl UnaryService<Bytes> for FixedResponse {
    type Response = Bytes;
    type Future = Ready<Result<Response<Bytes>, Status>>;

    fn call(&mut self, _: Request<Bytes>) -> Self::Future {
        ready(Ok(Response::new(self.0.clone())))
    }
}
