//! Keeps every template's layout in existence. The checks run on the catalog's owner, against the state that is changed.

use sojourn_engine::actions::email::template::{is_layout, layout_name, missing_layout};
use sojourn_engine::catalog::Texts;
use sojourn_proto::stored::CatalogDraft;

/// The number of templates that an error names.
const NAMED: usize = 5;

/// Fails if the text's layout does not exist, or if it would turn a template into a layout or the reverse.
pub(super) fn check_save(all: &Texts, new: &CatalogDraft) -> Result<(), String> {
    let saved_is_layout = |name: &str| Some(is_layout(&all.get(&new.workspace, name)?.text));
    let name = &new.journey;
    match (saved_is_layout(name), is_layout(&new.text)) {
        (Some(true), false) => Err(format!(
            "`{name}` is a layout: give the template another name, or delete the layout first"
        )),
        (Some(false), true) => Err(format!(
            "`{name}` is a template: give the layout another name, or delete the template first"
        )),
        _ => match layout_name(&new.text).map(|layout| (layout, saved_is_layout(layout))) {
            Some((layout, None)) => Err(missing_layout(layout)),
            Some((layout, Some(false))) => Err(format!("`{layout}` is a template, not a layout")),
            Some((_, Some(true))) | None => Ok(()),
        },
    }
}

/// Fails if templates use the layout with this name.
pub(super) fn check_delete(all: &Texts, workspace: &str, name: &str) -> Result<(), String> {
    let users = all
        .of(workspace)
        .filter(|t| layout_name(&t.text) == Some(name));
    let users: Vec<_> = users.map(|template| template.journey.as_str()).collect();
    let mut listed = users[..users.len().min(NAMED)].join(", ");
    if users.len() > NAMED {
        listed.push_str(&format!(" and {} more", users.len() - NAMED));
    }
    match users.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "layout `{name}` is used by {listed}: change or delete those templates first"
        )),
    }
}
