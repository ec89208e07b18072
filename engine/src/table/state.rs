//! Reads what a customer's record contributes to the table: links, attributes, split groups and the
//! trace of signals.

use super::columns::{Columns, put_stored_value};
use super::earlier::MERGE_CLOCK_MARGIN_MICROS;
use super::rows::{Row, Values, put_value};
use crate::convert::Unreadable;
use crate::convert::state::customer_from_proto;
use crate::convert::value::{identifier_from_proto, value_from_proto};
use crate::shard::decision::outline::DecisionOutline;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::link_record::RecordState;
use crate::wire::{Field, field, fields};
use prost::Message;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::CustomerResults;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::value::Value;
use sojourn_proto::v1;
use std::sync::Arc;

/// The protobuf field number of `results` in `stored::CustomerState`.
const RESULTS_FIELD: u32 = 280;

/// A customer of the requested workspace.
pub(super) struct Record<'a> {
    pub identifier: &'a str,
    pub name: &'a str,
    pub trace: &'a [u8],
    /// Whether the table needs the customer even if they have no events.
    pub is_needed: bool,
    /// Whether the history may matter to the goal of [`HeaderWriter::goal`]: the record has
    /// a run of that journey, has forgotten some runs, has been merged into another, or
    /// [may have absorbed forgotten runs](GoalScope::may_hide_entry).
    pub may_have_entered: bool,
    /// Whether it has been merged into another record, or is being merged.
    pub is_merged: bool,
    /// When another record was last merged into it, if the table has links.
    pub last_merge_at: Option<i64>,
    /// The customer's ledger, if the table has orders.
    pub results: Option<Arc<CustomerResults>>,
}

impl Record<'_> {
    /// Whether a decision is this customer's, rather than that of another with the same hash.
    pub fn owns(&self, workspace: &str, decision: &DecisionOutline<'_>) -> bool {
        decision.workspace == workspace.as_bytes()
            && decision.customer == (self.identifier.as_bytes(), self.name.as_bytes())
    }
}

/// The entries that a goal's table is about.
#[derive(Clone, Copy)]
pub(super) struct GoalScope<'a> {
    pub journey: &'a str,
    /// A time before the journey, or the split that is reported on, was first published.
    pub since: Option<i64>,
}

