//! Encodes and decodes the catalog as a stream. The bytes are those of one `stored::Catalog`, but
//! that message is never built in full: with millions of suppressions and erasures, it would take
//! several times the catalog's own memory.

use super::erasures::Erasures;
use super::suppressions::Suppressions;
use super::wire::{self, FieldExtent};
use bytes::{Buf, Bytes};
use prost::Message;
use sojourn_proto::stored;
use xxhash_rust::xxh3::Xxh3;

/// How many bytes are hashed at a time.
const HASH_CHUNK_BYTES: usize = 64 << 10;

/// The stored form of the catalog. Suppressions and erasures can number millions, so they stay in
/// their compact in-memory form.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CatalogParts {
    /// The catalog without its suppressions and erasures.
    pub rest: stored::Catalog,
    pub suppressions: Suppressions,
    pub erasures: Erasures,
}

impl CatalogParts {
    /// Encodes the catalog in chunks of `size` bytes, of which the last may be shorter.
    pub fn encode(&self, size: usize) -> impl Iterator<Item = Vec<u8>> + Send + use<> {
        let mut start = self.rest.encode_to_vec();
        let end = start.split_off(wire::field_insertion_offset(wire::ERASURES_FIELD, &start));
        let middle =
            start.split_off(wire::field_insertion_offset(wire::SUPPRESSIONS_FIELD, &start));
        let mut pieces = std::iter::once(start)
            .chain(self.suppressions.clone().encode())
            .chain([middle])
            .chain(self.erasures.encode())
            .chain([end]);
        let mut piece = Bytes::new();
        std::iter::from_fn(move || {
            let mut chunk = Vec::new();
            while chunk.len() < size {
                if piece.is_empty() {
                    let Some(next) = pieces.next() else { break };
                    piece = next.into();
                }
                let taken = piece.len().min(size - chunk.len());
                chunk.extend_from_slice(&piece[..taken]);
                piece.advance(taken);
            }
            (!chunk.is_empty()).then_some(chunk)
        })
    }

    /// The hash of the encoded catalog.
    pub fn hash(&self) -> u128 {
        let mut hasher = Xxh3::new();
        for chunk in self.encode(HASH_CHUNK_BYTES) {
            hasher.update(&chunk);
        }
        hasher.digest128()
    }
}

/// Decodes a catalog from chunks of any size.
#[derive(Default)]
pub struct CatalogDecoder {
    parts: CatalogParts,
    skips_suppressions: bool,
    /// The start of a field that is not complete yet.
    pending: Vec<u8>,
    /// The field number of the collection that is being read, and how many of its bytes are left.
    inside: Option<(u32, usize)>,
    /// The current suppression list, without its entries.
    list: stored::CatalogSuppressions,
    hasher: Box<Xxh3>,
}

impl CatalogDecoder {
    /// A decoder that leaves the suppression lists empty.
    pub fn without_suppressions() -> CatalogDecoder {
        CatalogDecoder { skips_suppressions: true, ..CatalogDecoder::default() }
    }

    /// Decodes the next chunk.
    ///
    /// # Errors
    /// The bytes are not a valid catalog.
    pub fn push(&mut self, chunk: &[u8]) -> Result<(), String> {
        self.hasher.update(chunk);
        let mut bytes = std::mem::take(&mut self.pending);
        bytes.extend_from_slice(chunk);
        let mut offset = 0;
        while let Some(used) = self.decode_field(&bytes[offset..]).map_err(decode_error)? {
            offset += used;
        }
        bytes.drain(..offset);
        self.pending = bytes;
        Ok(())
    }

    /// Reads one field or enters a collection, and returns how many bytes that used. Returns `None`
    /// if it needs more.
    fn decode_field(&mut self, bytes: &[u8]) -> Result<Option<usize>, String> {
        let Some(field) = FieldExtent::read(bytes)? else {
            return Ok(None);
        };
        if self.inside.is_none()
            && [wire::SUPPRESSIONS_FIELD, wire::ERASURES_FIELD].contains(&field.number)
        {
            let length = field.end - field.body;
            self.inside = (length > 0).then_some((field.number, length));
            self.list.clear();
            return Ok(Some(field.body));
        }
        let Some(encoded) = bytes.get(..field.end) else {
            return Ok(None);
        };
        self.merge(encoded).map_err(|error| error.to_string())?;
        if let Some((number, left)) = self.inside {
            let left =
                left.checked_sub(field.end).ok_or("an entry extends past the end of its list")?;
            self.inside = (left > 0).then_some((number, left));
        }
        Ok(Some(field.end))
    }

    fn merge(&mut self, field: &[u8]) -> Result<(), prost::DecodeError> {
        match self.inside {
            None => self.parts.rest.merge(field)?,
            Some((wire::ERASURES_FIELD, _)) => self.parts.erasures.extend(Message::decode(field)?),
            Some(_) if self.skips_suppressions => {}
            Some(_) => {
                // A list's workspace is encoded before its entries.
                self.list.merge(field)?;
                self.parts.suppressions.apply_change(stored::SuppressionChange {
                    workspace: self.list.workspace.clone(),
                    add: std::mem::take(&mut self.list.entries),
                    remove: Vec::new(),
                });
            }
        }
        Ok(())
    }

    /// The hash of the chunks so far, to compare with [`CatalogParts::hash`].
    pub fn hash(&self) -> u128 {
        self.hasher.digest128()
    }

    /// Returns the catalog.
    ///
    /// # Errors
    /// The last chunk ended in the middle of a field.
    pub fn finish(self) -> Result<CatalogParts, String> {
        if self.inside.is_some() || !self.pending.is_empty() {
            return Err(decode_error("it is truncated"));
        }
        Ok(self.parts)
    }
}

fn decode_error(why: impl std::fmt::Display) -> String {
    format!("the catalog cannot be decoded: {why}")
}
