//! The typed methods of [`Owners`]. Each one erases the types of its request and response, and
//! calls [`super::to_owner`] behind a box, so that an RPC adds only its conversions to the build.

use super::context::CallContext;
use super::to_owner::{CallKind, Owners, ReadFreshness};
use bytes::Bytes;
use futures::future::BoxFuture;
use sojourn_cluster::NodeId;
use sojourn_engine::owner::Shard;
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::v1;
use std::any::Any;
use std::sync::Arc;
use tonic::Status;

/// A request that may have to be forwarded. It is encoded only then.
#[derive(Clone, Copy)]
pub(crate) struct OutgoingRequest<'a> {
    pub path: &'static str,
    pub encode: &'a (dyn Fn() -> Bytes + Sync),
}

/// The response of any unary RPC.
pub(crate) enum Response {
    /// A handler on this node returned it.
    Typed(Box<dyn Any + Send>),
    /// It is in its wire format.
    Encoded(Bytes),
}

impl Response {
    /// Recovers the response of `R`.
    pub fn into_typed<R: Rpc>(self) -> Result<R::Response, Status> {
        match self {
            Response::Typed(any) => {
                any.downcast().map(|typed| *typed).map_err(|_| wrong_type_error())
            }
            Response::Encoded(encoded) => R::decode_response(encoded),
        }
    }

    /// Returns the response of a handler that encodes its own.
    pub fn into_encoded(self) -> Result<Bytes, Status> {
        match self {
            Response::Typed(_) => Err(wrong_type_error()),
            Response::Encoded(encoded) => Ok(encoded),
        }
    }
}

fn wrong_type_error() -> Status {
    Status::internal("a handler returned the wrong type of response; please report this bug")
}

/// A running handler.
pub(crate) type HandlerFuture<'a> = BoxFuture<'a, Result<Response, Status>>;

/// Erases the type of a running handler.
pub(crate) fn erase_handler_type<'a, T: Send + 'static>(
    handler: impl Future<Output = Result<T, Status>> + Send + 'a,
) -> HandlerFuture<'a> {
    Box::pin(async move { Ok(Response::Typed(Box::new(handler.await?))) })
}

impl Owners {
    /// Runs a request on a shard's owner: with `here` if that is this node, and otherwise by
    /// calling the RPC on it.
    ///
    /// # Errors
    /// The handler's error, or `not_owner` if no owner responds in time. A forwarded request does
    /// not wait for one.
    pub async fn at_owner<R: Rpc<Shape = Unary>, H>(
        &self,
        call: &CallContext,
        kind: CallKind,
        shard: u16,
        request: &R::Request,
        here: impl Fn(Arc<Shard>) -> H + Sync,
        _: R,
    ) -> Result<R::Response, Status>
    where
        H: Future<Output = Result<R::Response, Status>> + Send,
    {
        let path = R::PATH;
        let encode = &|| R::encode_request(request);
        let here = |shard| erase_handler_type(here(shard));
        self.boxed_at_owner(call, kind, shard, OutgoingRequest { path, encode }, &here)
            .await?
            .into_typed::<R>()
    }

    /// Like [`Owners::at_owner`], for the catalog's owner.
    ///
    /// # Errors
    /// As for [`Owners::at_owner`].
    pub async fn at_catalog_owner<R: Rpc<Shape = Unary>, H>(
        &self,
        call: &CallContext,
        request: &R::Request,
        here: impl Fn() -> H + Sync,
        _: R,
    ) -> Result<R::Response, Status>
    where
        H: Future<Output = Result<R::Response, Status>> + Send,
    {
        let path = R::PATH;
        let encode = &|| R::encode_request(request);
        let here = || erase_handler_type(here());
        self.boxed_at_catalog_owner(call, OutgoingRequest { path, encode }, &here)
            .await?
            .into_typed::<R>()
    }

    /// Reads from a shard. By default, the read is linearizable and runs on the owner. With
    /// `stale`, it runs on this node's replica, or on any replica that responds. With `at_least`,
    /// it runs on this node's replica once that has applied the position. A replica that is too far
    /// behind leaves the read to the owner.
    ///
    /// # Errors
    /// As for [`Owners::at_owner`].
    pub async fn read<R: Rpc<Shape = Unary>, H>(
        &self,
        call: &CallContext,
        shard: u16,
        request: &R::Request,
        options: Option<&v1::ReadOptions>,
        here: impl Fn(Arc<Shard>, ReadFreshness) -> H + Sync,
        _: R,
    ) -> Result<R::Response, Status>
    where
        H: Future<Output = Result<R::Response, Status>> + Send,
    {
        let path = R::PATH;
        let encode = &|| R::encode_request(request);
        let here = |shard, freshness| erase_handler_type(here(shard, freshness));
        self.boxed_read(call, shard, OutgoingRequest { path, encode }, options, &here)
            .await?
            .into_typed::<R>()
    }

    /// Calls an RPC on another node.
    ///
    /// # Errors
    /// The node returns an error or is unreachable.
    pub async fn forward<R: Rpc<Shape = Unary>>(
        &self,
        node: NodeId,
        call: &CallContext,
        request: &R::Request,
        _: R,
    ) -> Result<R::Response, Status> {
        let path = R::PATH;
        let encode = &|| R::encode_request(request);
        self.send(node, call, OutgoingRequest { path, encode }).await?.into_typed::<R>()
    }

    fn boxed_at_owner<'a, 'h: 'a>(
        &'a self,
        call: &'a CallContext,
        kind: CallKind,
        shard: u16,
        request: OutgoingRequest<'a>,
        here: &'a (dyn Fn(Arc<Shard>) -> HandlerFuture<'h> + Sync),
    ) -> HandlerFuture<'a> {
        Box::pin(self.run_at_owner(call, kind, shard, request, here))
    }

    pub(crate) fn boxed_at_catalog_owner<'a, 'h: 'a>(
        &'a self,
        call: &'a CallContext,
        request: OutgoingRequest<'a>,
        here: &'a (dyn Fn() -> HandlerFuture<'h> + Sync),
    ) -> HandlerFuture<'a> {
        Box::pin(self.run_at_catalog_owner(call, request, here))
    }

    fn boxed_read<'a, 'h: 'a>(
        &'a self,
        call: &'a CallContext,
        shard: u16,
        request: OutgoingRequest<'a>,
        options: Option<&'a v1::ReadOptions>,
        here: &'a (dyn Fn(Arc<Shard>, ReadFreshness) -> HandlerFuture<'h> + Sync),
    ) -> HandlerFuture<'a> {
        Box::pin(self.run_read(call, shard, request, options, here))
    }
}
