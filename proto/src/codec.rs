//! The protobuf codec of all services. Unlike tonic-prost's, it checks the length of lists before
//! decoding a request, and reports a malformed message as the sender's error, with the field named,
//! rather than as `INTERNAL`.

mod acks;
mod encoded;
mod writer;

pub use acks::encode_ack;
pub use encoded::Encoded;
pub use writer::Writer;

use crate::list_limits;
use bytes::{Buf, BufMut, Bytes};
use prost::{Message, Name};
use std::marker::PhantomData;
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic_types::{ErrorDetails, StatusExt};

/// Most messages fit in an eighth of tonic's default buffer.
const INITIAL_BUFFER_BYTES: usize = 1 << 10;

/// Each call allocates two buffers, which grow as needed. A stream yields after 32 KiB, as by
/// default.
fn small_buffers() -> BufferSettings {
    BufferSettings::new(INITIAL_BUFFER_BYTES, 32 << 10)
}

/// The codec of all our services.
#[derive(Debug, Clone)]
pub struct NamingCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for NamingCodec<T, U> {
    fn default() -> Self {
        NamingCodec(PhantomData)
    }
}

/// Decodes, and names the field where that fails.
#[derive(Debug, Clone)]
pub struct NamingDecoder<U>(PhantomData<U>);

impl<T, U> Codec for NamingCodec<T, U>
where
    T: Encode + Send + 'static,
    U: Name + Default + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = MessageEncoder<T>;
    type Decoder = NamingDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        MessageEncoder(PhantomData)
    }

    fn decoder(&mut self) -> Self::Decoder {
        NamingDecoder(PhantomData)
    }
}

/// A message, which may already be [`Encoded`].
pub trait Encode {
    fn write_to(&self, buf: &mut EncodeBuf<'_>);
}

impl<T: Message> Encode for T {
    /// Encodes into a vector first, because tonic's buffer takes several times as long for each
    /// byte of a varint.
    fn write_to(&self, buf: &mut EncodeBuf<'_>) {
        // Growing the vector costs less than the extra pass in which `encode_to_vec` measures the
        // message.
        let mut encoded = Vec::with_capacity(INITIAL_BUFFER_BYTES);
        self.encode_raw(&mut encoded);
        buf.put_slice(&encoded);
    }
}

/// The encoder of [`NamingCodec`].
#[derive(Debug, Clone)]
pub struct MessageEncoder<T>(PhantomData<T>);

impl<T: Encode> Encoder for MessageEncoder<T> {
    type Item = T;
    type Error = Status;

    fn encode(&mut self, message: T, buf: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.write_to(buf);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

impl<U: Name + Default> Decoder for NamingDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buf: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        decode(buf.copy_to_bytes(buf.remaining())).map(Some)
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

/// Passes encoded messages through unchanged, so that one copy of the transport code serves every
/// RPC.
#[derive(Debug, Clone, Copy)]
pub struct RawCodec;

impl Codec for RawCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = RawCodec;
    type Decoder = RawCodec;

    fn encoder(&mut self) -> RawCodec {
        RawCodec
    }

    fn decoder(&mut self) -> RawCodec {
        RawCodec
    }
}

impl Encoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buf: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buf.put_slice(&message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

impl Decoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buf: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buf.copy_to_bytes(buf.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

/// Decodes a message.
///
/// # Errors
/// `INVALID_ARGUMENT` with the field, if the message is malformed or is a request with too many
/// list items.
pub fn decode<M: Name + Default>(encoded: Bytes) -> Result<M, Status> {
    list_limits::check::<M>(&encoded)
        .map_err(|list| invalid_field_status(list.field, list.description))?;
    M::decode(encoded).map_err(|error| decode_error_status(&error))
}

/// The status of a message that cannot be decoded: `INVALID_ARGUMENT` with the field.
pub fn decode_error_status(error: &prost::DecodeError) -> Status {
    let (field, description) = parse_decode_error(&error.to_string());
    invalid_field_status(field, description)
}

fn invalid_field_status(field: String, description: String) -> Status {
    let mut details = ErrorDetails::new();
    details.add_bad_request_violation(field.clone(), description.clone());
    let text = format!("{field}: {description}");
    Status::with_error_details(tonic::Code::InvalidArgument, text, details)
}

/// The path of the field and what is wrong with it, from prost's words:
/// `…: Signal.id: SendRequest.signal: invalid …`.
pub fn parse_decode_error(text: &str) -> (String, String) {
    let text = text.strip_prefix("failed to decode Protobuf message: ").unwrap_or(text);
    let mut path = Vec::new();
    let mut rest = text;
    while let Some((head, tail)) = rest.split_once(": ") {
        let Some((message, field)) = head.split_once('.') else {
            break;
        };
        if message.contains(' ') || field.contains(' ') {
            break;
        }
        path.push(field.to_owned());
        rest = tail;
    }
    // prost names the innermost first
    path.reverse();
    let field = if path.is_empty() { "message".to_owned() } else { path.join(".") };
    (field, format!("{rest}; expected a well-formed message"))
}
