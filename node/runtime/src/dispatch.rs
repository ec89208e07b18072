//! Turns the rows of [`super::table`] into routes.

use crate::access::rule::admit_identity;
use crate::access::{Admission, Rule};
use crate::audit::AuditedCall;
use crate::context::ApiContext;
use crate::forward::context::{CallContext, FromPeer};
use crate::service::Answer;
use axum::body::Body;
use futures::future::BoxFuture;
use sojourn_journey::feature::Feature;
use sojourn_proto::codec::NamingCodec;
use sojourn_proto::rpc::{self, Bidirectional, Rpc, ServerStreaming, Unary};
use sojourn_proto::scope::{Scope, Scoped};
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use tokio_stream::Stream;
use tonic::server::Grpc;
use tonic::service::Routes;
use tonic::{Code, Request, Status, Streaming};
use tower::service_fn;

/// Defines `routes`, which serves every row, and `RULES`, which lists them. [`super::table`] explains the syntax.
macro_rules! rpcs {
    ($($module:ident: $service:ident {$(
        $method:ident => $handler:path, $route:ident, $rule:ident
            $(, needs $feature:ident)? $(, check $check:path)? $(, limit $limit:expr)?;
    )*})*) => {
        /// The gRPC path and access rule of every row.
        pub const RULES: &[(&str, Rule)] =
            &[$($((<rpc::$module::$method as rpc::Rpc>::PATH, rpcs!(@rule $rule)),)*)*];

        /// Returns the public services, for any port that serves them.
        pub fn routes(api: &Arc<ApiContext>) -> Routes {
            let mut routes = dispatch::unknown_methods();
            $(
                let service = $service::from(api.clone());
                $({
                    type Method = rpc::$module::$method;
                    const NEEDS: Option<Feature> = rpcs!(@or None $(, Some(Feature::$feature))?);
                    const RULE: Rule = rpcs!(@rule $rule);
                    const _: () = assert!(
                        RULE.fits(<dispatch::Input<Method> as Scoped>::SCOPE),
                        "a workspace permission needs a request with a `workspace` field",
                    );
                    fn handle(
                        service: $service,
                        request: Request<dispatch::Input<Method>>,
                    ) -> Answer<'static, dispatch::Output<Method>> {
                        Box::pin(async move {
                            let call = CallContext::of(&request)?;
                            let path = <Method as rpc::Rpc>::PATH;
                            let (request, admission) =
                                dispatch::admit(&service.api, &call, RULE, path, request)?;
                            $($check(&service, &call, &request).await?;)?
                            let audited = dispatch::audit::<Method>(&service.api, &call, RULE, &request);
                            let handled = sojourn_engine::audit::within(audited.operation.clone(), async {
                                rpcs!(@$route rpc::$module::$method, $handler, service, call, request)
                            });
                            let response: Result<dispatch::Output<Method>, tonic::Status> = handled.await;
                            let response = response.map_err(|status| audited.failed(&service.api, &call, status))?;
                            if audited.needs_row() {
                                let encoded = dispatch::encoded_response::<Method>(&response);
                                audited.succeeded(&service.api, encoded).await?;
                            }
                            Ok(Response::new(dispatch::guard::<Method>(&service.api, admission, response)))
                        })
                    }
                    let limit = rpcs!(@or limits::MESSAGE_BYTES $(, $limit)?);
                    dispatch::add::<Method, _>(&mut routes, api, RULE, limit, service.clone(), handle);
                })*
            )*
            routes
        }

        // A handler may take either its service or just the context.
        $(impl Deref for $service {
            type Target = ApiContext;

            fn deref(&self) -> &ApiContext {
                &self.api
            }
        })*
    };
    (@Receiver $method:expr, $handler:path, $service:ident, $call:ident, $request:ident) => {{
        NEEDS.map_or(Ok(()), |feature| $service.api.require(feature))?;
        $handler(&$service, $call, $request).await
    }};
    (@CatalogOwner $method:expr, $handler:path, $service:ident, $call:ident, $request:ident) => {{
        let here = || $handler(&$service, &$call, &$request);
        dispatch::at_catalog_owner(&$service.api, &$call, $method, NEEDS, &$request, here).await
    }};
    (@rule Public) => { Rule::Public };
    (@rule AnyIdentity) => { Rule::AnyIdentity };
    (@rule NodesOnly) => { Rule::NodesOnly };
    (@rule $permission:ident) => { Rule::Needs(Permission::$permission) };
    (@or $default:expr) => { $default };
    (@or $default:expr, $given:expr) => { $given };
}
pub(super) use rpcs;

