//! Copies a journey's pictures and templates to another workspace, with the templates' layouts,
//! pictures and language variants.

use super::{pictures, templates};
use sojourn_email::pictures::SCHEME;
use sojourn_email::template::{Library, is_layout, layout_name, split_name};
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, commit_text_edit};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use tonic::Status;

/// Returns the names that were copied, and those that differ in the destination and were kept.
///
/// A saved template is live at once. Copying therefore needs permission to publish, and leaves an
/// existing template and its variants alone unless the request says otherwise.
pub(super) async fn copy(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::CopyJourneyRequest,
    journey: &CompiledJourney,
    text: &str,
) -> Result<(Vec<String>, Vec<String>), Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let source = source_templates(api, request)?;
    let before = api.actions.templates(space);
    let may_save =
        call.caller.require(&api.catalog.access(), Permission::JourneysPublish, space).is_ok();

    let mut copied = Vec::new();
    let mut kept = Vec::new();
    if may_save {
        kept.extend(copy_pictures(api, call, request, text).await?);
    }
    for original in needed_templates(journey, &source) {
        let name = &original.name;
        let existing = before.get(name);
        let is_current = existing.is_some_and(|old| has_same_content(old, original));
        let is_taken = existing.is_some() || before.get(split_name(name).0).is_some();
        if !may_save || (is_taken && !is_current && !request.replace_templates) {
            kept.extend((is_taken && !is_current).then(|| name.clone()));
            continue;
        }

        kept.extend(copy_pictures(api, call, request, &original.text).await?);
        if is_current {
            continue;
        }

        let new = SavedText {
            workspace: space.to_owned(),
            name: name.clone(),
            text: original.text.clone(),
            liquid: original.liquid,
            mjml: original.mjml,
            actor: by.to_owned(),
            ..Default::default()
        };
        let id = CatalogTextId { kind: TextKind::Template, workspace: space, name };
        let save = |all: &SavedTexts, _| {
            let expected = existing.map_or(0, |old| old.revision);
            templates::prepare_save(all, new, expected)
                .map_err(|why| format!("the draft was saved, but template `{name}` was not: {why}"))
        };
        if commit_text_edit(api, call, by, id, save).await?.conflict {
            kept.push(name.clone());
        } else {
            copied.push(name.clone());
        }
    }

    copied.sort();
    kept.sort();
    kept.dedup();
    Ok((copied, kept))
}

/// The templates as the copied draft or version sends them.
fn source_templates(api: &ApiContext, request: &v1::CopyJourneyRequest) -> Result<Library, Status> {
    let from = validate_workspace(&request.from_workspace)?;
    let library = api.actions.templates(from);
    let drafts = api.catalog.texts(TextKind::JourneyDraft);
    Ok(match drafts.get(from, &request.journey).filter(|_| request.from_draft) {
        Some(draft) => library.with_edited_emails(&draft.edited_emails),
        None => library.for_version(&request.journey, request.version),
    })
}

/// Copies the pictures that a text names. Returns those that differ in the destination and were
/// kept, as `picture:NAME`.
async fn copy_pictures(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::CopyJourneyRequest,
    text: &str,
) -> Result<Vec<String>, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let before = api.catalog.texts(TextKind::Picture);
    let used: Vec<_> = before
        .in_workspace(validate_workspace(&request.from_workspace)?)
        .filter(|picture| text.contains(&format!("{SCHEME}{}", picture.name)))
        .collect();

    let mut kept = Vec::new();
    for picture in used {
        let put = v1::PutPictureRequest {
            name: picture.name.clone(),
            data: picture.data.clone(),
            replace: request.replace_templates,
            ..Default::default()
        };
        if !put.replace && before.get(space, &put.name).is_some_and(|old| old.data != put.data) {
            kept.push(format!("{SCHEME}{}", put.name));
            continue;
        }
        let id = CatalogTextId { kind: TextKind::Picture, workspace: space, name: &put.name };
        let save = |all: &SavedTexts, _| {
            pictures::prepare_save(all, &put, space)
                .map_err(|why| format!("the draft was saved, but {why}"))
        };
        commit_text_edit(api, call, by, id, save).await?;
    }
    Ok(kept)
}

fn has_same_content(one: &SavedText, other: &SavedText) -> bool {
    one.text == other.text && one.liquid == other.liquid && one.mjml == other.mjml
}

/// Layouts come first. A default follows its variants, so that repeating an interrupted copy
/// completes it.
fn needed_templates<'a>(journey: &CompiledJourney, source: &'a Library) -> Vec<&'a SavedText> {
    let with_variants = |names: Vec<&str>| -> Vec<&'a SavedText> {
        let defaults: BTreeSet<&str> = names.into_iter().map(|name| split_name(name).0).collect();
        source
            .all()
            .map(|saved| &**saved)
            .filter(|saved| defaults.contains(split_name(&saved.name).0))
            .collect()
    };
    let used = templates::used_by_journey(journey, source);
    let mut texts = with_variants(used.iter().map(String::as_str).collect());
    let layouts = with_variants(texts.iter().copied().filter_map(layout_name).collect());
    texts.extend(layouts);
    texts.sort_by_key(|text| (!is_layout(text), split_name(&text.name).1.is_none()));
    texts
}
