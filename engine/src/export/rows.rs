//! The columns of each exported table, and the rows that a selection keeps. docs/measure/export.md
//! explains the columns.

use crate::convert::linking::link_from_proto;
use crate::convert::{Unreadable, require_field};
use crate::messages;
use crate::shard::decision::Decision;
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::contact::reader::strip_display_name;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{Cause, Event, EventKind};
use sojourn_journey::executions::execution::{Execution, Status};
use sojourn_proto::stored::{self, link_step::Step};
use sojourn_proto::v1::export_column::Type;
use sojourn_proto::v1::value::Kind;
use sojourn_proto::v1::{self, ExportRow, ExportSelection, ExportTable};

const SIGNAL_COLUMNS: &[(&str, Type)] = &[
    ("row_id", Type::Text),
    ("signal_id", Type::Text),
    ("source", Type::Text),
    ("type", Type::Text),
    ("occurred_at", Type::Time),
    ("received_at", Type::Time),
    ("identifier", Type::Text),
    ("customer", Type::Text),
    ("identifiers", Type::Json),
    ("data", Type::Json),
    ("attributes", Type::Json),
    ("execution_ids", Type::Json),
    ("imported", Type::Bool),
];

/// The first columns of both visits and executions.
const EXECUTION_KEY_COLUMNS: &[(&str, Type)] = &[
    ("execution_id", Type::Text),
    ("journey", Type::Text),
    ("version", Type::Integer),
    ("identifier", Type::Text),
    ("customer", Type::Text),
    ("instance", Type::Text),
];

const VISIT_COLUMNS: &[(&str, Type)] = &[
    ("visit", Type::Integer),
    ("stage", Type::Text),
    ("state", Type::Text),
    ("entered_at", Type::Time),
    ("left_at", Type::Time),
    ("duration_s", Type::Float),
    ("next_stage", Type::Text),
    ("left_by", Type::Text),
    ("transition", Type::Text),
];

const EXECUTION_COLUMNS: &[(&str, Type)] = &[
    ("run", Type::Integer),
    ("status", Type::Text),
    ("stage", Type::Text),
    ("outcome", Type::Text),
    ("visits", Type::Integer),
    ("started_at", Type::Time),
    ("entered_at", Type::Time),
    ("ended_at", Type::Time),
    ("duration_s", Type::Float),
    ("goal_at", Type::Time),
    ("overdue", Type::Bool),
    ("stalled", Type::Bool),
    ("incident", Type::Bool),
    ("variables", Type::Json),
    ("experiments", Type::Json),
    ("goal_in_time", Type::Bool),
];

const MERGE_COLUMNS: &[(&str, Type)] = &[
    ("row_id", Type::Text),
    ("change", Type::Text),
    ("changed_at", Type::Time),
    ("identifier", Type::Text),
    ("customer", Type::Text),
    ("into_identifier", Type::Text),
    ("into_customer", Type::Text),
];

const MESSAGE_COLUMNS: &[(&str, Type)] = &[
    ("row_id", Type::Text),
    ("message_id", Type::Text),
    ("type", Type::Text),
    ("occurred_at", Type::Time),
    ("identifier", Type::Text),
    ("customer", Type::Text),
    ("execution_id", Type::Text),
    ("journey", Type::Text),
    ("version", Type::Integer),
    ("place", Type::Text),
    ("broadcast", Type::Text),
    ("class", Type::Text),
    ("channel", Type::Text),
    ("address", Type::Text),
    ("template", Type::Text),
    ("template_revision", Type::Integer),
    ("language", Type::Text),
    ("subject", Type::Text),
    ("reason", Type::Text),
];

