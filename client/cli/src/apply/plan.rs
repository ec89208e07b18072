//! Compares a directory with a workspace, and rehearses the changes: the server runs them on a copy
//! of its catalog.

use super::drift::Drift;
use super::fingerprints::Fingerprints;
use super::kind::{Pruning, affects_emails, output_name, pruning};
use super::local::Objects;
use super::object::{Content, Object, ObjectKey, Problem, label};
use super::remote::{RemoteState, RemoteWorkspace};
use super::secrets;
use super::step::{self, Reply, Step, StepBuilder};
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_proto::v1::DefinitionChange;
use sojourn_sdk::{Client, DEADLINE_MAX, Error};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Create,
    Update,
    /// Publishing activates a path definition, so one that was inactive is deactivated again.
    Deactivate,
    Delete,
}

/// A planned request that saves, deletes or checks one object.
pub(super) struct Change {
    /// `None` for a validation or test, which runs only in the server's dry run.
    pub action: Option<Action>,
    pub key: ObjectKey,
    pub name: String,
    /// The object's file; empty for a deletion.
    pub path: String,
    /// The test file that a check runs.
    tests: String,
    pub before: String,
    pub after: String,
    /// The object is deactivated, or its endpoint is disabled.
    pub is_off: bool,
    pub step: Step,
}

impl Change {
    fn new(action: Option<Action>, object: &Object, step: Step) -> Change {
        Change {
            action,
            key: object.key(),
            name: object.name.clone(),
            path: object.path.clone(),
            tests: String::new(),
            before: String::new(),
            after: String::new(),
            is_off: false,
            step,
        }
    }

    pub fn kind(&self) -> AppliedKind {
        self.key.0
    }

    pub fn label(&self) -> String {
        label(output_name(self.kind()), &self.name)
    }

    /// The problems in a response, each with its file.
    pub fn problems(&self, reply: Reply) -> Vec<Problem> {
        let own = reply.problems.into_iter().map(|one| (&self.path, one));
        let of_tests = reply.test_problems.into_iter().map(|one| (&self.tests, one));
        own.chain(of_tests).map(|(path, detail)| Problem { path: path.clone(), detail }).collect()
    }

    pub fn failure_problem(&self, why: impl std::fmt::Display) -> Problem {
        let verb = match self.action {
            None => "check",
            Some(Action::Delete) => "delete",
            Some(Action::Deactivate) => "deactivate",
            Some(Action::Create | Action::Update) => "save",
        };
        Problem::error(&self.path, format!("cannot {verb} {}: {why}", self.label()))
    }
}

/// What `apply` will do.
#[derive(Default)]
pub(super) struct Plan {
    /// In the order in which they must be made.
    pub changes: Vec<Change>,
    pub problems: Vec<Problem>,
    /// The kinds and names of the objects that only `--prune` would delete.
    pub unlisted: Vec<(AppliedKind, String)>,
    /// The definitions that the server completes or normalises, as it would store them.
    pub stored: BTreeMap<ObjectKey, Content>,
    /// The warnings about values that templates would lack after the changes.
    pub template_gaps: BTreeSet<String>,
    pub drift: Vec<Drift>,
    /// The fingerprints to record after the changes.
    pub unrecorded: Fingerprints,
}

/// A definition as the diff shows it.
fn diff_text(object: &Object, with_tests: bool) -> String {
    let text = object.content.render();
    match object.stored_tests().filter(|_| with_tests) {
        Some(tests) => format!("{text}\n--- tests\n{tests}"),
        None => text,
    }
}

struct Planner<'a> {
    steps: &'a StepBuilder<'a>,
    remote: &'a RemoteWorkspace,
    prune: bool,
    plan: Plan,
}

/// Lists the requests that would make the workspace match the directory, and the checks of its
/// journeys.
pub(super) fn plan_changes(
    local: &Objects,
    remote: &RemoteWorkspace,
    steps: &StepBuilder<'_>,
    prune: bool,
) -> Plan {
    let mut planner = Planner { steps, remote, prune, plan: Plan::default() };
    let mut objects = Vec::from_iter(local.values());
    objects.sort_by_key(|object| (object.kind, !object.is_layout()));
    for object in objects {
        planner.plan_save(object);
    }
    planner.prune_unlisted(local);
    // Journeys are tested last, with the templates and audiences that they will really have.
    for journey in local.values().filter(|object| object.kind == AppliedKind::Journey) {
        planner.add_journey_checks(journey);
    }
    planner.plan
}

