//! Reads timelines in pages, oldest or newest first.

use super::target::FoundCustomer;
use super::{
    LookupTarget, find, find_customer, parse_target, read_error_status, run_blocking_read,
};
use crate::limits;
use crate::linking::convert::{describe, is_manual};
use prost::Message;
use sojourn_engine::convert::event::{event_to_proto, fate_to_proto};
use sojourn_engine::owner::Shard;
use sojourn_engine::request::CustomerKey;
use sojourn_engine::shard::decision::{Decision, DecisionPart};
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::customer_of;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::parse_identifier;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::page_token::{self, Hex, PageToken as _};
use sojourn_proto::{rpc, stored, v1};
use std::collections::VecDeque;
use std::sync::Arc;
use tonic::{Code, Status};

sojourn_node_runtime::page_token! {
    /// The last entry of a page, and the hash of the request that it belongs to.
    struct TimelinePageToken {
        filter: Hex<16>,
        index: u64,
        sub: u32,
    } joined by "."
}

/// A validated timeline request.
pub(crate) struct TimelineQuery {
    pub target: LookupTarget,
    /// The only record to read, whether or not it is a pointer.
    record: Option<CustomerKey>,
    pub whole_customer: bool,
    pub page_size: usize,
    newest_first: bool,
    kinds: Vec<v1::TimelineKind>,
    /// The hash that ties a page token to this request.
    pub filter_hash: u64,
}

impl TimelineQuery {
    /// # Errors
    /// A field is invalid.
    pub fn from_request(request: &v1::TimelineRequest) -> Result<TimelineQuery, Status> {
        let page = match request.page_size as usize {
            0 => limits::DEFAULT_PAGE_SIZE,
            n => n.min(limits::MAX_PAGE_SIZE),
        };

        let reference = request.execution.clone().unwrap_or_default();
        // Tie the token to its reference, since using it with another would skip entries.
        let what = v1::TimelineRequest {
            newest_first: request.newest_first,
            kinds: request.kinds.clone(),
            ..Default::default()
        };
        let mut whose = reference.encode_to_vec();
        whose.extend(what.encode_to_vec());
        let filter = xxhash_rust::xxh3::xxh3_64(&whose);

        let mut kinds = Vec::new();
        for (i, kind) in request.kinds.iter().enumerate() {
            let kind = v1::TimelineKind::try_from(*kind)
                .ok()
                .filter(|k| *k != v1::TimelineKind::Unspecified);
            let field = || format!("kinds[{i}]");
            kinds.push(kind.ok_or_else(|| {
                errors::invalid_field(&field(), "expected moves, signals, actions or by hand")
            })?);
        }

        let target = parse_target(request.execution.clone())?;
        let record = request
            .record
            .clone()
            .map(|key| parse_identifier("record", Some(key)))
            .transpose()?
            .map(|key| CustomerKey::new(&target.workspace, key));
        if record.is_some() && reference.id.is_empty() && !reference.journey.is_empty() {
            return Err(errors::invalid_field("record", "select the execution by its ID"));
        }

        Ok(TimelineQuery {
            whole_customer: reference.id.is_empty() && reference.journey.is_empty(),
            target,
            record,
            page_size: page,
            newest_first: request.newest_first,
            kinds,
            filter_hash: filter,
        })
    }
}

/// Reads a page of one record's timeline from its shard.
///
/// # Errors
/// A field is invalid, the customer or execution does not exist, or the shard cannot be read.
pub(crate) async fn read(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::TimelineRequest,
) -> Result<v1::TimelineResponse, Status> {
    let asked = Arc::new(TimelineQuery::from_request(request)?);
    let token = page_token::read_matching(&request.page_token, |t: &TimelinePageToken| {
        t.filter.0 == asked.filter_hash
    })?;
    let after = token.map(|token| (token.index, token.sub));
    let hash = asked.record.as_ref().map_or(asked.target.hash, |r| r.hash);
    let here = |shard, seen: ReadFreshness| {
        let asked = asked.clone();
        run_blocking_read(move || read_local_page(shard, &seen, &asked, after))
    };
    let options = request.options.as_ref();
    let method = rpc::executions::Timeline;
    api.owners.read(call, api.shards.shard_of(hash), request, options, here, method).await
}

