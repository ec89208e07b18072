//! `execution`: inspects and manages executions.

mod arrivals;
mod daily;
pub(crate) mod filter;
pub(super) mod text;
mod weekly;

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, endpoint, json, show};
use arrivals::LateSignalDetector;
use filter::{FilterArgs, status_to_proto};
use futures_util::StreamExt as _;
use sojourn_proto::v1;
use sojourn_sdk::{Command, ExecutionRef, Identifier, Read, Watched};
use text::{entry_text, execution_text, why_text};

/// `sojourn execution …`.
#[derive(Debug, clap::Subcommand)]
pub enum ExecutionCommand {
    /// List executions
    List(ListArgs),
    /// Count executions
    Count(CountArgs),
    /// Count entries, exits, conversions and emails by day
    Daily(daily::DailyArgs),
    /// Count entries, exits, conversions and deadlines by week
    Weekly(weekly::WeeklyArgs),
    /// Show an execution
    Show(ExecutionSelector),
    /// Show the history of an execution or, with only --customer, of a customer
    Timeline(TimelineArgs),
    /// Explain what an execution is waiting for
    Why(ExecutionSelector),
    /// Move an execution to a stage manually
    Override(OverrideArgs),
    /// Move one execution to another version of its journey
    Migrate(MigrateArgs),
    /// Pause an execution and queue its signals
    #[command(visible_alias = "pause")]
    Hold(CommandArgs),
    /// Resume a held execution
    Resume(CommandArgs),
    /// End an execution manually
    Stop(StopArgs),
    /// Immediately retry an action that has failed or is waiting for its next attempt
    Retry(RetryArgs),
    /// Abandon a failed or pending action
    Skip(SkipArgs),
    /// Clear an incident and skip failed actions, even if the execution has ended
    Clear(CommandArgs),
    /// Stream events until you press Ctrl-C
    Watch(WatchArgs),
}

/// Selects an execution.
#[derive(Debug, clap::Args)]
pub struct ExecutionSelector {
    /// Execution ID
    #[arg(required_unless_present = "customer", conflicts_with_all = ["customer", "journey", "instance"])]
    id: Option<String>,
    /// Select the customer's latest run of --journey instead of giving an ID
    #[arg(long, value_name = "NAME=VALUE", requires = "journey")]
    customer: Option<Identifier>,
    /// Journey to look in, with --customer
    #[arg(long, value_name = "NAME", requires = "customer")]
    journey: Option<String>,
    /// Instance key, if the journey has one
    #[arg(long, value_name = "KEY", requires = "customer")]
    instance: Option<String>,
}

impl ExecutionSelector {
    fn reference(&self) -> Result<ExecutionRef, CliError> {
        match (&self.id, &self.customer, &self.journey) {
            (Some(id), _, _) => Ok(ExecutionRef::Id(id.clone())),
            (None, Some(customer), Some(journey)) => Ok(ExecutionRef::Latest {
                customer: customer.clone(),
                journey: journey.clone(),
                instance: self.instance.clone(),
            }),
            _ => Err(CliError::usage(
                "which execution? give its id, or --customer NAME=VALUE --journey NAME",
            )),
        }
    }
}

/// `sojourn execution timeline`.
#[derive(Debug, clap::Args)]
pub struct TimelineArgs {
    /// Execution ID
    #[arg(required_unless_present = "customer", conflicts_with_all = ["customer", "journey", "instance"])]
    id: Option<String>,
    /// Show this customer's whole history instead of one execution
    #[arg(long, value_name = "NAME=VALUE")]
    customer: Option<Identifier>,
    /// Show only the customer's latest run of this journey
    #[arg(long, value_name = "NAME", requires = "customer")]
    journey: Option<String>,
    /// Instance key, if the journey has one
    #[arg(long, value_name = "KEY", requires = "journey")]
    instance: Option<String>,
}

impl TimelineArgs {
    fn reference(self) -> Result<ExecutionRef, CliError> {
        match (self.customer, self.journey) {
            (Some(customer), None) => Ok(ExecutionRef::Customer(customer)),
            (customer, journey) => {
                ExecutionSelector { id: self.id, customer, journey, instance: self.instance }
                    .reference()
            }
        }
    }
}

/// `sojourn execution list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    #[command(flatten)]
    filter: FilterArgs,
    /// Sort by this time, earliest first [default: by customer, which is fastest]
    #[arg(long)]
    order: Option<OrderArg>,
    /// Sort latest first
    #[arg(long, requires = "order")]
    descending: bool,
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

/// `sojourn execution count`.
#[derive(Debug, clap::Args)]
pub struct CountArgs {
    #[command(flatten)]
    filter: FilterArgs,
    /// Count each stage separately, including held, overdue and stalled executions and incidents
    #[arg(long)]
    by_stage: bool,
}

