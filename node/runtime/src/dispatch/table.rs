//! The rows of the RPC table, and the little code that is compiled for each of them.

use super::Responses;
use crate::access::Rule;
use crate::context::ApiContext;
use crate::forward::context::CallContext;
use axum::body::Body;
use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use sojourn_proto::rpc::{Rpc, ServerStreaming, Unary};
use sojourn_proto::scope::{Scope, Scoped};
use std::sync::Arc;
use tonic::Status;

/// Adds a feature's RPCs to a [`Registry`](crate::registry::Registry).
///
/// ```text
/// rpcs!(registry, service => views {
///     Put => ViewsService::save, CatalogOwner, ReportsWrite;
/// });
/// ```
///
/// A row reads `Method => handler, Route, Rule`. The rule is a `Permission`, which the caller must
/// have in the request's workspace, or another variant of [`Rule`]. These may follow, in this
/// order:
///
/// - `check function`: run this first, on the receiving node. Use it for whatever an older owner
///   would not check.
/// - `limit BYTES`: the size limit for a request message, if it is not `MAX_MESSAGE_BYTES`.
///
/// | Route | The handler runs on | Its arguments after the service |
/// | --- | --- | --- |
/// | `Receiver` | The node that received the request. It reaches shards through [`Owners`](crate::forward::to_owner::Owners). | `CallContext` and the request |
/// | `CatalogOwner` | The catalog's owner. It may run again after a change of owner. | References to both |
/// | `Direct` | The node that received the request, with its own copy of the transport and without auditing. Only for signals and workers. The handler of a request stream must check each message's workspace itself. | As for `Receiver` |
#[macro_export]
macro_rules! rpcs {
    ($registry:expr, $service:expr => $module:ident {$(
        $method:ident => $handler:path, $route:ident, $rule:ident
            $(, check $check:path)? $(, limit $limit:expr)?;
    )*}) => {{
        use $crate::dispatch::names::*;
        let service = std::sync::Arc::new($service);
        $({
            type Method = rpc::$module::$method;
            const RULE: Rule = $crate::rpcs!(@rule $rule);
            let limit = $crate::rpcs!(@or MAX_MESSAGE_BYTES $(, $limit)?);
            let row = $crate::rpcs!(@row $route, Method, RULE, limit, service, $handler $(, $check)?);
            $registry.add_rpc(row);
        })*
    }};
    (@row Direct, $method:ty, $rule:ident, $limit:ident, $service:ident, $handler:path) => {{
        const _: () = assert!(
            matches!($rule, Rule::Needs(Permission::SignalsSend | Permission::ActionsWork)),
            "a direct RPC is not audited",
        );
        let service = $service.clone();
        $crate::dispatch::RpcTableRow::direct::<$method, _, _>(($rule, $limit), move |call, request| {
            let service = service.clone();
            async move { $handler(&service, call, request).await }
        })
    }};
    (@row $route:ident, $method:ty, $rule:ident, $limit:ident, $service:ident, $handler:path $(, $check:path)?) => {{
        const _: () = assert!(
            $rule.applies_to_scope($crate::dispatch::RpcTableRow::scope_of::<$method>()),
            "a workspace permission needs a request with a `workspace` field",
        );
        $crate::dispatch::RpcTableRow::new::<$method, _>(
            ($rule, $limit),
            &$service,
            $crate::rpcs!(@or None $(, Some(|service, call, request| Box::pin($check(service, call, request))))?),
            $crate::rpcs!(@$route $method, $service, $handler),
        )
    }};
    (@Receiver $method:ty, $service:ident, $handler:path) => {
        $crate::dispatch::Handler::receiver(&$service, |service, call, request| {
            Box::pin(async move {
                let response = $handler(&service, call, request).await?;
                Ok(<<$method as rpc::Rpc>::Shape as $crate::dispatch::Respond<$method>>::reply(response))
            })
        })
    };
    (@CatalogOwner $method:ty, $service:ident, $handler:path) => {
        $crate::dispatch::Handler::catalog_owner(&$service, |service, call, request| {
            Box::pin(async move {
                let response = $handler(&service, &call, &*request).await?;
                Ok(<$method as rpc::Rpc>::encode_response(&response))
            })
        })
    };
    (@rule Public) => { Rule::Public };
    (@rule AnyIdentity) => { Rule::AnyIdentity };
    (@rule NodesOnly) => { Rule::NodesOnly };
    (@rule $permission:ident) => { Rule::Needs(Permission::$permission) };
    (@or $default:expr) => { $default };
    (@or $default:expr, $given:expr) => { $given };
}

