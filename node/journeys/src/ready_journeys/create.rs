//! `ReadyJourneys.Create`, which runs on the catalog's owner.
//!
//! It saves the templates and the audience first, and the draft last. Each keeps its name if it is
//! already there unchanged, so an attempt that failed halfway can simply be repeated.

use super::{ReadyJourneysService, is_published, stop_warnings, to_status, workspace};
use crate::audiences::{self, AudiencesService};
use crate::executions::run_blocking_read;
use crate::journeys::{drafts, templates};
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_formats::ready::{self, Definition, Draft};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, TextEdit, commit_text_edit};
use sojourn_node_runtime::signal_types;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use tonic::{Code, Status};

pub(super) async fn create(
    service: &ReadyJourneysService,
    call: &CallContext,
    request: &v1::CreateReadyJourneyRequest,
) -> Result<v1::CreateReadyJourneyResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let actor = validate_actor(&request.actor)?;
    signal_types::sync::pull_if_stale(&api.membership).await;

    let owned = (service.api.clone(), space.to_owned(), request.clone());
    let (draft, warnings) =
        run_blocking_read(move || write_draft(&owned.0, &owned.1, &owned.2)).await?;

    // The dispatch table requires only the permission that templates and audiences need.
    call.caller.require(&api.catalog.access(), Permission::JourneysPropose, space)?;

    let new_text = |name: &str, text: &str| SavedText {
        workspace: space.to_owned(),
        name: name.to_owned(),
        text: text.to_owned(),
        actor: actor.to_owned(),
        ..Default::default()
    };
    for Definition { name, text } in &draft.templates {
        let template = SavedText { liquid: true, mjml: true, ..new_text(name, text) };
        save_new(api, call, TextKind::Template, template).await?;
    }
    if let Some(audience) = &draft.audience {
        Box::pin(save_audience(service, call, request, audience)).await?;
    }
    let journey = SavedText { tests: draft.tests.clone(), ..new_text(&draft.name, &draft.text) };
    save_new(api, call, TextKind::JourneyDraft, journey).await?;

    Ok(v1::CreateReadyJourneyResponse {
        journey: draft.name,
        templates: draft.templates.into_iter().map(|template| template.name).collect(),
        audience: draft.audience.map(|audience| audience.name).unwrap_or_default(),
        warnings,
    })
}

/// Writes the draft under the first name that no other journey has, and returns its warnings too.
fn write_draft(
    api: &ApiContext,
    space: &str,
    request: &v1::CreateReadyJourneyRequest,
) -> Result<(Draft, Vec<String>), Status> {
    let workspace = workspace::read(api, space);
    let saved_drafts = api.catalog.texts(TextKind::JourneyDraft);
    let wanted = if request.journey.is_empty() { &request.name } else { &request.journey };

    for name in ready::numbered_names(wanted).filter(|name| !is_published(api, space, name)) {
        let plan = ready::plan(&workspace, &request.name, &name, &request.answers);
        let plan = plan.map_err(to_status)?;
        let draft = plan.draft().map_err(to_status)?;
        if saved_drafts.get(space, &name).is_none_or(|saved| saved.text == draft.text) {
            let summary = plan.summary();
            let mut warnings = Vec::from_iter(ready::attachment_hosts_warning(&summary));
            warnings.extend(summary.warnings);
            warnings.extend(stop_warnings(api, space, &draft)?);
            return Ok((draft, warnings));
        }
    }
    Err(with_reason(
        Code::AlreadyExists,
        "already_exists",
        format!("no name like {wanted} is free"),
    ))
}

/// Saves a template or a draft, unless it is there already.
async fn save_new(
    api: &ApiContext,
    call: &CallContext,
    kind: TextKind,
    new: SavedText,
) -> Result<(), Status> {
    let id = CatalogTextId { kind, workspace: &new.workspace, name: &new.name };
    let save = |all: &SavedTexts, _| match all.get(&new.workspace, &new.name) {
        Some(saved) if saved.text == new.text => Ok(TextEdit::Unchanged),
        Some(_) => Ok(TextEdit::Conflict),
        None if matches!(kind, TextKind::Template) => templates::prepare_save(all, new.clone(), 0),
        None => drafts::prepare_save(all, new.clone(), 0),
    };

    if commit_text_edit(api, call, &new.actor, id, save).await?.conflict {
        let text = format!("someone else has just used the name {}; try again", new.name);
        return Err(with_reason(Code::Aborted, "conflict", text));
    }
    Ok(())
}

async fn save_audience(
    service: &ReadyJourneysService,
    call: &CallContext,
    request: &v1::CreateReadyJourneyRequest,
    audience: &Definition,
) -> Result<(), Status> {
    let put = v1::PutAudienceRequest {
        workspace: request.workspace.clone(),
        text: audience.text.clone(),
        actor: request.actor.clone(),
        expected_revision: Some(0),
    };
    let audiences = AudiencesService::from(service.api.clone());
    let response = audiences::put_definition(&audiences, call, &put).await?;

    match response.problems.iter().find(|problem| !problem.warning) {
        Some(problem) => {
            let why = &problem.message;
            let text = format!("the meanings of your signals do not give a valid audience: {why}");
            Err(with_reason(Code::FailedPrecondition, "refused", text))
        }
        None => Ok(()),
    }
}
