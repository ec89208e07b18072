//! Encodes a stream's acknowledgements. prost measures a message again at each level of nesting,
//! and a receipt lies three levels deep and has a part for each of its customer's journeys.

use super::Writer;
use crate::v1::{Ack, ItemResult, Receipt, ReceiptPart, fate, item_result};

/// Most receipts fit in this many bytes, apart from their parts.
const TYPICAL_RECEIPT_BYTES: usize = 192;
/// Most parts fit in this many bytes.
const TYPICAL_PART_BYTES: usize = 80;

/// Encodes a `StreamResponse` with one acknowledgement, exactly as prost would.
pub fn encode_ack(ack @ Ack { number, result: _ }: &Ack) -> Vec<u8> {
    let receipt = receipt_of(ack);
    let parts = receipt.map_or(0, |receipt| receipt.parts.len());
    let mut out = Writer::with_capacity(TYPICAL_RECEIPT_BYTES + TYPICAL_PART_BYTES * parts);
    match receipt {
        Some(receipt) => out.nested(1, |out| {
            out.varint(1, *number);
            out.nested(2, |out| out.nested(1, |out| write_receipt(out, receipt)));
        }),
        None => out.message(1, ack),
    }
    out.finish()
}

fn receipt_of(ack: &Ack) -> Option<&Receipt> {
    match &ack.result {
        Some(ItemResult { result: Some(item_result::Result::Receipt(receipt)) }) => Some(receipt),
        _ => None,
    }
}

fn write_receipt(out: &mut Writer, receipt: &Receipt) {
    let Receipt {
        signal_id,
        source,
        customer,
        decision,
        position,
        at,
        occurred,
        no_match,
        duplicate,
        content_differs,
        time_ahead,
        parts,
        notes,
        note_codes,
    } = receipt;

    out.bytes(1, signal_id.as_bytes());
    out.bytes(2, source.as_bytes());
    if let Some(customer) = customer {
        out.nested(3, |out| {
            out.bytes(1, customer.name.as_bytes());
            out.bytes(2, customer.value.as_bytes());
        });
    }
    out.bytes(4, decision.as_bytes());
    if let Some(position) = position {
        out.message(5, position);
    }
    out.varint(6, at.cast_unsigned());
    out.varint(7, occurred.cast_unsigned());
    out.varint(8, u64::from(*no_match));
    out.varint(9, u64::from(*duplicate));
    out.varint(10, u64::from(*content_differs));
    out.varint(11, u64::from(*time_ahead));

    for part in parts {
        out.nested(12, |out| write_part(out, part));
    }
    for note in notes {
        out.present_bytes(13, note.as_bytes());
    }
    for code in note_codes {
        out.message(14, code);
    }
}

fn write_part(out: &mut Writer, part: &ReceiptPart) {
    let ReceiptPart { execution, journey, instance, run, fate } = part;
    out.bytes(1, execution.as_bytes());
    out.bytes(2, journey.as_bytes());
    out.bytes(3, instance.as_bytes());
    out.varint(4, u64::from(*run));
    if let Some(fate) = fate {
        // Most of a regular customer's parts have one of these two results.
        out.nested(5, |out| match &fate.fate {
            Some(fate::Fate::Unmatched(fate::Unmatched {})) => out.present_bytes(5, &[]),
            Some(fate::Fate::Ended(fate::Ended {})) => out.present_bytes(6, &[]),
            Some(other) => other.encode(out.buffer()),
            None => {}
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{Fate, Identifier, ItemError, NoteCode, Position, StreamResponse};
    use prost::Message;

    #[test]
    fn acknowledgements_are_written_exactly_as_prost_writes_them() {
        let part = |fate| ReceiptPart {
            execution: "e".into(),
            journey: "cart".into(),
            instance: "a".into(),
            run: 2,
            fate: Some(Fate { fate }),
        };
        let receipts = (0..200).map(|size| {
            item_result::Result::Receipt(Receipt {
                source: "x".repeat(size),
                signal_id: "s".into(),
                customer: Some(Identifier { name: "id".into(), value: "a".repeat(size % 2) }),
                decision: "d".into(),
                position: Some(Position { shard: 1, index: 2 }),
                at: 9,
                occurred: -1,
                no_match: size == 1,
                duplicate: size == 2,
                content_differs: size == 3,
                time_ahead: size == 4,
                parts: vec![
                    part(Some(fate::Fate::Unmatched(fate::Unmatched {}))),
                    part(Some(fate::Fate::Ended(fate::Ended {}))),
                    part(Some(fate::Fate::Held(fate::Held {}))),
                    part(None),
                    ReceiptPart::default(),
                ],
                notes: vec!["a note".into(), String::new()],
                note_codes: vec![NoteCode { note: 1, code: 1, ..Default::default() }],
            })
        });

        let results = receipts.chain([
            item_result::Result::Receipt(Receipt::default()),
            item_result::Result::Error(ItemError::default()),
        ]);
        let acks = (0..).zip(results).map(|(number, result)| Ack {
            number,
            result: Some(ItemResult { result: Some(result) }),
        });
        let response = StreamResponse { acks: acks.collect() };

        let written = Vec::from_iter(response.acks.iter().flat_map(encode_ack));
        assert_eq!(written, response.encode_to_vec());
    }
}
