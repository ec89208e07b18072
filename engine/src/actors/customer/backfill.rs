//! Detects that a backfilled signal repeats an event which the customer already has under another
//! ID, such as an exported order that a webhook has brought.

use super::past::PastSignalReader;
use super::state::PendingState;
use crate::past::PastSignalScan;
use crate::request::{CustomerInput, Reply};
use sojourn_journey::customers::activity::HistoryCollector;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::Moment;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// How much earlier than a backfilled signal another report of its event may be dated. Exports give
/// days without times, and times without zones.
const TIME_MARGIN: Span = Span::from_seconds(2 * 86_400);

/// If the input is a backfilled signal whose event the customer already has, returns its receipt.
pub(super) async fn duplicate_receipt(
    state: &PendingState,
    input: &CustomerInput,
) -> Result<Option<v1::Receipt>, Reply> {
    let CustomerInput::Signal { signal, sent, .. } = input else { return Ok(None) };
    let Some((backfill, time)) = sent.backfill.as_deref().zip(signal.time) else { return Ok(None) };
    if state.unerased_record().is_none() {
        return Ok(None);
    }

    state.await_decision(state.last_decision()).await;
    let record = state.record_with_trace()?;
    let search = SameEventSearch {
        backfill: backfill.clone(),
        since: time.plus(Span(-TIME_MARGIN.0)),
        is_found: false,
    };
    let scan = PastSignalScan::new(search, &record.customer, false);
    let scan = PastSignalReader::new(state).read_all(scan, &record).await?;

    let moment = Moment::for_signal(signal, state.next_decision_time());
    Ok(scan.collector.is_found.then(|| v1::Receipt {
        duplicate: true,
        position: None,
        ..state.unrecorded_receipt(sent, moment, &[])
    }))
}

/// Looks for a signal that a [`v1::Backfill`] describes.
struct SameEventSearch {
    backfill: v1::Backfill,
    /// The data of earlier signals is not read. Rows are imported in time order, so the trace
    /// usually shows that there is nothing to read.
    since: Time,
    is_found: bool,
}

impl HistoryCollector for SameEventSearch {
    fn needed_signal_types(&self) -> BTreeMap<String, Time> {
        self.backfill.types.iter().map(|kind| (kind.clone(), self.since)).collect()
    }

    fn needs_merged_records(&self, customer: &Customer) -> bool {
        self.backfill.types.iter().any(|kind| customer.may_have_merged(kind))
    }

    fn add(&mut self, _kind: &str, _time: Time, signal: Option<&Signal>) {
        let Some(signal) = signal else { return };
        self.is_found |= self.backfill.fields.iter().all(|field| {
            let text = signal.data.get(&field.name).map(Value::to_text).unwrap_or_default();
            field.values.contains(&text)
        });
    }
}
