//! Pages through a workspace's customers in hash order, for searches, previews and lists. A page
//! ends when it is full or its time is up, and its token holds the next hash.

use crate::customers::texts;
use crate::executions::read_error_status;
use crate::spare_cores;
use parking_lot::Mutex;
use prost::Message;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::queries::scan::{self, HashRanges, RecordDetail};
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, PageToken as _};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// A page ends after this time or at this size. Another node's part of it may take as much again.
const PAGE_TIME_LIMIT: Duration = Duration::from_millis(500);
pub(crate) const MAX_PAGE_BYTES: usize = 1 << 20;
/// How many customer hashes a thread takes at a time, when a page is read in parallel.
const HASHES_PER_CHUNK: usize = 128;
/// Up to this many hashes are read directly. On a busy node, waiting for a spare core would take
/// longer than reading them.
const MAX_HASHES_READ_DIRECTLY: usize = 1_024;

sojourn_node_runtime::page_token! {
    /// The ID of a walk, and the hash of the next customer to examine.
    struct WalkPageToken {
        walk: Hex<16>,
        from: Hex<16>,
    } joined by "."
}

/// One page of a walk.
#[derive(Clone, Copy)]
pub(crate) struct CustomerWalk {
    /// Ties page tokens to the request.
    id: u64,
    /// The hash at which the page starts.
    pub from: u64,
    /// The last hash that may be visited.
    last: u64,
    pub until: Instant,
}

impl CustomerWalk {
    /// `subject` must be the same for all pages.
    pub fn new(call: &CallContext, subject: &str, token: &str) -> Result<CustomerWalk, Status> {
        let id = xxhash_rust::xxh3::xxh3_64(subject.as_bytes());
        let token = page_token::read_matching(token, |token: &WalkPageToken| token.walk.0 == id)?;
        Ok(CustomerWalk {
            id,
            from: token.map_or(0, |token| token.from.0),
            last: u64::MAX,
            until: Instant::now() + PAGE_TIME_LIMIT.min(call.time_left() / 4),
        })
    }

    /// The part of the page that lies in one of `count` shards.
    pub fn in_shard(self, shard: u16, count: u16) -> CustomerWalk {
        self.starting_at(first_hash_of_shard(shard, count))
    }

    /// The rest of the page, from a hash on.
    pub fn starting_at(self, hash: u64) -> CustomerWalk {
        let from = self.from.max(hash);
        CustomerWalk { from, ..self }
    }

    pub fn is_out_of_time(self) -> bool {
        Instant::now() >= self.until
    }

    /// The token that starts a page here.
    pub fn token(self) -> String {
        let walk = Hex(self.id);
        let from = Hex(self.from);
        WalkPageToken { walk, from }.encode()
    }

    /// Reads the page from one shard after another, until it is full or its time is up. Returns the
    /// shards' parts and the next page's token.
    pub async fn read_shards<Part: Message, Reading: Future<Output = Result<Part, Status>>>(
        self,
        api: &ApiContext,
        call: &CallContext,
        read: impl Fn(u16, CustomerWalk) -> Reading,
        next_token: fn(&Part) -> String,
    ) -> Result<(Vec<Part>, String), Status> {
        let count = api.shards.count();
        let mut parts = Vec::new();
        let mut bytes = 0;
        for shard in call.shards(api.shards.shard_of(self.from), count) {
            let walk = self.in_shard(shard, count);
            if !parts.is_empty() && (bytes >= MAX_PAGE_BYTES || walk.is_out_of_time()) {
                return Ok((parts, walk.token()));
            }

            let part = read(shard, walk).await?;
            let token = next_token(&part);
            bytes += part.encoded_len();
            parts.push(part);
            if !token.is_empty() {
                return Ok((parts, token));
            }
        }
        Ok((parts, String::new()))
    }

