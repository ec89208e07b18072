//! Converts a shard's rows to traces, for `Paths.Traces`.

use super::customers::split_by_key;
use super::signals::{EventNamer, step};
use super::source::{Column, LogRequest, LogSource, SignalSource};
use super::stages::decode_ending;
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_node_runtime::errors;
use sojourn_paths::{Definition, Ending, Step, encode_steps};
use sojourn_proto::v1;
use std::collections::HashMap;
use std::sync::Arc;
use tonic::Status;

/// Answers a request for traces from the page of rows that `read` returns.
pub(in crate::paths) fn traces_from_rows(
    request: &v1::TracesRequest,
    read: impl FnOnce(&v1::TableRequest) -> Result<v1::ShardTraces, Status>,
) -> Result<v1::ShardTraces, Status> {
    let text = Some(request.definition_text.as_str()).filter(|text| !text.is_empty());
    let marks = text
        .map(Definition::read)
        .transpose()
        .map_err(|why| errors::invalid_field("definition_text", why))?;
    let source = SignalSource {
        keys: request.keys.clone(),
        ..SignalSource::of_definition(marks.map(Arc::new).as_ref())
    };
    let variables = request.keys.iter().flat_map(|keys| &keys.variables);
    let variables = Vec::from_iter(variables.map(|text| Column::for_expression(text)));
    let wanted = LogRequest {
        source: LogSource::Signals(source.clone()),
        columns: variables.iter().cloned().collect(),
        since: None,
    };
    let mut needs = wanted.requirements();
    needs.stages = !request.journey.is_empty();

    let mut shard = read(&needs.to_wire())?;
    let page = shard.table.take().unwrap_or_default();
    let names = std::mem::take(&mut shard.types);

    let mut converter = TraceConverter {
        request,
        names: &names,
        naming: EventNamer::new(&source, &needs),
        with_start: source.start_column().is_some(),
        variables: variables.iter().map(|column| needs.index(column)).collect(),
        numbers: HashMap::new(),
        shard,
    };
    for (hash, rows) in page.hashes.iter().zip(&page.rows) {
        split_by_key(Rows(rows), |rows| converter.convert_record(*hash, rows));
    }
    Ok(converter.shard)
}

struct TraceConverter<'a> {
    request: &'a v1::TracesRequest,
    /// The names in the rows.
    names: &'a [String],
    naming: EventNamer<'a>,
    with_start: bool,
    /// The column of each requested variable.
    variables: Vec<Option<usize>>,
    /// The numbers of the names in the traces.
    numbers: HashMap<String, u32>,
    shard: v1::ShardTraces,
}

impl<'a> TraceConverter<'a> {
    fn name(&self, number: u32) -> &'a str {
        self.names.get((number as usize).wrapping_sub(1)).map_or("", String::as_str)
    }

    fn intern_name(&mut self, name: &str) -> u32 {
        *self.numbers.entry(name.to_owned()).or_insert_with(|| {
            self.shard.types.push(name.to_owned());
            self.shard.types.len() as u32
        })
    }

    fn convert_record(&mut self, hash: u64, mut rows: Rows<'_>) {
        let Some(Row::Customer { identifier, name }) = rows.next() else {
            return;
        };
        let blank = v1::CustomerTrace {
            customer: name.to_owned(),
            identifier: identifier.to_owned(),
            hash,
            path: 1,
            ..Default::default()
        };

        let request = self.request;
        let mut has_signals = false;
        let mut signals = blank.clone();
        let mut steps = Vec::<Step>::new();
        let mut linked = Vec::new();
        let mut path = 0;
        while let Some(row) = rows.next() {
            match row {
                Row::Linked(other) => linked.push(other),
                Row::Signal { name, time, values } if self.naming.is_in_logs(values) => {
                    has_signals = true;
                    if request.journey.is_empty()
                        && let Some((name, start)) = self.naming.name(self.name(name), values)
                    {
                        steps.push(Step {
                            start: start.unwrap_or(time),
                            ..step(self.intern_name(&name), time)
                        });
                    }
                    let rank =
                        (steps.len() - steps.partition_point(|step| step.time < time)) as u32;
                    for (variable, wanted) in (0..).zip(&self.variables) {
                        let found = values.filter(|(column, _)| Some(*column) == *wanted);
                        signals.changes.extend(found.map(|(_, text)| v1::VariableChange {
                            variable,
                            time,
                            rank,
                            value: text.to_owned(),
                        }));
                    }
                }
                Row::Execution { journey, id, version, .. }
                    if self.name(journey) == request.journey =>
                {
                    path += 1;
                    let mut trace = v1::CustomerTrace { path, version, ..blank.clone() };
                    if request.paging.as_ref().is_some_and(|paging| paging.links) {
                        trace.execution = id.to_string();
                    }
                    if request.version == 0 || [0, request.version].contains(&version) {
                        self.convert_execution(trace, rows);
                    }
                }
                _ => {}
            }
        }

        if !linked.is_empty() {
            let key = Some(v1::Identifier { name: blank.identifier, value: blank.customer });
            self.shard.linked.push(v1::LinkedRecords { key, hash, linked });
        }
        signals.trace = encode_steps(steps, self.with_start).into();
        if request.journey.is_empty() {
            if has_signals {
                self.shard.customers.push(signals);
            }
        } else if !signals.changes.is_empty() {
            self.shard.signals.push(signals);
        }
    }

    fn convert_execution(&mut self, mut trace: v1::CustomerTrace, rows: Rows<'_>) {
        let mut visits = Vec::<Step>::new();
        let mut details = Vec::new();
        let mut moved_at = None;
        for row in rows {
            match row {
                Row::Visit { name, time, .. } => {
                    moved_at = Some(time);
                    visits.push(step(name, visits.last().map_or(time, |last| last.time.max(time))));
                }
                Row::Detail { name, time } if self.request.details => {
                    details.push(step(name, time))
                }
                Row::Continued(name) => {
                    visits.last_mut().into_iter().for_each(|current| current.activity = name)
                }
                Row::Variable(values) if decode_ending(values) > Ending::InProgress => {
                    trace.ended_at = moved_at
                }
                Row::Execution { .. } => break,
                _ => {}
            }
        }

        visits.append(&mut details);
        visits.sort_by_key(|step| step.time);
        for step in &mut visits {
            step.activity = self.intern_name(self.name(step.activity));
        }
        trace.trace = encode_steps(visits, false).into();
        self.shard.customers.push(trace);
    }
}
