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

/// A signal that reached an execution but matched no transition.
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

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;
    use sojourn_journey::event::{Event, EventKind};
    use sojourn_journey::identifier::Origin;
    use sojourn_proto::{stored, v1};

    #[test]
    fn rows_are_written_exactly_as_prost_writes_them() {
        let customer = Some(v1::Identifier {
            name: "id".into(),
            value: "ann".into(),
        });
        let message = stored::Decision {
            id: Some(stored::DecisionId::default()),
            workspace: "shop".into(),
            customer: customer.clone(),
            at: 9,
            occurred: -1,
            cause: Some(stored::Cause {
                cause: Some(Cause::Release(stored::ReleaseCause::default())),
            }),
            ..Default::default()
        };
        let decision = Decision::decode(&message.encode_to_vec().into()).unwrap();
        let key = decision.customer.clone();
        let what = EventKind::Started {
            journey: "cart".into(),
            version: 3,
            customer: key.clone(),
            instance: Some("a".into()),
            run: 2,
            stage: "open".into(),
        };
        let start = Event {
            number: 0,
            at: decision.at,
            occurred: decision.at,
            what,
        };
        let mut execution = Execution::begin(&start).unwrap();
        execution.origin = Some(Box::new(Origin { key, run: 1 }));
        let row = || Unmatched {
            kind: "web.viewed",
            execution: Arc::new(execution.clone()),
            waited: Some(("s1".into(), "web".into())),
        };
        let mut history = Waiting::default();
        note(&mut history, &decision, (300, 4), &[row(), row()]);

        let expected = stored::UnmatchedSignal {
            index: 300,
            sub: 4,
            workspace: "shop".into(),
            customer: customer.clone(),
            r#type: "web.viewed".into(),
            journey: "cart".into(),
            instance: Some("a".into()),
            run: 2,
            version: 3,
            stage: "open".into(),
            at: 9,
            occurred: -1,
            signal_id: "s1".into(),
            source: "web".into(),
            origin: Some(stored::Origin {
                key: customer,
                run: 1,
            }),
        };
        let written = history.unmatched_before((301, 0), 10);
        let written = Vec::from_iter(written.iter().map(|row| row.bytes.to_vec()));
        assert_eq!(written, vec![expected.encode_to_vec(); 2]);
    }
}
