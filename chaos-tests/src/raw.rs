//! Makes gRPC calls with arbitrary bytes, so that tests can send malformed messages.

use bytes::{Buf, BufMut, Bytes};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};

/// A codec that passes bytes through unchanged.
#[derive(Clone, Copy, Debug, Default)]
struct PassthroughCodec;

impl Codec for PassthroughCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = PassthroughCodec;
    type Decoder = PassthroughCodec;

    fn encoder(&mut self) -> PassthroughCodec {
        PassthroughCodec
    }

    fn decoder(&mut self) -> PassthroughCodec {
        PassthroughCodec
    }
}

impl Encoder for PassthroughCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put(item);
        Ok(())
    }
}

impl Decoder for PassthroughCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        let length = from.remaining();
        Ok(Some(from.copy_to_bytes(length)))
    }
}

/// Makes a unary call. `method` is a path such as `/sojourn.v1.Signals/Send`.
pub async fn unary(
    channel: Channel,
    method: &'static str,
    message: Bytes,
) -> Result<Response<Bytes>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(64 << 20);
    grpc.ready().await.map_err(|e| Status::unavailable(e.to_string()))?;
    let path = PathAndQuery::from_static(method);
    grpc.unary(Request::new(message), path, PassthroughCodec).await
}

/// Sends one message to a unary or streaming method, with a bearer token unless `token` is empty.
/// Fails if the server rejects the call before its first response.
pub async fn call_as(
    channel: Channel,
    method: &str,
    token: &str,
    message: Bytes,
) -> Result<Streaming<Bytes>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.map_err(|e| Status::unavailable(e.to_string()))?;
    let path = PathAndQuery::try_from(method).map_err(|e| Status::from_error(e.into()))?;
    let mut request = Request::new(tonic::codegen::tokio_stream::once(message));
    if !token.is_empty() {
        let header = AsciiMetadataValue::try_from(format!("Bearer {token}"))
            .map_err(|e| Status::from_error(e.into()))?;
        request.metadata_mut().insert("authorization", header);
    }
    Ok(grpc.streaming(request, path, PassthroughCodec).await?.into_inner())
}

/// Makes a bidirectional streaming call.
pub async fn stream(
    channel: Channel,
    method: &'static str,
    messages: impl tonic::codegen::tokio_stream::Stream<Item = Bytes> + Send + 'static,
) -> Result<Streaming<Bytes>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.map_err(|e| Status::unavailable(e.to_string()))?;
    let path = PathAndQuery::from_static(method);
    let answer = grpc.streaming(Request::new(messages), path, PassthroughCodec).await?;
    Ok(answer.into_inner())
}
