//! The tools that read journey reports and path reports.

use super::Session;
use super::arguments::ValueType::{Number, Object, Text, TextList};
use super::arguments::{Arguments, Parameter};
use super::tools::{NEEDS_CUSTOMER_DATA_FLAG_MESSAGE, Tool, ToolAccess};
use crate::Output;
use crate::exit::CliError;
use crate::journey::experiment::print_experiments;
use crate::options::with_report_progress;
use crate::period::TimeArg;
use crate::report::Report;
use serde_json::{Value, json};
use sojourn_sdk::Paths;

/// The path reports that hold only step names, counts and times, provided that their configuration
/// names no property. Any other report counts as customer data.
const PATH_REPORTS_WITHOUT_CUSTOMER_DATA: &[&str] = &[
    "summary",
    "totals",
    "activities",
    "start_activities",
    "end_activities",
    "variants",
    "dfg",
    "funnel",
    "dropoff",
    "conversion",
    "goal_progress",
    "bottlenecks",
    "throughput",
    "dwell_until_next",
    "rework",
    "retention",
    "incomplete",
];

const DEFAULT_PATH_VARIANTS_LISTED: u64 = 20;

pub(super) const JOURNEY_REPORT_TOOL: Tool = Tool {
    name: "get_journey_report",
    description: "Report on a published journey: customers per stage, outcomes, time in stage, message results and \
                  experiments.",
    access: ToolAccess::Read,
    parameters: &[
        Parameter::required("name", Text, "The journey's name."),
        Parameter::optional(
            "version",
            Number,
            "Count only this version. Experiments always cover all versions.",
        ),
    ],
    handler: |session, arguments, output| Box::pin(report_on_journey(session, arguments, output)),
};

pub(super) const PATH_REPORT_TOOL: Tool = Tool {
    name: "get_path_report",
    description: "Analyse the paths that customers take through recorded signals, or through a journey's stages. Returns \
                  JSON, with durations in seconds; see reference/path-reports#reports in the manual. Filtering or \
                  splitting by a property needs the user's --customer-data flag.",
    access: ToolAccess::ReadOptionalCustomerData,
    parameters: &[
        Parameter::required(
            "report",
            Text,
            "A report such as activities, variants (the most frequent paths), funnel, dropoff, conversion or bottlenecks.",
        ),
        Parameter::optional(
            "stages_of",
            Text,
            "A journey whose stages are the steps. By default, signal types are.",
        ),
        Parameter::optional("goals", TextList, "The steps that count as a conversion."),
        Parameter::optional("funnel_steps", TextList, "The funnel's steps, in order."),
        Parameter::optional(
            "funnel_window_s",
            Number,
            "The seconds allowed from the funnel's first step to its last.",
        ),
        Parameter::optional(
            "events_since",
            Text,
            "Ignore events before this date in UTC, or this age, such as 30d.",
        ),
        Parameter::optional("events_until", Text, "Ignore events from this date or age on."),
        Parameter::optional(
            "config",
            Object,
            "Further keys from reference/path-reports#configuration.",
        )
        .requiring_customer_data_flag(),
    ],
    handler: |session, arguments, output| Box::pin(report_on_paths(session, arguments, output)),
};

async fn report_on_journey(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let name = arguments.required_text("name");
    let client = with_report_progress(&session.global.client().await?);
    let response =
        client.report(name, arguments.version("version")).await.map_err(CliError::from_query)?;

    // Counting the open incidents would need `executions.read`.
    let incidents = response.incidents;
    let mut report = Report::from_proto(response, 0);
    let fetched = report.fetch_results(&client, arguments.version("version")).await;
    output.data(report.text());
    if let Some(warning) = fetched.unwrap_or_else(|error| Some(error.to_string())) {
        output.data(format!("\nwarning: {warning}"));
    }
    output.data(format!("\nincidents, including resolved ones: {incidents}\n"));

    let experiments = client.experiments(name, None).await.map_err(CliError::from_query)?;
    print_experiments(name, &experiments, output);
    Ok(())
}

async fn report_on_paths(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let report = arguments.required_text("report");
    if !session.shows_customer_data && !PATH_REPORTS_WITHOUT_CUSTOMER_DATA.contains(&report) {
        return Err(CliError::usage(format!(
            "`report` must be one of {}. Any other report {NEEDS_CUSTOMER_DATA_FLAG_MESSAGE}",
            PATH_REPORTS_WITHOUT_CUSTOMER_DATA.join(", ")
        )));
    }
    let config = path_report_config(arguments)?;
    if report == "funnel" && config["funnel"]["steps"].is_null() {
        return Err(CliError::usage("the funnel report needs `funnel_steps`"));
    }
    let paths = match arguments.text("stages_of") {
        Some(journey) => Paths::Stages { journey, version: 0 },
        None => Paths::All,
    };

    let client = with_report_progress(&session.global.client().await?);
    let response = client
        .path_report_within(&format!("{report},warnings"), &config.to_string(), paths, None)
        .await
        .map_err(CliError::from_query)?;
    output.warn_missing_shards(&response.missing_shards);
    output.data(response.report);
    Ok(())
}

/// Builds a report's configuration. Only `config` can name a property, with which a split would
/// list customers' values and a filter would single out a customer.
fn path_report_config(arguments: &Arguments) -> Result<Value, CliError> {
    let mut config = json!({ "variants_top": DEFAULT_PATH_VARIANTS_LISTED });
    if let Some(goals) = arguments.value("goals") {
        config["goals"] = goals.clone();
    }
    if let Some(steps) = arguments.value("funnel_steps") {
        config["funnel"] =
            json!({ "steps": steps, "window_s": arguments.number("funnel_window_s") });
    } else if arguments.number("funnel_window_s").is_some() {
        return Err(CliError::usage("`funnel_window_s` needs `funnel_steps`"));
    }

    for (key, name) in [("from", "events_since"), ("to", "events_until")] {
        let Some(text) = arguments.text(name) else {
            continue;
        };
        config["during"][key] = match text.parse::<TimeArg>() {
            Ok(TimeArg::Relative(time)) => time.to_string().into(),
            Ok(_) => text.into(),
            Err(why) => return Err(CliError::usage(format!("`{name}`: {why}"))),
        };
    }

    for (key, value) in arguments.value("config").and_then(Value::as_object).into_iter().flatten() {
        if key != "variants_top" && config.get(key).is_some() {
            return Err(CliError::usage(format!(
                "both `config` and another argument set `{key}`; use only `config`"
            )));
        }
        config[key] = value.clone();
    }
    Ok(config)
}
