//! Derives the rows of exports from one shard's history.
//!
//! An export covers a window of the shard's log. Each customer's decisions are replayed up to the
//! end of that window, so a row does not depend on when it is read, on which replica, or on whether
//! the customer is in memory.
//!
//! The client keeps the cursor, and `formats/src/write` has the file formats.

mod replay;
mod rows;

pub use replay::find_adoption;
pub(crate) use rows::cause_label;
pub use rows::columns;

use crate::messages;
use crate::shard::decision::Decision;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{ReadError, Replica, records_while};
use crate::shard::queries::scan;
use crate::shard::replica::customer::Slot;
use prost::Message;
use sojourn_proto::v1::{self, ExportTable};

/// How many customers are copied each time the shard's lock is held.
const CUSTOMERS_PER_LOCK: usize = 256;

/// Returns the next rows of a shard. `is_time_up` is checked between customers.
///
/// # Errors
/// The history cannot be read.
pub fn shard_rows(
    replica: &ShardContext,
    request: &v1::ListShardRowsRequest,
    is_time_up: impl Fn() -> bool,
) -> Result<v1::ListShardRowsResponse, ReadError> {
    let everything = v1::ExportSelection::default();
    let mut page = Page {
        request,
        selection: request.selection.as_ref().unwrap_or(&everything),
        window: request.window.unwrap_or_default(),
        from: request.from.unwrap_or_default(),
        place: v1::ExportPlace::default(),
        bytes: 0,
        response: v1::ListShardRowsResponse::default(),
    };
    if page.window.after >= page.window.up_to {
        return Ok(page.response);
    }

    let mut next = Some(page.from.customer);
    let mut has_progress = false;
    while let Some(from) = next {
        let (slots, after) = scan::copy_slots(replica, from..=u64::MAX, CUSTOMERS_PER_LOCK);
        for (hash, slot) in slots {
            page.place = v1::ExportPlace { customer: hash, ..Default::default() };
            if has_progress && is_time_up() {
                page.response.next = Some(page.place);
            } else {
                page.add_customer(replica, hash, &slot)?;
            }
            if page.is_full() {
                return Ok(page.response);
            }
            has_progress = true;
        }
        next = after;
    }
    Ok(page.response)
}

/// Collects the rows of one response.
struct Page<'a> {
    request: &'a v1::ListShardRowsRequest,
    selection: &'a v1::ExportSelection,
    window: v1::ExportWindow,
    /// The cursor at which this page starts. Earlier rows were on previous pages.
    from: v1::ExportPlace,
    /// The cursor of the next row.
    place: v1::ExportPlace,
    bytes: usize,
    response: v1::ListShardRowsResponse,
}

impl Page<'_> {
    fn is_full(&self) -> bool {
        self.response.next.is_some()
    }

    /// Moves the cursor to the first row of the decision at this log position.
    fn begin_decision(&mut self, index: u64, sub: u32) {
        self.place.index = index;
        self.place.sub = sub;
        self.place.row = 0;
    }

    fn push(&mut self, row: v1::ExportRow, unless: Option<v1::ExecutionHandover>) {
        let order = |p: &v1::ExportPlace| (p.customer, p.index, p.sub, p.row);
        let place = self.place;
        self.place.row += 1;
        if self.is_full() || order(&place) < order(&self.from) {
            return;
        }
        let count = self.response.rows.len() as u32;
        let has_room =
            count < self.request.max_rows && self.bytes < self.request.max_bytes as usize;
        if count > 0 && !has_room {
            self.response.next = Some(place);
            return;
        }
        self.bytes += row.encoded_len();
        self.response.rows.push(row);
        if let Some(handover) = unless {
            self.response.unless.insert(count, handover);
        }
    }

    fn add_customer(
        &mut self,
        replica: &ShardContext,
        hash: u64,
        slot: &Slot,
    ) -> Result<(), ReadError> {
        if !self.may_have_new_decisions(replica, hash, slot)? {
            return Ok(());
        }
        if let ExportTable::Visits | ExportTable::Executions = self.selection.table() {
            return replay::add_rows(self, replica, hash);
        }

        let resumed = (hash == self.from.customer).then_some(self.from.index);
        let first = resumed.unwrap_or(0).max(self.window.after + 1);
        if self.selection.table() == ExportTable::Messages {
            let request = self.request;
            let selection = self.selection;
            return messages::replay(
                replica,
                (&request.workspace, hash),
                first..=self.window.up_to,
                |record, decision, events| {
                    self.begin_decision(record.index, record.sub);
                    for row in events
                        .iter()
                        .filter_map(|event| rows::message_row(selection, decision, event))
                    {
                        self.push(row, None);
                    }
                    !self.is_full()
                },
            );
        }

        records_while(replica, hash, first, |record| {
            if record.index > self.window.up_to {
                return Ok(false);
            }
            let decision = Decision::decode(&record.bytes)?.without_account_values();
            if decision.workspace == self.request.workspace {
                self.begin_decision(record.index, record.sub);
                let id = format!("{}:{}:{}", replica.shard(), record.index, record.sub);
                for row in rows::from_decision(self.selection, &id, &decision)? {
                    self.push(row, None);
                }
            }
            Ok(!self.is_full())
        })
    }

    /// Whether a customer with this hash may have decisions in the exported workspace and log
    /// range.
    fn may_have_new_decisions(
        &self,
        replica: &impl Replica,
        hash: u64,
        slot: &Slot,
    ) -> Result<bool, ReadError> {
        let workspace = &self.request.workspace;
        // Only a full export unpacks the customer. An incremental export checks history instead,
        // where most customers have no new records to read.
        let bucket = match self.window.after {
            0 => slot.open()?,
            _ => None,
        };
        if let Some(bucket) = bucket {
            return Ok(bucket.iter().any(|c| c.workspace == *workspace));
        }
        let mut found = false;
        records_while(replica, hash, self.window.after + 1, |record| {
            let is_within = record.index <= self.window.up_to;
            found = is_within && Decision::decode(&record.bytes)?.workspace == *workspace;
            Ok(is_within && !found)
        })?;
        Ok(found)
    }
}
