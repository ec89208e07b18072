//! `batch`: applies one operation to all executions that match a filter.

mod print;

use crate::execution::filter::FilterArgs;
use crate::exit::{CliError, Exit};
use crate::pager::Pager;
use crate::{ActorArgs, GlobalOpts, Output, args, show};
use indicatif::{ProgressBar, ProgressStyle};
use sojourn_proto::v1::batch_operation::{self, Operation};
use sojourn_proto::v1::{self, BatchOutcome, BatchState};
use sojourn_sdk::{BatchSpec, Client, Command};

/// `sojourn batch …`.
#[derive(Debug, clap::Subcommand)]
pub enum BatchCommand {
    /// Count the executions that match a filter and, with --yes, apply an operation to them
    #[command(subcommand)]
    Start(Box<StartCommand>),
    /// List batches, newest first
    List,
    /// Show a batch and its progress
    Show(ShowArgs),
    /// Pause a batch
    Pause(ChangeArgs),
    /// Continue a paused batch, or change the rate of a running one
    Resume(ResumeArgs),
    /// Cancel a batch permanently, without undoing its changes
    Cancel(ChangeArgs),
    /// List a batch's executions, each with its result
    Results(ResultsArgs),
}

/// `sojourn batch start …`.
#[derive(Debug, clap::Subcommand)]
pub enum StartCommand {
    /// Pause executions and queue their signals
    #[command(visible_alias = "pause")]
    Hold(StartArgs),
    /// Resume held executions
    Resume(StartArgs),
    /// End executions
    Stop {
        /// Outcome to record
        #[arg(long)]
        outcome: Option<String>,
        #[command(flatten)]
        start: StartArgs,
    },
    /// Move executions to a stage
    Override {
        /// Stage to move to
        #[arg(long, value_name = "STAGE")]
        to: String,
        /// Also run the actions of the transition to that stage
        #[arg(long)]
        run_actions: bool,
        #[command(flatten)]
        start: StartArgs,
    },
    /// Retry all failed actions
    Retry {
        /// Use new idempotency keys, in case the receiver has recorded the old ones as processed
        #[arg(long)]
        new_key: bool,
        #[command(flatten)]
        start: StartArgs,
    },
    /// Abandon all failed actions
    Skip(StartArgs),
    /// Send a signal to each customer once
    Signal {
        /// Signal type
        #[arg(value_name = "TYPE")]
        kind: String,
        /// Signal data, as a JSON object
        #[arg(long, value_name = "JSON", value_parser = args::parse_json_object)]
        data: Option<serde_json::Value>,
        #[command(flatten)]
        start: StartArgs,
    },
}