/// The time to sort by: when an execution started, entered its stage, ended, or reaches its next
/// deadline.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum OrderArg {
    Started,
    Entered,
    Ended,
    Due,
}

/// Arguments of a manual operation on an execution.
#[derive(Debug, clap::Args)]
pub struct CommandArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// Options shared by all manual operations.
#[derive(Debug, clap::Args)]
pub struct ManualOperationArgs {
    #[command(flatten)]
    who: ActorArgs,
    /// Reason to record in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Fail unless the execution is still in this visit (stay in a stage), as numbered by
    /// `execution show`
    #[arg(long, value_name = "N")]
    expected_visit: Option<u32>,
    /// Idempotency key; repeating a command with the same ID has no effect [default: a new ID]
    #[arg(long = "command-id", value_name = "ID")]
    command_id: Option<String>,
}

impl ManualOperationArgs {
    fn command(&self) -> Command {
        let mut command = Command::new(self.who.name(), &self.reason);
        command.expected_visit = self.expected_visit;
        if let Some(id) = &self.command_id {
            command.id.clone_from(id);
        }
        command
    }
}

/// `sojourn execution override --to STAGE`.
#[derive(Debug, clap::Args)]
pub struct OverrideArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    /// Stage to move to
    #[arg(long, value_name = "STAGE")]
    to: String,
    /// Also run the actions of the transition to that stage, if there is one
    #[arg(long)]
    run_actions: bool,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// `sojourn execution migrate --from N --to N`.
#[derive(Debug, clap::Args)]
pub struct MigrateArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    #[command(flatten)]
    versions: crate::migration::VersionArgs,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// `sojourn execution stop`.
#[derive(Debug, clap::Args)]
pub struct StopArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    /// Outcome to record
    #[arg(long)]
    outcome: Option<String>,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// `sojourn execution retry ID ACTION`.
#[derive(Debug, clap::Args)]
#[command(allow_missing_positional = true)]
pub struct RetryArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    /// Number of the action, as shown by `execution show`
    action: u64,
    /// Use a new idempotency key, in case the receiver has recorded the old one as processed
    #[arg(long)]
    new_key: bool,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// `sojourn execution skip ID ACTION`.
#[derive(Debug, clap::Args)]
#[command(allow_missing_positional = true)]
pub struct SkipArgs {
    #[command(flatten)]
    execution: ExecutionSelector,
    /// Number of the action, as shown by `execution show`
    action: u64,
    #[command(flatten)]
    by: ManualOperationArgs,
}

/// `sojourn execution watch`.
#[derive(Debug, clap::Args)]
pub struct WatchArgs {
    /// Watch only this execution
    id: Option<String>,
    /// Watch only this journey
    #[arg(long, value_name = "NAME")]
    journey: Option<String>,
    /// Watch only this customer
    #[arg(long, value_name = "NAME=VALUE")]
    customer: Option<Identifier>,
}

pub(super) async fn print_timeline(
    client: &sojourn_sdk::Client,
    subject: ExecutionRef,
    output: &mut Output,
) -> Result<(), CliError> {
    let names_journeys = matches!(subject, ExecutionRef::Customer(_));
    let mut entries = std::pin::pin!(client.timeline(subject, Read::default()));
    let mut arrivals = LateSignalDetector::default();
    while let Some(entry) = entries.next().await {
        let entry = entry.map_err(CliError::from_query)?;
        print_timeline_entry(&entry, names_journeys, &mut arrivals, output);
    }
    Ok(())
}