impl GoalScope<'_> {
    /// Whether a merge may have brought in one of the entries without leaving a sign of it.
    fn may_hide_entry(self, merged_at: i64, inherits_forgotten_runs: bool) -> bool {
        let latest_entry = merged_at.saturating_add(MERGE_CLOCK_MARGIN_MICROS);
        !inherits_forgotten_runs && self.since.is_none_or(|since| since <= latest_entry)
    }

    /// Whether any link in an encoded `stored::CustomerLinks` may hide an entry.
    fn links_may_hide_entry(self, links: &[u8]) -> Result<bool, Unreadable> {
        for link in fields(links) {
            let link = link?;
            if link.number != 1 {
                continue;
            }

            let merged_at = field(link.bytes, 4)?.value.cast_signed();
            let inherits_forgotten_runs = field(link.bytes, 6)?.value != 0;
            if self.may_hide_entry(merged_at, inherits_forgotten_runs) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Writes the header rows that precede a customer's events: key, links and constant columns.
pub(super) struct HeaderWriter<'a> {
    pub workspace: &'a str,
    pub with_links: bool,
    pub with_orders: bool,
    /// Set if the table is for a goal.
    pub goal: Option<GoalScope<'a>>,
    /// A buffer for the values of one customer.
    pub values: Vec<u8>,
}

impl HeaderWriter<'_> {
    /// Reads a customer who is in memory. Returns `None` if they belong to another workspace.
    pub fn write_awake<'c>(
        &mut self,
        state: &'c CustomerState,
        columns: &Columns<'_>,
        to: &mut Vec<u8>,
    ) -> Option<Record<'c>> {
        if state.workspace != self.workspace {
            return None;
        }

        let customer = &state.customer;
        let identifier = customer.key.name.as_str();
        let name = customer.key.value.as_str();
        let start = self.start(identifier, name, to);
        for linked in customer.owned_identifiers().skip(1).filter(|_| self.with_links) {
            Row::Linked(customer_hash(self.workspace, linked)).write(to);
        }

        self.add_attributes(customer, columns);
        for &(column, split) in &columns.splits {
            if let Some(found) = customer.assignment(&split.journey, &split.split) {
                put_value(&mut self.values, column, &found.group);
            }
        }

        let may_have_entered = self.goal.is_some_and(|goal| {
            let mut links = customer.links.linked.iter();
            customer.runs.iter().any(|run| run.journey == goal.journey)
                || customer.forgotten > 0
                || state.pointer().is_some()
                || links.any(|link| goal.may_hide_entry(link.at.0, link.inherits_forgotten_runs))
        });
        let links = customer.links.linked.iter().filter(|_| self.with_links);
        Some(Record {
            may_have_entered,
            is_merged: state.linking.state != RecordState::Customer,
            last_merge_at: links.map(|link| link.at.0).max(),
            identifier,
            name,
            trace: state.trace.bytes(),
            results: customer.results.clone().filter(|_| self.with_orders),
            is_needed: self.finish(start, to),
        })
    }

    /// Reads an encoded `stored::CustomerState`. Returns `None` if it belongs to another workspace.
    pub fn write_packed<'c>(
        &mut self,
        state: &'c [u8],
        columns: &Columns<'_>,
        to: &mut Vec<u8>,
    ) -> Result<Option<Record<'c>>, Unreadable> {
        if field(state, 1)?.bytes != self.workspace.as_bytes() {
            return Ok(None);
        }

        let key = field(state, 2)?.bytes;
        let identifier = field(key, 1)?.text()?;
        let name = field(key, 2)?.text()?;
        let start = self.start(identifier, name, to);

        let mut trace: &[u8] = &[];
        let is_wanted = |name: &str| columns.attributes.iter().any(|(_, wanted)| *wanted == name);
        let mut attributes = Vec::new();
        let mut wants_identifier = is_wanted(identifier);
        let mut may_have_entered = false;
        let mut is_merged = false;
        let mut last_merge_at = None;
        let mut results = None;
        for part in fields(state) {
            let part = part?;
            match part.number {
                3 if !columns.attributes.is_empty() => {
                    wants_identifier |= is_wanted(field(part.bytes, 1)?.text()?)
                }
                4 => put_named_value(part.bytes, &columns.attributes, &mut attributes)?,
                5 => {
                    if let Some(goal) = self.goal {
                        may_have_entered |= goal.journey == field(part.bytes, 1)?.text()?;
                    }
                }
                13 => may_have_entered |= part.value > 0,
                15 => trace = part.bytes,
                17 => {
                    let is_pointer = !field(part.bytes, 3)?.bytes.is_empty();
                    let is_frozen = !field(part.bytes, 2)?.bytes.is_empty();
                    may_have_entered |= is_pointer;
                    is_merged = is_pointer || is_frozen;
                }
                16 => {
                    if self.with_links {
                        last_merge_at = self.write_links(part.bytes, to)?;
                    }
                    if let Some(goal) = self.goal {
                        may_have_entered |= goal.links_may_hide_entry(part.bytes)?;
                    }
                }
                130 if !columns.splits.is_empty() => self.add_assignment(part.bytes, columns)?,
                RESULTS_FIELD if self.with_orders => {
                    results = customer_from_proto(&mut decode(state)?)?.results;
                }
                _ => {}
            }
        }

        // A requested attribute shares its name with an identifier. Decode the whole customer, so
        // that `Customer::field` can choose between them.
        if wants_identifier {
            self.add_attributes(&customer_from_proto(&mut decode(state)?)?, columns)
        } else {
            self.values.append(&mut attributes)
        }
        Ok(Some(Record {
            identifier,
            name,
            trace,
            may_have_entered,
            is_merged,
            last_merge_at,
            results,
            is_needed: self.finish(start, to),
        }))
    }

    fn add_attributes(&mut self, customer: &Customer, columns: &Columns<'_>) {
        for &(column, name) in &columns.attributes {
            if let Some(value) = customer.field(name) {
                put_stored_value(&mut self.values, column, value.into_owned());
            }
        }
    }

    fn start(&mut self, identifier: &str, name: &str, to: &mut Vec<u8>) -> usize {
        self.values.clear();
        Row::Customer { identifier, name }.write(to);
        to.len()
    }

    /// Writes the constant columns, and returns whether any link row was written since `start`.
    fn finish(&self, start: usize, to: &mut Vec<u8>) -> bool {
        let has_rows = to.len() > start;
        if !self.values.is_empty() {
            Row::Constants(Values(&self.values)).write(to);
        }
        has_rows
    }

    /// Writes a [`Row::Linked`] for each link in an encoded `stored::CustomerLinks`, and returns
    /// the time of the newest.
    fn write_links(&self, links: &[u8], to: &mut Vec<u8>) -> Result<Option<i64>, Unreadable> {
        let mut newest = None;
        for link in fields(links) {
            let link = link?;
            if link.number == 1 {
                let linked = identifier_from_proto(decode(field(link.bytes, 1)?.bytes)?);
                Row::Linked(customer_hash(self.workspace, &linked)).write(to);
                newest = newest.max(Some(field(link.bytes, 4)?.value.cast_signed()));
            }
        }
        Ok(newest)
    }

    /// Adds the group in an encoded `stored::Assignment` to the columns that ask for its split.
    fn add_assignment(&mut self, stored: &[u8], columns: &Columns<'_>) -> Result<(), Unreadable> {
        let journey = field(stored, 1)?.text()?;
        let name = field(stored, 2)?.text()?;
        for &(column, split) in &columns.splits {
            if split.journey == journey && split.split == name {
                put_value(&mut self.values, column, field(stored, 3)?.text()?);
            }
        }
        Ok(())
    }
}

/// Appends the value of an encoded attribute or variable, if one of the columns has its name.
pub(super) fn put_named_value(
    named: &[u8],
    columns: &[(usize, &str)],
    to: &mut Vec<u8>,
) -> Result<(), Unreadable> {
    let own_name = field(named, 1)?.bytes;
    for &(column, name) in columns {
        if own_name == name.as_bytes() {
            let value = field(named, 2)?.bytes;
            // Most values are strings, which need no decoding.
            if let Some(Ok(string @ Field { number: 5, .. })) = fields(value).next() {
                put_value(to, column, string.text()?);
                continue;
            }
            let value: v1::Value = decode(value)?;
            let value = value.kind.is_some().then(|| value_from_proto(value));
            put_stored_value(to, column, value.transpose()?.unwrap_or(Value::Null));
        }
    }
    Ok(())
}

pub(super) fn decode<M: Message + Default>(bytes: &[u8]) -> Result<M, Unreadable> {
    M::decode(bytes)
        .map_err(|error| Unreadable { what: "a stored message", why: error.to_string() })
}
