//! The rows of the event table, and their encoding on pages and in memory. Nodes of different
//! releases exchange them, so a new kind of row needs a feature level.
//!
//! A row is a tag and its fields. A name is a 1-based index into the page's list of names, and a
//! column is an index into the request's columns. Values are not interned, so removing a customer's
//! rows removes all of their data.

use crate::wire::{take_bytes, take_fixed, take_varint};
use prost::encoding::encode_varint;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_paths::Ending;
use std::borrow::Cow;

// These columns are added without being requested, so their indexes lie beyond all requested
// columns.
/// A column of [`Row::Input`] that identifies its signal, if that affected several executions of
/// one journey.
pub const SHARED_SIGNAL_COLUMN: usize = 1_000;
/// A column of an execution's last [`Row::Variable`] that says how it ended: one of [`ENDINGS`].
pub const ENDING_COLUMN: usize = 1_001;
/// A column of [`Row::Signal`] with the text `JOURNEY SPLIT`. It shows that the signal arrived
/// after the customer passed that split, when both have times within the same second.
pub const AFTER_SPLIT_COLUMN: usize = 1_002;
/// The first column of a [`Row::Input`] whose signal the execution had received before, and has now
/// caught up on.
pub const REPEATED_SIGNAL_COLUMN: usize = 1_003;
/// The values of the column [`ENDING_COLUMN`].
///
/// A node that does not know a value goes by the names of the end stages instead.
pub const ENDINGS: [(&str, Ending); 5] = [
    ("p", Ending::InProgress),
    ("d", Ending::DroppedOff),
    ("n", Ending::Neutral),
    ("c", Ending::Converted),
    ("m", Ending::Merged),
];

