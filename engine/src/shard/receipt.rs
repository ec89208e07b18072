//! Builds a signal's receipt from its record, so that a duplicate can get the original receipt for
//! as long as the record exists.

use super::decision::{Decision, DecisionPart};
use crate::convert::event::fate_to_proto;
use crate::convert::reason::add_notes;
use crate::convert::value::identifier_to_proto;
use crate::request::CustomerInput;
use bytes::Bytes;
use sojourn_proto::{stored, v1};
use std::sync::Arc;

/// The note on a duplicate whose content differs from the original's.
pub const REUSED_ID_NOTE: &str =
    "an earlier signal with this id had different content; this one was ignored";

/// The receipt of an applied decision.
pub fn from_decision(decision: &Decision, shard: u16, index: u64) -> v1::Receipt {
    let parts = decision.parts.iter().map(|p| v1::ReceiptPart {
        journey: p.journey.clone(),
        ..part_without_journey_name(decision, p)
    });
    with_parts(decision, shard, index, parts.collect())
}

/// Like [`from_decision`], but moves the journeys' names into the receipt if nothing else holds the
/// decision.
pub(super) fn from_owned_decision(
    mut decision: Arc<Decision>,
    shard: u16,
    index: u64,
) -> v1::Receipt {
    let Some(decision) = Arc::get_mut(&mut decision) else {
        return from_decision(&decision, shard, index);
    };
    let mut parts =
        Vec::from_iter(decision.parts.iter().map(|p| part_without_journey_name(decision, p)));
    for (to, from) in parts.iter_mut().zip(&mut decision.parts) {
        to.journey = std::mem::take(&mut from.journey);
    }
    with_parts(decision, shard, index, parts)
}

fn with_parts(
    decision: &Decision,
    shard: u16,
    index: u64,
    parts: Vec<v1::ReceiptPart>,
) -> v1::Receipt {
    let (signal_id, source) = match &decision.cause {
        stored::cause::Cause::Signal(s) => (s.id.clone(), s.source.clone()),
        stored::cause::Cause::Command(c) => (c.id.clone(), String::new()),
        _ => (String::new(), String::new()),
    };

    let mut receipt = v1::Receipt {
        signal_id,
        source,
        customer: Some(identifier_to_proto(&decision.customer)),
        decision: decision.id.to_string(),
        position: Some(v1::Position { shard: shard.into(), index }),
        at: decision.at.0,
        occurred: decision.occurred.0,
        // `no_match` can also be true for a known customer, for example if the signal names another
        // instance.
        no_match: decision.parts.is_empty() && is_signal(decision),
        duplicate: false,
        content_differs: false,
        time_ahead: decision.time_ahead,
        parts,
        notes: Vec::new(),
        note_codes: Vec::new(),
    };
    add_notes(&mut receipt, &decision.notes);
    receipt
}

/// The signal and the receipt of an encoded decision, unless it is unreadable or has another cause.
pub fn decode_signal_and_receipt(
    record: &Bytes,
    position: v1::Position,
) -> Option<(v1::Signal, v1::Receipt)> {
    let decision = Decision::decode(record).ok()?;
    let receipt = from_decision(&decision, position.shard.try_into().ok()?, position.index);
    match decision.cause {
        stored::cause::Cause::Signal(signal) => Some((signal, receipt)),
        _ => None,
    }
}

/// Whether a decision records an input's signal as it was sent, apart from the flags that are
/// never stored.
pub(super) fn stores_signal_unchanged(decision: &Decision, input: &CustomerInput) -> bool {
    let stored::cause::Cause::Signal(recorded) = &decision.cause else { return false };
    let CustomerInput::Signal { sent, .. } = input else { return false };
    let v1::Signal { exact_time, unless_erased, .. } = **sent;
    let with_flags = || v1::Signal { exact_time, unless_erased, ..recorded.clone() };
    *recorded == **sent || ((exact_time || unless_erased) && with_flags() == **sent)
}

fn is_signal(decision: &Decision) -> bool {
    matches!(decision.cause, stored::cause::Cause::Signal(_))
}

fn part_without_journey_name(decision: &Decision, part: &DecisionPart) -> v1::ReceiptPart {
    let execution = if part.run == 0 {
        String::new()
    } else {
        decision.execution_id(part).text().as_str().to_owned()
    };
    v1::ReceiptPart {
        execution,
        journey: String::new(),
        instance: part.instance.clone().unwrap_or_default(),
        run: part.origin.as_ref().map_or(part.run, |origin| origin.run),
        fate: Some(fate_to_proto(part.fate())),
    }
}

/// Turns the original receipt into that of a duplicate.
pub fn into_duplicate(mut first: v1::Receipt, content_differs: bool) -> v1::Receipt {
    first.duplicate = true;
    first.content_differs = content_differs;
    first.notes.extend(content_differs.then(|| REUSED_ID_NOTE.to_owned()));
    first
}
