//! `journey migrate` and `journey rollback`: move running executions to another version.

mod plan;

use crate::batch::{self, RunArgs};
use crate::execution::filter::FilterArgs;
use crate::exit::{CliError, Exit};
use crate::migration::{MappingArgs, VersionArgs};
use crate::{GlobalOpts, Output, show};
use sojourn_proto::v1::{self, batch_operation::Operation};
use sojourn_sdk::{Client, DEADLINE_MAX};

/// `sojourn journey migrate NAME`.
#[derive(Debug, clap::Args)]
pub struct MigrateArgs {
    /// Journey name
    name: String,
    #[command(flatten)]
    versions: VersionArgs,
    /// Migrate only this percentage of customers: those who get the version with
    /// `journey publish --share`
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u32).range(1..=100))]
    share: Option<u32>,
    #[command(flatten)]
    run: RunArgs,
    #[command(flatten)]
    filter: FilterArgs,
}

/// `sojourn journey rollback NAME`.
#[derive(Debug, clap::Args)]
pub struct RollbackArgs {
    /// Journey name
    name: String,
    /// Version to return to
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    to: u32,
    #[command(flatten)]
    mapping: MappingArgs,
    #[command(flatten)]
    run: RunArgs,
}

pub(super) async fn migrate(
    args: MigrateArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let migration =
        v1::Migration { share: args.share.unwrap_or_default(), ..args.versions.migration()? };
    let mut filter = args.filter.into_proto();
    let name = &args.name;
    let from = migration.from_version;
    if filter.journeys.iter().any(|j| j != name) || filter.versions.iter().any(|v| *v != from) {
        return Err(CliError::usage(format!(
            "--journey and --version would exclude every execution of {name} version {from}: leave them out"
        )));
    }
    filter.journeys = vec![name.clone()];
    let client = global.client().await?;
    show_plan(&client, name, (&migration, &filter), &args.run, output).await?;
    if !args.run.yes {
        output.talk("nothing was changed; add --yes and --reason to migrate");
        return Ok(Exit::Done);
    }
    let operation = Operation::Migrate(migration);
    batch::start_batch(&client, operation, filter, &args.run, output).await
}

pub(super) async fn rollback(
    args: RollbackArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let name = &args.name;
    let to = args.to;
    let client = global.client().await?;
    let wanted = client.journey(name, Some(to)).await.map_err(CliError::from_query)?;
    let live = wanted.journey.map_or(0, |journey| journey.live_version);
    if live == wanted.version {
        return Err(CliError::failure(format!(
            "version {live} of {name} is already live; to bring executions back to it, run \
             `sojourn journey migrate {name} --from N --to {live}`"
        )));
    }

    let migration = args.mapping.migration(live, to)?;
    let filter = v1::ExecutionFilter { journeys: vec![name.clone()], ..Default::default() };
    show_plan(&client, name, (&migration, &filter), &args.run, output).await?;
    let reach = if to < live { ", also in later versions and waiting emails" } else { "" };
    for email in &wanted.earlier_emails {
        output.talk(format_args!(
            "template {} goes back to its text of version {to}{reach}",
            email.template
        ));
    }
    if !args.run.yes {
        output.talk(format_args!(
            "nothing was changed; add --yes and --reason to make version {to} live again and migrate"
        ));
        return Ok(Exit::Done);
    }

    // Publish first. Otherwise customers could enter the abandoned version after the batch has
    // selected its executions.
    let request = v1::PublishRequest {
        text: wanted.text,
        actor: args.run.actor().to_owned(),
        expected_live: Some(live),
        version: wanted.version,
        ..Default::default()
    };
    let published = client.publish_version(request).await?;
    let remedy = format!("`sojourn journey migrate {name} --from {live} --to {to}`");
    output.talk(format_args!("{name} version {to} is live again"));
    if !published.live {
        output.talk(format_args!(
            "some shards still admit customers to version {live}; run {remedy} once they have caught up"
        ));
    }

    let operation = Operation::Migrate(migration);
    let started = batch::start_batch(&client, operation, filter, &args.run, output).await;
    if started.is_err() {
        output.talk(format_args!("to finish the rollback, run {remedy}"));
    }
    started
}

/// Prints the plan, and fails if an occupied stage cannot be migrated.
async fn show_plan(
    client: &Client,
    journey: &str,
    (migration, filter): (&v1::Migration, &v1::ExecutionFilter),
    run: &RunArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let client = client.with_deadline(DEADLINE_MAX);
    let plan = client
        .plan_migration(journey, migration, filter.clone())
        .await
        .map_err(CliError::from_query)?;
    output.warn_missing_shards(&plan.missing_shards);

    let problems: Vec<String> = plan
        .stages
        .iter()
        .filter(|stage| !stage.problem.is_empty())
        .map(|stage| {
            let count = show::count(stage.executions);
            let name = &stage.stage;
            format!("{}, with --map {name}=STAGE ({count} in it)", stage.problem)
        })
        .collect();
    if !output.json() {
        output.data(plan::format_plan(journey, migration, &plan));
    } else if !run.yes || !problems.is_empty() {
        // With `--json`, print only one document: the plan if no batch will start, and otherwise
        // the batch.
        output.value(&plan::plan_to_json(journey, migration, &plan));
    }

    if problems.is_empty() {
        return Ok(());
    }
    let problems = problems.join("; ");
    Err(CliError::failure(format!("nothing was changed: {problems}")))
}
