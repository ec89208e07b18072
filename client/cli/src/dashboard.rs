//! `dashboard`: manages, computes and emails dashboards.

mod print;

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, email};
use sojourn_sdk::wire::{
    DashboardSchedule, DashboardSelection, RunDashboardRequest, SendDashboardRequest,
};
use sojourn_sdk::{DEADLINE_MAX, Error};
use std::path::{Path, PathBuf};

/// `sojourn dashboard …`.
#[derive(Debug, clap::Subcommand)]
pub enum DashboardCommand {
    /// List dashboards and their email schedules
    List,
    /// Print a dashboard's file
    Show(ShowArgs),
    /// Create or replace a dashboard from a YAML or JSON file
    Put(PutArgs),
    /// Compute a dashboard and print its cards; exits with code 1 if a card fails
    Run(RunArgs),
    /// Email a dashboard now; exits with code 1 unless every email is sent
    Send(SendArgs),
    /// Email a dashboard every day, week or month
    Schedule(ScheduleArgs),
    /// Stop a dashboard's scheduled emails
    Unschedule(ChangeArgs),
    /// Delete a dashboard and its email schedule
    Delete(ChangeArgs),
}

/// `sojourn dashboard show NAME`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Dashboard name
    #[arg(value_name = "NAME")]
    name: String,
}

/// `sojourn dashboard put FILE`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Dashboard file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    actor: ActorArgs,
}

/// A dashboard's period, time zone and filters for one run.
#[derive(Debug, clap::Args)]
pub struct PeriodArgs {
    /// Period, such as 30d, last_month, 2026-01-01..2026-03-31 or all [default: the dashboard's]
    #[arg(long, value_name = "PERIOD")]
    period: Option<String>,
    /// Time zone in which days start [default: the dashboard's]
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Value for one of the dashboard's filters, such as Country=NL; repeat the flag for more
    /// values or filters
    #[arg(long, value_name = "TITLE=VALUE", value_parser = parse_selection)]
    filter: Vec<DashboardSelection>,
}

fn parse_selection(text: &str) -> Result<DashboardSelection, &'static str> {
    let (title, value) =
        text.split_once('=').ok_or("expected a filter's title and a value, such as Country=NL")?;
    Ok(DashboardSelection { title: title.to_owned(), values: vec![value.to_owned()] })
}

/// `sojourn dashboard run`.
#[derive(Debug, clap::Args)]
pub struct RunArgs {
    /// Name of a saved dashboard
    #[arg(value_name = "NAME", required_unless_present = "file")]
    name: Option<String>,
    /// Dashboard file to compute without saving it
    #[arg(long, value_name = "FILE", conflicts_with = "name")]
    file: Option<PathBuf>,
    #[command(flatten)]
    when: PeriodArgs,
}

/// `sojourn dashboard send NAME`.
#[derive(Debug, clap::Args)]
pub struct SendArgs {
    /// Dashboard name
    #[arg(value_name = "NAME")]
    name: String,
    /// Recipient; repeat the flag or separate addresses with commas
    #[arg(long, value_name = "ADDRESS", required = true, value_delimiter = ',')]
    to: Vec<String>,
    #[command(flatten)]
    when: PeriodArgs,
}

/// `sojourn dashboard schedule NAME`.
#[derive(Debug, clap::Args)]
pub struct ScheduleArgs {
    /// Dashboard name
    #[arg(value_name = "NAME")]
    name: String,
    /// Recipient; repeat the flag or separate addresses with commas
    #[arg(long, value_name = "ADDRESS", required = true, value_delimiter = ',')]
    to: Vec<String>,
    /// How often to send the report
    #[arg(long, value_name = "UNIT", value_parser = ["day", "week", "month"])]
    every: String,
    /// Day of the week (1 is Monday) or of the month; shorter months use their last day
    #[arg(long, value_name = "N", default_value_t = 1)]
    day: u32,
    /// Time of day
    #[arg(long, value_name = "HH:MM", default_value = "08:00")]
    at: String,
    /// Time zone of --at [default: the dashboard's]
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

/// A dashboard to change.
#[derive(Debug, clap::Args)]
pub struct ChangeArgs {
    /// Dashboard name
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: DashboardCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let missing = |name: &str| CliError::failure(format!("there is no dashboard {name:?}"));
    let client = global.client().await?;
    // The first computation of a dashboard may have to read the workspace's history.
    let patient = crate::options::with_report_progress(&client).with_deadline(DEADLINE_MAX);

