//! Finds actions with missing or unknown keys. These are only warnings, because early releases
//! accepted such actions before their kinds were implemented, and published journeys must still
//! compile.

use super::actions;
use crate::language::action_kind::ActionKind;
use crate::language::compiled::{Action, Body, CompiledJourney};
use crate::language::definition::{self, Problems};
use crate::language::email_extras::key_for_synonym;
use crate::problem::{Code, closest_name, shorten};

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    for (written, action) in actions(definition, compiled) {
        let kind = action.kind;
        if let Some((key, help)) = missing_key(action) {
            let what = format!("the action `{kind}` needs `{key}`");
            problems.with_code(Code::MissingKey(key)).warning(&written.place, what, help);
        }
        let Some(keys) = kind.keys() else { continue };
        let Body::Map(given) = &action.body else { continue };
        // The compiler already rejects a webhook's unknown keys, and the map here is its body.
        let unknown = given.keys().filter(|key| !keys.contains(&key.as_str()));
        for key in unknown.filter(|_| !kind.has_body_key()) {
            let synonym = || key_for_synonym(key).filter(|near| keys.contains(near));
            let help = match closest_name(key, keys.iter().copied()).or_else(synonym) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("its keys are {}", keys.join(", ")),
            };
            let what = format!("`{}` is not a valid key for the action `{kind}`", shorten(key));
            problems.warning(&written.place, what, help);
        }
    }
}

/// A required key that the action lacks, with a hint on how to write it.
fn missing_key(action: &Action) -> Option<(&'static str, &'static str)> {
    let kind = action.kind;
    let has = |key: &str| matches!(&action.body, Body::Map(map) if map.contains_key(key));
    let needs_to = |help| action.to.is_none().then_some(("to", help));
    match kind {
        ActionKind::Email => needs_to("as in `to: \"{{ customer.email }}\"`").or_else(|| {
            if has("template") {
                None
            } else if !has("subject") {
                Some(("subject", "or a `template`, which has one"))
            } else {
                let has_content = has("text") || has("html");
                (!has_content).then_some(("text", "or `html`, or a `template`"))
            }
        }),
        ActionKind::Task => needs_to("the person or team that should do it"),
        ActionKind::Call => needs_to("the name that a worker listens for"),
        ActionKind::Signal => (!has("type")).then_some(("type", "as in `type: shop.order.ready`")),
        ActionKind::Webhook | ActionKind::Update | ActionKind::Create | ActionKind::Convert => {
            needs_to("the name of an endpoint")
        }
        ActionKind::Tag => needs_to("the name of an endpoint; to tag the customer, use `add_tags`"),
        ActionKind::Log | ActionKind::AddTags | ActionKind::RemoveTags => None,
    }
}
