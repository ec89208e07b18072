//! Decides whether an email gets UTM tags.

use super::{TaggedLinks, UtmTags, WrittenLinks};
use crate::actions::attempt::{ActionContext, Attempt};
use crate::actions::email::template_of;
use crate::actions::gate::RecipientKind;
use sojourn_email::template::Library;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::form::form_of_journey;
use sojourn_journey::customers::member_email::reporting_journey;
use sojourn_journey::customers::transactional::template_of_journey;

/// The tags that an email's broadcast or workspace asks for.
pub(in crate::actions::email) fn tags_for_attempt(
    context: &ActionContext,
    attempt: &Attempt,
    recipient: RecipientKind,
    templates: &Library,
) -> Option<UtmTags> {
    let journey = &attempt.key.journey;
    let broadcast = broadcast_of_journey(journey);
    if let Some(name) = broadcast.filter(|name| tags_every_link(attempt, name) == Some(true)) {
        return Some(UtmTags { campaign: name.to_owned(), links: TaggedLinks::All });
    }

    let is_marketing = !matches!(recipient, RecipientKind::Required | RecipientKind::Staff)
        && form_of_journey(journey).is_none()
        && template_of_journey(journey).is_none();
    let state = context.endpoints.catalog_state();
    let sites = state.workspaces.get(&attempt.customer.workspace)?.utm_sites.clone();
    if !is_marketing || sites.is_empty() {
        return None;
    }

    let mut written = WrittenLinks::default();
    attempt.with_definition(|defined, _| written.add_action(&defined.body));
    if let Some(name) = template_of(&attempt.action) {
        written.add_template(templates, &name.to_text());
    }
    let campaign = broadcast.unwrap_or_else(|| reporting_journey(journey)).to_owned();
    Some(UtmTags { campaign, links: TaggedLinks::Own { sites, written } })
}

fn tags_every_link(attempt: &Attempt, broadcast: &str) -> Option<bool> {
    let view = attempt.shard.as_ref()?.view();
    let broadcast = view.workspace(&attempt.customer.workspace)?.broadcasts.get(broadcast)?;
    Some(broadcast.content.as_ref()?.utm_tags)
}
