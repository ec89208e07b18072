//! Converts identifier links, merge state and the merge protocol's messages to and from protobuf.

use super::event::{author_from_proto, author_to_proto};
use super::value::{identifier_from_proto, identifier_to_proto};
use super::{Unreadable, require_field};
use crate::linking::claim::Claim;
use crate::linking::record::{Record, RecordState};
use crate::linking::route::ResolvedCustomer;
use crate::linking::{Answer, Routing};
use crate::shard::replica::customer::{CustomerState, pack, unpack};
use bytes::Bytes;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::{ExecutionId, Origin};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::linking::{Conflict, LatestIdentifier, Link, LinkCause, Links};
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::sync::Arc;

fn require_identifier(identifier: Option<v1::Identifier>) -> Result<Identifier, Unreadable> {
    require_field(identifier, "a linked identifier").map(identifier_from_proto)
}

fn convert_all<T, U>(
    list: Vec<T>,
    convert: impl Fn(T) -> Result<U, Unreadable>,
) -> Result<Vec<U>, Unreadable> {
    list.into_iter().map(convert).collect()
}

/// Packs a customer and executions for a merge, without the parts of the record that stay on the
/// original shard.
pub fn pack_for_merge(
    customer: Arc<Customer>,
    executions: Vec<Arc<Execution>>,
    last_at: Time,
) -> Bytes {
    let empty = CustomerState::new(String::new(), Customer::new(customer.key.clone()), 0);
    let state = CustomerState { customer, executions, last_at, ..empty };
    pack(&vec![state]).into()
}

/// Reads the result of [`pack_for_merge`].
pub fn unpack_merged(packed: &[u8]) -> Result<CustomerState, Unreadable> {
    require_field(unpack(packed)?.pop(), "the customer of a merge")
}

pub fn origin_to_proto(origin: Option<&Origin>) -> Option<stored::Origin> {
    origin.map(|origin| stored::Origin {
        key: Some(identifier_to_proto(&origin.key)),
        run: origin.run,
    })
}

pub fn origin_from_proto(
    origin: Option<stored::Origin>,
) -> Result<Option<Box<Origin>>, Unreadable> {
    let Some(stored::Origin { key, run }) = origin else {
        return Ok(None);
    };
    let key = require_identifier(key)?;
    Ok(Some(Box::new(Origin { key, run })))
}

/// A record's key and revision in their stored form.
pub fn merge_to_proto(key: &Identifier, revision: u64) -> stored::MergeId {
    let key = Some(identifier_to_proto(key));
    stored::MergeId { key, revision }
}

pub fn merge_from_proto(merge: Option<stored::MergeId>) -> Result<(Identifier, u64), Unreadable> {
    let merge = require_field(merge, "the ID of a merge")?;
    Ok((require_identifier(merge.key)?, merge.revision))
}

