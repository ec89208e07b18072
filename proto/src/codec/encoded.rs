//! Messages that are encoded before they reach the transport.

use super::Encode;
use bytes::BufMut;
use prost::Message;
use std::marker::PhantomData;
use tonic::codec::EncodeBuf;

/// An encoded `T`.
pub struct Encoded<T> {
    pieces: Vec<Vec<u8>>,
    message: PhantomData<fn() -> T>,
}

impl<T> Encoded<T> {
    /// Joins several encoded `T`s. In protobuf, this appends their repeated fields to each other.
    pub fn concat(pieces: Vec<Vec<u8>>) -> Encoded<T> {
        Encoded { pieces, message: PhantomData }
    }
}

impl<T: Message> From<T> for Encoded<T> {
    fn from(message: T) -> Encoded<T> {
        Encoded::concat(vec![message.encode_to_vec()])
    }
}

impl<T> Encode for Encoded<T> {
    fn write_to(&self, buf: &mut EncodeBuf<'_>) {
        buf.reserve(self.pieces.iter().map(Vec::len).sum());
        for piece in &self.pieces {
            buf.put_slice(piece);
        }
    }
}