/// The columns of a table. The node that serves an export adds the value of the last one,
/// `exported_at`.
pub fn columns(table: ExportTable) -> Vec<v1::ExportColumn> {
    let own = match table {
        ExportTable::Unspecified => Vec::new(),
        ExportTable::Signals => SIGNAL_COLUMNS.to_vec(),
        ExportTable::Visits => [EXECUTION_KEY_COLUMNS, VISIT_COLUMNS].concat(),
        ExportTable::Executions => [EXECUTION_KEY_COLUMNS, EXECUTION_COLUMNS].concat(),
        ExportTable::Merges => MERGE_COLUMNS.to_vec(),
        ExportTable::Messages => MESSAGE_COLUMNS.to_vec(),
    };
    own.into_iter()
        .chain([("exported_at", Type::Time)])
        .map(|(name, kind)| v1::ExportColumn { name: name.to_owned(), r#type: kind.into() })
        .collect()
}

const NULL: Kind = Kind::Null(0);

fn text_cell(value: &str) -> Kind {
    Kind::String(value.to_owned())
}

fn optional_cell(value: &str) -> Kind {
    if value.is_empty() { NULL } else { text_cell(value) }
}

fn time_cell(value: Time) -> Kind {
    Kind::Timestamp(value.0)
}

/// The duration in seconds. As in reports, it is zero if out-of-order signals put the end before
/// the start.
fn duration_cell(start: Time, end: Time) -> Kind {
    Kind::Double(end.since(start).0.max(0) as f64 / 1e6)
}

fn json_object_cell(json: &[u8]) -> Kind {
    match json {
        [] => text_cell("{}"),
        json => text_cell(&String::from_utf8_lossy(json)),
    }
}

fn row(cells: impl IntoIterator<Item = Kind>) -> ExportRow {
    let values = cells.into_iter().map(|kind| v1::Value { kind: Some(kind) });
    ExportRow { values: values.collect() }
}

fn is_in_period(selection: &ExportSelection, time: Time) -> bool {
    selection.since.is_none_or(|since| time.0 >= since)
        && selection.until.is_none_or(|until| time.0 < until)
}

fn has_journey(selection: &ExportSelection, journey: &String) -> bool {
    selection.journeys.is_empty() || selection.journeys.contains(journey)
}

fn has_type(selection: &ExportSelection, kind: &str) -> bool {
    let matches = |pattern: &String| match pattern.strip_suffix('*') {
        Some(prefix) => kind.starts_with(prefix),
        None => kind == pattern,
    };
    selection.types.is_empty() || selection.types.iter().any(matches)
}

/// The selected signals or merges of one decision. `id` identifies the decision in the cluster.
pub(super) fn from_decision(
    selection: &ExportSelection,
    id: &str,
    decision: &Decision,
) -> Result<Vec<ExportRow>, Unreadable> {
    use stored::cause::Cause;
    match (selection.table(), &decision.cause) {
        (ExportTable::Signals, Cause::Signal(sent)) => {
            Ok(signal_row(selection, id, decision, sent).into_iter().collect())
        }
        (ExportTable::Merges, Cause::Link(step)) if is_in_period(selection, decision.at) => {
            merge_rows(id, decision.at, step)
        }
        _ => Ok(Vec::new()),
    }
}

fn signal_row(
    selection: &ExportSelection,
    id: &str,
    decision: &Decision,
    sent: &v1::Signal,
) -> Option<ExportRow> {
    let reached = || decision.parts.iter().filter(|p| !p.events.is_empty());
    let is_selected = is_in_period(selection, decision.occurred)
        && has_type(selection, &sent.r#type)
        && (selection.journeys.is_empty() || reached().any(|p| has_journey(selection, &p.journey)));
    if !is_selected {
        return None;
    }

    let identifiers =
        sent.identifiers.iter().map(|i| serde_json::json!({ "name": i.name, "value": i.value }));
    let executions = reached().map(|part| decision.execution_id(part).to_string());
    Some(row([
        text_cell(id),
        text_cell(&sent.id),
        text_cell(&sent.source),
        text_cell(&sent.r#type),
        time_cell(decision.occurred),
        time_cell(decision.at),
        text_cell(&decision.customer.name),
        text_cell(&decision.customer.value),
        Kind::String(serde_json::Value::from_iter(identifiers).to_string()),
        json_object_cell(&sent.data),
        json_object_cell(&sent.attributes),
        Kind::String(serde_json::Value::from_iter(executions).to_string()),
        Kind::Bool(sent.history() != v1::History::Unspecified),
    ]))
}

fn merge_rows(id: &str, at: Time, step: &stored::LinkStep) -> Result<Vec<ExportRow>, Unreadable> {
    let (change, link) = match &step.step {
        Some(Step::Adopt(adopt)) => ("linked", adopt.link.as_ref()),
        // The first link is the one that was undone. The others are identifiers that leave along
        // with it.
        Some(Step::Unlink(unlink)) => ("unlinked", unlink.links.first()),
        _ => return Ok(Vec::new()),
    };
    let link = link_from_proto(require_field(link.cloned(), "the link of a merge")?)?;
    Ok(vec![row([
        text_cell(id),
        text_cell(change),
        time_cell(at),
        text_cell(&link.identifier.name),
        text_cell(&link.identifier.value),
        text_cell(&link.into.name),
        text_cell(&link.into.value),
    ])])
}

/// The row of a message's event, if it is selected.
pub(super) fn message_row(
    selection: &ExportSelection,
    decision: &Decision,
    event: &v1::MessageEvent,
) -> Option<ExportRow> {
    let kind = messages::type_of(event);
    let occurred = Time(event.time);
    if !is_in_period(selection, occurred)
        || !has_type(selection, kind)
        || !has_journey(selection, &event.journey)
    {
        return None;
    }

    let number = |value: u64| {
        if value == 0 { NULL } else { Kind::Int64(value.cast_signed()) }
    };
    Some(row([
        Kind::String(messages::event_id(decision, event)),
        text_cell(&event.id),
        text_cell(kind),
        time_cell(occurred),
        text_cell(&decision.customer.name),
        text_cell(&decision.customer.value),
        optional_cell(messages::execution_of(event)),
        text_cell(&event.journey),
        number(event.version.into()),
        optional_cell(&event.place),
        broadcast::broadcast_of_journey(&event.journey).map_or(NULL, text_cell),
        optional_cell(&event.class),
        text_cell(&event.channel),
        optional_cell(strip_display_name(&event.to)),
        optional_cell(&event.template),
        number(event.template_revision),
        optional_cell(&event.language),
        optional_cell(&event.subject),
        optional_cell(&event.reason),
    ]))
}

fn execution_key_cells(workspace: &str, e: &Execution) -> [Kind; 6] {
    [
        Kind::String(e.id(workspace).to_string()),
        text_cell(&e.journey),
        Kind::Int64(e.version.into()),
        text_cell(&e.customer.name),
        text_cell(&e.customer.value),
        e.instance.as_deref().map_or(NULL, text_cell),
    ]
}

/// How a visit ends.
#[derive(Clone, Copy)]
pub(super) enum VisitEnd<'a> {
    /// The visit is still in progress.
    Open,
    /// The visit ended with this `Moved` or `Ended` event.
    By(&'a Event),
}

/// The row of an execution's current visit, if it is selected.
pub(super) fn visit_row(
    selection: &ExportSelection,
    workspace: &str,
    e: &Execution,
    end: VisitEnd<'_>,
) -> Option<ExportRow> {
    let entered = e.visit.began.occurred;
    if !has_journey(selection, &e.journey) || !is_in_period(selection, entered) {
        return None;
    }

    let (state, left, next, by, place) = match end {
        VisitEnd::Open => ("current", None, "", "", ""),
        VisitEnd::By(event) => match &event.what {
            EventKind::Moved { to, cause, .. } => {
                let left = Some(event.occurred);
                ("left", left, to.as_str(), cause_label(cause), cause.place())
            }
            EventKind::Ended { status, .. } if *status != Status::Completed => {
                ("left", Some(event.occurred), "", status.word(), "")
            }
            _ => ("final", None, "", "", ""),
        },
    };

    Some(row(execution_key_cells(workspace, e).into_iter().chain([
        Kind::Int64(e.visit.number.into()),
        text_cell(&e.visit.stage),
        text_cell(state),
        time_cell(entered),
        left.map_or(NULL, time_cell),
        left.map_or(NULL, |left| duration_cell(entered, left)),
        optional_cell(next),
        optional_cell(by),
        optional_cell(place),
    ])))
}

pub(crate) fn cause_label(cause: &Cause) -> &'static str {
    match cause {
        Cause::Signal { .. } => "signal",
        Cause::Condition { .. } => "condition",
        Cause::Timer { .. } => "timer",
        Cause::Deadline { .. } => "deadline",
        Cause::Split { .. } => "split",
        Cause::Override(_) => "override",
    }
}

/// The row of an execution, if it is selected.
pub(super) fn execution_row(
    selection: &ExportSelection,
    workspace: &str,
    e: &Execution,
) -> Option<ExportRow> {
    let started = e.started.occurred;
    if !has_journey(selection, &e.journey) || !is_in_period(selection, started) {
        return None;
    }

    let ended = e.ended.map(|ended| ended.occurred);
    // An execution's own group is listed before any that it inherited in a merge. Reverse the list,
    // so that its own group wins in the map.
    let groups =
        e.experiments.iter().rev().map(|a| (a.split.clone(), Value::String(a.group.clone())));

    let cells = execution_key_cells(workspace, e).into_iter().chain([
        Kind::Int64(e.public_run_number().into()),
        text_cell(e.status.word()),
        text_cell(&e.visit.stage),
        e.outcome.as_deref().map_or(NULL, text_cell),
        Kind::Int64(e.visit.number.into()),
        time_cell(started),
        time_cell(e.visit.began.occurred),
        ended.map_or(NULL, time_cell),
        ended.map_or(NULL, |ended| duration_cell(started, ended)),
        e.goal.map_or(NULL, time_cell),
        Kind::Bool(e.overdue),
        Kind::Bool(e.stalled),
        Kind::Bool(e.incident.is_some()),
        Kind::String(Value::Map(e.own_variables().clone()).to_json()),
        Kind::String(Value::Map(groups.collect()).to_json()),
        e.goal_in_time.map_or(NULL, Kind::Bool),
    ]);
    Some(row(cells))
}
