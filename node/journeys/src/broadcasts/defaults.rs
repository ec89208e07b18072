//! Fills in the choices that a request for a broadcast leaves out, and requires those that have no
//! safe default.

use super::{resend, subject_test};
use sojourn_engine::catalog::CatalogState;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::permission::MessageOrigin;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_proto::v1::BroadcastContent;
use tonic::Status;

/// Whether a broadcast that is created now has the defaults of feature level 13.
pub(super) fn are_current(state: &CatalogState) -> bool {
    state.new_broadcast_origin() == MessageOrigin::Broadcast
}

/// The content of a new broadcast.
pub(super) fn new_content(
    state: &CatalogState,
    space: &str,
    given: Option<&BroadcastContent>,
) -> Result<BroadcastContent, Status> {
    let content = complete(state, space, given, are_current(state))?;
    if are_current(state)
        && let Ok(Some(policy)) = state.contact_policy(space)
    {
        require_choice_of_topic(&policy, &content)?;
    }
    Ok(content)
}

/// A request's content as a record stores it, with the current defaults or with those of level 12.
pub(super) fn complete(
    state: &CatalogState,
    space: &str,
    given: Option<&BroadcastContent>,
    has_current_defaults: bool,
) -> Result<BroadcastContent, Status> {
    let mut content = given.cloned().unwrap_or_default();
    if content.per_customer && content.once_per_address {
        let why = "expected either `per_customer` or `once_per_address`";
        return Err(invalid_field("content.per_customer", why));
    }
    if content.no_topic && !content.topic.is_empty() {
        return Err(invalid_field("content.no_topic", "expected either a topic or `no_topic`"));
    }

    resend::inherit_from_original(state, space, &mut content)?;
    if has_current_defaults {
        content.once_per_address = !content.per_customer;
    } else {
        // Both only name what level 12 does anyway.
        content.per_customer = false;
        content.no_topic = false;
    }

    content.subject_test.iter_mut().for_each(subject_test::fill_in_defaults);
    content.exclude.sort();
    content.exclude.dedup();
    Ok(content)
}

/// Without a topic, a newsletter would reach the readers who have left it.
fn require_choice_of_topic(
    policy: &ContactPolicy,
    content: &BroadcastContent,
) -> Result<(), Status> {
    if policy.topics().is_empty() || content.no_topic || !content.topic.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(policy.topics().iter().map(|topic| topic.topic.as_str()));
    let why = format!(
        "this workspace has topics, so a broadcast needs one; add `--topic` with one of them ({}), \
         or `--no-topic` to send to everyone who has not left them all",
        names.join(", ")
    );
    Err(invalid_field("content.topic", why))
}
