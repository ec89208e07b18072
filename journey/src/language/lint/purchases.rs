//! Finds uses of `purchases` that cannot give what their author expects.

use super::seen::{NameUses, split_fact_path};
use crate::language::compile::CompileContext;
use crate::language::compiled::{CompiledJourney, FactPath};
use crate::language::definition::{Location, Problems};
use crate::language::expr::{PURCHASE_FIELDS, PURCHASES_ROOT};
use crate::problem::closest_name;

/// The message and advice for a use of `purchases` in a workspace that counts none.
pub const NO_PURCHASES_WARNING: (&str, &str) = (
    "the workspace counts no purchases, so every customer has 0 orders",
    "connect your shop, or give a signal type the meaning “Order placed”",
);

/// Whether a signal of one of these types can set a fact that the journey reads in `purchases`.
pub(crate) fn is_set_by_any<'a>(
    compiled: &CompiledJourney,
    mut types: impl Iterator<Item = &'a String>,
) -> bool {
    let paths = Vec::from_iter(compiled.facts.paths.iter().filter(|path| path.is_purchase_value()));
    types.any(|kind| paths.iter().any(|path| split_fact_path(path, kind).is_some()))
}

pub(crate) fn lint(
    uses: &NameUses,
    compiled: &CompiledJourney,
    known: &CompileContext,
    problems: &mut Problems,
) {
    if let Some(place) = &uses.purchases
        && known.without_purchases
        && compiled.reads_purchases()
    {
        let (message, help) = NO_PURCHASES_WARNING;
        problems.warning(place, message, help);
    }
}

/// Warns about a path such as `purchases.total`, unless one of these signal types can set it.
pub(super) fn check_field<'a>(
    path: &FactPath,
    mut types: impl Iterator<Item = &'a String>,
    place: &Location,
    problems: &mut Problems,
) {
    let [root, field] = path.0.as_slice() else { return };
    if root != PURCHASES_ROOT
        || path.is_purchase_value()
        || types.any(|kind| split_fact_path(path, kind).is_some())
    {
        return;
    }

    let help = closest_name(field, PURCHASE_FIELDS).map_or_else(
        || format!("its fields are {}", PURCHASE_FIELDS.join(", ")),
        |near| format!("did you mean `{root}.{near}`?"),
    );
    problems.warning(place, format!("nothing provides `{path}`"), help);
}
