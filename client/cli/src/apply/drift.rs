//! Finds the changes made elsewhere that applying a directory would undo.
//!
//! A part has drifted if the workspace matches neither the directory, nor what `apply` last
//! recorded, nor what the directory was [pulled](super::baseline) from.

use super::fingerprints::{self, Fingerprints, parse_part_id};
use super::kind::{
    Pruning, affects_emails, drift_subject, has_default_value, output_name, pruning,
};
use super::local::Objects;
use super::object::{ObjectKey, Problem, label};
use super::plan::Plan;
use super::remote::RemoteWorkspace;
use crate::exit::CliError;
use crate::{json, prompt, show};
use serde_json::{Value, json};
use sojourn_proto::definition_kinds::{AppliedKind, JOURNEY_TESTS_KEY};
use sojourn_proto::v1::AppliedDefinition;
use sojourn_sdk::{Client, Error};
use std::collections::BTreeMap;

pub(super) type AppliedRecords = BTreeMap<String, AppliedDefinition>;

/// What to do about drift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum OnDrift {
    /// Change nothing, and exit with code 1
    Stop,
    /// Leave those objects as they are, and apply the rest
    Keep,
    /// Make the workspace match the directory anyway
    Overwrite,
}

impl OnDrift {
    pub async fn prompt_user() -> Result<OnDrift, CliError> {
        let answer = prompt::read_line("[k]eep these changes, [o]verwrite them or [S]top").await;
        Ok(match answer.unwrap_or_default().trim().to_lowercase().as_str() {
            "k" | "keep" => OnDrift::Keep,
            "o" | "overwrite" => OnDrift::Overwrite,
            _ => return Err(CliError::failure("stopped; nothing was changed")),
        })
    }
}

/// A change that was made outside `apply`.
#[derive(Debug, PartialEq)]
pub(super) struct Drift {
    key: ObjectKey,
    /// The name of the object, or of its key or entry.
    name: String,
    /// Empty if the object has no file.
    path: String,
    change: &'static str,
    /// Who made the change and when, if that is known.
    edit: Option<(String, i64)>,
}

impl Drift {
    pub fn describe(&self) -> String {
        let what = label(drift_subject(self.key.0), &self.name);
        super::report::strip_control_characters(&match &self.edit {
            Some((editor, at)) => format!(
                "{what} was {} outside `apply`, by {editor} at {}",
                self.change,
                show::time(Some(*at))
            ),
            None => {
                format!("{what} differs from the directory, and there is no record of who saved it")
            }
        })
    }

    pub fn to_json(&self) -> Value {
        let (editor, at) = self.edit.clone().unzip();
        let kind = output_name(self.key.0);
        json!({ "kind": kind, "name": self.name, "change": self.change, "editor": editor, "edited_at": json::time_to_json(at) })
    }
}

/// Reports each drifted part, followed by one piece of advice for all of them.
pub(super) fn to_problems(drift: &[Drift], choice: Option<OnDrift>) -> Vec<Problem> {
    let mut problems = Vec::from_iter(drift.iter().map(|one| match choice {
        Some(OnDrift::Stop) => Problem::error(&one.path, one.describe()),
        _ => Problem::warning(&one.path, one.describe()),
    }));
    if let Some(last) = problems.last_mut() {
        last.detail.help = String::from(match choice {
            Some(OnDrift::Stop) if drift.iter().all(|one| one.change == "saved") => {
                "these objects were neither applied nor pulled as they are now, so your edits cannot be told from other \
                 people's; review `--on-drift overwrite --dry-run`, then apply once with `--on-drift overwrite`"
            }
            Some(OnDrift::Stop) => {
                "update the directory to match (see `sojourn pull`), or choose `--on-drift keep` or `--on-drift overwrite`"
            }
            Some(OnDrift::Keep) => "such changes are kept; update the directory to match",
            Some(OnDrift::Overwrite) => "applying overwrites such changes",
            None => "`apply` asks what to do about such changes, and stops in a script",
        });
    }
    problems
}