impl Planner<'_> {
    fn plan_save(&mut self, object: &Object) {
        let found = self.remote.objects.get(&object.key());
        let current = found.map(|(object, _)| object);
        let state = found.map(|(_, state)| state.clone()).unwrap_or_default();
        let content = current.map(|object| &object.content);
        let object = &object.with_omitted_settings(current);

        if let (Content::Map(new), Some(Content::Map(old))) = (&object.content, content) {
            return match object.kind {
                AppliedKind::View => self.plan_views(object, new, old),
                AppliedKind::Titles => self.plan_titles(object, new, old),
                AppliedKind::Workspace
                | AppliedKind::Identity
                | AppliedKind::Endpoint
                | AppliedKind::Integration
                | AppliedKind::ContactPolicy
                | AppliedKind::Meanings
                | AppliedKind::Picture
                | AppliedKind::Template
                | AppliedKind::Audience
                | AppliedKind::Paths
                | AppliedKind::Journey
                | AppliedKind::Hook
                | AppliedKind::EventStream
                | AppliedKind::Dashboard
                | AppliedKind::Alerts => unreachable!("{} is not read as a map", object.path),
            };
        }
        if let Some(why) = self.reason_to_refuse(object, current, &state) {
            return self.plan.problems.push(Problem::error(&object.path, why));
        }

        // A version's tests cannot be removed, so a journey without a test file keeps them.
        let with_tests = !object.tests.is_empty();
        let before = current.map(|current| diff_text(current, with_tests));
        let after = diff_text(object, with_tests);
        if before.as_ref() == Some(&after) {
            return;
        }

        if object.kind == AppliedKind::Journey {
            let check = self.steps.validate(object, true);
            self.plan.changes.push(Change::new(None, object, check));
        }

        let action = before.as_ref().map_or(Action::Create, |_| Action::Update);
        let step = self.steps.save(object, content, &state);
        self.plan.changes.push(Change {
            before: before.unwrap_or_default(),
            after,
            is_off: state.is_off,
            ..Change::new(Some(action), object, step)
        });

        if object.kind == AppliedKind::Paths && state.is_off {
            let step = (self.steps).change_paths(&object.name, DefinitionChange::Deactivate);
            let again = Change::new(Some(Action::Deactivate), object, step);
            self.plan.changes.push(again);
        }
    }

    /// Explains why an object must not be saved, although the server would accept it.
    fn reason_to_refuse(
        &self,
        object: &Object,
        current: Option<&Object>,
        state: &RemoteState,
    ) -> Option<String> {
        let kind = object.kind.key();
        let name = &object.name;
        if self.remote.integration_parts.contains(&object.key()) {
            return Some(format!(
                "{kind} {name} belongs to the integration {name}; change it under `overrides` in that integration's file"
            ));
        }

        match (&object.content, &current?.content, state.rollout) {
            (Content::Text(new), Content::Text(live), Some(rollout)) if new != live => {
                Some(format!(
                    "version {} is being rolled out to {}% of entering customers, and this file differs from it; update the file with \
                 `sojourn pull`, or end the rollout with `sojourn journey publish`",
                    state.revision, rollout.share
                ))
            }
            (Content::Integration(new), Content::Integration(old), _) => {
                let drops_files = new.files.is_none() && old.files.is_some();
                let why = "the integration has its own preset, which this file lacks; add it under `files`";
                drops_files.then(|| why.to_owned())
            }
            _ => None,
        }
    }

    fn plan_titles(
        &mut self,
        object: &Object,
        new: &BTreeMap<String, String>,
        old: &BTreeMap<String, String>,
    ) {
        let mut changed = new.clone();
        if self.prune {
            for kind in old.keys() {
                changed.entry(kind.clone()).or_default();
            }
        }
        changed.retain(|kind, title| old.get(kind).map_or("", String::as_str) != title.as_str());
        if changed.is_empty() {
            return;
        }
        let mut after = old.clone();
        after.extend(changed.clone());
        after.retain(|_, title| !title.is_empty());
        let step = self.steps.save_titles(changed);
        self.plan.changes.push(Change {
            before: Content::Map(old.clone()).render(),
            after: Content::Map(after).render(),
            ..Change::new(Some(Action::Update), object, step)
        });
    }

    fn plan_views(
        &mut self,
        object: &Object,
        new: &BTreeMap<String, String>,
        old: &BTreeMap<String, String>,
    ) {
        let view = |action, name: &String, step| Change {
            name: name.clone(),
            before: old.get(name).cloned().unwrap_or_default(),
            after: new.get(name).cloned().unwrap_or_default(),
            ..Change::new(Some(action), object, step)
        };
        for name in old.keys().filter(|name| !new.contains_key(*name)) {
            match self.steps.delete(AppliedKind::View, name).filter(|_| self.prune) {
                Some(step) => self.plan.changes.push(view(Action::Delete, name, step)),
                None => self.plan.unlisted.push((AppliedKind::View, name.clone())),
            }
        }
        for (name, address) in new.iter().filter(|(name, to)| old.get(*name) != Some(*to)) {
            let revision = self.remote.views.get(name).copied();
            let action = revision.map_or(Action::Create, |_| Action::Update);
            let step = (self.steps).save_view(name, address, revision.unwrap_or_default());
            self.plan.changes.push(view(action, name, step));
        }
    }

    fn prune_unlisted(&mut self, local: &Objects) {
        let others = self
            .remote
            .objects
            .iter()
            .filter(|(key, _)| pruning(key.0) == Pruning::Objects && !local.contains_key(*key));
        let mut others = Vec::from_iter(others.map(|(_, (object, _))| object));
        // Delete an object before the objects that it uses, and a language variant before its
        // default template.
        others.sort_by_key(|one| (Reverse(one.kind), one.is_layout(), !one.name.contains('.')));
        for object in others {
            let step = self.steps.delete(object.kind, &object.name);
            match step.filter(|_| self.prune) {
                Some(step) => self.plan.changes.push(Change {
                    path: String::new(),
                    before: diff_text(object, false),
                    ..Change::new(Some(Action::Delete), object, step)
                }),
                None => (self.plan.unlisted).push((object.kind, object.name.clone())),
            }
        }
    }

    fn add_journey_checks(&mut self, journey: &Object) {
        if journey.tests.is_empty() {
            let step = self.steps.validate(journey, false);
            self.plan.changes.push(Change::new(None, journey, step));
        }
        for tests in &journey.tests {
            self.plan.changes.push(Change {
                tests: tests.path.clone(),
                ..Change::new(None, journey, self.steps.run_journey_tests(journey, tests))
            });
        }
    }
}

