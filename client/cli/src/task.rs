//! `task`: manages the tasks that journeys assign to people.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use serde_json::Value;
use sojourn_sdk::wire::{CallerKind, PreviewTaskResponse, Status, Task};
use sojourn_sdk::{Client, Command};

/// `sojourn task …`.
#[derive(Debug, clap::Subcommand)]
pub enum TaskCommand {
    /// List open tasks, earliest due first
    List(ListArgs),
    /// Claim a task, or assign it to someone else
    Claim(ClaimArgs),
    /// Unassign a task
    Release(TaskArgs),
    /// Complete a task, or mark it as failed
    Complete(CompleteArgs),
}

/// `sojourn task list`.
#[derive(Debug, clap::Args)]
pub struct ListArgs {
    /// Only tasks in this queue (the action's `to`)
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    queue: String,
    /// Only tasks assigned to this person
    #[arg(long, default_value = "", hide_default_value = true, value_name = "WHO")]
    of: String,
    /// Maximum number of tasks to list
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    top: u32,
}

/// Arguments shared by the commands that change a task.
#[derive(Debug, clap::Args)]
pub struct TaskArgs {
    /// Task ID, as shown by `task list`
    #[arg(value_name = "ID")]
    id: String,
    /// Reason to record in the timeline
    #[arg(long, default_value = "", hide_default_value = true, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    by: ActorArgs,
}

impl TaskArgs {
    fn command(&self) -> Command {
        Command::new(self.by.name(), &self.reason)
    }
}

/// `sojourn task claim ID`.
#[derive(Debug, clap::Args)]
pub struct ClaimArgs {
    #[command(flatten)]
    task: TaskArgs,
    /// Person to assign the task to [default: you if you are logged in, or else the actor]
    #[arg(long, value_name = "WHO")]
    to: Option<String>,
}

/// `sojourn task complete ID`.
#[derive(Debug, clap::Args)]
pub struct CompleteArgs {
    #[command(flatten)]
    task: TaskArgs,
    /// Result to pass to the journey, as JSON or plain text
    ///
    /// If the task has outcomes, it must be one of them, in any letter case.
    #[arg(long, visible_alias = "outcome", value_name = "JSON")]
    result: Option<String>,
    /// Mark the task as failed, with this reason
    #[arg(long, value_name = "TEXT", conflicts_with = "result")]
    failed: Option<String>,
    /// Notes for the timeline, which the journey reads as `action.NAME.notes`
    #[arg(long, value_name = "TEXT", conflicts_with = "reason")]
    notes: Option<String>,
    /// Show where the customer would go, without completing the task
    #[arg(long)]
    dry_run: bool,
}

/// The caller's email address, if the caller is a person.
async fn caller_email(client: &Client) -> Result<Option<String>, CliError> {
    let caller = client.who_am_i().await.map_err(CliError::from_query)?;
    Ok((caller.kind() == CallerKind::Person).then_some(caller.name))
}

