//! Writes a decision's rows for the list of unmatched signals. One signal can have a row for each of its customer's
//! executions, so the fields that they share are encoded once.

use crate::convert::linking::origin_to;
use crate::history::{Note, Waiting};
use crate::shard::decision::Decision;
use crate::wire::Writer;
use bytes::Bytes;
use sojourn_journey::execution::Execution;
use sojourn_proto::stored::cause::Cause;
use std::sync::Arc;

/// Most rows fit in this many bytes.
const USUAL_BYTES: usize = 256;

/// A signal that moved nothing in one execution.
pub(super) struct Unmatched<'a> {
    pub kind: &'a str,
    pub execution: Arc<Execution>,
    /// The signal's ID and source, if it came from the execution's queue.
    pub waited: Option<(String, String)>,
}

/// Adds each row to history as a `stored::UnmatchedSignal`, with the bytes that prost would write.
pub(super) fn note(
    history: &mut Waiting,
    decision: &Decision,
    (index, sub): (u64, u32),
    rows: &[Unmatched<'_>],
) {
    if rows.is_empty() {
        return;
    }
    let encode_signal = |id: &str, source: &str| {
        let mut out = Writer::with_capacity(USUAL_BYTES);
        out.varint(11, decision.at.0.cast_unsigned());
        out.varint(12, decision.occurred.0.cast_unsigned());
        out.bytes(13, id.as_bytes());
        out.bytes(14, source.as_bytes());
        out.finish()
    };
    let cause = match &decision.cause {
        Cause::Signal(signal) => encode_signal(&signal.id, &signal.source),
        _ => encode_signal("", ""),
    };
    let mut out = Writer::with_capacity(USUAL_BYTES);
    out.varint(1, index);
    out.varint(2, sub.into());
    out.bytes(3, decision.workspace.as_bytes());
    out.nested(4, |out| {
        out.bytes(1, decision.customer.name.as_bytes());
        out.bytes(2, decision.customer.value.as_bytes());
    });
    let shared = out.buffer().len();
    for Unmatched {
        kind,
        execution,
        waited,
    } in rows
    {
        out.buffer().truncate(shared);
        out.bytes(5, kind.as_bytes());
        out.bytes(6, execution.journey.as_bytes());
        if let Some(instance) = &execution.instance {
            out.present_bytes(7, instance.as_bytes());
        }
        out.varint(8, execution.run.into());
        out.varint(9, execution.version.into());
        out.bytes(10, execution.visit.stage.as_bytes());
        let waited = waited
            .as_ref()
            .map(|(id, source)| encode_signal(id, source));
        out.buffer()
            .extend_from_slice(waited.as_ref().unwrap_or(&cause));
        if let Some(origin) = origin_to(execution.origin.as_deref()) {
            out.message(15, &origin);
        }
        let bytes = Bytes::copy_from_slice(out.buffer());
        history.unmatched(Note { index, sub, bytes });
    }
}
