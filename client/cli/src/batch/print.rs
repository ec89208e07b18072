//! Prints batches and their results, as text or JSON.

use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1::{self, batch_operation::Operation};

fn enum_suffix(name: &str) -> String {
    name.rsplit('_').next().unwrap_or(name).to_lowercase()
}

pub(super) fn state_name(batch: &v1::Batch) -> String {
    enum_suffix(batch.state().as_str_name())
}

fn outcome_name(outcome: v1::BatchOutcome) -> String {
    enum_suffix(outcome.as_str_name())
}

/// The number of executions that have a result.
pub(super) fn processed_count(batch: &v1::Batch) -> u64 {
    let counts = batch.counts.unwrap_or_default();
    counts.done + counts.skipped + counts.refused + counts.cancelled
}

/// An operation's name, its description and its options.
fn describe_operation(batch: &v1::Batch) -> (&'static str, String, Value) {
    let plain = |name: &'static str| (name, name.to_owned(), json!({}));
    match batch.operation.as_ref().and_then(|o| o.operation.as_ref()) {
        None => plain("unknown"),
        Some(Operation::Hold(_)) => plain("hold"),
        Some(Operation::Resume(_)) => plain("resume"),
        Some(Operation::Skip(_)) => ("skip", "skip failed actions".to_owned(), json!({})),
        Some(Operation::Retry(retry)) => {
            ("retry", "retry failed actions".to_owned(), json!({ "new_key": retry.new_key }))
        }
        Some(Operation::Stop(stop)) => (
            "stop",
            (stop.outcome.as_ref()).map_or("stop".to_owned(), |o| format!("stop as {o}")),
            json!({ "outcome": stop.outcome }),
        ),
        Some(Operation::Override(moved)) => (
            "override",
            format!("override to {}", moved.to),
            json!({ "to": moved.to, "run_actions": moved.run_actions }),
        ),
        Some(Operation::Signal(signal)) => {
            let data = serde_json::from_str::<Value>(&signal.data).ok();
            let options = json!({ "type": signal.r#type, "data": data });
            ("signal", format!("signal {}", signal.r#type), options)
        }
        Some(Operation::Enrol(enrol)) => (
            "enrol",
            match enrol.audience.as_str() {
                "" => format!("enrol customers in {}", enrol.journey),
                audience => format!("enrol {audience} in {}", enrol.journey),
            },
            json!({
                "audience": enrol.audience,
                "journey": enrol.journey,
                "again": enrol.again,
                "at_most": enrol.at_most,
                "data": serde_json::from_str::<serde_json::Value>(&enrol.data).ok(),
            }),
        ),
        Some(Operation::Migrate(m)) => (
            "migrate",
            format!("migrate from {} to {}", m.from_version, m.to_version),
            json!({
                "from": m.from_version,
                "to": m.to_version,
                "map": m.stages,
                "recompute_timers": m.recompute_timers,
                "share": (m.share > 0).then_some(m.share),
            }),
        ),
    }
}

/// The parts of a batch's selection, as names and values.
fn describe_filter(batch: &v1::Batch) -> Vec<(&'static str, String)> {
    let filter = batch.filter.clone().unwrap_or_default();
    let ranges = |ranges: &[v1::TimeRange]| {
        let bound = |time: Option<i64>| time.map_or_else(String::new, |_| show::time(time));
        ranges
            .iter()
            .map(|range| format!("{}..{}", bound(range.from), bound(range.to)))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let flag = |flag: Option<bool>| flag.map(|flag| flag.to_string()).unwrap_or_default();
    let named = |count: u32| match count {
        0 => String::new(),
        count => format!("{count} named"),
    };

    let versions: Vec<String> = filter.versions.iter().map(u32::to_string).collect();
    let batches: Vec<String> = filter.batches.iter().map(u64::to_string).collect();
    let statuses: Vec<&str> = filter.statuses.iter().map(|s| show::status_name(*s)).collect();
    let moved = filter.moved.iter().map(|m| format!("{}:{}", m.from, m.to));

    let mut parts = vec![
        ("journey", filter.journeys.join(", ")),
        ("version", versions.join(", ")),
        ("stage", filter.stages.join(", ")),
        ("status", statuses.join(", ")),
        ("outcome", filter.outcomes.join(", ")),
        ("customers", named(batch.named_customers)),
        ("executions", named(batch.named_executions)),
        ("incident", flag(filter.incident)),
        ("overdue", flag(filter.overdue)),
        ("stalled", flag(filter.stalled)),
        ("started", ranges(&filter.started)),
        ("entered", ranges(&filter.entered)),
        ("ended", ranges(&filter.ended)),
        ("due", ranges(&filter.due)),
        ("visited", filter.visited.join(", ")),
        ("moved", moved.collect::<Vec<_>>().join(", ")),
        ("batch", batches.join(", ")),
        ("audience", filter.audiences.join(", ")),
        ("where", filter.r#where.clone()),
    ];
    parts.retain(|(_, value)| !value.is_empty());
    parts
}

fn to_json(batch: &v1::Batch) -> Value {
    let counts = batch.counts.unwrap_or_default();
    let (name, _, options) = describe_operation(batch);
    let filter: serde_json::Map<String, Value> = describe_filter(batch)
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect();
    let reason = |one: &v1::BatchReason| {
        let outcome = outcome_name(one.outcome());
        json!({ "outcome": outcome, "reason": one.reason, "count": one.count })
    };

    json!({
        "number": batch.number,
        "state": state_name(batch),
        "operation": name,
        "options": options,
        "filter": filter,
        "rate": batch.rate,
        "actor": batch.actor,
        "reason": batch.reason,
        "created_at": json::time_to_json(Some(batch.created_at)),
        "ended_at": json::time_to_json(batch.ended_at),
        "total": batch.total,
        "done": counts.done,
        "skipped": counts.skipped,
        "refused": counts.refused,
        "cancelled": counts.cancelled,
        "reasons": batch.reasons.iter().map(reason).collect::<Vec<_>>(),
        "note": batch.note,
        "has_results": batch.has_results,
        "missing_shards": batch.missing_shards,
    })
}

pub(super) fn batch(batch: &v1::Batch, output: &mut Output) {
    output.warn_missing_shards(&batch.missing_shards);
    if output.json() {
        return output.value(&to_json(batch));
    }

    let number = batch.number.to_string();
    let mut table = Table::new(&[("batch", Align::Left), (&number, Align::Left)]);
    let mut row = |name: &str, value: String| table.row([name.to_owned(), value]);

    row("state", state_name(batch));
    if !batch.note.is_empty() {
        row("note", batch.note.clone());
    }
    row("operation", describe_operation(batch).1);
    let parts: Vec<String> =
        describe_filter(batch).into_iter().map(|(name, is)| format!("{name}: {is}")).collect();
    if parts.is_empty() {
        row("filter", "all executions".to_owned())
    } else {
        row("filter", parts.join("; "))
    }
    row("rate", format!("{}/s", show::count(batch.rate.into())));
    let started = show::time(Some(batch.created_at));
    row("started", format!("{started} by {}", batch.actor));
    row("reason", batch.reason.clone());
    if batch.ended_at.is_some() {
        row("ended", show::time(batch.ended_at));
    }

    if let Some(total) = batch.total {
        let counts = batch.counts.unwrap_or_default();
        row("executions", show::count(total));
        row("done", show::count(counts.done));
        for (name, count) in [
            ("skipped", counts.skipped),
            ("refused", counts.refused),
            ("cancelled", counts.cancelled),
            ("pending", total.saturating_sub(processed_count(batch))),
        ] {
            if count > 0 {
                row(name, show::count(count));
            }
            for one in batch.reasons.iter().filter(|one| outcome_name(one.outcome()) == name) {
                row("", format!("{}: {}", show::count(one.count), one.reason));
            }
        }
    }

    output.data(table);
}

pub(super) fn list(batches: &[v1::Batch], output: &mut Output) {
    if let Some(partial) = batches.iter().find(|b| !b.missing_shards.is_empty()) {
        output.warn_missing_shards(&partial.missing_shards);
    }
    if output.json() {
        return output.value(&batches.iter().map(to_json).collect());
    }
    if batches.is_empty() {
        return output.talk("no batches");
    }

    let mut table = Table::new(&[
        ("batch", Align::Right),
        ("state", Align::Left),
        ("operation", Align::Left),
        ("executions", Align::Right),
        ("done", Align::Right),
        ("skipped", Align::Right),
        ("refused", Align::Right),
        ("started", Align::Left),
        ("by", Align::Left),
        ("reason", Align::Left),
    ]);
    for batch in batches {
        let counts = batch.counts.unwrap_or_default();
        table.row([
            batch.number.to_string(),
            state_name(batch),
            describe_operation(batch).1,
            batch.total.map(show::count).unwrap_or_default(),
            show::count(counts.done),
            show::count(counts.skipped),
            show::count(counts.refused),
            show::time(Some(batch.created_at)),
            batch.actor.clone(),
            batch.reason.clone(),
        ]);
    }
    output.data(table);
}

pub(super) fn preview(preview: &v1::PreviewBatchResponse, rate: u32, output: &mut Output) {
    output.warn_missing_shards(&preview.missing_shards);
    if output.json() {
        let stage = |one: &v1::BatchStage| json!({ "journey": one.journey, "stage": one.stage, "count": one.count });
        return output.value(&json!({
            "dry_run": true,
            "count": preview.count,
            "at_least": preview.at_least,
            "stages": preview.stages.iter().map(stage).collect::<Vec<_>>(),
            "missing_shards": preview.missing_shards,
        }));
    }

    let mut table = Table::new(&[
        ("journey", Align::Left),
        ("stage", Align::Left),
        ("executions", Align::Right),
    ]);
    for one in &preview.stages {
        let count = show::count(one.count);
        table.row([one.journey.clone(), one.stage.clone(), count]);
    }
    if !table.is_empty() {
        output.data(table);
    }

    let at_least = if preview.at_least { "at least " } else { "" };
    let seconds = preview.count.div_ceil(rate.into());
    output.data(match preview.count {
        1 => format!("{at_least}1 execution matches"),
        count => format!("{at_least}{} executions match", show::count(count)),
    });
    if preview.count > 0 {
        output.talk(format_args!(
            "nothing was changed; add --yes to start the batch, which would take about {}",
            show::duration_from_seconds(seconds as f64)
        ));
    }
}

/// Prints results as a table, or as one JSON object per line.
pub(super) struct ResultPrinter(Table);

impl ResultPrinter {
    pub fn new() -> ResultPrinter {
        ResultPrinter(Table::new(&[
            ("execution", Align::Left),
            ("customer", Align::Left),
            ("outcome", Align::Left),
            ("reason", Align::Left),
        ]))
    }

    pub fn add(&mut self, results: Vec<v1::BatchResult>, output: &mut Output) {
        for result in results {
            let outcome = outcome_name(result.outcome());
            let customer = result.customer.as_ref();
            if output.json() {
                output.line(&json!({
                    "execution": result.execution,
                    "customer": json::identifier_to_json(customer),
                    "outcome": outcome,
                    "reason": result.reason,
                }));
            } else {
                let customer = show::identifier(customer);
                self.0.row([result.execution, customer, outcome, result.reason]);
            }
        }
    }

    pub fn finish(self, output: &mut Output) {
        if !self.0.is_empty() {
            output.data(self.0);
        } else if !output.json() {
            output.talk("no results");
        }
    }
}