    /// Splits a shard's part of the page into chunks, and reads them on every core until the time is
    /// up. `read` returns a chunk's result and the token from [`CustomerWalk::visit`]. Returns the
    /// results in hash order and the next page's token. This blocks.
    pub fn read_in_parallel<Part: Send>(
        self,
        shard: &Shard,
        read: impl Fn(CustomerWalk) -> Result<(Part, String), Status> + Sync,
    ) -> Result<(Vec<Part>, String), Status> {
        let hash_after =
            |from: u64, count: usize| scan::copy_slots(shard, from..=self.last, count).1;
        if hash_after(self.from, MAX_HASHES_READ_DIRECTLY).is_none() {
            return read(self).map(|(part, token)| (vec![part], token));
        }

        let unclaimed = Mutex::new(Some(self.from));
        let claim_chunk = || {
            let mut unclaimed = unclaimed.lock();
            let from = unclaimed.filter(|from| *from == self.from || !self.is_out_of_time())?;
            *unclaimed = hash_after(from, HASHES_PER_CHUNK);
            let last = unclaimed.map_or(self.last, |next| next - 1);
            Some(CustomerWalk { from, last, ..self })
        };
        let results = Mutex::new(BTreeMap::new());
        spare_cores::run_on_each_core(&|| {
            while let Some(chunk) = claim_chunk() {
                let result = read(chunk);
                results.lock().insert(chunk.from, result);
            }
        })?;

        let mut parts = Vec::new();
        for result in results.into_inner().into_values() {
            let (part, token) = result?;
            parts.push(part);
            // The next page continues inside this chunk, and so reads the later ones again.
            if !token.is_empty() {
                return Ok((parts, token));
            }
        }
        let token = unclaimed.into_inner().map(|next| self.starting_at(next).token());
        Ok((parts, token.unwrap_or_default()))
    }

    /// Visits a shard's customers until `visit` breaks or the time is up. Returns the next page's
    /// token, which is empty at the end of the shard. This blocks.
    pub fn visit(
        self,
        shard: &Shard,
        workspace: &str,
        detail: RecordDetail<'_>,
        visit: impl FnMut(u64, CustomerState) -> Result<ControlFlow<()>, ReadError>,
    ) -> Result<String, Status> {
        self.visit_in_ranges(shard, workspace, &HashRanges::all(), detail, visit)
    }

    /// Like [`CustomerWalk::visit`], but skips the customers outside `ranges`.
    pub fn visit_in_ranges(
        self,
        shard: &Shard,
        workspace: &str,
        ranges: &HashRanges,
        detail: RecordDetail<'_>,
        mut visit: impl FnMut(u64, CustomerState) -> Result<ControlFlow<()>, ReadError>,
    ) -> Result<String, Status> {
        let ranges = ranges.between(self.from, self.last);
        let buckets = ranges.flat_map(|range| scan::buckets(shard, range, detail));

        let mut is_full = false;
        for (number, found) in buckets.enumerate() {
            let (hash, bucket) = found.map_err(|error| read_error_status(&error))?;
            let has_customers = texts::customers_in_bucket(&bucket, workspace).next().is_some();
            if (is_full && has_customers) || (number > 0 && self.is_out_of_time()) {
                return Ok(self.starting_at(hash).token());
            }
            if !has_customers {
                continue;
            }
            let records = Arc::unwrap_or_clone(bucket).into_iter();
            for record in records
                .filter(|record| record.workspace == workspace && texts::is_live_customer(record))
            {
                is_full |=
                    visit(hash, record).map_err(|error| read_error_status(&error))?.is_break();
            }
        }
        Ok(String::new())
    }
}

/// The lowest customer hash in one of `count` shards.
pub(crate) fn first_hash_of_shard(shard: u16, count: u16) -> u64 {
    (u128::from(shard) << 64).div_ceil(u128::from(count)) as u64
}

/// The share of all customers that come before a page.
pub(crate) fn fraction_complete(next_page_token: &str) -> f64 {
    let token = WalkPageToken::decode(next_page_token);
    token.map_or(1.0, |token| token.from.0 as f64 / u64::MAX as f64)
}
