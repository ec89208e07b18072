//! Warns of emails whose sender the workspace may not use.

use super::templates;
use sojourn_email::template::Library;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::language::compiled::Body;
use sojourn_journey::problem::{Problem, Severity};
use sojourn_node_runtime::context::ApiContext;

/// Adds the warnings to a journey that was compiled from `text`.
pub(super) fn add_to_journey(
    api: &ApiContext,
    space: &str,
    text: &str,
    library: &Library,
    checked: &mut CheckedJourney,
) {
    let senders = api.actions.senders(space);
    let relay = api.actions.relay_for(space);
    if !senders.is_restricted() {
        return;
    }

    let CheckedJourney { compiled, warnings } = checked;
    let mut warn = |near: &str, what: String, why: String| {
        let line = (1..)
            .zip(text.lines())
            .find(|(_, line)| line.contains(near) && !line.starts_with("journey:"));
        warnings.push(Problem {
            path: String::new(),
            line: line.map_or(1, |(number, _)| number),
            column: 1,
            message: format!("{what} will fail"),
            help: Some(why),
            severity: Severity::Warning,
            code: None,
        });
    };

    for name in templates::used_by_journey(compiled, library) {
        let mut variants = library.with_variants(&name);
        if let Some(why) =
            variants.find_map(|one| senders.template_problem(library, one, relay.as_deref()))
        {
            warn(&name, format!("emails with the template `{name}`"), why);
        }
    }

    let has_template =
        |body: &Body| matches!(body, Body::Map(keys) if keys.contains_key("template"));
    if compiled.actions().any(|action| {
        action.kind.has_destination(Destination::Relay) && !has_template(&action.body)
    }) && let Some(why) = senders.default_sender_problem(relay.as_deref())
    {
        warn("subject", "emails without a template".to_owned(), why);
    }
}