fn find_record(
    shard: Arc<Shard>,
    seen: &ReadFreshness,
    record: &CustomerKey,
    workspace: &str,
) -> Result<FoundCustomer, Status> {
    let (bucket, _) = read::bucket(&*shard, record.hash).map_err(|e| read_error_status(&e))?;
    let Some(customer) = customer_of(&bucket, workspace, &record.key).cloned() else {
        let text = format!("no customer {} is known in workspace {workspace}", record.key);
        return Err(errors::with_reason(Code::NotFound, "not_found", text));
    };
    Ok(FoundCustomer {
        shard,
        hash: record.hash,
        workspace: workspace.to_owned(),
        customer,
        position: seen.position,
    })
}

/// Reads a page from this node's replica.
fn read_local_page(
    shard: Arc<Shard>,
    seen: &ReadFreshness,
    asked: &TimelineQuery,
    after: Option<(u64, u32)>,
) -> Result<v1::TimelineResponse, Status> {
    let page_size = asked.page_size;
    let filter = asked.filter_hash;
    let target = &asked.target;
    let (found, execution) = match &asked.record {
        Some(record) => (find_record(shard, seen, record, &target.workspace)?, target.id),
        None if asked.whole_customer => (find_customer(shard, seen, target)?, None),
        None => {
            let found = find(shard, seen, target)?;
            let id = found.execution.id(&found.workspace);
            (found.into(), Some(id))
        }
    };

    let from = match after {
        Some((index, _)) if !asked.newest_first => index.max(found.customer.first_index),
        _ => found.customer.first_index,
    };
    let is_wanted = |decision: &Decision, part: &DecisionPart| {
        execution.is_none_or(|id| decision.execution_id(part) == id)
    };

    let mut decisions: VecDeque<((u64, u32), usize, Decision)> = VecDeque::new();
    let mut bytes = 0;
    let mut more = false;
    let read = read::records_while(&*found.shard, found.hash, from, |record| {
        let place = (record.index, record.sub);
        match after {
            Some(after) if asked.newest_first && place >= after => return Ok(false),
            Some(after) if !asked.newest_first && place <= after => return Ok(true),
            _ => {}
        }

        let decision = Decision::decode(&record.bytes)?;
        if decision.customer != found.customer.customer.key || decision.workspace != found.workspace
        {
            return Ok(true);
        }
        if is_bookkeeping(&decision) {
            return Ok(true);
        }
        let concerns = |part: &DecisionPart| is_wanted(&decision, part);
        if execution.is_some() && !decision.parts.iter().any(concerns) {
            return Ok(true);
        }
        let is = |kind: &v1::TimelineKind| is_of_kind(*kind, &decision, concerns);
        if !asked.kinds.is_empty() && !asked.kinds.iter().any(is) {
            return Ok(true);
        }

        let size = record.bytes.len();
        if !asked.newest_first && !decisions.is_empty() && bytes + size > limits::MAX_PAGE_BYTES {
            more = true;
            return Ok(false);
        }
        bytes += size;
        decisions.push_back((place, size, decision.without_account_values()));
        if asked.newest_first {
            // Records can only be read oldest first, so keep just the last page.
            while decisions.len() > page_size
                || (decisions.len() > 1 && bytes > limits::MAX_PAGE_BYTES)
            {
                bytes -= decisions.pop_front().map_or(0, |(_, size, _)| size);
                more = true;
            }
            return Ok(true);
        }
        more = decisions.len() >= page_size;
        Ok(!more)
    });
    read.map_err(|e| read_error_status(&e))?;
    if asked.newest_first {
        decisions.make_contiguous().reverse();
    }

    let token = |&((index, sub), ..): &((u64, u32), usize, Decision)| {
        let filter = Hex(filter);
        TimelinePageToken { filter, index, sub }.encode()
    };
    let shard = found.shard.number;
    let entries = decisions.iter().map(|((index, _), _, decision)| {
        timeline_entry(decision, shard, *index, |part| is_wanted(decision, part))
    });
    Ok(v1::TimelineResponse {
        entries: entries.collect(),
        next_page_token: decisions.back().filter(|_| more).map(token).unwrap_or_default(),
        position: Some(found.position),
        entry_tokens: match asked.record {
            Some(_) => decisions.iter().map(token).collect(),
            None => Vec::new(),
        },
    })
}

/// Whether a decision only concerns where the customer is stored.
fn is_bookkeeping(decision: &Decision) -> bool {
    match &decision.cause {
        stored::cause::Cause::Leave(_) => true,
        stored::cause::Cause::Link(step) => describe(step).is_none(),
        _ => false,
    }
}

