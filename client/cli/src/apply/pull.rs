//! `pull`: writes a workspace to a directory that `apply` can read.

use super::baseline::{BASELINE_FILE, Baseline};
use super::directory::{self, kind_of};
use super::fingerprints::{self, Fingerprints};
use super::kind::has_endpoint;
use super::local::{self, Objects};
use super::object::{Content, DefinitionFile, Object, Problem};
use super::remote::{self, RemoteState};
use super::{report, secrets};
use crate::exit::{CliError, Exit};
use crate::show::count_with_noun;
use crate::{GlobalOpts, Output};
use serde_json::json;
use sojourn_proto::definition_kinds::AppliedKind;
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// `sojourn pull DIR`.
#[derive(Debug, clap::Args)]
pub struct PullArgs {
    /// Directory to write; it is created if necessary
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Overwrite the files that differ from the workspace
    #[arg(long)]
    force: bool,
    /// Name to look up under `per_workspace` in the files [default: the workspace's name]
    #[arg(long, value_name = "NAME")]
    values_for: Option<String>,
}

pub(crate) async fn run(
    args: &PullArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let root = args.directory.as_path();
    let mut problems = Vec::new();
    let mut local = Objects::new();
    if root.exists() {
        let files = directory::read_definition_files(root, &mut problems)?;
        local = local::parse(
            &files,
            args.values_for.as_ref().unwrap_or(&global.workspace),
            &mut problems,
        );
    }
    let client = global.client().await?;
    let kinds = AppliedKind::ALL.iter().copied().collect();
    let records = client.applied().await.map_err(CliError::from_query)?.definitions;
    let remote = remote::read(&client, &kinds).await.map_err(CliError::from_query)?;

    let mut files = Vec::new();
    let mut pulled = Fingerprints::new();
    let mut exit = Exit::Done;
    for (key, (object, state)) in &remote.objects {
        let existing = local.remove(key).map(|own| own.with_omitted_settings(Some(object)));
        let path = &existing.as_ref().unwrap_or(object).path;
        let warnings =
            omitted_state_warning(object, state).into_iter().chain(secret_warnings(object));
        problems.extend(warnings.map(|why| Problem::warning(path, why)));

        let changed = changed_files(object, existing.as_ref());
        if args.force && !changed.is_empty() && existing.as_ref().is_some_and(|own| own.varies) {
            let why = "not overwritten, because it also has other workspaces' values; edit it to match the diff of \
                       `sojourn apply --dry-run --on-drift overwrite`";
            problems.push(Problem::warning(path, why));
            exit = Exit::No;
            continue;
        }

        pulled.extend(fingerprints::compute(object));
        for (file, replaces) in changed {
            let refusal = match (replaces, root.join(&file.path).exists()) {
                (true, _) if args.force => None,
                (true, _) => Some("it differs from the workspace; add --force to overwrite it"),
                (false, true) => Some("this file defines something else; rename it"),
                (false, false) if is_safe_relative_path(&file.path) => None,
                (false, false) => Some("this is not a valid file name"),
            };
            problems.extend(refusal.map(|why| Problem::error(&file.path, why)));
            files.push(file);
        }
    }

    let stale = "the workspace does not have this; delete the file unless you mean to apply it";
    problems.extend(local.values().map(|one| Problem::warning(&one.path, stale)));
    report::print_file_problems(root, &problems, output);

    let is_refused = problems.iter().any(Problem::is_error);
    let mut written = Vec::new();
    for file in files.iter().filter(|_| !is_refused) {
        let place = root.join(&file.path);
        match kind_of(&file.path) {
            Some(AppliedKind::Picture) => {
                let data =
                    hex::decode(&file.text).map_err(|why| CliError::failure(why.to_string()))?;
                write_atomically(&place, &data)?;
            }
            _ => write_atomically(&place, file.text.as_bytes())?,
        }
        if !output.json() {
            output.data(place.display());
        }
        written.push(place.display().to_string());
    }
    if output.json() {
        let problems = report::problems_json(root, &problems);
        output.value(&json!({ "written": written, "problems": problems }));
    }
    if is_refused {
        return Err(CliError::failure("nothing was written because of the errors above"));
    }

    write_baseline(root, &Baseline::new(pulled, &records))?;
    output.talk(format_args!("wrote {}", count_with_noun(written.len(), "file")));
    Ok(exit)
}

