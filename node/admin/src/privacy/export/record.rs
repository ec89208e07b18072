//! Exports one record: its state, then its ended executions, then its history.

use super::consent::consent_to_json;
use super::lines;
use crate::privacy::service::PrivacyService;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_engine::shard::replica::customer::{CustomerState, customer_of};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::page_token::{self, PageToken};
use sojourn_proto::cluster::{ExportRecord, ExportedPage};
use std::sync::Arc;
use tonic::{Code, Status};

/// A page ends once it has this many bytes.
const PAGE_BYTES: usize = 1 << 20;
/// How many ended executions are read at once.
const ENDED_EXECUTIONS_PER_READ: usize = 16;

/// Where a record's next page starts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cursor {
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
pub(crate) async fn read_page(
    api: &PrivacyService,
    shard: Arc<Shard>,
    workspace: &str,
    request: &ExportRecord,
) -> Result<ExportedPage, Status> {
    let cursor = Cursor::decode(&request.cursor).ok_or_else(page_token::invalid_token_error)?;
    let key = identifier_from_proto(request.key.clone().unwrap_or_default());
    let workspace = workspace.to_owned();
    let state = api.catalog.state();
    let policy = api.actions.contact_policy(&workspace).unwrap_or_default();
    run_blocking_read(move || {
        let hash = customer_hash(&workspace, &key);
        let (bucket, _) = read::bucket(&*shard, hash).map_err(|e| read_error_status(&e))?;
        let Some(record) = customer_of(&bucket, &workspace, &key) else {
            let text = format!("no customer {key} exists in workspace {workspace}");
            return Err(with_reason(Code::NotFound, "not_found", text));
        };
        let consent = consent_to_json(&state, &workspace, &policy, &record.customer);
        let mut page = Page { shard: &shard, hash, record, consent, lines: Vec::new(), bytes: 0 };
        let mut next = Some(cursor);
        while let Some(cursor) = next.filter(|_| !page.is_full()) {
            next = page.add_lines_at_cursor(cursor).map_err(|e| read_error_status(&e))?;
        }
        Ok(ExportedPage { lines: page.lines, cursor: next.encode() })
    })
    .await
}

struct Page<'a> {
    shard: &'a Shard,
    hash: u64,
    record: &'a CustomerState,
    consent: serde_json::Value,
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
    fn add_lines_at_cursor(&mut self, cursor: Cursor) -> Result<Option<Cursor>, ReadError> {
        let shard = self.shard;
        let hash = self.hash;
        let record = self.record;
        let workspace = record.workspace.as_str();
        let key = &record.customer.key;

        Ok(Some(match cursor {
            Cursor::Start => {
                if record.pointer().is_none() {
                    let view = shard.context.view();
                    let audiences =
                        view.workspace(workspace).map(|w| w.audiences.clone()).unwrap_or_default();
                    self.push(lines::customer_line(
                        workspace,
                        &record.customer,
                        &audiences,
                        &self.consent,
                    ));
                }
                Cursor::Active(0)
            }

            Cursor::Active(at) => match record.executions.get(at) {
                Some(execution) => {
                    self.push(lines::execution_line(workspace, execution));
                    Cursor::Active(at + 1)
                }
                None => Cursor::Ended(0, 0),
            },

            Cursor::Ended(slot, run) => {
                let first = (hash, slot, run);
                let last = (hash, u64::MAX, u32::MAX);
                let found =
                    read::ended_executions(shard, first, last, ENDED_EXECUTIONS_PER_READ + 1)?;
                for ended in found.iter().take(ENDED_EXECUTIONS_PER_READ) {
                    if ended.workspace == workspace && ended.execution.customer == *key {
                        self.push(lines::execution_line(workspace, &ended.execution));
                    }
                }
                match found.get(ENDED_EXECUTIONS_PER_READ) {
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
                    let decision = Decision::decode(&entry.bytes)?.without_account_values();
                    let is_theirs = decision.workspace == workspace && decision.customer == *key;
                    if is_theirs && (entry.index, entry.sub) >= (index, sub) {
                        lines::decision_lines(&decision)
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