pub(super) async fn run(
    command: ExecutionCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let read = Read::default();

    match command {
        ExecutionCommand::List(args) => return list(&client, args, output).await,
        ExecutionCommand::Count(args) => return count(&client, args, output).await,
        ExecutionCommand::Daily(args) => return daily::run(&client, args, output).await,
        ExecutionCommand::Weekly(args) => return weekly::run(&client, args, output).await,
        ExecutionCommand::Watch(args) => return watch(&client, args, output).await,
        ExecutionCommand::Show(args) => {
            let response =
                client.get(&args.reference()?, read).await.map_err(CliError::from_query)?;
            let execution = response.execution.unwrap_or_default();
            if output.json() {
                output.value(&json::execution_to_json(&execution));
            } else {
                output.data(execution_text(&execution));
                for line in endpoint::describe_blocking_endpoints(&client, &execution).await {
                    output.data(line);
                }
            }
        }
        ExecutionCommand::Timeline(args) => {
            print_timeline(&client, args.reference()?, output).await?
        }
        ExecutionCommand::Why(args) => {
            let why = client.why(&args.reference()?, read).await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&json::why_response_to_json(&why));
            } else {
                output.data(why_text(&why));
            }
        }

        ExecutionCommand::Override(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            let moved = client.override_(&execution, &args.to, args.run_actions, &command);
            report_command_result(moved.await, &command, output)?;
        }
        ExecutionCommand::Migrate(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            let migration = args.versions.migration()?;
            let migrated = client.migrate(&execution, &migration, &command).await;
            report_command_result(migrated, &command, output)?;
        }
        ExecutionCommand::Hold(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            report_command_result(client.hold(&execution, &command).await, &command, output)?;
        }
        ExecutionCommand::Clear(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            let cleared = client.clear_incident(&execution, &command).await;
            report_command_result(cleared, &command, output)?;
        }
        ExecutionCommand::Resume(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            report_command_result(client.resume(&execution, &command).await, &command, output)?;
        }
        ExecutionCommand::Stop(args) => {
            let execution = args.execution.reference()?;
            let command = args.by.command();
            let stopped = client.stop(&execution, args.outcome.as_deref(), &command);
            report_command_result(stopped.await, &command, output)?;
        }
        ExecutionCommand::Retry(args) => {
            let command = args.by.command();
            let execution = args.execution.reference()?;
            let response =
                client.retry_action(&execution, args.action, args.new_key, &command).await;
            report_command_result(response, &command, output)?;
        }
        ExecutionCommand::Skip(args) => {
            let command = args.by.command();
            let execution = args.execution.reference()?;
            let response = client.skip_action(&execution, args.action, &command).await;
            report_command_result(response, &command, output)?;
        }
    }

    Ok(Exit::Done)
}

fn report_command_result(
    answer: Result<v1::CommandResponse, sojourn_sdk::Error>,
    command: &Command,
    output: &mut Output,
) -> Result<(), CliError> {
    let answer = answer.map_err(|error| CliError::from_command(error, &command.id))?;
    if answer.content_differs {
        return Err(CliError::failure(format!(
            "the id {} was already used for a different command, so this one was not run; give it a new id",
            command.id
        )));
    }
    if output.json() {
        output.value(&json::command_response_to_json(&answer));
        return Ok(());
    }
    let execution = answer.execution.unwrap_or_default();
    let again = if answer.duplicate { " (already done)" } else { "" };
    output.data(format_args!(
        "{} is {} in {}, visit {}{again}",
        execution.id,
        show::status_name(execution.status),
        execution.stage,
        execution.visit
    ));
    Ok(())
}

async fn list(
    client: &sojourn_sdk::Client,
    args: ListArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let limit = if args.limit == 0 { usize::MAX } else { args.limit };
    let page_size = u32::try_from(limit.min(1_000)).unwrap_or(1_000);
    let filter_args = args.filter;
    if limit > 1_000 && filter_args.customer.is_none() {
        let journey = filter_args.journey.as_deref().unwrap_or_default();
        client
            .start_download(v1::DownloadList::Executions, journey)
            .await
            .map_err(CliError::from_query)?;
    }

    let condition = v1::ExecutionFilter {
        r#where: filter_args.combined_condition(),
        visited: filter_args.visited,
        moved: filter_args.moved,
        batches: filter_args.batch,
        audiences: filter_args.audience,
        started: filter_args.started,
        entered: filter_args.entered,
        ended: filter_args.ended,
        due: filter_args.due,
        ..Default::default()
    };
    let condition = (condition != v1::ExecutionFilter::default()).then_some(condition);
    let order = args.order.map_or(v1::ExecutionOrder::Unspecified, order_to_proto);
    let mut all = std::pin::pin!(client.list_by(v1::ListExecutionsRequest {
        journey: filter_args.journey.clone().unwrap_or_default(),
        stage: filter_args.stage.unwrap_or_default(),
        statuses: filter_args.status.into_iter().map(|s| status_to_proto(s).into()).collect(),
        customer: filter_args.customer.as_ref().map(Identifier::wire),
        version: filter_args.version.unwrap_or_default(),
        incident: filter_args.incident.then_some(true),
        overdue: filter_args.overdue.then_some(true),
        stalled: filter_args.stalled.then_some(true),
        filter: condition,
        order: order.into(),
        descending: args.descending,
        page_size,
        ..Default::default()
    }));

    let mut table = Table::new(&[
        ("execution", Align::Left),
        ("journey", Align::Left),
        ("customer", Align::Left),
        ("status", Align::Left),
        ("stage", Align::Left),
        ("since", Align::Left),
        ("flags", Align::Left),
    ]);
    let mut shown = 0;
    let mut more = false;
    while let Some(execution) = all.next().await {
        let e = execution.map_err(CliError::from_query)?;
        if shown == limit {
            more = true;
            break;
        }
        shown += 1;
        if output.json() {
            output.line(&json::execution_to_json(&e));
            continue;
        }

        table.row(execution_table_row(&e));
    }

    if let Some(journey) = filter_args.journey.filter(|_| shown == 0) {
        // The server may have a warning that explains the empty result. `list_by` drops warnings,
        // so get them from a count.
        let filter = v1::ExecutionFilter { journeys: vec![journey], ..Default::default() };
        let counted = client.count(filter, false).await.unwrap_or_default();
        for warning in counted.warnings {
            output.talk(format_args!("warning: {warning}"));
        }
    }

    if !output.json() {
        if table.is_empty() {
            output.talk("no executions");
        } else {
            output.data(table);
        }
    }
    if more {
        output.talk(format_args!("showing the first {shown}; raise --limit to see more"));
    }
    Ok(Exit::Done)
}

