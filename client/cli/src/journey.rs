//! `journey`: checks and tests journeys offline, and publishes and inspects them on a server.

use super::exit::{CliError, Exit};
use super::problems::{format_problem, print_compiler_problems, print_server_problems};

use super::show::count_with_noun;
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use serde_json::{Value, json};
use sojourn_journey::language::compile::{CheckedJourney, CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::graph;
use sojourn_journey::problem::{Problem, Severity};
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) mod audiences;
mod conversions;
mod copy;
pub(super) mod draft;
mod email_test;
pub(super) mod experiment;
mod migrate;
pub(super) mod plan;
mod publish;
mod ready;
mod replay;
mod report;
pub(super) mod state;
mod test;

/// `sojourn journey …`.
#[derive(Debug, clap::Subcommand)]
pub enum JourneyCommand {
    /// Check journey files offline
    Lint(FilesArgs),
    /// Run journey tests offline, in virtual time
    Test(test::TestArgs),
    /// Print the JSON Schema of journey files, for completion and checks in an editor
    Schema(SchemaArgs),
    /// Publish a version and make it live for new executions
    Publish(publish::PublishArgs),
    /// Show what publishing a file would change, and how many customers are in each stage
    Plan(plan::PlanArgs),
    /// Replay recorded signals through the live version and a file, and compare the results
    Replay(replay::ReplayArgs),
    /// Plan a migration of running executions to another version and, with --yes, start it
    ///
    /// Exits with code 1, without changing anything, if an occupied stage has no counterpart or
    /// maps to an end or a split.
    Migrate(Box<migrate::MigrateArgs>),
    /// Make an earlier version live again, and migrate the live version's executions to it
    ///
    /// Without --yes, it only shows the plan. Actions that have run are not undone.
    Rollback(Box<migrate::RollbackArgs>),
    /// Manage shared drafts
    #[command(subcommand)]
    Draft(draft::DraftCommand),
    /// Create a ready journey, such as an abandoned checkout, from your connections
    #[command(subcommand)]
    Ready(ready::ReadyCommand),
    /// Copy a journey to another workspace as a draft
    Copy(copy::CopyArgs),
    /// List journeys
    List,
    /// Show a journey and its definition
    Show(ShowArgs),
    /// Print a diagram of a journey file or a published journey
    Graph(GraphArgs),
    /// Show customers per stage, outcomes and time in stage
    ///
    /// With --json, the report also includes the count for each transition.
    Report(ReportArgs),
    /// Compare the groups of a split or the versions of an email, and name the winner if there is one
    Experiment(experiment::ExperimentArgs),
    /// Test another version of an email, or keep the better one
    #[command(subcommand)]
    EmailTest(email_test::EmailTestCommand),
    /// Reactivate a deactivated journey
    Activate(ActivateArgs),
    /// Pause a journey or close it to new customers
    Deactivate(DeactivateArgs),
    /// Delete a journey that has no active executions
    ///
    /// Its timelines stay readable, and publishing it again restores it.
    Delete(DeleteArgs),
}

/// `sojourn journey lint FILE…`.
#[derive(Debug, clap::Args)]
pub struct FilesArgs {
    /// Journey files, in YAML or JSON
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
}

/// `sojourn journey schema`.
#[derive(Debug, clap::Args)]
pub struct SchemaArgs {
    /// Print the schema of test files instead
    #[arg(long)]
    tests: bool,
}

/// `sojourn journey show NAME`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Journey name
    name: String,
    /// Version to show [default: the live version]
    #[arg(long, value_name = "N")]
    version: Option<u32>,
    /// Print the version's tests instead of its definition
    #[arg(long)]
    tests: bool,
}

/// `sojourn journey graph FILE|NAME`.
#[derive(Debug, clap::Args)]
pub struct GraphArgs {
    /// Journey file, or the name of a published journey
    #[arg(value_name = "FILE|NAME")]
    journey: String,
    /// Diagram format
    #[arg(long, default_value = "mermaid")]
    format: GraphFormat,
}

/// A diagram format.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum GraphFormat {
    /// Mermaid
    Mermaid,
    /// Graphviz
    Dot,
}

/// `sojourn journey report NAME`.
#[derive(Debug, clap::Args)]
pub struct ReportArgs {
    /// Journey name
    name: String,
    /// Version to report on [default: all]
    #[arg(long, value_name = "N")]
    version: Option<u32>,
    /// Instead, list the signals that count for the goal, with their customers, amounts and emails
    #[arg(long)]
    conversions: bool,
}