/// The eventual result of a handler or a check.
pub type RpcFuture<'a, T> = BoxFuture<'a, Result<T, Status>>;
/// A row's access rule and size limit.
pub(super) type RpcRequirements = (Rule, usize);
pub(super) type HttpResponse = BoxFuture<'static, http::Response<tonic::body::Body>>;
pub(super) type ServeFn =
    Arc<dyn Fn(Arc<ApiContext>, http::Request<Body>) -> HttpResponse + Send + Sync>;
type CheckFn<S, Q> = for<'a> fn(&'a S, &'a CallContext, &'a Q) -> RpcFuture<'a, ()>;

/// Everything about an RPC except its code.
#[derive(Clone, Copy)]
pub(crate) struct RpcSpec {
    pub path: &'static str,
    pub rule: Rule,
    pub scope: Scope,
    /// The size limit for a request message.
    pub limit: usize,
}

impl RpcSpec {
    pub(super) fn new(path: &'static str, scope: Scope, (rule, limit): RpcRequirements) -> RpcSpec {
        RpcSpec { path, rule, scope, limit }
    }
}

/// One public RPC. [`rpcs!`](crate::rpcs) creates these.
#[derive(Clone)]
pub struct RpcTableRow {
    pub(crate) spec: RpcSpec,
    pub(super) serve: ServeFn,
    /// Decodes a request for a rehearsal; `None` for a direct RPC.
    pub(super) decode: Option<super::erased::RequestDecoder>,
}

impl RpcTableRow {
    /// Creates the row of an RPC with a single request message.
    pub fn new<R: Rpc<Request: Scoped>, S: Send + Sync + 'static>(
        conditions: RpcRequirements,
        service: &Arc<S>,
        check: Option<CheckFn<S, R::Request>>,
        handler: Handler<S, R::Request>,
    ) -> RpcTableRow {
        let service = service.clone();
        let decode = move |encoded| -> Result<Box<dyn DecodedRequest>, Status> {
            Ok(Box::new(Call::<R, S> {
                request: R::decode_request(encoded)?,
                service: service.clone(),
                check,
                handler,
            }))
        };
        let spec = RpcSpec::new(R::PATH, RpcTableRow::scope_of::<R>(), conditions);
        super::erased::build_table_row(spec, Arc::new(decode))
    }

    /// Where an RPC's request names its workspace.
    pub const fn scope_of<R: Rpc<Request: Scoped>>() -> Scope {
        R::Request::SCOPE
    }
}

