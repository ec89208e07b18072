//! Keeps MJML templates out of layouts that cannot hold them, whichever of the two is saved last.

use super::source::{Dialect, is_layout, layout_name};
use super::{Source, normalise_template_name, split_name};
use crate::store::TextStore;
use sojourn_proto::saved_text::SavedText;

/// Checks a template against its layout's variants, or a layout against its templates.
///
/// # Errors
/// After saving `new`, an MJML template could not be rendered in its layout.
pub fn check_layout_pairing(all: &impl TextStore, new: &SavedText) -> Result<(), String> {
    let mut saved = all.in_workspace(&new.workspace);
    if is_layout(new) {
        // Compiling every template would hold up the catalog, and any one shows whether the layout
        // can hold MJML.
        let template = saved.find(|template| is_mjml_template_using_layout(template, new));
        return template.map_or(Ok(()), |template| check_template_with_layout(template, new));
    }
    saved
        .filter(|layout| is_mjml_template_using_layout(new, layout))
        .try_for_each(|layout| check_template_with_layout(new, layout))
}

fn is_mjml_template_using_layout(template: &SavedText, layout: &SavedText) -> bool {
    let is_this_layout = |name: &str| {
        name == split_name(&layout.name).0 || normalise_template_name(name) == layout.name
    };
    template.mjml && layout_name(template).is_some_and(is_this_layout)
}

fn check_template_with_layout(template: &SavedText, layout: &SavedText) -> Result<(), String> {
    let read = |saved: &SavedText| Source::read(&saved.text, Dialect::from_saved_text(saved));
    let (Ok(Source::Template(inner)), Source::Layout(outer)) = (read(template), read(layout)?)
    else {
        return Ok(());
    };
    let Some(mjml) = &inner.mjml else { return Ok(()) };

    mjml.in_layout(&outer, false).map(drop).map_err(|why| {
        format!("template `{}` would not work in layout `{}`: {why}", template.name, layout.name)
    })
}
