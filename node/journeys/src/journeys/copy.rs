//! `Journeys.Copy`, which saves another workspace's journey as a draft, with its templates. It runs
//! on the catalog's owner.

use super::drafts;
use super::{JourneysService, copy_templates, find_published};
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::TextKind;
use sojourn_engine::convert::api::problem_to_proto;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compile::Journey;
use sojourn_journey::language::compiled::{Action, Body, CompiledJourney};
use sojourn_node_runtime::access::rule::record_refusal;
use sojourn_node_runtime::access::workspace_not_found;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, commit_text_edit};
use sojourn_node_runtime::workspaces;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use tonic::{Code, Status};

impl JourneysService {
    pub(crate) async fn copy(
        &self,
        call: &CallContext,
        request: &v1::CopyJourneyRequest,
    ) -> Result<v1::CopyJourneyResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let by = validate_actor(&request.actor)?;
        let from = self.readable_source(call, space, &request.from_workspace)?;
        // An open cluster would otherwise create a workspace for a mistyped name.
        if !workspaces::exists(&self.api, &self.api.catalog.state(), space) {
            return Err(workspace_not_found(space));
        }

        let (text, tests) = self.source_texts(from, request)?;
        let name = &request.journey;
        let target = find_published(&self.api, space, name).ok();
        let draft = SavedText {
            workspace: space.to_owned(),
            name: name.clone(),
            text: text.clone(),
            tests,
            base_version: target.map_or(0, |target| target.live),
            actor: by.to_owned(),
            ..Default::default()
        };
        drafts::validate(&draft, "journey")?;
        if request.replace_templates {
            call.caller.require(&self.api.catalog.access(), Permission::JourneysPublish, space)?;
        }
        let journey = compile_without_workspace(text.clone()).await?;
        let id = CatalogTextId { kind: TextKind::JourneyDraft, workspace: space, name };
        let outcome = commit_text_edit(&self.api, call, by, id, |all, revision| {
            drafts::prepare_save(all, draft, if request.replace { revision } else { 0 })
        })
        .await?;
        if outcome.conflict {
            let text = format!(
                "workspace {space} already has a draft of {name}: publish or delete that draft, or copy with --replace"
            );
            return Err(with_reason(Code::AlreadyExists, "already_exists", text));
        }

        let templates = match &journey {
            Some(journey) => {
                Box::pin(copy_templates::copy(&self.api, call, request, journey, &text)).await?
            }
            None => Default::default(),
        };
        let mut response = self.check_copy(space, text, journey.as_deref()).await?;
        (response.copied_templates, response.kept_templates) = templates;
        response.draft = outcome.current.as_deref().map(drafts::summary_to_proto);
        Ok(response)
    }

    /// Checks the source workspace. Dispatch has checked only the destination.
    fn readable_source<'a>(
        &self,
        call: &CallContext,
        destination: &str,
        named: &'a str,
    ) -> Result<&'a str, Status> {
        if named.is_empty() {
            let why = "name the workspace to copy from";
            return Err(errors::invalid_field("from_workspace", why));
        }
        let from = validate_workspace(named)?;
        if from == destination {
            let why = "the source and the destination are the same workspace";
            return Err(errors::invalid_field("from_workspace", why));
        }
        let access = self.api.catalog.access();
        let allowed = call.caller.require(&access, Permission::JourneysRead, from);
        let operation = rpc::journeys::CopyJourney::PATH;
        allowed
            .map_err(|status| record_refusal(&self.api, &call.caller, operation, from, status))?;
        workspaces::require_open(&self.api, from)?;
        Ok(from)
    }

    /// The definition and tests to copy.
    fn source_texts(
        &self,
        from: &str,
        request: &v1::CopyJourneyRequest,
    ) -> Result<(String, String), Status> {
        let name = &request.journey;
        let missing = |what: String| {
            let text = format!("journey {name} has no {what} in workspace {from}");
            with_reason(Code::NotFound, "not_found", text)
        };

        if request.from_draft {
            if request.version != 0 {
                let why = "copy either a version or the draft, not both";
                return Err(errors::invalid_field("version", why));
            }
            let all = self.api.catalog.texts(TextKind::JourneyDraft);
            let draft = all.get(from, name).ok_or_else(|| missing("draft".into()))?;
            return Ok((draft.text.clone(), draft.tests.clone()));
        }

        let journey = find_published(&self.api, from, name)?;
        let number = match request.version {
            0 => journey.live,
            number => number,
        };
        let version =
            journey.versions.get(&number).ok_or_else(|| missing(format!("version {number}")))?;
        Ok((version.text.clone(), version.tests.clone()))
    }

    /// Finds what the definition lacks in the destination.
    async fn check_copy(
        &self,
        space: &str,
        text: String,
        journey: Option<&CompiledJourney>,
    ) -> Result<v1::CopyJourneyResponse, Status> {
        let problems = match self.compile(space, text).await? {
            Ok(checked) => checked.warnings,
            Err(problems) => problems,
        };
        let mut response = v1::CopyJourneyResponse {
            problems: problems.iter().map(problem_to_proto).collect(),
            ..Default::default()
        };
        if let Some(journey) = journey {
            let known = self.compile_context(space);
            response.missing_endpoints =
                missing_names(journey, literal_endpoint_name, known.endpoints);
            response.missing_templates =
                missing_names(journey, literal_template_name, known.templates);
            let saved = crate::audiences::audience_index(&self.api.catalog.newest_view(), space);
            let absent = journey.audiences().into_iter().filter(|name| saved.get(name).is_none());
            response.missing_audiences = absent.map(str::to_owned).collect();
        }
        Ok(response)
    }
}

/// Compiles a journey without its workspace, in which a missing endpoint could be an error.
async fn compile_without_workspace(text: String) -> Result<Option<Box<CompiledJourney>>, Status> {
    let compile = move || {
        let checked = Journey::compile_published(&text).ok()?;
        Some(Box::new(checked.compiled))
    };
    tokio::task::spawn_blocking(compile)
        .await
        .map_err(|e| with_reason(Code::Internal, "internal", e.to_string()))
}

/// The fixed names that the journey's actions use and that do not exist.
fn missing_names(
    journey: &CompiledJourney,
    name_of: fn(&Action) -> Option<&str>,
    existing: Option<BTreeSet<String>>,
) -> Vec<String> {
    let used: BTreeSet<String> = journey.actions().filter_map(name_of).map(str::to_owned).collect();
    let existing = existing.unwrap_or_default();
    used.difference(&existing).cloned().collect()
}

fn literal_endpoint_name(action: &Action) -> Option<&str> {
    let to = action.to.as_ref()?;
    (action.kind.has_endpoint() && to.is_plain()).then_some(to.source.as_str())
}

fn literal_template_name(action: &Action) -> Option<&str> {
    let Body::Map(keys) = &action.body else {
        return None;
    };
    match keys.get("template") {
        Some(Body::Plain(Value::String(name)))
            if action.kind.has_destination(Destination::Relay) =>
        {
            Some(name)
        }
        _ => None,
    }
}
