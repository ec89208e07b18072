//! Fills a table from traces while some node runs a release that cannot send rows.
//!
//! Traces have either signals or the stages of one journey, so each needs its own table. They don't
//! say which signals reached an execution, so it sees all that arrived on its record while it ran.

use super::source::{Column, LogSource, TableRequirements};
use sojourn_engine::table::rows::{Row, Values, put_value};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_node_runtime::errors;
use sojourn_paths::steps;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::{Code, Status};

/// The traces that fill a table.
#[derive(Clone, Default, PartialEq, Eq)]
pub(in crate::paths) struct TraceFallback {
    /// Empty for signals.
    journey: String,
    details: bool,
}

pub(in crate::paths) fn upgrading_error() -> Status {
    let text = "a node runs an earlier version, which cannot provide what this report needs; try again after the upgrade";
    errors::with_reason(Code::Unavailable, "upgrading", text)
}

impl TraceFallback {
    pub fn for_source(source: &LogSource) -> TraceFallback {
        match source {
            LogSource::Stages(stages) => {
                TraceFallback { journey: stages.journey.clone(), details: stages.details }
            }
            _ => TraceFallback::default(),
        }
    }

    /// Returns the request for the traces, without its workspace and paging.
    pub fn request(&self, needs: &TableRequirements) -> Result<v1::TracesRequest, Status> {
        let expression = |column: &Column| match column {
            Column::Field(field) => Some(field_expression(field)),
            Column::Expression(text) | Column::Condition(text, _) => Some(text.clone()),
            _ => None,
        };
        let variables: Option<Vec<String>> = needs.columns.iter().map(expression).collect();
        let variables = variables
            .filter(|_| needs.goal.is_none())
            .filter(|_| !needs.messages && needs.stages != self.journey.is_empty())
            .ok_or_else(upgrading_error)?;
        Ok(v1::TracesRequest {
            journey: self.journey.clone(),
            details: self.details,
            keys: (!variables.is_empty())
                .then(|| v1::SignalKeys { variables, ..Default::default() }),
            ..Default::default()
        })
    }

    /// Replaces the traces on a page with rows.
    pub fn convert_traces_to_rows(&self, shard: &mut v1::ShardTraces, with_links: bool) {
        let mut records: BTreeMap<u64, Vec<u8>> = BTreeMap::new();
        for links in std::mem::take(&mut shard.linked).iter().filter(|_| with_links) {
            let key = links.key.clone().unwrap_or_default();
            let rows = record_buffer(&mut records, links.hash, &key.name, &key.value);
            links.linked.iter().for_each(|hash| Row::Linked(*hash).write(rows));
        }
        let changes: BTreeMap<u64, _> = std::mem::take(&mut shard.signals)
            .into_iter()
            .map(|record| (record.hash, record.changes))
            .collect();
        shard.types.push(self.journey.clone());
        for trace in std::mem::take(&mut shard.customers) {
            let rows = record_buffer(&mut records, trace.hash, &trace.identifier, &trace.customer);
            if self.journey.is_empty() {
                write_signal_rows(&trace, rows)
            } else {
                let changes = changes.get(&trace.hash).map_or(&[][..], Vec::as_slice);
                write_execution_rows(&trace, changes, &shard.types, rows);
            }
        }
        let (hashes, rows) =
            records.into_iter().map(|(hash, rows)| (hash, bytes::Bytes::from(rows))).unzip();
        shard.table = Some(v1::TablePage { hashes, rows });
    }
}

/// A dot may separate levels or be part of a key.
fn field_expression(field: &str) -> String {
    let index = |key: &str| format!("[{}]", serde_json::Value::from(key));
    let whole = format!("signal.data{}", index(field));
    if !field.contains('.') {
        return whole;
    }
    let nested: String = field.split('.').map(index).collect();
    let key = serde_json::Value::from(field);
    format!("{key} in signal.data ? {whole} : signal.data{nested}")
}

fn record_buffer<'a>(
    records: &'a mut BTreeMap<u64, Vec<u8>>,
    hash: u64,
    identifier: &str,
    name: &str,
) -> &'a mut Vec<u8> {
    records.entry(hash).or_insert_with(|| {
        let mut rows = Vec::new();
        Row::Customer { identifier, name }.write(&mut rows);
        rows
    })
}

fn encode_values<'a>(changes: impl Iterator<Item = &'a v1::VariableChange>) -> Vec<u8> {
    let mut values = Vec::new();
    changes.for_each(|change| put_value(&mut values, change.variable as usize, &change.value));
    values
}

/// The values of a release that sends only the newest.
fn encode_newest_values(trace: &v1::CustomerTrace) -> Vec<u8> {
    let mut values = Vec::new();
    for (column, text) in trace.values.iter().enumerate() {
        put_value(&mut values, column, text);
    }
    values
}

fn write_signal_rows(trace: &v1::CustomerTrace, rows: &mut Vec<u8>) {
    let mut changes = trace.changes.iter().peekable();
    let mut earlier = encode_newest_values(trace);
    let mut moment = (i64::MIN, 0);
    for step in steps(&trace.trace) {
        let name = step.activity;
        let time = step.time;
        moment = (time, if moment.0 == time { moment.1 + 1 } else { 1 });
        earlier.extend(encode_values(std::iter::from_fn(|| {
            changes.next_if(|c| (c.time, c.rank) < moment)
        })));
        if !earlier.is_empty() {
            Row::Omitted { time, values: Values(&earlier) }.write(rows);
            earlier.clear();
        }
        let own =
            encode_values(std::iter::from_fn(|| changes.next_if(|c| (c.time, c.rank) == moment)));
        Row::Signal { name, time, values: Values(&own) }.write(rows);
    }
}

/// The journey is the last of `names`.
fn write_execution_rows(
    trace: &v1::CustomerTrace,
    changes: &[v1::VariableChange],
    names: &[String],
    rows: &mut Vec<u8>,
) {
    let started = steps(&trace.trace).next().map_or(0, |step| step.time);
    let unknown = ExecutionId { customer: trace.hash, slot: 0, run: trace.path };
    let header = Row::Execution {
        journey: names.len() as u32,
        id: trace.execution.parse().unwrap_or(unknown),
        version: trace.version,
        time: started,
    };
    header.write(rows);

    let input = |time, values: Vec<u8>, rows: &mut Vec<u8>| {
        Row::Input { time, values: Values(&values) }.write(rows)
    };
    input(i64::MIN, encode_newest_values(trace), rows);

    // A continuation may have received signals before its first move.
    let since = if trace.version == 0 { i64::MIN } else { started };
    let during = since..=trace.ended_at.unwrap_or(i64::MAX);
    let mut changes = changes.iter().filter(|c| during.contains(&c.time)).peekable();
    for step in steps(&trace.trace) {
        let name = step.activity;
        let time = step.time;
        if names.get((name as usize).wrapping_sub(1)).is_some_and(|name| name.starts_with('(')) {
            Row::Detail { name, time }.write(rows);
            continue;
        }
        for until in [time - 1, time] {
            let due = encode_values(std::iter::from_fn(|| changes.next_if(|c| c.time <= until)));
            input(until, due, rows);
        }
        Row::Visit { name, time, is_caused: true }.write(rows);
    }
    input(i64::MAX, encode_values(changes), rows);
}