/// A customer's rows start with `Customer`. An execution's rows start with `Execution`, and come
/// after all others except the orders. The rows of a goal have an order of their own, which `goal.rs` describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Row<'a> {
    /// The key of a record.
    Customer { identifier: &'a str, name: &'a str },
    /// The hash of a record that was merged into this one.
    Linked(u64),
    /// The values of attribute and split columns.
    Constants(Values<'a>),
    /// A signal. Signals are in time order. `name` is 0 if the signal's type is unknown.
    Signal { name: u32, time: i64, values: Values<'a> },
    /// An encoded `v1::MessageEvent`.
    Message(&'a [u8]),
    /// Starts an execution's rows. Version 0 means that a merge moved the execution here, and its
    /// earlier rows are under another record. `time` puts such fragments in order.
    Execution { journey: u32, id: ExecutionId, version: u32, time: i64 },
    /// The next input of the execution, with its values if it is a signal.
    Input { time: i64, values: Values<'a> },
    /// A signal that waits for a hold to end.
    Waiting { time: i64, values: Values<'a> },
    /// The execution's next input is its oldest [`Row::Waiting`] signal, whose values are ignored
    /// if it was refused.
    Taken { is_refused: bool },
    /// The input set a variable of the journey.
    Variable(Values<'a>),
    /// The input set this column's variable to the value that it already had.
    Repeated(u32),
    /// The input cleared this column's variable.
    Cleared(u32),
    /// The execution entered a stage, or ended. `is_caused` is false if a timer that fired with the
    /// input moved it.
    Visit { name: u32, time: i64, is_caused: bool },
    /// An event that does not change the stage, such as a failed action or a reached goal.
    Detail { name: u32, time: i64 },
    /// The experiment of a split counted the customer in this group.
    Counted { split: u32, group: u32, version: u32, time: i64 },
    /// A migration renamed the current stage to this name. The visit continues.
    Continued(u32),
    /// A migration from this version mapped one stage to another.
    Mapped { version: u32, from: u32, to: u32 },
    /// Only for a goal: the processing time of the rows that follow.
    Arrival(i64),
    /// Only for a goal: this execution ended, perhaps because of a merge.
    Ended { id: ExecutionId, is_merged: bool },
    /// An entry of the customer's ledger, if the request asks for orders.
    Order(OrderRow<'a>),
}

/// An order, with the email that earned it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderRow<'a> {
    pub id: &'a str,
    pub placed_at: i64,
    /// Whether it is paid, and not a test.
    pub counts: bool,
    pub is_recurring: bool,
    /// Its revenue in millionths, unless its total is unknown.
    pub net: Option<i64>,
    /// Empty for the workspace's main currency.
    pub currency: &'a str,
    /// The name of the email's journey, or 0 if no email earned it.
    pub journey: u32,
    pub version: u32,
    /// The name of the email's place.
    pub place: u32,
    /// Whether the email earned it only by having been sent.
    pub is_sent_only: bool,
}

/// Encoded pairs of a column index and its value, as written by [`put_value`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Values<'a>(pub &'a [u8]);

impl<'a> Values<'a> {
    /// Returns the next value whose column `select` maps to something. The values before it are
    /// skipped without being read.
    pub fn next_selected<T>(
        &mut self,
        select: impl Fn(usize) -> Option<T>,
    ) -> Option<(T, &'a str)> {
        loop {
            if let Some(column) = select(take_varint(&mut self.0)? as usize) {
                return Some((column, take_text(&mut self.0)?));
            }
            take_bytes(&mut self.0)?;
        }
    }
}

impl<'a> Iterator for Values<'a> {
    type Item = (usize, &'a str);

    #[inline]
    fn next(&mut self) -> Option<(usize, &'a str)> {
        self.next_selected(Some)
    }
}

/// Appends a value for [`Values`], unless it is empty. A very long one is shortened, but stays
/// distinct.
pub fn put_value(to: &mut Vec<u8>, column: usize, text: &str) {
    if text.is_empty() {
        return;
    }
    encode_varint(column as u64, to);
    put_bytes(to, shorten_value(text).as_bytes());
}

/// Appends one field of all items in a list. Each is shortened as by [`put_value`], but the list is
/// complete.
pub(super) fn put_item_values(to: &mut Vec<u8>, column: usize, texts: &[String]) {
    let shortened = Vec::from_iter(texts.iter().map(|text| shorten_value(text)));
    let encoded = sojourn_paths::encode_item_values(&shortened);
    if !encoded.is_empty() {
        encode_varint(column as u64, to);
        put_bytes(to, encoded.as_bytes());
    }
}

fn shorten_value(text: &str) -> Cow<'_, str> {
    if text.len() <= crate::limits::MAX_REPORT_PROPERTY_BYTES {
        return text.into();
    }
    let start = &text[..text.floor_char_boundary(200)];
    let hash = xxhash_rust::xxh3::xxh3_64(text.as_bytes());
    format!("{start}… ({hash:016x})").into()
}

pub(super) fn put_bytes(to: &mut Vec<u8>, bytes: &[u8]) {
    encode_varint(bytes.len() as u64, to);
    to.extend_from_slice(bytes);
}

fn take_text<'a>(from: &mut &'a [u8]) -> Option<&'a str> {
    std::str::from_utf8(take_bytes(from)?).ok()
}

impl Row<'_> {
    pub fn write(&self, to: &mut Vec<u8>) {
        let mut put = |tag: u8, numbers: &[u32], wide: &[u64], bytes: &[&[u8]]| {
            to.push(tag);
            numbers.iter().for_each(|n| encode_varint((*n).into(), to));
            wide.iter().for_each(|n| to.extend(n.to_le_bytes()));
            bytes.iter().for_each(|bytes| put_bytes(to, bytes));
        };
        let wide = i64::cast_unsigned;

        match *self {
            Row::Customer { identifier, name } => {
                put(0, &[], &[], &[identifier.as_bytes(), name.as_bytes()])
            }
            Row::Linked(hash) => put(1, &[], &[hash], &[]),
            Row::Constants(values) => put(2, &[], &[], &[values.0]),
            Row::Counted { split, group, version, time } => {
                put(3, &[split, group, version], &[wide(time)], &[])
            }
            Row::Signal { name, time, values } => put(4, &[name], &[wide(time)], &[values.0]),
            Row::Message(bytes) => put(6, &[], &[], &[bytes]),
            Row::Execution { journey, id, version, time } => {
                let numbers = [journey, version, id.run];
                put(7, &numbers, &[id.customer, id.slot, wide(time)], &[]);
            }
            Row::Input { time, values } => put(8, &[], &[wide(time)], &[values.0]),
            Row::Waiting { time, values } => put(9, &[], &[wide(time)], &[values.0]),
            Row::Taken { is_refused } => put(10, &[is_refused.into()], &[], &[]),
            Row::Variable(values) => put(11, &[], &[], &[values.0]),
            Row::Visit { name, time, is_caused } => {
                put(12, &[name, is_caused.into()], &[wide(time)], &[])
            }
            Row::Detail { name, time } => put(13, &[name], &[wide(time)], &[]),
            Row::Continued(name) => put(14, &[name], &[], &[]),
            Row::Repeated(column) => put(16, &[column], &[], &[]),
            Row::Cleared(column) => put(17, &[column], &[], &[]),
            Row::Mapped { version, from, to } => put(15, &[version, from, to], &[], &[]),
            Row::Arrival(time) => put(18, &[], &[wide(time)], &[]),
            Row::Ended { id, is_merged } => {
                put(19, &[is_merged.into(), id.run], &[id.customer, id.slot], &[]);
            }
            Row::Order(order) => {
                let numbers = [
                    order.counts.into(),
                    order.is_recurring.into(),
                    order.journey,
                    order.version,
                    order.place,
                    order.is_sent_only.into(),
                ];
                // Revenue is never negative.
                let wide_numbers = [wide(order.placed_at), wide(order.net.unwrap_or(-1))];
                put(20, &numbers, &wide_numbers, &[order.id.as_bytes(), order.currency.as_bytes()]);
            }
        }
    }
}

/// An iterator over encoded rows, which holds the unread bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rows<'a>(pub &'a [u8]);

impl<'a> Rows<'a> {
    #[inline]
    fn read_number(&mut self) -> Option<u32> {
        u32::try_from(take_varint(&mut self.0)?).ok()
    }

    #[inline]
    fn read_time(&mut self) -> Option<i64> {
        take_fixed(&mut self.0).map(u64::cast_signed)
    }

    #[inline]
    fn read_values(&mut self) -> Option<Values<'a>> {
        take_bytes(&mut self.0).map(Values)
    }
}

impl<'a> Iterator for Rows<'a> {
    type Item = Row<'a>;

    #[inline]
    fn next(&mut self) -> Option<Row<'a>> {
        Some(match *self.0.split_off_first()? {
            0 => {
                Row::Customer { identifier: take_text(&mut self.0)?, name: take_text(&mut self.0)? }
            }
            1 => Row::Linked(take_fixed(&mut self.0)?),
            2 => Row::Constants(self.read_values()?),
            3 => Row::Counted {
                split: self.read_number()?,
                group: self.read_number()?,
                version: self.read_number()?,
                time: self.read_time()?,
            },
            4 => Row::Signal {
                name: self.read_number()?,
                time: self.read_time()?,
                values: self.read_values()?,
            },
            6 => Row::Message(take_bytes(&mut self.0)?),
            7 => Row::Execution {
                journey: self.read_number()?,
                version: self.read_number()?,
                id: ExecutionId {
                    run: self.read_number()?,
                    customer: take_fixed(&mut self.0)?,
                    slot: take_fixed(&mut self.0)?,
                },
                time: self.read_time()?,
            },
            8 => Row::Input { time: self.read_time()?, values: self.read_values()? },
            9 => Row::Waiting { time: self.read_time()?, values: self.read_values()? },
            10 => Row::Taken { is_refused: self.read_number()? != 0 },
            11 => Row::Variable(self.read_values()?),
            12 => Row::Visit {
                name: self.read_number()?,
                is_caused: self.read_number()? != 0,
                time: self.read_time()?,
            },
            13 => Row::Detail { name: self.read_number()?, time: self.read_time()? },
            14 => Row::Continued(self.read_number()?),
            15 => Row::Mapped {
                version: self.read_number()?,
                from: self.read_number()?,
                to: self.read_number()?,
            },
            16 => Row::Repeated(self.read_number()?),
            17 => Row::Cleared(self.read_number()?),
            18 => Row::Arrival(self.read_time()?),
            19 => Row::Ended {
                is_merged: self.read_number()? != 0,
                id: ExecutionId {
                    run: self.read_number()?,
                    customer: take_fixed(&mut self.0)?,
                    slot: take_fixed(&mut self.0)?,
                },
            },
            20 => Row::Order(OrderRow {
                counts: self.read_number()? != 0,
                is_recurring: self.read_number()? != 0,
                journey: self.read_number()?,
                version: self.read_number()?,
                place: self.read_number()?,
                is_sent_only: self.read_number()? != 0,
                placed_at: self.read_time()?,
                net: Some(take_fixed(&mut self.0)?.cast_signed()).filter(|net| *net >= 0),
                id: take_text(&mut self.0)?,
                currency: take_text(&mut self.0)?,
            }),
            _ => return None,
        })
    }
}
