//! Encodes a stream's acknowledgements. prost measures a message again at each level of nesting, and a receipt lies three
//! levels deep and has a part for each of its customer's journeys.

use crate::v1::{Ack, ItemResult, StreamResponse, item_result};
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, message, uint64};

/// Appends the same bytes as [`Message::encode`].
pub(super) fn encode(StreamResponse { acks }: &StreamResponse, out: &mut Vec<u8>) {
    let mut encoded = Vec::with_capacity(super::USUAL_BYTES);
    for ack in acks {
        let Ack {
            number: 1..,
            result:
                Some(ItemResult {
                    result: Some(item_result::Result::Receipt(receipt)),
                }),
        } = ack
        else {
            message::encode(1, ack, out);
            continue;
        };
        encoded.clear();
        receipt.encode_raw(&mut encoded);
        let result = with_header(encoded.len());
        header(
            1,
            uint64::encoded_len(1, &ack.number) + with_header(result),
            out,
        );
        uint64::encode(1, &ack.number, out);
        header(2, result, out);
        header(1, encoded.len(), out);
        out.extend_from_slice(&encoded);
    }
}

fn header(field: u32, length: usize, out: &mut Vec<u8>) {
    encode_key(field, WireType::LengthDelimited, out);
    encode_varint(length as u64, out);
}

fn with_header(length: usize) -> usize {
    1 + encoded_len_varint(length as u64) + length
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{ItemError, Receipt};

    #[test]
    fn acknowledgements_are_written_exactly_as_prost_writes_them() {
        let receipts = (0..200).map(|size| {
            item_result::Result::Receipt(Receipt {
                source: "x".repeat(size),
                ..Receipt::default()
            })
        });
        let results = receipts.chain([item_result::Result::Error(ItemError::default())]);
        let acks = (0..).zip(results).map(|(number, result)| Ack {
            number,
            result: Some(ItemResult {
                result: Some(result),
            }),
        });
        let (response, mut out) = (
            StreamResponse {
                acks: acks.collect(),
            },
            Vec::new(),
        );
        encode(&response, &mut out);
        assert_eq!(out, response.encode_to_vec());
    }
}
