//! Saves pictures within their limits, for uploads and for copies of journeys.

use crate::limits::{
    MAX_CLUSTER_PICTURE_BYTES, MAX_PICTURES_PER_WORKSPACE, MAX_WORKSPACE_PICTURE_BYTES,
};
use sojourn_email::pictures;
use sojourn_engine::catalog::SavedTexts;
use sojourn_node_runtime::revised::TextEdit;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;

/// The change that saves a valid picture in a workspace, unless it is already there.
///
/// # Errors
/// The name is taken, or there is no room.
pub fn prepare_save(
    all: &SavedTexts,
    request: &v1::PutPictureRequest,
    space: &str,
) -> Result<TextEdit, String> {
    let name = request.name.as_str();
    let data = &request.data;
    let old = all.get(space, name);
    if old.is_some_and(|old| old.data == *data) {
        return Ok(TextEdit::Unchanged);
    }
    if old.is_some() && !request.replace {
        return Err(format!(
            "another picture is called {name}; choose a different name, or replace it"
        ));
    }

    check_picture_limits(all, space, name, data.len())?;
    Ok(TextEdit::Save(Box::new(SavedText {
        // The URLs in sent emails keep working.
        text: old.map_or_else(|| pictures::content_token(data), |old| old.text.clone()),
        data: data.clone(),
        ..Default::default()
    })))
}

fn check_picture_limits(
    all: &SavedTexts,
    space: &str,
    name: &str,
    size: usize,
) -> Result<(), String> {
    let replaced = all.get(space, name).map_or(0, |old| old.data.len());
    let own: usize = all.in_workspace(space).map(|one| one.data.len()).sum();
    let total: usize = all.all().map(|one| one.data.len()).sum();
    let limit = if replaced == 0 && all.in_workspace(space).count() >= MAX_PICTURES_PER_WORKSPACE {
        format!("a workspace can have {MAX_PICTURES_PER_WORKSPACE}")
    } else if own - replaced + size > MAX_WORKSPACE_PICTURE_BYTES {
        format!("a workspace can have {} MiB of", MAX_WORKSPACE_PICTURE_BYTES >> 20)
    } else if total - replaced + size > MAX_CLUSTER_PICTURE_BYTES {
        format!("a cluster can have {} MiB of", MAX_CLUSTER_PICTURE_BYTES >> 20)
    } else {
        return Ok(());
    };
    Err(format!(
        "there is no room for {name}: {limit} pictures; delete those that you no longer need"
    ))
}