impl Plan {
    /// Dry-runs every request on the server. Adds the problems found to the plan, and drops the
    /// changes that have no effect.
    pub async fn rehearse(
        &mut self,
        client: &Client,
        remote: &RemoteWorkspace,
    ) -> Result<(), Error> {
        let mut steps = Vec::from_iter(self.changes.iter().map(|change| change.step.to_proto()));
        let needs_template_check =
            |change: &Change| change.action.is_some() && affects_emails(change.kind());
        let templates = step::check_templates(client.workspace());
        steps.extend(self.changes.iter().any(needs_template_check).then(|| templates.to_proto()));

        let patient = client.with_deadline(DEADLINE_MAX);
        let mut results = patient.rehearse(client.workspace(), steps).await?.into_iter();

        let mut invalid = BTreeSet::new();
        for mut change in std::mem::take(&mut self.changes) {
            let missing = || Error::new(sojourn_sdk::Code::Internal, "the server skipped a check");
            let result = results.next().ok_or_else(missing)?;
            // Report an invalid journey once, rather than again for its publish and test steps.
            if invalid.contains(&change.label()) {
                continue;
            }

            let problems = match result.error.as_ref().map(Error::of_item) {
                Some(error) if error.is_retryable() => return Err(error),
                Some(error) => vec![change.failure_problem(error)],
                None => {
                    let mut reply = (change.step.read)(result.response)?;
                    if let Some(saved) = &mut reply.saved {
                        secrets::make_relative(saved, remote.secrets_dir.as_deref());
                        change.after = saved.render();
                        self.stored.insert(change.key.clone(), saved.clone());
                        // The update changes nothing once the server has normalised it, for example
                        // by sorting alert rules.
                        if change.action == Some(Action::Update) && change.after == change.before {
                            continue;
                        }
                    }
                    change.problems(reply)
                }
            };

            if problems.iter().any(|p| p.is_error() && p.path == change.path) {
                invalid.insert(change.label());
            }
            self.problems.extend(problems);
            if change.action.is_some() {
                self.changes.push(change);
            }
        }

        for detail in (templates.read)(results.next().unwrap_or_default().response)?.problems {
            self.template_gaps.insert(detail.message.clone());
            if self.problems.iter().all(|told| told.detail.message != detail.message) {
                self.problems.push(Problem { path: String::new(), detail });
            }
        }
        Ok(())
    }
}
