//! `apply` and `pull`: keep a workspace's definitions in a directory.
//!
//! `apply` compares the directory with the workspace and builds the requests that the single
//! commands would send. The server rehearses all of them against a copy of its catalog, and they
//! are sent only if none fails.

mod baseline;
mod cautions;
mod connections;
mod diff;
mod directory;
mod drift;
mod fingerprints;
mod form;
mod kind;
mod local;
mod object;
mod plan;
pub(crate) mod pull;
mod remote;
mod report;
mod secrets;
mod settings;
mod step;
mod stream;
mod yaml;

use crate::exit::{CliError, Exit};
use crate::show::count_with_noun;
use crate::{ActorArgs, GlobalOpts, Output};
use baseline::Baseline;
use drift::OnDrift;
use futures_util::future::BoxFuture;
use local::Objects;
use object::{DefinitionFile, Problem};
use plan::{Action, Change, Plan};
use report::ChangeStatus;
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_sdk::{Client, Code, DEADLINE_MAX, Error};
use std::collections::BTreeSet;
use std::path::PathBuf;
use step::StepBuilder;

/// `sojourn apply DIR`.
#[derive(Debug, clap::Args)]
pub struct ApplyArgs {
    /// Directory with the definitions
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Check everything and show a diff, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Also delete the journeys, templates and other objects that have no file
    #[arg(long)]
    prune: bool,
    /// What to do about objects that were changed outside `apply` [default: ask in a terminal,
    /// otherwise stop]
    #[arg(long, value_name = "ACTION")]
    on_drift: Option<OnDrift>,
    /// Name to look up under `per_workspace` in the files [default: the workspace's name]
    #[arg(long, value_name = "NAME")]
    values_for: Option<String>,
    /// Allow changes to disabled endpoints, which enables them and sends their waiting webhooks
    #[arg(long)]
    enable_endpoints: bool,
    /// Allow changes that remove a hook's signature check
    #[arg(long)]
    unsigned: bool,
    /// Note to store with new versions of journeys and path definitions, such as a commit ID
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    args: &ApplyArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let root = args.directory.as_path();
    let mut interrupt: BoxFuture<'static, ()> = Box::pin(async {
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    });
    let (client, mut plan) = tokio::select! {
        checked = prepare_plan(args, global, output) => checked?,
        () = &mut interrupt => return Err(CliError::new(Exit::Interrupted, "interrupted; nothing was changed")),
    };
    report::print_file_problems(root, &plan.problems, output);

    let errors = plan.problems.iter().filter(|p| p.is_error()).count();
    let mut statuses = Vec::new();
    let mut failure = None;
    if errors > 0 {
        let text = format!("nothing was changed because of {}", count_with_noun(errors, "error"));
        failure = Some(CliError::failure(text));
    } else if let Some(client) = client.filter(|_| !args.dry_run) {
        let reported = plan.problems.len();
        (statuses, failure) = execute_plan(&client, &mut plan, interrupt).await;
        if let Err(error) = record_fingerprints(&client, &mut plan, &statuses, args.by.name()).await
        {
            let why = format!(
                "cannot record what was applied: {error}; run the command again, so that later runs detect drift correctly"
            );
            if failure.is_none() {
                failure = Some(CliError::new(Exit::Unknown, why));
            } else {
                plan.problems.push(Problem::warning("", why))
            }
        }
        report::print_file_problems(root, &plan.problems[reported..], output);
    }

    if output.json() {
        output.value(&report::to_json(root, &plan, &statuses, args.dry_run));
    } else if args.dry_run && errors == 0 {
        report::print_preview(&plan.changes, output);
    } else {
        report::print_results(&plan.changes, &statuses, output);
    }
    if let Some(failure) = failure {
        return Err(failure);
    }

    report::print_unlisted(&plan, output);
    let changes = count_with_noun(plan.changes.len(), "change");
    output.talk(match (plan.changes.is_empty(), args.dry_run) {
        (true, _) => changes,
        (false, true) => format!("{changes} would be applied; nothing was changed"),
        (false, false) => format!("{changes} applied"),
    });
    Ok(Exit::Done)
}