/// Checks a client's permission in the workspace that its request names, and sets the request's actor. A request from
/// another node has been through this already, and has no admission.
///
/// # Errors
/// The caller lacks the permission.
pub(super) fn admit<T: Scoped>(
    api: &ApiContext,
    call: &CallContext,
    rule: Rule,
    operation: &'static str,
    request: Request<T>,
) -> Result<(T, Option<Admission>), Status> {
    let (metadata, extensions, mut message) = request.into_parts();
    if extensions.get::<FromPeer>().is_some() {
        return Ok((message, None));
    }
    let named = message.workspace().filter(|name| !name.is_empty());
    let admission = Admission {
        caller: call.caller,
        rule,
        operation,
        workspace: (T::SCOPE == Scope::Workspace).then(|| named.unwrap_or("default").to_owned()),
    };
    let program = metadata.get("user-agent").and_then(|v| v.to_str().ok());
    admission.admit(api, program.unwrap_or_default())?;
    if let (Rule::Needs(permission), Some(workspace)) = (rule, &admission.workspace) {
        crate::workspaces::require_usable(api, workspace, permission)?;
    }
    if let Some(actor) = message.actor_mut() {
        call.caller.set_actor(&api.catalog.access(), actor);
    }
    Ok((message, Some(admission)))
}

/// Starts auditing an authorised call.
pub(super) fn audit<R: Rpc>(
    api: &ApiContext,
    call: &CallContext,
    rule: Rule,
    request: &Input<R>,
) -> AuditedCall
where
    R::Shape: Transport<R>,
    Input<R>: Scoped,
{
    let named = request.workspace().filter(|name| !name.is_empty());
    let workspace = match <Input<R> as Scoped>::SCOPE {
        Scope::Workspace => named.unwrap_or("default"),
        Scope::Cluster | Scope::PerMessage => "",
    };
    let encode = || <R::Shape as Transport<R>>::encode_input(request);
    AuditedCall::begin(api, call, (R::PATH, rule), workspace, &encode)
}

/// Encodes a response for the audit trail to inspect.
pub(super) fn encoded_response<R: Rpc>(response: &Output<R>) -> Vec<u8>
where
    R::Shape: Transport<R>,
{
    <R::Shape as Transport<R>>::encode_output(response)
}

fn encode_message(message: &impl prost::Message) -> Vec<u8> {
    message.encode_to_vec()
}

/// Streams are not inspected.
fn skip_stream<T>(_: &T) -> Vec<u8> {
    Vec::new()
}

/// Makes a stream of responses end when its caller loses access. A single response is returned as it is.
pub(super) fn guard<R: Rpc>(
    api: &Arc<ApiContext>,
    admission: Option<Admission>,
    response: Output<R>,
) -> Output<R>
where
    R::Shape: Transport<R>,
{
    match admission {
        Some(admission) => <R::Shape as Transport<R>>::guard(response, api, admission),
        None => response,
    }
}

fn unguarded<T>(response: T, _: &Arc<ApiContext>, _: Admission) -> T {
    response
}

/// Ends a stream of responses with an error once its admission has lapsed.
pub(super) fn until_lapsed<T: 'static>(
    responses: Results<T>,
    api: &Arc<ApiContext>,
    admission: Admission,
) -> Results<T> {
    let lapsed: BoxFuture<'static, Status> = Box::pin(admission.lapsed(api.clone()));
    let mut running = Some((responses, lapsed));
    Box::pin(futures::stream::poll_fn(move |cx| {
        let Some((responses, lapsed)) = &mut running else {
            return Poll::Ready(None);
        };
        let Poll::Ready(status) = lapsed.as_mut().poll(cx) else {
            return responses.as_mut().poll_next(cx);
        };
        running = None;
        Poll::Ready(Some(Err(status)))
    }))
}

/// Runs a handler on the catalog's owner, if the cluster has the feature that it `needs`. The owner decides that, because
/// this node's copy of the feature level may be behind.
///
/// # Errors
/// The feature level is too low, the handler fails, or no owner responds in time.
pub(super) async fn at_catalog_owner<R, F>(
    api: &ApiContext,
    call: &CallContext,
    method: R,
    needs: Option<Feature>,
    request: &R::Request,
    handler: impl Fn() -> F,
) -> Result<R::Response, Status>
where
    R: Rpc<Shape = Unary>,
    F: Future<Output = Result<R::Response, Status>>,
{
    let require = || needs.map_or(Ok(()), |feature| api.require(feature));
    let here = || async {
        require()?;
        handler().await
    };
    let response = api.owners.at_catalog_owner(call, request, here, method);
    response.await.or_else(|status| {
        // An owner that has not been upgraded does not know the RPC at all.
        if status.code() == Code::Unimplemented {
            require()?;
        }
        Err(status)
    })
}