fn execution_table_row(execution: &v1::Execution) -> [String; 7] {
    let stage = match &execution.outcome {
        Some(outcome) => format!("{} ({outcome})", execution.stage),
        None => execution.stage.clone(),
    };
    [
        execution.id.clone(),
        execution.journey.clone(),
        show::identifier(execution.customer.as_ref()),
        show::status_name(execution.status).to_owned(),
        stage,
        show::time(Some(execution.entered_occurred)),
        show::execution_flags(execution),
    ]
}

async fn count(
    client: &sojourn_sdk::Client,
    args: CountArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let counted = client
        .count(args.filter.into_proto(), args.by_stage)
        .await
        .map_err(CliError::from_query)?;
    for warning in &counted.warnings {
        output.talk(format_args!("warning: {warning}"));
    }
    if output.json() {
        output.value(&json::count_to_json(&counted));
        return Ok(Exit::Done);
    }

    let or_more = if counted.at_least { " or more" } else { "" };
    output.data(format_args!("{}{or_more}", counted.count));

    if args.by_stage {
        let right = |name| (name, Align::Right);
        let mut table = Table::new(&[
            ("journey", Align::Left),
            ("stage", Align::Left),
            right("here"),
            right("held"),
            right("overdue"),
            right("stalled"),
            right("incidents"),
        ]);
        for s in &counted.stages {
            let figures = [s.count, s.held, s.overdue, s.stalled, s.incidents];
            let names = [s.journey.clone(), s.stage.clone()];
            table.row(names.into_iter().chain(figures.map(|n| n.to_string())));
        }
        output.data(table);
    }

    output.warn_missing_shards(&counted.missing_shards);
    Ok(Exit::Done)
}

fn order_to_proto(order: OrderArg) -> v1::ExecutionOrder {
    match order {
        OrderArg::Started => v1::ExecutionOrder::Started,
        OrderArg::Entered => v1::ExecutionOrder::Entered,
        OrderArg::Ended => v1::ExecutionOrder::Ended,
        OrderArg::Due => v1::ExecutionOrder::Due,
    }
}

async fn watch(
    client: &sojourn_sdk::Client,
    args: WatchArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let journey = args.journey.unwrap_or_default();
    let id = args.id.unwrap_or_default();
    let seen =
        client.watch(&journey, &id, args.customer.as_ref()).await.map_err(CliError::from_query)?;
    let mut seen = std::pin::pin!(seen);
    let mut announced = false;
    while let Some(what) = seen.next().await {
        match what.map_err(CliError::from_query)? {
            // Each shard announces its own start.
            Watched::Started(_) if announced => {}
            Watched::Started(_) => {
                announced = true;
                output.talk("watching; press Ctrl-C to stop");
            }
            Watched::Missed(count) => output.talk(format_args!(
                "{count} entries were missed because they were not read fast enough"
            )),
            // A watch can mix customers, so each entry is judged alone.
            Watched::Entry(entry) => print_timeline_entry(
                &entry,
                id.is_empty(),
                &mut LateSignalDetector::default(),
                output,
            ),
        }
    }
    Err(CliError::new(Exit::Unreachable, "the server ended the watch; start it again"))
}

/// Prints a timeline entry. Set `named` to include the execution ID when the output mixes several
/// executions.
fn print_timeline_entry(
    entry: &v1::TimelineEntry,
    named: bool,
    arrivals: &mut LateSignalDetector,
    output: &mut Output,
) {
    if output.json() {
        output.line(&json::timeline_entry_to_json(entry));
    } else {
        output.data(entry_text(entry, named, arrivals.observe_and_check_late(entry)));
    }
}
