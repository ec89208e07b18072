//! Implements tonic's service traits by delegating to our own methods.

/// Answers the methods of a service with those of the same names that its type has.
///
/// `#[tonic::async_trait]` would do the same, but has the compiler prove once for each service that all that its answers wait for
/// may move between threads: a third of the time that this crate takes to compile. In a function without lifetimes it remembers.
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
            ) -> $crate::service::Answer<'b, $response>
            where
                'a: 'b,
                Self: 'b,
            {
                fn answer(
                    service: $service,
                    request: tonic::Request<$request>,
                ) -> $crate::service::Answer<'static, $response> {
                    Box::pin(async move { <$service>::$method(&service, request).await })
                }
                answer(self.clone(), request)
            })*
        }
    };
}
pub(crate) use serve;

/// What a method of tonic's traits returns.
pub(crate) type Answer<'a, T> =
    futures::future::BoxFuture<'a, Result<tonic::Response<T>, tonic::Status>>;
