//! Assembles a page of an export from consecutive shards.

use super::shard;
use super::tokens::Cursor;
use crate::limits;
use prost::Message as _;
use sojourn_cluster::ring::shard_of;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use tonic::Status;

pub(super) struct Page {
    pub rows: Vec<v1::ExportRow>,
    /// `None` after the last page.
    pub next: Option<Cursor>,
}

impl Page {
    /// Customers are read in the order of their hashes, which are evenly spread.
    pub fn progress(&self) -> f64 {
        self.next.as_ref().map_or(1.0, |next| next.place.customer as f64 / u64::MAX as f64)
    }
}

/// Reads up to `size` rows.
pub(super) async fn read(
    api: &ApiContext,
    call: &CallContext,
    mut cursor: Cursor,
    size: u32,
) -> Result<Page, Status> {
    let shards = api.shards.count();
    let until = shard::page_deadline(call);
    let exported_at = v1::Value { kind: Some(v1::value::Kind::Timestamp(cursor.end.exported_at)) };

    let mut rows = Vec::new();
    let mut max_rows = size;
    let mut max_bytes = limits::MAX_EXPORT_PAGE_BYTES;
    loop {
        let number = shard_of(cursor.place.customer, shards).0;
        let request = v1::ListShardRowsRequest {
            workspace: cursor.end.workspace.clone(),
            selection: cursor.end.selection.clone(),
            window: Some(cursor.window(number)),
            from: Some(cursor.place),
            max_rows,
            max_bytes,
            level: cursor.level,
        };
        let part = shard::list_rows(api, call.for_shard(number), request).await?;
        max_rows = max_rows.saturating_sub(part.rows.len() as u32);
        max_bytes = max_bytes.saturating_sub(part.encoded_len() as u32);

        let omitted = rows_moved_by_merges(api, call, &cursor, part.unless).await?;
        for (mut row, at) in part.rows.into_iter().zip(0..) {
            if !omitted.contains(&at) {
                row.values.push(exported_at.clone());
                rows.push(row);
            }
        }

        let Some(place) = part.next.or_else(|| shard_start(number + 1, shards)) else {
            return Ok(Page { rows, next: None });
        };
        cursor.place = place;
        if part.next.is_some() || max_rows == 0 || max_bytes == 0 || Instant::now() >= until {
            let next = Some(cursor);
            return Ok(Page { rows, next });
        }
    }
}

/// The place of a shard's lowest hash, if there is such a shard.
fn shard_start(shard: u16, shards: u16) -> Option<v1::ExportPlace> {
    let hash = (u128::from(shard) << 64).div_ceil(u128::from(shards));
    Some(v1::ExportPlace { customer: u64::try_from(hash).ok()?, ..Default::default() })
}

/// The rows whose executions belong to another customer in this export.
async fn rows_moved_by_merges(
    api: &ApiContext,
    call: &CallContext,
    cursor: &Cursor,
    mut open: BTreeMap<u32, v1::ExecutionHandover>,
) -> Result<BTreeSet<u32>, Status> {
    let workspace = &cursor.end.workspace;
    let mut adopted = BTreeSet::new();
    // Each round follows later merges, so the chains end.
    while !open.is_empty() {
        let mut by_shard: BTreeMap<u16, (Vec<u32>, Vec<v1::ExecutionHandover>)> = BTreeMap::new();
        for (row, handover) in std::mem::take(&mut open) {
            let to = identifier_from_proto(handover.to.clone().unwrap_or_default());
            let number = shard_of(customer_hash(workspace, &to), api.shards.count()).0;
            let (rows, handovers) = by_shard.entry(number).or_default();
            rows.push(row);
            handovers.push(handover);
        }

        for (number, (rows, handovers)) in by_shard {
            let request = v1::ListAdoptionsRequest {
                workspace: workspace.clone(),
                handovers,
                up_to: cursor.window(number).up_to,
            };
            let response = shard::list_adoptions(api, call.for_shard(number), request).await?;
            for (row, adoption) in rows.into_iter().zip(response.adoptions) {
                adopted.extend(adoption.adopted.then_some(row));
                open.extend(adoption.onward.map(|onward| (row, onward)));
            }
        }
    }
    Ok(adopted)
}
