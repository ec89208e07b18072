//! Selects a row's identifiers. An application rarely knows all of a customer's, so blank ones are
//! skipped.

use sojourn_proto::v1;

/// Reads the identifiers that `is_blank` does not reject. If all are blank, `read` reports why the
/// first is unusable.
pub(crate) fn read_non_blank<'m, P: Copy, E>(
    mapped: impl Iterator<Item = (&'m str, P)> + Clone,
    is_blank: impl Fn(P) -> bool,
    read: impl Fn(P) -> Result<String, E>,
) -> Result<Vec<v1::Identifier>, E> {
    let any_filled = mapped.clone().any(|(_, place)| !is_blank(place));
    mapped
        .filter(|(_, place)| !any_filled || !is_blank(*place))
        .map(|(name, place)| {
            let name = name.to_owned();
            let value = read(place)?;
            Ok(v1::Identifier { name, value })
        })
        .collect()
}

/// Whether a JSON value is missing, null or only white space.
pub(crate) fn is_blank(value: Option<&serde_json::Value>) -> bool {
    value.is_none_or(|v| v.is_null() || v.as_str().is_some_and(|text| text.trim().is_empty()))
}
