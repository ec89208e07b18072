//! Prints what `apply` has found and done.

use super::kind::{has_endpoint, output_name};
use super::object::{Problem, label};
use super::plan::{Action, Change, Plan};
use super::{diff, secrets};
use crate::problems::print_problems;
use crate::show::count_with_noun;
use crate::{Output, json};
use serde_json::{Value, json};
use sojourn_proto::definition_kinds::AppliedKind;
use std::path::Path;

/// The maximum number of names to print when listing objects that exist only on the server.
const MAX_NAMES_LISTED: usize = 5;

/// What became of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChangeStatus {
    Applied,
    /// The server refused it, or never received it.
    Failed,
    /// It was sent, but no response arrived.
    Unknown,
    NotApplied,
}

impl ChangeStatus {
    fn word(self) -> &'static str {
        match self {
            ChangeStatus::Applied => "applied",
            ChangeStatus::Failed => "failed",
            ChangeStatus::Unknown => "unknown",
            ChangeStatus::NotApplied => "not_applied",
        }
    }
}

fn action_verb(change: &Change) -> &'static str {
    match change.action {
        Some(Action::Create) => "create",
        Some(Action::Update) => "update",
        Some(Action::Deactivate) => "deactivate",
        Some(Action::Delete) => "delete",
        None => "check",
    }
}

/// Replaces control characters, so that text from the server cannot inject terminal escape
/// sequences.
pub(super) fn strip_control_characters(text: &str) -> String {
    text.replace(|c: char| c.is_control() && c != '\t', " ")
}

/// The diff of a change, without the secrets that a URL may contain.
fn masked_diff(change: &Change) -> Vec<String> {
    let lines = diff::diff(&change.before, &change.after).into_iter();
    let has_url = has_endpoint(change.kind());
    let mask = |line: String| secrets::mask_url_line(&line).filter(|_| has_url).unwrap_or(line);
    lines.map(mask).collect()
}

fn display_path(root: &Path, path: &str) -> String {
    match path {
        "" => root.display().to_string(),
        path => root.join(path).display().to_string(),
    }
}

pub(super) fn print_file_problems(root: &Path, problems: &[Problem], output: &mut Output) {
    print_problems(
        problems.iter().map(|problem| (display_path(root, &problem.path), problem.detail.clone())),
        output,
    );
}

pub(super) fn problems_json(root: &Path, problems: &[Problem]) -> Value {
    let each = problems.iter().map(|problem| {
        let mut value = json::problem_to_json(&problem.detail);
        value["file"] = display_path(root, &problem.path).into();
        value
    });
    each.collect()
}

/// Prints the changes of a dry run, with a diff of each update.
pub(super) fn print_preview(changes: &[Change], output: &mut Output) {
    for change in changes {
        output.data(strip_control_characters(&format!(
            "{} {}",
            action_verb(change),
            change.label()
        )));
        if change.action == Some(Action::Update) {
            for line in masked_diff(change) {
                output.data(format_args!("    {}", strip_control_characters(&line).trim_end()));
            }
        }
    }
}

pub(super) fn print_results(changes: &[Change], statuses: &[ChangeStatus], output: &mut Output) {
    for (change, status) in changes.iter().zip(statuses) {
        let verb = action_verb(change);
        let label = strip_control_characters(&change.label());
        output.data(match status {
            ChangeStatus::Applied => format!("{verb}d {label}"),
            ChangeStatus::Failed => format!("failed: {verb} {label}"),
            ChangeStatus::Unknown => format!("outcome unknown: {verb} {label}"),
            ChangeStatus::NotApplied => format!("not applied: {verb} {label}"),
        });
    }
    for (change, status) in changes.iter().zip(statuses) {
        // A hook's URL is a secret, which does not belong in the log of a deployment.
        let is_new = change.action == Some(Action::Create) && *status == ChangeStatus::Applied;
        if is_new && change.kind() == AppliedKind::Hook {
            let name = &change.name;
            output.talk(format_args!("`sojourn hook show {name}` prints the URL of hook {name}"));
        }
    }
}

pub(super) fn print_unlisted(plan: &Plan, output: &mut Output) {
    let count = plan.unlisted.len();
    let all = plan.unlisted.iter();
    let mut names = Vec::from_iter(
        all.take(MAX_NAMES_LISTED).map(|(kind, name)| label(output_name(*kind), name)),
    );
    if count > MAX_NAMES_LISTED {
        names.push(format!("and {} more", count - MAX_NAMES_LISTED));
    }
    if count > 0 {
        output.talk(format_args!(
            "kept {} without a file, which --prune would delete: {}",
            count_with_noun(count, "object"),
            strip_control_characters(&names.join(", "))
        ));
    }
}

pub(super) fn to_json(root: &Path, plan: &Plan, statuses: &[ChangeStatus], dry_run: bool) -> Value {
    let changes = plan.changes.iter().enumerate().map(|(index, change)| {
        let status = statuses.get(index).copied().unwrap_or(ChangeStatus::NotApplied);
        let path = Some(&change.path).filter(|path| !path.is_empty());
        json!({
            "action": action_verb(change), "kind": output_name(change.kind()), "name": change.name, "file": path.map(|path| display_path(root, path)),
            "status": status.word(), "diff": masked_diff(change),
        })
    });
    let unlisted = plan
        .unlisted
        .iter()
        .map(|(kind, name)| json!({ "kind": output_name(*kind), "name": name }));
    json!({
        "dry_run": dry_run, "changes": changes.collect::<Value>(), "unlisted": unlisted.collect::<Value>(),
        "problems": problems_json(root, &plan.problems), "drift": plan.drift.iter().map(|drift| drift.to_json()).collect::<Value>(),
    })
}
