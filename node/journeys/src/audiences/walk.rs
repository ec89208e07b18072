//! Pages through a workspace's customers in hash order, for previews and member lists. A page ends when it is full or
//! its time is up, and its token holds the next hash.

use crate::executions::unreadable;
use sojourn_engine::audience::scan;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::CustomerState;
use sojourn_engine::shard::read::ReadError;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, PageToken as _};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};
use tonic::Status;

/// A page ends after this time or at this size. Another node's part of it may take as much again.
const PAGE_TIME: Duration = Duration::from_millis(500);
pub(super) const PAGE_BYTES: usize = 1 << 20;
/// Buckets read at a time.
const SCAN: usize = 256;

sojourn_node_runtime::page_token! {
    /// The ID of a walk, and the hash of the next customer to examine.
    struct Token {
        walk: Hex<16>,
        from: Hex<16>,
    } joined by "."
}

/// One page of a walk.
#[derive(Clone, Copy)]
pub(super) struct Walk {
    /// Ties page tokens to the request.
    id: u64,
    /// The hash at which the page starts.
    pub from: u64,
    until: Instant,
}

impl Walk {
    /// `subject` must be the same for all pages.
    pub fn new(call: &CallContext, subject: &str, token: &str) -> Result<Walk, Status> {
        let id = xxhash_rust::xxh3::xxh3_64(subject.as_bytes());
        let token = page_token::read_if(token, |token: &Token| token.walk.0 == id)?;
        Ok(Walk {
            id,
            from: token.map_or(0, |token| token.from.0),
            until: Instant::now() + PAGE_TIME.min(call.left() / 4),
        })
    }

    /// The part of the page that lies in one of `count` shards.
    pub fn in_shard(self, shard: u16, count: u16) -> Walk {
        let first = (u128::from(shard) << 64).div_ceil(u128::from(count)) as u64;
        let from = self.from.max(first);
        Walk { from, ..self }
    }

    pub fn is_late(self) -> bool {
        Instant::now() >= self.until
    }

    /// The token that starts a page here.
    pub fn token(self) -> String {
        let (walk, from) = (Hex(self.id), Hex(self.from));
        Token { walk, from }.encode()
    }

    /// Visits a shard's customers until `visit` breaks or the time is up. Returns the next page's token, which is empty
    /// at the end of the shard. This blocks.
    pub fn visit(
        mut self,
        shard: &Shard,
        workspace: &str,
        mut visit: impl FnMut(u64, &CustomerState) -> Result<ControlFlow<()>, ReadError>,
    ) -> Result<String, Status> {
        let (mut last, mut is_full, mut stopped_at) = (None, false, None);
        loop {
            let mut each = |hash: u64, record: &CustomerState| -> Result<(), ReadError> {
                // Customers who share a hash must be on the same page.
                let is_boundary = last.is_some_and(|last| last != hash);
                if stopped_at.is_none() && is_boundary && (is_full || self.is_late()) {
                    stopped_at = Some(hash);
                }
                if stopped_at.is_none() {
                    last = Some(hash);
                    is_full |= visit(hash, record)?.is_break();
                }
                Ok(())
            };
            let next = scan(&shard.context, workspace, self.from, SCAN, &mut each);
            let next = next.map_err(|error| unreadable(&error))?;
            let Some(from) = stopped_at.or(next) else {
                return Ok(String::new());
            };
            self.from = from;
            if is_full || self.is_late() {
                return Ok(self.token());
            }
        }
    }
}

/// The share of all customers that come before a page.
pub(super) fn progress(next_page_token: &str) -> f64 {
    let token = Token::decode(next_page_token);
    token.map_or(1.0, |token| token.from.0 as f64 / u64::MAX as f64)
}
