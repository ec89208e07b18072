//! Exports a customer as JSON Lines: for each of their records, its state, then its ended executions, then its history.

mod lines;

use super::peer;
use crate::privacy::service::PrivacyService;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::convert::value::{identifier_from, identifier_to};
use sojourn_engine::erasure::inspect::addresses_of;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::{CustomerState, customer_of};
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::read::{self, ReadError};
use sojourn_journey::identifier::customer_hash;
use sojourn_journey::signal::Identifier;
use sojourn_node_journeys::executions::{reading, unreadable};
use sojourn_node_journeys::linking::{customer_or_empty, is_on};
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::{identifier, workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, PageToken};
use sojourn_proto::cluster::{ExportRecord, ExportedPage, erasure_request::Step};
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Code, Status};

/// A page ends once it has this many bytes.
const PAGE_BYTES: usize = 1 << 20;
/// How many ended executions are read at once.
const ENDED_AT_ONCE: usize = 16;

sojourn_node_runtime::page_token! {
    /// A hash of the customer's identifiers, the number of the one being exported, and the text of a [`Cursor`].
    struct Token {
        links: Hex<16>,
        number: usize,
        cursor: String,
    } joined by "/"
}

/// Handles `Privacy.Export`.
pub(crate) async fn export(
    api: &PrivacyService,
    call: CallContext,
    request: v1::ExportCustomerRequest,
) -> Result<v1::ExportCustomerResponse, Status> {
    let space = workspace(&request.workspace)?;
    let named = identifier("customer", request.customer.clone())?;
    let keys: Vec<Identifier> = match is_on(api, space) {
        true => customer_or_empty(api, &call, space, &named)
            .await?
            .owned()
            .cloned()
            .collect(),
        false => vec![named],
    };
    let links = keys.iter().fold(0_u64, |all, key| {
        all.rotate_left(1) ^ customer_hash(space, key)
    });
    let links = Hex(links);
    let (mut number, cursor) = match page_token::read::<Token>(&request.page_token)? {
        None => (0, String::new()),
        Some(token) if token.links == links => (token.number, token.cursor),
        Some(_) => {
            let text =
                "the customer was merged, unlinked or erased during the export; start it again";
            return Err(with_reason(Code::FailedPrecondition, "refused", text));
        }
    };
    let key = Some(identifier_to(
        keys.get(number).ok_or_else(page_token::invalid)?,
    ));
    let step = Step::Export(ExportRecord { key, cursor });
    let page = peer::ask(api, &call, space, step)
        .await?
        .page
        .unwrap_or_default();
    number += usize::from(page.cursor.is_empty());
    let next = (number < keys.len()).then_some(Token {
        links,
        number,
        cursor: page.cursor,
    });
    Ok(v1::ExportCustomerResponse {
        lines: page.lines,
        next_page_token: next.encode(),
    })
}

/// Where a record's next page starts.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cursor {
    Start,
    /// At this execution in memory.
    Active(usize),
    /// At this slot and run.
    Ended(u64, u32),
    /// At this log index and place in the entry.
    History(u64, u32),
}

impl PageToken for Cursor {
    fn decode(text: &str) -> Option<Cursor> {
        Some(match text.split('.').collect::<Vec<_>>()[..] {
            [""] => Cursor::Start,
            ["a", at] => Cursor::Active(at.parse().ok()?),
            ["e", slot, run] => Cursor::Ended(slot.parse().ok()?, run.parse().ok()?),
            ["h", index, sub] => Cursor::History(index.parse().ok()?, sub.parse().ok()?),
            _ => return None,
        })
    }

    fn encode(&self) -> String {
        match self {
            Cursor::Start => String::new(),
            Cursor::Active(at) => format!("a.{at}"),
            Cursor::Ended(slot, run) => format!("e.{slot}.{run}"),
            Cursor::History(index, sub) => format!("h.{index}.{sub}"),
        }
    }
}

