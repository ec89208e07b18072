//! `customer retention` and `customer history-retention`, which erase inactive customers and delete
//! old history.

use crate::exit::CliError;
use crate::show::{self, count};
use crate::{ActorArgs, Output, json};
use serde_json::{Value, json};
use sojourn_proto::v1::{PreviewRetentionResponse, RetentionPolicy};
use sojourn_sdk::Client;

/// `sojourn customer retention …`.
#[derive(Debug, clap::Subcommand)]
pub enum RetentionCommand {
    /// Show the retention period and its latest run
    Show,
    /// Erase customers every day once they have been inactive for this many days
    ///
    /// A first or shorter period takes effect only after a dry run, which shows how many customers
    /// it would erase. In a terminal, the command then asks. Elsewhere, pass the dry run's code
    /// with --confirm.
    #[command(name = "put", visible_alias = "set")]
    Set(SetArgs),
    /// Keep customers however long they have been inactive
    Off(OffArgs),
}

/// `sojourn customer history-retention …`.
#[derive(Debug, clap::Subcommand)]
pub enum HistoryCommand {
    /// Show how long history is kept
    Show,
    /// Delete history once it is this many days old, also for active customers
    ///
    /// A first or shorter period takes effect only after a dry run, which shows what it would
    /// delete and which audiences look back further. In a terminal, the command then asks.
    /// Elsewhere, pass the dry run's code with --confirm.
    #[command(name = "put", visible_alias = "set")]
    Set(SetArgs),
    /// Keep history however old it is
    Off(OffArgs),
}

impl From<HistoryCommand> for RetentionCommand {
    fn from(command: HistoryCommand) -> Self {
        match command {
            HistoryCommand::Show => RetentionCommand::Show,
            HistoryCommand::Set(args) => RetentionCommand::Set(args),
            HistoryCommand::Off(args) => RetentionCommand::Off(args),
        }
    }
}

/// The data that a retention period applies to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RetentionTarget {
    Customers,
    History,
}

impl RetentionTarget {
    async fn get(self, client: &Client) -> Result<RetentionPolicy, CliError> {
        let policy = match self {
            RetentionTarget::Customers => client.retention().await,
            RetentionTarget::History => client.history_retention().await,
        };
        policy.map_err(CliError::from_query)
    }

    async fn set(
        self,
        client: &Client,
        days: u32,
        code: &str,
        actor: &str,
    ) -> Result<RetentionPolicy, CliError> {
        Ok(match self {
            RetentionTarget::Customers => client.set_retention(days, code, actor).await?,
            RetentionTarget::History => client.set_history_retention(days, code, actor).await?,
        })
    }

    async fn dry_run(
        self,
        client: &Client,
        days: u32,
        output: &mut Output,
    ) -> Result<PreviewRetentionResponse, CliError> {
        match self {
            RetentionTarget::Customers => preview_customers(client, days, output).await,
            RetentionTarget::History => preview_history(client, days, output).await,
        }
    }
}

