//! Keeps lint from taking the names in a workspace's meanings and profiles for misspellings.
//!
//! Lint compares a journey with the signals that have arrived. A meaning also names events that are
//! still to come, and fields that only another version of the application's API has. A hook's
//! profile names attributes that are still to come.

use prost::Message as _;
use sojourn_formats::hook::Definition;
use sojourn_formats::ready::fields_read_by;
use sojourn_journey::language::seen::{SeenNames, child_path};
use sojourn_journey::problem::{Code, Problem};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;

/// Adds the attributes that the profiles of a workspace's hooks set. This parses their documents.
pub fn add_attributes(seen: &mut SeenNames, api: &ApiContext, space: &str) {
    // Attributes are not checked before the first customer arrives, and adding one would end that.
    if seen.customer.paths.is_empty() {
        return;
    }

    let hooks = api.catalog.hooks();
    for stored in hooks.in_workspace(space) {
        let hook = v1::Hook::decode(stored.hook.clone()).unwrap_or_default();
        if hook.document.contains("profile")
            && let Ok(definition) = Definition::parse(&hook.document)
        {
            let paths = definition.profile_attributes().map(|name| child_path("", name));
            seen.customer.paths.extend(paths);
        }
    }
}

/// Adds the fields that a meaning tests, and the alternatives to any that it has received.
pub(super) fn add_fields(seen: &mut SeenNames, listed: &v1::ListMeaningsResponse) {
    for meaning in &listed.meanings {
        let Some(received) = seen.types.get_mut(&meaning.r#type) else { continue };
        let mut known = Vec::new();
        if !listed.own_types.contains(&meaning.r#type) {
            known.extend(fields_read_by(&meaning.condition));
            known.extend(fields_read_by(&meaning.test));
        }
        for source in meaning.fields.values() {
            let alternatives = fields_read_by(source);
            let is_received = |path: &Vec<String>| {
                with_parents(path).last().is_some_and(|whole| received.paths.contains(whole))
            };
            if alternatives.iter().any(is_received) {
                known.extend(alternatives);
            }
        }
        received.paths.extend(known.iter().flat_map(|path| with_parents(path)));
    }
}

/// Removes the warnings that a connected application's event has not arrived. If such an event is
/// a stop, [`super::stop_warnings`] says so.
pub(super) fn remove_type_warnings(warnings: &mut Vec<Problem>, listed: &v1::ListMeaningsResponse) {
    warnings.retain(|warning| match &warning.code {
        Some(Code::UnseenSignalType(kind)) => {
            listed.own_types.contains(kind) || listed.meanings.iter().all(|one| one.r#type != *kind)
        }
        _ => true,
    });
}

/// A path and its parents as the signal catalogue writes them, from the shortest to the longest.
fn with_parents(path: &[String]) -> Vec<String> {
    let mut written: Vec<String> = Vec::new();
    for name in path {
        let child = child_path(written.last().map_or("", String::as_str), name);
        written.push(child);
    }
    written
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::language::compile::{CompileContext, Journey};
    use sojourn_journey::language::seen::Fields;

    const JOURNEY: &str = "
journey: dunning
variables:
  plan: { on: pay.failed, from: 'has(signal.data.parent.plan) ? signal.data.parent.plan : signal.data.plan' }
  link: { on: pay.failed, from: signal.data.url }
entry: [{ on: pay.failed, where: '!has(signal.data.first)' }]
exit: [{ on: [pay.voided, pay.viodde], outcome: closed }]
stages: [{ stage: failed, transitions: [{ to: lost, after: 1d }] }, { stage: lost, end: lost }]
";

    #[test]
    fn lint_warns_only_about_names_that_no_meaning_explains() {
        let plan = "has(signal.data.parent.plan) ? signal.data.parent.plan : signal.data.plan";
        let fields = [("subscription", plan), ("link", "signal.data.url")];
        let failed = v1::SignalMeaning {
            r#type: "pay.failed".to_owned(),
            condition: "!has(signal.data.first)".to_owned(),
            fields: fields.map(|(name, source)| (name.to_owned(), source.to_owned())).into(),
            ..Default::default()
        };
        let voided = v1::SignalMeaning { r#type: "pay.voided".to_owned(), ..Default::default() };
        let listed =
            v1::ListMeaningsResponse { meanings: vec![failed, voided], ..Default::default() };

        let mut seen = SeenNames::default();
        let received = Fields { paths: ["plan".to_owned()].into(), ..Fields::default() };
        seen.types.insert("pay.failed".to_owned(), received);
        add_fields(&mut seen, &listed);
        let known = CompileContext { seen: Some(seen), ..CompileContext::default() };
        let mut warnings = Journey::compile(JOURNEY, &known).unwrap().warnings;
        remove_type_warnings(&mut warnings, &listed);

        let mut messages = Vec::from_iter(warnings.into_iter().map(|warning| warning.message));
        messages.sort();
        let expected = [
            "no `pay.failed` signal has had `signal.data.url`",
            "no signal of type `pay.viodde` has been received",
        ];
        assert_eq!(messages, expected);
    }
}