/// Reads one page of one record, on its shard's owner.
pub(super) async fn page(
    api: &PrivacyService,
    shard: Arc<Shard>,
    workspace: &str,
    request: &ExportRecord,
) -> Result<ExportedPage, Status> {
    let cursor = Cursor::decode(&request.cursor).ok_or_else(page_token::invalid)?;
    let key = identifier_from(request.key.clone().unwrap_or_default());
    let (workspace, catalog) = (workspace.to_owned(), api.catalog.state());
    reading(move || {
        let hash = customer_hash(&workspace, &key);
        let (bucket, _) = read::bucket(&*shard, hash).map_err(|e| unreadable(&e))?;
        let Some(record) = customer_of(&bucket, &workspace, &key) else {
            let text = format!("no customer {key} exists in workspace {workspace}");
            return Err(with_reason(Code::NotFound, "not_found", text));
        };
        let mut page = Page {
            shard: &shard,
            hash,
            record,
            lines: Vec::new(),
            bytes: 0,
        };
        let mut next = Some(cursor);
        while let Some(cursor) = next.filter(|_| !page.is_full()) {
            next = page.step(cursor, &catalog).map_err(|e| unreadable(&e))?;
        }
        Ok(ExportedPage {
            lines: page.lines,
            cursor: next.encode(),
        })
    })
    .await
}

struct Page<'a> {
    shard: &'a Shard,
    hash: u64,
    record: &'a CustomerState,
    lines: Vec<String>,
    bytes: usize,
}

impl Page<'_> {
    fn is_full(&self) -> bool {
        self.bytes >= PAGE_BYTES
    }

    fn push(&mut self, line: String) {
        self.bytes += line.len();
        self.lines.push(line);
    }

    /// Adds the lines at a cursor, and returns the next cursor.
    fn step(
        &mut self,
        cursor: Cursor,
        catalog: &CatalogState,
    ) -> Result<Option<Cursor>, ReadError> {
        let (shard, hash, record) = (self.shard, self.hash, self.record);
        let (workspace, key) = (record.workspace.as_str(), &record.customer.key);
        Ok(Some(match cursor {
            Cursor::Start => {
                if record.pointer().is_none() {
                    self.push(lines::customer(workspace, &record.customer));
                    for address in BTreeSet::from_iter(addresses_of(record)) {
                        for entry in catalog.suppressions.of(workspace, &address) {
                            self.push(lines::suppression(&address, entry));
                        }
                    }
                }
                Cursor::Active(0)
            }
            Cursor::Active(at) => match record.executions.get(at) {
                Some(execution) => {
                    self.push(lines::execution(workspace, execution));
                    Cursor::Active(at + 1)
                }
                None => Cursor::Ended(0, 0),
            },
            Cursor::Ended(slot, run) => {
                let (first, last) = ((hash, slot, run), (hash, u64::MAX, u32::MAX));
                let found = read::ended(shard, first, last, ENDED_AT_ONCE + 1)?;
                for ended in found.iter().take(ENDED_AT_ONCE) {
                    if ended.workspace == workspace && ended.execution.customer == *key {
                        self.push(lines::execution(workspace, &ended.execution));
                    }
                }
                match found.get(ENDED_AT_ONCE) {
                    Some(next) => Cursor::Ended(next.key.1, next.key.2),
                    None => Cursor::History(0, 0),
                }
            }
            Cursor::History(index, sub) => {
                let mut next = None;
                read::records_while(shard, hash, index.max(record.first_index), |entry| {
                    if self.is_full() {
                        next = Some(Cursor::History(entry.index, entry.sub));
                        return Ok(false);
                    }
                    let decision = Decision::decode(&entry.bytes)?;
                    let is_theirs = decision.workspace == workspace && decision.customer == *key;
                    if is_theirs && (entry.index, entry.sub) >= (index, sub) {
                        lines::decision(&decision)
                            .into_iter()
                            .for_each(|line| self.push(line));
                    }
                    Ok(true)
                })?;
                return Ok(next);
            }
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_tokens_keep_their_released_text() {
        let token = |cursor: &str| Token {
            links: Hex(0x77338955e20cc5eb),
            number: 1,
            cursor: cursor.to_owned(),
        };
        page_token::assert_text(token(""), "77338955e20cc5eb/1/");
        page_token::assert_text(token("h.70.2"), "77338955e20cc5eb/1/h.70.2");
        page_token::assert_text(Cursor::Start, "");
        page_token::assert_text(Cursor::Active(3), "a.3");
        page_token::assert_text(Cursor::Ended(255, 1), "e.255.1");
        page_token::assert_text(Cursor::History(70, 2), "h.70.2");
    }
}
