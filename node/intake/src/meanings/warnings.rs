//! Warnings about meanings that are valid, but probably do not do what their author expects.

use sojourn_formats::meanings::missing_fields;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// Explains that the source chosen for purchases reports none.
pub(super) fn unknown_purchases(listed: &v1::ListMeaningsResponse, chosen: &str) -> Option<String> {
    let names = Vec::from_iter(listed.purchase_choices.iter().map(|event| event.source.as_str()));
    if chosen.is_empty() || names.contains(&chosen) {
        return None;
    }

    let chosen: String = chosen.chars().take(64).collect();
    Some(match names.as_slice() {
        [] => format!("`{chosen}` reports no orders or payments, and neither does another source"),
        _ => format!("`{chosen}` reports no orders or payments; choose from {}", names.join(", ")),
    })
}

/// Finds the fields that received signals lack, and those that only some types of an event have.
pub(super) fn about_fields(
    api: &ApiContext,
    space: &str,
    listed: &v1::ListMeaningsResponse,
    changed: &[v1::SignalMeaning],
) -> Vec<String> {
    let seen = api.shards.signal_types.types(space);
    let mut warnings = Vec::new();
    for meaning in changed {
        let signal_type = &meaning.r#type;
        let found = seen.types.iter().find(|one| one.r#type == *signal_type && !one.incomplete);
        if let Some(found) = found {
            let received = BTreeSet::from_iter(found.data.iter().map(|field| field.path.clone()));
            for path in missing_fields(meaning, &received) {
                warnings.push(format!("no {signal_type} signal so far has had the field `{path}`"));
            }
        }
    }

    for event in &listed.events {
        let belongs = |one: &v1::SignalMeaning| {
            one.meaning == event.meaning && event.on.contains(&one.r#type)
        };
        if !changed.iter().any(belongs) {
            continue;
        }

        let given = listed.meanings.iter().filter(|one| belongs(one));
        let given = BTreeSet::from_iter(given.flat_map(|one| one.fields.keys()));
        for name in given.into_iter().filter(|name| !event.fields.contains_key(*name)) {
            warnings.push(format!(
                "`{name}` cannot be used for {} until all of its types have it: {}",
                event.meaning,
                event.on.join(", ")
            ));
        }
    }
    warnings
}
