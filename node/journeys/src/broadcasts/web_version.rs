//! Renders a broadcast's web version while it is being sent, and takes it down.
//! `node/messaging/src/links/web_version.rs` serves it.

use super::change::check_name;
use super::email::workspace_settings;
use super::{find, read};
use crate::batches::BatchesService;
use crate::batches::validate::authorize_sending;
use crate::executions::run_blocking_read;
use crate::limits;
use sojourn_email::template::{Library, web_version};
use sojourn_engine::actions::email::links;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::email::template_name;
use sojourn_engine::catalog::broadcasts::subject_test::main_subject;
use sojourn_engine::clock;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::stored::{
    BroadcastChange, BroadcastWebPage, CatalogBroadcast, catalog_change::Change,
};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::Status;

pub(super) fn is_wanted(record: &CatalogBroadcast) -> bool {
    record.content.as_ref().is_some_and(|content| content.web_version)
}

fn public_url(api: &ApiContext, space: &str) -> Option<String> {
    api.actions.relay_for(space)?.public_url().map(str::to_owned)
}

pub(super) fn to_proto(
    api: &ApiContext,
    record: &CatalogBroadcast,
) -> Option<v1::BroadcastWebVersion> {
    let url = || {
        let base = public_url(api, &record.workspace)?;
        links::web_version::url(&base, api.catalog.hooks().key()?, record)
    };
    is_wanted(record).then(|| v1::BroadcastWebVersion {
        url: url().unwrap_or_default(),
        taken_down: record.web_version_taken_down,
    })
}

/// Renders the email in its default language, and then in as many others as there is room for.
fn render_pages(
    api: &ApiContext,
    library: &Library,
    record: &CatalogBroadcast,
) -> Result<Vec<BroadcastWebPage>, String> {
    let space = &record.workspace;
    let base = workspace_settings(api, space);
    let picture_base = public_url(api, space).unwrap_or_default();
    let settings = web_version::PageSettings {
        base: &base,
        now: clock::wall(),
        picture_base: &picture_base,
        subject: main_subject(record),
    };
    let template = template_name(record);

    let mut pages = Vec::new();
    let mut room = limits::MAX_BROADCAST_WEB_PAGES_BYTES;
    for variant in library.with_variants(&template) {
        let page = web_version::render_page(library, variant, &settings);
        let page = page.and_then(|page| {
            room = room.checked_sub(page.html.len()).ok_or("it is larger than 1 MiB")?;
            Ok(page)
        });
        match page {
            Ok(page) => pages.push(page),
            Err(why) if pages.is_empty() => return Err(why),
            Err(_) => {}
        }
    }
    Ok(pages)
}

/// The record with the pages of its email as it is now. If they cannot be rendered, it keeps those
/// that it has.
pub(super) async fn with_current_pages(
    api: &Arc<ApiContext>,
    mut record: CatalogBroadcast,
) -> Option<CatalogBroadcast> {
    if !is_wanted(&record) {
        return Some(record);
    }
    let api = api.clone();
    let render = move || -> Result<CatalogBroadcast, Status> {
        if let Ok(pages) = render_pages(&api, &api.actions.templates(&record.workspace), &record) {
            record.web_pages = pages;
        }
        Ok(record)
    };
    run_blocking_read(render).await.ok()
}

/// Says why the emails would lack the web version that the broadcast asks for.
pub(super) fn review_warning(
    api: &ApiContext,
    library: &Library,
    record: &CatalogBroadcast,
) -> Option<String> {
    if !is_wanted(record) {
        return None;
    }
    let why = match public_url(api, &record.workspace) {
        Some(_) => render_pages(api, library, record).err()?,
        None => "it needs a public URL: set one in the sending settings, or `listen.public_url`"
            .to_owned(),
    };
    Some(format!("the email would have no web version, because {why}"))
}

pub(super) async fn set_online(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::SetBroadcastWebVersionRequest,
) -> Result<v1::Broadcast, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let name = &request.name;
    check_name(name)?;
    // Like pausing, taking a page down needs fewer permissions than publishing it.
    if request.online {
        authorize_sending(api, call, rpc::audiences::SetBroadcastWebVersion::PATH, space)?;
    }

    let prepare = |state: &CatalogState| match state.broadcasts.get(space, name) {
        Some(old) if !is_wanted(old) => Err(format!("broadcast {name} has no web version")),
        Some(old) if old.web_version_taken_down == request.online => {
            let mut new = CatalogBroadcast::clone(old);
            new.web_version_taken_down = !request.online;
            Ok(Some(Change::Broadcast(BroadcastChange { broadcast: Some(new), batch: None })))
        }
        _ => Ok(None),
    };
    api.catalog
        .change(by, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;

    let state = api.catalog.state();
    read::with_counts(api, call, &state, find(&state, space, name)?).await
}