/// Whether the requested part of a decision is of this kind.
fn is_of_kind(
    kind: v1::TimelineKind,
    decision: &Decision,
    concerns: impl Fn(&DecisionPart) -> bool,
) -> bool {
    use sojourn_journey::executions::event::EventKind as Event;
    use stored::cause::Cause;

    let mut events =
        decision.parts.iter().filter(|p| concerns(p)).flat_map(|p| &p.events).map(|e| &e.what);
    match kind {
        v1::TimelineKind::Unspecified => false,
        v1::TimelineKind::Moves => events.any(|e| {
            matches!(
                e,
                Event::Started { .. }
                    | Event::Moved { .. }
                    | Event::Migrated(_)
                    | Event::Ended { .. }
            )
        }),
        v1::TimelineKind::Signals => {
            matches!(decision.cause, Cause::Signal(_))
                || events.any(|e| matches!(e, Event::CaughtUp(_)))
        }
        v1::TimelineKind::Actions => {
            matches!(decision.cause, Cause::Action(_))
                || events.any(|e| {
                    matches!(
                        e,
                        Event::Action { .. } | Event::Retried { .. } | Event::Skipped { .. }
                    )
                })
        }
        v1::TimelineKind::ByHand => match &decision.cause {
            Cause::Link(step) => is_manual(step),
            cause => matches!(cause, Cause::Command(_)),
        },
    }
}

/// Converts a decision to a timeline entry.
pub fn timeline_entry(
    decision: &Decision,
    shard: u16,
    index: u64,
    concerns: impl Fn(&DecisionPart) -> bool,
) -> v1::TimelineEntry {
    let parts = decision
        .parts
        .iter()
        .filter(|p| concerns(p))
        .map(|p| v1::ExecutionEvents {
            execution: if p.run == 0 {
                String::new()
            } else {
                execution_id(decision, p).to_string()
            },
            journey: p.journey.clone(),
            events: p.events.iter().map(event_to_proto).collect(),
            fate: Some(fate_to_proto(p.fate())),
        })
        .collect();

    v1::TimelineEntry {
        position: Some(v1::Position { shard: shard.into(), index }),
        decision: decision.id.to_string(),
        at: decision.at.0,
        occurred: decision.occurred.0,
        cause: Some(cause_to_proto(decision)),
        parts,
        order: None,
    }
}

/// The ID of a part's execution.
pub fn execution_id(decision: &Decision, part: &DecisionPart) -> ExecutionId {
    decision.execution_id(part)
}

/// Whether a release offers the signals that a merge, a migration or a result left to catch up on.
fn is_catch_up(release: &Decision) -> bool {
    use sojourn_journey::executions::event::EventKind::Fact;
    use sojourn_journey::executions::notes::NoteKey;
    release.parts.iter().flat_map(|part| &part.events).any(|event| {
        matches!(&event.what, Fact { path, .. } if NoteKey::from_path(path) == Some(NoteKey::CatchUp))
    })
}

fn cause_to_proto(decision: &Decision) -> v1::timeline_entry::Cause {
    use stored::cause::Cause as From;
    use v1::timeline_entry::cause::Cause as To;
    let cause = &decision.cause;
    let to = match cause {
        From::Signal(s) => To::Signal(s.clone()),
        From::Timer(t) => To::Timer(t.timer.clone().unwrap_or_default()),
        From::Command(c) => To::Command(format!("{} {}", c.kind, c.id)),
        From::Action(a) => To::Action(a.action),
        From::Release(_) if is_catch_up(decision) => To::Other("check for missed signals".into()),
        From::Release(_) => To::Other("release".into()),
        From::Sweep(s) => To::Other(s.why.clone()),
        From::Link(step) => To::Other(describe(step).unwrap_or_default()),
        From::Leave(_) => To::Other("leave".into()),
    };
    let routine = match cause {
        From::Release(_) => is_catch_up(decision),
        From::Sweep(sweep) => sweep.routine,
        _ => false,
    };
    v1::timeline_entry::Cause {
        cause: Some(to),
        identity: matches!(cause, From::Link(step) if describe(step).is_some()),
        routine,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_token_encoding_matches_earlier_releases() {
        let token = TimelinePageToken { filter: Hex(0xa77209e86912db15), index: 5, sub: 0 };
        page_token::assert_round_trip(token, "a77209e86912db15.5.0");
    }
}
