//! The settings shared by all tests in a file: journey versions, audiences, identity settings and
//! the contact policy.

use super::audiences::{self, AudienceSource};
use super::form::{File, Test};
use super::{problem, purchases};
use crate::customers::audience::Audience;
use crate::customers::contact::ContactPolicy;
use crate::customers::results::rules::PurchaseRules;
use crate::language::compile::{CompileContext, Journey};
use crate::language::compiled::CompiledJourney;
use crate::linking::Settings;
use crate::problem::{Problem, Severity, shorten};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Returns the text of the journey or audience file at a path, which is relative to the test file.
pub type FileLoader<'a> = &'a dyn Fn(&str) -> Result<String, String>;

/// The name of the version under test.
const CURRENT_VERSION: &str = "current";
/// The most versions that a file may list.
const MAX_VERSIONS: usize = 8;

pub(super) struct TestSetup {
    pub(super) identity: Option<Settings>,
    pub(super) audiences: Vec<Arc<Audience>>,
    pub(super) purchases: Option<Arc<PurchaseRules>>,
    contact: Option<ContactPolicy>,
    versions: BTreeMap<String, Arc<CompiledJourney>>,
}

pub(super) fn refuse_to_load_file(_path: &str) -> Result<String, String> {
    Err("files cannot be read here; give the file's content instead of its path".to_owned())
}

impl TestSetup {
    pub(super) fn from_file(
        (file, text): (&File, &str),
        compiled: &Arc<CompiledJourney>,
        supply: AudienceSource<'_>,
        workspace_purchases: Option<Arc<PurchaseRules>>,
    ) -> Result<TestSetup, Problem> {
        let load: FileLoader<'_> = match supply {
            AudienceSource::Files(load, _) => load,
            AudienceSource::Workspace(_) => &refuse_to_load_file,
        };

        let mut versions = BTreeMap::from([(CURRENT_VERSION.to_owned(), compiled.clone())]);
        for (name, source) in &file.versions {
            let version = if name == CURRENT_VERSION {
                Err("this name is reserved for the journey under test".to_owned())
            } else if versions.len() > MAX_VERSIONS {
                Err(format!("a file can list at most {MAX_VERSIONS} versions"))
            } else {
                compile_other_version(&source.value, compiled, load)
            };
            let line = source.referenced.line();
            let column = source.referenced.column();
            let located =
                |why| problem(line, column, format!("version `{}`: {why}", shorten(name)));
            versions.insert(name.clone(), version.map_err(located)?);
        }

        if let Some(policy) = &file.contact {
            let line = policy.referenced.line();
            let column = policy.referenced.column();
            let located = |why| problem(line, column, format!("`contact`: {why}"));
            policy.value.check().map_err(located)?;
        }

        Ok(TestSetup {
            identity: file.identity()?,
            audiences: audiences::collect((file, text), versions.values(), supply)?,
            purchases: purchases::find_rules(file, workspace_purchases, compiled)?,
            contact: file.contact.as_ref().map(|policy| policy.value.clone()),
            versions,
        })
    }

    /// The version with a name; by default, the one under test.
    pub(super) fn version(&self, name: Option<&str>) -> Result<&Arc<CompiledJourney>, String> {
        let name = name.unwrap_or(CURRENT_VERSION);
        self.versions.get(name).ok_or_else(|| {
            let names: Vec<&str> = self.versions.keys().map(String::as_str).collect();
            format!("`versions` has no `{}`: expected one of {}", shorten(name), names.join(", "))
        })
    }

    /// The policy of a test's outbox; `None` if the test needs no outbox.
    pub(super) fn contact_policy(&self, test: &Test) -> Option<ContactPolicy> {
        let has_messages = test
            .steps
            .iter()
            .filter_map(|step| step.value.expect.as_ref())
            .any(|e| e.sent.is_some() || e.withdrawn.is_some());
        self.contact.clone().or(has_messages.then(ContactPolicy::default))
    }
}

fn compile_other_version(
    source: &str,
    current: &CompiledJourney,
    load: FileLoader<'_>,
) -> Result<Arc<CompiledJourney>, String> {
    let text = if source.contains('\n') { source.to_owned() } else { load(source)? };
    let checked = Journey::compile(&text, &CompileContext::default()).map_err(|problems| {
        let error = problems.iter().find(|p| p.severity == Severity::Error);
        error.map_or_else(String::new, |p| format!("its line {}: {}", p.line, p.message))
    })?;
    let compiled = checked.compiled.in_workspace(&current.workspace);
    if compiled.name != current.name {
        return Err(format!("it is the journey `{}`, not `{}`", compiled.name, current.name));
    }
    Ok(Arc::new(compiled))
}
