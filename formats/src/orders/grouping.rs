//! Brings the rows of each order together in bounded memory, wherever they are in the file.
//!
//! The rows are sorted twice: by their order's number, and then by the position of their order's
//! first row.

use crate::RowError;
use crate::spool::sorter::{SortKey, Sorted, Sorter, changed_file_error};
use csv::ByteRecord;
use sha2::Digest as _;
use std::io;

/// The memory of each of the two sorts. Tests use little, so that they spill to files.
const MAX_SORT_BYTES: usize = if cfg!(test) { 4 << 10 } else { 8 << 20 };
/// The most bytes in the rows of one order.
const MAX_ORDER_BYTES: usize = 4 << 20;
/// In the second sort, the [`SortKey::time`] of the rows of an order that is too large.
const TOO_LARGE_MARK: i64 = 1;

pub(crate) struct OrderRow {
    pub line: u64,
    pub cells: ByteRecord,
}

/// The rows of one order, in the order of the file. There is at least one.
pub(crate) struct OrderRows {
    pub rows: Vec<OrderRow>,
    /// Whether rows were dropped because of [`MAX_ORDER_BYTES`].
    is_too_large: bool,
}

impl OrderRows {
    pub fn first_line(&self) -> u64 {
        self.rows[0].line
    }

    pub fn check_size(&self) -> Result<(), RowError> {
        if self.is_too_large {
            let text = "the order's rows have more than 4 MiB; check that the right column has the order numbers";
            return Err(RowError::new("", text));
        }
        Ok(())
    }
}

/// Names the line of an error in an order's row, unless that is the order's first.
pub(crate) fn on_line(error: RowError, line: u64, order: &OrderRows) -> RowError {
    if line == order.first_line() {
        return error;
    }
    RowError::new(error.column, format!("on line {line} of the same order, {}", error.message))
}

pub(crate) struct OrderGrouper {
    by_number: Sorter,
    count: u64,
}

impl OrderGrouper {
    pub fn new() -> OrderGrouper {
        OrderGrouper { by_number: Sorter::new(MAX_SORT_BYTES), count: 0 }
    }

    /// Adds a row of the order with this number. A row without a number stays on its own.
    pub fn push(&mut self, number: &str, line: u64, cells: &ByteRecord) -> io::Result<()> {
        let mut hash = sha2::Sha256::new();
        hash.update(number.as_bytes());
        if number.is_empty() {
            // No number has this byte, because it is not UTF-8.
            hash.update([0xff_u8]);
            hash.update(self.count.to_le_bytes());
        }

        // With 128 bits of the hash, two numbers never collide in practice.
        let digest = hash.finalize();
        let key = SortKey {
            group: u64::from_le_bytes(std::array::from_fn(|index| digest[index])),
            time: i64::from_le_bytes(std::array::from_fn(|index| digest[8 + index])),
            order: self.count,
        };
        self.count += 1;
        push_row(&mut self.by_number, key, line, cells)
    }

    /// Shows every order to `observe`, and then returns them in the order of their first rows.
    pub fn finish(self, mut observe: impl FnMut(&[OrderRow])) -> io::Result<Orders> {
        let mut by_number = self.by_number.finish()?;
        let mut by_position = Sorter::new(MAX_SORT_BYTES);
        while let Some((first, order)) = next_group(&mut by_number)? {
            observe(&order.rows);

            let time = if order.is_too_large { TOO_LARGE_MARK } else { 0 };
            for (position, row) in (0..).zip(&order.rows) {
                let key = SortKey { group: first.order, time, order: position };
                push_row(&mut by_position, key, row.line, &row.cells)?;
            }
        }
        Ok(Orders(by_position.finish()?))
    }
}

/// The output of an [`OrderGrouper`].
pub(crate) struct Orders(Sorted);

impl Orders {
    pub fn next_order(&mut self) -> Result<Option<OrderRows>, String> {
        let group = next_group(&mut self.0).map_err(|error| error.to_string())?;
        Ok(group
            .map(|(key, order)| OrderRows { is_too_large: key.time == TOO_LARGE_MARK, ..order }))
    }
}

/// The next rows whose keys differ only in [`SortKey::order`], with the key of the first.
fn next_group(sorted: &mut Sorted) -> io::Result<Option<(SortKey, OrderRows)>> {
    let Some(first) = sorted.peek() else { return Ok(None) };
    let mut order = OrderRows { rows: Vec::new(), is_too_large: false };
    let mut bytes = 0;

    while sorted.peek().is_some_and(|key| key.group == first.group && key.time == first.time)
        && let Some((_, row)) = sorted.next_with(decode_row)?
    {
        bytes += row.cells.as_slice().len() + row.cells.len() * size_of::<usize>();
        if bytes <= MAX_ORDER_BYTES || order.rows.is_empty() {
            order.rows.push(row);
        } else {
            order.is_too_large = true;
        }
    }
    Ok(Some((first, order)))
}

/// Encodes a row as its line, followed by each cell's length and bytes.
fn push_row(sorter: &mut Sorter, key: SortKey, line: u64, cells: &ByteRecord) -> io::Result<()> {
    sorter.push(key, |text| {
        prost::encoding::encode_varint(line, text);
        for cell in cells {
            prost::encoding::encode_varint(cell.len() as u64, text);
            text.extend_from_slice(cell);
        }
    });
    if sorter.is_full() { sorter.spill() } else { Ok(()) }
}

fn decode_row(mut text: &[u8]) -> io::Result<OrderRow> {
    let line = prost::encoding::decode_varint(&mut text).map_err(|_| changed_file_error())?;
    let mut cells = ByteRecord::with_capacity(text.len(), 0);
    while !text.is_empty() {
        let length = prost::decode_length_delimiter(&mut text).map_err(|_| changed_file_error())?;
        let (cell, rest) = text.split_at_checked(length).ok_or_else(changed_file_error)?;
        cells.push_field(cell);
        text = rest;
    }
    Ok(OrderRow { line, cells })
}
