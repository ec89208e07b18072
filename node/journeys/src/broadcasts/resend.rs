//! Completes and checks a broadcast that resends another to those who did not open it.

use super::{find, read};
use crate::batches::BatchesService;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::subject_test::main_subject;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::BroadcastContent;
use tonic::Status;

/// Fills in the choices that a resend takes from its original.
pub(super) fn inherit_from_original(
    state: &CatalogState,
    space: &str,
    content: &mut BroadcastContent,
) -> Result<(), Status> {
    if content.resend_of.is_empty() {
        return Ok(());
    }
    let record = find(state, space, &content.resend_of)?;
    let mut original = record.content.clone().unwrap_or_default();

    if content.audience.is_empty() && content.tag.is_empty() && !content.everyone {
        content.tag = original.tag;
        content.audience = original.audience;
        content.everyone = original.everyone;
    } else {
        // Choosing an audience is the only way to resend after one of the original's has been
        // deleted.
        original
            .exclude
            .retain(|name| *name != content.audience && state.audiences.get(space, name).is_some());
    }
    content.exclude.extend(original.exclude);

    if !content.once_per_address && !content.per_customer {
        content.once_per_address = original.once_per_address;
        content.per_customer = !original.once_per_address;
    }
    if content.template.is_empty() && content.email.is_empty() {
        content.template = original.template;
        content.email = original.email;
        content.utm_tags |= original.utm_tags;
        content.web_version |= original.web_version;
        if content.subject.is_empty() && content.subject_test.is_none() {
            main_subject(record).clone_into(&mut content.subject);
        }
    }
    if content.topic.is_empty() && !content.no_topic {
        content.topic = original.topic;
        content.no_topic = original.no_topic;
    }
    Ok(())
}

/// Fails unless it is known who opened the original, and returns a warning if that knowledge is
/// doubtful.
pub(super) async fn require_open_tracking(
    api: &BatchesService,
    call: &CallContext,
    state: &CatalogState,
    space: &str,
    name: &str,
) -> Result<Option<String>, Status> {
    if name.is_empty() {
        return Ok(None);
    }
    let original = find(state, space, name)?;
    let shown = read::with_counts(api, call, state, original).await?;
    let opened = shown.counts.unwrap_or_default().opened;
    let refuse =
        |why: &str| Err(invalid_field("content.resend_of", format!("broadcast {name} {why}")));
    let warn = |why: &str| Ok(Some(format!("broadcast {name} {why}")));
    match opened {
        _ if original.ended_at.is_none() => refuse("has not ended; resend it when it has"),
        0 if !original.tracked || shown.untracked => {
            refuse("has no tracked opens, so a resend would also reach those who have read it")
        }
        0 => warn("has not been opened by anyone yet, so all of its recipients would get it again"),
        _ if original.closed => {
            warn("was sent before a restore, which lost any opens since the backup")
        }
        _ => Ok(None),
    }
}