/// The argument of an RPC's handler: a message, or a stream of them.
pub(super) type Input<R> = <<R as Rpc>::Shape as Transport<R>>::Input;
/// The result of an RPC's handler: a message, or a stream of them.
pub(super) type Output<R> = <<R as Rpc>::Shape as Transport<R>>::Output;

type Results<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;
type Responses<R> = Results<<R as Rpc>::Response>;
type Server<R> = Grpc<NamingCodec<<R as Rpc>::Response, <R as Rpc>::Request>>;
type HttpResponse = BoxFuture<'static, http::Response<tonic::body::Body>>;

/// Decodes requests and encodes responses for one shape of RPC.
pub(super) trait Transport<R: Rpc> {
    type Input: 'static;
    type Output: 'static;

    fn serve(
        server: Server<R>,
        request: http::Request<Body>,
        handler: impl Fn(Request<Self::Input>) -> Answer<'static, Self::Output> + Send + 'static,
    ) -> HttpResponse;

    fn guard(output: Self::Output, api: &Arc<ApiContext>, admission: Admission) -> Self::Output;

    fn encode_input(input: &Self::Input) -> Vec<u8>;

    fn encode_output(output: &Self::Output) -> Vec<u8>;
}

macro_rules! transport {
    ($shape:ty, $method:ident, $input:ty, $output:ty, $guard:ident, $encode_input:ident, $encode_output:ident) => {
        impl<R: Rpc> Transport<R> for $shape {
            type Input = $input;
            type Output = $output;

            fn serve(
                mut server: Server<R>,
                request: http::Request<Body>,
                handler: impl Fn(Request<$input>) -> Answer<'static, $output> + Send + 'static,
            ) -> HttpResponse {
                Box::pin(async move { server.$method(service_fn(handler), request).await })
            }

            fn guard(output: $output, api: &Arc<ApiContext>, admission: Admission) -> $output {
                $guard(output, api, admission)
            }

            fn encode_input(input: &$input) -> Vec<u8> {
                $encode_input(input)
            }

            fn encode_output(output: &$output) -> Vec<u8> {
                $encode_output(output)
            }
        }
    };
}
transport!(
    Unary,
    unary,
    R::Request,
    R::Response,
    unguarded,
    encode_message,
    encode_message
);
transport!(
    ServerStreaming,
    server_streaming,
    R::Request,
    Responses<R>,
    until_lapsed,
    encode_message,
    skip_stream
);
transport!(
    Bidirectional,
    streaming,
    Streaming<R::Request>,
    Responses<R>,
    until_lapsed,
    skip_stream,
    skip_stream
);

/// Adds the route of one RPC. A request is rejected before it is decoded if it lacks credentials, or if its message
/// has more than `limit` bytes.
pub(super) fn add<R: Rpc, S: Clone + Send + Sync + 'static>(
    routes: &mut Routes,
    api: &Arc<ApiContext>,
    rule: Rule,
    limit: usize,
    service: S,
    handler: fn(S, Request<Input<R>>) -> Answer<'static, Output<R>>,
) where
    R::Shape: Transport<R>,
{
    let api = api.clone();
    let route = service_fn(move |mut request: http::Request<Body>| {
        let admitted = admit_identity(&api, rule, R::PATH, request.headers(), request.extensions());
        let server = Grpc::new(NamingCodec::default()).max_decoding_message_size(limit);
        let service = service.clone();
        let handler = move |request| handler(service.clone(), request);
        let response: HttpResponse = match admitted {
            Ok(caller) => {
                request.extensions_mut().insert(caller);
                <R::Shape as Transport<R>>::serve(server, request, handler)
            }
            Err(status) => Box::pin(std::future::ready(status.into_http())),
        };
        async move { Ok::<_, Infallible>(response.await) }
    });
    let router = routes.axum_router_mut();
    *router = std::mem::take(router).route_service(R::PATH, route);
}

/// Returns routes that respond to an unknown method of a public service with `UNIMPLEMENTED`, also on the HTTP port.
pub(super) fn unknown_methods() -> Routes {
    let mut routes = Routes::default();
    let router = routes.axum_router_mut();
    for service in rpc::SERVICES {
        let unknown = axum::routing::any(async || Status::unimplemented("").into_http::<Body>());
        *router = std::mem::take(router).route(&format!("/{service}/{{*method}}"), unknown);
    }
    routes
}

/// Declares a service whose only state is the shared context.
macro_rules! service {
    ($name:ident) => {
        /// The handlers of this service.
        #[derive(Clone)]
        pub struct $name {
            /// The node's shared state.
            pub api: std::sync::Arc<$crate::context::ApiContext>,
        }

        impl From<std::sync::Arc<$crate::context::ApiContext>> for $name {
            fn from(api: std::sync::Arc<$crate::context::ApiContext>) -> Self {
                $name { api }
            }
        }
    };
}
pub(super) use service;
