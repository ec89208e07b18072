//! A type for each public RPC, such as [`views::Put`], and one function that calls any of them.
//!
//! The types are generated from the schemas. The SDK, request forwarding and the server's table of
//! RPCs all use them.

use crate::codec::{self, RawCodec};
use prost::{Message, Name};
use tonic::client::GrpcService;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body, Bytes, StdError};
use tonic::{Request, Status};

/// The size limit for a decoded response, which allows for a full page of the largest executions.
pub const MAX_RESPONSE_BYTES: usize = 64 << 20;
/// The metadata key that all attempts of one request share, so that a retry continues a long report.
pub const REQUEST_ID_HEADER: &str = "sojourn-request-id";
/// The error reason of a report that is still being read or computed.
pub const PREPARING_REASON: &str = "preparing";

/// A method of a public service.
///
/// The generated types repeat the four conversions as plain functions. That way, each message's
/// codec is compiled once, in this crate, instead of in every crate that sends or receives it.
pub trait Rpc: Copy + Send + Sync + 'static {
    /// The gRPC path, such as `/sojourn.v1.Views/Put`.
    const PATH: &'static str;
    /// [`Unary`], [`ServerStreaming`] or [`Bidirectional`].
    type Shape;
    /// The request message.
    type Request: Message + Name + Default + Clone + 'static;
    /// The response message.
    type Response: Message + Name + Default + 'static;

    /// Encodes a request.
    fn encode_request(request: &Self::Request) -> Bytes {
        request.encode_to_vec().into()
    }

    /// Decodes a request.
    ///
    /// # Errors
    /// As for [`codec::decode`].
    fn decode_request(encoded: Bytes) -> Result<Self::Request, Status> {
        codec::decode(encoded)
    }

    /// Encodes a response.
    fn encode_response(response: &Self::Response) -> Bytes {
        response.encode_to_vec().into()
    }

    /// Decodes a response.
    ///
    /// # Errors
    /// As for [`codec::decode`].
    fn decode_response(encoded: Bytes) -> Result<Self::Response, Status> {
        codec::decode(encoded)
    }
}

/// One request and one response.
#[derive(Debug)]
pub enum Unary {}

/// One request and a stream of responses.
#[derive(Debug)]
pub enum ServerStreaming {}

/// A stream of requests and a stream of responses.
#[derive(Debug)]
pub enum Bidirectional {}

/// Calls a unary RPC once.
///
/// # Errors
/// The status that the server or the connection returned.
pub async fn call<R, C>(
    _: R,
    channel: C,
    request: Request<R::Request>,
) -> Result<R::Response, Status>
where
    R: Rpc<Shape = Unary>,
    C: GrpcService<tonic::body::Body, Error = tonic::transport::Error>,
    C::ResponseBody: Body<Data = Bytes> + Send + 'static,
    <C::ResponseBody as Body>::Error: Into<StdError> + Send,
{
    let request = request.map(|message| R::encode_request(&message));
    R::decode_response(call_encoded(R::PATH, channel, request).await?)
}

/// Calls the unary RPC at `path` once, with an encoded request, and returns the encoded response.
///
/// # Errors
/// The status that the server or the connection returned.
pub async fn call_encoded<C>(
    path: &'static str,
    channel: C,
    request: Request<Bytes>,
) -> Result<Bytes, Status>
where
    C: GrpcService<tonic::body::Body, Error = tonic::transport::Error>,
    C::ResponseBody: Body<Data = Bytes> + Send + 'static,
    <C::ResponseBody as Body>::Error: Into<StdError> + Send,
{
    let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES);
    // The same status as in tonic's generated clients.
    let not_ready = |error| Status::unknown(format!("Service was not ready: {error}"));
    grpc.ready().await.map_err(not_ready)?;
    let path = PathAndQuery::from_static(path);
    let response = grpc.unary(request, path, RawCodec).await?;
    Ok(response.into_inner())
}

/// Implements the conversions of [`Rpc`] without generics.
macro_rules! conversions {
    () => {
        #[inline(never)]
        fn encode_request(request: &Self::Request) -> bytes::Bytes {
            prost::Message::encode_to_vec(request).into()
        }

        #[inline(never)]
        fn decode_request(encoded: bytes::Bytes) -> Result<Self::Request, tonic::Status> {
            crate::codec::decode(encoded)
        }

        #[inline(never)]
        fn encode_response(response: &Self::Response) -> bytes::Bytes {
            prost::Message::encode_to_vec(response).into()
        }

        #[inline(never)]
        fn decode_response(encoded: bytes::Bytes) -> Result<Self::Response, tonic::Status> {
            crate::codec::decode(encoded)
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/rpc.rs"));