/// `sojourn journey activate NAME`.
#[derive(Debug, clap::Args)]
pub struct ActivateArgs {
    /// Journey name
    name: String,
    /// Discard the entries that waited while the journey was paused, and cancel its waiting
    /// enrolments
    #[arg(long)]
    discard_entries: bool,
    /// Also admit the customers who joined or left an audience over 24 hours ago, if that change
    /// still holds
    #[arg(long, conflicts_with = "discard_entries")]
    admit_stale: bool,
    /// Ask whether to admit the customers whom --admit-stale would admit, if there are any
    #[arg(long, conflicts_with_all = ["discard_entries", "admit_stale"])]
    ask: bool,
    /// Count the entries that are over 24 hours old, without activating the journey
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn journey delete NAME`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// Journey name
    name: String,
    /// Delete only this version, which must not be live
    #[arg(long, value_name = "N")]
    version: Option<u32>,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn journey deactivate NAME --mode MODE`.
#[derive(Debug, clap::Args)]
pub struct DeactivateArgs {
    /// Journey name
    name: String,
    /// What happens to active executions
    #[arg(long)]
    mode: DeactivationModeArg,
    #[command(flatten)]
    by: ActorArgs,
}

/// The effect of deactivation on active executions.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum DeactivationModeArg {
    /// Pause everything; entries, signals and timers wait until the journey is activated again
    Pause,
    /// Like pause, but entries are refused, not queued
    Hold,
    /// Close the journey to new customers and drop its signals; timers wait
    Drop,
    /// Close the journey to new customers and let active executions finish
    Drain,
}

pub(super) async fn run(
    command: JourneyCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        JourneyCommand::Lint(args) => lint(&args, output),
        JourneyCommand::Test(args) => test::run(&args, output),
        JourneyCommand::Schema(args) => {
            let schema = if args.tests {
                sojourn_journey::testing::testfile::schema_text()
            } else {
                sojourn_journey::language::schema::text()
            };
            output.data(schema.trim_end());
            Ok(Exit::Done)
        }
        JourneyCommand::Publish(args) => publish::run(&args, global, output).await,
        JourneyCommand::Plan(args) => plan::run(&args, global, output).await,
        JourneyCommand::Replay(args) => replay::run(&args, global, output).await,
        JourneyCommand::Migrate(args) => migrate::migrate(*args, global, output).await,
        JourneyCommand::Rollback(args) => migrate::rollback(*args, global, output).await,
        JourneyCommand::Draft(command) => draft::run(command, global, output).await,
        JourneyCommand::Ready(command) => ready::run(command, global, output).await,
        JourneyCommand::Copy(args) => copy::run(&args, global, output).await,
        JourneyCommand::Experiment(args) => experiment::run(&args, global, output).await,
        JourneyCommand::EmailTest(command) => email_test::run(command, global, output).await,
        JourneyCommand::List => list(global, output).await,
        JourneyCommand::Show(args) => {
            let response = global
                .client()
                .await?
                .journey(&args.name, args.version)
                .await
                .map_err(CliError::from_query)?;
            if output.json() {
                let mut value =
                    response.journey.as_ref().map_or_else(|| json!({}), json::journey_to_json);
                value["version"] = response.version.into();
                value["text"] = response.text.into();
                if !response.tests.is_empty() {
                    value["tests"] = response.tests.into();
                }
                output.value(&value);
            } else {
                let info = response.journey.unwrap_or_default();
                output.talk(format_args!(
                    "{} version {} ({}, {} active, live version {})",
                    info.name,
                    response.version,
                    state::describe_journey_state(&info),
                    show::count(info.active),
                    publish::live_version_text(&info)
                ));
                let text = if args.tests { &response.tests } else { &response.text };
                output.data(text.trim_end());
            }
            Ok(Exit::Done)
        }
        JourneyCommand::Graph(args) => graph(&args, global, output).await,
        JourneyCommand::Report(args) if args.conversions => {
            conversions::run(&args.name, args.version, global, output).await
        }
        JourneyCommand::Report(args) => report::run(&args.name, args.version, global, output).await,
        JourneyCommand::Activate(args) => state::activate(&args, global, output).await,
        JourneyCommand::Delete(args) => {
            let client = global.client().await?;
            let version = args.version;
            client.delete_journey(&args.name, version, args.by.name()).await?;
            let version =
                version.map_or_else(String::new, |version| format!("version {version} of "));
            output.talk(format_args!("{version}{} deleted", args.name));
            Ok(Exit::Done)
        }
        JourneyCommand::Deactivate(args) => state::deactivate(&args, global, output).await,
    }
}