/// Returns the drift, and the records that need updating once the rehearsed plan has been applied.
pub(super) fn find_drift(
    local: &Objects,
    remote: &RemoteWorkspace,
    plan: &Plan,
    records: &AppliedRecords,
    pulled: &Fingerprints,
    prune: bool,
) -> (Vec<Drift>, Fingerprints) {
    let live: Fingerprints =
        remote.objects.values().flat_map(|(object, _)| fingerprints::compute(object)).collect();

    let is_pruned = |id: &&String| {
        prune
            && parse_part_id(id).is_some_and(|(key, _)| match pruning(key.0) {
                Pruning::Objects => !local.contains_key(&key),
                Pruning::Entries => local.contains_key(&key),
                Pruning::Nothing => false,
            })
    };
    let mut wanted: Fingerprints = live
        .keys()
        .chain(records.keys())
        .filter(is_pruned)
        .map(|id| (id.clone(), String::new()))
        .collect();
    for (key, object) in local {
        let mut object =
            object.with_omitted_settings(remote.objects.get(key).map(|found| &found.0));
        if let Some(stored) = plan.stored.get(key) {
            object.content = stored.clone();
        }
        wanted.extend(fingerprints::compute(&object));
    }

    let recorded = |id: &str| records.get(id).map_or("", |record| record.fingerprint.as_str());
    let mut found = BTreeMap::new();
    for (id, new) in &wanted {
        let now = live.get(id).map_or("", String::as_str);
        // Adding tests to a version that has none undoes nothing.
        let is_safe = now == new.as_str()
            || now == recorded(id)
            || pulled.get(id).is_some_and(|fingerprint| fingerprint == now)
            || (now.is_empty() && id.starts_with(JOURNEY_TESTS_KEY));
        let Some((key, name)) = parse_part_id(id).filter(|_| !is_safe) else {
            continue;
        };

        found.entry((key.0, name)).or_insert_with(|| Drift {
            name: name.to_owned(),
            path: local.get(&key).map(|own| own.path.clone()).unwrap_or_default(),
            change: match (now, recorded(id)) {
                ("", _) if !has_default_value(key.0) => "deleted",
                (_, "") => "saved",
                _ => "changed",
            },
            edit: last_edit(records, key.0, name),
            key,
        });
    }

    let found = found.into_values().collect();
    wanted.retain(|id, new| new.as_str() != recorded(id));
    (found, wanted)
}

fn last_edit(records: &AppliedRecords, kind: AppliedKind, name: &str) -> Option<(String, i64)> {
    // An integration can also be edited through its endpoint and its hook.
    let parts = [AppliedKind::Endpoint, AppliedKind::Hook];
    let last = std::iter::once(kind)
        .chain(parts.into_iter().filter(|_| kind == AppliedKind::Integration))
        .filter_map(|kind| records.get(&kind.record_id(name)))
        .max_by_key(|record| record.edited_at)?;
    (!last.editor.is_empty()).then(|| (last.editor.clone(), last.edited_at))
}

/// Implements `--on-drift keep`: returns the local objects with their drifted parts replaced by the
/// server's. Those parts are removed from `unrecorded`, so that the next run reports them again.
pub(super) fn keep_server_versions(
    drift: &[Drift],
    local: &Objects,
    remote: &RemoteWorkspace,
    unrecorded: &mut Fingerprints,
) -> Objects {
    let mut kept = local.clone();
    for Drift { key, name, .. } in drift {
        unrecorded.retain(|id, _| {
            parse_part_id(id).is_none_or(|part| part.0 != *key || part.1 != name.as_str())
        });
        if let Some((live, _)) = remote.objects.get(key) {
            fingerprints::copy_part_from_server(
                name,
                live,
                kept.entry(key.clone()).or_insert_with(|| live.clone()),
            );
        } else {
            kept.remove(key);
        }
    }
    kept
}

/// Checks that `--on-drift keep` breaks no emails. Keeping the server's journey while applying the
/// directory's template, or the reverse, can leave the template without values that it needs.
pub(super) async fn check_emails_after_keeping_drift(
    client: &Client,
    kept: &[Drift],
    plan: &mut Plan,
) -> Result<(), Error> {
    let is_email_affected = kept.iter().any(|one| affects_emails(one.key.0));
    if !is_email_affected || plan.template_gaps.is_empty() {
        return Ok(());
    }
    let step = super::step::check_templates(client.workspace());
    let response = client.call_encoded(step.method, step.request.clone()).await?;
    for existing in (step.read)(response)?.problems {
        plan.template_gaps.remove(&existing.message);
    }
    for problem in &mut plan.problems {
        problem.detail.warning &= !plan.template_gaps.contains(&problem.detail.message);
    }
    Ok(())
}