/// The handler of a request `Q` on the service `S`, by where it runs.
pub enum Handler<S, Q> {
    /// It runs once, on the node that received the request.
    Receiver(fn(Arc<S>, CallContext, Q) -> RpcFuture<'static, Reply>),
    /// It runs on the catalog's owner, perhaps several times.
    CatalogOwner(fn(Arc<S>, CallContext, Arc<Q>) -> RpcFuture<'static, Bytes>),
}

// The unused argument tells the compiler the type of the service before it checks the closure.
impl<S, Q> Handler<S, Q> {
    /// Creates a [`Handler::Receiver`].
    pub fn receiver(
        _: &Arc<S>,
        run: fn(Arc<S>, CallContext, Q) -> RpcFuture<'static, Reply>,
    ) -> Self {
        Handler::Receiver(run)
    }

    /// Creates a [`Handler::CatalogOwner`].
    pub fn catalog_owner(
        _: &Arc<S>,
        run: fn(Arc<S>, CallContext, Arc<Q>) -> RpcFuture<'static, Bytes>,
    ) -> Self {
        Handler::CatalogOwner(run)
    }
}

impl<S, Q> Clone for Handler<S, Q> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S, Q> Copy for Handler<S, Q> {}

/// The encoded result of a handler.
pub enum Reply {
    /// The response of a unary RPC.
    Message(Bytes),
    /// The responses of a streaming RPC.
    Stream(Responses<Bytes>),
}

/// Encodes the result of a handler, for one shape of RPC.
pub trait Respond<R: Rpc> {
    /// The handler's result.
    type Output;

    fn reply(output: Self::Output) -> Reply;
}

impl<R: Rpc> Respond<R> for Unary {
    type Output = R::Response;

    fn reply(response: R::Response) -> Reply {
        Reply::Message(R::encode_response(&response))
    }
}

impl<R: Rpc> Respond<R> for ServerStreaming {
    type Output = Responses<R::Response>;

    fn reply(responses: Self::Output) -> Reply {
        let encode = |next: Result<R::Response, Status>| next.map(|one| R::encode_response(&one));
        Reply::Stream(Box::pin(responses.map(encode)))
    }
}

/// A decoded request of any RPC, together with its handler.
pub(super) trait DecodedRequest: Send + Sync {
    /// The workspace that the request names.
    fn workspace(&self) -> Option<&str>;
    /// The request's `workspace` field.
    fn workspace_mut(&mut self) -> Option<&mut String>;
    /// The request's `actor` field.
    fn actor_mut(&mut self) -> Option<&mut String>;
    /// Encodes the request as it is now.
    fn encode(&self) -> Bytes;
    /// Runs the row's check, if it has one.
    fn check<'a>(&'a self, call: &'a CallContext) -> Option<RpcFuture<'a, ()>>;
    /// Passes the request to its handler. Nothing runs until the result is awaited.
    fn prepare(self: Box<Self>, call: CallContext) -> PreparedCall;
}

/// A handler with its request.
pub(super) enum PreparedCall {
    Receiver(RpcFuture<'static, Reply>),
    CatalogOwner {
        /// The request, in case it must be forwarded.
        encoded: Bytes,
        attempt: Box<dyn Fn() -> RpcFuture<'static, Bytes> + Send + Sync>,
    },
}

struct Call<R: Rpc, S> {
    request: R::Request,
    service: Arc<S>,
    check: Option<CheckFn<S, R::Request>>,
    handler: Handler<S, R::Request>,
}

impl<R: Rpc<Request: Scoped>, S: Send + Sync + 'static> DecodedRequest for Call<R, S> {
    fn workspace(&self) -> Option<&str> {
        self.request.workspace()
    }

    fn workspace_mut(&mut self) -> Option<&mut String> {
        self.request.workspace_mut()
    }

    fn actor_mut(&mut self) -> Option<&mut String> {
        self.request.actor_mut()
    }

    fn encode(&self) -> Bytes {
        R::encode_request(&self.request)
    }

    fn check<'a>(&'a self, call: &'a CallContext) -> Option<RpcFuture<'a, ()>> {
        Some((self.check?)(&self.service, call, &self.request))
    }

    fn prepare(self: Box<Self>, call: CallContext) -> PreparedCall {
        let service = self.service;
        let request = self.request;
        match self.handler {
            Handler::Receiver(run) => PreparedCall::Receiver(run(service, call, request)),
            Handler::CatalogOwner(run) => {
                let encoded = R::encode_request(&request);
                let request = Arc::new(request);
                let attempt = Box::new(move || run(service.clone(), call, request.clone()));
                PreparedCall::CatalogOwner { encoded, attempt }
            }
        }
    }
}
