//! Finds the channels on which an enrolment can lead to messages, which decides the consent columns
//! that apply.

use super::read::body_expressions;
use sojourn_formats::AudienceChannels;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{Action, CompiledJourney};
use sojourn_journey::language::expr::Expression;
use sojourn_node_runtime::context::ApiContext;

/// Words that mark a webhook or call as a phone message, even if the contact policy does not name
/// it.
const PHONE_WORDS: [&str; 5] = ["phone", "mobile", "sms", "whatsapp", "twilio"];

/// The channels of a journey, and of the others that react to its entry signals.
pub(super) fn used_by_journey(
    api: &ApiContext,
    space: &str,
    journey: &CompiledJourney,
) -> AudienceChannels {
    let view = api.catalog.newest_view();
    let live = view
        .workspace(space)
        .into_iter()
        .flat_map(|workspace| workspace.journeys.values())
        .filter(|other| !other.deleted)
        .filter_map(|other| other.live()?.compiled.clone().ok());
    let affected = Vec::from_iter(live.filter(|other| {
        journey.entry.iter().flat_map(|rule| &rule.on).any(|kind| {
            other.listens.contains(kind) || other.entry.iter().any(|rule| rule.on.contains(kind))
        })
    }));
    let mut channels = AudienceChannels { email: false, phone: false };
    for action in affected.iter().flat_map(|journey| journey.actions()) {
        if action.kind.has_destination(Destination::Relay) {
            channels.email = true;
        } else if action.kind.can_be_message() {
            channels.phone |= may_use_phone(api, space, action);
        }
    }
    channels
}

fn may_use_phone(api: &ApiContext, space: &str, action: &Action) -> bool {
    let is_phone = |name: &str| PHONE_WORDS.iter().any(|word| name.to_lowercase().contains(word));
    let to = action.to.as_ref().map_or("", |to| to.source.as_str());
    let expressions = body_expressions(vec![&action.body]);
    let mut paths = expressions.into_iter().flat_map(Expression::builtins);
    is_phone(to)
        || api.actions.is_contact_channel(space, to)
        || paths.any(|path| path.0.iter().any(|name| is_phone(name)))
}