impl StartCommand {
    fn into_parts(self) -> (Operation, StartArgs) {
        use batch_operation::{Hold, Override, Resume, Retry, Signal, Skip, Stop};
        match self {
            StartCommand::Hold(start) => (Operation::Hold(Hold {}), start),
            StartCommand::Resume(start) => (Operation::Resume(Resume {}), start),
            StartCommand::Stop { outcome, start } => (Operation::Stop(Stop { outcome }), start),
            StartCommand::Override { to, run_actions, start } => {
                (Operation::Override(Override { to, run_actions }), start)
            }
            StartCommand::Retry { new_key, start } => (Operation::Retry(Retry { new_key }), start),
            StartCommand::Skip(start) => (Operation::Skip(Skip {}), start),
            StartCommand::Signal { kind, data, start } => {
                let data = data.map(|data| data.to_string()).unwrap_or_default();
                (Operation::Signal(Signal { r#type: kind, data }), start)
            }
        }
    }
}

/// The arguments that every operation takes.
#[derive(Debug, clap::Args)]
pub struct StartArgs {
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    run: RunArgs,
}

/// How to run a batch.
#[derive(Debug, clap::Args)]
pub struct RunArgs {
    /// Start the batch, instead of only showing what it would do
    #[arg(long, requires = "reason")]
    pub(crate) yes: bool,
    /// Reason to record in each timeline
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Executions per second, for the whole cluster
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Wait until the batch ends; exits with code 1 unless it completes without refusals
    #[arg(long)]
    wait: bool,
    /// Idempotency key; repeating the command with the same ID finds the same batch [default: a new
    /// ID]
    #[arg(long, value_name = "ID")]
    command_id: Option<String>,
    #[command(flatten)]
    who: ActorArgs,
}

impl RunArgs {
    pub(crate) fn actor(&self) -> &str {
        self.who.name()
    }
}

/// `sojourn batch show`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Batch number
    number: u64,
    /// Wait until the batch ends; exits with code 1 unless it completes without refusals
    #[arg(long)]
    wait: bool,
}

/// `sojourn batch pause` and `sojourn batch cancel`.
#[derive(Debug, clap::Args)]
pub struct ChangeArgs {
    /// Batch number
    number: u64,
    #[command(flatten)]
    who: ActorArgs,
}

/// `sojourn batch resume`.
#[derive(Debug, clap::Args)]
pub struct ResumeArgs {
    #[command(flatten)]
    batch: ChangeArgs,
    /// Executions per second from now on [default: unchanged]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
}

/// `sojourn batch results`.
#[derive(Debug, clap::Args)]
pub struct ResultsArgs {
    /// Batch number
    number: u64,
    /// Only executions with this result
    #[arg(long)]
    outcome: Option<OutcomeArg>,
}

/// A result to filter by.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum OutcomeArg {
    Pending,
    Done,
    Skipped,
    Refused,
    Cancelled,
}

impl OutcomeArg {
    fn into_proto(self) -> BatchOutcome {
        match self {
            OutcomeArg::Pending => BatchOutcome::Pending,
            OutcomeArg::Done => BatchOutcome::Done,
            OutcomeArg::Skipped => BatchOutcome::Skipped,
            OutcomeArg::Refused => BatchOutcome::Refused,
            OutcomeArg::Cancelled => BatchOutcome::Cancelled,
        }
    }
}

pub(super) async fn run(
    command: BatchCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let batch = match command {
        BatchCommand::Start(command) => {
            let (operation, StartArgs { filter, run }) = command.into_parts();
            let filter = filter.into_proto();
            if run.yes {
                return start_batch(&client, operation, filter, &run, output).await;
            }

            let spec = BatchSpec::new(operation, filter);
            let preview = client.preview_batch(&spec).await;
            print::preview(&preview.map_err(CliError::from_query)?, run.rate, output);
            return Ok(Exit::Done);
        }
        BatchCommand::List => {
            let batches = client.batches().await.map_err(CliError::from_query)?;
            print::list(&batches, output);
            return Ok(Exit::Done);
        }
        BatchCommand::Results(args) => return list_results(&client, &args, output).await,
        BatchCommand::Show(args) if args.wait => {
            return wait_for_batch(&client, args.number, output).await;
        }
        BatchCommand::Show(args) => {
            client.batch(args.number).await.map_err(CliError::from_query)?
        }
        BatchCommand::Pause(args) => client.pause_batch(args.number, args.who.name()).await?,
        BatchCommand::Cancel(args) => client.cancel_batch(args.number, args.who.name()).await?,
        BatchCommand::Resume(ResumeArgs { batch, rate }) => {
            let rate = rate.unwrap_or_default();
            let actor = batch.who.name();
            client.resume_batch(batch.number, rate, actor).await?
        }
    };

    print::batch(&batch, output);
    Ok(Exit::Done)
}

/// Starts a batch, waits for it if `--wait` was given, and prints it.
pub(crate) async fn start_batch(
    client: &Client,
    operation: Operation,
    filter: v1::ExecutionFilter,
    args: &RunArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let spec = BatchSpec::new(operation, filter).with_rate(args.rate);
    let mut command = Command::new(args.who.name(), args.reason.clone().unwrap_or_default());
    if let Some(id) = &args.command_id {
        command.id.clone_from(id);
    }
    let started = client
        .start_batch(&spec, &command)
        .await
        .map_err(|error| CliError::from_command(error, &command.id))?;
    let batch = started.batch.unwrap_or_default();
    let number = batch.number;
    if started.content_differs {
        return Err(CliError::failure(format!(
            "the id {} belongs to batch {number}, which does something else, so no batch was started; use a new id",
            command.id
        )));
    }
    self::report_started(client, &batch, started.duplicate, args.wait, output).await
}

/// Reports a batch that has just been started, optionally after waiting for it.
pub(crate) async fn report_started(
    client: &Client,
    batch: &v1::Batch,
    is_duplicate: bool,
    should_wait: bool,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let number = batch.number;
    output.talk(if is_duplicate {
        format!("batch {number} had already been started with this id")
    } else {
        format!("started batch {number}")
    });
    if should_wait {
        return wait_for_batch(client, number, output).await;
    }
    print::batch(batch, output);
    Ok(Exit::Done)
}

/// A progress bar, which is hidden unless the output is a terminal.
pub(crate) fn progress_bar(output: &Output) -> ProgressBar {
    let bar = if output.terminal() { ProgressBar::new(0) } else { ProgressBar::hidden() };
    if let Ok(style) = ProgressStyle::with_template("[{bar:30}] {human_pos}/{human_len} {msg}") {
        bar.set_style(style);
    }
    bar
}

async fn wait_for_batch(
    client: &Client,
    number: u64,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let bar = progress_bar(output);
    let ended = client.follow_batch(number, |batch| {
        bar.set_length(batch.total());
        bar.set_position(print::processed_count(batch));
        bar.set_message(print::state_name(batch));
    });
    let batch = ended.await;
    bar.finish_and_clear();
    let batch = batch.map_err(CliError::from_query)?;
    print::batch(&batch, output);
    let refused = batch.counts.unwrap_or_default().refused;
    if refused > 0 {
        output.talk(format_args!(
            "{} refused; list them with `sojourn batch results {number} --outcome refused`",
            show::count(refused)
        ));
    }
    let succeeded = batch.state() == BatchState::Completed && refused == 0;
    Ok(if succeeded { Exit::Done } else { Exit::No })
}

async fn list_results(
    client: &Client,
    args: &ResultsArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    client
        .start_download(v1::DownloadList::BatchResults, &args.number.to_string())
        .await
        .map_err(CliError::from_query)?;
    let outcome = args.outcome.map(OutcomeArg::into_proto);
    let fetch =
        |token: String| async move { client.batch_results(args.number, outcome, &token).await };
    let mut printer = print::ResultPrinter::new();
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        printer.add(page.results, output);
    }
    printer.finish(output);
    Ok(Exit::Done)
}
