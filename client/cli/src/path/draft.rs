//! `path draft` and `path nudge`: generate a journey from the paths in a file or on the server.

use super::log_args::{LogArgs, invalid_config};
use super::read::ActivityNaming;
use crate::exit::CliError;
use crate::show::{count, duration_from_seconds};
use crate::{GlobalOpts, Output};
use sojourn_paths::draft::{
    Draft, DraftError, DraftSource, Nudge, NudgeOptions, NudgeReplay, PathSelection, ReplayResult,
};
use sojourn_proto::v1;
use std::path::Path;

/// `sojourn path draft`.
#[derive(Debug, clap::Args)]
pub struct DraftArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Maximum number of paths to include, taking the most frequent
    #[arg(long, default_value = "4", value_name = "COUNT")]
    variants: usize,
    /// Name of the generated journey
    #[arg(long, default_value = "draft", value_name = "NAME")]
    journey: String,
}

/// `sojourn path nudge`.
#[derive(Debug, clap::Args)]
pub struct NudgeArgs {
    #[command(flatten)]
    log: LogArgs,
    /// The step at which customers stop
    #[arg(long, value_name = "ACTIVITY")]
    step: String,
    /// Template of the email [default: a short text in the journey]
    #[arg(long, value_name = "NAME")]
    template: Option<String>,
    /// Web address that the short text leads back to [default: the company's website]
    #[arg(long, value_name = "URL", conflicts_with = "template")]
    link: Option<String>,
    /// Revenue of a goal's signal, such as signal.data.total [default: the total in that signal's
    /// meaning]
    #[arg(long, value_name = "EXPRESSION")]
    amount: Option<String>,
    /// Name of the generated journey
    #[arg(long, default_value = "nudge", value_name = "NAME")]
    journey: String,
}

pub(super) async fn run(
    args: &DraftArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    check_source(&args.log)?;
    let (text, warnings, replay) = if let Some(path) = &args.log.log {
        let along = PathSelection::Top(args.variants);
        let draft = generate_from_file(&args.log, path, global, output, |source| {
            Draft::new(source, &args.journey, &along)
        })
        .await?;
        (draft.text, draft.warnings, draft.replay)
    } else {
        let top = u32::try_from(args.variants).unwrap_or(u32::MAX);
        let request =
            v1::PathDraftRequest { journey: args.journey.clone(), top, ..Default::default() };
        let response = generate_on_server(&args.log, request, global, output).await?;
        let proof = response.proof.unwrap_or_default();
        let replay = ReplayResult {
            customers: proof.customers,
            same: proof.same,
            stopped: proof.stopped,
            conversions: proof.conversions,
            kept_conversions: proof.kept_conversions,
            conversions_without_entry: proof.conversions_without_entry,
            extra_conversions: proof.extra_conversions,
        };
        (response.text, response.warnings, replay)
    };

    print_journey(&text, &warnings, output);
    output.talk(describe_routes(replay));
    output.talk(describe_conversions(replay));
    Ok(())
}

pub(super) async fn nudge(
    args: &NudgeArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    check_source(&args.log)?;
    let (text, warnings, wait_seconds, replay) = if let Some(path) = &args.log.log {
        let options = NudgeOptions {
            template: args.template.as_deref(),
            link: args.link.as_deref(),
            amount: args.amount.as_deref(),
            ..NudgeOptions::default()
        };
        let nudge = generate_from_file(&args.log, path, global, output, |source| {
            Nudge::with_options(source, &args.journey, &args.step, options)
        })
        .await?;
        (nudge.text, nudge.warnings, nudge.wait_seconds, Some(nudge.replay))
    } else {
        let request = v1::PathDraftRequest {
            journey: args.journey.clone(),
            nudge: Some(v1::NudgeOptions {
                step: args.step.clone(),
                template: args.template.clone().unwrap_or_default(),
                link: args.link.clone().unwrap_or_default(),
                amount: args.amount.clone().unwrap_or_default(),
            }),
            ..Default::default()
        };
        let response = generate_on_server(&args.log, request, global, output).await?;
        let summary = response.nudge.unwrap_or_default();
        let replay = summary.replay.map(|replay| NudgeReplay {
            customers: replay.customers,
            stalled: replay.stalled,
            emailed: replay.emailed,
            is_estimated: replay.estimated,
        });
        (response.text, response.warnings, summary.wait_seconds, replay)
    };

    print_journey(&text, &warnings, output);
    let wait = duration_from_seconds(wait_seconds as f64);
    output.talk(format_args!(
        "the journey emails customers who have not continued {wait} after {}",
        args.step
    ));
    if let Some(replay) = replay {
        output.talk(describe_nudge_replay(replay));
    }
    Ok(())
}