/// Compiles a file and prints its problems. Returns `None` if it is invalid.
pub(super) fn compile_and_print_problems(
    path: &Path,
    output: &mut Output,
) -> Result<Option<Arc<CompiledJourney>>, CliError> {
    let (checked, problems) = compile_with_problems(path)?;
    print_compiler_problems(path, &problems, output);
    Ok(checked.map(Arc::new))
}

pub(super) fn read_text_file(path: &Path) -> Result<String, CliError> {
    sojourn_formats::read_text(path)
        .map_err(|e| CliError::failure(format!("{} cannot be read: {e}", path.display())))
}

fn compile_with_problems(path: &Path) -> Result<(Option<CompiledJourney>, Vec<Problem>), CliError> {
    let text = read_text_file(path)?;
    Ok(match Journey::compile(&text, &CompileContext::default()) {
        Ok(CheckedJourney { compiled, warnings }) => (Some(compiled), warnings),
        Err(problems) => (None, problems),
    })
}

fn lint(args: &FilesArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mut exit = Exit::Done;
    let mut files = Vec::new();
    for path in &args.files {
        let (compiled, problems) = compile_with_problems(path)?;
        if compiled.is_none() {
            exit = Exit::No;
        }

        if output.json() {
            files.push(json!({
                "file": path.display().to_string(),
                "journey": compiled.as_ref().map(|c| c.name.as_str()),
                "valid": compiled.is_some(),
                "problems": problems.iter().map(problem_json).collect::<Vec<_>>(),
            }));
            continue;
        }

        for problem in &problems {
            output.data(format_problem(path, problem));
        }
        match compiled {
            Some(c) => output.talk(format_args!(
                "{}: journey {} can be published: {}, {}",
                path.display(),
                c.name,
                count_with_noun(c.stages.len(), "stage"),
                count_with_noun(problems.len(), "warning")
            )),
            None => {
                let errors = problems.iter().filter(|p| p.severity == Severity::Error).count();
                output.talk(format_args!(
                    "{}: it cannot be published: {}",
                    path.display(),
                    count_with_noun(errors, "error")
                ));
            }
        }
    }

    if output.json() {
        output.value(&Value::from(files));
    } else if exit == Exit::No {
        output.talk("help: `sojourn docs reference/language` describes the journey language");
    }
    Ok(exit)
}

fn problem_json(p: &Problem) -> Value {
    json!({
        "path": p.path, "line": p.line, "column": p.column, "message": p.message, "help": p.help,
        "warning": p.severity == Severity::Warning,
    })
}

async fn list(global: &GlobalOpts, output: &mut Output) -> Result<Exit, CliError> {
    let journeys = global.client().await?.journeys().await.map_err(CliError::from_query)?;
    if output.json() {
        output.value(&journeys.iter().map(json::journey_to_json).collect());
    } else if journeys.is_empty() {
        output.talk("no journeys; publish one with `sojourn journey publish FILE`");
    } else {
        let mut table = Table::new(&[
            ("journey", Align::Left),
            ("title", Align::Left),
            ("state", Align::Left),
            ("live", Align::Right),
            ("active", Align::Right),
        ]);
        for info in &journeys {
            table.row([
                info.name.clone(),
                info.title.clone(),
                state::describe_journey_state(info),
                publish::live_version_text(info),
                show::count(info.active),
            ]);
        }
        output.data(table);
    }
    Ok(Exit::Done)
}

async fn graph(
    args: &GraphArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let path = Path::new(&args.journey);
    // Journey names are slugs, so an argument with a dot or a slash must be a file.
    let compiled = if path.is_file() || args.journey.contains(['.', '/']) {
        match compile_and_print_problems(path, output)? {
            Some(compiled) => compiled,
            None => {
                return Err(CliError::failure(format!(
                    "{}: it has errors and cannot be drawn",
                    path.display()
                )));
            }
        }
    } else {
        let response = global
            .client()
            .await?
            .journey(&args.journey, None)
            .await
            .map_err(CliError::from_query)?;
        match Journey::compile_published(&response.text) {
            Ok(checked) => Arc::new(checked.compiled),
            Err(_) => {
                let text = format!(
                    "this version of Sojourn cannot read {}; is the server newer?",
                    args.journey
                );
                return Err(CliError::new(Exit::Bug, text));
            }
        }
    };

    let drawing = match args.format {
        GraphFormat::Mermaid => graph::mermaid(&compiled),
        GraphFormat::Dot => graph::graphviz(&compiled),
    };
    if output.json() {
        output.value(&json!({ "journey": compiled.name, "graph": drawing }));
    } else {
        output.data(drawing.trim_end());
    }
    Ok(Exit::Done)
}