    match command {
        DashboardCommand::List => {
            let dashboards = client.dashboards().await.map_err(CliError::from_query)?;
            print::list(&dashboards, output);
        }

        DashboardCommand::Show(args) => {
            let dashboards = client.dashboards().await.map_err(CliError::from_query)?;
            let found = dashboards
                .iter()
                .find(|one| one.name == args.name)
                .ok_or_else(|| missing(&args.name))?;
            if output.json() {
                output.value(&print::dashboard_json(found))
            } else {
                output.data(found.text.trim_end())
            }
        }

        DashboardCommand::Put(args) => {
            let text = read_dashboard_file(&args.file)?;
            let saved =
                client.put_dashboard(&text, None, args.actor.name()).await.map_err(|e| {
                    validation_error_in_file(&args.file, &e).unwrap_or_else(|| e.into())
                })?;
            let dashboard = saved.dashboard.unwrap_or_default();
            if output.json() {
                output.value(&print::dashboard_json(&dashboard))
            } else {
                output.talk(format_args!("dashboard {} saved", dashboard.name))
            }
            email::print_warnings(&saved.warnings, output);
        }

        DashboardCommand::Run(args) => {
            let text = args.file.as_deref().map(read_dashboard_file).transpose()?;
            let request = RunDashboardRequest {
                audience: String::new(),
                last_result: false,
                workspace: String::new(),
                name: args.name.unwrap_or_default(),
                text: text.unwrap_or_default(),
                period: args.when.period.unwrap_or_default(),
                time_zone: args.when.time_zone.unwrap_or_default(),
                filters: args.when.filter,
            };
            let result = patient.run_dashboard(request).await.map_err(|error| {
                args.file
                    .as_deref()
                    .and_then(|file| validation_error_in_file(file, &error))
                    .unwrap_or_else(|| CliError::from_query(error))
            })?;
            print::run_result(&result, output);

            let failed = result.cards.iter().filter(|card| !card.error.is_empty()).count();
            let all = result.cards.len();
            if failed > 0 {
                let text = format!("{failed} of {all} cards could not be computed");
                return Err(CliError::failure(text));
            }
        }

        DashboardCommand::Send(args) => {
            let request = SendDashboardRequest {
                workspace: String::new(),
                name: args.name,
                to: args.to,
                period: args.when.period.unwrap_or_default(),
                time_zone: args.when.time_zone.unwrap_or_default(),
                filters: args.when.filter,
            };
            let deliveries = patient.send_dashboard(request).await?;
            print::deliveries(&deliveries, output);
            if deliveries.iter().any(|delivery| !delivery.sent) {
                return Err(CliError::failure("the report did not reach every recipient"));
            }
        }

        DashboardCommand::Schedule(args) => {
            let schedule = DashboardSchedule {
                to: args.to,
                every: args.every,
                at: args.at,
                day: args.day,
                time_zone: args.time_zone.unwrap_or_default(),
                ..Default::default()
            };
            let set =
                client.schedule_dashboard(&args.name, Some(schedule), args.actor.name()).await?;
            print::schedule(&set.schedule.unwrap_or_default(), output);
            if !set.warning.is_empty() {
                email::print_warnings(&[set.warning], output);
            }
        }

        DashboardCommand::Unschedule(args) => {
            client.schedule_dashboard(&args.name, None, args.actor.name()).await?;
            output.talk(format_args!("dashboard {} is not emailed", args.name));
        }

        DashboardCommand::Delete(args) => {
            if !client.delete_dashboard(&args.name, args.actor.name()).await? {
                return Err(missing(&args.name));
            }
            output.talk(format_args!("dashboard {} deleted", args.name));
        }
    }

    Ok(Exit::Done)
}

/// A validation error, prefixed with the file's name.
fn validation_error_in_file(file: &Path, error: &Error) -> Option<CliError> {
    let violation = error.violations().first()?;
    let why = match violation.field.as_str() {
        "text" => violation.description.clone(),
        "dashboard" => violation.to_string(),
        _ => return None,
    };
    Some(CliError::failure(format!("{}: {why}", file.display())))
}

fn read_dashboard_file(file: &Path) -> Result<String, CliError> {
    let failed = |why: String| CliError::failure(format!("{}: {why}", file.display()));
    let text = sojourn_formats::read_text(file).map_err(|error| failed(error.to_string()))?;
    if text.trim().is_empty() { Err(failed("the file is empty".to_owned())) } else { Ok(text) }
}
