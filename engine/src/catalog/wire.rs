//! The protobuf framing with which the catalog's large collections are written and read one entry
//! at a time.

use prost::encoding::{self, WireType};

/// The number of the field `Catalog.suppressions`.
pub(super) const SUPPRESSIONS_FIELD: u32 = 23;
/// The number of the field `Catalog.erasures`.
pub(super) const ERASURES_FIELD: u32 = 70;
/// The number of the field `CatalogSuppressions.entries`.
pub(super) const LIST_ENTRY_FIELD: u32 = 2;
/// The number of the field `CatalogErasures.erasures`.
pub(super) const ERASURE_FIELD: u32 = 1;

/// The longest header: a key and a varint.
const MAX_HEADER_BYTES: usize = 15;

/// Consecutive parts of an encoded message.
pub(super) type EncodedPieces = Box<dyn Iterator<Item = Vec<u8>> + Send>;

/// The bytes that precede a nested message of this length.
pub(super) fn encode_header(number: u32, length: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    encoding::encode_key(number, WireType::LengthDelimited, &mut bytes);
    encoding::encode_varint(length as u64, &mut bytes);
    bytes
}

/// A nested message with its header.
pub(super) fn encode_field(number: u32, body: &[u8]) -> Vec<u8> {
    let mut bytes = encode_header(number, body.len());
    bytes.extend_from_slice(body);
    bytes
}

/// The size of a nested message with its header.
pub(super) fn field_len(number: u32, length: usize) -> usize {
    encoding::key_len(number) + prost::length_delimiter_len(length) + length
}

/// The extent of an encoded field.
pub(super) struct FieldExtent {
    pub number: u32,
    /// The offset at which the field's payload starts.
    pub body: usize,
    /// The offset of the next field.
    pub end: usize,
}

impl FieldExtent {
    /// Reads the header at the start of `bytes`. Returns `None` if it may be incomplete.
    pub fn read(bytes: &[u8]) -> Result<Option<FieldExtent>, String> {
        let mut rest = bytes;
        let header = encoding::decode_key(&mut rest).and_then(|(number, kind)| {
            let length = match kind {
                WireType::LengthDelimited => prost::decode_length_delimiter(&mut rest)?,
                WireType::Varint => encoding::decode_varint(&mut rest).map(|_| 0)?,
                WireType::SixtyFourBit => 8,
                WireType::ThirtyTwoBit => 4,
                WireType::StartGroup | WireType::EndGroup => 0,
            };
            Ok((number, length))
        });
        match header {
            Ok((number, length)) => {
                let body = bytes.len() - rest.len();
                let end = body.saturating_add(length);
                Ok(Some(FieldExtent { number, body, end }))
            }
            Err(_) if bytes.len() < MAX_HEADER_BYTES => Ok(None),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// The offset at which a field belongs in a message that prost has encoded, which orders fields by
/// number.
pub(super) fn field_insertion_offset(number: u32, message: &[u8]) -> usize {
    let mut offset = 0;
    while let Ok(Some(field)) = FieldExtent::read(&message[offset..])
        && field.number < number
    {
        offset += field.end;
    }
    offset
}