pub(super) async fn run(
    command: TaskCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    let confirmation = match command {
        TaskCommand::List(args) => {
            let found = client
                .tasks(&args.queue, &args.of, args.top)
                .await
                .map_err(CliError::from_query)?;
            print_tasks(&found.tasks, output);
            if found.more {
                output.talk("there are more: raise --top to see them");
            }
            if !found.missing_shards.is_empty() {
                let missing = found.missing_shards.len();
                output.talk(format_args!(
                    "excludes the tasks of {missing} shards, which currently have no owner"
                ));
            }
            return Ok(Exit::Done);
        }

        TaskCommand::Claim(args) => {
            let command = args.task.command();
            let to = match args.to {
                Some(to) => to,
                None => caller_email(&client).await?.unwrap_or_else(|| command.actor.clone()),
            };
            client.claim_task(&args.task.id, &to, &command).await?;
            format!("the task is assigned to {to}")
        }

        TaskCommand::Release(args) => {
            client.claim_task(&args.id, "", &args.command()).await?;
            "the task is unassigned".to_owned()
        }

        TaskCommand::Complete(args) => {
            let text = args.result.unwrap_or_else(|| "null".to_owned());
            let result = serde_json::from_str(&text).unwrap_or(Value::String(text));
            let result = args.failed.as_deref().map_or(Ok(&result), Err);
            let mut command = args.task.command();
            command.reason = args.notes.unwrap_or(command.reason);
            if args.dry_run {
                let preview = client.preview_task(&args.task.id, result, &command.reason);
                show_preview(&preview.await.map_err(CliError::from_query)?, output);
                return Ok(Exit::Done);
            }

            let done = client.complete_task(&args.task.id, result, &command).await?;
            let execution = done.execution.unwrap_or_default();
            format!(
                "the task is settled{}; {} is in stage {}",
                if done.outdated { OUTDATED_TASK_NOTE } else { "" },
                show::identifier(execution.customer.as_ref()),
                execution.stage
            )
        }
    };

    output.talk(confirmation);
    Ok(Exit::Done)
}

const OUTDATED_TASK_NOTE: &str = ", but it decides nothing, because a newer task has replaced it";

fn show_preview(preview: &PreviewTaskResponse, output: &mut Output) {
    let PreviewTaskResponse { stage, outcome, .. } = preview;
    if output.json() {
        output.value(&serde_json::json!({
            "stage": stage,
            "moves": preview.moves,
            "status": show::status_name(preview.status),
            "outcome": outcome,
            "outdated": preview.outdated,
        }));
        return;
    }
    output.data(match (preview.status(), preview.moves) {
        _ if preview.outdated => format!("the task would be settled{OUTDATED_TASK_NOTE}"),
        (Status::Held, _) => format!("the customer would stay in {stage} until the hold ends"),
        (Status::Active, true) => format!("the customer would move to {stage}"),
        (Status::Active, false) => format!("the customer would stay in {stage}"),
        (_, true) if outcome.is_empty() => format!("the journey would end in {stage}"),
        (_, true) => format!("the journey would end in {stage} as {outcome}"),
        (_, false) => format!("the journey has already ended in {stage}"),
    });
}

fn print_tasks(tasks: &[Task], output: &mut Output) {
    if output.json() {
        output.value(&tasks.iter().map(to_json).collect());
        return;
    }

    let mut table = Table::new(&[
        ("due", Align::Left),
        ("queue", Align::Left),
        ("title", Align::Left),
        ("customer", Align::Left),
        ("journey", Align::Left),
        ("assignee", Align::Left),
        ("outcomes", Align::Left),
        ("id", Align::Left),
    ]);
    for task in tasks {
        table.row([
            show::time(task.due),
            task.queue.clone(),
            match task.stale_reason.as_str() {
                _ if task.outdated => format!("{} (outdated: decides nothing)", task.title),
                "" => task.title.clone(),
                reason => format!("{} ({reason})", task.title),
            },
            show::identifier(task.customer.as_ref()),
            task.journey.clone(),
            task.claimed_by.clone(),
            task.outcomes.join(", "),
            task.id.clone(),
        ]);
    }

    if table.is_empty() {
        output.talk("no open tasks");
    } else {
        output.data(table);
    }
}

fn to_json(task: &Task) -> Value {
    serde_json::json!({
        "id": task.id,
        "queue": task.queue,
        "title": task.title,
        "data": serde_json::from_slice::<Value>(&task.data).unwrap_or_default(),
        "customer": show::identifier(task.customer.as_ref()),
        "journey": task.journey,
        "execution": task.execution,
        "opened": json::time_to_json(Some(task.opened)),
        "due": json::time_to_json(task.due),
        "claimed_by": task.claimed_by,
        "outcomes": task.outcomes,
        "stale_reason": task.stale_reason,
        "outdated": task.outdated,
    })
}
