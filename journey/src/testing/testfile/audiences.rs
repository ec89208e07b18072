//! The audiences that a test file runs with, and the check of a customer's memberships.

use super::form::{File, Step};
use super::setting::FileLoader;
use super::{TestRun, problem};
use crate::customers::audience::Audience;
use crate::data::value::Value;
use crate::language::compiled::CompiledJourney;
use crate::language::document::LocatedValue;
use crate::problem::{Problem, Severity, shorten};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The source of the audiences and files that a test file refers to.
#[derive(Clone, Copy)]
pub(super) enum AudienceSource<'a> {
    /// A loader for other files, and the audiences that every test uses.
    Files(FileLoader<'a>, &'a [Arc<Audience>]),
    /// A workspace's audiences. Only those that the journey or the tests name are used, and they
    /// replace audience files.
    Workspace(&'a [Arc<Audience>]),
}

/// The audiences of a file's tests. A definition in the file replaces a supplied one of the same
/// name.
pub(super) fn collect<'a>(
    (file, text): (&'a File, &str),
    versions: impl Iterator<Item = &'a Arc<CompiledJourney>>,
    supply: AudienceSource<'_>,
) -> Result<Vec<Arc<Audience>>, Problem> {
    let needed: BTreeSet<&str> = versions.flat_map(|version| version.audiences()).collect();
    let is_expected = |name: &String| {
        file.tests
            .iter()
            .flat_map(|test| &test.value.steps)
            .filter_map(|step| step.value.expect.as_ref()?.audiences.as_ref())
            .any(|list| list.contains(name))
    };
    let supplied: Vec<&Arc<Audience>> = match supply {
        AudienceSource::Files(_, all) => all.iter().collect(),
        AudienceSource::Workspace(all) => all
            .iter()
            .filter(|a| needed.contains(a.name.as_str()) || is_expected(&a.name))
            .collect(),
    };
    let mut found: BTreeMap<String, Arc<Audience>> = supplied
        .into_iter()
        .map(|audience| (audience.name.clone(), Arc::clone(audience)))
        .collect();

    let mut listed = BTreeSet::new();
    for written in &file.audiences {
        let (line, column) = written.position();
        let located = |why| problem(line, column, format!("`audiences`: {why}"));
        let Some(audience) = read(written, text, supply).map_err(located)? else {
            continue;
        };
        if !listed.insert(audience.name.clone()) {
            return Err(located(format!("`{}` is listed twice", audience.name)));
        }
        found.insert(audience.name.clone(), Arc::new(audience));
    }

    if let Some(name) = needed.iter().find(|name| !found.contains_key(**name)) {
        let fix = match supply {
            AudienceSource::Files(..) => {
                "list its file under `audiences`, or pass it with --audience FILE"
            }
            AudienceSource::Workspace(_) => {
                "create it in this workspace, or define it under `audiences`"
            }
        };
        let message =
            format!("the journey uses the audience `{name}`, which is not defined; {fix}");
        return Err(problem(1, 1, message));
    }
    Ok(found.into_values().collect())
}

/// Parses an entry of `audiences`. Returns `None` for a file path if the audiences come from a
/// workspace instead of files.
fn read(
    written: &LocatedValue,
    text: &str,
    supply: AudienceSource<'_>,
) -> Result<Option<Audience>, String> {
    let (definition, path) = match (written.value(text)?, supply) {
        (definition @ Value::Map(_), _) => (definition.to_json(), None),
        (Value::String(path), AudienceSource::Files(load, _)) => (load(&path)?, Some(path)),
        (Value::String(_), AudienceSource::Workspace(_)) => return Ok(None),
        _ => return Err("expected the path of an audience file, or a definition".to_owned()),
    };
    let describe = |problems: Vec<Problem>| {
        let error = problems.iter().find(|p| p.severity == Severity::Error);
        error.map_or_else(String::new, |error| match &path {
            Some(path) => format!("{}:{error}", shorten(path)),
            None => error.message.clone(),
        })
    };
    Audience::parse(&definition).map(Some).map_err(describe)
}

impl TestRun<'_> {
    /// The audiences that a step's customer is in, by name.
    pub(super) fn memberships(&self, step: &Step) -> Result<Vec<&str>, String> {
        Ok(self.simulation.audiences_of(&self.customer(step)?))
    }

    pub(super) fn compare_audiences(
        &self,
        step: &Step,
        expected: &[String],
    ) -> Result<Option<String>, String> {
        let is_unknown = |name: &&String| self.simulation.audiences().get(name).is_none();
        if let Some(name) = expected.iter().find(is_unknown) {
            return Err(format!(
                "the step expects the audience `{}`, which is not defined; add it to `audiences` at the top of the file",
                shorten(name)
            ));
        }
        if self.setup.audiences.is_empty() {
            return Err(
                "the step checks `audiences`, but none is defined; add them at the top of the file"
                    .to_owned(),
            );
        }
        let mut expected: Vec<&str> = expected.iter().map(String::as_str).collect();
        expected.sort_unstable();
        let found = self.memberships(step)?;
        Ok((expected != found).then(|| {
            format!("audiences: expected [{}], found [{}]", expected.join(", "), found.join(", "))
        }))
    }
}