/// `sojourn customer retention set`.
#[derive(Debug, clap::Args)]
pub struct SetArgs {
    /// The length of the period, in days
    #[arg(value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..=36_500))]
    days: u32,
    /// Show what the period would erase now, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// The code from a dry run of the same period within the last 24 hours
    #[arg(long, value_name = "CODE", conflicts_with = "dry_run")]
    confirm: Option<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn customer retention off`.
#[derive(Debug, clap::Args)]
pub struct OffArgs {
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    subject: RetentionTarget,
    command: RetentionCommand,
    output: &mut Output,
) -> Result<(), CliError> {
    let policy = match command {
        RetentionCommand::Show => subject.get(client).await?,
        RetentionCommand::Off(args) => subject.set(client, 0, "", args.actor.name()).await?,
        RetentionCommand::Set(args) if args.dry_run => {
            let preview = subject.dry_run(client, args.days, output).await?;
            output.talk(format_args!(
                "to apply it: {}",
                confirmation_command_line(subject, &args, &preview)
            ));
            return Ok(());
        }
        RetentionCommand::Set(args) => {
            let code = obtain_confirmation_code(client, subject, &args, output).await?;
            subject.set(client, args.days, &code, args.actor.name()).await?
        }
    };
    if output.json() {
        output.value(&policy_json(&policy));
    } else {
        output.data(policy_text(subject, &policy));
    }
    Ok(())
}

fn confirmation_command_line(
    subject: RetentionTarget,
    args: &SetArgs,
    preview: &PreviewRetentionResponse,
) -> String {
    let days = args.days;
    let code = &preview.confirmation;
    let command = match subject {
        RetentionTarget::Customers => "retention",
        RetentionTarget::History => "history-retention",
    };
    format!("sojourn customer {command} set {days} --confirm {code}")
}

async fn obtain_confirmation_code(
    client: &Client,
    subject: RetentionTarget,
    args: &SetArgs,
    output: &mut Output,
) -> Result<String, CliError> {
    if let Some(code) = &args.confirm {
        return Ok(code.clone());
    }
    let current = subject.get(client).await?;
    if (1..=args.days).contains(&current.days) && !current.paused {
        return Ok(String::new());
    }

    let preview = subject.dry_run(client, args.days, output).await?;
    let question = match subject {
        RetentionTarget::Customers => {
            "Erase these customers now, and others as they become inactive? This cannot be undone."
        }
        RetentionTarget::History => {
            "Delete this history now, and more as it ages? This cannot be undone."
        }
    };
    match output.confirm(question) {
        Some(true) => Ok(preview.confirmation),
        Some(false) => Err(CliError::failure("the retention period was not changed")),
        None => Err(CliError::failure(format!(
            "the retention period was not changed; check the dry run, then run `{}`",
            confirmation_command_line(subject, args, &preview)
        ))),
    }
}

async fn preview_history(
    client: &Client,
    days: u32,
    output: &mut Output,
) -> Result<PreviewRetentionResponse, CliError> {
    let preview = client.preview_history_retention(days).await.map_err(CliError::from_query)?;
    let counts = preview.counts.and_then(|counts| counts.history).unwrap_or_default();

    if output.json() {
        output.value(&json!({
            "days": days,
            "recorded_before": json::time_to_json(Some(preview.recorded_before)),
            "records": counts.records,
            "signals": counts.signals,
            "executions": counts.executions,
            "warnings": preview.warnings,
            "confirmation": preview.confirmation,
        }));
        return Ok(preview);
    }

    let mut lines = vec![
        format!("would delete history from before {}", show::time(Some(preview.recorded_before))),
        format!("customer records  {}", count(counts.records)),
        format!("signals           {}", count(counts.signals)),
        format!("ended executions  {}", count(counts.executions)),
    ];
    lines.extend(preview.warnings.iter().map(|warning| format!("warning: {warning}")));
    output.data(lines.join("\n"));
    Ok(preview)
}

async fn preview_customers(
    client: &Client,
    days: u32,
    output: &mut Output,
) -> Result<PreviewRetentionResponse, CliError> {
    let preview = client.preview_retention(days).await.map_err(CliError::from_query)?;
    let counts = preview.counts.unwrap_or_default();

    if output.json() {
        let examples = preview.examples.iter().map(|one| {
            json!({ "key": json::identifier_to_json(one.key.as_ref()), "active_at": json::time_to_json(Some(one.active_at)) })
        });
        output.value(&json!({
            "days": days,
            "inactive_before": json::time_to_json(Some(preview.inactive_before)),
            "inactive": counts.inactive,
            "active": counts.active,
            "in_journey": counts.in_journey,
            "awaiting": counts.awaiting,
            "examples": examples.collect::<Value>(),
            "confirmation": preview.confirmation,
        }));
        return Ok(preview);
    }

    let since = show::time(Some(preview.inactive_before));
    let mut lines = vec![
        format!("would erase  {} with no activity since {since}", count(counts.inactive)),
        format!("would keep   {} with activity since then", count(counts.active)),
        format!("would keep   {} inactive, but in a journey", count(counts.in_journey)),
        format!(
            "would keep   {} inactive, but with an upcoming date entry",
            count(counts.awaiting)
        ),
    ];
    lines.extend(preview.examples.iter().map(|one| {
        let key = show::identifier(one.key.as_ref()).replace(char::is_control, " ");
        format!("for example  {key}, last active {}", show::time(Some(one.active_at)))
    }));
    output.data(lines.join("\n"));
    Ok(preview)
}

fn policy_json(policy: &RetentionPolicy) -> Value {
    let last_run = policy.last_run.map(|run| {
        json!({
            "started_at": json::time_to_json(Some(run.started_at)),
            "inactive_before": json::time_to_json(Some(run.inactive_before)),
            "erased": run.erased,
            "postponed": run.postponed,
        })
    });
    json!({ "days": policy.days, "paused": policy.paused, "actor": policy.actor, "set_at": json::time_to_json(policy.set_at), "last_run": last_run })
}

fn policy_text(subject: RetentionTarget, policy: &RetentionPolicy) -> String {
    let mut text = match policy.days {
        0 if subject == RetentionTarget::History => {
            "period    none; history is kept however old it is".to_owned()
        }
        0 => "period    none; inactive customers are kept".to_owned(),
        days => format!(
            "period    {days} {}, set by {} at {}",
            if days == 1 { "day" } else { "days" },
            policy.actor,
            show::time(policy.set_at)
        ),
    };

    if policy.paused {
        text += "\npaused    by a restore; once senders have caught up, set the period again";
    }
    if let Some(run) = policy.last_run {
        text += &format!(
            "\nlast run  {}: erased {} with no activity since {}",
            show::time(Some(run.started_at)),
            count(run.erased),
            show::time(Some(run.inactive_before))
        );
        if run.postponed > 0 {
            text += &format!("; left {} for the next run", count(run.postponed));
        }
    }
    text
}
