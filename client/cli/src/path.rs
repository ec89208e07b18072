//! `path`: analyses customer paths, from an event log or from a server's signals.

mod attribution;
mod compare;
mod conformance;
mod customers;
mod definitions;
mod draft;
mod drift;
mod export;
mod graph;
pub(super) mod log_args;
mod losses;
mod overview;
mod properties;
mod put;
mod read;
mod report_set;
mod signal;

use super::exit::{CliError, Exit};
use super::{GlobalOpts, Output};
use log_args::{LogArgs, ReportSelection};
use sojourn_paths::report;
use sojourn_sdk::wire::DefinitionChange;

/// `sojourn path …`.
#[derive(Debug, clap::Subcommand)]
pub enum PathCommand {
    /// Show the most frequent paths, the longest waits and where paths end
    Overview(OverviewArgs),
    /// Show how many customers reach the goal and where most are lost; without a goal, suggest one
    Losses(losses::LossesArgs),
    /// List the customers that match a filter, most recently active first
    Customers(CustomersArgs),
    /// Send a signal to the customers that match a filter; without --yes, only count them
    Signal(Box<signal::SignalArgs>),
    /// Print a Mermaid or Graphviz diagram of which activity follows which
    Graph(GraphArgs),
    /// Print path reports as JSON
    Report(ReportArgs),
    /// Show significant differences between two groups of customers
    Compare(compare::CompareArgs),
    /// Detect recent changes in customer behaviour; exits with code 1 if any are found
    Drift(drift::DriftArgs),
    /// Show where customers deviate from a journey or from the most frequent paths
    Conformance(conformance::ConformanceArgs),
    /// Generate a starter journey from the most frequent paths
    Draft(draft::DraftArgs),
    /// Generate a journey that emails the customers who stop at a step, with a holdout group
    Nudge(draft::NudgeArgs),
    /// Convert an event log to another format
    Export(export::ExportArgs),
    /// Attribute conversions to channels, from a table of paths; for events, use
    /// `report --report attribution`
    Attribution(attribution::AttributionArgs),
    /// Save the draft of a path definition, which does not have to be valid
    Put(put::PutArgs),
    /// Publish a path definition, which selects touchpoints and groups them into stages
    Publish(definitions::PublishArgs),
    /// Merge several path definitions, or copy one
    Merge(definitions::MergeArgs),
    /// List path definitions
    List(definitions::ListArgs),
    /// Show a path definition
    Show(definitions::ShowArgs),
    /// Resume recording a path definition's touchpoints
    Activate(definitions::ChangeArgs),
    /// Stop recording a path definition's touchpoints, unless a journey uses them
    Deactivate(definitions::ChangeArgs),
    /// Delete a path definition but keep the recorded signals
    Delete(definitions::DeleteArgs),
}

/// `sojourn path overview`.
#[derive(Debug, clap::Args)]
pub struct OverviewArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Maximum number of rows per table
    #[arg(long, default_value = "10", value_name = "COUNT")]
    top: usize,
}

/// `sojourn path customers`.
#[derive(Debug, clap::Args)]
pub struct CustomersArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Maximum number of customers to list
    #[arg(long, default_value = "100", value_name = "COUNT")]
    top: usize,
}

/// `sojourn path graph`.
#[derive(Debug, clap::Args)]
pub struct GraphArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Diagram format
    #[arg(long, default_value = "mermaid", value_name = "LANGUAGE")]
    to: graph::GraphFormat,
    /// Number of edges to draw, taking the most frequent
    #[arg(long, default_value = "30", value_name = "COUNT")]
    edges: usize,
}

/// `sojourn path report`.
#[derive(Debug, clap::Args)]
pub struct ReportArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Comma-separated report names (see `sojourn docs reference/path-reports`), or `all` for every
    /// report that the configuration supports
    #[arg(long, default_value = "all", value_name = "NAME", value_parser = parse_report_name)]
    report: String,
}

fn parse_report_name(text: &str) -> Result<String, String> {
    report::validate_names(text).map_err(|e| e.to_string())?;
    Ok(text.to_owned())
}

pub(super) async fn run(
    command: PathCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        PathCommand::Overview(args) => {
            let wanted = ReportSelection {
                top: Some(args.top),
                ..ReportSelection::new(overview::REQUIRED_REPORTS)
            };
            let found = args.log.run_reports(wanted, global, output).await?;
            output.data(overview::format_overview(&found, args.top)?);
        }
        PathCommand::Customers(args) => {
            if args.log.log.is_none() {
                global
                    .client()
                    .await?
                    .start_paths_download()
                    .await
                    .map_err(CliError::from_query)?;
            }
            let wanted = ReportSelection {
                cases: Some(args.top),
                ..ReportSelection::new(report::key::CASES.name())
            };
            let found = args.log.run_reports(wanted, global, output).await?;
            customers::print_customers(&found, output)?;
        }
        PathCommand::Signal(args) => return signal::run(&args, global, output).await,
        PathCommand::Graph(args) => {
            let found = args
                .log
                .run_reports(ReportSelection::new(graph::REQUIRED_REPORTS), global, output)
                .await?;
            let graph = graph::render_graph(&found, args.edges, args.to)?;
            output.data(graph.text);
            if graph.left_out > 0 {
                output.talk(format_args!(
                    "{} more edges are not shown; raise --edges to see them",
                    graph.left_out
                ));
            }
        }
        PathCommand::Report(args) => {
            let found =
                args.log.run_reports(ReportSelection::new(&args.report), global, output).await?;
            output.value(&found.into_json(&args.report));
        }
        PathCommand::Compare(args) => compare::run(&args, global, output).await?,
        PathCommand::Drift(args) => return drift::run(&args, global, output).await,
        PathCommand::Conformance(args) => conformance::run(&args, global, output).await?,
        PathCommand::Draft(args) => draft::run(&args, global, output).await?,
        PathCommand::Nudge(args) => draft::nudge(&args, global, output).await?,
        PathCommand::Losses(args) => losses::run(&args, global, output).await?,
        PathCommand::Export(args) => export::run(&args, output)?,
        PathCommand::Attribution(args) => return attribution::run(&args, output),
        PathCommand::Put(args) => put::put_draft(&args, global, output).await?,
        PathCommand::Publish(args) => definitions::publish(&args, global, output).await?,
        PathCommand::Merge(args) => definitions::merge(&args, global, output).await?,
        PathCommand::List(args) => definitions::list(&args, global, output).await?,
        PathCommand::Show(args) => definitions::show_definition(&args, global, output).await?,
        PathCommand::Activate(args) => {
            definitions::change_definition(&args, DefinitionChange::Activate, global, output)
                .await?;
        }
        PathCommand::Deactivate(args) => {
            definitions::change_definition(&args, DefinitionChange::Deactivate, global, output)
                .await?;
        }
        PathCommand::Delete(args) => definitions::delete(&args, global, output).await?,
    }
    Ok(Exit::Done)
}