fn describe_nudge_replay(replay: NudgeReplay) -> String {
    format!(
        "in a replay, {}{} of the {} customers who reached it stall; about {} would get the email, if they have an address",
        if replay.is_estimated { "about " } else { "" },
        count(replay.stalled),
        count(replay.customers),
        count(replay.emailed)
    )
}

fn check_source(args: &LogArgs) -> Result<(), CliError> {
    if args.stages_of.is_some() {
        return Err(CliError::usage("a draft needs signals, not the stages of a journey"));
    }
    if args.audience.is_some() {
        return Err(CliError::usage("a draft cannot be limited to an audience"));
    }
    if args.messages {
        return Err(CliError::usage("a draft cannot include messages"));
    }
    Ok(())
}

async fn generate_from_file<T>(
    args: &LogArgs,
    path: &Path,
    global: &GlobalOpts,
    output: &mut Output,
    generate: impl FnOnce(DraftSource<'_>) -> Result<T, DraftError>,
) -> Result<T, CliError> {
    let config = args.config_with_model(global).await?;
    let (opened, definition) =
        args.read_events_and_definition(path, config, ActivityNaming::Types, output)?;
    let source = DraftSource::new(&opened.log, definition.as_ref(), &opened.query);
    generate(source).map_err(|error| match error {
        DraftError::Query(error) => invalid_config(&error),
        other => CliError::failure(other.to_string()),
    })
}

async fn generate_on_server(
    args: &LogArgs,
    mut request: v1::PathDraftRequest,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<v1::PathDraftResponse, CliError> {
    request.config = args.config_with_model(global).await?.to_string();
    match args.read_definition_file()? {
        Some(text) => request.definition_text = text,
        None => request.definition = args.definition.clone().unwrap_or_default(),
    }

    let client = crate::options::with_report_progress(&global.client().await?);
    let response = client.generate_journey(request).await.map_err(CliError::from_query)?;
    output.warn_missing_shards(&response.missing_shards);
    Ok(response)
}

fn print_journey(text: &str, warnings: &[String], output: &mut Output) {
    output.data(text.trim_end());
    for warning in warnings {
        output.talk(format_args!("warning: {warning}"));
    }
}

fn describe_routes(replay: ReplayResult) -> String {
    let mut parts = vec![format!(
        "{} of {} customers who took these paths take the same route through the journey",
        count(replay.same),
        count(replay.customers)
    )];
    if replay.stopped > 0 {
        parts.push(format!("{} waited longer than most and are stopped", count(replay.stopped)));
    }
    parts.join("; ")
}

fn describe_conversions(replay: ReplayResult) -> String {
    if replay.conversions == 0 {
        return "conversions are untested; that needs a --goal that customers have reached"
            .to_owned();
    }

    let mut parts = vec![format!(
        "a replay keeps {} of {} real conversions",
        count(replay.kept_conversions),
        count(replay.conversions)
    )];
    if replay.conversions_without_entry > 0 {
        let missed = count(replay.conversions_without_entry);
        parts.push(format!("{missed} had no earlier step that starts the journey"));
    }
    if replay.extra_conversions > 0 {
        parts.push(format!("{} converted only in the replay", count(replay.extra_conversions)));
    }
    parts.join("; ")
}
