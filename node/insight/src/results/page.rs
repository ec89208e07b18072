//! Collects one page of a list that is sorted by time.

use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::page_token::{self, PageToken as _};
use std::collections::BTreeMap;
use tonic::Status;

const DEFAULT_PAGE_SIZE: usize = 100;
const MAX_PAGE_SIZE: usize = 1_000;

sojourn_node_runtime::page_token! {
    /// The position of the next row.
    struct RowPageToken {
        time: u64,
        key: u64,
    } joined by "."
}

/// Tells apart the rows that have the same time. `texts` identify a row among its customer's.
pub(crate) fn row_key(workspace: &str, customer: &Identifier, texts: &[&str]) -> u64 {
    customer_hash(workspace, customer) ^ u64::from(crc32c::crc32c(texts.join("\n").as_bytes()))
}

/// Keeps the newest rows from a page token on.
#[derive(Clone)]
pub(crate) struct NewestFirst<T> {
    start: (i64, u64),
    size: usize,
    /// By time and [`row_key`]. It includes the first row of the next page.
    rows: BTreeMap<(i64, u64), T>,
}

impl<T> NewestFirst<T> {
    pub fn new(page_size: u32, page_token: &str) -> Result<NewestFirst<T>, Status> {
        let token = page_token::read::<RowPageToken>(page_token)?;
        let start = token.map(|token| (token.time.cast_signed(), token.key));
        let size = match page_size {
            0 => DEFAULT_PAGE_SIZE,
            size => (size as usize).min(MAX_PAGE_SIZE),
        };
        Ok(NewestFirst {
            start: start.unwrap_or((i64::MAX, u64::MAX)),
            size,
            rows: BTreeMap::new(),
        })
    }

    /// Calls `build` only if the row may be on the page.
    pub fn offer(&mut self, time: i64, key: u64, build: impl FnOnce() -> T) {
        let position = (time, key);
        let is_full = self.rows.len() > self.size;
        let is_too_old = is_full && self.rows.keys().next().is_some_and(|last| position < *last);
        if position > self.start || is_too_old {
            return;
        }

        self.rows.insert(position, build());
        if self.rows.len() > self.size + 1 {
            self.rows.pop_first();
        }
    }

    /// The rows, including the first of the next page, as one shard contributes them.
    pub fn into_rows(self) -> Vec<T> {
        self.rows.into_values().rev().collect()
    }

    /// The page, and the token of the next one.
    pub fn into_page(mut self) -> (Vec<T>, String) {
        let next = if self.rows.len() > self.size { self.rows.pop_first() } else { None };
        let next = next.map(|((time, key), _)| RowPageToken { time: time.cast_unsigned(), key });
        (self.into_rows(), next.encode())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_list_each_row_once_even_if_rows_share_a_time() {
        let rows = [(5, 1), (-3, 9), (5, 2), (7, 0), (5, 3)];
        let mut listed = Vec::new();
        let mut token = String::new();
        for _ in 0..3 {
            let mut page = NewestFirst::new(2, &token).expect("a valid token");
            for (time, key) in rows {
                page.offer(time, key, || (time, key));
            }
            let (found, next) = page.into_page();
            listed.extend(found);
            token = next;
        }
        assert_eq!(listed, [(7, 0), (5, 3), (5, 2), (5, 1), (-3, 9)]);
        assert_eq!(token, "");
    }
}
