//! Implements tonic's service traits for the services outside the table of RPCs: those of the peer
//! port, and `Setup` before the node has a cluster.

/// Implements each method of a service by calling the type's own method of that name.
///
/// Unlike `#[tonic::async_trait]`, this lets the compiler cache its proofs that the futures are
/// `Send`, which saves build time.
#[macro_export]
macro_rules! serve {
    (impl $($trait:ident)::+ for $service:ty {
        $(type $stream:ident = $item:ty;)*
        $(fn $method:ident($request:ty) -> $response:ty;)*
    }) => {
        impl $($trait)::+ for $service {
            $(type $stream = $item;)*
            $(fn $method<'a, 'b>(
                &'a self,
                request: tonic::Request<$request>,
            ) -> $crate::tonic_traits::ResponseFuture<'b, $response>
            where
                'a: 'b,
                Self: 'b,
            {
                fn answer(
                    service: $service,
                    request: tonic::Request<$request>,
                ) -> $crate::tonic_traits::ResponseFuture<'static, $response> {
                    Box::pin(async move { <$service>::$method(&service, request).await })
                }
                answer(self.clone(), request)
            })*
        }
    };
}

/// What a method of tonic's traits returns.
pub type ResponseFuture<'a, T> =
    futures::future::BoxFuture<'a, Result<tonic::Response<T>, tonic::Status>>;
