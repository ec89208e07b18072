//! Encodes routing instructions and answers for their way between nodes.

use crate::convert::linking::{
    conflict_to_proto, conflicts_from_proto, merge_from_proto, merge_to_proto, require_identifier,
};
use crate::convert::reason::{skip_code_to_proto, skip_reason_from_proto};
use crate::convert::value::identifier_to_proto;
use crate::convert::{Unreadable, require_field};
use crate::request::linking::{Answer, Claim, ResolvedCustomer, Routing};
use crate::shard::replica::customer::{pack_for_merge, unpack_merged};
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::stored;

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
            to.reason = reason.to_string();
            to.skip_code = skip_code_to_proto(reason.stored_code());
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
        Kind::Skipped => Answer::Skipped(skip_reason_from_proto(answer.skip_code(), answer.reason)),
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