pub fn cause_to_proto(cause: &LinkCause) -> stored::LinkCause {
    let mut to = stored::LinkCause::default();
    match cause.clone() {
        LinkCause::Signal { source, id, kind } => {
            to.signal = Some(stored::LinkingSignal { source, id, r#type: kind });
        }
        LinkCause::Manual(by) => to.manual = Some(author_to_proto(&by)),
        LinkCause::Backfill => {}
    }
    to
}

pub fn cause_from_proto(cause: Option<stored::LinkCause>) -> LinkCause {
    let stored::LinkCause { signal, manual } = cause.unwrap_or_default();
    match (signal, manual) {
        (Some(signal), _) => {
            LinkCause::Signal { source: signal.source, id: signal.id, kind: signal.r#type }
        }
        (None, Some(by)) => LinkCause::Manual(author_from_proto(by)),
        (None, None) => LinkCause::Backfill,
    }
}

pub fn link_to_proto(link: &Link) -> stored::Link {
    stored::Link {
        identifier: Some(identifier_to_proto(&link.identifier)),
        into: Some(identifier_to_proto(&link.into)),
        revision: link.revision,
        at: link.at.0,
        cause: Some(cause_to_proto(&link.cause)),
    }
}

pub fn link_from_proto(link: stored::Link) -> Result<Link, Unreadable> {
    Ok(Link {
        identifier: require_identifier(link.identifier)?,
        into: require_identifier(link.into)?,
        revision: link.revision,
        at: Time(link.at),
        cause: cause_from_proto(link.cause),
    })
}

pub fn conflict_to_proto(conflict: &Conflict) -> stored::LinkConflict {
    stored::LinkConflict {
        identifier: Some(identifier_to_proto(&conflict.identifier)),
        owner: Some(identifier_to_proto(&conflict.owner)),
        reason: conflict.reason.clone(),
        at: conflict.at.0,
    }
}

pub fn conflicts_from_proto(list: Vec<stored::LinkConflict>) -> Result<Vec<Conflict>, Unreadable> {
    convert_all(list, |conflict| {
        Ok(Conflict {
            identifier: require_identifier(conflict.identifier)?,
            owner: require_identifier(conflict.owner)?,
            reason: conflict.reason,
            at: Time(conflict.at),
        })
    })
}

pub fn latest_identifiers_to_proto(
    latest: &BTreeMap<String, LatestIdentifier>,
) -> Vec<stored::LatestValue> {
    let convert = |(name, latest): (&String, &LatestIdentifier)| stored::LatestValue {
        name: name.clone(),
        value: latest.value.clone(),
        occurred: latest.occurred.0,
        since: latest.since.map(|since| since.0),
    };
    latest.iter().map(convert).collect()
}

pub fn latest_identifiers_from_proto(
    list: Vec<stored::LatestValue>,
) -> BTreeMap<String, LatestIdentifier> {
    let convert = |latest: stored::LatestValue| {
        let value = latest.value;
        let occurred = Time(latest.occurred);
        let since = latest.since.map(Time);
        (latest.name, LatestIdentifier { value, occurred, since })
    };
    list.into_iter().map(convert).collect()
}

/// Returns `None` if there are no links.
pub fn links_to_proto(links: &Links) -> Option<stored::CustomerLinks> {
    (!links.is_empty()).then(|| stored::CustomerLinks {
        linked: links.linked.iter().map(link_to_proto).collect(),
        conflicts: links.conflicts.iter().map(conflict_to_proto).collect(),
        separated: links.separated.iter().map(identifier_to_proto).collect(),
        latest: latest_identifiers_to_proto(&links.latest),
    })
}

pub fn links_from_proto(links: Option<stored::CustomerLinks>) -> Result<Links, Unreadable> {
    let Some(links) = links else {
        return Ok(Links::default());
    };
    Ok(Links {
        linked: convert_all(links.linked, link_from_proto)?,
        conflicts: conflicts_from_proto(links.conflicts)?,
        separated: links.separated.into_iter().map(identifier_from_proto).collect(),
        latest: latest_identifiers_from_proto(links.latest),
    })
}

/// Returns `None` if the record has never been involved in a merge.
pub fn record_to_proto(record: &Record) -> Option<stored::LinkRecord> {
    if record.revision == 0 {
        return None;
    }
    let moved = |(id, to): &(ExecutionId, Identifier)| stored::MovedExecution {
        customer: id.customer,
        slot: id.slot,
        run: id.run,
        to: Some(identifier_to_proto(to)),
    };
    let adopted = record.adopted.iter();
    let mut to = stored::LinkRecord {
        revision: record.revision,
        adopted: adopted.map(|(key, revision)| merge_to_proto(key, *revision)).collect(),
        moved: record.moved.iter().map(moved).collect(),
        detaches: record.detaches.clone(),
        ..Default::default()
    };
    match &record.state {
        RecordState::Customer => {}
        RecordState::Frozen(freeze) => to.frozen = Some((**freeze).clone()),
        RecordState::Pointer { to: key, revision } => {
            to.pointer = Some(merge_to_proto(key, *revision))
        }
    }
    Some(to)
}

pub fn record_from_proto(record: Option<stored::LinkRecord>) -> Result<Record, Unreadable> {
    let Some(record) = record else {
        return Ok(Record::default());
    };
    let state = match (record.frozen, record.pointer) {
        (Some(freeze), _) => RecordState::Frozen(Box::new(freeze)),
        (None, None) => RecordState::Customer,
        (None, pointer) => {
            let (to, revision) = merge_from_proto(pointer)?;
            RecordState::Pointer { to, revision }
        }
    };
    let moved = |moved: stored::MovedExecution| {
        let id = ExecutionId { customer: moved.customer, slot: moved.slot, run: moved.run };
        Ok((id, require_identifier(moved.to)?))
    };
    Ok(Record {
        revision: record.revision,
        state,
        adopted: convert_all(record.adopted, |merge| merge_from_proto(Some(merge)))?,
        moved: convert_all(record.moved, moved)?,
        detaches: record.detaches,
    })
}

/// Encodes a signal's routing details, for forwarding to the node that owns the record `to`.
pub fn routing_to_proto(routing: &Routing, to: &Identifier) -> stored::SignalRouting {
    let claim = routing.claim.as_ref();
    stored::SignalRouting {
        claim: claim.map(|claim| merge_to_proto(&claim.identifier, claim.expected)),
        to: Some(identifier_to_proto(to)),
        receipt_only: routing.receipt_only,
        conflicts: routing.conflicts.iter().map(conflict_to_proto).collect(),
    }
}

/// Reads the result of [`routing_to_proto`].
pub fn routing_from_proto(
    routing: stored::SignalRouting,
) -> Result<(Routing, Identifier), Unreadable> {
    let claim = |claim: stored::MergeId| {
        merge_from_proto(Some(claim)).map(|(identifier, expected)| Claim { identifier, expected })
    };
    let read = Routing {
        claim: routing.claim.map(claim).transpose()?,
        receipt_only: routing.receipt_only,
        conflicts: conflicts_from_proto(routing.conflicts)?,
    };
    Ok((read, require_identifier(routing.to)?))
}

/// Encodes a record's [`Answer`] for another node.
pub fn answer_to_proto(answer: Answer) -> stored::RecordAnswer {
    use stored::record_answer::Kind;
    let mut to = stored::RecordAnswer::default();
    let mut describe = |found: ResolvedCustomer| {
        to.packed = pack_for_merge(found.customer, Vec::new(), found.last_at);
        to.revision = found.revision;
    };

    let kind = match answer {
        Answer::Busy => Kind::Busy,
        Answer::Yes => Kind::Yes,
        Answer::No => Kind::No,
        Answer::Unlinked(None) => Kind::Unlinked,
        Answer::Unlinked(Some(found)) => {
            describe(found);
            Kind::Unlinked
        }
        Answer::Done => Kind::Done,
        Answer::Past(page) => {
            to.past = Some(page);
            Kind::Past
        }
        Answer::FirstCopy(receipt) => {
            to.first_copy = receipt.map(|receipt| *receipt);
            Kind::FirstCopy
        }
        Answer::Pointer(key) => {
            to.to = Some(identifier_to_proto(&key));
            Kind::Pointer
        }
        Answer::Customer(found) => {
            describe(found);
            Kind::Customer
        }
        Answer::Refused(reason) => {
            to.reason = reason;
            Kind::Refused
        }
        Answer::Skipped(reason) => {
            to.reason = reason;
            Kind::Skipped
        }
    };
    to.set_kind(kind);
    to
}

/// Reads the result of [`answer_to_proto`].
pub fn answer_from_proto(answer: stored::RecordAnswer) -> Result<Answer, Unreadable> {
    use stored::record_answer::Kind;
    Ok(match answer.kind() {
        Kind::Busy => Answer::Busy,
        Kind::Yes => Answer::Yes,
        Kind::No => Answer::No,
        Kind::Unlinked if answer.packed.is_empty() => Answer::Unlinked(None),
        Kind::Unlinked => Answer::Unlinked(Some(resolved_from_proto(&answer)?)),
        Kind::Done => Answer::Done,
        Kind::Past => Answer::Past(require_field(answer.past, "a page of signals")?),
        Kind::FirstCopy => Answer::FirstCopy(answer.first_copy.map(Box::new)),
        Kind::Pointer => Answer::Pointer(require_identifier(answer.to)?),
        Kind::Customer => Answer::Customer(resolved_from_proto(&answer)?),
        Kind::Refused => Answer::Refused(answer.reason),
        Kind::Skipped => Answer::Skipped(answer.reason),
    })
}

fn resolved_from_proto(answer: &stored::RecordAnswer) -> Result<ResolvedCustomer, Unreadable> {
    let record = unpack_merged(&answer.packed)?;
    Ok(ResolvedCustomer {
        customer: record.customer,
        revision: answer.revision,
        last_at: record.last_at,
    })
}

/// Encodes an action attempt's result, for forwarding to the record that its execution was merged
/// into.
pub fn result_to_proto(
    execution: ExecutionId,
    action: u64,
    attempt: u32,
    result: &AttemptResult,
) -> stored::ForwardedResult {
    use stored::forwarded_result::Kind;
    let (kind, text, next) = match result {
        AttemptResult::Done { detail } | AttemptResult::Completed { detail, .. } => {
            (Kind::Done, detail, 0)
        }
        AttemptResult::Retry { error, next } => (Kind::Retry, error, next.0),
        AttemptResult::Deferred { error, next } => (Kind::Deferred, error, next.0),
        AttemptResult::Postponed { reason, next } => (Kind::Postponed, reason, next.0),
        AttemptResult::Failed { error } => (Kind::Failed, error, 0),
        AttemptResult::Skipped { reason } => (Kind::Skipped, reason, 0),
    };

    stored::ForwardedResult {
        execution: execution.to_string(),
        action,
        attempt,
        kind: kind.into(),
        text: text.clone(),
        next,
        result: match result {
            AttemptResult::Completed { result, .. } => result.to_json().into(),
            _ => Default::default(),
        },
    }
}

/// Reads the result of [`result_to_proto`].
pub fn result_from_proto(result: &stored::ForwardedResult) -> AttemptResult {
    use stored::forwarded_result::Kind;
    let text = result.text.clone();
    let next = Time(result.next);
    match result.kind() {
        Kind::Done => match sojourn_journey::data::value::Value::from_json(&result.result) {
            Ok(result) => AttemptResult::Completed { detail: text, result },
            Err(_) => AttemptResult::Done { detail: text },
        },
        Kind::Retry => AttemptResult::Retry { error: text, next },
        Kind::Deferred => AttemptResult::Deferred { error: text, next },
        Kind::Postponed => AttemptResult::Postponed { reason: text, next },
        Kind::Failed => AttemptResult::Failed { error: text },
        Kind::Skipped => AttemptResult::Skipped { reason: text },
    }
}
