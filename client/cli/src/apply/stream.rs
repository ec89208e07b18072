//! The files of event streams. Their keys follow the flags of `sojourn stream put`.

use super::yaml::{Fields, Parsed, Yaml, boolean, positive_number, text, texts};
use sojourn_journey::language::document::Node;
use sojourn_proto::v1;

pub(super) fn read(node: Node) -> Parsed<v1::EventStream> {
    Fields::read(node, |fields| {
        Ok(v1::EventStream {
            name: fields.required("stream", text)?,
            endpoint: fields.required("endpoint", text)?,
            journeys: fields.or_default("journeys", texts)?,
            types: fields.or_default("types", texts)?,
            include_imported: fields.or_default("include_imported", boolean)?,
            batch_size: fields.or_default("batch_size", positive_number)?,
        })
    })
}

pub(super) fn write(stream: &v1::EventStream) -> Yaml {
    // Destructure without `..`, so that a new API field causes a compile error. If it were left
    // out, `apply` would silently reset it.
    let v1::EventStream { name, endpoint, journeys, types, include_imported, batch_size } = stream;
    Yaml::map()
        .with("stream", name)
        .with("endpoint", endpoint)
        .with("journeys", journeys)
        .with("types", types)
        .with_plain("include_imported", *include_imported)
        .with_plain("batch_size", *batch_size)
}
