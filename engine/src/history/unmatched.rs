//! Rows of the list of unmatched signals, as they are buffered until a checkpoint. One signal can
//! have a row for each of its customer's executions, so the fields that the rows share are held
//! once.

use crate::wire::{Writer, fields};
use bytes::Buf;

/// Encoded `stored::UnmatchedSignal`s of one decision, which begin and end with the same bytes.
#[derive(Clone, Debug)]
pub struct UnmatchedRows {
    pub index: u64,
    /// The decision's position within the log entry.
    pub sub: u32,
    /// About how large the complete rows are, which is the memory that a checkpoint needs for them.
    pub(super) bytes: u64,
    /// Length-delimited fields: the common beginning, the common end, and then the middle of each
    /// row.
    pieces: Box<[u8]>,
}

impl UnmatchedRows {
    /// Encodes a row for each item. It has the fields that `head`, `middle` and `tail` write, in
    /// that order.
    pub fn new<T>(
        (index, sub): (u64, u32),
        items: &[T],
        head: impl FnOnce(&mut Writer),
        middle: impl Fn(&mut Writer, &T),
        tail: impl FnOnce(&mut Writer),
    ) -> UnmatchedRows {
        let mut out = Writer::with_capacity(256 + 48 * items.len());
        out.nested(1, head);
        out.nested(2, tail);
        let repeated = out.buffer().len() * items.len().saturating_sub(1);
        for item in items {
            out.nested(3, |out| middle(out, item));
        }
        UnmatchedRows {
            index,
            sub,
            bytes: (out.buffer().len() + repeated) as u64,
            pieces: out.buffer().as_slice().into(),
        }
    }

    /// The complete rows, in order.
    pub(super) fn rows(&self) -> impl Iterator<Item = impl Buf> {
        let mut pieces = fields(&self.pieces).flatten().map(|field| field.bytes);
        let head = pieces.next().unwrap_or_default();
        let tail = pieces.next().unwrap_or_default();
        pieces.map(move |middle| head.chain(middle).chain(tail))
    }
}