/// Plans the changes and, in a terminal, asks what to do about drift.
async fn prepare_plan(
    args: &ApplyArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(Option<Client>, Plan), CliError> {
    let on_drift = args.on_drift.or((!output.is_interactive()).then_some(OnDrift::Stop));
    let (mut client, mut plan) = check_directory(args, on_drift, global).await?;
    let asks = on_drift.is_none() && !args.dry_run;
    let mut answered = Vec::new();
    // The workspace can change while the prompt is open, so plan again after each answer, and ask
    // about any new drift.
    while asks && plan.drift.iter().any(|drift| !answered.contains(drift)) {
        answered = plan.drift;
        for drift in &answered {
            output.talk(drift.describe());
        }
        let choice = OnDrift::prompt_user().await?;
        (client, plan) = check_directory(args, Some(choice), global).await?;
    }
    Ok((client, plan))
}

/// Plans the changes. If a file cannot be read, the plan has only problems, and no server is
/// called.
async fn check_directory(
    args: &ApplyArgs,
    on_drift: Option<OnDrift>,
    global: &GlobalOpts,
) -> Result<(Option<Client>, Plan), CliError> {
    let mut unread = Plan::default();
    let files = directory::read_definition_files(&args.directory, &mut unread.problems)?;
    let objects = local::parse(
        &files,
        args.values_for.as_ref().unwrap_or(&global.workspace),
        &mut unread.problems,
    );

    if objects.is_empty() && !unread.problems.iter().any(Problem::is_error) {
        // With --prune, the wrong directory would otherwise empty the workspace.
        let why = "there are no definitions in this directory; `sojourn pull DIR` writes one to start from";
        unread.problems.push(Problem::error("", why));
    }
    if unread.problems.iter().any(Problem::is_error) {
        return Ok((None, unread));
    }

    let client = global.client().await?;
    let steps = StepBuilder {
        workspace: client.workspace(),
        actor: args.by.name(),
        note: args.note.as_deref().unwrap_or_default(),
        unsigned: args.unsigned,
    };
    let planned = plan_and_rehearse(&client, objects, &steps, args, on_drift).await;
    let mut plan = planned.map_err(CliError::from_query)?;

    if plan.changes.iter().any(|c| c.action == Some(Action::Delete)) {
        // Skipped files become errors, because one of them may define an object that --prune is
        // about to delete.
        for skipped in &mut unread.problems {
            skipped.detail.warning = false;
            skipped.detail.help =
                "before --prune deletes anything, correct this name or start it with `_`"
                    .to_owned();
        }
    }
    plan.problems.splice(..0, unread.problems);
    Ok((Some(client), plan))
}

fn kinds_of(objects: &Objects) -> BTreeSet<AppliedKind> {
    objects.keys().map(|(kind, _)| *kind).collect()
}

/// Works out and rehearses the changes, without making any.
async fn plan_and_rehearse(
    client: &Client,
    mut objects: Objects,
    steps: &StepBuilder<'_>,
    args: &ApplyArgs,
    on_drift: Option<OnDrift>,
) -> Result<Plan, Error> {
    let mut kinds = kinds_of(&objects);
    if args.prune {
        kinds.extend(AppliedKind::ALL.iter().copied().filter(|kind| kind.folder().is_some()));
    }
    let remote = remote::read(client, &kinds).await?;

    let mut plan = plan::plan_changes(&objects, &remote, steps, args.prune);
    plan.rehearse(client, &remote).await?;

    let records = client.applied().await?.definitions;
    let pulled = Baseline::read(&args.directory).still_valid(&records);
    let (found, mut unrecorded) =
        drift::find_drift(&objects, &remote, &plan, &records, &pulled, args.prune);
    if on_drift == Some(OnDrift::Keep) && !found.is_empty() {
        objects = drift::keep_server_versions(&found, &objects, &remote, &mut unrecorded);
        plan = plan::plan_changes(&objects, &remote, steps, args.prune);
        plan.rehearse(client, &remote).await?;
        drift::check_emails_after_keeping_drift(client, &found, &mut plan).await?;
    }
    plan.problems.extend(drift::to_problems(&found, on_drift));
    plan.drift = found;
    plan.unrecorded = unrecorded;

    let cautions = cautions::find_plan_warnings(&plan, &objects, &remote, args.enable_endpoints);
    plan.problems.extend(cautions);
    Ok(plan)
}

/// Makes the changes in order, and stops at the first that fails. Returns the status of each, and
/// why it stopped.
async fn execute_plan(
    client: &Client,
    plan: &mut Plan,
    mut interrupt: BoxFuture<'static, ()>,
) -> (Vec<ChangeStatus>, Option<CliError>) {
    let mut statuses = Vec::new();
    let mut failure = None;
    for change in &plan.changes {
        let sent = tokio::select! {
            sent = send_change(client, change) => sent.map_err(CliError::from),
            () = &mut interrupt => Err(CliError::new(Exit::Interrupted, "interrupted")),
        };
        match sent {
            Ok(warnings) => {
                statuses.push(ChangeStatus::Applied);
                let is_reported = |new: &Problem| {
                    plan.problems.iter().any(|old| old.path == new.path && old.detail == new.detail)
                };
                let news = Vec::from_iter(warnings.into_iter().filter(|new| !is_reported(new)));
                plan.problems.extend(news);
            }
            Err(error) => {
                plan.problems.push(change.failure_problem(&error.text));
                // The server saves an integration in several steps, so a failure may leave it
                // partly saved.
                let exit = match error.exit {
                    Exit::No if change.kind() == AppliedKind::Integration => Exit::Unknown,
                    exit => exit,
                };
                failure = Some(stopped_run_error(exit, statuses.len(), plan.changes.len()));
                statuses.push(match exit {
                    Exit::Unknown | Exit::Interrupted => ChangeStatus::Unknown,
                    _ => ChangeStatus::Failed,
                });
                break;
            }
        }
    }

    statuses.resize(plan.changes.len(), ChangeStatus::NotApplied);

    for (change, pair) in plan.changes.iter().skip(1).zip(statuses.windows(2)) {
        let may_be_active = matches!(pair[0], ChangeStatus::Applied | ChangeStatus::Unknown)
            && pair[1] != ChangeStatus::Applied;
        if change.action == Some(Action::Deactivate) && may_be_active {
            let name = &change.name;
            let why = format!("it may be active now; run `sojourn path deactivate {name}`");
            plan.problems.push(Problem::warning(&change.path, why));
        }
    }
    (statuses, failure)
}

/// Records the fingerprints of the objects that now match the directory, even if the run stopped
/// partway.
async fn record_fingerprints(
    client: &Client,
    plan: &mut Plan,
    statuses: &[ChangeStatus],
    actor: &str,
) -> Result<(), Error> {
    let pending: BTreeSet<_> = plan
        .changes
        .iter()
        .zip(statuses)
        .filter(|(_, status)| **status != ChangeStatus::Applied)
        .map(|(change, _)| change.key.clone())
        .collect();
    let mut done = std::mem::take(&mut plan.unrecorded);
    done.retain(|id, _| {
        fingerprints::parse_part_id(id).is_some_and(|(key, _)| !pending.contains(&key))
    });
    if done.is_empty() {
        return Ok(());
    }
    client.record_applied(done, actor).await
}

/// Sends one change, and returns its warnings.
async fn send_change(client: &Client, change: &Change) -> Result<Vec<Problem>, Error> {
    let client = match change.action {
        // Deleting can be slow, because the server first searches for anything that still uses the
        // object.
        Some(Action::Delete) => client.with_deadline(DEADLINE_MAX),
        _ => client.clone(),
    };
    let step = &change.step;
    let response = client.call_encoded(step.method, step.request.clone()).await?;
    let problems = change.problems((step.read)(response).map_err(Error::unknown)?);
    match problems.iter().find(|problem| problem.is_error()) {
        Some(error) => Err(Error::new(Code::Conflict, &error.detail.message)),
        None => Ok(problems),
    }
}

/// The error after a change has failed. Only exit codes 3 and 130 leave the workspace partly
/// changed.
fn stopped_run_error(exit: Exit, applied: usize, all: usize) -> CliError {
    let exit = match exit {
        Exit::Interrupted => exit,
        _ if applied > 0 => Exit::Unknown,
        _ => exit,
    };
    let all = count_with_noun(all, "change");
    let text = format!(
        "stopped after applying {applied} of {all}; run the command again to apply the rest"
    );
    CliError::new(exit, text)
}

/// Applies definitions that are embedded in a program, given as pairs of relative path and content.
/// The program's own tests have checked them, so this saves time by skipping the server's dry run
/// and the journey tests.
///
/// # Errors
/// A file has an error, or a request fails.
#[doc(hidden)]
pub fn apply_files<'a>(
    client: &'a Client,
    files: Vec<(String, String)>,
    actor: &'a str,
    note: &'a str,
) -> BoxFuture<'a, Result<(), Error>> {
    let first_error = |problems: &[Problem]| match problems.iter().find(|p| p.is_error()) {
        Some(Problem { path, detail }) => {
            let message = format!("{path}:{}: {}", detail.line, detail.message);
            Err(Error::new(Code::Invalid, message))
        }
        None => Ok(()),
    };

    Box::pin(async move {
        let files =
            Vec::from_iter(files.into_iter().map(|(path, text)| DefinitionFile { path, text }));
        let mut problems = Vec::new();
        let objects = local::parse(&files, client.workspace(), &mut problems);
        first_error(&problems)?;

        let workspace = client.workspace();
        let steps = StepBuilder { workspace, actor, note, unsigned: false };
        let remote = remote::read(client, &kinds_of(&objects)).await?;
        let mut plan = plan::plan_changes(&objects, &remote, &steps, false);
        plan.changes.retain(|change| change.action.is_some());
        first_error(&plan.problems)?;

        execute_plan(client, &mut plan, Box::pin(std::future::pending())).await;
        first_error(&plan.problems)
    })
}