fn write_baseline(root: &Path, baseline: &Baseline) -> Result<(), CliError> {
    let place = root.join(BASELINE_FILE);
    if baseline.is_empty() && !place.exists() {
        return Ok(());
    }
    write_atomically(&place, format!("{:#}\n", json!(baseline)).as_bytes())
}

/// The files to write for an object, each with whether it replaces the object's existing file.
fn changed_files(saved: &Object, existing: Option<&Object>) -> Vec<(DefinitionFile, bool)> {
    let mut files = Vec::new();
    let text = saved.content.render();
    let is_blank = !matches!(saved.content, Content::Text(_)) && text == "{}\n";
    let path = existing.unwrap_or(saved).path.clone();
    if let Some(tests) = saved.tests.first() {
        let own = existing.and_then(|journey| journey.tests.first());
        let stem = path.rsplit_once('.').map_or(&*path, |(stem, _)| stem);
        let file = DefinitionFile {
            path: own.map_or_else(|| format!("{stem}.test.yaml"), |own| own.path.clone()),
            text: tests.text.clone(),
        };
        if own.is_none_or(|own| own.text != tests.text) {
            files.push((file, own.is_some()));
        }
    }
    // Don't rewrite a file whose definition already matches, because it would lose its comments.
    if existing.map_or(!is_blank, |existing| existing.content.render() != text) {
        let text = match &saved.content {
            Content::Picture(data) => hex::encode(data),
            _ => text,
        };
        files.insert(0, (DefinitionFile { path, text }, existing.is_some()));
    }
    files
}

/// Warns of state that would make the files behave differently in another workspace.
fn omitted_state_warning(object: &Object, state: &RemoteState) -> Option<String> {
    let kind = object.kind.key();
    let name = &object.name;
    let unrecorded = "but files don't record that, so in a new workspace `apply` will";
    match (state.is_off, state.rollout) {
        (true, _) => Some(format!("{kind} {name} is not active, {unrecorded} activate it")),
        (false, Some(rollout)) => Some(format!(
            "only {}% of entering customers get this version, {unrecorded} give it to everyone",
            rollout.share
        )),
        (false, None) => None,
    }
}

/// Warns about URLs that may contain secrets, and about absolute secret paths that another
/// workspace should not reuse.
fn secret_warnings(object: &Object) -> Vec<String> {
    let mut content = object.content.clone();
    let mut found = Vec::new();
    let has_url = has_endpoint(object.kind);
    if has_url && content.render().lines().any(|line| secrets::mask_url_line(line).is_some()) {
        found.push("a URL here may contain a secret; if so, store it as the credential `url` before you commit this".to_owned());
    }
    if secrets::secret_paths_mut(&mut content).iter().any(|file| file.starts_with('/')) {
        found.push("a secret's path is absolute, so every workspace that gets this file uses that same secret".to_owned());
    }
    found
}

/// Whether a new file stays inside the directory, and will be read back.
fn is_safe_relative_path(path: &str) -> bool {
    let is_name = |part: &str| {
        !part.starts_with('.')
            && !part.contains(|c: char| c.is_control() || matches!(c, '\\' | ':'))
    };
    kind_of(path).is_some() && path.split('/').all(is_name)
}

/// Replaces a file in one step, so that a failure cannot leave half of a definition.
fn write_atomically(place: &Path, data: &[u8]) -> Result<(), CliError> {
    let folder = place.parent().unwrap_or(place);
    let temporary = folder.join(format!(".pull-{}", std::process::id()));
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::File::create_new(&temporary))
        .and_then(|mut file| file.write_all(data))
        .and_then(|()| std::fs::rename(&temporary, place))
        .map_err(|error| {
            let _ = std::fs::remove_file(&temporary);
            CliError::failure(format!("cannot write {}: {error}", place.display()))
        })
}
