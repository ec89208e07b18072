//! `journey replay`: shows how a definition would have handled recent customers.

use super::{print_server_problems, read_text_file};
use crate::exit::{CliError, Exit};
use crate::period::TimeArg;
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, json, show};
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// `sojourn journey replay FILE`.
#[derive(Debug, clap::Args)]
pub struct ReplayArgs {
    /// Journey file, in YAML or JSON
    file: PathBuf,
    /// Journey whose customers to replay [default: the name in the file]
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Maximum number of customers, taking those who started most recently [default: 1000]
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Only customers who started at or after this time, such as 2026-11-21, 2026-11-21T10:00 or
    /// 7d; in UTC unless it has an offset
    #[arg(long, value_name = "TIME")]
    since: Option<TimeArg>,
    /// Only customers who started before this time
    #[arg(long, value_name = "TIME")]
    until: Option<TimeArg>,
}

pub(super) async fn run(
    args: &ReplayArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let span = (args.since.is_some() || args.until.is_some()).then(|| v1::TimeRange {
        from: args.since.map(|time| time.resolve_micros(&TimeZone::UTC)),
        to: args.until.map(|time| time.resolve_micros(&TimeZone::UTC)),
    });
    let request = v1::ReplayRequest {
        text: read_text_file(&args.file)?,
        journey: args.journey.clone().unwrap_or_default(),
        limit: args.limit.unwrap_or_default(),
        span,
        ..Default::default()
    };
    let client = global.client().await?;
    let response = client.replay(request).await.map_err(CliError::from_query)?;

    let file = args.file.display().to_string();
    print_server_problems(&file, &response.problems, output);
    output.warn_missing_shards(&response.missing_shards);
    let (Some(live), Some(text)) = (&response.live, &response.text) else {
        if output.json() {
            let problems: Vec<Value> =
                response.problems.iter().map(json::problem_to_json).collect();
            output.value(&json!({ "problems": problems }));
        }
        return Err(CliError::failure(format!(
            "{file}: not replayed because of the problems above"
        )));
    };

    if output.json() {
        output.value(&replay_json(&response, live, text));
        return Ok(Exit::Done);
    }
    print_comparison(&response, live, text, output);
    Ok(Exit::Done)
}

fn print_comparison(
    response: &v1::ReplayResponse,
    live: &v1::ReplayReport,
    text: &v1::ReplayReport,
    output: &mut Output,
) {
    let version = format!("version {}", response.live_version);
    let heads = [("", Align::Left), (version.as_str(), Align::Right), ("this text", Align::Right)];
    let mut table = Table::new(&heads);
    let mut row = |name: &str, live: u64, text: u64| {
        table.row([name.to_owned(), show::count(live), show::count(text)]);
    };

    row("started", live.started, text.started);
    row("inside now", live.active, text.active);
    for (name, [live, text]) in pair_counts_by_name(live, text, |report| {
        report.outcomes.iter().map(|o| (outcome_label(o), o.count)).collect()
    }) {
        row(&name, live, text);
    }
    for (name, [live, text]) in pair_counts_by_name(live, text, |report| {
        report
            .stages
            .iter()
            .filter(|s| !s.end)
            .map(|s| (format!("inside, in {}", s.stage), s.here))
            .collect()
    }) {
        row(&name, live, text);
    }
    output.data(table);

    for difference in &response.differences {
        output.data(format_args!(
            "{}: {} -> {}",
            show::identifier(difference.customer.as_ref()),
            end_state_text(difference.live.as_ref()),
            end_state_text(difference.text.as_ref())
        ));
    }
    let unnamed = response.differ - response.differences.len() as u64;
    if unnamed > 0 {
        output.talk(format_args!("and {} more", show::count(unnamed)));
    }
    for left in &response.left_out {
        output.talk(format_args!(
            "not replayed: {} ({}, for example of {})",
            left.why,
            show::count(left.count),
            show::identifier(left.example.as_ref())
        ));
    }

    output.talk(format_args!(
        "{} customers with {} signals{}; {} of them end elsewhere",
        show::count(response.customers),
        show::count(response.signals),
        if response.more { ", there are more" } else { "" },
        show::count(response.differ)
    ));
}

fn outcome_label(outcome: &v1::OutcomeReport) -> String {
    let status = show::status_name(outcome.status);
    match outcome.outcome.as_str() {
        "" => format!("{status} in {}", outcome.stage),
        outcome => format!("{status}: {outcome}"),
    }
}

/// Pairs two sets of counts by name, adding up counts that share a name.
fn pair_counts_by_name(
    live: &v1::ReplayReport,
    text: &v1::ReplayReport,
    figures: impl Fn(&v1::ReplayReport) -> Vec<(String, u64)>,
) -> BTreeMap<String, [u64; 2]> {
    let mut both: BTreeMap<String, [u64; 2]> = BTreeMap::new();
    for (side, report) in [live, text].into_iter().enumerate() {
        for (name, count) in figures(report) {
            both.entry(name).or_default()[side] += count;
        }
    }
    both.retain(|_, counts| *counts != [0, 0]);
    both
}

fn end_state_text(end: Option<&v1::ReplayEnd>) -> String {
    match end {
        Some(end) if !end.stage.is_empty() => {
            let status = show::status_name(end.status);
            let outcome = match end.outcome.as_str() {
                "" => String::new(),
                outcome => format!(" as {outcome}"),
            };
            format!("{} ({status}{outcome})", end.stage)
        }
        _ => "never started".to_owned(),
    }
}

fn replay_json(
    response: &v1::ReplayResponse,
    live: &v1::ReplayReport,
    text: &v1::ReplayReport,
) -> Value {
    let report = |report: &v1::ReplayReport| {
        let outcomes = report.outcomes.iter().map(|o| {
            json!({ "status": show::status_name(o.status), "outcome": o.outcome, "stage": o.stage, "count": o.count })
        });
        let stages = report.stages.iter().map(|s| {
            json!({ "stage": s.stage, "title": s.title, "end": s.end, "entered": s.entered, "here": s.here })
        });
        json!({
            "started": report.started, "active": report.active, "outcomes": outcomes.collect::<Vec<Value>>(),
            "stages": stages.collect::<Vec<Value>>(),
        })
    };

    let end = |end: Option<&v1::ReplayEnd>| match end {
        Some(end) if !end.stage.is_empty() => json!({
            "status": show::status_name(end.status), "stage": end.stage, "outcome": end.outcome, "runs": end.runs,
            "entered_at": json::time_to_json(Some(end.entered_at)),
        }),
        _ => Value::Null,
    };
    let differences = response.differences.iter().map(|d| {
        json!({
            "customer": show::identifier(d.customer.as_ref()), "live": end(d.live.as_ref()), "text": end(d.text.as_ref()),
        })
    });
    let left_out = response.left_out.iter().map(|l| {
        json!({ "why": l.why, "count": l.count, "example": show::identifier(l.example.as_ref()) })
    });

    json!({
        "journey": response.journey, "live_version": response.live_version, "live": report(live), "text": report(text),
        "customers": response.customers, "signals": response.signals, "more": response.more, "differ": response.differ,
        "differences": differences.collect::<Vec<Value>>(), "left_out": left_out.collect::<Vec<Value>>(),
        "missing_shards": response.missing_shards,
        "problems": response.problems.iter().map(json::problem_to_json).collect::<Vec<Value>>(),
    })
}
