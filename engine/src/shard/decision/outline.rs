//! The parts of a stored decision that scans of history need, borrowed from its bytes.

use crate::convert::Unreadable;
use crate::wire::{field, fields};

/// The top-level fields of a `stored::Decision`, without its per-execution parts.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DecisionOutline<'a> {
    pub workspace: &'a [u8],
    /// The name and value of the customer's key.
    pub customer: (&'a [u8], &'a [u8]),
    pub at: i64,
    pub occurred: i64,
    /// The encoded `v1::Signal`, if one caused the decision.
    pub signal: Option<&'a [u8]>,
    pub changes_customer: bool,
    pub is_traced: bool,
    pub is_expiry: bool,
    /// Whether retention deleted only the older part of the history.
    pub is_partial_expiry: bool,
}

impl<'a> DecisionOutline<'a> {
    pub fn read(decision: &'a [u8]) -> Result<DecisionOutline<'a>, Unreadable> {
        let mut found = DecisionOutline::default();
        for one in fields(decision) {
            let one = one?;
            match one.number {
                3 => found.workspace = one.bytes,
                4 => found.customer = (field(one.bytes, 1)?.bytes, field(one.bytes, 2)?.bytes),
                5 => found.at = one.value.cast_signed(),
                6 => found.occurred = one.value.cast_signed(),
                7 => match fields(one.bytes).next().transpose()? {
                    Some(cause) if cause.number == 1 => found.signal = Some(cause.bytes),
                    Some(cause) if cause.number == 7 => {
                        found.is_expiry = field(cause.bytes, 1)?.value != 0;
                        found.is_partial_expiry = field(cause.bytes, 3)?.value != 0;
                    }
                    _ => {}
                },
                8 => found.changes_customer = !one.bytes.is_empty(),
                15 => found.is_traced = one.value != 0,
                _ => {}
            }
        }
        Ok(found)
    }
}

/// A `stored::Part`, without its events.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Part<'a> {
    pub journey: &'a str,
    pub instance: Option<&'a str>,
    pub run: u32,
    /// The encoded `stored::Origin`, if a merge moved the execution here from another record.
    pub origin: Option<&'a [u8]>,
    pub has_events: bool,
}

impl<'a> Part<'a> {
    pub fn read(part: &'a [u8]) -> Result<Part<'a>, Unreadable> {
        let mut found = Part::default();
        for one in fields(part) {
            let one = one?;
            match one.number {
                1 => found.journey = one.text()?,
                2 => found.instance = Some(one.text()?),
                3 => found.run = one.value as u32,
                5 => found.has_events = true,
                8 => found.origin = Some(one.bytes),
                _ => {}
            }
        }
        Ok(found)
    }
}
