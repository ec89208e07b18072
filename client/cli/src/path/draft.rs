//! `path draft`: generates a journey from the most frequent paths and tests it on the customers who
//! took them.

use super::log_args::{LogArgs, invalid_config};
use super::read::ActivityNaming;
use crate::exit::CliError;
use crate::show::count;
use crate::{GlobalOpts, Output};
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::testing::replay;
use sojourn_paths::draft::{Draft, PathSelection, ReplayResult, SignalOrder};
use sojourn_paths::report;
use std::sync::Arc;

/// `sojourn path draft`.
#[derive(Debug, clap::Args)]
pub struct DraftArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Number of paths to include, taking the most frequent
    #[arg(long, default_value = "4", value_name = "COUNT")]
    variants: usize,
    /// Name of the generated journey
    #[arg(long, default_value = "draft", value_name = "NAME")]
    journey: String,
}

pub(super) async fn run(
    args: &DraftArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    if args.log.definition.is_some() || args.log.stages_of.is_some() {
        let text = "a journey needs signal types, but a path definition has stages instead";
        return Err(CliError::usage(text));
    }
    if args.log.audience.is_some() {
        return Err(CliError::usage("a draft cannot be limited to an audience"));
    }
    if args.log.messages {
        return Err(CliError::usage("a draft cannot include messages"));
    }

    let config = args.log.config_with_model(global).await?;
    let (text, proof) = match &args.log.log {
        Some(path) => {
            let opened = args.log.load_paths(path, config, ActivityNaming::Types, output)?;
            for warning in report::warnings(&opened.log, &opened.query) {
                output.talk(format_args!("warning: {}", warning.message));
            }

            let narrowed = report::apply_filters(&opened.log, &opened.query)
                .map_err(|e| invalid_config(&e))?;
            let log = narrowed.as_ref().unwrap_or(&opened.log);
            let along = PathSelection::Top(args.variants);
            let goals = &opened.query.goals;
            let draft = Draft::new(log, &args.journey, &along, goals, SignalOrder::EventTime)
                .ok_or_else(|| CliError::failure("no customers"))?;

            let compiled =
                Journey::compile(&draft.text, &CompileContext::default()).map_err(|problems| {
                    let first = problems.first().map(ToString::to_string).unwrap_or_default();
                    CliError::failure(format!(
                        "cannot generate a journey from these paths: {first}"
                    ))
                })?;
            let compiled = Arc::new(compiled.compiled);
            let proof = draft.replay_sample(log, |signals| replay::stages(&compiled, signals));
            (draft.text, proof)
        }
        None => {
            let client = global.client().await?;
            let top = u32::try_from(args.variants).unwrap_or(u32::MAX);
            let config = config.to_string();
            let response = client
                .draft_from_paths(&args.journey, &config, top)
                .await
                .map_err(CliError::from_query)?;
            output.warn_missing_shards(&response.missing_shards);
            let proof = response.proof.unwrap_or_default();
            let proof = ReplayResult {
                customers: proof.customers,
                same: proof.same,
                stopped: proof.stopped,
            };
            (response.text, proof)
        }
    };

    output.data(text.trim_end());
    output.talk(format_args!("{}", ReplaySummary(proof)));
    Ok(())
}

/// Displays how many customers take the same route through the drafted journey as they did in the
/// log.
struct ReplaySummary(ReplayResult);

impl std::fmt::Display for ReplaySummary {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ReplayResult { customers, same, stopped } = self.0;
        write!(
            to,
            "{} of {} customers who took these paths take the same route through the journey",
            count(same),
            count(customers)
        )?;
        if stopped > 0 {
            let stopped = count(stopped);
            write!(to, "; {stopped} waited longer than most and are stopped")?;
        }
        Ok(())
    }
}
