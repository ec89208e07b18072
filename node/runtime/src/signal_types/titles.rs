//! Reads the display names of signal types.

use crate::context::ApiContext;
use sojourn_proto::v1;

/// Lists the titles of a workspace's signal types.
pub fn list(api: &ApiContext, space: &str) -> v1::ListTitlesResponse {
    let titles = api.catalog.titles();
    let shown = titles
        .in_workspace(space)
        .map(|(kind, title)| v1::TypeTitle { r#type: kind.to_owned(), title: title.to_owned() });
    v1::ListTitlesResponse { titles: shown.collect() }
}
